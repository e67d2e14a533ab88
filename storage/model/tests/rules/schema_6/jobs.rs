//! Jobs with conditions, delegates and clean-up, and the corrected rules of groups.

use serde_json::{Value, json};

use crate::rules::cases::put;
use crate::rules::schema_5::agents::Agent::{First, Rebooted};
use crate::rules::schema_5::agents::{fails, report, runs, succeeds};
use crate::rules::schema_5::blanks::{DELEGATE, JOB};
use crate::rules::schema_5::jobs::{order, steer, task, tidy, workflow};
use crate::rules::schema_5::{MACHINES, SceneLog, hash, lock, sealed, unlock};

pub fn with_clean_up(name: &str, steps: Value, always: Value) -> Value {
    let workflow = json!({"name": name, "steps": steps, "always": always});
    put("workflow", workflow)
}

/// The delegate of a machine asks for its step.
pub fn delegate_starts(machine: u8) -> Value {
    let mut start = First.starts(machine);
    start["job"]["start"]["delegate"] = DELEGATE.into();
    start
}

/// The delegate calls with nothing to do, so it has lost the script.
pub fn delegate_appears(machine: u8) -> Value {
    let mut call = Rebooted.appears(machine);
    call["job"]["appeared"]["delegate"] = DELEGATE.into();
    call
}

pub fn delete_job() -> Value {
    json!({"job": {"delete": {"job": JOB}}})
}

fn output(name: &str, value: &str) -> Value {
    json!({"outputs": {name: {"plain": value}}})
}

/// A machine decides each condition when it comes to the step, by its own outputs.
pub fn conditions(log: &mut SceneLog) {
    let steps = json!([
        {"task": "hello", "on": "role in ($role, none)", "at_once": "$width"},
        {"task": "hello", "when": "outputs.count > 2 and not params.dry"},
        {"task": "use", "when": "machine.name == 'm2'", "params": {"spare": "sdb"}},
        {"task": "hello", "when": "outputs.none is defined or machine.labels.role not in 'web,db'"},
    ]);
    let params = json!({"params": {"role": "web", "width": "all", "dry": "no"}});
    log.send([workflow("maybe", steps), order("maybe", &[1, 2], params)]);
    log.send(runs(1, output("count", " 3")));
    log.send(runs(2, output("count", "2")));
    log.send([1, 2].into_iter().flat_map(succeeds));
}

/// A step goes to the next delegate if one is silent, and fails if none is left.
pub fn delegates(log: &mut SceneLog) {
    let delegation = json!({"on": "role=db", "when": "machine.has_agent"});
    let steps = json!([{"task": "hello", "delegate_to": delegation}, {"task": "hello", "delegate_to": "m4"}]);
    log.send([
        workflow("drain", steps),
        order("drain", &[1, 2], json!({})),
        First.starts(1),
        delegate_starts(2),
    ]);
    log.after(26, tidy());
    log.send([
        tidy(),
        tidy(),
        report(2, json!({})),
        // Both now wait for one delegate, which does one step at a time.
        delegate_starts(1),
        delegate_starts(2),
        delegate_appears(1),
        delegate_starts(2),
        report(2, json!({"reboot": true})),
        lock(4),
        steer("retry", &[]),
        unlock(4),
        steer("cancel", &[]),
    ]);
}

/// A task that comes with its order sends a file back. The number of a deleted job is not used again.
pub fn commands(log: &mut SceneLog) {
    let inline = json!({"task": {"name": "exec", "script": "uptime"}, "params": {"a": 1}});
    let files = json!({"files": [{"name": "etcd.db", "sha256": hash(8), "size": 5}]});
    log.send([order("exec", &[1], inline.clone()), delete_job()]);
    log.send(runs(1, files.clone()));
    log.send([
        delete_job(),
        order("exec", &[1], inline),
        First.starts(1),
        steer("cancel", &[]),
        report(1, files),
    ]);
}

/// A machine keeps its place through all steps, and those with a place finish after a failure.
pub fn places(log: &mut SceneLog) {
    let inner = json!([{"task": "hello", "on": "role=web"}, {"task": "patch"}, {"task": "hello", "one": true}]);
    log.send([
        workflow("inner", inner),
        workflow("outer", json!([{"workflow": "inner", "at_once": 2}])),
        order("outer", &MACHINES, json!({})),
        First.starts(3),
    ]);
    log.send(succeeds(2));
    log.send(fails(1));
    log.send([2, 2, 3].into_iter().flat_map(succeeds));
    log.send([steer("retry", &[])]);
    log.send([1, 1, 1, 3, 3, 4, 4].into_iter().flat_map(succeeds));
}

/// `one` passes on when its machine does not answer, and a later step sees its output.
pub fn silent_machines(log: &mut SceneLog) {
    let steps =
        json!([{"task": "hello", "one": true}, {"task": "hello", "when": "outputs.token == 'a'"}]);
    log.send([workflow("lead", steps), order("lead", &[1, 2], json!({}))]);
    log.after(29, tidy());
    log.send([tidy(), tidy(), First.starts(1)]);
    log.send(runs(2, output("token", "a")));
    log.send(succeeds(2));
    log.after(180, tidy());
}

/// After a failure all steps of `always` are tried. A retry begins the workflow again.
pub fn failures_with_clean_up(log: &mut SceneLog) {
    let always = json!([{"task": "hello", "when": "job.failed"}, {"task": "hello"}]);
    log.send([
        with_clean_up(
            "safe",
            json!([{"task": "hello"}, {"task": "hello"}]),
            always,
        ),
        workflow("all", json!([{"workflow": "safe"}, {"task": "hello"}])),
        order("all", &[1], json!({})),
    ]);
    log.send(succeeds(1));
    log.send([fails(1), fails(1), succeeds(1)].concat());
    log.send([steer("retry", &[])]);
    log.send([succeeds(1), succeeds(1), fails(1)].concat());
    log.send([steer("skip", &[])]);
    log.send(succeeds(1));
    log.send([order("all", &[1, 2], json!({"tolerate": 1}))]);
    log.send([fails(1), succeeds(1), succeeds(1)].concat());
    log.send([fails(2), succeeds(2), succeeds(2)].concat());
    log.send([steer("skip", &[])]);
}

/// A cancelled job runs until its machines have cleaned up, or until a second cancel.
pub fn cancels_with_clean_up(log: &mut SceneLog) {
    let steps = json!([{"task": "hello", "at_once": 1}, {"boot": "live"}]);
    let always = json!([{"task": "hello", "one": true}]);
    log.send([
        with_clean_up("safe", steps, always),
        order("safe", &[1, 2], json!({})),
        First.starts(1),
        steer("cancel", &[]),
    ]);
    log.send(succeeds(1));
    log.send([order("safe", &[3], json!({}))]);
    log.send(succeeds(3));
    log.send([First.starts(3), steer("cancel", &[]), steer("cancel", &[])]);
}

/// Outputs are kept in a profile, some only the first time.
pub fn kept_outputs(log: &mut SceneLog) {
    let keeps = json!({"profile": "of-{{ machine.labels.role }}", "keeps": ["spare"], "keeps_once": ["key", "pin"],
        "groups": {"peers": "role=web"}});
    log.send([
        put("param", json!({"name": "pin", "secure": true})),
        task("init", keeps),
        order("init", &[1, 2, 3], json!({})),
    ]);
    for machine in [1, 2, 3] {
        let left =
            json!({"params": {"spare": machine, "key": machine}, "sealed": {"pin": sealed()}});
        log.send(runs(machine, left));
    }
}

/// The reboots that scripts ask for take turns, and one that is refused fails its step.
pub fn refused_reboots(log: &mut SceneLog) {
    log.send([order("hello", &[1, 2], json!({}))]);
    log.send(runs(1, json!({"reboot": true})));
    log.send(runs(2, json!({"reboot": true})));
    log.send([
        First.starts(2),
        First.starts(1),
        report(1, json!({"sequel": null, "message": "inhibited"})),
        First.starts(2),
        steer("skip", &[]),
        First.starts(2),
        Rebooted.appears(2),
    ]);
}

/// Steps and tasks that cannot be written, and those that cannot be ordered.
pub fn refusals(log: &mut SceneLog) {
    log.send([put("param", json!({"name": "pin", "secure": true}))]);
    let steps = [
        json!({"task": "hello", "at_once": "many"}),
        json!({"task": "hello", "on": "role in web"}),
        json!({"task": "hello", "when": "params.a =="}),
        json!({"task": "hello", "when": "params.a | int"}),
        json!({"task": "hello", "params": {"pin": "1"}}),
        json!({"reboot": true, "delegate_to": "m4"}),
        json!({"task": "hello", "at_once": "$none"}),
        json!({"task": "hello", "on": "role=$none"}),
        json!({"task": "hello", "delegate_to": "role=none"}),
        json!({"task": "patch", "delegate_to": "m4"}),
        json!({"task": "hello", "when": "machine.name > 1"}),
    ];
    for (number, step) in steps.into_iter().enumerate() {
        let name = format!("w{number}");
        log.send([
            workflow(&name, json!([step])),
            order(&name, &[1], json!({})),
        ]);
    }
    log.send([
        task("t", json!({"keeps": ["a"], "keeps_once": ["a"]})),
        task("t", json!({"keeps_once": ["bmc"]})),
        task("t", json!({"profile": "{{ outputs.a }}"})),
        task("t", json!({"groups": {"all": "a in"}})),
    ]);
}
