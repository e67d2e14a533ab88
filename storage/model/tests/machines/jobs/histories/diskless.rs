//! The steps of machines whose OS runs from memory.

use muster_model::command::{Admission, LifecycleCommand};
use muster_model::state::MachineStatus;
use muster_model::{DISKLESS_HOST_KEY, Environment, Octets, Sealed};
use serde_json::json;
use uuid::Uuid;

use super::generator::Generator;
use super::oracle::{Intent, User};
use super::{History, Mutant, OPERATOR};
use crate::machines::jobs::enroll;
use crate::machines::jobs::lifecycle::diskless::{DISKLESS, diskless_process};

impl History {
    pub fn use_diskless(&mut self, sender: User, machine: Uuid) -> Result<(), String> {
        let object = self.object(machine);
        if self.world.booted(&object.name) != DISKLESS {
            let command = self
                .world
                .changed(&object.name, json!({"bootenv": DISKLESS}));
            self.request(sender, command, Intent::Harmless, &[machine]);
        }
        if !self.boots_diskless(machine) {
            return Ok(());
        }
        self.fetch_host_key(machine)?;
        self.start_diskless(machine)?;
        self.try_erase_beside_workload(machine)
    }

    fn fetch_host_key(&mut self, machine: Uuid) -> Result<(), String> {
        let new = Sealed {
            key: 1,
            octets: Octets(self.world.index.to_be_bytes().to_vec()),
        };
        let earlier = self
            .server(machine)
            .known_host_keys
            .last()
            .map(|(key, _)| key.clone());
        let key = earlier
            .filter(|_| self.mutant == Some(Mutant::ReleaseKeepsHostKey))
            .unwrap_or(new);
        let name = self.object(machine).name;
        assert!(self.commit(LifecycleCommand::KeepHostKey { name, key }));

        let key = self.object(machine).sealed[DISKLESS_HOST_KEY].clone();
        let Some(claim) = self.world.state.claim_of(machine).map(|claim| claim.since) else {
            return Ok(());
        };
        let known = &mut self.server(machine).known_host_keys;
        if let Some((_, former)) = known
            .iter()
            .find(|(known, by)| *known == key && *by != claim)
        {
            return Err(format!(
                "the claim of {claim:?} gets the host key of that of {former:?}"
            ));
        }
        known.push((key, claim));
        Ok(())
    }

    fn start_diskless(&mut self, machine: Uuid) -> Result<(), String> {
        let mut report = self.world.diskless_report(machine);
        report.failure = self.one_in(6).then(|| "too little memory".to_owned());
        let (token_end, has_failed) = (report.token_end, report.failure.is_some());
        assert!(self.commit(self.world.script_sent(machine, DISKLESS)));
        if !has_failed {
            self.use_scratch_disk(machine);
        }
        // The report is lost, or the holder keeps it back.
        if self.one_in(6) {
            return Ok(());
        }
        assert!(self.commit(self.world.reporting(machine, report)));
        if has_failed {
            return Ok(());
        }
        self.commit(enroll(machine, Admission::Diskless(token_end), 2));
        let (state, object) = (&self.world.state, self.object(machine));
        let (status, _) = state.machine_status(&object);
        if !state.has_os(machine)
            || [
                MachineStatus::Netboot,
                MachineStatus::Unknown,
                MachineStatus::Erased,
            ]
            .contains(&status)
        {
            return Err(format!(
                "{} runs a diskless OS, and is {status:?}",
                object.name
            ));
        }
        Ok(())
    }

    fn use_scratch_disk(&mut self, machine: Uuid) {
        let has_inventory = self.world.state.hardware(machine).is_some();
        if let Some(holder) = self.holder_of(machine).filter(|_| has_inventory) {
            self.server(machine).scratch_of = Some(holder);
        }
    }

    /// Nothing of this try is kept.
    fn try_erase_beside_workload(&mut self, machine: Uuid) -> Result<(), String> {
        let before = self.world.state.clone();
        let order = self
            .world
            .order_with("erase", |order| order.machines = vec![machine]);
        self.request(OPERATOR, order, Intent::Harmless, &[machine]);
        let has_script = self.call(machine, diskless_process(1));
        let state = std::mem::replace(&mut self.world.state, before);
        let task = state
            .open_run(machine)
            .and_then(|run| state.job(run.job)?.0.task(run.step));
        match task.filter(|task| has_script && task.runs_in == Some(Environment::Memory)) {
            Some(task) => Err(format!("`{}` runs in a diskless OS", task.name)),
            None => Ok(()),
        }
    }
}
