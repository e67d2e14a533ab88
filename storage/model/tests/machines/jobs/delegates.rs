//! Steps that run on another machine, inside the place of the machine for which they run.

use muster_model::Command;
use muster_model::command::Steering::Cancel;
use muster_model::state::AgentAction;
use serde_json::{Value, json};

use super::{FIRST, RESTARTED, World, site};

/// `m1` and `m2` have the role `boss`. The workflow `w` drains a machine from there, and then patches it.
fn rack(delegate_to: Value) -> World {
    let mut world = site(4);
    world.tasks("drain patch");
    world.label("m1 m2", "role", "boss");
    world.workflow(
        "w",
        json!([{"task": "drain", "delegate_to": delegate_to}, {"task": "patch"}]),
    );
    world
}

impl World {
    #[track_caller]
    fn order_for(&mut self, machines: &str) {
        let machines = machines.split(' ').map(|it| self.uuid(it)).collect();
        self.run(self.order_with("w", |it| it.machines = machines));
    }
}

#[test]
fn a_machine_outside_the_order_does_the_step_and_the_outputs_are_not_its_own() {
    let mut world = rack(json!("role=boss"));
    world.order_for("m3");
    assert_eq!(world.play("m3"), "");
    assert!(world.state.has_work(world.uuid("m1")));
    world.leave_outputs("m1", &[("token", "t")]);
    assert_eq!(world.state.outputs(1, world.uuid("m3")).count(), 1);
    assert_eq!(world.play("m1 m2 m3"), "patch:m3");
    assert_eq!(
        world.run_of("m3").results[0].delegate,
        Some(world.uuid("m1"))
    );
}

#[test]
fn a_machine_is_its_own_delegate_only_if_there_is_no_other() {
    for (delegate_to, ran) in [
        ("role=boss", "drain:m1@m2 patch:m1"),
        ("m1", "drain:m1@m1 patch:m1"),
    ] {
        let mut world = rack(json!(delegate_to));
        world.order_for("m1");
        assert_eq!(world.play("m1 m2"), ran);
    }
}

#[test]
fn a_silent_delegate_is_passed_over_and_gets_no_start_afterwards() {
    let mut world = rack(json!("role=boss"));
    world.order_for("m3");
    let AgentAction::Propose(late) = world.state.errand(world.uuid("m1"), &FIRST) else {
        panic!("m1 is chosen");
    };
    world.tidy_after(30);
    world.refuses(*late, "does not wait for this agent");
    assert_eq!(world.play("m1 m2 m3"), "drain:m3@m2 patch:m3");

    world.order_for("m3");
    for secs in [30, 30, 180] {
        world.tidy_after(secs);
    }
    world.shows("paused: failed");
    assert!(
        world
            .run_of("m3")
            .message()
            .contains("the agent of m1 has not called")
    );
}

#[test]
fn a_delegate_has_one_start_at_a_time_and_is_not_silent_while_it_works() {
    let mut world = rack(json!("m1"));
    world.order_for("m3");
    world.order_for("m4");
    let report = world.script("m1", FIRST);
    assert_eq!(world.call("m1", FIRST), AgentAction::Script(report.start));
    world.tidy_after(1000);
    world.pass(1);
    world.send(report);
    world.tidy_after(179);
    assert_eq!(world.state.count_runs(1, |it| it.is_stuck()), 0);
    assert_eq!(world.state.count_runs(2, |it| it.is_stuck()), 0);
    assert!(world.play("m1").ends_with("@m1"));
}

#[test]
fn a_script_that_its_delegate_has_lost_does_not_run_again() {
    let mut world = rack(json!("role=boss"));
    world.order_for("m3");
    let report = world.script("m1", FIRST);
    assert_eq!(world.call("m1", RESTARTED), AgentAction::Wait);
    assert_eq!(world.play("m2"), "");
    world.shows("paused: interrupted");
    world.steer(Cancel, &[]);
    world.reload();
    let of = |agent| {
        world
            .state
            .run_with_start(world.uuid(agent), 1, report.start)
    };
    assert_eq!(of("m1").unwrap().name, "m3");
    assert!(of("m2").is_none() && of("m3").is_none());
}

#[test]
fn a_delegate_must_meet_its_condition_and_be_unlocked() {
    let mut world = rack(json!({"on": "role=boss", "when": "machine.name != 'm1'"}));
    world.order_for("m3");
    assert_eq!(world.play("m1 m2 m3"), "drain:m3@m2 patch:m3");
    world.run(Command::LockMachine {
        machine: world.uuid("m2"),
        reason: String::new(),
    });
    world.order_for("m3");
    world.shows("paused: failed");
    assert!(
        world
            .run_of("m3")
            .message()
            .contains("meets `machine.name != 'm1'`")
    );
}

#[test]
fn an_order_without_a_delegate_is_refused() {
    for (delegate_to, words) in [
        ("role=king", "no machine fits `role=king`"),
        ("m9", "no machine has the name `m9`"),
        (
            "rack={{ machine.labels.rack }}",
            "label `rack` has no value",
        ),
    ] {
        let mut world = rack(json!(delegate_to));
        world.refuses(world.order_with("w", |_| {}), words);
    }
    let mut world = site(1);
    world.workflow("w", json!([{"task": "risky", "delegate_to": "m1"}]));
    world.refuses(world.order_with("w", |_| {}), "destroys or reboots");
}
