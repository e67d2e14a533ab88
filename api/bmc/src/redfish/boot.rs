//! Asks for one boot from the network. Each request takes a turn of its own, so a slow controller loses none.

use http::Method;
use muster_model::{BmcIdentity, BmcProblem, PowerStep};
use serde_json::{Value, json};

use super::client::{Change, Found};
use super::link::Answer;
use super::quirks::{BootMode, Quirks};
use super::{Redfish, linked};
use crate::order::{Fence, Firmware, NotSet, Permit};

const MODE: &str = "BootSourceOverrideMode";

/// The changes that ask for it, in the order in which they are tried. `present` is `Boot` of the system.
fn wishes(quirks: &Quirks, present: &Value, firmware: Firmware) -> Vec<Value> {
    let has = present[MODE].as_str();
    let modes = match (quirks.boot_mode, firmware) {
        (Some(BootMode::Omit), _) => vec![None],
        (Some(BootMode::Firmware), Firmware::Bios) => vec![Some("Legacy")],
        (Some(BootMode::Firmware), _) => vec![Some("UEFI")],
        (None, _) if present.get(MODE).is_none() => vec![None],
        // This is the mode of the override. Many controllers have `Legacy` there, whatever the machine boots with.
        (None, Firmware::Uefi) if has == Some("Legacy") => vec![Some("UEFI")],
        (None, Firmware::Uefi) => vec![Some("UEFI"), None],
        (None, _) if has.is_some() => vec![has, None],
        (None, _) => vec![None],
    };
    let wish = |mode: Option<&str>| {
        let mut boot =
            json!({"BootSourceOverrideEnabled": "Once", "BootSourceOverrideTarget": "Pxe"});
        if let Some(mode) = mode {
            boot[MODE] = mode.into();
        }
        json!({"Boot": boot})
    };
    modes.into_iter().map(wish).collect()
}

/// The values of `If-Match` to try. Controllers differ in which they want.
fn conditions(read: &Answer) -> Vec<Option<String>> {
    let etag = read.header("etag").or(read.body["@odata.etag"].as_str());
    let strong = etag.and_then(|it| it.strip_prefix("W/"));
    let tags = etag.into_iter().chain(strong).map(|it| Some(it.to_owned()));
    tags.chain([None, Some("*".to_owned())]).collect()
}

/// The target alone says nothing: it stays when an override is used up.
fn boots_from_network(resource: &Value) -> bool {
    let boot = &resource["Boot"];
    boot["BootSourceOverrideTarget"] == "Pxe" && boot["BootSourceOverrideEnabled"] != "Disabled"
}

impl Redfish {
    /// Tries the system, and then its settings object.
    pub(super) async fn set_next_boot(
        &mut self,
        firmware: Firmware,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        let quirks = self.quirks().await?;
        let system = self.find_system().await?;
        let wishes = wishes(&quirks, &self.system["Boot"], firmware);
        let named = linked(&self.system["@Redfish.Settings"]["SettingsObject"]);
        let unnamed = quirks
            .settings
            .map(|it| system.trim_end_matches('/').to_owned() + &it);
        let mut places = vec![system.clone()];
        places.extend(named.or(unnamed));
        let mut failure = "the BMC has no setting for the next boot".to_owned();
        for place in places {
            let Some(found) = self.client.find(&place).await? else {
                continue;
            };
            for wish in &wishes {
                match self.patch(&found, wish, &mut *fence, identity).await {
                    Ok(()) if self.has_kept(&found.path, &system).await? => return Ok(()),
                    Ok(()) => {
                        "the BMC has not kept the boot from the network".clone_into(&mut failure);
                        break;
                    }
                    Err(NotSet::Failed(why)) => failure = why,
                    Err(other) => return Err(other),
                }
            }
        }
        Err(NotSet::Failed(failure))
    }

    /// Some controllers move a change from the settings object to the system at once.
    async fn has_kept(&mut self, changed: &str, system: &str) -> Result<bool, BmcProblem> {
        let read = self.client.get(changed).await?;
        if boots_from_network(&read.answer.body) {
            return Ok(true);
        }
        Ok(changed != system && boots_from_network(&self.client.get(system).await?.answer.body))
    }

    async fn patch(
        &mut self,
        resource: &Found,
        body: &Value,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        let mut unmet = String::new();
        for if_match in conditions(&resource.answer) {
            let change = Change {
                method: Method::PATCH,
                path: resource.path.clone(),
                body: body.clone(),
                if_match,
                is_repeatable: true,
            };
            self.client.get_ready().await?;
            let permit = Permit::take(&mut *fence, PowerStep::On, identity).await?;
            let answer = self.client.change(&change, permit).await?;
            let is_unmet = matches!(answer.status.as_u16(), 412 | 428)
                || answer.body.to_string().contains("Precondition");
            if !is_unmet {
                return self.judge(&answer).map_err(NotSet::from);
            }
            unmet = answer.told();
        }
        Err(NotSet::Failed(unmet))
    }
}
