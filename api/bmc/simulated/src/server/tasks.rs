//! How each vendor reports the progress of an update.

use serde_json::{Value, json};

use super::flash::{Phase, Updates};
use super::update_requests::UPDATES;
use crate::{Simulated, SimulatedBmcReply};

pub const TASKS: &str = "/redfish/v1/TaskService/Tasks";
pub const JOBS: &str = "/redfish/v1/JobService/Jobs";
pub const JOB: &str = "/redfish/v1/JobService/Jobs/JobR000007-Update";
pub const MONITOR: &str = "/redfish/v1/TaskService/TaskMonitors/7";
const TASK: &str = "/redfish/v1/TaskService/Tasks/7";
const DELL_JOB: &str = "JID_200000000007";

/// The reason that a failed update gives.
pub const BAD_IMAGE: &str = "The signature of the image is not valid";

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Reporting {
    /// A task (DSP0266), which a restart of the BMC forgets.
    #[default]
    Task,
    /// A task and a job with one id (Dell's DeviceFirmwareMultipartUploadREDFISH.py).
    TaskAndJob,
    /// The same, but the task is deleted at its end (dell/iDRAC-Redfish-Scripting, issues 160 and 275).
    VanishingTask,
    /// The task completes when a job begins to flash (lenovo/python-redfish-lenovo; NVIDIA/libredfish).
    TaskThenJob,
    /// A monitor that ends with the answer to the request (DSP0266; ironcore-dev/metal-operator, for HPE).
    Monitor,
    /// Only `Oem.Hpe.State` of the update service (HewlettPackard/python-ilorest-library, issue 57).
    UpdateService,
}

fn message(id: &str, text: &str, severity: &str) -> Value {
    json!({"MessageId": id, "Message": text, "MessageSeverity": severity, "MessageArgs": []})
}

/// `noun` is `Task` or `Job`.
fn progress(noun: &str, state: &str, phase: Phase, messages: &[Value]) -> Value {
    let is_over = matches!(phase, Phase::Written | Phase::Active | Phase::Failed);
    json!({
        format!("{noun}State"): state,
        format!("{noun}Status"): if phase == Phase::Failed { "Critical" } else { "OK" },
        "PercentComplete": if is_over { 100 } else { 0 },
        "Messages": messages,
    })
}

/// The state `UserIntervention` and its reset are those of dell/iDRAC-Redfish-Scripting, issue 266.
pub fn show_dell_job(bmc: &mut Simulated, id: &str, name: &str, phase: Phase) {
    let (state, text) = match phase {
        Phase::Downloading | Phase::Writing => ("Running", "Job in progress."),
        Phase::Staged => ("Starting", "Task successfully scheduled."),
        Phase::Written => ("UserIntervention", "Job completed, server reboot pending"),
        Phase::Active => ("Completed", "Job completed successfully."),
        Phase::Failed => ("Exception", BAD_IMAGE),
    };
    let mut messages = vec![json!({"Message": text})];
    if phase == Phase::Written {
        let reset = "/redfish/v1/Systems/System.Embedded.1/Actions/ComputerSystem.Reset";
        messages.push(
            json!({"MessageId": "Base.1.12.ResetRequired", "MessageArgs": [reset, "PowerCycle"]}),
        );
    }
    for (list, noun) in [(TASKS, "Task"), (JOBS, "Job")] {
        let mut resource = progress(noun, state, phase, &messages);
        resource["Name"] = name.into();
        bmc.add_member(&format!("{list}/{id}"), resource);
    }
}

/// An iLO also wraps a success in `error`.
fn ilo_success() -> SimulatedBmcReply {
    SimulatedBmcReply::error(200, "Base.1.4.Success")
}

impl Updates {
    fn standard(&self, noun: &str, phase: Phase) -> Value {
        let mut messages = vec![message(
            "TaskEvent.1.0.TaskStarted",
            "The task has started.",
            "OK",
        )];
        let state = match phase {
            Phase::Downloading | Phase::Writing => self.running_state.unwrap_or("Running"),
            // bmcweb, update_service.hpp.
            Phase::Staged => {
                messages.push(message(
                    "TaskEvent.1.0.TaskPaused",
                    "The task has been paused.",
                    "Warning",
                ));
                "Stopping"
            }
            Phase::Written | Phase::Active => "Completed",
            Phase::Failed => {
                messages.push(message(
                    "Update.1.0.VerificationFailed",
                    BAD_IMAGE,
                    "Critical",
                ));
                "Exception"
            }
        };
        progress(noun, state, phase, &messages)
    }

    pub(super) fn report(&self, bmc: &mut Simulated, phase: Phase) {
        match self.reporting {
            Reporting::Task if self.outage().is_some() => bmc.remove_member(TASK),
            Reporting::Task if phase == Phase::Active && !bmc.resources.contains_key(TASK) => {}
            Reporting::TaskThenJob if phase != Phase::Downloading => {
                let moved = json!({"MessageId": "Update.1.0.OperationTransitionedToJob", "MessageArgs": [JOB]});
                bmc.add_member(TASK, progress("Task", "Completed", Phase::Active, &[moved]));
                bmc.add_member(JOB, self.standard("Job", phase));
            }
            Reporting::Task | Reporting::TaskThenJob => {
                bmc.add_member(TASK, self.standard("Task", phase))
            }
            Reporting::TaskAndJob | Reporting::VanishingTask => {
                show_dell_job(bmc, DELL_JOB, "Firmware Update", phase);
                if self.reporting == Reporting::VanishingTask
                    && matches!(phase, Phase::Active | Phase::Failed)
                {
                    bmc.remove_member(&format!("{TASKS}/{DELL_JOB}"));
                }
            }
            Reporting::Monitor | Reporting::UpdateService => {
                let state = match phase {
                    Phase::Downloading => "Uploading",
                    Phase::Staged | Phase::Writing => "Updating",
                    Phase::Written => "Complete",
                    Phase::Active => "Idle",
                    Phase::Failed => "Error",
                };
                bmc.add(UPDATES, json!({"Oem": {"Hpe": {"State": state}}}));
            }
        }
    }

    /// The answer to the request that has started an update.
    pub(super) fn accepted(&self, bmc: &mut Simulated) -> SimulatedBmcReply {
        self.report(bmc, Phase::Downloading);
        let (body, location) = match self.reporting {
            _ if self.loses_answer => {
                return SimulatedBmcReply::error(503, "ServiceTemporarilyUnavailable");
            }
            Reporting::UpdateService => return ilo_success(),
            Reporting::Task | Reporting::TaskThenJob => (bmc.at(TASK).clone(), MONITOR.to_owned()),
            Reporting::TaskAndJob | Reporting::VanishingTask => {
                (Value::Null, format!("{TASKS}/{DELL_JOB}"))
            }
            Reporting::Monitor => (Value::Null, MONITOR.to_owned()),
        };
        SimulatedBmcReply::new(202, body).with("location", location)
    }

    pub fn read_monitor(&self) -> Option<SimulatedBmcReply> {
        Some(
            match self
                .phase()
                .filter(|_| self.reporting == Reporting::Monitor)?
            {
                Phase::Written | Phase::Active => ilo_success(),
                Phase::Failed => {
                    SimulatedBmcReply::explained(400, "Update.1.0.VerificationFailed", BAD_IMAGE)
                }
                phase => SimulatedBmcReply::new(202, self.standard("Task", phase)),
            },
        )
    }
}
