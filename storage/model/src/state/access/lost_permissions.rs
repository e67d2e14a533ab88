//! What a permission has started ends with it.
//!
//! The proposal that takes a permission away also pauses the jobs that rest on it, and ends the tokens for agents and nodes
//! and the orders that have not begun. So no script starts in between. This makes the permissions that are asked here a part
//! of the rules: they change only with a schema.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::access::{ADMIN, AccessTarget, Permissions, Scope, Verb};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Actor, InstallPhase, Job, Machine, Object, PowerPhase, Run, User};

/// The names of users that no longer exist.
type Deleted = BTreeSet<String>;

/// What a proposal has changed of all that decides about permissions.
#[derive(Default)]
struct Changed {
    /// Whether it may have taken permissions from a user. Only then all machines are looked at.
    accounts: bool,
    deleted: Deleted,
    /// The machines that have other labels or another name.
    relabelled: BTreeSet<Uuid>,
}

/// Nodes and rules, whose names look like `rule:NAME`, have no permissions that could end. Root on the socket of a node has
/// the name `admin`.
pub(in crate::state) fn can_lose_permissions(actor: &Actor) -> bool {
    let name = actor.0.as_str();
    name != ADMIN && (!name.contains(':') || name.starts_with(User::PERSON))
}

impl State {
    /// The user of a proposal, to be stored with what it starts.
    pub(in crate::state) fn starter(&self, context: Context<'_>) -> Option<Actor> {
        let is_user = self.user(&context.actor.0).is_some();
        is_user.then(|| context.actor.clone())
    }

    /// Whether a user lacks the permissions for these machines of a job.
    pub(in crate::state) fn may_not_run<'a>(
        &self,
        actor: &Actor,
        job: &Job,
        runs: impl Iterator<Item = &'a Run>,
    ) -> bool {
        let may = |permissions: &Permissions| permissions.check_steps(self, job, runs).is_ok();
        self.has_lost(actor, &Deleted::new(), may)
    }

    /// Those of these machines on which a user may run scripts. Their labels may have changed since an order.
    pub(in crate::state) fn runnable<'a>(
        &self,
        actor: &Actor,
        machines: impl Iterator<Item = &'a Machine>,
    ) -> Vec<&'a Machine> {
        if !can_lose_permissions(actor) || self.user(&actor.0).is_none() {
            return machines.collect();
        }
        let permissions = Permissions::of_user(self, &actor.0);
        let may = |machine: &&Machine| {
            let target = AccessTarget::machine(machine);
            permissions
                .as_ref()
                .is_some_and(|it| it.may(Verb::Run, &target))
        };
        machines.filter(may).collect()
    }

    /// Whether an actor is a user, or has just been one, and lacks a permission.
    fn has_lost(
        &self,
        actor: &Actor,
        deleted: &Deleted,
        may: impl FnOnce(&Permissions) -> bool,
    ) -> bool {
        let name = &actor.0;
        let is_user = self.user(name).is_some() || deleted.contains(name);
        if !is_user || name == ADMIN {
            return false;
        }
        !Permissions::of_user(self, name).as_ref().is_some_and(may)
    }

    /// Ends what rests on the permissions that the present proposal has taken away.
    pub(in crate::state) fn follow_permissions(&mut self, context: Context<'_>) {
        let changed = self.changed_permissions();
        let machines = match changed.accounts {
            true => self.machines_by_uuid.keys().copied().collect(),
            false => changed.relabelled,
        };
        // Jobs come first, so that the end of an order begins no other step.
        self.hold_jobs(context, &machines, &changed.deleted);
        for machine in machines {
            self.end_orders(context, machine, &changed.deleted);
        }
        if changed.accounts {
            self.end_join_tokens(&changed.deleted);
        }
    }

    fn changed_permissions(&self) -> Changed {
        let mut changed = Changed::default();
        for (_, before) in &self.undo {
            if let Some(StateRow::Object(old)) = before {
                self.note_change(&old.object, &mut changed);
            }
        }
        changed
    }

    fn note_change(&self, old: &Object, changed: &mut Changed) {
        match old {
            Object::Machine(old) => {
                let new = self.machine_with_uuid(old.uuid);
                if new.is_some_and(|it| it.labels != old.labels || it.name != old.name) {
                    changed.relabelled.insert(old.uuid);
                }
            }
            Object::User(old) => match self.user(&old.name) {
                Some(new) => changed.accounts |= !self.keeps_permissions(old, new),
                None => {
                    changed.accounts = true;
                    changed.deleted.insert(old.name.clone());
                }
            },
            Object::Role(_) | Object::Provider(_) => changed.accounts = true,
            _ => {}
        }
    }

    /// Whether a change of a user takes no role away, as with a new password, a sign-off or a further group.
    fn keeps_permissions(&self, old: &User, new: &User) -> bool {
        let roles: BTreeSet<&String> = self.roles_of(new).collect();
        !new.disabled && self.roles_of(old).all(|it| roles.contains(it))
    }

    /// Pauses the jobs on these machines whose users lack the permissions for them.
    pub(in crate::state) fn hold_jobs(
        &mut self,
        context: Context<'_>,
        machines: &BTreeSet<Uuid>,
        deleted: &Deleted,
    ) {
        let mut by_job = BTreeMap::<u64, Vec<&Run>>::new();
        for run in machines.iter().flat_map(|uuid| self.open_runs_of(*uuid)) {
            by_job.entry(run.job).or_default().push(run);
        }
        let mut lost = Vec::new();
        for (id, runs) in by_job {
            let (Some((job, _)), Some(first)) = (self.job(id), runs.first()) else {
                continue;
            };
            let user = self.user_of_job(job);
            let may = |permissions: &Permissions| {
                permissions
                    .check_steps(self, job, runs.iter().copied())
                    .is_ok()
            };
            if self.has_lost(user, deleted, may) {
                let why = format!(
                    "user `{}` no longer has the permissions for it; somebody who has them can run `muster jobs resume {id}`",
                    user.0
                );
                lost.push((id, first.machine, why));
            }
        }
        for (job, machine, why) in lost {
            self.pause_until_resumed(context, job, machine, why);
        }
    }

    /// Ends the token for an agent, and the orders for which nothing was sent yet.
    fn end_orders(&mut self, context: Context<'_>, machine: Uuid, deleted: &Deleted) {
        let has_lost = |state: &Self, actor: &Actor, verb: Verb| {
            let may = |permissions: &Permissions| {
                let found = state.machine_with_uuid(machine);
                found.is_some_and(|it| permissions.may(verb, &AccessTarget::machine(it)))
            };
            state.has_lost(actor, deleted, may)
        };
        let why = |actor: &Actor| format!("user `{}` no longer has the permission for it", actor.0);

        let inviter = self
            .agents_of(machine)
            .and_then(|it| it.invited_by.as_ref());
        if inviter.is_some_and(|it| has_lost(self, it, Verb::Run)) {
            self.end_invitation(machine);
        }
        if let Some(install) = self.active_install(machine).cloned()
            && install.phase == InstallPhase::Armed
            // A person decides about one from before a restore.
            && !install.is_suspended()
            && has_lost(self, &install.ordered_by, Verb::Install)
        {
            let said = why(&install.ordered_by);
            self.end_install(context, install, InstallPhase::Cancelled, &said, None);
        }
        if let Some(order) = self.power(machine).and_then(|it| it.open_order()).cloned()
            && order.phase == PowerPhase::Waiting
            && (has_lost(self, &order.ordered_by, Verb::of_action(order.action))
                || order.may_erase() && has_lost(self, &order.ordered_by, Verb::Install))
        {
            self.cancel_power(context, machine, &why(&order.ordered_by));
        }
    }

    fn end_join_tokens(&mut self, deleted: &Deleted) {
        let may = |permissions: &Permissions| {
            permissions.may(Verb::Admin, &AccessTarget::all(Scope::Cluster))
        };
        let lost = self.join_tokens.values().filter(|token| {
            let maker = token.made_by.as_ref();
            maker.is_some_and(|it| self.has_lost(it, deleted, may))
        });
        for hash in Vec::from_iter(lost.map(|it| it.hash)) {
            self.put(RowKey::JoinToken(hash), None);
        }
    }
}
