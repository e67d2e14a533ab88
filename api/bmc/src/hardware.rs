//! Health, event log, firmware versions and locator LED. All of them need the status of the session to be read first.

use muster_model::{
    BmcProblem, FirmwareInventory, FirmwareVersion, HealthLevel, HealthReport, Timestamp, printable,
};

use crate::{BmcSession, Driver};

/// How many of the newest events are returned.
pub const EVENTS_MAX: usize = 100;

/// An entry of the hardware event log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    /// By the clock of the BMC. None if that was not set.
    pub at: Option<Timestamp>,
    /// None if it is not known.
    pub severity: Option<HealthLevel>,
    /// In printable ASCII.
    pub message: String,
}

pub(crate) fn main_component(id: &str, version: &str) -> FirmwareVersion {
    FirmwareVersion {
        id: id.to_owned(),
        name: id.to_uppercase(),
        version: printable(version),
    }
}

impl BmcSession {
    /// The health that came with the last status. It takes requests only where the chassis must be read too.
    pub async fn health(&mut self) -> Option<HealthReport> {
        match &mut self.0 {
            Driver::Redfish(redfish) => redfish.health().await,
            Driver::Ipmi(ipmi) => ipmi.health.clone(),
        }
    }

    /// The newest hardware events, the oldest of them first.
    pub async fn events(&mut self) -> Result<Vec<LogEntry>, BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(redfish) => redfish.events().await,
            Driver::Ipmi(ipmi) => ipmi.events().await,
        }
    }

    /// Adds the firmware versions to `found`. After an error or a timeout, it has those that were read until then.
    pub async fn read_firmware(&mut self, found: &mut FirmwareInventory) -> Result<(), BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(redfish) => redfish.read_firmware(found).await,
            Driver::Ipmi(ipmi) => ipmi.read_firmware(found).await,
        }
    }

    /// Turns the locator LED on or off. Returns the seconds after which the BMC turns it off, if it does.
    pub async fn set_locator(&mut self, on: bool) -> Result<Option<u8>, BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(redfish) => redfish.set_locator(on).await.map(|()| None),
            Driver::Ipmi(ipmi) => ipmi.set_locator(on).await,
        }
    }
}
