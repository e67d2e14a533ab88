//! BIOS settings, which stay pending until the next POST (DSP0266, "Settings resource").

use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::time::Instant;

use super::Harm;
use super::flash::Phase;
use super::tasks::{JOBS, TASKS, show_dell_job};
use crate::{Simulated, SimulatedBmcCall, SimulatedBmcReply, merge};

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum BiosJob {
    #[default]
    None,
    Scheduled,
    Running,
}

#[derive(Default)]
pub struct Bios {
    pub path: String,
    /// The resource that shows pending values, and the one that takes them.
    pub pending_at: String,
    pub written_at: String,
    /// The former also shows the values that do not change.
    pub shows_all: bool,
    /// Only a job applies settings, and it blocks others (dell/iDRAC-Redfish-Scripting, issues 84 and 249).
    pub needs_job: bool,
    /// A setting that the POST drops, although the registry allows it.
    pub refused: Option<&'static str>,
    /// A setting with a value that the POST acts on, and does not keep.
    pub one_time: Option<(&'static str, &'static str)>,
    /// How long the next change takes, and its answer too (openstack/ironic, commit 71d16efa1).
    pub next_change_takes: Option<Duration>,

    pub pending: Map<String, Value>,
    pub job: BiosJob,
    jobs_made: usize,
    /// A change that is being worked on, and when it ends.
    slow_change: Option<(Instant, Value)>,
}

impl Bios {
    pub fn write(
        &mut self,
        bmc: &mut Simulated,
        call: &SimulatedBmcCall,
        harm: &mut Vec<Harm>,
    ) -> Option<SimulatedBmcReply> {
        if self.needs_job && call.is_action("DellJobService.DeleteJobQueue") {
            return Some(self.delete_job(bmc, call.body["JobID"].as_str()?, harm));
        }
        let clears = self.needs_job && call.is_action("DellManager.ClearPending");
        let sets = call.method == "PATCH" && call.path == self.written_at;
        if !clears && !sets {
            return None;
        }
        if self.job != BiosJob::None || self.slow_change.is_some() {
            return Some(SimulatedBmcReply::error(400, "IDRAC.2.7.SYS011"));
        }
        if let Some(delay) = self.next_change_takes.take() {
            self.slow_change = Some((Instant::now() + delay, call.body.clone()));
            let location = format!("{TASKS}/JID_10000000000{}", self.jobs_made + 1);
            let reply = SimulatedBmcReply::new(202, Value::Null).with("location", location);
            return Some(SimulatedBmcReply { delay, ..reply });
        }
        Some(if clears {
            self.clear(bmc)
        } else {
            self.set(bmc, &call.body)
        })
    }

    pub fn pass_time(&mut self, bmc: &mut Simulated) {
        if let Some((_, body)) = self.slow_change.take_if(|(at, _)| *at <= Instant::now()) {
            self.set(bmc, &body);
        }
    }

    fn set(&mut self, bmc: &mut Simulated, body: &Value) -> SimulatedBmcReply {
        let bios = bmc.at(&self.path).clone();
        let has_time = body["@Redfish.SettingsApplyTime"]["ApplyTime"] == "OnReset";
        if has_time && bios["@Redfish.Settings"]["SupportedApplyTimes"].is_null() {
            return SimulatedBmcReply::error(400, "PropertyUnknown");
        }
        self.pending
            .extend(body["Attributes"].as_object().unwrap().clone());
        self.pending
            .retain(|name, value| bios["Attributes"][name] != *value);
        self.show_pending(bmc);
        bmc.done.push("Bios".to_owned());
        if !(self.needs_job && has_time) {
            return SimulatedBmcReply::empty();
        }
        self.jobs_made += 1;
        self.job = BiosJob::Scheduled;
        self.show_job(bmc, Phase::Staged);
        SimulatedBmcReply::new(202, Value::Null)
            .with("location", format!("{TASKS}/{}", self.job_id()))
    }

    fn clear(&mut self, bmc: &mut Simulated) -> SimulatedBmcReply {
        self.pending.clear();
        self.show_pending(bmc);
        SimulatedBmcReply::empty()
    }

    /// As in Dell's DeleteJobQueueREDFISH.py. NVIDIA/libredfish, dell.rs, clears pending values in this way.
    fn delete_job(
        &mut self,
        bmc: &mut Simulated,
        id: &str,
        harm: &mut Vec<Harm>,
    ) -> SimulatedBmcReply {
        if id.starts_with("JID_CLEARALL") {
            harm.push(Harm::AllJobsDeleted);
        } else if id != self.job_id() || self.job != BiosJob::Scheduled {
            return SimulatedBmcReply::error(400, "GeneralError");
        }
        self.job = BiosJob::None;
        for list in [TASKS, JOBS] {
            bmc.remove_member(&format!("{list}/{id}"));
        }
        self.clear(bmc)
    }

    fn job_id(&self) -> String {
        format!("JID_10000000000{}", self.jobs_made)
    }

    fn show_job(&self, bmc: &mut Simulated, phase: Phase) {
        show_dell_job(bmc, &self.job_id(), "ConfigBIOS:BIOS.Setup.1-1", phase);
    }

    pub fn show_pending(&self, bmc: &mut Simulated) {
        let mut shown = match self.shows_all {
            true => bmc.at(&self.path)["Attributes"].clone(),
            false => json!({}),
        };
        merge(&mut shown, &json!(self.pending));
        bmc.add(&self.pending_at, json!({}));
        bmc.at(&self.pending_at)["Attributes"] = shown;
    }

    /// New values show before their job has ended (dsx-ai-factory/libredfish, pull request 25).
    pub fn begin_post(&mut self, bmc: &mut Simulated) {
        if self.job == BiosJob::Scheduled {
            self.job = BiosJob::Running;
            self.show_job(bmc, Phase::Writing);
            self.apply(bmc);
        }
    }

    pub fn end_post(&mut self, bmc: &mut Simulated) {
        if self.job == BiosJob::Running {
            self.job = BiosJob::None;
            self.show_job(bmc, Phase::Active);
        } else if !self.needs_job && !self.pending.is_empty() {
            self.apply(bmc);
        }
    }

    fn apply(&mut self, bmc: &mut Simulated) {
        if let Some((name, value)) = self
            .refused
            .and_then(|name| self.pending.remove_entry(name))
        {
            let message = json!({
                "MessageId": "Base.1.0.PropertyValueNotInList",
                "MessageArgs": [value, name],
                "RelatedProperties": [format!("#/Attributes/{name}")],
            });
            bmc.add(&self.path, json!({"@Redfish.Settings": {"Messages": [message], "Time": "2026-02-02T00:02:00Z"}}));
        }
        if let Some((name, value)) = self.one_time
            && self
                .pending
                .get(name)
                .is_some_and(|pending| *pending == value)
        {
            self.pending.remove(name);
            bmc.done.push(format!("{name}={value}"));
        }
        bmc.add(&self.path, json!({"Attributes": self.pending}));
        self.clear(bmc);
    }
}
