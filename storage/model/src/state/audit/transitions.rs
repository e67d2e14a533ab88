//! The audit entries for installs, power actions, locks, pools and jobs. One proposal can take these through several
//! phases, as a release does that ends at once. Each of these transitions has an entry.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::entries::about;
use crate::event::{ChangeAction, Subject};
use crate::journal::Act;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Install, InstallPhase, JobPhase, JobStatus, Lock, Machine, Object, PoolPhase, Pooled, Power,
    RunPhase, StepWork,
};

/// The rows that a proposal has written, as they were before it.
pub(super) type RowsBefore<'a> = BTreeMap<&'a RowKey, Option<&'a StateRow>>;

/// What has happened to the install, the power, the lock or the pool membership of a machine.
struct Transition {
    machine: Uuid,
    action: String,
    detail: String,
    subject: Subject,
}

impl State {
    /// The entries for the changes of a proposal, in the order in which they happened. None of them repeats
    /// `of_command`, the entry for the command itself.
    pub(super) fn acts_of_transitions(
        &self,
        context: Context<'_>,
        before: &RowsBefore<'_>,
        of_command: Option<&Act>,
    ) -> Vec<Act> {
        let deleted = self.just_deleted_machines();
        let mut latest: BTreeMap<RowKey, Option<&Subject>> = BTreeMap::new();
        let mut acts = Vec::new();
        for change in &self.changes {
            acts.extend(self.act_of_event(context, change.action, &change.subject));
            let Some(key) = row_key(&change.subject) else {
                continue;
            };
            // An event can leave its row as it is.
            let Some(first) = before.get(&key) else {
                continue;
            };
            let first = first.and_then(subject_of);
            let new = (change.action != ChangeAction::Deleted).then_some(&change.subject);
            let old = latest.insert(key, new).unwrap_or(first.as_ref());
            if let (Some(Subject::Job(old)), Some(Subject::Job(new))) = (old, new) {
                let act = act_of_job_phase(context, old, new);
                acts.extend(act.filter(|act| !of_command.is_some_and(|said| is_same(said, act))));
            } else if let Some(transition) = Transition::between(old, new) {
                let machine = self.machine_with_uuid(transition.machine);
                let machine = machine.or_else(|| deleted.get(&transition.machine).copied());
                acts.extend(machine.map(|machine| transition.into_act(context, machine)));
            }
        }
        acts.extend(self.acts_of_questions(context));
        acts
    }

    /// The machines that the present proposal has deleted.
    fn just_deleted_machines(&self) -> BTreeMap<Uuid, &Machine> {
        let deleted = self
            .changes
            .iter()
            .filter_map(|change| match &change.subject {
                Subject::Object(Object::Machine(machine))
                    if change.action == ChangeAction::Deleted =>
                {
                    Some((machine.uuid, machine))
                }
                _ => None,
            });
        deleted.collect()
    }

    /// An entry for each step at which a job has begun to wait for approval.
    fn acts_of_questions(&self, context: Context<'_>) -> Vec<Act> {
        let mut arrivals: BTreeMap<(u64, usize), BTreeSet<Uuid>> = BTreeMap::new();
        for change in &self.changes {
            if let Subject::Run(run) = &change.subject
                && run.phase == RunPhase::Asking
            {
                let arrived = arrivals.entry((run.job, run.step)).or_default();
                arrived.insert(run.machine);
            }
        }
        let acts = arrivals.iter().filter_map(|((job, step), arrived)| {
            self.act_of_question(context, *job, *step, arrived)
        });
        acts.collect()
    }

    /// None if the machines have only joined others that wait at this step. So a large job asks once.
    fn act_of_question(
        &self,
        context: Context<'_>,
        id: u64,
        step: usize,
        arrived: &BTreeSet<Uuid>,
    ) -> Option<Act> {
        let (job, status) = self.job(id)?;
        let StepWork::Approve(question) = job.work(step)? else {
            return None;
        };
        let asking = self.runs_in(id, RunPhase::Asking);
        let names: Vec<&str> = asking
            .filter(|run| run.step == step)
            .map(|run| arrived.contains(&run.machine).then_some(run.name.as_str()))
            .collect::<Option<_>>()?;
        let subject = Subject::Job(status.clone());
        (!names.is_empty()).then(|| Act {
            detail: format!("{question} (on {})", names.join(", ")),
            ..about(context, "asking", &id.to_string(), subject)
        })
    }
}

impl Transition {
    /// What has happened between two versions of a row. None if it is not worth an entry.
    fn between(old: Option<&Subject>, new: Option<&Subject>) -> Option<Self> {
        match (old, new) {
            (Some(Subject::Install(old)), Some(Subject::Install(new)))
                if (old.order, old.phase) == (new.order, new.phase) =>
            {
                None
            }
            (_, Some(Subject::Install(new))) => Some(Self::of_install(new)),
            (Some(Subject::Power(old)), Some(Subject::Power(new))) if has_same_order(old, new) => {
                None
            }
            (_, Some(Subject::Power(new))) => Self::of_power(new),
            (_, Some(Subject::Lock(new))) => Some(Self::of_lock("created", new)),
            (Some(Subject::Lock(old)), None) => Some(Self::of_lock("deleted", old)),
            (Some(Subject::Pooled(old)), Some(Subject::Pooled(new))) => {
                let action = pool_action(old, new)?;
                Some(Self::of_pooled(action, new, old.holder.as_deref()))
            }
            (None, Some(Subject::Pooled(new))) => Some(Self::of_pooled("offered", new, None)),
            (Some(Subject::Pooled(old)), None) => Some(Self::of_pooled("withdrawn", old, None)),
            _ => None,
        }
    }

    fn of_install(install: &Install) -> Self {
        let action = match install.phase {
            InstallPhase::Armed => "ordered",
            InstallPhase::Open => "started",
            InstallPhase::Installed => "installed",
            InstallPhase::Failed => "failed",
            InstallPhase::Cancelled => "cancelled",
            InstallPhase::Unconfirmed => "unconfirmed",
        };
        Self {
            machine: install.machine,
            action: action.to_owned(),
            detail: format!("bootenv {}", install.bootenv),
            subject: Subject::Install(install.clone()),
        }
    }

    /// A power action is recorded when it is requested and when it ends.
    fn of_power(power: &Power) -> Option<Self> {
        let order = power.order.as_ref()?;
        let (action, detail) = match &order.ended {
            None => ("ordered".to_owned(), order.summary()),
            Some(ended) => (
                order.phase.to_string(),
                format!("{}: {}", order.action, ended.why),
            ),
        };
        Some(Self {
            machine: power.machine,
            action,
            detail,
            subject: Subject::Power(Box::new(power.clone())),
        })
    }

    fn of_lock(action: &str, lock: &Lock) -> Self {
        Self {
            machine: lock.machine,
            action: action.to_owned(),
            detail: lock.reason.clone(),
            subject: Subject::Lock(lock.clone()),
        }
    }

    fn of_pooled(action: &str, pooled: &Pooled, former_holder: Option<&str>) -> Self {
        let mut detail = format!("pool {}", pooled.pool);
        if let Some(holder) = pooled.holder.as_deref().or(former_holder) {
            detail = format!("{detail}, holder {holder}");
        }
        if !pooled.why.is_empty() {
            detail = format!("{detail}: {}", pooled.why);
        }
        Self {
            machine: pooled.machine,
            action: action.to_owned(),
            detail,
            subject: Subject::Pooled(Box::new(pooled.clone())),
        }
    }

    fn into_act(self, context: Context<'_>, machine: &Machine) -> Act {
        Act {
            detail: self.detail,
            labels: machine.labels.clone(),
            ..about(context, &self.action, &machine.name, self.subject)
        }
    }
}

/// The key of the row of a subject that has transitions.
fn row_key(subject: &Subject) -> Option<RowKey> {
    match subject {
        Subject::Install(install) => Some(RowKey::Install(install.machine)),
        Subject::Lock(lock) => Some(RowKey::Lock(lock.machine)),
        Subject::Power(power) => Some(RowKey::Power(power.machine)),
        Subject::Pooled(pooled) => Some(RowKey::Pooled(pooled.machine)),
        Subject::Job(status) => Some(RowKey::JobStatus(status.job)),
        _ => None,
    }
}

/// Such a row as a subject.
fn subject_of(row: &StateRow) -> Option<Subject> {
    match row {
        StateRow::Install(install) => Some(Subject::Install(Install::clone(install))),
        StateRow::Lock(lock) => Some(Subject::Lock(Lock::clone(lock))),
        StateRow::Power(power) => Some(Subject::Power(Box::new(Power::clone(power)))),
        StateRow::Pooled(pooled) => Some(Subject::Pooled(Box::new(Pooled::clone(pooled)))),
        StateRow::JobStatus(status) => Some(Subject::Job(status.clone())),
        _ => None,
    }
}

/// Whether no power action was requested or has ended in between.
fn has_same_order(old: &Power, new: &Power) -> bool {
    let orders = old.order.as_ref().zip(new.order.as_ref());
    orders.is_some_and(|(old, new)| (old.order, &old.ended) == (new.order, &new.ended))
}

/// What has happened to a machine that stays in a pool. None if it is not worth an entry.
fn pool_action(old: &Pooled, new: &Pooled) -> Option<&'static str> {
    Some(match new.phase {
        _ if new.is_withdrawn && !old.is_withdrawn => "withdrawn",
        _ if new.is_withdrawn != old.is_withdrawn || new.pool != old.pool => "offered",
        _ if (new.phase, new.revision) == (old.phase, old.revision) => return None,
        // A transfer writes its own entry.
        PoolPhase::Held if old.is_held() && new.since == old.since => return None,
        PoolPhase::Held => "claimed",
        PoolPhase::Free => "freed",
        PoolPhase::Failed if !old.is_held() => "failed",
        PoolPhase::Releasing | PoolPhase::Failed => "released",
    })
}

/// The entry for a job that pauses, goes on or ends by a cancel. The other ends are recorded as events.
fn act_of_job_phase(context: Context<'_>, old: &JobStatus, new: &JobStatus) -> Option<Act> {
    let action = match new.phase {
        JobPhase::Paused if (old.phase, &old.why) != (new.phase, &new.why) => "paused",
        JobPhase::Running if old.phase == JobPhase::Paused && !new.is_cancelled => "resumed",
        JobPhase::Cancelled => "cancelled",
        JobPhase::Paused | JobPhase::Running | JobPhase::Done | JobPhase::Failed => return None,
    };
    let subject = Subject::Job(new.clone());
    Some(Act {
        detail: new.why.clone(),
        ..about(context, action, &new.job.to_string(), subject)
    })
}

fn is_same(one: &Act, other: &Act) -> bool {
    (&one.kind, &one.key, &one.action) == (&other.kind, &other.key, &other.action)
}
