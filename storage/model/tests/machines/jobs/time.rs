//! Time-outs, and the deletion of old jobs.

use muster_model::{Command, Timestamp};
use serde_json::json;

use super::{FIRST, LOG, site};
use crate::machines::DAY;

#[test]
fn a_script_has_its_three_days_however_the_time_is_corrected() {
    for case in ["not", "forward", "back"] {
        let mut world = site(1);
        world.put(
            "task",
            json!({"name": "burn", "script": "true", "timeout_secs": 3 * DAY}),
        );
        world.pass(10 * DAY);
        world.order("burn");
        world.script("m1", FIRST);
        if case == "forward" {
            let to = world.now.plus_secs(5 * DAY);
            world.run(Command::CorrectTime { to });
            world.now = to;
        } else if case == "back" {
            let to = Timestamp(world.now.0 - 5 * DAY * 1000);
            world.run(Command::SetTimeBack { to });
        }
        world.reload();
        world.tidy_after(3 * DAY);
        assert!(!world.has_alerted(), "{case}");
        world.tidy_after(600);
        assert!(world.has_alerted(), "{case}");
    }
}

#[test]
fn a_job_and_its_logs_go_after_thirty_days_and_no_number_comes_twice() {
    let mut world = site(1);
    world.order("once");
    world.succeed("m1");
    world.order("once");
    world.steer(muster_model::command::Steering::Cancel, &[]);
    world.reload();
    world.tidy_after(30 * DAY - 1);
    assert!(world.state.is_log(&LOG.sha256) && !world.state.has_jobs_to_tidy(world.now));
    assert!(world.state.has_jobs_to_tidy(world.now.plus_secs(1)));
    world.tidy_after(1);
    assert!(world.state.job(1).is_none() && !world.state.is_log(&LOG.sha256));
    assert_eq!(world.state.runs(1).count(), 0);
    world.tidy_after(DAY);
    world.order("once");
    assert_eq!(world.job(), 3);
}
