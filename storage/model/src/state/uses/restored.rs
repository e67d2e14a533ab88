//! What a backup has pending may have happened since, and a machine may have a new user. So after a restore, all that
//! can erase a machine waits for a person.

use std::fmt;

use crate::listing::some_of;
use crate::state::table::{Context, State};
use crate::{DiscoveryRule, Install, JobPhase, PoolPhase, Pooled, Run};

/// How many machines of a claim a message names.
const NAMED_MAX: usize = 10;

/// Something from before a restore that would erase machines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PendingAction {
    /// The install of a machine.
    Install {
        /// The name of the machine.
        machine: String,
        /// The bootenv that installs it.
        bootenv: String,
    },
    /// The release of a machine.
    Release {
        /// The name of the machine.
        machine: String,
        /// Its holder at the time of the backup.
        holder: String,
    },
    /// The claims of a holder, who could install or release their machines.
    Claim {
        /// The holder at the time of the backup.
        holder: String,
        /// Its user.
        user: String,
        /// The names of its machines.
        machines: Vec<String>,
    },
    /// A job with steps that erase.
    Job {
        /// Its number.
        id: u64,
        /// Its task or workflow.
        name: String,
        /// How many machines it may still erase.
        machines: usize,
    },
    /// A discovery rule that overwrites data, by its name. It does not know the machines that came after the backup.
    Rule(String),
}

impl State {
    /// Takes their attempts from these installs of a refounded cluster, because nobody knows whether they have finished.
    pub(in crate::state) fn suspend_installs(&mut self, is_in_doubt: fn(&Install) -> bool) {
        let active = self
            .installs
            .values()
            .filter(|install| is_in_doubt(install));
        for install in Vec::from_iter(active.map(|install| Install::clone(install))) {
            self.put_install(Install {
                attempts: 0,
                started: install.served.is_some(),
                ..install
            });
        }
    }

    /// Marks the machines of pools in a restored cluster, and withdraws the free ones.
    pub(in crate::state) fn doubt_pools(&mut self, context: Context<'_>) {
        for mut pooled in Vec::from_iter(self.all_pooled().cloned()) {
            if pooled.phase == PoolPhase::Free {
                pooled.is_withdrawn = true;
                "it may have been claimed since the backup; if nobody uses it, offer it again"
                    .clone_into(&mut pooled.why);
            }
            pooled.stop_deferred_release();
            pooled.needs_confirmation = pooled.is_held();
            pooled.is_restored = true;
            self.write_pooled(context, pooled);
        }
        self.doubt_unerased();
    }

    /// Whether the old cluster may have given a machine to somebody else.
    pub fn is_restored(&self, pooled: &Pooled) -> bool {
        let is_withdrawn_by_restore = pooled.phase == PoolPhase::Free && pooled.is_withdrawn;
        pooled.is_restored || is_withdrawn_by_restore
    }

    /// Whether a machine has a step left in its job that destroys data.
    pub(in crate::state) fn may_still_erase(&self, run: &Run) -> bool {
        self.job(run.job)
            .is_some_and(|(job, _)| self.steps_left(run).any(|(step, _)| job.destroys(step)))
    }

    /// All that waits for a person since a restore. Jobs and rules are listed until the cluster is resumed.
    pub fn pending_after_restore(&self) -> Vec<PendingAction> {
        let name_of = |uuid| Some(self.machine_with_uuid(uuid)?.name.clone());
        let suspended = self
            .installs
            .values()
            .filter(|install| install.is_suspended());
        let installs = suspended
            .filter(|install| self.open_run(install.machine).is_none())
            .filter_map(|install| {
                Some(PendingAction::Install {
                    machine: name_of(install.machine)?,
                    bootenv: install.bootenv.clone(),
                })
            });
        let unerased = self.all_pooled().filter(|pooled| {
            let is_unerased = matches!(pooled.phase, PoolPhase::Releasing | PoolPhase::Failed);
            is_unerased && !pooled.is_withdrawn && self.is_restored(pooled)
        });
        let releases = unerased.filter_map(|pooled| {
            Some(PendingAction::Release {
                machine: name_of(pooled.machine)?,
                holder: pooled.holder.clone().unwrap_or_default(),
            })
        });
        let mut pending = Vec::from_iter(installs.chain(releases).chain(self.unconfirmed_claims()));
        if self.is_paused() {
            pending.extend(self.paused_erasing_jobs());
            let rules = self
                .all::<DiscoveryRule>()
                .filter(|rule| rule.overwrite && rule.may_erase());
            pending.extend(rules.map(|rule| PendingAction::Rule(rule.name.clone())));
        }
        pending
    }

    fn unconfirmed_claims(&self) -> impl Iterator<Item = PendingAction> {
        self.claims().filter_map(|claim| {
            let waiting = self
                .held_by(&claim.holder)
                .filter(|pooled| pooled.pool == claim.pool && pooled.needs_confirmation);
            let mut machines = Vec::from_iter(
                waiting.filter_map(|pooled| self.machines_by_uuid.get(&pooled.machine).cloned()),
            );
            machines.sort();
            (!machines.is_empty()).then(|| PendingAction::Claim {
                holder: claim.holder.clone(),
                user: claim.user.0.clone(),
                machines,
            })
        })
    }

    fn paused_erasing_jobs(&self) -> impl Iterator<Item = PendingAction> {
        let paused = self
            .all_jobs()
            .filter(|(job, status)| status.phase == JobPhase::Paused && !self.is_pool_job(job.id));
        paused.filter_map(|(job, _)| {
            let machines = self
                .runs(job.id)
                .filter(|run| self.may_still_erase(run))
                .count();
            (machines > 0).then(|| PendingAction::Job {
                id: job.id,
                name: job.name.clone(),
                machines,
            })
        })
    }
}

impl PendingAction {
    /// What a person does about it.
    pub fn advice(&self) -> String {
        match self {
            Self::Install { machine, bootenv } => format!(
                "if it was installed since the backup, run `muster machines cancel {machine}`; if not, run that and \
                 `muster machines install {machine} --bootenv {bootenv}`"
            ),
            Self::Release { machine, .. } => format!(
                "first find out who uses the machine now; release it only if nobody does, and otherwise run \
                 `muster machines withdraw {machine}`"
            ),
            Self::Claim { holder, user, .. } => format!(
                "find out who uses them now; if it is still this user, run `muster machines transfer --holder {holder} --to {user}`, \
                 and otherwise transfer the claim to the present user, or release its machines by name"
            ),
            Self::Job { id, .. } => format!(
                "look at its machines in `muster jobs get {id}`; cancel it for those that the old cluster has done, \
                 which still runs their steps of `always`"
            ),
            Self::Rule(_) => {
                "before you resume, add the machines that came after the backup, or set `overwrite: false` in it".to_owned()
            }
        }
    }
}

impl fmt::Display for PendingAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Install { machine, bootenv } => {
                write!(
                    f,
                    "the install of machine `{machine}` with `{bootenv}` was requested before the restore"
                )
            }
            Self::Release { machine, holder } => write!(
                f,
                "the release of machine `{machine}` by `{holder}` is from before the restore, and the machine may have a new holder"
            ),
            Self::Claim {
                holder, machines, ..
            } => write!(
                f,
                "the claim of `{holder}` is from before the restore, and its machines may have a new holder: {}",
                some_of(machines, NAMED_MAX)
            ),
            Self::Job { id, name, machines } => {
                write!(
                    f,
                    "job {id} (`{name}`) is from before the restore, and may erase {machines} of its machines"
                )
            }
            Self::Rule(name) => {
                write!(
                    f,
                    "rule `{name}` overwrites disks, and does not know the machines that came after the backup"
                )
            }
        }
    }
}
