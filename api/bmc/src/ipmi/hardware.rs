//! The fault flags of the chassis, the version of the BMC, and the locator LED.

use muster_model::{
    BmcCause, BmcProblem, FirmwareInventory, FirmwareVersion, HealthLevel, HealthReport,
};

use super::session::Command;
use super::{Ipmi, refused};
use crate::hardware::main_component;
use crate::problem;

const GET_DEVICE_ID: Command = (0x06, 0x01);
const CHASSIS_IDENTIFY: Command = (0x00, 0x04);

/// The byte and the bit of each fault in the chassis status (§28.2).
const FAULTS: [(usize, u8, HealthLevel, &str); 5] = [
    (0, 0x02, HealthLevel::Critical, "Power overload"),
    (0, 0x08, HealthLevel::Critical, "Main power"),
    (0, 0x10, HealthLevel::Critical, "Power control"),
    (2, 0x04, HealthLevel::Warning, "Drive"),
    (2, 0x08, HealthLevel::Warning, "Cooling"),
];

pub fn health(chassis_status: &[u8]) -> Option<HealthReport> {
    let mut report = HealthReport {
        level: HealthLevel::Ok,
        faults: Vec::new(),
    };
    for (byte, bit, level, name) in FAULTS {
        if chassis_status.get(byte)? & bit != 0 {
            report.level = report.level.max(level);
            report.faults.push(name.to_owned());
        }
    }
    Some(report)
}

impl Ipmi {
    /// §20.1. The minor version is in BCD.
    pub async fn read_firmware(&mut self, found: &mut FirmwareInventory) -> Result<(), BmcProblem> {
        let (code, data) = self.session().await?.ask(GET_DEVICE_ID, &[]).await?;
        let (0, [_, _, major, minor, ..]) = (code, data.as_slice()) else {
            return Err(problem(BmcCause::Answer, refused(code)));
        };
        let version = format!("{}.{minor:02x}", major & 0x7f);
        found
            .components
            .push(main_component(FirmwareVersion::BMC, &version));
        Ok(())
    }

    /// §28.5. The second byte keeps the LED on, and not every BMC knows it.
    pub async fn set_locator(&mut self, on: bool) -> Result<Option<u8>, BmcProblem> {
        let session = self.session().await?;
        if on && session.ask(CHASSIS_IDENTIFY, &[u8::MAX, 1]).await?.0 == 0 {
            return Ok(None);
        }
        let secs = on.then_some(u8::MAX);
        match session.ask(CHASSIS_IDENTIFY, &[secs.unwrap_or(0)]).await?.0 {
            0 => Ok(secs),
            code => Err(problem(
                BmcCause::Answer,
                format!("{}; it may have no locator LED", refused(code)),
            )),
        }
    }
}
