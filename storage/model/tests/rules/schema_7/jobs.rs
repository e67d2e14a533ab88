//! The recovery of jobs, locks on profiles, and the new syntax of selectors.

use serde_json::{Value, json};

use crate::rules::schema_5::agents::{fails, report, succeeds};
use crate::rules::schema_5::jobs::{order, steer, task, workflow};
use crate::rules::schema_5::{MACHINES, SceneLog};
use crate::rules::schema_6::jobs::delegate_starts;
use crate::rules::schema_6::permissions::label;

pub fn exec(machine: u8) -> Value {
    order(
        "exec",
        &[machine],
        json!({"task": {"name": "exec", "script": "uptime"}}),
    )
}

pub fn declines(machine: u8) -> [Value; 2] {
    let decline = json!({"sequel": "again", "outputs": {"muster-decline": {"plain": "not ready"}}});
    [delegate_starts(machine), report(machine, decline)]
}

/// One command at a time can inspect a failed machine, and a step that waits for its agent can be skipped.
pub fn recovery(log: &mut SceneLog) {
    log.send([
        workflow(
            "twice",
            json!([{"task": "hello"}, {"task": "hello", "one": true}]),
        ),
        order("twice", &[1], json!({})),
        exec(1),
    ]);
    log.send(fails(1));
    log.send([
        order("hello", &[1], json!({})),
        exec(1),
        exec(1),
        steer("retry", &[1]),
    ]);
    log.send(succeeds(1));
    log.send(["retry", "skip", "skip", "cancel"].map(|how| steer(how, &[1])));
}

/// A step fails when all delegates have declined it. A retry avoids the one that has failed last.
pub fn declined_steps(log: &mut SceneLog) {
    log.send([
        workflow(
            "drain",
            json!([{"task": "hello", "delegate_to": "role=db"}]),
        ),
        order("drain", &[1], json!({})),
    ]);
    log.send([1, 1].into_iter().flat_map(declines));
    for result in [json!({"sequel": null}), json!({})] {
        log.send([steer("retry", &[]), delegate_starts(1), report(1, result)]);
    }
}

/// At most one open job locks a profile.
pub fn locked_profiles(log: &mut SceneLog) {
    log.send([
        task("init", json!({"locks_profile": true})),
        task(
            "init",
            json!({"locks_profile": true, "profile": "cluster", "keeps": ["spare"]}),
        ),
        order("init", &[1], json!({})),
        order("init", &[2], json!({})),
    ]);
    log.send(succeeds(1));
    log.send([order("init", &[2], json!({}))]);
}

/// Selectors have ranges, patterns and quotes.
pub fn selectors(log: &mut SceneLog) {
    log.send(MACHINES.map(|number| label(number, &format!("r{number}"))));
    for on in ["role=r[1-2]", "role!=r*", "role='r3'", "role=r[2-1]"] {
        log.send([
            workflow("some", json!([{"task": "hello", "on": on}])),
            order("some", &MACHINES, json!({})),
            steer("cancel", &[]),
        ]);
    }
}
