//! The steps of `always` run after a success, a failure and a cancel.

use muster_model::command::Steering::{Cancel, Retry, Skip};
use serde_json::json;

use super::{FIRST, World, site};

/// The workflow `rolling` drains, patches and undrains one machine after the other. `guarded` mutes alerts around that.
fn rack(machines: u16) -> World {
    let mut world = site(machines);
    world.tasks("mute drain patch undrain tell unmute");
    let always = json!([{"task": "undrain"}, {"task": "tell", "when": "job.failed"}]);
    let steps = json!([{"task": "drain"}, {"task": "patch"}]);
    world.put(
        "workflow",
        json!({"name": "each", "steps": steps, "always": always}),
    );
    world.workflow("rolling", json!([{"workflow": "each", "at_once": 1}]));
    let steps = json!([{"task": "mute", "one": true}, {"workflow": "rolling"}]);
    let always = json!([{"task": "unmute", "one": true}]);
    world.put(
        "workflow",
        json!({"name": "guarded", "steps": steps, "always": always}),
    );
    world
}

#[test]
fn they_follow_a_success() {
    let mut world = rack(2);
    world.order("guarded");
    assert_eq!(
        world.play("m1 m2"),
        "mute:m1 drain:m1 patch:m1 undrain:m1 drain:m2 patch:m2 undrain:m2 unmute:m1"
    );
    world.shows("done: done done");
}

#[test]
fn a_machine_that_fails_cleans_up_and_a_retry_begins_its_workflow_again() {
    let mut world = rack(2);
    world.order("rolling");
    world.succeed("m1");
    world.fail("m1");
    assert!(world.has_alerted());
    assert_eq!(world.play("m1 m2"), "undrain:m1 tell:m1");
    world.shows("paused: failed queued");
    assert_eq!(world.run_of("m1").message(), "exit status 1");

    world.steer(Retry, &[]);
    assert_eq!(world.play("m1"), "drain:m1 patch:m1 undrain:m1");
    world.fail("m2");
    assert_eq!(world.play("m2"), "undrain:m2 tell:m2");
    world.steer(Skip, &[]);
    world.shows("done: done done");
}

#[test]
fn a_clean_up_that_fails_too_is_told() {
    let mut world = rack(1);
    world.order("rolling");
    world.fail("m1");
    for _ in ["undrain", "tell"] {
        world.fail("m1");
        assert!(world.has_alerted());
    }
    world.shows("paused: failed");
    assert_eq!(
        world.state.job(1).unwrap().1.why,
        "`drain` failed on m1: exit status 1; in the clean-up, `undrain` failed on m1: exit status 1"
    );
}

#[test]
fn one_cannot_clean_up_inside_a_place() {
    let mut world = rack(2);
    world.workflow("w", json!([{"workflow": "guarded", "at_once": 1}]));
    world.refuses(
        world.order_with("w", |_| {}),
        "while other machines still work",
    );
}

#[test]
fn a_failure_that_is_tolerated_cleans_up_before_the_next_machine_begins() {
    let mut world = rack(2);
    world.run(world.order_with("rolling", |it| it.tolerate = 1));
    world.fail("m1");
    world.fail("m1");
    world.shows("running: ready queued");
    assert_eq!(world.play("m1"), "tell:m1");
    world.fail("m2");
    world.play("m2");
    world.shows("paused: dropped failed");
}

#[test]
fn a_cancel_cleans_up_what_was_begun_and_nothing_else() {
    let mut world = rack(3);
    world.order("guarded");
    world.succeed("m1");
    world.succeed("m1");
    let report = world.script("m1", FIRST);
    world.steer(Cancel, &[]);
    assert!(world.state.is_called_off(1, report.machine, report.start));
    world.send(report);
    assert_eq!(world.play("m3 m2 m1"), "undrain:m1 tell:m1 unmute:m1");
    world.shows("cancelled: cancelled cancelled cancelled");
}

#[test]
fn a_cancel_after_a_failure_does_only_what_is_left() {
    let mut world = rack(2);
    world.order("guarded");
    world.succeed("m1");
    world.fail("m1");
    assert_eq!(world.play("m1 m2"), "undrain:m1 tell:m1");
    world.steer(Cancel, &[]);
    world.fail("m1");
    world.shows("cancelled: cancelled cancelled");
    assert!(
        world
            .state
            .job(1)
            .unwrap()
            .1
            .why
            .contains("has failed on 1")
    );
}

#[test]
fn a_cancel_lets_a_step_of_always_go_on_and_a_second_one_ends_it() {
    let mut world = rack(1);
    world.order("rolling");
    world.succeed("m1");
    world.succeed("m1");
    let report = world.script("m1", FIRST);
    world.steer(Cancel, &[]);
    assert!(!world.state.is_called_off(1, report.machine, report.start));
    world.shows("running: running");
    world.steer(Cancel, &[]);
    assert!(world.state.is_called_off(1, report.machine, report.start));
    world.shows("cancelled: cancelled");
}

#[test]
fn nothing_is_cleaned_up_while_a_script_may_still_run() {
    let mut world = rack(1);
    world.order("rolling");
    world.script("m1", FIRST);
    world.tidy_after(4000);
    world.shows("paused: interrupted");
    world.steer(Cancel, &[]);
    assert_eq!(world.play("m1"), "undrain:m1 tell:m1");
    world.shows("cancelled: cancelled");
}

#[test]
fn after_a_drop_another_machine_does_a_workflow_that_is_for_one() {
    let mut world = rack(2);
    world.workflow("w", json!([{"workflow": "each", "one": true}]));
    world.run(world.order_with("w", |it| it.tolerate = 1));
    world.fail("m1");
    assert_eq!(
        world.play("m2 m1"),
        "undrain:m1 tell:m1 drain:m2 patch:m2 undrain:m2"
    );
    world.shows("failed: dropped done");
}

#[test]
fn a_cancel_waits_for_a_script_that_cannot_be_stopped() {
    let mut world = rack(1);
    world.put(
        "task",
        json!({"name": "drain", "script": "true", "unstoppable": true}),
    );
    world.order("rolling");
    let report = world.script("m1", FIRST);
    world.steer(Cancel, &[]);
    world.tidy_after(600);
    world.shows("running: running");
    world.send(report);
    assert_eq!(world.play("m1"), "undrain:m1 tell:m1");
    world.shows("cancelled: cancelled");
}

#[test]
fn a_failure_in_always_does_not_lose_the_steps_after_it() {
    let mut world = rack(1);
    let always = json!([{"task": "unmute"}]);
    world.put(
        "workflow",
        json!({"name": "w", "steps": [{"workflow": "each"}], "always": always}),
    );
    world.order("w");
    world.succeed("m1");
    world.succeed("m1");
    world.fail("m1");
    assert_eq!(world.play("m1"), "tell:m1 unmute:m1");
}

#[test]
fn a_machine_that_has_not_begun_has_nothing_to_clean_up() {
    let mut world = rack(3);
    let steps = json!([{"task": "drain", "at_once": 1}]);
    world.put(
        "workflow",
        json!({"name": "w", "steps": steps, "always": [{"task": "undrain"}]}),
    );
    world.order("w");
    world.succeed("m1");
    world.steer(Cancel, &["m2"]);
    world.steer(Cancel, &["m3"]);
    world.steer(Cancel, &[]);
    assert_eq!(world.play("m1 m2 m3"), "undrain:m1 undrain:m2 undrain:m3");

    world.order("w");
    world.steer(Cancel, &[]);
    assert_eq!(world.play("m1 m2 m3"), "undrain:m1");
}

#[test]
fn a_machine_that_cleans_up_for_a_nested_workflow_does_so_for_the_outer_one() {
    let mut world = site(2);
    world.tasks("drain undrain unmute");
    world.label("m1", "role", "db");
    let steps = json!([{"task": "drain", "on": "role=db"}]);
    world.put(
        "workflow",
        json!({"name": "inner", "steps": steps, "always": [{"task": "undrain"}]}),
    );
    let steps = json!([{"workflow": "inner"}]);
    world.put(
        "workflow",
        json!({"name": "outer", "steps": steps, "always": [{"task": "unmute"}]}),
    );
    world.order("outer");
    world.steer(Cancel, &[]);

    let played = world.play("m1 m2");
    let of_m2 = Vec::from_iter(played.split(' ').filter(|step| step.ends_with(":m2")));
    assert_eq!(of_m2.join(" "), "undrain:m2 unmute:m2");
}

#[test]
fn a_cancel_of_the_job_adds_no_clean_up_for_a_machine_that_was_cancelled_before_it_began() {
    let mut world = rack(2);
    let steps = json!([{"task": "drain", "at_once": 1}]);
    let always = json!([{"task": "tell", "one": true}, {"task": "undrain"}]);
    world.put(
        "workflow",
        json!({"name": "inner", "steps": steps, "always": always}),
    );
    let steps = json!([{"workflow": "inner"}]);
    world.put(
        "workflow",
        json!({"name": "outer", "steps": steps, "always": [{"task": "unmute"}]}),
    );
    world.order("outer");
    world.steer(Cancel, &["m2"]);
    world.steer(Cancel, &[]);
    assert_eq!(world.play("m1 m2"), "tell:m1 undrain:m1 unmute:m1");
    world.shows("cancelled: cancelled cancelled");
}
