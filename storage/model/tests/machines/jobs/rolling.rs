//! How many machines work at a time, and what people say about a job.

use muster_model::RunPhase;
use muster_model::command::PowerCommand;
use muster_model::command::Steering::{Approve, Cancel, Pause, Resume, Retry, Skip};
use muster_model::journal::{Body, JournalEntry, Stream};
use muster_model::state::AgentAction;
use serde_json::json;

use super::{FIRST, World, site};
use crate::machines::DAY;

#[test]
fn what_reboots_goes_one_at_a_time_and_no_limit_of_a_workflow_is_raised() {
    for (name, at_once, phases) in [
        ("once", None, "running: ready ready ready"),
        ("risky", None, "running: ready queued queued"),
        ("risky", Some(2), "running: ready ready queued"),
        ("pairs", Some(3), "running: ready ready queued"),
        ("pairs", Some(1), "running: ready queued queued"),
        ("outer", None, "running: ready queued queued"),
    ] {
        let mut world = site(3);
        world.workflow("pairs", json!([{"task": "once", "at_once": 2}]));
        world.workflow("outer", json!([{"workflow": "pairs", "at_once": 1}]));
        world.run(world.order_with(name, |it| it.at_once = at_once));
        world.shows(phases);
    }
}

#[test]
fn at_most_a_thousand_machines_wait_for_their_agents() {
    let mut world = site(1002);
    world.order("once");
    for (machine, running, queued) in [("m1", 1, 1), ("m10", 2, 0)] {
        world.script(machine, FIRST);
        world.reload();
        let count = |phase| world.state.count_runs(1, |it| it == phase);
        assert_eq!(
            (count(RunPhase::Ready), count(RunPhase::Queued)),
            (1000, queued)
        );
        assert_eq!(world.state.running_steps(), running);
    }
    world.steer(Cancel, &[]);
    assert_eq!(world.state.running_steps(), 0);

    // All have a place when the job pauses.
    world.order("twice");
    let reports = ["m1", "m10"].map(|it| world.script(it, FIRST));
    world.steer(Pause, &[]);
    reports.into_iter().for_each(|it| world.send(it));
    world.steer(Resume, &[]);
    let paused = |world: &World| world.state.count_runs(2, |it| it == RunPhase::Paused);
    assert_eq!(paused(&world), 2);
    world.script("m1", FIRST);
    assert_eq!(paused(&world), 1);
}

#[test]
fn a_failed_machine_keeps_its_place_until_a_person_decides() {
    let mut world = site(3);
    world.order("risky");
    world.fail("m1");
    assert!(world.has_alerted());
    world.reload();
    world.shows("paused: failed queued queued");
    assert_eq!(world.call("m2", FIRST), AgentAction::Wait);
    world.refuses(world.steering(Retry, &["m2"]), "it is queued");
    world.steer(Retry, &[]);
    world.fail("m1");
    world.steer(Skip, &["m1"]);
    world.shows("running: done ready queued");
    world.steer(Cancel, &["m2"]);
    world.succeed("m3");
    world.shows("failed: done cancelled done");
    world.refuses(world.steering(Resume, &[]), "has ended");
}

/// Seen with other tools: unreachable machines do not count as failures.
#[test]
fn one_number_of_failures_is_tolerated_and_unreachable_machines_count() {
    let mut world = site(3);
    world.run(world.order_with("risky", |it| it.tolerate = 1));
    world.tidy_after(600);
    world.shows("running: dropped ready queued");
    world.fail("m2");
    world.shows("paused: dropped failed queued");
}

/// Seen with other tools: a bad image takes down one machine after the other.
#[test]
fn a_machine_that_does_not_come_back_keeps_its_place_whatever_is_tolerated() {
    let mut world = site(2);
    world.workflow("w", json!([{"reboot": true}]));
    world.run(world.order_with("w", |it| it.tolerate = 2));
    assert_eq!(world.call("m1", FIRST), AgentAction::Reboot);
    world.tidy_after(1800);
    assert!(world.has_alerted());
    world.tidy_after(DAY);
    world.shows("paused: interrupted queued");
    world.call("m1", super::REBOOTED);
    world.shows("running: done ready");
}

#[test]
fn a_pause_lets_a_script_end_and_a_cancel_calls_it_off() {
    let mut world = site(2);
    world.order("twice");
    let report = world.script("m1", FIRST);
    world.steer(Pause, &[]);
    assert!(!world.state.is_called_off(1, report.machine, report.start));
    world.send(report);
    world.tidy_after(DAY);
    assert_eq!(world.call("m2", FIRST), AgentAction::Wait);
    world.shows("paused: paused paused");

    world.steer(Resume, &[]);
    let report = world.script("m1", FIRST);
    world.steer(Cancel, &[]);
    assert!(world.state.is_called_off(1, report.machine, report.start));
    world.send(report);
    world.shows("cancelled: cancelled cancelled");
}

#[test]
fn a_question_waits_for_a_person_as_long_as_it_takes() {
    let mut world = site(2);
    world.workflow("w", json!([{"approve": "Sure?"}, {"task": "once"}]));
    world.order("w");
    world.tidy_after(60 * DAY);
    assert_eq!(world.call("m1", FIRST), AgentAction::Wait);
    world.refuses(world.steering(Skip, &[]), "no machine");
    world.steer(Approve, &["m1"]);
    world.shows("running: ready asking");
}

#[test]
fn after_a_restore_nothing_begins_until_the_cluster_and_the_job_are_resumed() {
    let mut world = site(2);
    world.order("risky");
    world.restore();
    // The old cluster may have given out the script.
    assert_eq!(world.call("m1", FIRST), AgentAction::Wait);
    world.refuses(world.steering(Resume, &[]), "was restored");
    world.run(PowerCommand::Resume);
    world.shows("paused: interrupted queued");
    world.steer(Skip, &[]);
    world.shows("paused: done queued");
    world.steer(Resume, &[]);
    world.shows("running: done ready");
}

#[test]
fn orders_decisions_and_results_are_in_the_audit_record() {
    let mut world = site(1);
    world.order("once");
    world.fail("m1");
    world.steer(Retry, &["m1"]);
    world.succeed("m1");
    let of_machines = world.state.tail(Stream::Machines, 0);
    let entries = world.state.tail(Stream::Audit, 0).chain(of_machines);
    let acts = entries.filter_map(
        |it| match JournalEntry::decode(&it.stored.0).unwrap().body {
            Body::Act(it) => Some(format!(
                "{} {} {}: {}",
                it.action, it.kind, it.key, it.detail
            )),
            Body::LeasePeriod(_) => None,
        },
    );
    let acts = Vec::from_iter(acts);
    for expected in [
        "enrolled agent m1",
        "ordered job 1: once on m1",
        "failed run m1: job 1, once: exit status 1",
        "retried job 1: m1",
        "done run m1",
        "done job 1",
    ] {
        let count = acts.iter().filter(|it| it.starts_with(expected)).count();
        assert_eq!(count, 1, "{expected}: {acts:#?}");
    }
}
