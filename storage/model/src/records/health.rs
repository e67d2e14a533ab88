//! The hardware health and the firmware versions that BMCs report.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::Timestamp;

/// What is stored of the health and the firmware of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HardwareHealth {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// What its BMC reported last.
    pub report: Option<HealthReport>,
    /// When the present level was first seen.
    pub since: Option<Timestamp>,
    /// Its firmware.
    pub firmware: FirmwareInventory,
}

impl HardwareHealth {
    /// None if its BMC has never reported one.
    pub fn level(&self) -> Option<HealthLevel> {
        self.report.as_ref().map(|report| report.level)
    }
}

/// How serious a state or an event is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HealthLevel {
    /// Normal.
    Ok,
    /// It needs attention.
    Warning,
    /// It needs attention now.
    Critical,
}

words!(HealthLevel: Ok = "ok", Warning = "warning", Critical = "critical");

/// The health of a machine, as its BMC reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HealthReport {
    /// Of the machine as a whole.
    pub level: HealthLevel,
    /// The faulty parts, if the BMC names them.
    pub faults: Vec<String>,
}

/// The firmware that a machine runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FirmwareInventory {
    /// The model of the machine. Versions can be compared only within a model.
    pub model: Option<String>,
    /// The BIOS and the BMC come first.
    pub components: Vec<FirmwareVersion>,
}

impl FirmwareInventory {
    /// The most components of a machine. Servers with many GPUs have about 100.
    pub const COMPONENTS_MAX: usize = 256;

    /// The version of the component with this id.
    pub fn version(&self, id: &str) -> Option<&str> {
        let found = self.components.iter().find(|component| component.id == id);
        found.map(|component| component.version.as_str())
    }

    /// Completes a list that was read only in part.
    pub fn fill_from(&mut self, earlier: &Self) {
        for component in &earlier.components {
            if self.version(&component.id).is_none() && self.components.len() < Self::COMPONENTS_MAX
            {
                self.components.push(component.clone());
            }
        }
    }
}

/// The firmware of one component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FirmwareVersion {
    /// [`Self::BIOS`], [`Self::BMC`], or the id that the BMC has for it.
    pub id: String,
    /// Its name, for people.
    pub name: String,
    /// As the vendor writes it.
    pub version: String,
}

impl FirmwareVersion {
    /// The id of the BIOS, for all vendors.
    pub const BIOS: &str = "bios";
    /// The id of the BMC, for all vendors.
    pub const BMC: &str = "bmc";
}

/// What a node has read from a BMC. A part that was not read stays as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HealthReading {
    /// The machine.
    pub machine: Uuid,
    /// The address of the BMC that was asked.
    pub address: String,
    /// Its health.
    pub report: Option<HealthReport>,
    /// Its firmware.
    pub firmware: Option<FirmwareInventory>,
}
