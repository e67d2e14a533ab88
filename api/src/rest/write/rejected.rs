//! The reasons of the cluster against a write, without what the writer may not read.
//!
//! The cluster gives everybody the same reason, as text. In it, a name stands in backticks after the word for its kind.

use muster_site::view;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::{Rejection, State};
use muster_types::fields::LOCKED;
use muster_types::{Code, Problem};

use super::permit::missing;

/// The answer to a write that the cluster has rejected.
pub fn problem(permissions: &Permissions, state: &State, rejection: Rejection) -> Problem {
    let mut rejection = with_words(rejection);
    match &mut rejection {
        Rejection::NotFound { kind, key } => return missing(permissions, state, kind, key),
        Rejection::Conflict(text) | Rejection::InUse { by: text, .. } => {
            *text = without_hidden(permissions, state, text)
        }
        // Roles are named as they were sent.
        Rejection::Invalid { field, problem } if !field.contains("roles") => {
            *problem = without_hidden(permissions, state, problem)
        }
        Rejection::Locked { machine, reason }
            if !permissions.may(
                Verb::Read,
                &target(state, Scope::MACHINES, machine).field(LOCKED),
            ) =>
        {
            reason.clear()
        }
        _ => {}
    }
    rejection.into()
}

/// Puts the refusals into words that the cluster gives as types.
fn with_words(rejection: Rejection) -> Rejection {
    match rejection {
        Rejection::NoErasableMachines(disks) => Rejection::NoMachines(format!(
            "pool `{}` has too few machines that it can erase after this claim; tell an operator that {}",
            disks.pool,
            view::coming_release_failure(&disks)
        )),
        Rejection::Unerasable(disks) => Rejection::Conflict(format!(
            "machine `{}` must be erased before another claim gets it, but {}",
            disks.machine,
            view::coming_release_failure(&disks)
        )),
        other => other,
    }
}

/// Replaces the names of hidden things, also in the commands that the text recommends.
pub fn without_hidden(permissions: &Permissions, state: &State, text: &str) -> String {
    let (mut told, mut hidden, mut rest) = (String::new(), Vec::new(), text);
    while let Some((before, after)) = rest.split_once('`')
        && let Some((quoted, after)) = after.split_once('`')
    {
        let word = before.split_whitespace().next_back().unwrap_or_default();
        let is_own_name = (word, quoted) == ("user", permissions.user());
        if !is_own_name
            && Scope::named(word)
                .is_some_and(|scope| !permissions.sees(&target(state, scope, quoted)))
        {
            let start = before.trim_end().strip_suffix(word).unwrap_or_default();
            told += &format!("{start}some {word} that you may not read");
            hidden.push(quoted);
        } else {
            let words = quoted
                .split(' ')
                .map(|word| if hidden.contains(&word) { "NAME" } else { word });
            told += &format!("{before}`{}`", Vec::from_iter(words).join(" "));
        }
        rest = after;
    }
    told + rest
}

fn target<'a>(state: &'a State, scope: Scope, key: &'a str) -> AccessTarget<'a> {
    let record = match scope {
        Scope::Objects(kind) => state.object(kind, key),
        _ => None,
    };
    record.map_or_else(
        || AccessTarget::named(scope, key),
        |it| AccessTarget::object(state, &it.object),
    )
}

/// The problem for a refusal of content or of a medium.
pub fn of_content(refusal: muster_content::ContentRefusal) -> Problem {
    use muster_content::ContentRefusal;
    let code = match refusal {
        ContentRefusal::Usage(_) => Code::Invalid,
        ContentRefusal::NotFound(_) => Code::NotFound,
        ContentRefusal::Conflict(_) => Code::Conflict,
        ContentRefusal::Failed(_) | ContentRefusal::Unreadable { .. } => Code::Internal,
    };
    Problem::new(code, refusal.to_string())
}
