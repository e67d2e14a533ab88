//! Hardware health, event logs, firmware versions and locator LEDs, from the BMCs of machines.

use muster_model::HealthLevel;
use muster_model::access::Verb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Needs::OfKind;
use crate::endpoint::{Dry, Endpoint, get, post};
use crate::power::PowerQuery;
use crate::values::Time;

endpoints! {
    /// The hardware health of a machine, as its BMC reports it.
    pub const GET_MACHINE_HEALTH: Endpoint<MachineHealth, (), PowerQuery> = get("/machines/{key}/health", OfKind(Verb::Read));
    /// Ask the BMC of a machine for its 100 newest hardware events.
    pub const GET_BMC_EVENTS: Endpoint<BmcEventLog> = get("/machines/{key}/bmc-events", OfKind(Verb::Read));
    /// The firmware versions of a machine.
    pub const GET_MACHINE_FIRMWARE: Endpoint<MachineFirmware, (), PowerQuery> = get("/machines/{key}/firmware", OfKind(Verb::Read));
    /// Turn the locator LED of a machine on or off.
    pub const LOCATE_MACHINE: Endpoint<Locator, LocatorChange> = post("/machines/{key}/locate", OfKind(Verb::Power)).dry(Dry::OwnAnswer);
}

/// A request to turn a locator LED on or off.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"lit": true}))]
#[serde(deny_unknown_fields)]
pub struct LocatorChange {
    /// Whether it should be on.
    pub lit: bool,
}

words! {
    /// How serious a state or an event is.
    pub enum HealthStatus from HealthLevel { Ok = "ok", Warning = "warning", Critical = "critical" }
}

answers! {
    /// The hardware health of a machine.
    pub struct MachineHealth {
        /// Name of the machine.
        pub machine: String = "m1",
        /// What its BMC reported last. Null if it never has.
        pub status: Option<HealthStatus>,
        /// The faulty parts, if the BMC names them.
        pub faults: Vec<String> = ["Storage"],
        /// When this status was first seen.
        pub since: Option<Time>,
        /// Why the BMC cannot be asked. The status may then be old.
        pub problem: Option<String> = "the BMC at 10.77.1.50 does not answer",
    }

    /// The newest hardware events of a machine.
    pub struct BmcEventLog {
        /// Name of the machine.
        pub machine: String = "m1",
        /// The events, the oldest first.
        pub events: Vec<BmcEvent>,
        /// Why the log could not be read.
        pub problem: Option<String> = "the BMC has no hardware event log",
    }

    /// An entry in the hardware event log of a BMC.
    pub struct BmcEvent {
        /// When it happened, by the clock of the BMC. Null if that was not set.
        pub at: Option<Time>,
        /// How serious it is, if that is known.
        pub severity: Option<HealthStatus>,
        /// What happened.
        pub message: String = "Power supply 2 has failed",
    }

    /// The firmware that a machine runs.
    pub struct MachineFirmware {
        /// Name of the machine.
        pub machine: String = "m1",
        /// Its model, as its BMC reports it.
        pub model: Option<String> = "PowerEdge R750",
        /// The version of its BIOS.
        pub bios: Option<String> = "1.13.2",
        /// The version of its BMC.
        pub bmc: Option<String> = "7.10.30.00",
        /// All components, without backup images.
        pub components: Vec<FirmwareComponent> = [json!({"id": "bios", "name": "BIOS", "version": "1.13.2"})],
        /// Why the versions may be old or incomplete.
        pub problem: Option<String> = "the BMC at 10.77.1.50 does not answer",
    }

    /// The firmware of one component.
    pub struct FirmwareComponent {
        /// `bios`, `bmc`, or the id that the BMC has for it.
        pub id: String = "bios",
        /// Its name, for people.
        pub name: String = "BIOS",
        /// Its version, as the vendor writes it.
        pub version: String = "1.13.2",
    }

    /// The locator LED of a machine.
    pub struct Locator {
        /// Name of the machine.
        pub machine: String = "m1",
        /// Whether it is on.
        pub lit: bool,
        /// After how many seconds the BMC turns it off, if it cannot keep it on.
        pub off_after_secs: Option<u64> = 255,
    }
}
