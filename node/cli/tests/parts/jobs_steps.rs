//! Tests of `jobs/steps.rs`.

use muster_cli::test_support::jobs_steps::table;
use muster_cli::test_support::requests::read;
use muster_types::jobs::{JobAnswer, JobMachine};
use serde_json::json;

#[test]
fn conditions_delegates_and_clean_up_are_shown() {
    let steps = json!([
        {"name": "drain", "at_once": 1, "delegate_to": "role=lb", "when": ["params.live"]},
        {"name": "tell", "one": true, "always": true},
    ]);
    let job: JobAnswer = read(&json!({"steps": steps})).unwrap();
    let results = json!([{"step": 0, "outcome": "skipped"}, {"step": 1, "outcome": "done"}]);
    let machine: JobMachine = read(&json!({"results": results})).unwrap();
    let expected = "STEP       DONE  SKIPPED  RUNS\n\
        1/2 drain  0     1        1 at a time, delegated to `role=lb`, when `params.live`\n\
        2/2 tell   1     0        by one machine only, also after a failure or a cancel\n";
    assert_eq!(table(&job, &[machine]).unwrap(), expected);

    let limited: JobAnswer = read(&json!({"steps": [{"name": "hello", "at_once": 2}]})).unwrap();
    assert!(table(&limited, &[]).unwrap().contains("2 at a time"));
    let plain: JobAnswer = read(&json!({"steps": [{"name": "hello"}]})).unwrap();
    assert_eq!(table(&plain, &[]), None);
}
