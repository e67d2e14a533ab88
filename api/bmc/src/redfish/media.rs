//! Inserts and ejects the ISO of a virtual CD drive.

use std::time::Duration;

use http::Method;
use muster_model::{BmcIdentity, BmcProblem, PowerStep};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::client::{Change, Found};
use super::update::lists;
use super::{Redfish, linked, path_of};
use crate::order::{Fence, NotSet};

const INSERT: &str = "#VirtualMedia.InsertMedia";
const EJECT: &str = "#VirtualMedia.EjectMedia";

/// Optional parameters of an insert. Some BMCs refuse them, and others ask for them in an error.
const ON_DEMAND: [(&str, &str); 2] = [
    ("TransferProtocolType", "HTTP"),
    ("TransferMethod", "Stream"),
];

/// How often a drive is read after a request, and the pause between two looks.
const LOOKS: (u32, Duration) = (30, Duration::from_secs(2));

/// `Image` says nothing: some BMCs keep it after an eject.
fn is_loaded(drive: &Value) -> bool {
    drive["Inserted"] == true && drive["ConnectedVia"] != "NotConnected"
}

fn action(drive: &Found, name: &str, body: Value) -> Option<Change> {
    let target = drive.answer.body["Actions"][name]["target"].as_str()?;
    Some(Change {
        method: Method::POST,
        path: path_of(target)?,
        body,
        if_match: None,
        is_repeatable: true,
    })
}

impl Redfish {
    /// The boot target that stands for the virtual CD.
    pub(super) async fn cd_target(&mut self) -> Result<String, BmcProblem> {
        let special = self.quirks().await?.cd_target;
        let offered = &self.system["Boot"]["BootSourceOverrideTarget@Redfish.AllowableValues"];
        Ok(special
            .filter(|target| lists(offered, target))
            .unwrap_or_else(|| "Cd".to_owned()))
    }

    async fn find_drive(&mut self) -> Result<Found, NotSet> {
        let list = match linked(&self.system["VirtualMedia"]) {
            Some(list) => Some(list),
            None => linked(&self.manager().await?["VirtualMedia"]),
        };
        let mut paths = self.client.members(list).await?;
        if let Some(preferred) = self.quirks().await?.cd_drive {
            paths.sort_by_key(|path| !path.contains(&preferred));
        }
        for path in paths {
            let drive = self.client.get(&path).await?;
            let types = &drive.answer.body["MediaTypes"];
            if lists(types, "CD") || lists(types, "DVD") {
                return Ok(drive);
            }
        }
        Err(NotSet::Failed(
            "the BMC has no virtual CD drive; it may need a licence".to_owned(),
        ))
    }

    pub(super) async fn insert_iso(
        &mut self,
        url: &str,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        let mut drive = self.find_drive().await?;
        if is_loaded(&drive.answer.body) {
            drive = self.empty_drive(&drive, &mut *fence, identity).await?;
        }
        if let Some(insert) = action(&drive, INSERT, json!({"Image": url})) {
            self.post_action(insert, fence, identity).await?;
        } else {
            let body = json!({"Image": url, "Inserted": true});
            self.patch(&drive, &body, PowerStep::Configure, fence, identity)
                .await?;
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
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        let drive = self.find_drive().await?;
        let file = url.rsplit('/').next().unwrap_or(url);
        let is_ours = drive.answer.body["Image"]
            .as_str()
            .is_none_or(|image| image.ends_with(file));
        if is_ours && is_loaded(&drive.answer.body) {
            self.empty_drive(&drive, fence, identity).await?;
        }
        Ok(())
    }

    async fn empty_drive(
        &mut self,
        drive: &Found,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<Found, NotSet> {
        if let Some(eject) = action(drive, EJECT, json!({})) {
            self.post_action(eject, fence, identity).await?;
        } else {
            let body = json!({"Image": null, "Inserted": false});
            self.patch(drive, &body, PowerStep::Configure, fence, identity)
                .await?;
        }
        let emptied = self.await_drive(&drive.path, false).await?;
        emptied.ok_or_else(|| NotSet::Failed("the BMC does not eject its virtual CD".to_owned()))
    }

    async fn post_action(
        &mut self,
        mut change: Change,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        loop {
            let answer = self
                .send_in_turn(&change, PowerStep::Configure, &mut *fence, identity)
                .await?;
            let error = answer.body["error"].to_string();
            let asked = ON_DEMAND
                .into_iter()
                .find(|(name, _)| error.contains(*name) && change.body.get(*name).is_none());
            match asked {
                Some((name, value)) if !answer.status.is_success() => {
                    change.body[name] = value.into()
                }
                _ => return self.judge(&answer).map_err(NotSet::from),
            }
        }
    }

    /// The drive, once it is loaded or empty. None if it does not get there.
    async fn await_drive(&mut self, path: &str, loaded: bool) -> Result<Option<Found>, BmcProblem> {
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
