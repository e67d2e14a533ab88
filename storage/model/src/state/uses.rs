//! Who uses a machine (invariant 19). `risks` says which uses a command would harm, `restored` what a restore
//! leaves in doubt, and `pending` lists that for a person.

mod earlier_versions;
mod pending;
mod restored;
mod risks;

pub use earlier_versions::take_over;
pub use pending::PendingAction;
pub use risks::{Harm, Risk};

use std::collections::BTreeSet;
use std::fmt;

use serde_json::Value;

use super::table::State;
use crate::expression::{self, KnownVariable, Variable};
use crate::{Job, Machine, Object, PoolPhase, Pooled, Purpose, Task, Workflow};

/// The most characters of the value of a purpose that messages show.
const VALUE_SHOWN_MAX: usize = 100;

/// One use of a machine. Its text completes the sentence "The machine is …".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MachineUse {
    /// A claim holds it.
    Claim {
        /// The holder.
        holder: String,
        /// The user who has claimed it.
        user: String,
    },
    /// Its release has not succeeded, so its disks may have the data of this holder.
    Unerased {
        /// Its last holder.
        holder: String,
    },
    /// Its release has failed, and it was installed again since.
    Reused,
    /// It is free in this pool, so a claim can take it at any time.
    Pool(String),
    /// It was in this pool when the backup was made. The old cluster may have given it to somebody since.
    Restored(String),
    /// It is in a job.
    Job {
        /// The number of the job.
        id: u64,
        /// Its task or workflow.
        name: String,
    },
    /// It has a param that marks a purpose.
    Purpose {
        /// The name of the param.
        param: String,
        /// The words of the declaration, with the value.
        text: String,
    },
}

impl State {
    /// All uses of a machine. It is in use unless there are none.
    pub fn uses_of(&self, machine: &Machine) -> Vec<MachineUse> {
        let mut uses = Vec::new();
        if let Some(pooled) = self.pooled(machine.uuid) {
            uses.extend(use_by_pool(pooled));
            uses.extend(pooled.is_reused.then_some(MachineUse::Reused));
            uses.extend(
                self.is_restored(pooled)
                    .then(|| MachineUse::Restored(pooled.pool.clone())),
            );
        }
        uses.extend(self.purposes_of(machine));
        let jobs = self
            .open_runs_of(machine.uuid)
            .filter_map(|run| self.job(run.job));
        uses.extend(jobs.map(|(job, _)| MachineUse::Job {
            id: job.id,
            name: job.name.clone(),
        }));
        uses
    }

    /// The purpose that a param marks, if it marks one.
    pub fn purpose_of_param(&self, name: &str) -> Option<&Purpose> {
        self.param(name)?.purpose.as_deref()
    }

    /// The uses that the params of a machine mark.
    pub fn purposes_of<'a>(
        &'a self,
        machine: &'a Machine,
    ) -> impl Iterator<Item = MachineUse> + 'a {
        machine.params.iter().filter_map(|(param, value)| {
            let words = self.purpose_of_param(param)?.text.trim();
            let shown = match value {
                Value::Null | Value::Bool(false) => return None,
                Value::String(text) if text.trim().is_empty() => return None,
                Value::String(text) => Some(text.clone()),
                Value::Number(number) => Some(number.to_string()),
                Value::Bool(true) | Value::Array(_) | Value::Object(_) => None,
            };
            Some(MachineUse::Purpose {
                param: param.clone(),
                text: shown.map_or_else(
                    || words.to_owned(),
                    |value| format!("{words} `{}`", in_one_line(&value)),
                ),
            })
        })
    }

    /// Whether the new version of a machine has a purpose that the known one lacks.
    pub fn gains_purpose(&self, known: &Machine, new: &Machine) -> bool {
        self.purposes_of(new)
            .any(|used| !self.purposes_of(known).any(|present| present == used))
    }

    /// The marks of the purposes that name the workflow of this job as their own, or a workflow inside it.
    pub(super) fn purposes_served_by(&self, job: &Job) -> Vec<&str> {
        let (mut open, mut workflows) = (vec![&job.name], BTreeSet::new());
        while let Some(name) = open.pop() {
            if let Some(workflow) = self.get::<Workflow>(name)
                && workflows.insert(name)
            {
                open.extend(
                    workflow
                        .all_steps()
                        .filter_map(|step| step.workflow.as_ref()),
                );
            }
        }
        let is_served =
            |purpose: &Purpose| purpose.workflows.iter().any(|own| workflows.contains(own));
        let served = self
            .declared()
            .filter(|param| param.purpose.as_deref().is_some_and(is_served));
        served.map(|param| param.name.as_str()).collect()
    }

    /// Says so if a machine with a purpose has an install or a job pending that will erase it, and has no grant that would
    /// stop it. That may have been ordered before the machine got its purpose.
    pub fn pending_loss_of_purpose(&self, machine: &Machine) -> Option<String> {
        let mut purposes = Vec::from_iter(self.purposes_of(machine));
        purposes.first()?;
        let pending = match self.open_runs_of(machine.uuid).next() {
            Some(run) => {
                let (job, _) = self.job(run.job)?;
                self.steps_left(run)
                    .find(|(step, _)| job.destroys(*step) && !run.grants.contains_key(step))?;
                let own = self.purposes_served_by(job);
                purposes.retain(|used| !used.is_marked_by(&own));
                format!("job {} (`{}`) may still erase it", job.id, job.name)
            }
            None => {
                let install = self.runnable_install(machine.uuid);
                let install = install.filter(|install| install.grant.is_none())?;
                format!(
                    "its pending install with `{}` will erase it",
                    install.bootenv
                )
            }
        };
        (!purposes.is_empty())
            .then(|| format!("it is {}, and {pending}", MachineUse::list(&purposes)))
    }

    /// Why a param or content is needed: a machine has a purpose that it declares.
    pub(super) fn why_purpose_is_needed(&self, object: &Object) -> Option<String> {
        let marks = purpose_marks(object);
        marks.first()?;
        self.all::<Machine>().find_map(|machine| {
            let used = self
                .purposes_of(machine)
                .find(|used| used.is_marked_by(&marks))?;
            Some(format!(
                "it declares a purpose, and machine `{}` is {used}",
                machine.name
            ))
        })
    }

    /// Takes from a machine the labels and params that content declares for purposes. Also those of a purpose that it
    /// was only meant to get, or the next workflow would select it by them.
    pub(super) fn strip_purposes(&self, machine: &mut Machine) {
        for param in self.declared() {
            let Some(purpose) = &param.purpose else {
                continue;
            };
            machine
                .labels
                .retain(|name, _| !purpose.labels.contains(name));
            for name in purpose.params.iter().chain([&param.name]) {
                machine.params.remove(name);
                machine.sealed.remove(name);
            }
        }
    }

    /// The params of a profile that tasks store in profiles. The profile may have their only copy.
    pub fn stored_by_jobs<'a>(&self, object: &'a Object) -> Vec<&'a String> {
        let Object::Profile(profile) = object else {
            return Vec::new();
        };
        let storing = Vec::from_iter(self.all::<Task>().filter(|task| task.profile.is_some()));
        let is_stored = |name: &&String| {
            storing
                .iter()
                .any(|task| task.kept().any(|kept| kept == *name))
        };
        let names = profile.params.keys().chain(profile.sealed.keys());
        names.filter(is_stored).collect()
    }

    /// The machines in use that have this profile, or for which a task would store values in it.
    pub fn machines_relying_on(&self, profile: &str) -> Vec<&Machine> {
        let storing = self
            .all::<Task>()
            .filter(|task| task.kept().next().is_some());
        let patterns = BTreeSet::from_iter(storing.filter_map(|task| task.profile.as_deref()));
        let relies = |machine: &Machine| {
            let lookup = |variable: &Variable| {
                let value = match variable {
                    Variable::Param(name) => self.plain_param(Some(machine), name).cloned(),
                    Variable::Label(name) => machine.labels.get(name).cloned().map(Value::from),
                    Variable::MachineName => Some(Value::from(machine.name.as_str())),
                    // No name of a profile can have the others.
                    _ => None,
                };
                value.map_or(KnownVariable::Undefined, KnownVariable::Value)
            };
            machine.profiles.iter().any(|name| name == profile)
                || patterns.iter().any(|pattern| {
                    expression::fill_in(pattern, &lookup).is_ok_and(|name| name == profile)
                })
        };
        self.all::<Machine>()
            .filter(|machine| relies(machine) && !self.uses_of(machine).is_empty())
            .collect()
    }
}

/// The names of the params with a purpose that a param or content declares.
fn purpose_marks(object: &Object) -> Vec<&str> {
    let declared = match object {
        Object::Param(param) => std::slice::from_ref(param),
        Object::Content(content) => &content.declares,
        _ => &[],
    };
    let marks = declared.iter().filter(|param| param.purpose.is_some());
    marks.map(|param| param.name.as_str()).collect()
}

fn use_by_pool(pooled: &Pooled) -> Option<MachineUse> {
    let holder = pooled.holder.clone().unwrap_or_default();
    match pooled.phase {
        PoolPhase::Free if pooled.is_withdrawn => None,
        PoolPhase::Free => Some(MachineUse::Pool(pooled.pool.clone())),
        PoolPhase::Held => Some(MachineUse::Claim {
            holder,
            user: pooled
                .user
                .as_ref()
                .map(|user| user.0.clone())
                .unwrap_or_default(),
        }),
        PoolPhase::Releasing | PoolPhase::Failed => Some(MachineUse::Unerased { holder }),
    }
}

/// A script on the machine may have written the value.
fn in_one_line(value: &str) -> String {
    let letters = value.trim().chars().take(VALUE_SHOWN_MAX);
    letters
        .map(|letter| if letter.is_control() { ' ' } else { letter })
        .collect()
}

impl MachineUse {
    /// Whether it is a purpose that one of these params marks.
    pub(super) fn is_marked_by(&self, marks: &[&str]) -> bool {
        matches!(self, Self::Purpose { param, .. } if marks.contains(&param.as_str()))
    }

    /// These uses as a list in a sentence.
    pub fn list(uses: &[Self]) -> String {
        Vec::from_iter(uses.iter().map(Self::to_string)).join(" and ")
    }
}

impl fmt::Display for MachineUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Claim { holder, user } => write!(f, "held by `{holder}` of user `{user}`"),
            Self::Unerased { holder } if holder.is_empty() => {
                f.write_str("not yet erased after its offer")
            }
            Self::Unerased { holder } => write!(f, "not yet erased after its holder `{holder}`"),
            Self::Reused => f.write_str("installed anew since its release failed"),
            Self::Pool(pool) => write!(f, "free in pool `{pool}`"),
            Self::Restored(pool) => write!(
                f,
                "possibly with a new holder from pool `{pool}` since the backup"
            ),
            Self::Job { id, name } => write!(f, "in job {id} (`{name}`)"),
            Self::Purpose { text, .. } => f.write_str(text),
        }
    }
}
