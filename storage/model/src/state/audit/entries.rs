//! Writes into the journal what a proposal has changed. This happens in the same step as the change, and follows from
//! the rows that it wrote, so no command can forget it.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::transitions::RowsBefore;
use crate::access::AccessTarget;
use crate::command::KeyCommand;
use crate::command::{DiscoveryCommand, JobCommand, PowerCommand, PutMode};
use crate::event::{ChangeAction, Subject};
use crate::journal::{Act, ActEnding, Body, LeasePeriod, Proof, Stream};
use crate::state::NetworkSource;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Command, Effect, JobPhase, Lease, LeaseState, Object, ObjectKind, Revision, RunChange, RunPhase,
};

impl Context<'_> {
    pub fn act(&self, action: &str, kind: &str, key: &str) -> Act {
        Act::new(self.actor.clone(), self.origin.cloned(), action, kind, key)
    }
}

fn act_on_keys(context: Context<'_>, command: &KeyCommand) -> Act {
    let on_ca = |detail: String| Act {
        detail,
        ..context.act("updated", "cluster", "")
    };
    match command {
        KeyCommand::ReplaceKeyring { keyring, .. } => {
            let newest = keyring.last().map_or(0, |key| key.id);
            Act {
                detail: "with a new keyring".to_owned(),
                ..context.act("created", "key", &newest.to_string())
            }
        }
        KeyCommand::BeginCaRotation { pem, .. } => on_ca(format!(
            "trusts the new CA {} too",
            crate::Sha256::of(pem.as_bytes())
        )),
        KeyCommand::FinishCaRotation { ca_sha256 } => {
            on_ca(format!("trusts only the new CA {ca_sha256}"))
        }
        KeyCommand::CancelCaRotation => on_ca("has cancelled the rotation of its CA".to_owned()),
        KeyCommand::NoteBackup { .. } => {
            on_ca("has its first backup since the rotation".to_owned())
        }
    }
}

impl State {
    pub(in crate::state) fn append_act(&mut self, context: Context<'_>, act: Act) {
        let stream = match (&act.subject, act.outcome) {
            (Some(subject), _) if matches!(**subject, Subject::Alert(_)) => Stream::Alerts,
            (_, ActEnding::Done) if is_fetch(&act) => Stream::Machines,
            (_, ActEnding::Done) => Stream::Audit,
            (_, ActEnding::Refused | ActEnding::Failed) => Stream::Refusals,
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
        // The journal begins with the founding.
        if self.cluster.is_none() {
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
        let mut before = RowsBefore::new();
        for (key, row) in &self.undo {
            if !matches!(key, RowKey::Tail(..)) {
                before.entry(key).or_insert(row.as_ref());
            }
        }
        let unmarked = before.values().filter_map(|row| match row {
            Some(StateRow::TenantNetwork(source)) => Some(source.clone()),
            _ => None,
        });
        let unmarked = BTreeSet::from_iter(unmarked);
        let of_command = self.act_of_command(context, command);
        let of_changes = self.acts_of_transitions(context, &before, of_command.as_ref());
        let mut acts = Vec::from_iter(of_command);
        let mut tenures = Vec::new();
        let is_rename = matches!(command, Command::RenameMachine(_));
        for (key, row) in before {
            match row {
                _ if is_rename && matches!(key, RowKey::Object(ObjectKind::Machine, _)) => {
                    acts.extend(self.act_of_rename(context, row));
                }
                Some(StateRow::Lease(old)) => tenures.extend(self.ended_tenure(&old.object)),
                _ => acts.extend(self.act_of_row(context, key, row)),
            }
        }
        acts.extend(of_changes);
        self.note_tenant_networks(&mut acts, &unmarked);
        self.append_acts(context, command, acts);
        for tenure in tenures {
            self.append_entry(context, Stream::Leases, Body::LeasePeriod(tenure));
        }
    }

    /// A revert or an undelete reads this, so that the addresses stay a tenant's.
    fn note_tenant_networks(&self, acts: &mut [Act], unmarked: &BTreeSet<NetworkSource>) {
        for act in acts {
            if let Some(Subject::Object(object)) = act.subject.as_deref() {
                act.tenant_network = self.has_tenant_network(object, unmarked);
            }
        }
    }

    fn append_acts(&mut self, context: Context<'_>, command: &Command, acts: Vec<Act>) {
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
            if matches!(command, Command::SignOn { .. }) && act.kind == "token" {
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
            match is_step {
                true => self.append_entry(context, Stream::Machines, Body::Act(Box::new(act))),
                false => self.append_act(context, act),
            }
        }
    }

    fn act_of_command(&self, context: Context<'_>, command: &Command) -> Option<Act> {
        Some(match command {
            Command::Found(_) => context.act("founded", "cluster", ""),
            Command::Refound(_) => context.act("restored", "cluster", ""),
            Command::Keys(command) => act_on_keys(context, command),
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
            Command::ConfirmNodeOff { node } => Act {
                detail: format!("confirm that the removed node {node} is off"),
                ..context.act("ordered", "cluster", "")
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
                DiscoveryCommand::ForgetMarks { ref selection, .. } => Act {
                    detail: selection
                        .removed_by
                        .as_ref()
                        .map(|user| format!("those removed by {user}"))
                        .unwrap_or_default(),
                    ..context.act("deleted", "marks", &selection.machine)
                },
                _ => return None,
            },
            Command::SignOn { token, .. } => context.act("signed_on", "user", &token.user),
            Command::Job(it) => return self.act_of_job_command(context, it),
            Command::ImportLeases { .. } => Act {
                detail: format!("{} changes", self.changes.len()),
                ..context.act("imported", "lease", "")
            },
            Command::EndLease { address } => {
                let labels = self
                    .lease(*address)
                    .and_then(|it| AccessTarget::lease(self, &it.object).labels.cloned());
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
        if let (JobCommand::Enroll { .. }, Some(origin)) = (command, &mut act.origin) {
            origin.proof = Proof::Token;
        }
        Some(Act {
            labels: machine.labels.clone(),
            ..act
        })
    }

    pub(super) fn act_of_event(
        &self,
        context: Context<'_>,
        action: ChangeAction,
        subject: &Subject,
    ) -> Option<Act> {
        match subject {
            Subject::Job(status) if action == ChangeAction::Deleted => Some(Act {
                detail: status.name.clone(),
                ..about(context, "deleted", &status.job.to_string(), subject.clone())
            }),
            Subject::Schema(to) => Some(Act {
                detail: format!("schema {to}"),
                ..context.act("finalized", "cluster", "")
            }),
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
            Subject::Run(change) => self.act_of_run(context, change),
            Subject::Alert(alert) => {
                let (label, subject) = (alert.trouble.label(), subject.clone());
                match alert.trouble.machine() {
                    Some(machine) => self.act_on_machine(context, label, machine, subject),
                    None => Some(about(context, label, "", subject)),
                }
            }
            _ => None,
        }
    }

    /// A machine of a job gets an entry when it leaves the job or needs a person.
    fn act_of_run(&self, context: Context<'_>, change: &RunChange) -> Option<Act> {
        let (job, _) = self.job(change.job)?;
        let result = match change.phase {
            RunPhase::Done | RunPhase::Dropped | RunPhase::Failed | RunPhase::Interrupted => {
                self.run_of(change.job, change.machine)?.last_result()
            }
            // Its last result is about an earlier step.
            RunPhase::Asking | RunPhase::Cancelled => None,
            _ => return None,
        };
        let message = result.map_or("", |result| &result.message);
        let detail = format!("job {}, {}: {message}", job.id, job.work(change.step)?);
        let subject = Subject::Run(RunChange {
            lapse: result.and_then(|result| result.lapse.clone()),
            ..change.clone()
        });
        let action = change.phase.to_string();
        Some(Act {
            detail: detail.trim_end_matches(": ").to_owned(),
            ..self.act_on_machine(context, &action, change.machine, subject)?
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
            subnet: lease.subnet.to_string(),
            client: lease.client.clone(),
            mac: lease.mac,
            hostname: lease.hostname.as_deref().map(str::to_owned),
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

pub(super) fn about(context: Context<'_>, action: &str, key: &str, subject: Subject) -> Act {
    let act = context.act(action, subject.kind(), key);
    Act {
        subject: Some(Box::new(subject)),
        ..act
    }
}
