//! Inspecting a failed machine, skipping a dead one, and retrying on another delegate.

use muster_model::command::JobCommand;
use muster_model::command::Steering::{Cancel, Retry, Skip};
use muster_model::state::AgentAction;
use muster_model::{NextAction, OutputValue, Task};
use serde_json::json;

use super::{FIRST, RESTARTED, World, site};

/// What `muster exec m1` orders.
pub(super) fn exec(world: &World) -> JobCommand {
    let task = Task {
        name: "exec".into(),
        script: "true".into(),
        ..Task::default()
    };
    world.order_with("exec", |order| {
        order.task = Some(Box::new(task));
        order.tolerate = 1;
        order.machines = vec![world.uuid("m1")];
    })
}

#[test]
fn a_command_inspects_a_failed_machine_whose_job_waits_for_it() {
    let mut world = site(1);
    world.order("twice");
    world.fail("m1");
    let decisions = [Retry, Skip, Cancel].map(|how| world.steering(how, &[]));
    let retry = world.steering(Retry, &[]);
    world.refuses(world.order_with("once", |_| {}), "it is in job 1");

    world.run(exec(&world));
    world.reload();
    world.refuses(exec(&world), "it is in job 2");
    for decision in decisions {
        world.refuses(decision, "is running a command in job 2");
    }
    assert_eq!(world.play("m1"), "exec:m1");
    world.shows("done: done");

    world.run(exec(&world));
    world.tidy_after(180);
    world.shows("failed: dropped");
    world.run(retry);
    assert_eq!(world.play("m1"), "once:m1 once:m1");
}

#[test]
fn no_command_runs_on_a_machine_that_may_still_be_at_its_step() {
    let mut world = site(1);
    world.order("once");
    world.refuses(exec(&world), "it is in job 1");
    world.script("m1", FIRST);
    world.refuses(exec(&world), "it is in job 1");
    world.call("m1", RESTARTED);
    world.shows("paused: interrupted");
    world.refuses(exec(&world), "it is in job 1");
}

#[test]
fn a_step_that_waits_for_its_agent_is_skipped_only_by_name() {
    let mut world = site(2);
    world.workflow("w", json!([{"task": "once"}, {"task": "often"}]));
    world.order("w");
    let AgentAction::Propose(late) = world.state.errand(world.uuid("m1"), &FIRST) else {
        panic!("m1 has a step");
    };
    world.script("m2", FIRST);
    world.refuses(world.steering(Skip, &[]), "no machine");
    world.refuses(world.steering(Skip, &["m2"]), "it is running");
    world.steer(Skip, &["m1"]);
    world.refuses(*late, "does not wait for this agent");
    assert_eq!(world.play("m1"), "often:m1");
}

#[test]
fn a_dead_machine_cannot_skip_a_step_that_one_machine_does_for_all() {
    let mut world = site(2);
    world.workflow("w", json!([{"task": "once", "one": true}]));
    world.order("w");
    world.refuses(world.steering(Skip, &["m1"]), "it is ready");
}

/// `m3` waits for `m1` or `m2` to do its step.
fn delegated() -> World {
    let mut world = site(3);
    world.label("m1 m2", "role", "boss");
    world.workflow("w", json!([{"task": "once", "delegate_to": "role=boss"}]));
    let machines = vec![world.uuid("m3")];
    world.run(world.order_with("w", |order| order.machines = machines));
    world
}

#[test]
fn a_step_that_waits_for_a_delegate_cannot_be_skipped() {
    let mut world = delegated();
    world.refuses(world.steering(Skip, &["m3"]), "it is ready");
}

#[test]
fn retries_go_to_each_delegate_in_turn() {
    let mut world = delegated();
    for delegate in ["m1", "m2", "m1"] {
        world.fail(delegate);
        world.steer(Retry, &[]);
    }
    assert_eq!(world.play("m1 m2"), "once:m3@m2");
}

fn decline(world: &mut World, delegate: &str) {
    let mut report = world.script(delegate, FIRST);
    report.sequel = Some(NextAction::Again);
    report.message = format!("{delegate} is unhealthy");
    let empty = OutputValue::Plain(String::new());
    report.outputs.insert("muster-decline".into(), empty);
    world.send(report.clone());
    // An agent repeats a report whose answer was lost.
    world.send(report);
}

#[test]
fn a_declined_step_goes_to_the_next_delegate() {
    let mut world = delegated();
    decline(&mut world, "m1");
    assert_eq!(world.play("m1 m2"), "once:m3@m2");
    world.shows("done: done");
}

#[test]
fn a_step_fails_when_all_delegates_have_declined() {
    let mut world = delegated();
    decline(&mut world, "m1");
    decline(&mut world, "m2");
    world.shows("paused: failed");
    assert_eq!(world.run_of("m3").message(), "m2 is unhealthy");
    world.steer(Retry, &[]);
    decline(&mut world, "m2");
    assert_eq!(world.play("m1 m2"), "once:m3@m1");
}
