//! Who may do what. Users have no roles yet, so there is one rule: only the administrator manages users,
//! members of the cluster, keys and backups. Every user may do everything else.
//!
//! The rule is checked twice: first for each request, by its line in the table of routes, and then for
//! each command that a user proposes, so that no route gets around the first check.

use muster_storage::command::PutMode;
use muster_storage::model::{Object, ObjectKind, Settings};
use muster_storage::{Actor, Command, State};

use crate::problem::Problem;

/// The administrator. Root is this user on the socket of a node.
pub const ADMIN: &str = "admin";

/// Who may make a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// Every user.
    Everyone,
    /// The user that the path names, and the administrator.
    Owner,
    /// The administrator.
    Admin,
}

/// Decides about a request; `owner` is the user that its path names, if it names one.
///
/// # Errors
/// When this actor may not make it.
pub fn check(actor: &Actor, who: Who, owner: Option<&str>) -> Result<(), Problem> {
    let own = || owner == Some(actor.0.as_str());
    match who {
        Who::Everyone => Ok(()),
        _ if actor.0 == ADMIN => Ok(()),
        Who::Owner if own() => Ok(()),
        Who::Owner => Err(refused(
            actor,
            "may only change its own password and tokens",
        )),
        Who::Admin => Err(refused(
            actor,
            "may not manage users, nodes, keys or backups",
        )),
    }
}

/// Decides about a write.
///
/// # Errors
/// When this actor may not write some part of it.
pub fn check_command(state: &State, actor: &Actor, command: &Command) -> Result<(), Problem> {
    let who = |who, owner: Option<&str>| check(actor, who, owner);
    match command {
        Command::Many(commands) => commands
            .iter()
            .try_for_each(|command| check_command(state, actor, command)),
        Command::Put { object, mode } => check_object(state, actor, object, *mode),
        // A site's file may list its users. One that is unchanged is not a write.
        Command::Apply {
            object: Object::User(user),
            ..
        } if state.user(&user.name) == Some(user) => Ok(()),
        Command::Apply { object, .. } => check_object(state, actor, object, PutMode::Apply),
        Command::Delete { kind, .. } | Command::Prune { kind, .. } => match kind {
            ObjectKind::User => who(Who::Admin, None),
            // Without settings the built-in ones apply.
            ObjectKind::Settings => {
                let object = Object::Settings(Settings::default());
                check_object(state, actor, &object, PutMode::Apply)
            }
            _ => Ok(()),
        },
        Command::AddToken(token) => who(Who::Owner, Some(&token.user)),
        Command::RevokeTokens { user } => who(Who::Owner, Some(user)),
        Command::Expect { .. }
        | Command::ExpectLock { .. }
        | Command::LeaveSet { .. }
        | Command::ForgetSet { .. }
        | Command::EndLease { .. }
        | Command::OrderInstall { .. }
        | Command::CancelInstall { .. }
        | Command::LockMachine { .. }
        | Command::UnlockMachine { .. }
        | Command::LabelMachine { .. } => Ok(()),
        // Commands about members, keys and join tokens, and those that only nodes write. A new command is
        // only for the administrator until it is listed above.
        _ => who(Who::Admin, None),
    }
}

fn check_object(
    state: &State,
    actor: &Actor,
    object: &Object,
    mode: PutMode,
) -> Result<(), Problem> {
    let inside = |context: &str| {
        let decided = check(actor, Who::Admin, None);
        decided.map_err(|problem| problem.inside(context))
    };
    match object {
        // Users change only their own password. A deleted user cannot create itself again.
        Object::User(user) if mode == PutMode::Replace => {
            let mut known = state.user(&user.name).cloned().unwrap_or_default();
            known.name.clone_from(&user.name);
            known.password_hash.clone_from(&user.password_hash);
            let is_password_only = known == *user;
            let owner = Some(user.name.as_str()).filter(|_| is_password_only);
            check(actor, Who::Owner, owner)
        }
        Object::User(user) => inside(&format!("user `{}`", user.name)),
        // It would raise the schema, as `muster cluster finalize` does.
        Object::Settings(new)
            if new.finalize_after_secs != state.settings().finalize_after_secs =>
        {
            inside("finalize_after_secs")
        }
        Object::Settings(new) if new.browser_origins != state.settings().browser_origins => {
            inside("browser_origins")
        }
        _ => Ok(()),
    }
}

fn refused(actor: &Actor, may: &str) -> Problem {
    let detail = format!(
        "user `{}` {may}; do this as user `{ADMIN}`, or as root on a node",
        actor.0
    );
    Problem::new("forbidden", detail)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use std::collections::BTreeMap;

    use muster_storage::model::{Revision, Sha256, Template, Timestamp, Token, User};

    use super::*;

    fn put(object: Object, mode: PutMode) -> Command {
        Command::Put { object, mode }
    }

    fn user(name: &str) -> Object {
        Object::User(User {
            name: name.to_owned(),
            password_hash: String::new(),
            ..User::default()
        })
    }

    #[test]
    fn commands_are_decided_like_requests() {
        let state = State::default();
        let token = |user: &str| {
            Command::AddToken(Token {
                hash: Sha256([0; 32]),
                user: user.to_owned(),
                expires_at: Timestamp(0),
            })
        };
        let template = Object::Template(Template {
            name: "t".to_owned(),
            contents: String::new(),
            ..Template::default()
        });
        let settings = |secs| {
            Object::Settings(Settings {
                lease_secs: 7,
                finalize_after_secs: secs,
                ..Settings::default()
            })
        };
        let unchanged = state.settings().finalize_after_secs;
        let removal = |kind| Command::Delete {
            kind,
            key: "eve".to_owned(),
        };
        let apply = |object| Command::Apply {
            set: Default::default(),
            object,
            read: Revision(0),
            digested_by: 1,
            fields: BTreeMap::new(),
            bootenv: None,
        };
        let allowed = [
            put(template.clone(), PutMode::Apply),
            apply(template.clone()),
            put(user("eve"), PutMode::Replace),
            put(settings(unchanged), PutMode::Apply),
            token("eve"),
            removal(ObjectKind::Machine),
        ];
        let refused = [
            put(user("eve"), PutMode::Apply),
            apply(user("eve")),
            put(user("eve"), PutMode::Create),
            put(user("admin"), PutMode::Replace),
            put(user("Eve"), PutMode::Replace),
            put(settings(unchanged + 1), PutMode::Apply),
            token("admin"),
            removal(ObjectKind::User),
            Command::RevokeTokens {
                user: "admin".to_owned(),
            },
            Command::RevokeJoinTokens,
            Command::DropKeys { below: 1 },
            Command::Many(vec![
                put(template, PutMode::Apply),
                put(user("bob"), PutMode::Apply),
            ]),
        ];
        let decide = |actor: &str, command| {
            check_command(&state, &Actor(actor.to_owned()), command).map_err(|problem| problem.code)
        };
        for command in &allowed {
            assert_eq!(decide("eve", command), Ok(()), "{command:?}");
        }
        for command in &refused {
            assert_eq!(decide("eve", command), Err("forbidden"), "{command:?}");
            assert_eq!(decide("Admin", command), Err("forbidden"), "{command:?}");
            assert_eq!(decide(ADMIN, command), Ok(()), "{command:?}");
        }
    }
}
