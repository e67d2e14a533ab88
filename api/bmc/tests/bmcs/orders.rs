//! `done` means that it happened, and what passes is no failure.

use std::time::Duration;

use muster_model::PowerAction::{Cycle, Netboot, Off, On, Reset};
use muster_model::{BmcCause, PowerPhase, PowerState};
use serde_json::json;
use tokio::time::Instant;

use crate::Bench;
use crate::simulated::{RESET, Simulated};

#[tokio::test(start_paused = true)]
async fn a_state_that_passes_is_waited_for() {
    let cases = [
        ("PoweringOn", "On", Off, &["ForceOff"][..]),
        ("PoweringOn", "On", Netboot, &["ForceOff", "Pxe", "On"]),
        ("PoweringOn", "On", Reset, &["ForceRestart"]),
        ("PoweringOn", "On", On, &[]),
        ("PoweringOff", "Off", On, &["On"]),
        ("PoweringOff", "Off", Off, &[]),
        // It is stuck.
        ("PoweringOn", "PoweringOn", Off, &["ForceOff"]),
    ];
    for (state, next, action, expected) in cases {
        let mut simulated = Simulated::plain();
        simulated.system()["PowerState"] = state.into();
        simulated.next_state = Some((next, Instant::now() + Duration::from_secs(8)));
        let bench = Bench::start(simulated).await;
        let ending = bench.order(action).await;
        bench.has_done(&ending, expected);
        assert!(!ending.status.unwrap().is_changing, "{action} at {state}");
    }
}

#[tokio::test(start_paused = true)]
async fn one_stray_error_does_not_leave_a_cycled_machine_off() {
    for status in [401, 500, 503] {
        for (method, after) in [("GET", 0), ("POST", 0), ("GET", 1), ("POST", 1), ("GET", 2)] {
            let mut simulated = Simulated::plain();
            simulated.stray(method, after, status, "GeneralError");
            let mut bench = Bench::start(simulated).await;
            bench.power.state = Some(PowerState::On);
            let ending = bench.order(Cycle).await;
            assert_eq!(ending.problem, None, "{status} for {method} after {after}");
            bench.has_done(&ending, &["ForceOff", "On"]);
            assert!(bench.bmc().strays.is_empty());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_busy_bmc_is_left_alone_for_as_long_as_it_asks() {
    let mut simulated = Simulated::plain();
    simulated.busy_until = Some(Instant::now() + Duration::from_secs(45));
    let bench = Bench::start(simulated).await;
    let ending = bench.order(Cycle).await;
    bench.has_done(&ending, &["ForceOff", "On"]);
    assert_eq!(bench.bmc().requests_while_busy, 1);
}

#[tokio::test(start_paused = true)]
async fn an_order_ends_if_the_bmc_stays_busy() {
    let mut simulated = Simulated::plain();
    simulated.busy_until = Some(Instant::now() + Duration::from_secs(86_400));
    let ending = Bench::start(simulated).await.order(Off).await;
    assert_eq!(ending.phase, PowerPhase::Failed);
    assert!(ending.why.contains("503"), "{ending:?}");
}

#[tokio::test(start_paused = true)]
async fn a_wrong_password_is_tried_at_most_twice() {
    for after in [0, 1] {
        for recorded in [None, Some(PowerState::On)] {
            let mut simulated = Simulated::plain();
            simulated.new_password_after = Some(after);
            let mut bench = Bench::start(simulated).await;
            bench.power.state = recorded;
            let ending = bench.order(Cycle).await;
            assert!(ending.why.contains("password"), "{ending:?}");
            assert_eq!(bench.bmc().refused_logins, 2, "{after}, {recorded:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_password_is_tried_once_if_the_bmc_asks_for_basic() {
    for (challenge, refusals) in [
        ("Basic realm=\"bmc\"", 1),
        ("Negotiate, basic", 1),
        ("X-Auth-Token realm=\"basic\"", 2),
    ] {
        let mut simulated = Simulated::plain();
        simulated.new_password_after = Some(0);
        simulated.challenge = Some(challenge);
        let bench = Bench::start(simulated).await;
        let problem = bench.order(On).await.problem.unwrap();
        assert_eq!(problem.cause, BmcCause::Login);
        assert_eq!(bench.bmc().refused_logins, refusals, "{challenge}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_password_that_was_refused_before_is_tried_once() {
    let mut simulated = Simulated::plain();
    simulated.new_password_after = Some(0);
    let mut bench = Bench::start(simulated).await;
    let problem = bench.order(On).await.problem.unwrap();
    assert_eq!(problem.cause, BmcCause::Login);
    bench.power.problem = Some(problem);
    bench.bmc().refused_logins = 0;
    bench.order(On).await;
    assert_eq!(bench.bmc().refused_logins, 1);
}

#[tokio::test(start_paused = true)]
async fn a_reset_is_never_sent_again() {
    for (status, phase) in [
        (401, PowerPhase::Failed),
        (500, PowerPhase::Unknown),
        (503, PowerPhase::Unknown),
    ] {
        let mut simulated = Simulated::plain();
        simulated.stray("POST", 0, status, "GeneralError");
        let bench = Bench::start(simulated).await;
        let ending = bench.order(Reset).await;
        assert_eq!((ending.phase, ending.problem), (phase, None), "{status}");
        assert_eq!(bench.bmc().posts, 1, "{status}");
    }
}

#[tokio::test(start_paused = true)]
async fn orders_follow_redirects_and_stay_at_the_bmc() {
    let cases = [
        (Reset, 0, &["ForceRestart"][..]),
        (Netboot, 0, &["ForceOff", "Pxe", "On"]),
        // The redirect comes when the turn is over.
        (Off, 7, &["ForceOff"]),
    ];
    for (action, delay_secs, expected) in cases {
        let mut simulated = Simulated::plain();
        simulated.redirects = true;
        simulated.delay = Duration::from_secs(delay_secs);
        let bench = Bench::start(simulated).await;
        let ending = bench.order(action).await;
        bench.has_done(&ending, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn action_info_says_which_words_a_bmc_takes() {
    const INFO: &str = "/redfish/v1/Systems/1/ResetActionInfo";
    for (is_there, expected) in [
        (true, &["ForceOff", "ForceOn"][..]),
        (false, &["ForceRestart"]),
    ] {
        let mut simulated = Simulated::plain();
        simulated.system()["Actions"][RESET]["@Redfish.ActionInfo"] = INFO.into();
        if is_there {
            let parameter =
                json!({"Name": "ResetType", "AllowableValues": ["ForceOn", "ForceOff"]});
            simulated.put(INFO, json!({"Parameters": [parameter]}));
        }
        let bench = Bench::start(simulated).await;
        let ending = bench.order(Reset).await;
        bench.has_done(&ending, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_bmc_that_takes_only_sessions_is_left_with_none_open() {
    for (has_stray, redirects) in [(false, false), (true, false), (false, true)] {
        let mut simulated = Simulated::plain();
        simulated.takes_only_sessions = true;
        simulated.redirects = redirects;
        if has_stray {
            simulated.stray("GET", 1, 401, "NoValidSession");
        }
        let bench = Bench::start(simulated).await;
        let ending = bench.order(Netboot).await;
        bench.has_done(&ending, &["ForceOff", "Pxe", "On"]);
        let bmc = bench.bmc();
        assert_eq!(bmc.sessions_opened, 1 + usize::from(has_stray));
        assert!(bmc.sessions.is_empty(), "{:?}", bmc.sessions);
    }
}

#[tokio::test(start_paused = true)]
async fn a_bmc_without_a_free_session_is_waited_for() {
    for (status, id) in [
        (503, "Base.1.12.SessionLimitExceeded"),
        (403, "Base.1.12.SessionLimitExceeded"),
        (400, "Base.1.4.CreateLimitReachedForResource"),
    ] {
        let mut simulated = Simulated::plain();
        simulated.takes_only_sessions = true;
        simulated.stray("POST", 0, status, id);
        let bench = Bench::start(simulated).await;
        let ending = bench.order(Off).await;
        bench.has_done(&ending, &["ForceOff"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_lenovo_that_hangs_at_a_reset_is_cycled() {
    let mut simulated = Simulated::plain();
    simulated.system()["Manufacturer"] = "Lenovo".into();
    simulated.system()["Model"] = "ThinkSystem SR675 V3".into();
    let bench = Bench::start(simulated).await;
    let ending = bench.order(Reset).await;
    bench.has_done(&ending, &["ForceOff", "On"]);
}
