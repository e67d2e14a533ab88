//! No script runs twice unless a person has seen why (invariant 17).

use muster_model::command::{Steering, StepReport};
use muster_model::state::AgentAction;
use muster_model::{NextAction, StepOutcome};
use serde_json::json;

use super::{FIRST, LOG, REBOOTED, RESTARTED, failure, process, site};

/// Seen with other tools: a restart of the server jams a job, or hands out the running step again.
#[test]
fn a_script_goes_only_to_the_process_whose_start_was_committed() {
    let mut world = site(1);
    world.order("once");
    let AgentAction::Propose(twin) = world.state.errand(world.uuid("m1"), &RESTARTED) else {
        panic!("a script needs a commit first");
    };
    let report = world.script("m1", FIRST);
    world.refuses(*twin, "does not wait for this agent");
    world.reload();
    assert_eq!(world.call("m1", FIRST), AgentAction::Script(report.start));
    world.send(report);
    world.shows("done: done");
    assert_eq!(world.call("m1", FIRST), AgentAction::Wait);
}

/// Seen with other tools: a step runs again after a reboot, or is shown as running for ever.
#[test]
fn another_process_or_boot_interrupts_a_script_until_a_person_retries() {
    for (other, why) in [(RESTARTED, "knows nothing"), (REBOOTED, "has restarted")] {
        let mut world = site(1);
        world.order("once");
        let first = world.script("m1", FIRST);
        assert_eq!(world.call("m1", other), AgentAction::Wait, "{why}");
        assert!(world.has_alerted() && world.run_of("m1").message().contains(why));
        world.shows("paused: interrupted");
        assert_eq!(world.call("m1", FIRST), AgentAction::Wait, "{why}");

        world.steer(Steering::Retry, &[]);
        assert_ne!(world.script("m1", other).start, first.start);
        assert!(world.state.is_called_off(1, first.machine, first.start));
        // The result of the first attempt is recorded, and does not end the second.
        world.send(first);
        world.shows("running: running");
        assert_eq!(world.run_of("m1").results[0].log, Some(LOG));
    }
}

#[test]
fn a_repeatable_script_runs_again_by_itself_five_times() {
    let mut world = site(1);
    world.order("often");
    for number in 1..=6 {
        world.script("m1", process(number, number));
    }
    assert_eq!(world.call("m1", process(7, 7)), AgentAction::Wait);
    world.shows("paused: interrupted");
}

#[test]
fn a_call_from_before_a_start_does_not_interrupt_it() {
    let mut world = site(1);
    world.order("often");
    world.script("m1", FIRST);
    let AgentAction::Propose(late) = world.state.errand(world.uuid("m1"), &RESTARTED) else {
        panic!("the script is lost");
    };
    let start = world.script("m1", REBOOTED).start;
    world.run(*late);
    assert_eq!(world.call("m1", REBOOTED), AgentAction::Script(start));
}

/// Seen with other tools: a step is shown as failed and without a log, though it ran.
#[test]
fn a_late_report_counts_and_a_repeated_one_changes_nothing() {
    let mut world = site(1);
    world.order("twice");
    let report = world.script("m1", FIRST);
    world.tidy_after(2 * 3600);
    world.shows("paused: interrupted");
    world.send(report.clone());
    world.shows("running: ready");
    let results = Vec::from_iter(
        world
            .run_of("m1")
            .results
            .iter()
            .map(|it| (it.outcome, it.log)),
    );
    assert_eq!(results, [(StepOutcome::Done, Some(LOG))]);

    world.script("m1", FIRST);
    let before = world.run_of("m1").clone();
    world.send(report.clone());
    world.send(failure(report));
    assert_eq!(world.run_of("m1"), &before);
}

/// Seen with other tools: a step that reboots never ends.
#[test]
fn a_reboot_comes_after_the_result_and_is_over_with_another_boot_id() {
    let mut world = site(1);
    world.workflow("w", json!([{"task": "risky"}, {"reboot": true}]));
    world.order("w");
    let report = world.script("m1", FIRST);
    world.send(StepReport {
        reboot: true,
        ..report
    });
    for (by, step) in [
        (FIRST, 0),
        (RESTARTED, 0),
        (REBOOTED, 1),
        (process(2, 4), 1),
    ] {
        assert_eq!(world.call("m1", by), AgentAction::Reboot, "{by:?}");
        assert_eq!(world.run_of("m1").step, step, "{by:?}");
        world.reload();
    }
    assert_eq!(world.call("m1", process(3, 5)), AgentAction::Wait);
    world.shows("done: done");
}

/// Seen with other tools: a loop of reboots, and an "again" that is lost beside a reboot.
#[test]
fn a_script_can_ask_to_run_again_five_times() {
    for reboot in [false, true] {
        let mut world = site(1);
        world.order("risky");
        for number in 1..=6 {
            let by = process(number, number);
            let report = world.script("m1", by);
            world.send(StepReport {
                sequel: Some(NextAction::Again),
                reboot,
                ..report
            });
            if reboot && number < 6 {
                assert_eq!(world.call("m1", by), AgentAction::Reboot);
            }
        }
        world.shows("paused: failed");
    }
}
