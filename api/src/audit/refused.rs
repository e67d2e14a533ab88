//! Describes a request that was refused or has failed. Nothing from its body gets into the record: it may be a secret.

use axum::http::Method;
use muster_storage::State;
use muster_storage::access::Scope;
use muster_storage::journal::{Act, ActEnding};
use muster_types::routes::{DRY_RUN, ROOT};
use muster_types::{Code, Problem};
use serde_json::Value;

use crate::access::Sender;

pub fn act(state: &State, sender: &Sender, problem: &Problem, method: &Method, path: &str) -> Act {
    // A missing permission names its verb, kind and key.
    let said = |name: &str| {
        problem
            .more
            .get(name)
            .and_then(Value::as_str)
            .filter(|it| !it.is_empty())
    };
    let in_path = named_in(path);
    // What may not be used is not what the request was about. The detail names it.
    let is_about_other = said("verb") == Some("use") && in_path.is_some();
    let said = |name: &str| said(name).filter(|_| !is_about_other);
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
    let (outcome, why) = match problem.code {
        Code::Forbidden | Code::Unauthorized => (ActEnding::Refused, problem.detail.as_str()),
        Code::Conflict | Code::Unavailable
            if matches!(scope, Some(Scope::Cluster | Scope::Backups)) =>
        {
            (ActEnding::Failed, problem.detail.as_str())
        }
        code => (ActEnding::Failed, code.word()),
    };
    let kind = match scope {
        Some(Scope::Objects(kind)) => kind.singular(),
        Some(Scope::Leases) => "lease",
        Some(Scope::Backups) => "backup",
        Some(Scope::Cluster) if !key.is_empty() => "node",
        Some(scope @ (Scope::Cluster | Scope::Metrics | Scope::Audit)) => scope.word(),
        None => "request",
    };
    let exists = match scope {
        Some(Scope::Objects(kind)) => machine.is_some() || state.object(kind, key).is_some(),
        _ => true,
    };
    let route = path.strip_prefix(ROOT).unwrap_or(path);
    let route = Vec::from_iter(
        route
            .strip_prefix(DRY_RUN)
            .unwrap_or(route)
            .split('/')
            .skip(1),
    );
    let is_about_path = scope == in_path.map(|(scope, _)| scope);
    let key = machine.map_or(key, |it| it.name.as_str());
    let (action, kind, key) = match (
        of_own_thing(method, &route),
        of_route(method, &route).filter(|_| is_about_path),
    ) {
        (Some((action, kind, own)), _) => {
            let name = machine.map(|it| it.name.as_str());
            (action, kind, own.or(name).unwrap_or_default())
        }
        (None, Some((action, kind))) => (action, kind, key),
        (None, None) => (
            action(method, &route, said("verb"), exists || key.is_empty()),
            kind,
            key,
        ),
    };
    Act {
        outcome,
        detail: format!("{method} {path}: {why}"),
        labels: machine.map(|it| it.labels.clone()).unwrap_or_default(),
        ..sender.act(action, kind, key)
    }
}

/// The action, the kind and the key for things that rules cannot name: their permissions are those of machines. An order has
/// no number yet.
fn of_own_thing<'a>(
    method: &Method,
    route: &[&'a str],
) -> Option<(&'static str, &'static str, Option<&'a str>)> {
    Some(match (method.as_str(), route) {
        ("POST", ["jobs" | "exec"]) => ("ordered", "job", None),
        // Only its body says how.
        ("POST", ["jobs", job, "steer"]) => ("steered", "job", Some(*job)),
        ("DELETE", ["jobs", job]) => ("deleted", "job", Some(*job)),
        ("GET", ["jobs", rest @ ..]) => ("read", "job", rest.first().copied()),
        ("POST", ["claims"]) => ("claimed", "claim", None),
        ("POST", ["claims", "release"]) => ("released", "claim", None),
        ("POST", ["claims", "rebuild"]) => ("rebuilt", "claim", None),
        ("POST", ["deleted-secrets", "purge"]) => ("deleted", "secret", None),
        ("POST", ["claims", "extend"]) => ("extended", "claim", None),
        ("POST", ["claims", "transfer"]) => ("transferred", "claim", None),
        ("POST", ["pooled", "offer"]) => ("offered", "claim", None),
        ("POST", ["pooled", "withdraw"]) => ("withdrawn", "claim", None),
        ("POST", ["discovered", _, "accept"]) => ("created", "machine", None),
        ("POST", ["discovered", key, "ignore"]) => ("ignored", "discovered", Some(*key)),
        ("DELETE", ["discovered", key]) => ("deleted", "discovered", Some(*key)),
        _ => return None,
    })
}

/// The action and the kind that the record has when a request to one of these routes is done.
fn of_route(method: &Method, route: &[&str]) -> Option<(&'static str, &'static str)> {
    Some(match (method.as_str(), route) {
        ("POST", ["machines", _, "install"] | ["bulk", "machines", "install"]) => {
            ("ordered", "install")
        }
        ("DELETE", ["machines", _, "install"]) => ("cancelled", "install"),
        ("POST", ["machines", _, "power"] | ["bulk", "machines", "power"]) => ("ordered", "power"),
        ("DELETE", ["machines", _, "power"]) => ("cancelled", "power"),
        ("POST", ["machines", _, "locate"]) => ("located", "power"),
        ("POST", ["machines", _, "agent"]) => ("invited", "agent"),
        ("DELETE", ["machines", _, "agent"]) => ("dismissed", "agent"),
        ("POST", ["cluster", "resume"]) => ("resumed", "cluster"),
        ("POST" | "PUT", ["machines", _, "lock"]) => ("created", "lock"),
        ("DELETE", ["machines", _, "lock"]) => ("deleted", "lock"),
        ("GET", ["machines", _, "console"]) => ("read", "console"),
        ("POST", ["machines", _, "console"]) => ("typed", "console"),
        ("GET", ["machines", _, "secrets"]) => ("read", "secret"),
        ("POST", ["users", _, "tokens"]) => ("created", "token"),
        ("DELETE", ["users", _, "tokens"] | ["tokens", ..]) => ("revoked", "token"),
        ("POST", ["cluster", "join-tokens"]) => ("created", "join_token"),
        ("DELETE", ["cluster", "join-tokens"]) => ("revoked", "join_token"),
        ("POST", ["cluster", "finalize"]) => ("finalized", "cluster"),
        ("GET", ["audit", "verify"]) => ("verified", "audit"),
        ("DELETE", ["sets", _]) => ("deleted", "set"),
        _ => return None,
    })
}

/// The action of any other request. `verb` is that of the permission that was missing.
fn action<'a>(method: &Method, route: &[&str], verb: Option<&'a str>, exists: bool) -> &'a str {
    match (method.as_str(), route, verb) {
        (.., Some(verb @ ("read" | "use" | "render"))) => verb,
        ("GET", ["cluster", "backup"], _) => "created",
        ("GET" | "HEAD", ..) | (.., Some("secrets")) => "read",
        ("DELETE", ..) | (_, ["bulk", _, "delete"], _) | (.., Some("delete")) => "deleted",
        ("POST", ["cluster" | "nodes", ..], _) => "ordered",
        ("POST", ["apply"], _) | ("PUT", [_, _] | ["artifacts", ..], _) if !exists => "created",
        ("POST", ["apply"], _) => "updated",
        ("POST", [_] | ["undelete", ..], _) => "created",
        _ => "updated",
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
