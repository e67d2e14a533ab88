//! What ends with a permission, and the hosts to which agents are bound.

use serde_json::{Value, json};

use super::jobs::delegate_starts;
use crate::rules::cases::{delete, mac, put, uuid};
use crate::rules::schema_5::agents::Agent::First;
use crate::rules::schema_5::agents::{accept, dismiss, invite, report};
use crate::rules::schema_5::jobs::{order, steer, workflow};
use crate::rules::schema_5::{SceneLog, hash, power};

/// A role with this rule, which may also use what orders name.
pub fn role(name: &str, rule: Value) -> Value {
    let uses = json!({"verbs": ["use"], "kinds": ["tasks", "workflows", "bootenvs"]});
    put("role", json!({"name": name, "rules": [rule, uses]}))
}

pub fn user(name: &str, role: &str) -> Value {
    let user = json!({"name": name, "password_hash": "$argon2id$x", "roles": [role]});
    put("user", user)
}

pub fn label(machine: u8, role: &str) -> Value {
    json!({"label_machine": {"machine": uuid(machine), "set": {"role": role}, "remove": []}})
}

/// The role `team`, with these verbs on the machines that have the role `web`.
pub fn team(verbs: &[&str]) -> Value {
    let rule = json!({"verbs": verbs, "kinds": ["machines"], "selector": {"role": "web"}});
    role("team", rule)
}

/// Each loss ends the jobs, tokens and orders that rest on the permission, and no others.
pub fn losses(log: &mut SceneLog) {
    let all = ["read", "run", "power", "install"];
    let disabled =
        json!({"name": "ann", "password_hash": "$argon2id$x", "roles": ["team"], "disabled": true});
    let losses = [
        label(1, "db"),
        label(2, "db"),
        team(&["read", "power", "install"]),
        team(&["read", "run"]),
        user("ann", "admin"),
        put("user", disabled),
        delete("user", "ann"),
    ];
    for loss in losses {
        let grants = [
            team(&all),
            user("ann", "team"),
            label(1, "web"),
            label(2, "web"),
        ];
        log.send([json!({"many": grants})]);
        log.by("ann", order("hello", &[1], json!({})));
        log.by("ann", invite(2, 0x10));
        log.by(
            "ann",
            json!({"order_install": {"machine": uuid(2), "bootenv": "deb"}}),
        );
        log.by("ann", power::order(2, "on"));
        log.send([
            loss,
            First.starts(1),
            steer("resume", &[]),
            steer("cancel", &[]),
            json!({"cancel_install": {"machine": uuid(2)}}),
            power::cancel(2),
        ]);
    }
    log.send([user("bob", "admin")]);
    log.by(
        "bob",
        json!({"add_join_token": {"hash": hash(0x11), "expires_at": u64::MAX}}),
    );
    log.by("bob", power::order(3, "on"));
    log.send([power::take(3, "on"), user("bob", "team")]);
}

/// The permissions on a delegate count when it is chosen. One that is chosen already still starts after they have ended.
pub fn delegates(log: &mut SceneLog) {
    let step = json!({"task": "hello", "delegate_to": "m2"});
    log.send([
        team(&["read", "run"]),
        user("ann", "team"),
        workflow("drain", json!([step, step])),
    ]);
    log.by("ann", order("drain", &[1], json!({})));
    log.send([label(2, "db"), delegate_starts(1), report(1, json!({}))]);
    log.by("ann", steer("retry", &[]));
    log.send([steer("retry", &[]), delegate_starts(1)]);
}

/// Which rules may have the verb `claim` and a limit.
pub fn roles(log: &mut SceneLog) {
    let rules = [
        json!({"verbs": ["claim"], "kinds": ["machines"]}),
        json!({"verbs": ["read"], "kinds": ["pools"], "limit": 1}),
        json!({"verbs": ["claim", "admin"], "kinds": ["pools"], "limit": 1}),
        json!({"verbs": ["claim"], "kinds": ["*"], "limit": 0}),
    ];
    log.send(rules.map(|rule| role("team", rule)));
}

/// A credential follows its host through new parts, but not to a copy.
pub fn hosts(log: &mut SceneLog) {
    let bind = |machine: u8, token: u8, serial: &str, nics: &[u8]| {
        let macs: Vec<String> = nics.iter().copied().map(mac).collect();
        let host = json!({"serial": serial, "macs": macs});
        json!({"job": {"bind": {"machine": uuid(machine), "secret": hash(!token), "host": host}}})
    };
    let trouble = json!({"wrong_host": {"machine": uuid(1), "why": "a copy"}});
    log.send([
        bind(1, 9, "FIRST", &[1]),
        bind(1, 1, "FIRST", &[3]),
        bind(1, 1, "FIRST", &[1, 0x31]),
        bind(1, 1, "COPY", &[0x32]),
        bind(1, 1, "COPY", &[0x31, 0x32]),
        bind(1, 1, "FIRST", &[0x33]),
        bind(1, 1, "BOARD", &[0x33, 0x34]),
        bind(3, 3, "BOARD", &[0x33]),
        json!({"alert": {"node": 1, "trouble": trouble}}),
        dismiss(1),
        invite(1, 1),
        accept(1, 1),
        bind(1, 1, "COPY", &[0x32]),
    ]);
}
