//! Hardware health, BIOS settings, firmware updates and virtual media.

use serde_json::{Value, json};

use super::machines::{attempt, edit, install};
use crate::rules::cases::{artifact, delete, uuid};
use crate::rules::schema_5::SceneLog;
use crate::rules::schema_5::jobs::{self, steer, workflow};
use crate::rules::schema_5::power::{address, bmc, cancel, holder, order, report, take};
use crate::rules::schema_6::claims::{claim, lab};

pub fn change(machine: u8, change: Value) -> Value {
    json!({"power": {"change": {"machine": uuid(machine), "change": change}}})
}

fn image(artifact: &str) -> Value {
    json!({"firmware": {"artifact": artifact, "component": "bios", "version": "2"}})
}

pub fn update(machine: u8, artifact: &str) -> Value {
    change(machine, image(artifact))
}

pub fn note(machine: u8, note: Value) -> Value {
    json!({"power": {"note": {"by": holder(machine), "note": note}}})
}

pub fn confirm_flash_ended(machine: u8) -> Value {
    json!({"power": {"confirm_flash_ended": {"machine": uuid(machine)}}})
}

pub fn saw_health(machine: u8, level: &str) -> Value {
    let reading = json!({"machine": uuid(machine), "address": address(machine),
        "report": {"level": level, "faults": ["Storage"]},
        "firmware": {"model": "R750", "components": [{"id": "bios", "name": "BIOS", "version": "1"}]}});
    json!({"power": {"saw_health": {"node": 1, "readings": [reading]}}})
}

/// Only worse health raises an alert, and a former BMC says nothing.
pub fn health(log: &mut SceneLog) {
    log.send(["warning", "warning", "critical", "ok"].map(|level| saw_health(4, level)));
    log.send([
        edit(4, json!({"bmc": bmc(&address(9))})),
        saw_health(4, "critical"),
    ]);
}

/// Nothing restarts a machine until a node or a person has seen the end of its update.
pub fn firmware(log: &mut SceneLog) {
    log.send([
        update(2, "none"),
        update(2, "k"),
        take(2, "flash"),
        note(2, json!({"task": "/tasks/1"})),
        cancel(2),
        report(2, "unknown"),
        order(2, "cycle"),
        install(2, "deb"),
        confirm_flash_ended(2),
        confirm_flash_ended(2),
        artifact("image"),
        update(2, "image"),
        delete("artifact", "image"),
        take(2, "flash"),
        cancel(2),
    ]);
}

/// Which settings are refused, and what has to wait for the others.
pub fn bios(log: &mut SceneLog) {
    let settings = [
        json!({}),
        json!({"SetupPassword": "a"}),
        json!({"BootOrder": [1]}),
        json!({"AssetTag": "a".repeat(8 << 10)}),
        json!({"Sriov": true}),
    ];
    lab(log);
    log.send(settings.map(|it| change(1, json!({"bios": it}))));
    log.send([
        install(1, "deb"),
        claim("ci", 4, json!({})),
        jobs::order("hello", &[1], json!({})),
    ]);
    log.send(["configure", "configure", "shutdown", "on"].map(|step| take(1, step)));
    log.send([report(1, "done"), order(1, "bios"), order(1, "firmware")]);
}

/// The ISO is ejected when its install ends.
pub fn virtual_media(log: &mut SceneLog) {
    log.send([
        install(1, "deb"),
        update(1, "k"),
        change(1, json!("virtual_media")),
    ]);
    log.send(["configure", "off", "on"].map(|step| take(1, step)));
    log.send([report(1, "done")]);
    log.send(attempt(1, "done"));
    log.send([take(1, "configure"), report(1, "done")]);
}

/// A job updates firmware and shuts down. Its cancel does not end an update.
pub fn steps(log: &mut SceneLog) {
    log.send([
        workflow("service", json!([image("k"), {"power": "shutdown"}])),
        jobs::order("service", &[1, 2], json!({"at_once": 1})),
        update(2, "k"),
        take(1, "flash"),
        note(1, json!("flash_ended")),
        report(1, "done"),
        take(1, "shutdown"),
        report(1, "done"),
        take(2, "flash"),
        steer("cancel", &[]),
        order(2, "off"),
        report(2, "failed"),
        note(2, json!("flash_ended")),
        report(2, "failed"),
    ]);
}
