//! Describes a request that was refused or has failed. Nothing from its body gets into the record: it may be a secret.

use axum::http::Method;
use muster_storage::State;
use muster_storage::access::Scope;
use muster_storage::journal::{Act, Ending};
use muster_types::Problem;
use serde_json::Value;

use crate::access::Sender;

pub fn act(state: &State, sender: &Sender, problem: &Problem, method: &Method, path: &str) -> Act {
    // A missing right names its verb, kind and key.
    let said = |name: &str| {
        problem
            .more
            .get(name)
            .and_then(Value::as_str)
            .filter(|it| !it.is_empty())
    };
    let in_path = named_in(path);
    let scope = said("kind")
        .and_then(Scope::named)
        .or(in_path.map(|(scope, _)| scope));
    let key_in_path = in_path
        .filter(|(it, _)| Some(*it) == scope)
        .map(|(_, key)| key);
    let key = said("key").or(key_in_path).unwrap_or_default();
    let machine = state
        .machine(key)
        .filter(|_| scope == Some(Scope::MACHINES));
    let action = said("verb").unwrap_or(match *method {
        Method::GET | Method::HEAD => "read",
        Method::DELETE => "delete",
        _ => "write",
    });
    let (outcome, why) = match problem.code {
        "forbidden" | "unauthorized" => (Ending::Refused, problem.detail.as_str()),
        "conflict" | "unavailable" if matches!(scope, Some(Scope::Cluster | Scope::Backups)) => {
            (Ending::Failed, problem.detail.as_str())
        }
        code => (Ending::Failed, code),
    };
    let kind = match scope {
        Some(Scope::Objects(kind)) => kind.singular(),
        Some(Scope::Leases) => "lease",
        Some(Scope::Backups) => "backup",
        Some(Scope::Cluster) if !key.is_empty() => "node",
        Some(scope @ (Scope::Cluster | Scope::Metrics | Scope::Audit)) => scope.word(),
        None => "request",
    };
    Act {
        outcome,
        detail: format!("{method} {path}: {why}"),
        labels: machine.map(|it| it.labels.clone()).unwrap_or_default(),
        ..sender.act(action, kind, machine.map_or(key, |it| &it.name))
    }
}

/// The first kind in a path, and the key after it.
fn named_in(path: &str) -> Option<(Scope, &str)> {
    let (mut before, mut rest) = ("", path);
    while !rest.is_empty() {
        let (word, after) = rest.split_once('/').unwrap_or((rest, ""));
        if let Some(scope) = Scope::named(word) {
            let key = match (before, word) {
                ("bulk", _) | (_, "cluster" | "audit") => "",
                // Their keys have no slashes, and their paths may go on.
                (_, "machines" | "users" | "leases" | "nodes") => after.split('/').next()?,
                _ => after,
            };
            return Some((scope, key));
        }
        (before, rest) = (word, after);
    }
    None
}
