//! Writes into the journal what a proposal has changed. This happens in the same step as the change, and follows from
//! the rows that it wrote, so no command can forget it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use uuid::Uuid;

use crate::access::Target;
use crate::command::{DiscoveryCommand, JobCommand, PowerCommand, PutMode};
use crate::event::{Action, Subject};
use crate::journal::{Act, Body, Ending, LeasePeriod, Proof, Stream};
use crate::state::row::{Row, RowKey};
use crate::state::table::{Context, State};
use crate::{
    AlertKind, Command, Effect, Install, InstallPhase, Job, JobPhase, Lease, LeaseState,
    Listed as _, Machine, Object, ObjectKind, PoolPhase, Pooled, Record, Revision, RunPhase, Token,
};

/// The first schema with the stream of machines, the params of orders, and an entry for each sign-on by a provider.
const FULLER: u16 = 6;

impl Context<'_> {
    pub fn act(&self, action: &str, kind: &str, key: &str) -> Act {
        Act::new(self.actor.clone(), self.origin.cloned(), action, kind, key)
    }
}

impl State {
    pub(in crate::state) fn append_act(&mut self, context: Context<'_>, act: Act) {
        let stream = match (&act.subject, act.outcome) {
            (Some(subject), _) if matches!(**subject, Subject::Alert(_)) => Stream::Alerts,
            (_, Ending::Done) if self.schema() >= FULLER && is_fetch(&act) => Stream::Machines,
            (_, Ending::Done) => Stream::Audit,
            (_, Ending::Refused | Ending::Failed) => Stream::Refusals,
        };
        self.append_entry(context, stream, Body::Act(Box::new(act)));
    }

    pub(in crate::state) fn note_acts(&mut self, context: Context<'_>, acts: &[Act]) -> Effect {
        for act in acts {
            self.append_act(context, act.clone());
        }
        Effect::Done
    }

    /// Records a proposal that was applied.
    pub(in crate::state) fn audit(&mut self, context: Context<'_>, command: &Command) {
        if !self.has_roles() {
            return;
        }
        if let Command::SetTimeBack { to } = command {
            // Leases and tokens have other times now, but nothing has happened to them.
            let detail = format!("set the time back from {} to {to}", context.at);
            return self.append_act(
                context,
                Act {
                    detail,
                    ..context.act("ordered", "cluster", "")
                },
            );
        }
        // What each row was before the proposal.
        let mut before = BTreeMap::new();
        for (key, row) in &self.undo {
            if !matches!(key, RowKey::Tail(..)) {
                before.entry(key).or_insert(row.as_ref());
            }
        }
        let mut acts = Vec::from_iter(self.act_of_command(context, command));
        let mut tenures = Vec::new();
        let is_rename = matches!(command, Command::RenameMachine(_));
        for (key, row) in before {
            match row {
                _ if is_rename && matches!(key, RowKey::Object(ObjectKind::Machine, _)) => {
                    acts.extend(self.act_of_rename(context, row));
                }
                Some(Row::Lease(old)) => tenures.extend(self.ended_tenure(&old.object)),
                _ => acts.extend(self.act_of_row(context, key, row)),
            }
        }
        acts.extend(
            self.changes
                .iter()
                .filter_map(|it| self.act_of_event(context, it.action, &it.subject)),
        );
        self.append_acts(context, command, acts);
        for tenure in tenures {
            self.append_entry(context, Stream::Leases, Body::LeasePeriod(tenure));
        }
    }

    fn append_acts(&mut self, context: Context<'_>, command: &Command, acts: Vec<Act>) {
        let is_fuller = self.schema() >= FULLER;
        let moved = self.changes.iter().filter_map(|it| match &it.subject {
            Subject::Run(run) => Some(run.machine),
            _ => None,
        });
        let moved = BTreeSet::from_iter(moved);
        // What a person does to one machine of a job is not a step of it.
        let may_be_step = matches!(command, Command::Job(_)) || context.origin.is_none();
        for mut act in acts {
            if reseals(command) {
                act.fields.clear();
                "its secrets are the same, and have a new key".clone_into(&mut act.detail);
            }
            if is_fuller && matches!(command, Command::SignOn { .. }) && act.kind == "token" {
                act.detail.push_str(Act::OF_SIGN_ON);
            }
            let is_in_job =
                |machine: Uuid| moved.contains(&machine) || self.open_run(machine).is_some();
            let is_step = match act.subject.as_deref() {
                Some(Subject::Run(_)) => true,
                Some(Subject::Install(it)) => may_be_step && is_in_job(it.machine),
                Some(Subject::Power(it)) => may_be_step && is_in_job(it.machine),
                _ => false,
            };
            match is_fuller && is_step {
                true => self.append_entry(context, Stream::Machines, Body::Act(Box::new(act))),
                false => self.append_act(context, act),
            }
        }
    }

    /// Records a pause that no command has asked for, with its reason.
    pub(in crate::state) fn audit_hold(&mut self, context: Context<'_>, job: u64) {
        if let Some(status) = self.jobs.statuses.get(&job).cloned() {
            let detail = status.why.clone();
            let act = about(context, "paused", &job.to_string(), Subject::Job(status));
            self.append_act(context, Act { detail, ..act });
        }
    }

    fn act_of_command(&self, context: Context<'_>, command: &Command) -> Option<Act> {
        Some(match command {
            Command::Found(_) => context.act("founded", "cluster", ""),
            Command::Refound(_) => context.act("restored", "cluster", ""),
            Command::AddKey(key) => context.act("created", "key", &key.id.to_string()),
            Command::DropKeys { below } => Act {
                detail: format!("all keys below {below}"),
                ..context.act("deleted", "key", "")
            },
            Command::ForgetSet { set } => context.act("deleted", "set", &set.to_string()),
            Command::AddJoinToken(it) => Act {
                detail: format!("valid until {}", it.expires_at),
                ..context.act("created", "join_token", "")
            },
            Command::RevokeJoinTokens => context.act("revoked", "join_token", ""),
            Command::Power(it) if **it == PowerCommand::Resume => {
                context.act("resumed", "cluster", "")
            }
            Command::Discovery(it) => match **it {
                DiscoveryCommand::Ignore { mac } => about(
                    context,
                    "ignored",
                    &mac.to_string(),
                    Subject::Discovered(mac),
                ),
                DiscoveryCommand::Forget { mac } => about(
                    context,
                    "deleted",
                    &mac.to_string(),
                    Subject::Discovered(mac),
                ),
                _ => return None,
            },
            Command::SignOn { token, .. } if self.schema() >= FULLER => {
                context.act("signed_on", "user", &token.user)
            }
            Command::Job(it) => return self.act_of_job_command(context, it),
            Command::ImportLeases { .. } => Act {
                detail: format!("{} changes", self.changes.len()),
                ..context.act("imported", "lease", "")
            },
            Command::EndLease { address } => {
                let labels = self
                    .lease(*address)
                    .and_then(|it| Target::lease(self, &it.object).labels.cloned());
                Act {
                    labels: labels.unwrap_or_default(),
                    ..context.act("deleted", "lease", &address.to_string())
                }
            }
            _ => return None,
        })
    }

    fn act_of_job_command(&self, context: Context<'_>, command: &JobCommand) -> Option<Act> {
        let (action, machine) = match command {
            JobCommand::Steer { job, how, machines } => {
                let names = machines
                    .iter()
                    .filter_map(|it| Some(self.run_of(*job, *it)?.name.as_str()));
                let subject = Subject::Job(self.job(*job)?.1.clone());
                return Some(Act {
                    detail: Vec::from_iter(names).join(", "),
                    ..about(context, how.done(), &job.to_string(), subject)
                });
            }
            JobCommand::Invite { machine, .. } => ("invited", machine),
            JobCommand::Enroll { machine, .. } => ("enrolled", machine),
            JobCommand::Dismiss { machine } => ("dismissed", machine),
            _ => return None,
        };
        let machine = self.machine_with_uuid(*machine)?;
        let mut act = context.act(action, "agent", &machine.name);
        // The proposal cannot say so: with this proof, its actor would have to be a user.
        if let (JobCommand::Enroll { .. }, Some(origin)) = (command, &mut act.origin)
            && self.schema() >= FULLER
        {
            origin.proof = Proof::Token;
        }
        Some(Act {
            labels: machine.labels.clone(),
            ..act
        })
    }

    fn act_of_event(&self, context: Context<'_>, action: Action, subject: &Subject) -> Option<Act> {
        match subject {
            Subject::Job(status) if action == Action::Deleted => Some(Act {
                detail: status.name.clone(),
                ..about(context, "deleted", &status.job.to_string(), subject.clone())
            }),
            Subject::Schema(to) => Some(Act {
                detail: format!("schema {to}"),
                ..context.act("finalized", "cluster", "")
            }),
            // Pauses are recorded with their commands or alerts.
            Subject::Job(status) if matches!(status.phase, JobPhase::Done | JobPhase::Failed) => {
                Some(Act {
                    detail: format!("{} {}", status.name, status.why)
                        .trim_end()
                        .to_owned(),
                    ..about(
                        context,
                        &status.phase.to_string(),
                        &status.job.to_string(),
                        subject.clone(),
                    )
                })
            }
            Subject::Run(it)
                if it.phase.is_stuck()
                    || matches!(it.phase, RunPhase::Done | RunPhase::Dropped) =>
            {
                let ((job, _), run) = self.job(it.job).zip(self.run_of(it.job, it.machine))?;
                let detail = format!("job {}, {}: {}", job.id, job.work(it.step)?, run.message());
                Some(Act {
                    detail: detail.trim_end_matches(": ").to_owned(),
                    ..self.act_on_machine(
                        context,
                        &it.phase.to_string(),
                        it.machine,
                        subject.clone(),
                    )?
                })
            }
            Subject::Alert(alert) => match alert.trouble {
                AlertKind::InstallFailed { machine, .. }
                | AlertKind::BootStalled { machine, .. }
                | AlertKind::JobPaused { machine, .. }
                | AlertKind::WrongHost { machine, .. }
                | AlertKind::ClaimExpiring { machine, .. }
                | AlertKind::HardwareFault { machine, .. }
                | AlertKind::PowerFailed { machine, .. } => {
                    self.act_on_machine(context, alert.trouble.label(), machine, subject.clone())
                }
                _ => Some(about(context, alert.trouble.label(), "", subject.clone())),
            },
            _ => None,
        }
    }

    fn act_of_row(&self, context: Context<'_>, key: &RowKey, before: Option<&Row>) -> Option<Act> {
        match (key, before) {
            (RowKey::Object(kind, key), Some(Row::Object(old))) => {
                self.act_on_object(context, *kind, key, Some(old))
            }
            (RowKey::Object(kind, key), _) => self.act_on_object(context, *kind, key, None),
            (RowKey::Member(id), before) => {
                let (action, member) = match (before, self.member(*id)) {
                    (Some(Row::Member(old)), None) => ("deleted", &old.object),
                    (Some(Row::Member(old)), Some(new)) if old.object != *new => ("updated", new),
                    (None, Some(new)) => ("created", new),
                    _ => return None,
                };
                let detail = format!("version {} at {}", member.version, member.address);
                Some(Act {
                    detail,
                    ..about(
                        context,
                        action,
                        &member.name,
                        Subject::Member(member.clone()),
                    )
                })
            }
            (RowKey::Token(hash), before) => match (before, self.tokens.get(hash)) {
                (None, Some(new)) if new.session.is_some() => on_token(context, "signed_on", new),
                (None, Some(new)) => on_token(context, "created", new),
                (Some(Row::Token(old)), None) if old.expires_at > context.at => {
                    on_token(context, "revoked", old)
                }
                _ => None,
            },
            (RowKey::Install(machine), before) => {
                let new: &Install = self.installs.get(machine)?;
                let action = match new.phase {
                    _ if matches!(before, Some(Row::Install(old)) if (old.order, old.phase) == (new.order, new.phase)) =>
                    {
                        return None;
                    }
                    InstallPhase::Armed => "ordered",
                    InstallPhase::Open => "started",
                    InstallPhase::Installed => "installed",
                    InstallPhase::Failed => "failed",
                    InstallPhase::Cancelled => "cancelled",
                    InstallPhase::Unconfirmed => "unconfirmed",
                };
                let act =
                    self.act_on_machine(context, action, *machine, Subject::Install(new.clone()))?;
                Some(Act {
                    detail: format!("bootenv {}", new.bootenv),
                    ..act
                })
            }
            (RowKey::Job(id), None) => {
                let (job, status) = self.job(*id)?;
                let names = Vec::from_iter(self.runs(*id).map(|it| it.name.as_str()));
                let detail = format!("{} on {}", job.name, names.join(", "));
                Some(Act {
                    detail,
                    params: self.recorded_params(job),
                    ..about(
                        context,
                        "ordered",
                        &id.to_string(),
                        Subject::Job(status.clone()),
                    )
                })
            }
            (RowKey::Power(machine), before) => self.act_on_power(context, *machine, before),
            (RowKey::Pooled(machine), before) => self.act_on_pooled(context, *machine, before),
            (RowKey::Lock(machine), before) => {
                let (action, lock) = match (before, self.locks.get(machine)) {
                    (_, Some(new)) => ("created", new),
                    (Some(Row::Lock(old)), None) => ("deleted", old),
                    _ => return None,
                };
                let act = self.act_on_machine(
                    context,
                    action,
                    *machine,
                    Subject::Lock((**lock).clone()),
                )?;
                Some(Act {
                    detail: lock.reason.clone(),
                    ..act
                })
            }
            _ => None,
        }
    }

    fn recorded_params(&self, job: &Job) -> BTreeMap<String, Value> {
        if self.schema() < FULLER {
            return BTreeMap::new();
        }
        let mut params = job.params.clone();
        let secure = job.params.keys().filter(|it| self.is_secure(it));
        for name in job.sealed.keys().chain(secure) {
            params.insert(name.clone(), crate::HIDDEN.into());
        }
        // A task that came with its order has no history of its own. No param can be declared with this name, so
        // nobody can make a secret of it.
        for task in job.tasks.values().filter(|_| job.is_inline) {
            let line = task.description.as_ref().unwrap_or(&task.script);
            params.insert("command line".to_owned(), line.as_str().into());
        }
        params
    }

    /// An order is recorded when it is given and when it ends.
    fn act_on_power(
        &self,
        context: Context<'_>,
        machine: Uuid,
        before: Option<&Row>,
    ) -> Option<Act> {
        let power = self.power(machine)?;
        let order = power.order.as_ref()?;
        if let Some(Row::Power(old)) = before
            && old
                .order
                .as_ref()
                .is_some_and(|it| (it.order, &it.ended) == (order.order, &order.ended))
        {
            return None;
        }
        let (action, detail) = match &order.ended {
            None => ("ordered".to_owned(), order.summary()),
            Some(ended) => (
                order.phase.to_string(),
                format!("{}: {}", order.action, ended.why),
            ),
        };
        let act = self.act_on_machine(
            context,
            &action,
            machine,
            Subject::Power(Box::new(power.clone())),
        )?;
        Some(Act { detail, ..act })
    }

    fn act_on_pooled(
        &self,
        context: Context<'_>,
        machine: Uuid,
        before: Option<&Row>,
    ) -> Option<Act> {
        let old: Option<&Pooled> = match before {
            Some(Row::Pooled(old)) => Some(old.as_ref()),
            _ => None,
        };
        let new = self.pooled(machine);
        let action = pool_action(old, new)?;
        let pooled = new.or(old)?;
        let mut detail = format!("pool {}", pooled.pool);
        if let Some(holder) = pooled.holder.as_ref().or_else(|| old?.holder.as_ref()) {
            detail = format!("{detail}, holder {holder}");
        }
        if !pooled.why.is_empty() {
            detail = format!("{detail}: {}", pooled.why);
        }
        let subject = Subject::Pooled(Box::new(pooled.clone()));
        let act = self.act_on_machine(context, action, machine, subject)?;
        Some(Act { detail, ..act })
    }

    /// A rename deletes one row and creates another. It gets one entry, which comes from the deleted row.
    fn act_of_rename(&self, context: Context<'_>, before: Option<&Row>) -> Option<Act> {
        let Row::Object(record) = before? else {
            return None;
        };
        let old = Machine::of(&record.object)?;
        let new = self.machine_with_uuid(old.uuid)?;
        Some(Act {
            fields: vec!["name".to_owned()],
            detail: format!("renamed from {}", old.name),
            ..self.act_on_object(context, ObjectKind::Machine, &new.name, Some(record))?
        })
    }

    fn act_on_object(
        &self,
        context: Context<'_>,
        kind: ObjectKind,
        key: &str,
        old: Option<&Record<Object>>,
    ) -> Option<Act> {
        let (action, subject, before) = match (old, self.object(kind, key).map(|it| &**it)) {
            (None, Some(new)) => ("created", new, None),
            (Some(old), Some(new)) if old.object != new.object => ("updated", new, Some(old)),
            (Some(old), None) => ("deleted", old, None),
            _ => return None,
        };
        let public = |record: &Record<Object>| {
            self.version_without_secrets(record.object.clone(), record.revision)
        };
        Some(Act {
            labels: Target::object(self, &subject.object)
                .labels
                .cloned()
                .unwrap_or_default(),
            fields: before
                .map(|it| it.object.changed_fields(&subject.object))
                .unwrap_or_default(),
            before: before.map(public).map(Box::new),
            before_revision: old.map(|record| record.revision),
            ..about(context, action, key, Subject::Object(public(subject)))
        })
    }

    /// Whether the value that a revision gave to a param is a secret: the param is secure, or was so at any time since.
    pub fn is_secret_since(&self, param: &str, written: Revision) -> bool {
        let end = self.journal.former_secrets.get(param);
        self.is_secure(param) || end.is_some_and(|end| written < *end)
    }

    /// The version of an object that a revision wrote, without its secrets.
    pub fn version_without_secrets(&self, mut object: Object, written: Revision) -> Object {
        let is_secret = |name: &str| self.is_secret_since(name, written);
        for param in object.declared_params_mut() {
            if let Some(default) = param.default.as_mut().filter(|_| is_secret(&param.name)) {
                *default = crate::HIDDEN.into();
            }
        }
        object.without_secrets(is_secret)
    }

    pub(in crate::state) fn act_on_machine(
        &self,
        context: Context<'_>,
        action: &str,
        machine: Uuid,
        subject: Subject,
    ) -> Option<Act> {
        let machine = self.machine_with_uuid(machine)?;
        Some(Act {
            labels: machine.labels.clone(),
            ..about(context, action, &machine.name, subject)
        })
    }

    /// The tenure of a lease that was bound before the proposal, if the proposal has ended it.
    fn ended_tenure(&self, old: &Lease) -> Option<LeasePeriod> {
        let new = self.lease(old.address).map(|record| &record.object);
        let goes_on = new.is_some_and(|new| {
            new.state == LeaseState::Bound
                && (new.bound_at, &new.client) == (old.bound_at, &old.client)
        });
        (old.state == LeaseState::Bound && !goes_on).then(|| LeasePeriod {
            to: old.expires_at.min(self.time()),
            ended: new
                .map(|it| it.state)
                .filter(|it| *it != LeaseState::Bound)
                .unwrap_or(LeaseState::Expired),
            ..self.tenure(old)
        })
    }

    /// A lease as a tenure that lasts until its committed end.
    pub fn tenure(&self, lease: &Lease) -> LeasePeriod {
        LeasePeriod {
            address: lease.address,
            subnet: lease.subnet.clone(),
            client: lease.client.clone(),
            mac: lease.mac,
            hostname: lease.hostname.clone(),
            machine: lease
                .mac
                .and_then(|mac| self.machines_by_mac.get(&mac))
                .cloned(),
            from: lease.bound_at,
            to: lease.expires_at,
            ended: lease.state,
        }
    }
}

/// What has happened to a machine in a pool. None if it is not worth an entry.
fn pool_action(old: Option<&Pooled>, new: Option<&Pooled>) -> Option<&'static str> {
    let Some(new) = new else {
        return Some("withdrawn");
    };
    let Some(old) = old else {
        return Some("offered");
    };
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

/// Whether a machine has fetched secrets.
fn is_fetch(act: &Act) -> bool {
    act.kind == "secret" && act.actor.0.starts_with("machine:")
}

fn reseals(command: &Command) -> bool {
    match command {
        Command::Many(all) => all
            .iter()
            .all(|it| matches!(it, Command::Expect { .. }) || reseals(it)),
        one => matches!(
            one,
            Command::Put {
                mode: PutMode::Reseal,
                ..
            }
        ),
    }
}

fn about(context: Context<'_>, action: &str, key: &str, subject: Subject) -> Act {
    let act = context.act(action, subject.kind(), key);
    Act {
        subject: Some(Box::new(subject)),
        ..act
    }
}

fn on_token(context: Context<'_>, action: &str, token: &Token) -> Option<Act> {
    let name = token
        .name
        .as_ref()
        .map(|name| format!(" ({name})"))
        .unwrap_or_default();
    let roles = token
        .roles
        .as_ref()
        .map(|roles| format!(", roles [{}]", roles.join(", ")))
        .unwrap_or_default();
    let detail = format!(
        "token {}{name}{roles}, valid until {}",
        token.id(),
        token.expires_at
    );
    token.parent.is_none().then(|| Act {
        detail,
        ..context.act(action, "token", &token.user)
    })
}
