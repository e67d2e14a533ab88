//! A machine keeps its place for all steps inside `at_once`, and `one` is chosen when its turn comes.

use muster_model::command::Steering::{Cancel, Pause, Resume, Retry};
use muster_model::command::StepReport;
use muster_model::state::AgentAction;
use serde_json::json;

use super::{FIRST, REBOOTED, World, site};
use crate::machines::put;

/// `m1` and `m3` have the role `web`.
fn rack() -> World {
    let mut world = site(3);
    world.tasks("drain patch undrain");
    world.label("m1 m3", "role", "web");
    world
}

#[test]
fn inside_a_place_on_only_chooses_who_does_a_step() {
    let mut world = rack();
    let web = json!({"role": "web"});
    let steps =
        json!([{"task": "drain", "on": web}, {"task": "patch"}, {"task": "undrain", "on": web}]);
    world.workflow("inner", steps);
    world.workflow("outer", json!([{"workflow": "inner", "at_once": 1}]));
    world.order("outer");
    assert_eq!(
        world.play("m3 m2 m1"),
        "drain:m1 patch:m1 undrain:m1 patch:m2 drain:m3 patch:m3 undrain:m3"
    );
    world.order("inner");
    assert_eq!(
        world.play("m1 m2 m3"),
        "drain:m1 drain:m3 patch:m1 patch:m2 patch:m3 undrain:m1 undrain:m3"
    );
}

#[test]
fn a_smaller_limit_inside_a_place_holds_for_all_of_it() {
    let mut world = rack();
    world.workflow(
        "inner",
        json!([{"task": "drain"}, {"task": "patch", "at_once": 2}]),
    );
    world.workflow("outer", json!([{"workflow": "inner", "at_once": "all"}]));
    world.order("outer");
    world.shows("running: ready ready queued");
}

#[test]
fn a_limit_comes_from_a_param() {
    let mut world = rack();
    world.workflow("w", json!([{"task": "risky", "at_once": "$batch"}]));
    world.refuses(
        world.order_with("w", |_| {}),
        "give the job the param batch=NUMBER",
    );
    for (batch, phases) in [
        (json!(2), "ready ready queued"),
        (json!("all"), "ready ready ready"),
    ] {
        world.run(world.order_with("w", |it| it.params = [("batch".into(), batch)].into()));
        world.shows(&format!("running: {phases}"));
        world.steer(Cancel, &[]);
    }
    let wrong = json!({"name": "x", "steps": [{"task": "once", "at_once": "many"}]});
    world.refuses(
        put("workflow", wrong),
        "must be a number, `all` or `$PARAM`",
    );
}

#[test]
fn after_a_failure_the_machines_with_a_place_finish_their_group() {
    let mut world = rack();
    world.workflow("w", json!([{"task": "drain"}, {"task": "undrain"}]));
    world.run(world.order_with("w", |it| it.at_once = Some(2)));
    world.fail("m1");
    assert_eq!(world.play("m1 m2 m3"), "drain:m2 undrain:m2");
    world.shows("paused: failed done queued");
}

#[test]
fn reboots_that_a_task_has_not_announced_take_turns() {
    let mut world = site(3);
    world.order("once");
    for machine in ["m2", "m1", "m3"] {
        let report = world.script(machine, FIRST);
        world.send(StepReport {
            reboot: true,
            ..report
        });
    }
    world.steer(Pause, &[]);
    world.steer(Resume, &[]);
    world.reload();
    world.shows("running: waiting ready waiting");
    assert_eq!(world.call("m1", FIRST), AgentAction::Wait);
    assert_eq!(world.call("m2", FIRST), AgentAction::Reboot);
    world.tidy_after(1800);
    world.shows("paused: waiting interrupted waiting");
    world.call("m2", REBOOTED);
    world.shows("running: ready done waiting");
}

#[test]
fn one_is_the_first_by_name_that_is_still_in_the_job() {
    let mut world = rack();
    world.workflow(
        "w",
        json!([{"task": "drain"}, {"task": "patch", "one": true}]),
    );
    world.order("w");
    assert_eq!(
        world.play("m3 m2 m1"),
        "drain:m3 drain:m2 drain:m1 patch:m1"
    );
    world.shows("done: done done done");

    world.run(world.order_with("w", |it| it.tolerate = 2));
    world.fail("m1");
    world.succeed("m2");
    world.succeed("m3");
    world.fail("m2");
    assert_eq!(world.play("m1 m2 m3"), "patch:m3");
}

#[test]
fn one_passes_over_a_silent_machine_for_the_rest_of_the_job() {
    let mut world = rack();
    let steps = json!([{"task": "drain", "one": true}, {"task": "patch", "one": true}]);
    world.workflow("w", steps);
    world.order("w");
    assert_eq!(world.play("m2 m3"), "");
    world.tidy_after(30);
    assert_eq!(world.play("m1 m2 m3"), "drain:m2 patch:m2");
    world.shows("done: done done done");
}

#[test]
fn one_fails_if_all_are_silent_and_a_retry_stays_with_its_machine() {
    let mut world = site(2);
    world.workflow("w", json!([{"task": "once", "one": true}]));
    world.order("w");
    for secs in [30, 30, 180] {
        world.tidy_after(secs);
    }
    world.shows("paused: failed queued");
    world.steer(Retry, &[]);
    assert_eq!(world.play("m2 m1"), "once:m1");
}

#[test]
fn inside_a_place_the_others_wait_for_the_one() {
    let mut world = rack();
    world.workflow(
        "inner",
        json!([{"task": "drain", "one": true}, {"task": "patch"}]),
    );
    world.workflow("outer", json!([{"workflow": "inner", "at_once": 2}]));
    world.order("outer");
    world.shows("running: ready waiting queued");
    assert_eq!(
        world.play("m3 m2 m1"),
        "drain:m1 patch:m2 patch:m1 patch:m3"
    );
}

#[test]
fn only_one_of_the_machines_needs_what_a_step_with_one_needs() {
    let mut world = site(2);
    world.workflow("w", json!([{"task": "needy", "one": true}]));
    world.refuses(
        world.order_with("w", |_| {}),
        "m1: task `needy` needs param",
    );
    world.put(
        "machine",
        json!({"name": "m2", "macs": [super::mac(2)], "params": {"layout": "a"}}),
    );
    world.order("w");
    assert_eq!(world.play("m1 m2"), "needy:m2");
}

#[test]
fn a_cancelled_boot_gives_the_bootenv_back() {
    let mut world = site(1);
    world.workflow("w", json!([{"boot": "ram"}]));
    world.order("w");
    assert_eq!(world.booted("m1"), "ram");
    world.tidy_after(1800);
    world.steer(Retry, &[]);
    world.steer(Cancel, &[]);
    assert_eq!(world.booted("m1"), "local");
}
