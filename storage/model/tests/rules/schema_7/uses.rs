//! Purposes, the protection of machines in use, and what a restore leaves in doubt.

use serde_json::{Value, json};

use super::machines::{attempt, edit, install, rename};
use super::{bmc, claims, restore};
use crate::rules::cases::{delete, mac, put};
use crate::rules::schema_5::agents::{runs, succeeds};
use crate::rules::schema_5::jobs::{order, steer, task, workflow};
use crate::rules::schema_5::{SceneLog, machine, power, with};
use crate::rules::schema_6::claims::{claim, lab, offer, release, withdraw};
use crate::rules::schema_6::permissions::user;

pub fn protect(is_on: bool) -> Value {
    put("settings", json!({"protect_in_use": is_on}))
}

/// Declares that the param `member` marks a purpose.
pub fn purpose() -> Value {
    let purpose = json!({"text": "a member of", "labels": ["role"], "params": ["spare"], "workflows": ["replace"]});
    put("param", json!({"name": "member", "purpose": purpose}))
}

pub fn mark(machine: u8) -> Value {
    edit(
        machine,
        json!({"params": {"member": "prod", "spare": "sdb"}}),
    )
}

/// An override counts only for the machines that it names.
pub fn overrides(log: &mut SceneLog) {
    let unmark = edit(2, json!({}));
    log.send([purpose(), mark(2), protect(true), unmark.clone()]);
    log.overriding(&[3], unmark.clone());
    log.overriding(&[2], unmark);
    log.send([protect(false)]);
}

/// What the protection refuses, and what it allows.
pub fn harms(log: &mut SceneLog) {
    let marked = |more: Value| edit(1, with(json!({"params": {"member": "prod"}}), more));
    lab(log);
    log.send([
        withdraw(&[1]),
        purpose(),
        mark(1),
        workflow("replace", json!([{"install": "deb"}])),
        workflow("reinstall", json!([{"install": "deb"}])),
        protect(true),
        install(1, "deb"),
        install(2, "deb"),
        delete("machine", "m1"),
        delete("param", "member"),
        marked(json!({"bootenv": "live"})),
        marked(json!({"macs": [mac(0x20)]})),
        rename(1, "web", json!({})),
        offer("lab", &[1]),
        bmc::update(1, "k"),
        power::order(1, "shutdown"),
        order("reinstall", &[1], json!({})),
        json!({"many": [protect(false), delete("machine", "m1")]}),
        order("replace", &[1], json!({})),
        steer("cancel", &[]),
        power::order(1, "off"),
        protect(false),
        delete("machine", "m1"),
    ]);
}

/// No claim gets a machine with a purpose. A holder needs no override, and her release takes the purpose away.
pub fn purposes_in_pools(log: &mut SceneLog) {
    lab(log);
    log.send([
        user("ann", "admin"),
        purpose(),
        task("join", json!({"keeps": ["member"]})),
        mark(1),
        protect(true),
        order("join", &[2], json!({})),
    ]);
    log.by("ann", claim("ci", 1, json!({})));
    log.by("ann", order("join", &[2], json!({})));
    log.send(runs(2, json!({"params": {"member": "test"}})));
    log.send([
        release(Some("ci"), &[]),
        claims::extend("ci", Some(600)),
        claims::transfer("ci", "admin"),
    ]);
    log.by("ann", release(Some("ci"), &[]));
    log.send(succeeds(2));
}

/// A prune keeps a machine with a purpose, its declaration, and a profile with values that jobs store.
pub fn prunes(log: &mut SceneLog) {
    let objects = [
        (
            "machine",
            with(machine(1), json!({"params": {"member": true}})),
        ),
        (
            "param",
            json!({"name": "member", "purpose": {"text": "a member"}}),
        ),
        (
            "profile",
            json!({"name": "cluster", "params": {"spare": "sdb"}}),
        ),
        ("machine", machine(9)),
    ];
    log.send([
        purpose(),
        task("init", json!({"keeps": ["spare"], "profile": "cluster"})),
    ]);
    for (kind, object) in objects {
        log.send([
            json!({"apply": {"object": {kind: object}, "digested_by": 1, "fields": {}, "set": "site"}}),
            json!({"prune": {"kind": kind, "key": object["name"], "set": "site"}}),
        ]);
    }
}

/// After a restore, each pending install and each machine of a pool waits for its own decision.
pub fn restored(log: &mut SceneLog) {
    lab(log);
    log.send([user("ann", "admin"), withdraw(&[4]), install(4, "deb")]);
    log.by("ann", claim("ci", 2, json!({"ttl_secs": 600})));
    log.send([release(None, &[2]), protect(true), restore()]);
    log.after(600, claims::expire("ci", 600));
    log.send([json!({"power": "resume"})]);
    log.send(attempt(4, "done"));
    log.send([install(4, "deb"), offer("lab", &[3]), steer("resume", &[])]);
    log.overriding(&[3], offer("lab", &[3]));
    log.overriding(&[2], steer("resume", &[]));
    log.overriding(&[1], claims::transfer("ci", "ann"));
}
