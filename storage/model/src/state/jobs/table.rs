//! The rows about jobs and agents, and their indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use crate::state::indexes::update;
use crate::state::{Row, RowKey};
use crate::{Agents, Job, JobStatus, Output, Run, RunPhase, Sha256, Timestamp};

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
    pub by_phase: BTreeMap<(u64, RunPhase), BTreeSet<(String, Uuid)>>,
    /// The machines whose step is running.
    pub running: BTreeSet<Uuid>,
    pub deadlines: BTreeSet<(Timestamp, Uuid)>,
    /// How many results have each log.
    pub logs: BTreeMap<Sha256, usize>,
    /// The bytes of the logs of all results.
    pub log_octets: u64,
}

impl JobTables {
    pub fn rows(&self) -> impl Iterator<Item = Row> + '_ {
        (self.jobs.values().cloned().map(Row::Job))
            .chain(self.outputs.values().cloned().map(Row::Output))
            .chain(self.timed_rows())
    }

    /// The rows with times that rules compare with the present.
    pub fn timed_rows(&self) -> impl Iterator<Item = Row> + '_ {
        (self.statuses.values().cloned().map(Row::JobStatus))
            .chain(self.runs.values().cloned().map(Row::Run))
            .chain(self.agents.values().cloned().map(Row::Agents))
    }

    /// Writes or deletes one of its rows. Returns the old row.
    pub fn index(&mut self, key: &RowKey, row: Option<Row>) -> Option<Row> {
        match (key, row) {
            (RowKey::Job(id), Some(Row::Job(it))) => self.jobs.insert(*id, it).map(Row::Job),
            (RowKey::Job(id), _) => self.jobs.remove(id).map(Row::Job),
            (RowKey::JobStatus(id), Some(Row::JobStatus(it))) => {
                self.statuses.insert(*id, it).map(Row::JobStatus)
            }
            (RowKey::JobStatus(id), _) => self.statuses.remove(id).map(Row::JobStatus),
            (RowKey::Agents(machine), Some(Row::Agents(it))) => {
                self.agents.insert(*machine, it).map(Row::Agents)
            }
            (RowKey::Agents(machine), _) => self.agents.remove(machine).map(Row::Agents),
            (RowKey::Output(job, machine, name), row) => {
                let key = (*job, *machine, name.clone());
                match row {
                    Some(Row::Output(it)) => self.outputs.insert(key, it),
                    _ => self.outputs.remove(&key),
                }
                .map(Row::Output)
            }
            (RowKey::Run(job, machine), row) => {
                let old = self.runs.remove(&(*job, *machine));
                if let Some(old) = &old {
                    self.count(old, false);
                }
                if let Some(Row::Run(new)) = row {
                    self.count(&new, true);
                    self.runs.insert((*job, *machine), new);
                }
                old.map(Row::Run)
            }
            _ => None,
        }
    }

    fn count(&mut self, run: &Run, comes: bool) {
        let peers = self.by_phase.entry((run.job, run.phase)).or_default();
        update(peers, [(run.name.clone(), run.machine)], comes);
        if peers.is_empty() {
            self.by_phase.remove(&(run.job, run.phase));
        }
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
        for log in run
            .results
            .iter()
            .filter_map(|it| it.log)
            .filter(|it| it.size > 0)
        {
            let before = self.logs.remove(&log.sha256).unwrap_or(0);
            let (count, octets) = match comes {
                true => (before + 1, self.log_octets.saturating_add(log.size)),
                false => (
                    before.saturating_sub(1),
                    self.log_octets.saturating_sub(log.size),
                ),
            };
            self.logs.extend((count > 0).then_some((log.sha256, count)));
            self.log_octets = octets;
        }
    }
}
