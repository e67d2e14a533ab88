//! The firmware versions of the system that was read last.

use muster_model::{BmcCause, BmcProblem, FirmwareInventory, FirmwareVersion, printable};
use serde_json::Value;

use super::quirks::Quirks;
use super::{Redfish, linked, links, nonsense};
use crate::hardware::main_component;

pub(super) fn text(value: &Value) -> Option<String> {
    value
        .as_str()
        .map(printable)
        .filter(|text| !text.is_empty())
}

pub(super) fn last_segment(path: &str) -> &str {
    path.trim_end_matches('/')
        .rsplit('/')
        .next()
        .unwrap_or(path)
}

fn is_spare(name: &str, quirks: &Quirks) -> bool {
    let name = name.to_ascii_lowercase();
    quirks
        .spare_firmware
        .iter()
        .any(|word| name.contains(word.as_str()))
}

fn running_firmware(member: &Value, quirks: &Quirks) -> Option<FirmwareVersion> {
    let id = text(&member["Id"])?;
    let name = text(&member["Name"]).unwrap_or_else(|| id.clone());
    let version = text(&member["Version"])?;
    let runs =
        !is_spare(&id, quirks) && !is_spare(&name, quirks) && member["Status"]["State"] != "Absent";
    runs.then_some(FirmwareVersion { id, name, version })
}

impl Redfish {
    /// The resource of the BMC itself. Null if there is none.
    pub(super) async fn manager(&mut self) -> Result<Value, BmcProblem> {
        let mut paths = links(&self.system["Links"]["ManagedBy"]);
        if paths.is_empty() {
            let root = self.root().await?;
            paths = self.client.members(linked(&root["Managers"])).await?;
        }
        let named_bmc = paths.iter().find(|path| last_segment(path) == "BMC");
        let path = named_bmc.or(paths.first()).cloned();
        self.client.content(path).await
    }

    /// The port at which the BMC says that it serves HTTPS. Behind a forwarded port, it is not that of the address.
    pub async fn own_port(&mut self) -> Option<u16> {
        let manager = self.manager().await.ok()?;
        let protocols = self
            .client
            .content(linked(&manager["NetworkProtocol"]))
            .await
            .ok()?;
        protocols["HTTPS"]["Port"].as_u64()?.try_into().ok()
    }

    pub async fn ignores_ipmi_guid(&mut self) -> bool {
        self.quirks()
            .await
            .is_ok_and(|quirks| quirks.ignore_ipmi_guid)
    }

    pub async fn read_firmware(&mut self, found: &mut FirmwareInventory) -> Result<(), BmcProblem> {
        self.read_main_firmware(found).await?;
        self.read_listed_firmware(found).await
    }

    /// Adds the versions of the BIOS and the BMC.
    pub(super) async fn read_main_firmware(
        &mut self,
        found: &mut FirmwareInventory,
    ) -> Result<(), BmcProblem> {
        found.model = text(&self.system["Model"]);
        if let Some(version) = text(&self.system["BiosVersion"]) {
            found
                .components
                .push(main_component(FirmwareVersion::BIOS, &version));
        }
        let manager = self.manager().await?;
        if let Some(version) = text(&manager["FirmwareVersion"]) {
            found
                .components
                .push(main_component(FirmwareVersion::BMC, &version));
        }
        Ok(())
    }

    /// Null if there is none.
    pub(super) async fn update_service(&mut self) -> Result<Value, BmcProblem> {
        let root = self.root().await?;
        self.client.content(linked(&root["UpdateService"])).await
    }

    /// The members of the firmware inventory, without spare images.
    pub(super) async fn firmware_paths(&mut self) -> Result<Vec<String>, BmcProblem> {
        let quirks = self.quirks().await?;
        let service = self.update_service().await?;
        let list =
            linked(&service["FirmwareInventory"]).or_else(|| linked(&service["SoftwareInventory"]));
        let mut paths = self.client.members(list).await?;
        paths.retain(|path| !is_spare(last_segment(path), &quirks));
        // Another order must not count as a change.
        paths.sort();
        Ok(paths)
    }

    /// Adds the firmware inventory, with one request for each component. A component that cannot be read is reported at
    /// the end, so that it does not hide those after it.
    pub(super) async fn read_listed_firmware(
        &mut self,
        found: &mut FirmwareInventory,
    ) -> Result<(), BmcProblem> {
        let quirks = self.quirks().await?;
        let paths = self.firmware_paths().await?;
        let mut outcome = Ok(());
        for path in paths {
            let most = FirmwareInventory::COMPONENTS_MAX;
            if found.components.len() >= most {
                return Err(nonsense(format!(
                    "it lists more than {most} firmware components"
                )));
            }
            let member = match self.client.content(Some(path)).await {
                Err(problem)
                    if problem.cause == BmcCause::Answer && self.client.busy_for.is_none() =>
                {
                    outcome = Err(problem);
                    continue;
                }
                member => member?,
            };
            let new =
                running_firmware(&member, &quirks).filter(|new| found.version(&new.id).is_none());
            found.components.extend(new);
        }
        outcome
    }
}
