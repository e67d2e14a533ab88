//! Power orders, turns, and what BMCs say.

use serde_json::{Value, json};

use super::blanks::{NOW, POWER_ORDER, TURN};
use super::{HOUR, SceneLog, lock, machine, sealed, unlock, with};
use crate::rules::cases::{delete, put, uuid};

/// The address of the BMC of a machine.
pub fn address(machine: u8) -> String {
    format!("10.77.1.{machine}")
}

pub fn bmc(address: &str) -> Value {
    json!({"address": address, "user": "root", "password_sealed": sealed()})
}

pub fn order(machine: u8, action: &str) -> Value {
    json!({"power": {"order": {"machine": uuid(machine), "action": action}}})
}

pub fn order_in_batch(machine: u8, name: &str, at_once: u32) -> Value {
    let batch = json!({"name": name, "at_once": at_once});
    json!({"power": {"order": {"machine": uuid(machine), "action": "on", "batch": batch}}})
}

pub fn cancel(machine: u8) -> Value {
    json!({"power": {"cancel": {"machine": uuid(machine)}}})
}

pub fn forget(machine: u8) -> Value {
    json!({"power": {"forget": {"machine": uuid(machine)}}})
}

/// The node that has the turn, if any has.
pub fn holder(machine: u8) -> Value {
    json!({"machine": uuid(machine), "order": POWER_ORDER, "node": 1, "turn": TURN})
}

/// A node that has had no turn.
fn rival(machine: u8) -> Value {
    with(holder(machine), json!({"node": 2, "turn": null}))
}

pub fn identity(machine: u8) -> Value {
    json!({"serial": format!("SERIAL{machine}")})
}

fn take_as(by: Value, step: &str, identity: Value) -> Value {
    json!({"power": {"take": {"by": by, "step": step, "identity": identity}}})
}

pub fn take(machine: u8, step: &str) -> Value {
    take_as(holder(machine), step, identity(machine))
}

pub fn take_as_rival(machine: u8, step: &str) -> Value {
    take_as(rival(machine), step, identity(machine))
}

fn report_as(by: Value, phase: &str, reading: Value) -> Value {
    json!({"power": {"report": {"by": by, "phase": phase, "why": "so it is", "reading": reading}}})
}

pub fn report(machine: u8, phase: &str) -> Value {
    report_as(holder(machine), phase, Value::Null)
}

/// The machine is on, unless `more` says otherwise.
fn reading(machine: u8, more: Value) -> Value {
    let on = json!({"machine": uuid(machine), "address": address(machine), "state": ["on", NOW],
        "identity": identity(machine)});
    with(on, more)
}

pub fn saw(machine: u8, more: Value) -> Value {
    json!({"power": {"saw": [reading(machine, more)]}})
}

pub fn problem(cause: &str) -> Value {
    json!({"state": null, "problem": {"cause": cause, "detail": "it says no"}})
}

/// A turn is kept for 15 s, no order goes back, and a reset is sent once.
pub fn turns(log: &mut SceneLog) {
    log.send([order(1, "cycle"), order(1, "on"), take(1, "off")]);
    log.after(14, take_as_rival(1, "off"));
    log.send([
        take_as_rival(1, "off"),
        take(1, "on"),
        take(1, "off"),
        report_as(holder(1), "done", reading(1, json!({}))),
        order(1, "reset"),
        take(1, "reset"),
        take(1, "reset"),
    ]);
    log.after(15, report_as(rival(1), "done", Value::Null));
    log.send([saw(1, problem("login")), forget(1)]);
}

/// A batch has a limit, and gives a machine one order.
pub fn batches(log: &mut SceneLog) {
    log.send([
        order_in_batch(2, "b", 0),
        order_in_batch(2, "b", 1),
        order_in_batch(3, "b", 1),
        take(2, "on"),
        take(3, "on"),
        report_as(holder(2), "failed", reading(2, problem("login"))),
        order_in_batch(2, "b", 1),
        take(3, "on"),
        cancel(3),
        cancel(3),
    ]);
}

/// BMCs that have a problem, that have changed, or that may be those of other machines.
pub fn bmcs(log: &mut SceneLog) {
    let change = |number: u8, more: Value| put("machine", with(machine(number), more));
    let guid = |guid: &str| json!({"identity": {"guid": guid}});
    for cause in ["unreachable", "certificate", "login", "identity", "answer"] {
        log.send([saw(1, problem(cause)), order(1, "on"), take(1, "on")]);
        log.send([report(1, "failed")]);
    }
    log.send([
        // The same GUID in both byte orders counts as two.
        saw(2, guid("4c4c4544-0058-4b10-8032-b7c04f513534")),
        saw(2, guid("44454c4c-5800-104b-8032-b7c04f513534")),
        // A reading of another address says nothing.
        saw(2, json!({"address": "10.77.1.99"})),
        // A second machine with the address of a BMC stops the orders of both.
        change(4, json!({"bmc": bmc(&address(3))})),
        order(3, "on"),
        order(4, "on"),
        change(4, json!({"bmc": bmc("idrac-virtualmedia://bmc4")})),
        change(4, json!({"bmc": null})),
        order(4, "on"),
        order(3, "on"),
        lock(3),
        order(3, "on"),
        unlock(3),
    ]);
    // The serial of a chassis, or a placeholder, counts as that of another machine.
    for serial in ["CHASSIS7", "01234567890123456789AB"] {
        log.send([
            change(4, json!({"labels": {"serial": serial}})),
            order(3, "on"),
            take_as(holder(3), "on", json!({"serial": serial})),
            forget(3),
        ]);
    }
    log.send([delete("machine", "m1")]);
}

/// A machine that does not boot is cycled again, and a netboot ends with its install.
pub fn netboots(log: &mut SceneLog) {
    log.send([
        json!({"order_install": {"machine": uuid(1), "bootenv": "deb", "attempts": 3}}),
        order(1, "netboot"),
    ]);
    for _ in 0..2 {
        log.send([take(1, "off"), take(1, "on"), report(1, "done")]);
        let stalled = json!({"boot_stalled": {"machine": uuid(1), "node": 1}});
        log.after(HOUR, stalled);
    }
    log.send([json!({"cancel_install": {"machine": uuid(1)}}), cancel(1)]);
}
