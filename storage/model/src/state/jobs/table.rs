//! The rows about jobs and agents, and their indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use crate::state::indexes::update;
use crate::state::{RowKey, StateRow};
use crate::{Agents, Job, JobStatus, NameKey, Output, Revision, Run, RunPhase, Sha256, Timestamp};

static NOBODY: BTreeSet<Uuid> = BTreeSet::new();

#[derive(Clone, Debug, Default)]
pub(in crate::state) struct JobTables {
    pub jobs: BTreeMap<u64, Arc<Job>>,
    pub statuses: BTreeMap<u64, JobStatus>,
    pub runs: BTreeMap<(u64, Uuid), Arc<Run>>,
    pub outputs: BTreeMap<(u64, Uuid, String), Arc<Output>>,
    pub agents: BTreeMap<Uuid, Arc<Agents>>,
    /// The job that each machine is in.
    pub job_of: BTreeSet<(Uuid, u64)>,
    /// The machines of each job in each phase, in the order of their names.
    pub by_phase: BTreeMap<(u64, RunPhase), BTreeSet<(NameKey, Uuid)>>,
    /// The machines whose step is running.
    pub running: BTreeSet<Uuid>,
    pub deadlines: BTreeSet<(Timestamp, Uuid)>,
    /// The machines that are `Waiting`, by job and step, and whether it is for a reboot.
    waiting: BTreeMap<(u64, usize, bool), BTreeSet<(NameKey, Uuid)>>,
    /// The machines of each job that have their turn for the reboot that a script has asked for.
    rebooting: BTreeSet<(u64, Uuid)>,
    /// The machines that do the steps of `always`, by job and by the phase that they get afterwards.
    cleaning: BTreeMap<(u64, RunPhase), BTreeSet<Uuid>>,
    /// The machines whose step another machine does, by that one and by their phase.
    delegated: BTreeMap<(Uuid, RunPhase), BTreeSet<Uuid>>,
    /// The starts that each machine has had for another one, with the job and that one.
    served: BTreeMap<(Uuid, Revision), (u64, Uuid)>,
    /// How many results have each log, or each file that a script has sent back.
    pub logs: BTreeMap<Sha256, usize>,
    /// The bytes of the logs and files of all results.
    pub log_octets: u64,
}

impl JobTables {
    pub fn rows(&self) -> impl Iterator<Item = StateRow> + '_ {
        (self.jobs.values().cloned().map(StateRow::Job))
            .chain(self.outputs.values().cloned().map(StateRow::Output))
            .chain(self.timed_rows())
    }

    /// The rows with times that rules compare with the present.
    pub fn timed_rows(&self) -> impl Iterator<Item = StateRow> + '_ {
        (self.statuses.values().cloned().map(StateRow::JobStatus))
            .chain(self.runs.values().cloned().map(StateRow::Run))
            .chain(self.agents.values().cloned().map(StateRow::Agents))
    }

    /// Writes or deletes one of its rows. Returns the old row.
    pub fn index(&mut self, key: &RowKey, row: Option<StateRow>) -> Option<StateRow> {
        match (key, row) {
            (RowKey::Job(id), Some(StateRow::Job(it))) => {
                self.jobs.insert(*id, it).map(StateRow::Job)
            }
            (RowKey::Job(id), _) => self.jobs.remove(id).map(StateRow::Job),
            (RowKey::JobStatus(id), Some(StateRow::JobStatus(it))) => {
                self.statuses.insert(*id, it).map(StateRow::JobStatus)
            }
            (RowKey::JobStatus(id), _) => self.statuses.remove(id).map(StateRow::JobStatus),
            (RowKey::Agents(machine), Some(StateRow::Agents(it))) => {
                self.agents.insert(*machine, it).map(StateRow::Agents)
            }
            (RowKey::Agents(machine), _) => self.agents.remove(machine).map(StateRow::Agents),
            (RowKey::Output(job, machine, name), row) => {
                let key = (*job, *machine, name.clone());
                match row {
                    Some(StateRow::Output(it)) => self.outputs.insert(key, it),
                    _ => self.outputs.remove(&key),
                }
                .map(StateRow::Output)
            }
            (RowKey::Run(job, machine), row) => {
                let old = self.runs.remove(&(*job, *machine));
                if let Some(old) = &old {
                    self.count(old, false);
                }
                if let Some(StateRow::Run(new)) = row {
                    self.count(&new, true);
                    self.runs.insert((*job, *machine), new);
                }
                old.map(StateRow::Run)
            }
            _ => None,
        }
    }

    /// Of the machines of a job that wait for the same thing, the first by name.
    pub fn first_waiting(&self, job: u64) -> impl Iterator<Item = Uuid> {
        let all = self
            .waiting
            .range((job, 0, false)..=(job, usize::MAX, true));
        all.filter_map(|(_, machines)| machines.first().map(|(_, machine)| *machine))
    }

    pub fn rebooting(&self, job: u64) -> impl Iterator<Item = Uuid> {
        let all = self
            .rebooting
            .range((job, Uuid::nil())..=(job, Uuid::max()));
        all.map(|(_, machine)| *machine)
    }

    /// How many machines of a job get this phase after their steps of `always`.
    pub fn count_cleaning(&self, job: u64, phase: RunPhase) -> usize {
        self.cleaning.get(&(job, phase)).map_or(0, BTreeSet::len)
    }

    /// The machines in this phase whose step is done by that one.
    pub fn delegated(&self, delegate: Uuid, phase: RunPhase) -> &BTreeSet<Uuid> {
        self.delegated.get(&(delegate, phase)).unwrap_or(&NOBODY)
    }

    /// The job and the machine for which another machine has had this start.
    pub fn served(&self, delegate: Uuid, start: Revision) -> Option<(u64, Uuid)> {
        self.served.get(&(delegate, start)).copied()
    }

    /// The same for its latest start.
    pub fn last_served(&self, delegate: Uuid) -> Option<(u64, Uuid)> {
        let mut all = self
            .served
            .range((delegate, Revision(0))..=(delegate, Revision(u64::MAX)));
        all.next_back().map(|(_, run)| *run)
    }

    fn count(&mut self, run: &Run, comes: bool) {
        let named = (run.name_order().key(&run.name), run.machine);
        update_in(&mut self.by_phase, (run.job, run.phase), named, comes);
        update(
            &mut self.job_of,
            run.phase.is_open().then_some((run.machine, run.job)),
            comes,
        );
        update(
            &mut self.running,
            (run.phase == RunPhase::Running).then_some(run.machine),
            comes,
        );
        update(
            &mut self.deadlines,
            run.deadline.map(|at| (at, run.machine)),
            comes,
        );
        self.count_waits(run, comes);
        self.count_delegates(run, comes);
        self.count_logs(run, comes);
    }

    fn count_waits(&mut self, run: &Run, comes: bool) {
        let wants_reboot = run.after_reboot.is_some() && run.phase.has_slot();
        if run.phase == RunPhase::Waiting {
            let named = (run.name_order().key(&run.name), run.machine);
            update_in(
                &mut self.waiting,
                (run.job, run.step, wants_reboot),
                named,
                comes,
            );
        } else if wants_reboot && run.phase != RunPhase::Paused {
            update(&mut self.rebooting, [(run.job, run.machine)], comes);
        }
        let is_cleaning = run.phase.is_open() && run.phase != RunPhase::Failed;
        if let Some(failure) = run.failure.as_ref().filter(|_| is_cleaning) {
            update_in(
                &mut self.cleaning,
                (run.job, failure.phase),
                run.machine,
                comes,
            );
        }
    }

    fn count_delegates(&mut self, run: &Run, comes: bool) {
        let is_at_step = matches!(run.phase, RunPhase::Ready | RunPhase::Running);
        if let Some(delegate) = run.delegate.filter(|_| is_at_step) {
            update_in(
                &mut self.delegated,
                (delegate, run.phase),
                run.machine,
                comes,
            );
        }
        for (start, delegate) in run.starts() {
            match delegate {
                Some(it) if comes => self.served.insert((it, start), (run.job, run.machine)),
                Some(it) => self.served.remove(&(it, start)),
                None => None,
            };
        }
    }

    fn count_logs(&mut self, run: &Run, comes: bool) {
        let logs = run.results.iter().filter_map(|it| it.log);
        let files = run.results.iter().flat_map(|it| &it.files);
        let blobs = logs
            .map(|it| (it.sha256, it.size))
            .chain(files.map(|it| (it.sha256, it.size)));
        for (sha256, size) in blobs.filter(|(_, size)| *size > 0) {
            let before = self.logs.remove(&sha256).unwrap_or(0);
            let (count, octets) = match comes {
                true => (before + 1, self.log_octets.saturating_add(size)),
                false => (
                    before.saturating_sub(1),
                    self.log_octets.saturating_sub(size),
                ),
            };
            self.logs.extend((count > 0).then_some((sha256, count)));
            self.log_octets = octets;
        }
    }
}

/// Adds or removes an item of the set under a key. No set stays empty.
fn update_in<K: Ord + Copy, T: Ord>(
    index: &mut BTreeMap<K, BTreeSet<T>>,
    key: K,
    item: T,
    comes: bool,
) {
    let items = index.entry(key).or_default();
    update(items, [item], comes);
    if items.is_empty() {
        index.remove(&key);
    }
}
