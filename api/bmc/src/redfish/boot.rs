//! Asks for one boot from the network or a CD. Each request takes a turn of its own, so a slow BMC loses none.

use muster_model::BmcProblem;
use serde_json::{Value, json};

use super::client::FoundResource;
use super::quirks::{BootMode, Quirks};
use super::{Redfish, linked, lists};
use crate::order::{Fence, Firmware, NotSet, Turns};

pub const TARGETS: &str = "BootSourceOverrideTarget@Redfish.AllowableValues";
const MODE: &str = "BootSourceOverrideMode";

/// The changes that ask for it, in the order in which they are tried. `present` is `Boot` of the system.
fn wishes(quirks: &Quirks, present: &Value, target: &str, firmware: Firmware) -> Vec<Value> {
    let has = present[MODE].as_str();
    let modes = match (quirks.boot_mode, firmware) {
        (Some(BootMode::Omit), _) if has.is_some() => vec![None, has],
        (Some(BootMode::Omit), _) => vec![None],
        (Some(BootMode::Firmware), Firmware::Bios) => vec![Some("Legacy"), None],
        (Some(BootMode::Firmware), _) => vec![Some("UEFI"), None],
        (None, _) if present.get(MODE).is_none() => vec![None],
        // This is the mode of the override. Many BMCs have `Legacy` there, whatever the machine boots with.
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
pub fn boots_from(target: &str, resource: &Value) -> bool {
    let boot = &resource["Boot"];
    boot["BootSourceOverrideTarget"] == target && boot["BootSourceOverrideEnabled"] != "Disabled"
}

impl Redfish {
    /// The boot target that stands for the virtual CD.
    pub(super) fn cd_target(&self) -> String {
        let special = self.known_quirks().cd_target;
        special
            .filter(|target| lists(&self.system["Boot"][TARGETS], target))
            .unwrap_or_else(|| "Cd".to_owned())
    }

    /// Where the override means a physical drive: the vendor's resource for a boot from the virtual one, and its change.
    pub(super) async fn vendor_cd_boot(
        &mut self,
    ) -> Result<Option<(FoundResource, Value)>, BmcProblem> {
        let Some(way) = self.quirks().await?.cd_boot else {
            return Ok(None);
        };
        let manager = self.manager().await?;
        let version = manager["FirmwareVersion"].as_str().unwrap_or_default();
        let is_needed = !way
            .except_versions
            .iter()
            .any(|start| version.starts_with(start));
        let Some(base) = linked(&manager).filter(|_| is_needed) else {
            return Ok(None);
        };
        for below in &way.paths {
            let path = base.trim_end_matches('/').to_owned() + below;
            if let Some(found) = self.client.find(&path).await? {
                return Ok(Some((found, json!({"Attributes": way.attributes}))));
            }
        }
        Ok(None)
    }

    pub(super) async fn boot_from_cd(
        &mut self,
        firmware: Firmware,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        match self.vendor_cd_boot().await? {
            Some((resource, change)) => self.patch(&resource, &change, turns).await,
            None => self.set_next_boot(&self.cd_target(), firmware, turns).await,
        }
    }

    /// Where the override may be: in the system, or else in its settings object.
    pub(super) async fn boot_places(&mut self) -> Result<Vec<String>, BmcProblem> {
        let system = self.find_system().await?;
        let named = linked(&self.system["@Redfish.Settings"]["SettingsObject"]);
        let below = self.quirks().await?.settings;
        let unnamed = below.map(|below| system.trim_end_matches('/').to_owned() + &below);
        Ok([system].into_iter().chain(named.or(unnamed)).collect())
    }

    pub(super) async fn set_next_boot(
        &mut self,
        target: &str,
        firmware: Firmware,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let quirks = self.quirks().await?;
        let system = self.find_system().await?;
        let wishes = wishes(&quirks, &self.system["Boot"], target, firmware);
        let mut failure = "the BMC has no setting for the next boot".to_owned();
        for place in self.boot_places().await? {
            let Some(found) = self.client.find(&place).await? else {
                continue;
            };
            for wish in &wishes {
                match self.patch(&found, wish, turns).await {
                    Ok(()) if self.has_kept(target, &found.path, &system).await? => return Ok(()),
                    Ok(()) => {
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

    /// Some BMCs move a change from the settings object to the system at once.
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
