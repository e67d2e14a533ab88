//! The one list of the work that waits for a person after a restore. It only reads the state.

use std::collections::BTreeMap;
use std::fmt;

use crate::listing::some_of;
use crate::state::table::State;
use crate::{Actor, DiscoveryRule, Job, JobPhase, PoolPhase, Pooled, Run, RunPhase, User};

/// How many machines of an entry a message names.
const NAMED_MAX: usize = 10;

/// Work from before a restore that waits for a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PendingAction {
    /// The install of a machine.
    Install {
        /// The name of the machine.
        machine: String,
        /// The bootenv that installs it.
        bootenv: String,
        /// Who has requested it.
        user: Actor,
    },
    /// The release of a machine.
    Release {
        /// The name of the machine.
        machine: String,
        /// Its holder at the time of the backup.
        holder: String,
        /// The user of that holder.
        user: Option<Actor>,
        /// Its job, if that is only paused. Otherwise the release must begin again.
        job: Option<u64>,
    },
    /// The claims of a holder, who could install or release their machines.
    Claim {
        /// The holder at the time of the backup.
        holder: String,
        /// Its user.
        user: Actor,
        /// The names of its machines.
        machines: Vec<String>,
    },
    /// The machines that were free in a pool. They may have been claimed since the backup.
    Offer {
        /// The name of the pool.
        pool: String,
        /// The names of the machines.
        machines: Vec<String>,
    },
    /// A job that the restore has paused.
    Job {
        /// Its number.
        id: u64,
        /// Its task or workflow.
        name: String,
        /// Whose permissions it runs on.
        user: Actor,
        /// The names of the machines that have not finished it.
        machines: Vec<String>,
        /// Those of them that were at a step.
        interrupted: Vec<String>,
        /// Those that it may still erase.
        erased: Vec<String>,
        /// Those that its steps of `always` would erase if it were cancelled now.
        erased_on_cancel: Vec<String>,
    },
    /// A discovery rule that overwrites data, by its name. It does not know the machines that came after the backup.
    Rule(String),
    /// The password of a user, by the user's name.
    User(String),
}

impl State {
    /// All that waits for a person since a restore. Rules are listed until the cluster is resumed.
    pub fn pending_after_restore(&self) -> Vec<PendingAction> {
        let rules = self
            .all::<DiscoveryRule>()
            .filter(|rule| self.is_paused() && rule.overwrite && rule.may_erase())
            .map(|rule| PendingAction::Rule(rule.name.clone()));
        let users = self
            .all::<User>()
            .filter(|user| user.is_password_suspended() && !user.disabled)
            .map(|user| PendingAction::User(user.name.clone()));
        self.pending_installs_of_restore()
            .chain(self.pending_releases())
            .chain(self.pending_claims())
            .chain(self.pending_offers())
            .chain(self.pending_jobs())
            .chain(rules)
            .chain(users)
            .collect()
    }

    /// An install that is a step of a job is decided with that job.
    fn pending_installs_of_restore(&self) -> impl Iterator<Item = PendingAction> {
        self.installs
            .values()
            .filter(|install| install.is_suspended() && self.open_run(install.machine).is_none())
            .filter_map(|install| {
                Some(PendingAction::Install {
                    machine: self.machine_with_uuid(install.machine)?.name.clone(),
                    bootenv: install.bootenv.clone(),
                    user: install.ordered_by.clone(),
                })
            })
    }

    fn pending_releases(&self) -> impl Iterator<Item = PendingAction> {
        let is_paused = |job: &u64| {
            self.job(*job)
                .is_some_and(|(_, status)| status.phase == JobPhase::Paused)
        };
        self.all_pooled()
            .filter(|pooled| pooled.is_restored && !pooled.is_withdrawn)
            .filter_map(move |pooled| {
                let job = match pooled.phase {
                    PoolPhase::Failed => None,
                    PoolPhase::Releasing => Some(pooled.job.filter(is_paused)?),
                    PoolPhase::Free | PoolPhase::Held => return None,
                };
                Some(PendingAction::Release {
                    machine: self.machine_with_uuid(pooled.machine)?.name.clone(),
                    holder: pooled.holder.clone().unwrap_or_default(),
                    user: pooled.user.clone(),
                    job,
                })
            })
    }

    /// A holder is one user's, so its claims on all pools are confirmed together.
    fn pending_claims(&self) -> impl Iterator<Item = PendingAction> {
        let holders = self.pooled_names_by(|pooled| {
            let claim = self
                .claim_of(pooled.machine)
                .filter(|_| pooled.needs_confirmation)?;
            Some((claim.holder.clone(), claim.user.0.clone()))
        });
        holders
            .into_iter()
            .map(|((holder, user), machines)| PendingAction::Claim {
                holder,
                user: Actor(user),
                machines,
            })
    }

    fn pending_offers(&self) -> impl Iterator<Item = PendingAction> {
        let pools = self.pooled_names_by(|pooled| {
            (pooled.phase == PoolPhase::Free && pooled.is_withdrawn).then(|| pooled.pool.clone())
        });
        pools
            .into_iter()
            .map(|(pool, machines)| PendingAction::Offer { pool, machines })
    }

    /// The sorted names of the machines in pools that have a key, by that key.
    fn pooled_names_by<K: Ord>(
        &self,
        key_of: impl Fn(&Pooled) -> Option<K>,
    ) -> BTreeMap<K, Vec<String>> {
        let mut groups = BTreeMap::<K, Vec<String>>::new();
        for pooled in self.all_pooled() {
            if let Some(key) = key_of(pooled)
                && let Some(machine) = self.machine_with_uuid(pooled.machine)
            {
                groups.entry(key).or_default().push(machine.name.clone());
            }
        }
        for names in groups.values_mut() {
            names.sort();
        }
        groups
    }

    /// The job of a pool is decided with its claim or its release.
    fn pending_jobs(&self) -> impl Iterator<Item = PendingAction> {
        self.all_jobs()
            .filter(|(job, status)| {
                status.phase == JobPhase::Paused
                    && (self.is_paused() || status.is_paused_by_restore())
                    && !self.is_pool_job(job.id)
            })
            .map(|(job, _)| self.pending_job(job))
    }

    fn pending_job(&self, job: &Job) -> PendingAction {
        let names = |counts: &dyn Fn(&Run) -> bool| {
            let runs = self
                .runs(job.id)
                .filter(|run| run.phase.is_open() && counts(run));
            let mut names = Vec::from_iter(runs.map(|run| run.name.clone()));
            names.sort();
            names
        };
        PendingAction::Job {
            id: job.id,
            name: job.name.clone(),
            user: self.user_of_job(job).clone(),
            machines: names(&|_| true),
            interrupted: names(&|run| run.phase == RunPhase::Interrupted),
            erased: names(&|run| self.may_still_erase(run)),
            // A paused cluster does no steps of `always`.
            erased_on_cancel: names(&|run| !self.is_paused() && self.erases_on_cancel(job, run)),
        }
    }
}

impl PendingAction {
    /// The name by which a person confirms or cancels it.
    pub fn id(&self) -> String {
        match self {
            Self::Install { machine, .. } => format!("install/{machine}"),
            Self::Release { machine, .. } => format!("release/{machine}"),
            Self::Claim { holder, .. } => format!("claim/{holder}"),
            Self::Offer { pool, .. } => format!("offer/{pool}"),
            Self::Job { id, .. } => format!("job/{id}"),
            Self::Rule(name) => format!("rule/{name}"),
            Self::User(name) => format!("user/{name}"),
        }
    }
}

impl fmt::Display for PendingAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Install {
                machine, bootenv, ..
            } => {
                write!(
                    f,
                    "the install of machine `{machine}` with `{bootenv}` was requested before the restore"
                )
            }
            Self::Release {
                machine, holder, ..
            } => {
                write!(f, "the release of machine `{machine}`")?;
                if !holder.is_empty() {
                    write!(f, " by `{holder}`")?;
                }
                f.write_str(" is from before the restore, and the machine may have a new holder")
            }
            Self::Claim {
                holder, machines, ..
            } => write!(
                f,
                "the claim of `{holder}` is from before the restore, and its machines may have a new holder: {}",
                some_of(machines, NAMED_MAX)
            ),
            Self::Offer { pool, machines } => write!(
                f,
                "the free machines of pool `{pool}` are withdrawn, because they may have been claimed since the backup: {}",
                some_of(machines, NAMED_MAX)
            ),
            Self::Job {
                id, name, erased, ..
            } => {
                write!(f, "job {id} (`{name}`) is from before the restore")?;
                match erased.len() {
                    0 => Ok(()),
                    count => write!(f, ", and may erase {count} of its machines"),
                }
            }
            Self::Rule(name) => {
                write!(
                    f,
                    "rule `{name}` overwrites disks, and does not know the machines that came after the backup"
                )
            }
            Self::User(name) => write!(
                f,
                "the password of user `{name}` is from before the restore, and may have been changed or revoked"
            ),
        }
    }
}
