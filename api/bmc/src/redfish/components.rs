//! Finds the component that an update names.

use muster_model::{BmcProblem, FirmwareInventory, FirmwareVersion};

use super::hardware::last_segment;
use super::quirks::Quirks;
use super::{Redfish, linked};
use crate::order::{Component, ComponentKind};

/// The part of an id that outlasts an update, and is the same in all machines of a model.
fn stable_id<'a>(id: &'a str, quirks: &Quirks) -> &'a str {
    let halves = quirks
        .id_separator
        .as_deref()
        .and_then(|separator| id.split_once(separator));
    halves.map_or(id, |(_, stable)| stable)
}

fn kind_of(id: &str, name: &str, quirks: &Quirks) -> ComponentKind {
    let names = [stable_id(id, quirks), name].map(str::to_ascii_lowercase);
    let starts_with = |start: &str| names.iter().any(|name| name.starts_with(start));
    if starts_with("bmc") || quirks.bmc_firmware.iter().any(|start| starts_with(start)) {
        ComponentKind::Bmc
    } else if ["bios", "uefi", "hostbios"].into_iter().any(starts_with) {
        ComponentKind::Bios
    } else {
        ComponentKind::Other
    }
}

fn is_called(part: &FirmwareVersion, name: &str, quirks: &Quirks) -> bool {
    part.name.eq_ignore_ascii_case(name) || stable_id(&part.id, quirks) == stable_id(name, quirks)
}

impl Redfish {
    pub(super) async fn find_component(
        &mut self,
        name: &str,
    ) -> Result<Option<Component>, BmcProblem> {
        let quirks = self.quirks().await?;
        let mut inventory = FirmwareInventory::default();
        let mut read = self.read_main_firmware(&mut inventory).await;
        if read.is_ok() && inventory.version(name).is_none() {
            read = self.read_listed_firmware(&mut inventory).await;
        }
        let mut parts = inventory.components;
        // The rest of the list may need a licence.
        if parts.iter().any(|part| part.id == name) {
            parts.retain(|part| part.id == name);
        } else {
            read?;
            parts.retain(|part| is_called(part, name, &quirks));
        }
        Ok(parts.first().map(|first| Component {
            id: first.id.clone(),
            kind: kind_of(&first.id, &first.name, &quirks),
            versions: parts.iter().map(|part| part.version.clone()).collect(),
        }))
    }

    /// The path of a component in the firmware inventory.
    pub(super) async fn inventory_path(
        &mut self,
        component: &Component,
    ) -> Result<Option<String>, BmcProblem> {
        let quirks = self.quirks().await?;
        let paths = self.firmware_paths().await?;
        let by_id = paths.iter().find(|path| last_segment(path) == component.id);
        let kind = ComponentKind::named(&component.id);
        let by_kind = paths
            .iter()
            .find(|path| Some(kind_of(last_segment(path), "", &quirks)) == kind);
        if let Some(path) = by_id {
            return Ok(Some(path.clone()));
        }
        let owner = match kind {
            Some(ComponentKind::Bios) => self.client.optional(linked(&self.system["Bios"])).await?,
            Some(ComponentKind::Bmc) => self.manager().await?,
            _ => return Ok(None),
        };
        Ok(linked(&owner["Links"]["ActiveSoftwareImage"]).or(by_kind.cloned()))
    }
}
