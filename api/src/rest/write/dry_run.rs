//! Dry runs. A write below `/dry-run` takes the same way as a real one, but is applied to a copy of the state.
//!
//! It is a path and not a parameter, because a route that has no dry run must refuse it, and never write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::{self, Request};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use muster_input::merge::changed_fields;
use muster_input::{PASSWORD, PASSWORD_HASH};
use muster_site::prepare::{Digests, Warning};
use muster_site::{prepare, view, visible};
use muster_storage::access::Permissions;
use muster_storage::command::JobCommand;
use muster_storage::event::{ChangeAction, Subject};
use muster_storage::model::{Install, Object, Token};
use muster_storage::state::DryRunState;
use muster_storage::{Command, Proposal, ProposalOutcome, Revision, State, StateChange};
use muster_types::lifecycle::PlannedMachine;
use muster_types::values::{OpenFields, to_json};
use muster_types::writes::{self, Difference, Sides, Told, Trial};
use muster_types::{Code, Problem};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::in_use::UseWarnings;
use super::trial::WriteTrialReport;
use crate::access::Access;
use crate::{App, SharedApp};

/// The writes of one request, and what they would change.
#[derive(Clone, Debug, Default)]
pub struct DryRun(Arc<Mutex<DryRunProgress>>);

#[derive(Debug, Default)]
struct DryRunProgress {
    /// Made at the first write.
    copy: Option<DryRunState>,
    changes: BTreeMap<Revision, Vec<Arc<StateChange>>>,
    /// What changes without an event.
    unrecorded: Option<Difference>,
    trial: Option<Trial>,
    /// Warnings that do not follow from the written objects.
    warnings: Vec<String>,
    /// Whom the write would hurt.
    hurts: Vec<String>,
    /// What the last write would do to disks.
    plan: Vec<PlannedMachine>,
}

/// Makes a request a dry run.
pub async fn begin(mut request: Request) -> Request {
    request.extensions_mut().insert(DryRun::default());
    request
}

/// Makes a request a dry run, and answers with what it would change. A refusal stays as it is.
pub async fn report(
    extract::State(app): extract::State<SharedApp>,
    access: Access,
    mut request: Request,
    next: Next,
) -> Response {
    let dry_run = DryRun::default();
    request.extensions_mut().insert(dry_run.clone());
    let use_warnings: UseWarnings = request.extensions().get().cloned().unwrap_or_default();
    let response = next.run(request).await;
    if !response.status().is_success() {
        return response;
    }
    let progress = dry_run.0.lock();
    let changes = || progress.changes.values().flatten();
    let warnings = progress.copy.iter().flat_map(|copy| {
        let written = changes().filter_map(|change| stored(copy.state(), &change.subject));
        let mut written = Vec::from_iter(written);
        written.dedup();
        prepare::warnings_for(&access.permissions, copy.state(), written)
    });
    let of_objects = prepare::told(&warnings.collect::<Vec<_>>());
    let hurts = [use_warnings.take(), progress.hurts.clone()].concat();
    let mut warnings = hurts.clone();
    warnings.extend(of_objects);
    warnings.extend_from_slice(&progress.warnings);
    let mut items = progress.differences(&app, &access.permissions, changes());
    items.extend(progress.unrecorded.clone());
    let answer = writes::DryRun {
        plan: progress.plan.clone(),
        has_changes: !items.is_empty() || changes().next().is_some(),
        items,
        hurts,
        revision: app.cluster.read(State::revision).0,
        told: Told {
            warnings: Some(warnings),
            trial: progress.trial.clone(),
        },
    };
    axum::Json(answer).into_response()
}

impl DryRun {
    /// Applies a proposal to the copy.
    pub fn apply(&self, app: &App, proposal: Proposal) -> Result<ProposalOutcome, Problem> {
        let mut progress = self.0.lock();
        progress.unrecorded = app
            .cluster
            .read(|state| unrecorded(state, &proposal.command));
        let copy = progress
            .copy
            .get_or_insert_with(|| app.cluster.read(State::dry_run));
        if let Command::EndLease { address } = proposal.command {
            app.cluster.read(|state| copy.copy_lease(state, address));
        }
        let applied = copy.apply(
            app.cluster.now(),
            Proposal {
                remember: None,
                ..proposal
            },
        );
        let (outcome, changes) = applied
            .ok_or_else(|| Problem::new(Code::Internal, "the write could not be encoded"))?;
        for change in &changes {
            if let Subject::Object(object) = &change.subject {
                app.cluster.read(|state| copy.copy_leases_of(state, object));
            }
        }
        progress.changes.insert(outcome.revision, changes);
        Ok(outcome)
    }

    /// After a refusal, the request may try again with objects that are newer than the copy. A bulk request does not,
    /// and would copy the whole state for each object that is refused.
    pub fn drop_unchanged_copy(&self) {
        let mut progress = self.0.lock();
        if progress.changes.values().all(Vec::is_empty) {
            progress.copy = None;
        }
    }

    /// Begins again, as if these installs had ended.
    pub fn after_installs(&self, app: &App, has_ended: impl Fn(&Install) -> bool) {
        let mut copy = app.cluster.read(State::dry_run);
        copy.forget_installs(has_ended);
        self.0.lock().copy = Some(copy);
    }

    /// Reads the copy, if something was written.
    pub fn read<T>(&self, read: impl FnOnce(&State) -> T) -> Option<T> {
        self.0.lock().copy.as_ref().map(|it| read(it.state()))
    }

    /// Adds warnings to the answer.
    pub fn warn(&self, texts: Vec<String>) {
        self.0.lock().warnings.extend(texts);
    }

    /// Says whom the write would hurt, in place of what an earlier attempt has said.
    pub fn would_hurt(&self, hurts: &[Warning]) {
        self.0.lock().hurts = prepare::told_of_hurts(hurts);
    }

    /// Says what the write would do to disks, in place of what an earlier attempt has said.
    pub fn would_erase(&self, plan: Vec<PlannedMachine>) {
        self.0.lock().plan = plan;
    }

    /// What the last write would do to disks.
    pub fn disk_plan(&self) -> Vec<PlannedMachine> {
        self.0.lock().plan.clone()
    }

    pub fn tried(&self, report: &WriteTrialReport) {
        self.0.lock().trial = Some(report.trial());
    }

    /// What one of the writes would change.
    pub fn differences(
        &self,
        app: &App,
        permissions: &Permissions,
        outcome: &ProposalOutcome,
    ) -> Vec<Difference> {
        let progress = self.0.lock();
        progress.differences(
            app,
            permissions,
            progress
                .changes
                .get(&outcome.revision)
                .into_iter()
                .flatten(),
        )
    }

    /// The warnings that these objects would have after the writes, and the objects as they would be shown.
    pub fn result(
        &self,
        permissions: &Permissions,
        objects: &[Object],
    ) -> (Vec<Warning>, Vec<Value>) {
        let progress = self.0.lock();
        let Some(state) = progress.copy.as_ref().map(DryRunState::state) else {
            return Default::default();
        };
        let shown = objects.iter().map(|object| {
            let mut fields = view::public_fields(state, object);
            // The cluster chooses it only when it writes the machine.
            fields.retain(|name, value| name != "uuid" || *value != json!(uuid::Uuid::nil()));
            visible::object(permissions, state, object, fields.into()).unwrap_or_default()
        });
        (
            prepare::warnings_for(permissions, state, objects),
            shown.collect(),
        )
    }
}

impl DryRunProgress {
    fn differences<'a>(
        &self,
        app: &App,
        permissions: &Permissions,
        changes: impl Iterator<Item = &'a Arc<StateChange>>,
    ) -> Vec<Difference> {
        let digests = Digests::new(&app.cluster);
        let of = |change: &Arc<StateChange>| {
            let copy = self.copy.as_ref()?.state();
            app.cluster
                .read(|state| difference(permissions, state, copy, &digests, change))
        };
        // One write can change the power of a machine several times.
        let mut listed = BTreeSet::new();
        let (mut created, mut updated) = (BTreeSet::new(), BTreeSet::new());
        let changes = changes.filter(|change| match &change.subject {
            Subject::Power(power) => listed.insert(power.machine),
            // An install changes the bootenv of the machine that it has just created, or has given its user data.
            Subject::Object(Object::Machine(machine)) => match change.action {
                ChangeAction::Created => created.insert(machine.uuid),
                ChangeAction::Updated => {
                    !created.contains(&machine.uuid) && updated.insert(machine.name.clone())
                }
                ChangeAction::Deleted => !created.contains(&machine.uuid),
            },
            _ => true,
        });
        changes.filter_map(of).collect()
    }
}

fn unrecorded(state: &State, command: &Command) -> Option<Difference> {
    let name = |machine: &uuid::Uuid| Some(state.machine_with_uuid(*machine)?.name.clone());
    let (kind, key, result) = match command {
        Command::Job(command) => match &**command {
            JobCommand::Invite { machine, .. } => {
                ("invitation", name(machine)?, writes::WriteChange::Created)
            }
            JobCommand::Dismiss { machine } => {
                ("agent", name(machine)?, writes::WriteChange::Deleted)
            }
            _ => return None,
        },
        Command::ForgetSet { set } => ("set", set.to_string(), writes::WriteChange::Deleted),
        Command::AddToken(token) => ("token", token.user.clone(), writes::WriteChange::Created),
        Command::RevokeTokens { user } => ("token", user.clone(), writes::WriteChange::Deleted),
        Command::RevokeToken { hash } => (
            "token",
            Token {
                hash: *hash,
                ..Token::default()
            }
            .id(),
            writes::WriteChange::Deleted,
        ),
        _ => return None,
    };
    Some(Difference {
        kind: kind.to_owned(),
        key,
        result,
        ..Difference::default()
    })
}

/// The subject of a change in the real state and in the copy.
fn difference(
    permissions: &Permissions,
    real: &State,
    copy: &State,
    digests: &Digests,
    change: &StateChange,
) -> Option<Difference> {
    let subject = &change.subject;
    let renamed = before_rename(real, change);
    let before = shown(permissions, real, renamed.as_ref().unwrap_or(subject));
    let after = shown(permissions, copy, subject);
    let fields = match (
        stored(real, subject).zip(stored(copy, subject)),
        &before,
        &after,
    ) {
        (_, None, None) => return None,
        // Secrets look the same before and after, so compare what is stored.
        (Some((old, new)), ..) => {
            let (old, new) = (real.as_booted(old), copy.as_booted(new));
            changed_fields(
                &digests.look_into(&old),
                &digests.look_into_change(&old, &new),
            )
        }
        (None, Some(Value::Object(old)), Some(Value::Object(new))) => changed_fields(old, new),
        _ => Vec::new(),
    };
    let fields = fields.into_iter().map(|it| {
        if it == PASSWORD_HASH {
            PASSWORD.to_owned()
        } else {
            it
        }
    });
    let result = match change.action {
        ChangeAction::Created => writes::WriteChange::Created,
        ChangeAction::Updated => writes::WriteChange::Changed,
        ChangeAction::Deleted => writes::WriteChange::Deleted,
    };
    let key = match subject {
        Subject::Install(_)
        | Subject::Lock(_)
        | Subject::Power(_)
        | Subject::Pooled(_)
        | Subject::Lifecycle(_) => {
            let uuid = subject.key();
            real.machine(&uuid)
                .or_else(|| copy.machine(&uuid))?
                .name
                .clone()
        }
        _ => subject.key(),
    };
    Some(Difference {
        kind: subject.kind().to_owned(),
        key,
        result,
        fields: fields.collect(),
        sides: Some(Sides {
            before: before.map(OpenFields),
            after: after.map(OpenFields),
        }),
    })
}

/// The machine under its old name, if the change is a rename.
fn before_rename(real: &State, change: &StateChange) -> Option<Subject> {
    let (Subject::Object(Object::Machine(new)), ChangeAction::Updated) =
        (&change.subject, change.action)
    else {
        return None;
    };
    let old = real
        .machine_with_uuid(new.uuid)
        .filter(|old| old.name != new.name)?;
    Some(Subject::Object(Object::Machine(old.clone())))
}

fn stored<'a>(state: &'a State, subject: &Subject) -> Option<&'a Object> {
    match subject {
        Subject::Object(object) => Some(&state.object(object.kind(), &object.key())?.object),
        _ => None,
    }
}

fn shown(permissions: &Permissions, state: &State, subject: &Subject) -> Option<Value> {
    let shown = match subject {
        Subject::Lease(it) => to_json(&view::lease(state, state.lease(it.address)?)),
        Subject::Install(it) => to_json(&view::planned_install(
            permissions,
            state,
            state.install(it.machine)?,
        )),
        Subject::Lifecycle(changed) => view::lifecycle(state, &state.lifecycle(changed.machine)),
        Subject::Lock(it) => to_json(&view::lock(state, state.lock(it.machine)?)),
        Subject::Power(it) => to_json(&view::power(state, state.power(it.machine)?)),
        Subject::Pooled(it) => to_json(&view::pooled(state, state.pooled(it.machine)?)),
        Subject::Job(it) => {
            let (_, status) = state.job(it.job)?;
            json!({"id": it.job, "name": it.name, "phase": status.phase, "why": view::why_of_job(status)})
        }
        Subject::Discovered(mac) => json!({"mac": mac, "ignored": state.discovered(*mac)?.ignored}),
        _ => {
            return readable(
                permissions,
                state,
                &state.as_booted(stored(state, subject)?),
            );
        }
    };
    visible::subject(permissions, state, subject, shown)
}

/// One version of an object, as a dry run shows it.
pub fn readable(permissions: &Permissions, state: &State, object: &Object) -> Option<Value> {
    visible::object(
        permissions,
        state,
        object,
        view::public_fields(state, object).into(),
    )
}
