//! The clean-up of nested workflows, the step `bios`, and what a job records of its request.

use serde_json::json;

use crate::rules::cases::uuid;
use crate::rules::schema_5::agents::succeeds;
use crate::rules::schema_5::jobs::{order, steer, workflow};
use crate::rules::schema_5::{SceneLog, power};
use crate::rules::schema_6::jobs::with_clean_up;
use crate::rules::schema_7::machines::edit;

/// A job records the machines that it has left out, and that it cannot see reservations.
pub fn new_fields(log: &mut SceneLog) {
    let skipped = json!({"machine": uuid(3), "name": "m3", "reason": "locked", "detail": "db"});
    let more = json!({"hides_reservations": true, "skipped": [skipped]});
    log.send([order("hello", &[4], more)]);
    log.send(succeeds(4));
}

/// The workflow `outer`, which has the workflow `inner` and a clean-up of its own.
fn outer(log: &mut SceneLog) {
    log.send([with_clean_up(
        "outer",
        json!([{"workflow": "inner"}]),
        json!([{"task": "hello"}]),
    )]);
}

/// Machine 1 has its first step in the `always` of the inner workflow, and cleans up for the outer one too.
pub fn outer_cleanups(log: &mut SceneLog) {
    let steps = json!([{"task": "hello", "on": "role=db"}]);
    log.send([with_clean_up("inner", steps, json!([{"task": "hello"}]))]);
    outer(log);
    log.send([order("outer", &[1, 3], json!({})), steer("cancel", &[])]);
    log.send([1, 3, 1, 3].into_iter().flat_map(succeeds));
}

/// The cancel of a job adds no steps for a machine that was cancelled before it began.
pub fn second_cancels(log: &mut SceneLog) {
    let steps = json!([{"task": "hello", "at_once": 1}]);
    let always = json!([{"task": "hello", "one": true}, {"task": "hello"}]);
    log.send([with_clean_up("inner", steps, always)]);
    outer(log);
    log.send([
        order("outer", &[1, 2], json!({})),
        steer("cancel", &[2]),
        steer("cancel", &[]),
    ]);
    log.send([1, 2, 1, 2, 1].into_iter().flat_map(succeeds));
}

/// The step `bios` applies the param `bios-settings`.
pub fn bios_steps(log: &mut SceneLog) {
    log.send([
        workflow("tune", json!([{"bios": false}])),
        workflow("tune", json!([{"bios": true}])),
        edit(1, json!({"params": {"bios-settings": {"Sriov": true}}})),
        order("tune", &[1], json!({})),
    ]);
    log.send(["configure", "shutdown", "on"].map(|step| power::take(1, step)));
    log.send([power::report(1, "done"), order("tune", &[2], json!({}))]);
}
