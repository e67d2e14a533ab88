//! Warns when a write requests an install that erases disks which a storage layout has kept, or makes a pending install
//! erase them. An installer does not recognise an adopted disk.
//!
//! The installs are compared before and after the write, because their disks follow from objects of several kinds.

mod plan;
mod scope;

use std::collections::{BTreeMap, BTreeSet};

use muster_site::visible;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{Machine, ObjectKind};
use muster_storage::{Command, State, listing};
use muster_types::fields;
use uuid::Uuid;

use super::Caller;
use crate::App;
use plan::KeptDiskPlans;
use scope::InstallScope;

/// How many machines an answer names. It leaves room for the other warnings of the write.
const NAMED_MAX: usize = 10;

/// How many machines are read under one lock of the state.
const READ_AT_ONCE: usize = 100;

const HIDDEN_MACHINES: &str = "a pending install of a machine whose disks you may not read may now erase data that a \
                               storage layout has kept; ask an administrator to check it";

/// The pending installs that a write can affect, as they are before it.
#[derive(Default)]
pub struct KeptDiskCheck {
    scope: InstallScope,
    plans: BTreeMap<Uuid, KeptDiskPlans>,
}

impl KeptDiskCheck {
    pub async fn before(app: &App, caller: &Caller, command: &Command) -> Self {
        let mut scope = InstallScope::default();
        scope.add_command(command);
        if scope.is_empty() {
            return Self::default();
        }
        // A rebuild can replace an install by one with the same loss. And the first try of a repeated request has already
        // caused its losses, but the client may not have got that answer.
        let reports_old_losses = scope.has_claim() || caller.repeats(app);
        Self::of(app, caller, scope, reports_old_losses).await
    }

    async fn of(app: &App, caller: &Caller, scope: InstallScope, reports_old_losses: bool) -> Self {
        let machines = caller.read_written(app, |state| {
            [
                scope.dependent_machines(state),
                scope.requested_machines(state),
            ]
            .concat()
        });
        let plans = read_machines(app, caller, &machines, |state, machine| {
            Some((machine.uuid, KeptDiskPlans::of(state, machine)?))
        });
        let mut plans = BTreeMap::from_iter(plans.await);
        if reports_old_losses {
            plans.values_mut().for_each(KeptDiskPlans::forget_losses);
        }
        Self { scope, plans }
    }

    /// The warnings after the command was applied.
    pub async fn warnings(
        &self,
        app: &App,
        caller: &Caller,
        permissions: &Permissions,
    ) -> Vec<String> {
        let mut machines = BTreeSet::from_iter(self.plans.keys().copied());
        if self.scope.may_request_installs() {
            machines.extend(caller.read_written(app, |state| self.scope.requested_machines(state)));
        }
        let of_holder = self.permissions_after_claim(app, caller);
        let permissions = of_holder.as_ref().unwrap_or(permissions);
        let (machines, unplanned) = (Vec::from_iter(machines), KeptDiskPlans::default());
        // None stands for a machine whose disks the user may not read.
        let texts = read_machines(app, caller, &machines, |state, machine| {
            let before = self.plans.get(&machine.uuid).unwrap_or(&unplanned);
            let warning = before.new_loss(state, machine)?;
            let is_readable =
                visible::field(permissions, &AccessTarget::machine(machine), fields::DISKS);
            Some(is_readable.then(|| format!("machine `{}`: {warning}", machine.name)))
        });
        let texts = texts.await;
        let has_hidden = texts.contains(&None);
        let by_name = BTreeSet::from_iter(texts.into_iter().flatten());
        let mut warnings = listing::shortened(
            by_name,
            NAMED_MAX,
            " pending installs that erase kept disks",
        );
        warnings.extend(has_hidden.then(|| HIDDEN_MACHINES.to_owned()));
        warnings
    }

    /// A claim lets its holder read the machines that it has got.
    fn permissions_after_claim(&self, app: &App, caller: &Caller) -> Option<Permissions> {
        let now = self.scope.has_claim().then(|| app.cluster.now())?;
        caller.read_written(app, |state| caller.access.permissions_now(state, now).ok())
    }
}

/// The warnings about the installs that depend on these objects, for a request that has no need to write them again.
pub async fn present_warnings(
    app: &App,
    caller: &Caller,
    objects: Vec<(ObjectKind, String)>,
) -> Vec<String> {
    let mut scope = InstallScope::default();
    for (kind, key) in objects {
        scope.add_object(kind, key);
    }
    let check = KeptDiskCheck::of(app, caller, scope, true).await;
    check.warnings(app, caller, caller.permissions()).await
}

/// What `read` finds for these machines. Writes get their turns meanwhile.
async fn read_machines<T>(
    app: &App,
    caller: &Caller,
    machines: &[Uuid],
    read: impl Fn(&State, &Machine) -> Option<T>,
) -> Vec<T> {
    let mut found = Vec::new();
    for piece in machines.chunks(READ_AT_ONCE) {
        found.extend(caller.read_written(app, |state| {
            let existing = piece
                .iter()
                .filter_map(|uuid| state.machine_with_uuid(*uuid));
            Vec::from_iter(existing.filter_map(|machine| read(state, machine)))
        }));
        tokio::task::coop::consume_budget().await;
    }
    found
}
