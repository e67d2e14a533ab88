//! Asks for one boot from the network or a CD. Each request takes a turn of its own, so a slow controller loses none.

use muster_model::{BmcIdentity, BmcProblem, PowerStep};
use serde_json::{Value, json};

use super::quirks::{BootMode, Quirks};
use super::{Redfish, linked};
use crate::order::{Fence, Firmware, NotSet};

const MODE: &str = "BootSourceOverrideMode";

/// The changes that ask for it, in the order in which they are tried. `present` is `Boot` of the system.
fn wishes(quirks: &Quirks, present: &Value, target: &str, firmware: Firmware) -> Vec<Value> {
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
            json!({"BootSourceOverrideEnabled": "Once", "BootSourceOverrideTarget": target});
        if let Some(mode) = mode {
            boot[MODE] = mode.into();
        }
        json!({"Boot": boot})
    };
    modes.into_iter().map(wish).collect()
}

/// The target alone says nothing: it stays when an override is used up.
fn boots_from(target: &str, resource: &Value) -> bool {
    let boot = &resource["Boot"];
    boot["BootSourceOverrideTarget"] == target && boot["BootSourceOverrideEnabled"] != "Disabled"
}

impl Redfish {
    /// Tries the system, and then its settings object.
    pub(super) async fn set_next_boot(
        &mut self,
        target: &str,
        firmware: Firmware,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        let quirks = self.quirks().await?;
        let system = self.find_system().await?;
        let wishes = wishes(&quirks, &self.system["Boot"], target, firmware);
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
                match self
                    .patch(&found, wish, PowerStep::On, &mut *fence, identity)
                    .await
                {
                    Ok(_) if self.has_kept(target, &found.path, &system).await? => return Ok(()),
                    Ok(_) => {
                        let source = if target == "Pxe" {
                            "the network"
                        } else {
                            "the CD"
                        };
                        failure = format!("the BMC has not kept the boot from {source}");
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
    async fn has_kept(
        &mut self,
        target: &str,
        changed: &str,
        system: &str,
    ) -> Result<bool, BmcProblem> {
        let read = self.client.get(changed).await?;
        if boots_from(target, &read.answer.body) {
            return Ok(true);
        }
        Ok(changed != system && boots_from(target, &self.client.get(system).await?.answer.body))
    }
}
