//! Inserts and ejects the ISO of a virtual CD drive.

use std::time::Duration;

use http::Method;
use muster_model::BmcProblem;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::actions::{RedfishAction, protocol_of};
use super::client::{FoundResource, RedfishChange};
use super::hardware::last_segment;
use super::{Redfish, items, linked, lists};
use crate::order::{Fence, NotSet, Turns};

const INSERT: &str = "#VirtualMedia.InsertMedia";
const EJECT: &str = "#VirtualMedia.EjectMedia";
pub const PROTOCOL: &str = "TransferProtocolType";

/// How often a drive is read after a request, and the pause between two looks.
const LOOKS: (u32, Duration) = (30, Duration::from_secs(2));

/// `Image` says nothing: some BMCs keep it after an eject.
fn is_loaded(drive: &Value) -> bool {
    drive["Inserted"] == true && drive["ConnectedVia"] != "NotConnected"
}

/// Some drives list no types, and only their id tells.
fn takes_cd(drive: &FoundResource) -> bool {
    let types = &drive.answer.body["MediaTypes"];
    let id = last_segment(&drive.path).to_ascii_uppercase();
    ["CD", "DVD"]
        .iter()
        .any(|kind| lists(types, kind) || items(types).is_empty() && id.starts_with(kind))
}

/// Optional parameters of an insert, in groups that go together. Some BMCs refuse them, and others demand them, in
/// their `ActionInfo` or in an error.
fn on_demand(url: &str) -> Vec<Vec<(&'static str, Value)>> {
    vec![
        vec![(PROTOCOL, protocol_of(url).into())],
        vec![("TransferMethod", "Stream".into())],
        vec![("UserName", "none".into()), ("Password", "none".into())],
        vec![("Inserted", true.into())],
        vec![("WriteProtected", true.into())],
    ]
}

/// Adds the demanded parameters. False if the body had them all.
fn add_demanded(body: &mut Value, url: &str, is_demanded: impl Fn(&str) -> bool) -> bool {
    let mut groups = on_demand(url);
    groups.retain(|group| {
        group
            .iter()
            .any(|(name, _)| is_demanded(name) && body.get(name).is_none())
    });
    for (name, value) in groups.iter().flatten() {
        body[name] = value.clone();
    }
    !groups.is_empty()
}

impl Redfish {
    pub(super) async fn find_drive(&mut self) -> Result<Option<FoundResource>, BmcProblem> {
        let list = match linked(&self.system["VirtualMedia"]) {
            Some(list) => Some(list),
            None => linked(&self.manager().await?["VirtualMedia"]),
        };
        let mut paths = self.client.members(list).await?;
        let preferred = self.quirks().await?.cd_drive;
        let is_preferred = |path: &str| preferred.as_ref().is_some_and(|part| path.contains(part));
        paths.sort_by_key(|path| !is_preferred(path));
        // A drive without an action may take a PATCH, or may be only for the BMC's own viewer.
        let mut without_action = None;
        for path in paths {
            let drive = self.client.get(&path).await?;
            if !takes_cd(&drive) {
                continue;
            }
            if is_preferred(&path)
                || RedfishAction::of(&drive.answer.body, INSERT)
                    .target()
                    .is_some()
            {
                return Ok(Some(drive));
            }
            without_action.get_or_insert(drive);
        }
        Ok(without_action)
    }

    pub(super) async fn why_no_drive(&mut self) -> Result<String, BmcProblem> {
        if let Some(switch) = self.quirks().await?.media_switch {
            let manager = self.manager().await?;
            let state = manager.pointer(&switch).or(self.system.pointer(&switch));
            if state.is_some_and(|state| state == "Disabled") {
                let name = last_segment(&switch);
                return Ok(format!(
                    "the BMC has no virtual CD drive while its {name} is Disabled; enable remote media in the BMC"
                ));
            }
        }
        Ok("the BMC has no virtual CD drive; it may need a licence".to_owned())
    }

    pub(super) async fn insert_action(
        &mut self,
        drive: &FoundResource,
    ) -> Result<RedfishAction, BmcProblem> {
        let mut action = RedfishAction::of(&drive.answer.body, INSERT);
        action.read_info(&mut self.client).await?;
        Ok(action)
    }

    pub(super) async fn has_iso(&mut self, url: &str) -> Result<bool, BmcProblem> {
        let drive = self.find_drive().await?.map(|drive| drive.answer.body);
        Ok(drive.is_some_and(|drive| is_loaded(&drive) && drive["Image"] == url))
    }

    pub(super) async fn insert_iso(
        &mut self,
        url: &str,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let Some(mut drive) = self.find_drive().await? else {
            return Err(NotSet::Failed(self.why_no_drive().await?));
        };
        let action = self.insert_action(&drive).await?;
        if is_loaded(&drive.answer.body) {
            drive = self.empty_drive(&drive, turns).await?;
        }
        if let Some(path) = action.target() {
            self.post_insert(&action, &path, url, turns).await?;
        } else {
            let body = json!({"Image": url, "Inserted": true});
            self.patch(&drive, &body, turns).await?;
        }
        match self.await_drive(&drive.path, true).await? {
            Some(_) => Ok(()),
            None => Err(NotSet::Failed(format!(
                "the BMC has not mounted {url}; check that it can reach this address"
            ))),
        }
    }

    /// The host of the URL does not count, because another node may have inserted the ISO.
    pub(super) async fn eject_iso(
        &mut self,
        url: &str,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let Some(drive) = self.find_drive().await? else {
            return Ok(());
        };
        let file = last_segment(url);
        let is_ours = drive.answer.body["Image"]
            .as_str()
            .is_none_or(|image| image.ends_with(file));
        if is_ours && is_loaded(&drive.answer.body) {
            self.empty_drive(&drive, turns).await?;
        }
        Ok(())
    }

    async fn empty_drive(
        &mut self,
        drive: &FoundResource,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<FoundResource, NotSet> {
        if let Some(path) = RedfishAction::of(&drive.answer.body, EJECT).target() {
            let eject = RedfishChange::repeatable(Method::POST, &path, json!({}));
            let answer = self.send_in_turn(&eject, turns).await?;
            self.judge(&answer)?;
        } else {
            let body = json!({"Image": null, "Inserted": false});
            self.patch(drive, &body, turns).await?;
        }
        let emptied = self.await_drive(&drive.path, false).await?;
        emptied.ok_or_else(|| NotSet::Failed("the BMC does not eject its virtual CD".to_owned()))
    }

    async fn post_insert(
        &mut self,
        action: &RedfishAction,
        path: &str,
        url: &str,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let mut change = RedfishChange::repeatable(Method::POST, path, json!({"Image": url}));
        add_demanded(&mut change.body, url, |name| action.requires(name));
        let answer = loop {
            let answer = self.send_in_turn(&change, turns).await?;
            let error = answer.body["error"].to_string();
            let may_lack_parameter = !matches!(answer.status.as_u16(), 200..300 | 401 | 403);
            if !may_lack_parameter
                || !add_demanded(&mut change.body, url, |name| error.contains(name))
            {
                break answer;
            }
        };
        let protocol = protocol_of(url);
        match self.judge(&answer).map_err(NotSet::from) {
            Err(NotSet::Failed(why)) if !action.allows(PROTOCOL, protocol) => {
                Err(NotSet::Failed(format!(
                    "{why}; its drive does not take {protocol}, so see `muster machines bmc check`"
                )))
            }
            // A drive can show as empty while its eject still runs.
            Err(NotSet::Failed(why)) if answer.status.as_u16() == 500 => Err(NotSet::NotYet(why)),
            outcome => outcome,
        }
    }

    /// The drive, once it is loaded or empty. None if it does not get there.
    async fn await_drive(
        &mut self,
        path: &str,
        loaded: bool,
    ) -> Result<Option<FoundResource>, BmcProblem> {
        for _ in 0..LOOKS.0 {
            let drive = self.client.get(path).await?;
            if is_loaded(&drive.answer.body) == loaded {
                return Ok(Some(drive));
            }
            sleep(LOOKS.1).await;
        }
        Ok(None)
    }
}
