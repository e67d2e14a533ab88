//! Jobs: their plans, how machines move through them, and what people say about them.

use serde_json::{Value, json};

use super::agents::Agent::{First, InMemory, Rebooted, Restarted};
use super::agents::{boots_live, enroll, fails, is_installed, report, runs, succeeds};
use super::blanks::{ATTEMPT, JOB};
use super::{MACHINES, SceneLog, hash, lock, power, sealed, unlock, with};
use crate::rules::cases::{delete, put, uuid};

pub fn task(name: &str, more: Value) -> Value {
    put("task", with(json!({"name": name, "script": "true"}), more))
}

pub fn workflow(name: &str, steps: Value) -> Value {
    put("workflow", json!({"name": name, "steps": steps}))
}

pub fn order(name: &str, machines: &[u8], more: Value) -> Value {
    let plain = json!({"name": name, "machines": uuids(machines), "params": {}, "sealed": {},
        "tolerate": 0, "power": false, "disks": {}});
    json!({"job": {"order": with(plain, more)}})
}

pub fn steer(how: &str, machines: &[u8]) -> Value {
    json!({"job": {"steer": {"job": JOB, "how": how, "machines": uuids(machines)}}})
}

pub fn tidy() -> Value {
    json!({"job": "tidy"})
}

pub fn uuids(machines: &[u8]) -> Vec<String> {
    machines.iter().copied().map(uuid).collect()
}

/// The tasks of the site.
pub fn tasks() -> Vec<Value> {
    let erases = json!({"script": "erase {{ job.disks }}", "destroys": true, "runs_in": "memory"});
    vec![
        task("hello", json!({"timeout_secs": 60})),
        task("patch", json!({"reboots": true, "repeatable": true})),
        task("flash", json!({"unstoppable": true, "timeout_secs": 60})),
        task("probe", json!({"keeps": ["spare", "pin", "bmc"]})),
        task("use", json!({"needs": ["spare"]})),
        task("erase", erases),
    ]
}

/// `on` inside a limit makes groups of its own: all web machines do the first step before any does the second.
pub fn nested_groups(log: &mut SceneLog) {
    let on_web = json!({"task": "hello", "on": {"role": "web"}});
    let last = json!({"approve": "Well?", "on": {"role": "db"}, "one": true});
    log.send([
        workflow("inner", json!([on_web, {"task": "patch"}, on_web])),
        workflow("outer", json!([{"workflow": "inner", "at_once": 1}, last])),
        order("outer", &[1, 2, 3], json!({"at_once": 2})),
        // It has no place yet.
        First.starts(2),
    ]);
    for machine in [1, 2, 1, 2, 3, 1, 2] {
        log.send(succeeds(machine));
    }
    log.send([steer("approve", &[1]), steer("approve", &[])]);
}

/// A failure pauses the job until a person decides. So does a person.
pub fn failures(log: &mut SceneLog) {
    log.send([order("hello", &[1, 2, 3], json!({"at_once": 2}))]);
    log.send(fails(1));
    log.send([First.starts(2), steer("retry", &[2]), steer("retry", &[1])]);
    log.send(fails(1));
    log.send([
        steer("skip", &[]),
        First.starts(2),
        steer("pause", &[2]),
        steer("pause", &[]),
        report(2, json!({})),
        steer("resume", &[]),
        First.starts(3),
        steer("cancel", &[3]),
        // Too late, but it is noted.
        report(3, json!({"message": "late"})),
        steer("resume", &[]),
    ]);
}

/// A task that does not say `reboots` reboots all of its machines at once.
pub fn reboots(log: &mut SceneLog) {
    log.send([order("hello", &[1, 2], json!({}))]);
    log.send(runs(1, json!({"reboot": true})));
    log.send(runs(2, json!({"reboot": true, "sequel": "again"})));
    log.send([
        First.starts(1),
        First.starts(2),
        Restarted.appears(1),
        Rebooted.appears(1),
        Rebooted.appears(2),
        steer("cancel", &[]),
    ]);
}

/// Outputs are kept for their machine and for all, and some become params.
pub fn outputs(log: &mut SceneLog) {
    let left = json!({"outputs": {"spare": {"plain": "/dev/sdb"}, "pin": {"sealed": sealed()}},
        "params": {"spare": "/dev/sdb"}, "sealed": {"pin": sealed()},
        "bmc": power::bmc("10.77.1.101"),
        "log": {"sha256": hash(7), "size": 10, "left_out": 2}});
    log.send([
        put("param", json!({"name": "pin", "secure": true})),
        workflow("pass", json!([{"task": "probe"}, {"task": "use"}])),
        order("pass", &[1, 2], json!({"tolerate": 1})),
    ]);
    log.send(runs(1, left));
    log.send(succeeds(2));
    log.send(fails(2));
    log.send(runs(1, json!({"params": {"spare": "/dev/sdc"}})));
}

/// One agent never calls, and another one reports late.
pub fn time_outs(log: &mut SceneLog) {
    log.send([order("flash", &[1, 2], json!({})), First.starts(1)]);
    log.after(178, tidy());
    log.send([tidy(), tidy(), report(1, json!({})), steer("cancel", &[])]);
}

/// Into memory and back. A cancelled `boot` leaves its bootenv behind.
pub fn boots(log: &mut SceneLog) {
    let steps = json!([{"boot": "live"}, {"task": "erase"}, {"boot": "local"}]);
    let agreed = json!({"params": {"erase-disks": ["D1"]}, "disks": {"m3": ["D1"]}});
    log.send([
        workflow("wipe", steps),
        order("wipe", &[3, 4], agreed),
        First.starts(3),
    ]);
    log.send(boots_live(3, 0x20));
    log.send([
        enroll(3, json!("boot"), 0x21),
        InMemory.appears(3),
        InMemory.starts(3),
        report(3, json!({})),
        InMemory.starts(3),
        Rebooted.appears(3),
        First.starts(4),
        steer("cancel", &[]),
    ]);
}

/// An install as a step, and a reboot of the new OS.
pub fn installs(log: &mut SceneLog) {
    log.send([
        workflow("renew", json!([{"install": "deb"}, {"reboot": true}])),
        order("renew", &[2, 3], json!({})),
        First.starts(2),
    ]);
    log.send(is_installed(2, 0x22));
    log.send([
        enroll(2, json!({"install": ATTEMPT}), 0x23),
        First.starts(2),
        Rebooted.appears(2),
        First.starts(3),
        // It has come back in its old OS.
        Rebooted.appears(3),
        steer("retry", &[]),
        steer("cancel", &[]),
    ]);
}

/// What cannot be written or ordered, and what a machine in a job is kept from.
pub fn refusals(log: &mut SceneLog) {
    log.send([
        workflow("hello", json!([{"reboot": true}])),
        workflow("both", json!([{"task": "hello", "reboot": true}])),
        workflow("none", json!([{"task": "hello", "at_once": 0}])),
        delete("task", "patch"),
        order("nothing", &[1], json!({})),
        order("use", &[2], json!({})),
        order("erase", &[2], json!({})),
        order("hello", &[1], json!({})),
        order("hello", &[1, 2], json!({})),
        lock(1),
        delete("machine", "m1"),
        json!({"order_install": {"machine": uuid(1), "bootenv": "deb"}}),
        steer("cancel", &[]),
    ]);
}

/// After a failure, the other machines with a place stop in the middle of their group.
pub fn neighbours_of_a_failure(log: &mut SceneLog) {
    log.send([
        workflow("roll", json!([{"task": "hello"}, {"task": "patch"}])),
        order("roll", &MACHINES, json!({"at_once": 3})),
    ]);
    log.send(succeeds(2));
    log.send([First.starts(3)]);
    log.send(fails(1));
    log.send([report(3, json!({})), First.starts(2), First.starts(3)]);
    log.send([steer("resume", &[])]);
    for machine in [2, 3, 4, 4] {
        log.send(succeeds(machine));
    }
    log.send([steer("cancel", &[1])]);
}

/// `one` is chosen at the order, and does not pass on when its machine is dropped or cancelled.
pub fn dropped_machines(log: &mut SceneLog) {
    let steps = json!([{"task": "hello"}, {"task": "hello", "one": true}, {"task": "hello"}]);
    log.send([workflow("lead", steps)]);
    for loss in [fails(1).to_vec(), vec![steer("cancel", &[1])]] {
        log.send([order("lead", &[1, 2], json!({"tolerate": 1}))]);
        log.send(loss);
        log.send(succeeds(2));
        log.send([First.starts(2), steer("resume", &[])]);
        log.send(succeeds(2));
    }
}

/// Only a repeatable script runs again by itself, and not without end.
pub fn lost_scripts(log: &mut SceneLog) {
    log.send([
        order("hello", &[1], json!({})),
        First.starts(1),
        Restarted.appears(1),
        steer("retry", &[]),
        First.starts(1),
        Rebooted.appears(1),
        steer("skip", &[]),
        order("patch", &[1], json!({})),
    ]);
    for _ in 0..6 {
        log.send([First.starts(1), Restarted.appears(1)]);
    }
    log.send([steer("retry", &[])]);
    for _ in 0..6 {
        log.send(runs(1, json!({"sequel": "again"})));
    }
    log.send([steer("cancel", &[])]);
}

/// Steps follow the ends of their power orders.
pub fn power_steps(log: &mut SceneLog) {
    let steps = json!([{"power": "off"}, {"boot": "live", "timeout_secs": 60}, {"install": "deb"}]);
    log.send([
        workflow("switch", steps),
        order("switch", &[1, 2], json!({"power": true})),
        power::report(1, "failed"),
        steer("retry", &[]),
        power::report(1, "unknown"),
        steer("retry", &[]),
        power::report(1, "done"),
    ]);
    log.after(60, tidy());
    log.send([
        steer("skip", &[]),
        power::report(1, "failed"),
        steer("cancel", &[1]),
        power::report(2, "done"),
        steer("cancel", &[]),
    ]);
}

/// Params name steps and disks. Their texts are taken as they are.
pub fn params_of_orders(log: &mut SceneLog) {
    let hook = |name: &str| json!({"params": {"hook": name}});
    let disks = json!({"erase-disks": ["DATA\r\u{1b}[2KSPARE"]});
    let content = json!({"name": "ops", "version": "1.0.0", "tasks": [{"name": "tool", "script": "true"}],
        "workflows": [{"name": "tools", "steps": [{"task": "tool"}]}]});
    log.send([
        put("content", content),
        workflow("hooked", json!([{"workflow": "$hook"}, {"task": "hello"}])),
        workflow("grouped", json!([{"task": "hello", "one": true}])),
        workflow("wipe", json!([{"boot": "live"}, {"task": "erase"}])),
        order("hooked", &[1], json!({})),
        order("hooked", &[1], hook("grouped")),
        order("hooked", &[1], hook("hooked")),
        order("hooked", &[1], hook("")),
        order("hooked", &[2], hook("tools")),
        delete("content", "ops"),
        order("wipe", &[3], json!({})),
        order("wipe", &[3], json!({"params": disks, "disks": {"m3": []}})),
        order("wipe", &[3], json!({"params": disks})),
        lock(4),
        order("hello", &[4], json!({})),
        unlock(4),
        order("use", &[4], json!({"sealed": {"spare": sealed()}})),
    ]);
    log.send(MACHINES.map(|_| steer("cancel", &[])));
}
