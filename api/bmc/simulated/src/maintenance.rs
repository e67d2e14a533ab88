//! The BIOS, the update service and the virtual drive of a simulated BMC, with the traps of real ones.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::{ROOT, SWITCH, Simulated, SimulatedBmcReply, link};

pub const BIOS: &str = "/redfish/v1/Systems/1/Bios";
pub const DRIVE: &str = "/redfish/v1/Systems/1/Media/1";
pub const TASK: &str = "/redfish/v1/Tasks/1";
const PENDING: &str = "/redfish/v1/Systems/1/Bios/Pending";
const UPDATES: &str = "/redfish/v1/Updates";
const UPDATE: &str = "/redfish/v1/Updates/Start";
const INSERT: &str = "/redfish/v1/Insert";
const EJECT: &str = "/redfish/v1/Eject";

/// How long a task runs. The new values show from its start.
const WORK: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Trap {
    #[default]
    None,
    /// An update waits for the next start.
    Stages,
    /// It says that, and restarts the machine by itself soon after.
    RestartsByItself,
    /// The task completes at once. The BMC restarts the machine, which then flashes for a long time.
    FlashesDuringPost,
    /// The same, but the power state stays `On`.
    RestartsWarm,
    /// The task completes at once, and the image waits for the next start.
    StagesAsCompleted,
    /// It names a task that cannot be read.
    HidesTask,
    /// The task ends as `Completed`, with the status `Critical`.
    FailsAsCompleted,
    /// The BMC restarts at the end of the task, and forgets it.
    ForgetsTask,
    /// It accepts the first request, and answers with 503.
    LosesAnswer,
    /// The OS ignores the power button.
    IgnoresShutdown,
}

#[derive(Default)]
pub struct Maintenance {
    trap: Trap,
    is_staged: bool,
    starts_at: Option<Instant>,
    /// Set while a task runs.
    pub ends_at: Option<Instant>,
    pub was_interrupted: bool,
}

impl Simulated {
    /// Its BIOS has version 1, and every image has version 2.
    pub fn with_trap(trap: Trap) -> Self {
        let mut bmc = Self::plain();
        bmc.maintenance = Some(Maintenance {
            trap,
            ..Maintenance::default()
        });
        let settings = json!({"SettingsObject": link(PENDING), "SupportedApplyTimes": ["OnReset"]});
        let attributes = json!({"Sriov": "Off", "Cores": 8, "SHA256SetupPassword": "c0ffee"});
        bmc.put(
            BIOS,
            json!({"Attributes": attributes, "@Redfish.Settings": settings}),
        );
        bmc.put(PENDING, json!({"Attributes": {}}));
        bmc.put(
            UPDATES,
            json!({"Actions": {"#UpdateService.SimpleUpdate": {"target": UPDATE}}}),
        );
        let drive = json!({
            "MediaTypes": ["CD"], "Inserted": true, "ConnectedVia": "URI", "Image": "http://192.0.2.9/old.iso",
            "Actions": {"#VirtualMedia.InsertMedia": {"target": INSERT}, "#VirtualMedia.EjectMedia": {"target": EJECT}},
        });
        let drives = bmc.put_all(
            "/redfish/v1/Systems/1/Media",
            vec![json!({"MediaTypes": ["Floppy"]}), drive],
        );
        bmc.at(ROOT)["UpdateService"] = link(UPDATES);
        let system = bmc.system();
        system["Manufacturer"] = "Dell Inc.".into();
        system["BiosVersion"] = "1".into();
        system["Bios"] = link(BIOS);
        system["VirtualMedia"] = drives;
        bmc
    }

    /// None for a request that is about something else.
    pub fn maintain(
        &mut self,
        method: &str,
        path: &str,
        body: &Value,
    ) -> Option<SimulatedBmcReply> {
        let mut own = self.maintenance.take()?;
        own.pass_time(self);
        let reply = match (method, path) {
            ("POST", SWITCH) => own.switch(self, &body["ResetType"]),
            ("POST", UPDATE) => Some(own.update(self)),
            ("PATCH", PENDING) => Some(own.set_bios(self, body)),
            ("POST", INSERT) if body["TransferProtocolType"].is_null() => Some(
                SimulatedBmcReply::error(400, "TransferProtocolType is missing"),
            ),
            ("POST", INSERT | EJECT) | ("PATCH", DRIVE) => Some(self.load(&body["Image"])),
            _ => None,
        };
        self.maintenance = Some(own);
        reply
    }

    /// Starts an update, as a former leader did.
    pub fn start_update(&mut self) {
        self.maintain("POST", UPDATE, &Value::Null);
    }

    /// Only `ConnectedVia` tells of an eject.
    fn load(&mut self, image: &Value) -> SimulatedBmcReply {
        let drive = self.at(DRIVE);
        let (did, via) = match (image.is_string(), drive["ConnectedVia"] == "URI") {
            (true, false) => {
                drive["Image"] = image.clone();
                ("Insert", "URI")
            }
            (false, true) => ("Eject", "NotConnected"),
            _ => return SimulatedBmcReply::error(400, "GeneralError"),
        };
        drive["ConnectedVia"] = via.into();
        self.done.push(did.to_owned());
        SimulatedBmcReply::new(204, Value::Null)
    }
}

impl Maintenance {
    fn pass_time(&mut self, bmc: &mut Simulated) {
        if self.starts_at.take_if(|at| *at <= Instant::now()).is_some() {
            self.begin(bmc);
        }
        if self.ends_at.take_if(|at| *at <= Instant::now()).is_none() {
            return;
        }
        match self.trap {
            Trap::FlashesDuringPost | Trap::RestartsWarm => {
                bmc.system()["BiosVersion"] = "2".into()
            }
            Trap::FailsAsCompleted => bmc.put(
                TASK,
                json!({"TaskState": "Completed", "TaskStatus": "Critical"}),
            ),
            Trap::ForgetsTask => {
                bmc.resources.remove(TASK);
                bmc.busy_until = Some(Instant::now() + WORK);
            }
            _ => bmc.put(TASK, json!({"TaskState": "Completed", "TaskStatus": "OK"})),
        }
    }

    fn stage(&mut self, bmc: &mut Simulated) {
        self.is_staged = true;
        bmc.put(TASK, json!({"TaskState": "Starting", "Messages": [{"Message": "Task successfully scheduled."}]}));
    }

    fn begin(&mut self, bmc: &mut Simulated) {
        (self.is_staged, self.ends_at) = (false, Some(Instant::now() + WORK));
        bmc.put(TASK, json!({"TaskState": "Running"}));
        bmc.system()["BiosVersion"] = "2".into();
        for (name, value) in bmc.at(PENDING)["Attributes"].as_object().unwrap().clone() {
            bmc.at(BIOS)["Attributes"][name] = value;
        }
    }

    fn accepted(&self) -> SimulatedBmcReply {
        match self.trap {
            Trap::LosesAnswer => SimulatedBmcReply::error(503, "ServiceTemporarilyUnavailable"),
            Trap::HidesTask => {
                SimulatedBmcReply::new(202, Value::Null).with("location", "/redfish/v1/Tasks/2")
            }
            _ => SimulatedBmcReply::new(202, Value::Null).with("location", TASK),
        }
    }

    fn switch(&mut self, bmc: &mut Simulated, kind: &Value) -> Option<SimulatedBmcReply> {
        self.was_interrupted |= self.ends_at.is_some();
        if kind == "On" && self.is_staged {
            self.begin(bmc);
        }
        if kind != "GracefulShutdown" {
            return None;
        }
        bmc.done.push("GracefulShutdown".to_owned());
        if self.trap != Trap::IgnoresShutdown {
            bmc.next_state = Some(("Off", Instant::now() + Duration::from_secs(70)));
        }
        Some(SimulatedBmcReply::new(204, Value::Null))
    }

    fn update(&mut self, bmc: &mut Simulated) -> SimulatedBmcReply {
        bmc.done.push("Update".to_owned());
        match self.trap {
            Trap::Stages | Trap::RestartsByItself => self.stage(bmc),
            Trap::FlashesDuringPost => {
                bmc.put(TASK, json!({"TaskState": "Completed"}));
                bmc.system()["PowerState"] = "Off".into();
                bmc.next_state = Some(("On", Instant::now() + WORK));
                self.ends_at = Some(Instant::now() + 7 * WORK);
            }
            Trap::RestartsWarm => {
                bmc.put(TASK, json!({"TaskState": "Completed"}));
                bmc.system()["LastResetTime"] = "2026-02-02T00:00:00Z".into();
                self.ends_at = Some(Instant::now() + 7 * WORK);
            }
            Trap::StagesAsCompleted => {
                self.is_staged = true;
                bmc.put(TASK, json!({"TaskState": "Completed"}));
            }
            _ => self.begin(bmc),
        }
        self.starts_at = (self.trap == Trap::RestartsByItself).then(|| Instant::now() + WORK);
        self.accepted()
    }

    /// A waiting job blocks further settings. Without an apply time there is no job, and they stay pending.
    fn set_bios(&mut self, bmc: &mut Simulated, body: &Value) -> SimulatedBmcReply {
        if self.is_staged {
            return SimulatedBmcReply::error(400, "SYS011");
        }
        bmc.done.push("Bios".to_owned());
        bmc.at(PENDING)["Attributes"] = body["Attributes"].clone();
        if body["@Redfish.SettingsApplyTime"]["ApplyTime"] == "OnReset" {
            self.stage(bmc);
        }
        self.accepted()
    }
}
