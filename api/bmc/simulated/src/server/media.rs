//! Virtual drives, and what makes a machine boot from one.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::Harm;
use crate::{Simulated, SimulatedBmcCall, SimulatedBmcReply};

pub const EJECT: &str = "#VirtualMedia.EjectMedia";
pub const INSERT: &str = "#VirtualMedia.InsertMedia";
pub const FIRST_BOOT_DEVICE: &str = "ServerBoot.1.FirstBootDevice";
pub const BOOT_ONCE: &str = "ServerBoot.1.BootOnce";

#[derive(Default)]
pub struct Media {
    pub drives: Vec<String>,
    /// The ids of drives that take an ISO, but are not booted from.
    pub unbootable: &'static [&'static str],
    /// The override that means the virtual CD. Others are accepted, and boot the disk.
    pub boot_target: Option<&'static str>,
    /// The paths of Dell's attributes, which can name the virtual CD as the first boot device.
    pub attributes_at: Vec<String>,
    /// Parameters of an insert that only its error asks for, and those that it refuses.
    pub required: &'static [&'static str],
    pub refused: &'static [&'static str],
    /// For how long after an eject an insert is answered with 500.
    pub eject_takes: Duration,
    pub keeps_image: bool,
    ejected_at: Option<Instant>,
}

fn iso_in(drive: &Value) -> Option<String> {
    drive["Image"]
        .as_str()
        .filter(|_| drive["ConnectedVia"] == "URI")
        .map(str::to_owned)
}

impl Media {
    pub fn isos(&self, bmc: &Simulated) -> Vec<String> {
        self.drives
            .iter()
            .filter_map(|path| iso_in(&bmc.resources[path]))
            .collect()
    }

    pub fn bootable_iso(&self, bmc: &Simulated) -> Option<String> {
        let drives = self.drives.iter().map(|path| &bmc.resources[path]);
        drives
            .filter(|drive| self.unbootable.iter().all(|id| drive["Id"] != *id))
            .find_map(iso_in)
    }

    pub fn write(
        &mut self,
        bmc: &mut Simulated,
        call: &SimulatedBmcCall,
    ) -> Option<SimulatedBmcReply> {
        if call.method == "PATCH" && self.attributes_at.iter().any(|path| path == call.path) {
            return Some(self.set_attributes(bmc, &call.body["Attributes"]));
        }
        let path = self
            .drives
            .iter()
            .find(|path| call.path.starts_with(*path))?
            .clone();
        let actions = bmc.resources[&path]["Actions"].clone();
        let is_patch = call.method == "PATCH" && actions.is_null();
        if call.is_post_to(&actions[INSERT]["target"]) || is_patch && call.body["Inserted"] == true
        {
            return Some(self.insert(bmc, &path, &call.body));
        }
        (is_patch || call.is_post_to(&actions[EJECT]["target"])).then(|| self.eject(bmc, &path))
    }

    fn insert(&self, bmc: &mut Simulated, path: &str, body: &Value) -> SimulatedBmcReply {
        if let Some(name) = self
            .required
            .iter()
            .find(|name| body[**name].as_str().is_none_or(str::is_empty))
        {
            return SimulatedBmcReply::missing(name);
        }
        if self.refused.iter().any(|name| body.get(name).is_some()) {
            return SimulatedBmcReply::error(400, "ActionParameterUnknown");
        }
        if self
            .ejected_at
            .is_some_and(|at| at.elapsed() < self.eject_takes)
        {
            return SimulatedBmcReply::error(500, "InternalError");
        }
        if iso_in(bmc.at(path)).is_some() {
            return SimulatedBmcReply::error(400, "ResourceInUse");
        }
        bmc.add(
            path,
            json!({"Image": body["Image"], "Inserted": true, "ConnectedVia": "URI"}),
        );
        // Supermicro's empty drives do not list this action.
        if let Some(actions) = bmc.at(path).get_mut("Actions") {
            actions[EJECT] = json!({"target": format!("{path}/Actions/VirtualMedia.EjectMedia")});
        }
        bmc.done.push("Insert".to_owned());
        SimulatedBmcReply::empty()
    }

    fn eject(&mut self, bmc: &mut Simulated, path: &str) -> SimulatedBmcReply {
        if iso_in(bmc.at(path)).is_none() {
            return SimulatedBmcReply::error(400, "GeneralError");
        }
        bmc.at(path)["ConnectedVia"] = "NotConnected".into();
        if !self.keeps_image {
            bmc.add(path, json!({"Image": null, "Inserted": false}));
        }
        self.ejected_at = Some(Instant::now());
        bmc.done.push("Eject".to_owned());
        SimulatedBmcReply::empty()
    }

    fn set_attributes(&self, bmc: &mut Simulated, attributes: &Value) -> SimulatedBmcReply {
        for path in &self.attributes_at {
            bmc.add(path, json!({"Attributes": attributes}));
        }
        SimulatedBmcReply::empty()
    }

    /// Whether Dell's attributes send this boot to the virtual CD.
    pub fn use_first_boot_device(&self, bmc: &mut Simulated, harm: &mut Vec<Harm>) -> bool {
        let Some(path) = self.attributes_at.first() else {
            return false;
        };
        let attributes = &bmc.resources[path]["Attributes"];
        let is_cd = attributes[FIRST_BOOT_DEVICE] == "VCD-DVD";
        if is_cd && attributes[BOOT_ONCE] != "Enabled" {
            harm.push(Harm::BootsFromCdForGood);
        }
        self.set_attributes(bmc, &json!({FIRST_BOOT_DEVICE: "Normal"}));
        is_cd
    }
}
