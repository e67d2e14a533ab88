//! The JSON form of the hardware health and the firmware of machines.

use muster_storage::State;
use muster_storage::model::{FirmwareVersion, HardwareHealth};
use muster_types::health::{FirmwareComponent, MachineFirmware, MachineHealth};
use uuid::Uuid;

fn bmc_problem(state: &State, machine: Uuid) -> Option<String> {
    Some(state.power(machine)?.problem.as_ref()?.detail.clone())
}

/// The hardware health of a machine.
pub fn health(state: &State, known: &HardwareHealth) -> MachineHealth {
    let faults = known.report.as_ref().map(|report| report.faults.clone());
    MachineHealth {
        machine: super::machine_name(state, known.machine),
        status: known.level().map(Into::into),
        faults: faults.unwrap_or_default(),
        since: known.since.map(Into::into),
        problem: bmc_problem(state, known.machine),
    }
}

/// The firmware versions of a machine.
pub fn firmware(state: &State, known: &HardwareHealth) -> MachineFirmware {
    let firmware = &known.firmware;
    let shown = |FirmwareVersion { id, name, version }| FirmwareComponent { id, name, version };
    MachineFirmware {
        machine: super::machine_name(state, known.machine),
        model: firmware.model.clone(),
        bios: firmware.version(FirmwareVersion::BIOS).map(str::to_owned),
        bmc: firmware.version(FirmwareVersion::BMC).map(str::to_owned),
        components: firmware.components.iter().cloned().map(shown).collect(),
        problem: bmc_problem(state, known.machine),
    }
}
