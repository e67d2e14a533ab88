//! Tests of `jobs/wait.rs`.

use std::time::Duration;

use clap::Parser as _;
use muster_cli::test_support::jobs::JobVerb;
use muster_cli::test_support::jobs_wait::goes_on_by_itself;
use muster_cli::{Cli, Command};
use muster_types::jobs::JobAnswer;

#[test]
fn a_pause_for_a_failure_is_awaited_until_no_machine_works() {
    for (held, phase, goes_on) in [
        (false, "running", true),
        (false, "ready", true),
        (false, "failed", false),
        (true, "running", false),
    ] {
        let job = serde_json::json!({"phase": "paused", "held": held, "counts": {phase: 1}});
        let job: JobAnswer = muster_cli::test_support::requests::read(&job).unwrap();
        assert_eq!(goes_on_by_itself(&job), goes_on, "{held} {phase}");
    }
}

#[test]
fn only_a_typed_timeout_ends_the_wait() {
    let hours = Some(Duration::from_secs(7200));
    for (words, timeout) in [
        ("muster jobs wait 7", None),
        ("muster jobs wait 7 --timeout 2h", hours),
        ("muster --timeout 2h jobs wait 7", hours),
    ] {
        let command = Cli::try_parse_from(words.split(' ')).unwrap().command;
        let Command::Jobs(JobVerb::Wait(options)) = command else {
            panic!("{words} is another command");
        };
        assert_eq!(options.timeout.0, timeout, "{words}");
    }
}
