//! Maintenance, retirement, what is on a disk, deleted machines, and MACs that change places.

use serde_json::{Value, json};

use crate::rules::cases::{delete, mac, put, uuid};
use crate::rules::schema_5::agents::{Agent, boots_live, is_installed, report, succeeds};
use crate::rules::schema_5::blanks::{DELETION, RESEALED};
use crate::rules::schema_5::discovery::{disk, inventory};
use crate::rules::schema_5::jobs::{order, steer, workflow};
use crate::rules::schema_5::{DAY, SceneLog, lock, machine, sealed, unlock, with};
use crate::rules::schema_6::claims::{claim, lab, release};
use crate::rules::schema_7::bmc::saw_health;
use crate::rules::schema_7::machines::{attempt, edit, install};

pub fn maintenance(machine: u8, reason: Option<&str>) -> Value {
    json!({"lifecycle": {"maintenance": {"machine": uuid(machine), "reason": reason}}})
}

pub fn retirement(machine: u8, reason: Option<&str>) -> Value {
    json!({"lifecycle": {"retirement": {"machine": uuid(machine), "reason": reason}}})
}

pub fn keep_pruned(name: &str) -> Value {
    json!({"lifecycle": {"keep_pruned": {"name": name, "set": "site"}}})
}

/// Writes a machine from the files of the set `site`.
pub fn apply(machine: Value) -> Value {
    json!({"apply": {"object": {"machine": machine}, "digested_by": 1, "fields": {}, "set": "site"}})
}

/// A repeat without a reason keeps the first one. A fault raises its alert only when the maintenance ends.
pub fn service(log: &mut SceneLog) {
    log.send([
        maintenance(9, Some("fan")),
        maintenance(4, Some("fan")),
        maintenance(4, Some("")),
        maintenance(4, Some("two\nlines")),
        saw_health(4, "critical"),
        maintenance(4, None),
        retirement(4, Some("sold")),
        retirement(4, None),
    ]);
}

/// A pruned machine is known again by its MAC, but only once.
pub fn prunes(log: &mut SceneLog) {
    let with_uuid = |number: u8| with(machine(9), json!({"uuid": uuid(number)}));
    log.send([
        apply(with_uuid(9)),
        retirement(9, Some("sold")),
        keep_pruned("m9"),
        apply(with_uuid(9)),
        json!({"prune": {"kind": "machine", "key": "m9", "set": "site"}}),
        apply(with_uuid(10)),
        delete("machine", "m9"),
        apply(with_uuid(11)),
    ]);
}

/// The secrets of a deleted machine get a new key and are purged. Its successor gets the record of its disk.
pub fn deleted_secrets(log: &mut SceneLog) {
    log.send([
        edit(8, json!({"sealed": {"pin": sealed()}})),
        install(8, "deb"),
    ]);
    log.send(attempt(8, "done"));
    log.send([
        delete("machine", "m8"),
        json!({"lifecycle": {"reseal_secrets": RESEALED}}),
        json!({"lifecycle": {"purge_secrets": {"machine": uuid(8), "revision": 1}}}),
        json!({"lifecycle": {"purge_secrets": {"machine": uuid(8), "revision": DELETION}}}),
        edit(8, json!({"uuid": uuid(12)})),
        json!({"lifecycle": {"restore_disk": {"machine": uuid(12)}}}),
    ]);
}

/// A deleted machine is kept for as long as the settings say, and is known again by its UUID.
pub fn grace_periods(log: &mut SceneLog) {
    let keep_for = |days: u16| put("settings", json!({"deleted_secrets_days": days}));
    log.send([
        retirement(1, Some("sold")),
        delete("machine", "m1"),
        delete("machine", "m2"),
        edit(1, json!({})),
    ]);
    for days in [29, 2] {
        log.after(days * DAY, json!("expire"));
        log.send([json!({"discovery": "expire"}), json!({"job": "tidy"})]);
    }
    log.send([
        keep_for(u16::MAX),
        keep_for(1),
        delete("machine", "m3"),
        keep_for(0),
        delete("machine", "m4"),
    ]);
}

/// Installers, erases and releases change the record of a disk. Requests do not.
pub fn disks(log: &mut SceneLog) {
    for status in ["done", "failed", "done"] {
        log.send([install(1, "deb")]);
        log.send(attempt(1, status));
    }
    log.send([
        install(1, "deb"),
        json!({"cancel_install": {"machine": uuid(1)}}),
        inventory(1, disk("FIRST", json!({}))),
        workflow("wipe", json!([{"boot": "live"}, {"task": "erase"}])),
        order("wipe", &[1], json!({"power": true})),
    ]);
    log.send(boots_live(1, 0x10));
    log.send([
        Agent::InMemory.appears(1),
        Agent::InMemory.starts(1),
        report(1, json!({})),
        steer("cancel", &[]),
    ]);
    lab(log);
    log.send([claim(
        "ci",
        1,
        json!({"bootenv": "deb", "among": [uuid(2)]}),
    )]);
    log.send(is_installed(2, 0x11));
    log.send([release(Some("ci"), &[])]);
    log.send(succeeds(2));
}

/// Only a bundle in which the owner gets a new MAC frees the old one, and a refusal takes all of it back.
pub fn mac_swaps(log: &mut SceneLog) {
    let takes = |machine: u8, nic: u8| edit(machine, json!({"macs": [mac(nic)]}));
    let swap = json!({"many": [takes(1, 2), takes(2, 1)]});
    log.send([
        takes(1, 2),
        json!({"many": [takes(1, 2), takes(2, 2)]}),
        lock(2),
        swap.clone(),
        unlock(2),
        swap,
        json!({"many": [takes(1, 3), takes(3, 4), takes(4, 2)]}),
    ]);
}
