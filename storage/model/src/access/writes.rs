//! Which permissions a write needs. Every way in ends in a command, so every way gets the same answer here.

mod accounts;
mod claims;
mod jobs;
mod lifecycle;
mod objects;
mod rename;
mod tenant_isolation;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::dependents::Dependents;
use super::{AccessTarget, Permissions, Scope, TargetPart, Verb};
use crate::command::{DiscoveryCommand, PowerCommand, PutMode};
use crate::{BmcChange, Command, Mac, Machine, Object, ObjectKind, Reference, State};

/// Why something is not allowed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Denied {
    /// The user may not read the thing, and is told that it does not exist.
    #[error("{kind} `{key}` does not exist")]
    Hidden {
        /// The word for its kind.
        kind: &'static str,
        /// Its key.
        key: String,
    },
    /// A permission is missing.
    #[error("{why}")]
    Forbidden {
        /// What was tried.
        verb: Verb,
        /// On which kind.
        scope: Scope,
        /// On which thing. Empty if on no single one.
        key: String,
        /// The reason, for the user.
        why: String,
    },
}

impl Denied {
    /// A refusal for this reason.
    pub fn because(verb: Verb, target: &AccessTarget<'_>, why: impl Into<String>) -> Self {
        let key = match &target.key {
            TargetPart::One(key) => key.to_string(),
            TargetPart::All | TargetPart::Any => String::new(),
        };
        Self::Forbidden {
            verb,
            scope: target.scope,
            key,
            why: why.into(),
        }
    }
}

impl Permissions {
    /// As [`Permissions::may`], with the reason for the user.
    pub fn require(&self, verb: Verb, target: &AccessTarget<'_>) -> Result<(), Denied> {
        if self.may(verb, target) {
            Ok(())
        } else {
            Err(self.lacks(verb, target))
        }
    }

    /// As [`Permissions::may_by_rule`], with the reason for the user.
    fn require_by_rule(&self, verb: Verb, target: &AccessTarget<'_>) -> Result<(), Denied> {
        match self.may_by_rule(verb, target) {
            true => Ok(()),
            false => Err(self.lacks(verb, target)),
        }
    }

    /// Decides about a write.
    pub fn check(&self, state: &State, command: &Command) -> Result<(), Denied> {
        Check::unless_administrator(self, state, |mut check| {
            check.created = created_by(state, command);
            let nics = check.created.values().flat_map(|it| &it.macs);
            check.new_nics = nics.copied().collect();
            check.command(command)
        })
    }

    fn lacks(&self, verb: Verb, target: &AccessTarget<'_>) -> Denied {
        if let Some(why) = self.holder_obstacle(target) {
            return Denied::because(verb, target, why);
        }
        let token = if self.is_narrowed() {
            "this token of "
        } else {
            ""
        };
        let why = format!(
            "{token}user `{}` lacks the permission `{verb}` on {target}; ask an administrator for a role that has it",
            self.user()
        );
        Denied::because(verb, target, why)
    }
}

/// The check of one write by somebody who is no administrator. All parts are compared with the state before it.
struct Check<'a> {
    permissions: &'a Permissions,
    state: &'a State,
    dependents: OnceCell<Dependents<'a>>,
    /// The machines that the write creates. Its other parts may name them.
    created: BTreeMap<Uuid, &'a Machine>,
    /// The MACs of these machines.
    new_nics: BTreeSet<Mac>,
}

impl<'a> Check<'a> {
    fn unless_administrator(
        permissions: &'a Permissions,
        state: &'a State,
        check: impl FnOnce(Self) -> Result<(), Denied>,
    ) -> Result<(), Denied> {
        match permissions.is_administrator() {
            true => Ok(()),
            false => check(Self {
                permissions,
                state,
                dependents: OnceCell::new(),
                created: BTreeMap::new(),
                new_nics: BTreeSet::new(),
            }),
        }
    }

    fn command(&self, command: &Command) -> Result<(), Denied> {
        let (permissions, state) = (self.permissions, self.state);
        match command {
            Command::Many(commands) => commands.iter().try_for_each(|it| self.command(it)),
            Command::Put {
                mode: PutMode::Reseal,
                ..
            } => permissions.require(Verb::Admin, &AccessTarget::all(Scope::Cluster)),
            Command::Put { object, mode } => self.put(object, *mode),
            Command::Apply { object, .. } => {
                self.put(&state.merged(object, permissions.user()), PutMode::Apply)?;
                // The cluster remembers the fields, and the next apply may take any of them back.
                permissions.require(Verb::Write, &self.target(object))
            }
            Command::Delete { kind, key } | Command::Prune { kind, key, .. } => {
                self.delete(*kind, key)
            }
            Command::LeaveSet { kind, key, .. } => self.stored(Verb::Write, *kind, key).map(drop),
            Command::ForgetSet { set } => {
                let mut members = state.all_applied().filter(|it| it.set == *set);
                if members.all(|it| self.stored(Verb::Write, it.kind, &it.key).is_ok()) {
                    return Ok(());
                }
                let why = format!(
                    "to forget set `{set}` you need the permission `write` on all of its objects"
                );
                Err(Denied::because(
                    Verb::Write,
                    &AccessTarget::any(ObjectKind::Settings),
                    why,
                ))
            }
            Command::Expect { kind, key, .. } => match state.object(*kind, key) {
                Some(record) if !permissions.sees(&AccessTarget::object(state, &record.object)) => {
                    Err(permissions.lacks(Verb::Write, &AccessTarget::named(*kind, key)))
                }
                _ => Ok(()),
            },
            Command::ExpectLock { machine, .. } => self.machine(*machine).map(drop),
            Command::ImportLeases { .. } => {
                permissions.require(Verb::Write, &AccessTarget::all(Scope::Leases))
            }
            Command::EndLease { address } => {
                permissions.require(Verb::Delete, &AccessTarget::any(Scope::Leases))?;
                let lease = state
                    .lease(*address)
                    .map(|it| AccessTarget::lease(state, &it.object));
                let lease = lease.unwrap_or_else(|| AccessTarget::all(Scope::Leases));
                match permissions.sees(&lease) {
                    true => permissions.require(Verb::Delete, &lease),
                    false => Err(Denied::Hidden {
                        kind: "lease",
                        key: address.to_string(),
                    }),
                }
            }
            Command::OrderInstall {
                machine, bootenv, ..
            } => {
                permissions.require(
                    Verb::Install,
                    &AccessTarget::machine(self.machine(*machine)?),
                )?;
                Reference::to_bootenv(bootenv, true).map_or(Ok(()), |it| self.names(&it))
            }
            Command::CancelInstall { machine } => permissions.require(
                Verb::Install,
                &AccessTarget::machine(self.machine(*machine)?),
            ),
            Command::LockMachine { machine, .. } | Command::UnlockMachine { machine } => {
                permissions.require(
                    Verb::Write,
                    &AccessTarget::machine(self.machine(*machine)?).field("locked"),
                )
            }
            Command::LabelMachine {
                machine,
                set,
                remove,
            } => {
                let mut machine = self.machine(*machine)?.clone();
                // Also those that stay as they are, or the answer would tell their values.
                for name in set.keys().chain(remove) {
                    permissions.require(
                        Verb::Write,
                        &AccessTarget::machine(&machine).field(format!("labels.{name}")),
                    )?;
                }
                machine.labels.retain(|name, _| !remove.contains(name));
                machine.labels.extend(set.clone());
                self.put(&Object::Machine(machine), PutMode::Replace)
            }
            Command::RenameMachine(rename) => self.rename(rename),
            Command::Power(command) => match **command {
                PowerCommand::Change {
                    machine,
                    ref change,
                    ..
                } => {
                    permissions.require(
                        Verb::of_action(change.action()),
                        &AccessTarget::machine(self.machine(machine)?),
                    )?;
                    match change {
                        BmcChange::Firmware(update) => {
                            self.names(&Reference::needed(ObjectKind::Artifact, &update.artifact))
                        }
                        BmcChange::Raid(raid) if raid.may_erase => permissions.require_by_rule(
                            Verb::Install,
                            &AccessTarget::machine(self.machine(machine)?),
                        ),
                        _ => Ok(()),
                    }
                }
                PowerCommand::ConfirmFlashEnded { machine } => permissions.require(
                    Verb::Firmware,
                    &AccessTarget::machine(self.machine(machine)?),
                ),
                PowerCommand::Forget { machine } => permissions
                    .require_by_rule(Verb::Power, &AccessTarget::machine(self.machine(machine)?)),
                PowerCommand::Order { machine, .. } | PowerCommand::Cancel { machine } => {
                    permissions.require(Verb::Power, &AccessTarget::machine(self.machine(machine)?))
                }
                _ => permissions.require(Verb::Admin, &AccessTarget::all(Scope::Cluster)),
            },
            // It could become any machine.
            Command::Discovery(command)
                if matches!(
                    **command,
                    DiscoveryCommand::Ignore { .. } | DiscoveryCommand::Forget { .. }
                ) =>
            {
                permissions.require(Verb::Write, &AccessTarget::all(Scope::MACHINES))
            }
            Command::Job(command) => self.job(command),
            Command::Claim(command) => self.claim(command),
            Command::Lifecycle(command) => self.lifecycle(command),
            Command::AddToken(token) => self.add_token(token),
            Command::RevokeTokens { user } => self.manage_tokens(user),
            Command::RevokeToken { hash } if permissions.token == Some(*hash) => Ok(()),
            Command::RevokeToken { hash } => {
                let token = state.tokens().find(|it| it.hash == *hash);
                self.manage_tokens(token.map_or("", |it| &it.user))
            }
            // Commands about members and keys, and those that only nodes write. A new command is among them until it
            // is listed above.
            _ => permissions.require(Verb::Admin, &AccessTarget::all(Scope::Cluster)),
        }
    }

    /// A stored object to which the verb may be done. None if it does not exist and the user may know that.
    fn stored(
        &self,
        verb: Verb,
        kind: ObjectKind,
        key: &str,
    ) -> Result<Option<&'a Object>, Denied> {
        self.permissions.require(verb, &AccessTarget::any(kind))?;
        let object = self.state.object(kind, key).map(|record| &record.object);
        let target = object.map_or_else(
            || AccessTarget::named(kind, key),
            |it| AccessTarget::object(self.state, it),
        );
        if !self.permissions.sees(&target) {
            return Err(hidden(kind, key));
        }
        self.permissions.require(verb, &target).map(|()| object)
    }

    /// A machine that the user sees.
    fn machine(&self, uuid: Uuid) -> Result<&'a Machine, Denied> {
        let machine = self
            .known_machine(uuid)
            .filter(|it| self.permissions.sees(&AccessTarget::machine(it)));
        machine.ok_or_else(|| hidden(ObjectKind::Machine, &uuid.to_string()))
    }

    /// A machine that is stored, or that the write creates.
    fn known_machine(&self, uuid: Uuid) -> Option<&'a Machine> {
        let stored = self.state.machine_with_uuid(uuid);
        stored.or_else(|| self.created.get(&uuid).copied())
    }

    /// An object that is written. A reservation has the labels of its machine, also of a new one.
    fn target<'t>(&'t self, object: &'t Object) -> AccessTarget<'t> {
        let target = AccessTarget::object(self.state, object);
        match object {
            Object::Reservation(reservation) => {
                let machine = reservation.machine.and_then(|it| self.known_machine(it));
                target.labelled(machine.map(|it| &it.labels))
            }
            _ => target,
        }
    }
}

/// The new machines in a bundle. It is applied as a whole, and only if each of them may be created.
fn created_by<'a>(state: &State, command: &'a Command) -> BTreeMap<Uuid, &'a Machine> {
    let mut created = BTreeMap::new();
    let Command::Many(commands) = command else {
        return created;
    };
    for part in commands {
        if let Command::Put { object, .. } | Command::Apply { object, .. } = part
            && let Object::Machine(machine) = object
            && !machine.uuid.is_nil()
            && state.get::<Machine>(&machine.name).is_none()
        {
            created.insert(machine.uuid, machine);
        }
    }
    created
}

fn hidden(kind: ObjectKind, key: &str) -> Denied {
    Denied::Hidden {
        kind: kind.singular(),
        key: key.to_owned(),
    }
}
