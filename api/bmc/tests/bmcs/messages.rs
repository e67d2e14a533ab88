//! An order that fails says why, and never says the password.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_model::PowerAction::{Cycle, Off, Reset};
use muster_model::PowerPhase;
use serde_json::json;
use tokio::time::Instant;

use crate::Bench;
use crate::simulated::{PASSWORD, Simulated, USER, link};

#[tokio::test(start_paused = true)]
async fn an_error_that_repeats_the_login_is_masked() {
    let basic = STANDARD.encode(format!("{USER}:{PASSWORD}"));
    let echo = format!("bad request of {USER}:{PASSWORD} Basic {basic}");
    let mut simulated = Simulated::plain();
    simulated.stray("POST", 0, 400, echo.leak());
    let why = Bench::start(simulated).await.order(Reset).await.why;
    assert!(why.contains("bad request of root:*** Basic ***"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn a_bmc_that_is_busy_for_an_hour_is_not_asked_again() {
    let mut simulated = Simulated::plain();
    simulated.busy_until = Some(Instant::now() + Duration::from_secs(3590));
    let bench = Bench::start(simulated).await;
    let ending = bench.order(Cycle).await;
    assert_eq!(ending.phase, PowerPhase::Failed);
    let expected = "busy, and asks to be left alone for 60 minutes";
    assert!(ending.why.contains(expected), "{ending:?}");
    assert_eq!(bench.bmc().requests_while_busy, 1);
}

#[tokio::test(start_paused = true)]
async fn the_message_of_a_failed_task_is_told() {
    const TASK: &str = "/redfish/v1/TaskService/Tasks/1";
    let messages = json!([{"Severity": "OK", "Message": "Started"}, {"Message": "PSU fault"}]);
    let failed = json!({"TaskState": "Exception", "Messages": messages});
    for action in [Off, Reset] {
        for answer in [failed.clone(), link(TASK)] {
            let mut simulated = Simulated::plain();
            simulated.put(TASK, failed.clone());
            simulated.task = Some(answer);
            let why = Bench::start(simulated).await.order(action).await.why;
            assert!(why.contains("task has failed (PSU fault)"), "{why}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_state_that_does_not_pass_is_named() {
    for action in [Off, Reset] {
        let mut simulated = Simulated::plain();
        simulated.system()["PowerState"] = "PoweringOn".into();
        simulated.task = Some(json!({}));
        let why = Bench::start(simulated).await.order(action).await.why;
        assert!(why.contains("in PoweringOn"), "{why}");
    }
}

#[test]
fn a_broken_connection_names_no_manual_for_programmers() {
    let error = std::io::Error::other("peer closed connection: https://docs.example/manual");
    let said = muster_client::outbound::cause(&error);
    assert_eq!(said, "peer closed connection");
}
