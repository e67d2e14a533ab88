//! The BIOS settings and the firmware updates of a simulated BMC.

use serde_json::{Value, json};

use super::LabBmc;

/// A BIOS with the one setting `Sriov`, and the component `nic`, which each update takes from version 1 to 2.
#[derive(Debug, Default)]
pub struct Maintenance {
    /// The URL of the last image.
    pub image: Option<String>,
    /// An update runs until a story clears this.
    pub is_flashing: bool,
    /// Whether the task of an update was read.
    pub is_followed: bool,
    sriov: bool,
    pending_sriov: bool,
}

impl Maintenance {
    pub(super) fn boot(&mut self) {
        self.sriov = self.pending_sriov;
    }
}

fn below_system(path: &str) -> String {
    format!("/redfish/v1/Systems/1/{path}")
}

impl LabBmc {
    /// A status and a body. None for a request that is about something else.
    pub(super) fn maintain(
        &mut self,
        method: &str,
        path: &str,
        body: &Value,
    ) -> Option<(u16, Value)> {
        let own = &mut self.maintenance;
        let link = |path| json!({"@odata.id": below_system(path)});
        let resource = match (method, path.strip_prefix("/1/")?) {
            ("GET", "Bios") => {
                json!({"Attributes": {"Sriov": own.sriov}, "@Redfish.Settings": {"SettingsObject": link("Bios/Next")}})
            }
            ("GET", "Bios/Next") => json!({"Attributes": {"Sriov": own.pending_sriov}}),
            ("PATCH", "Bios/Next") => {
                own.pending_sriov = body["Attributes"]["Sriov"].as_bool()?;
                self.done.push("bios");
                json!({})
            }
            ("GET", "Updates") => json!({
                "FirmwareInventory": link("Updates/Parts"),
                "Actions": {"#UpdateService.SimpleUpdate": {"target": below_system("Updates/Start")}},
            }),
            ("GET", "Updates/Parts") => json!({"Members": [link("Updates/Parts/nic")]}),
            ("GET", "Updates/Parts/nic") => {
                let is_new = own.image.is_some() && !own.is_flashing;
                json!({"Id": "nic", "Name": "NIC", "Version": if is_new { "2" } else { "1" }})
            }
            ("POST", "Updates/Start") => {
                own.image = Some(body["ImageURI"].as_str()?.to_owned());
                own.is_flashing = true;
                self.done.push("flash");
                return Some((202, link("Updates/Task")));
            }
            ("GET", "Updates/Task") => {
                own.is_followed = true;
                json!({"TaskState": if own.is_flashing { "Running" } else { "Completed" }})
            }
            _ => return None,
        };
        Some((200, resource))
    }
}
