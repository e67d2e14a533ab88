//! Changes of the password. Whatever happens, the cluster has the one that works, and the account is not locked.

use std::time::Duration;

use muster_bmc::order::{BmcControl as _, NewPassword, OrderEnding};
use muster_bmc::{Logins, NodeRefusals, Password};
use muster_model::{Bmc, KeptPassword, LoginOutcome, PowerPhase, Sha256, Timestamp};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::{delivered, has_failed, is_done, on_each_delivered};
use crate::simulated::profiles::Profile::{self, Idrac9, Ilo5, Supermicro};
use crate::{Bench, Turns, order};

const NEW: &str = "Kp7-wRz4_mTq2Hxb";

fn password(text: &str, is_generated: bool) -> Password {
    Password {
        text: text.to_owned(),
        id: Sha256::of(text.as_bytes()),
        is_generated,
        has_worked: !is_generated,
    }
}

fn turns(bench: &Bench) -> Turns {
    bench.turns(order("password", json!("new_password")))
}

/// The passwords as the cluster has them.
fn logins(bench: &Bench, turns: &Turns) -> Logins {
    let old = password(&bench.password, false);
    match turns.has_new_password {
        true => Logins::new(password(NEW, true), vec![old]),
        false => Logins::new(old, Vec::new()),
    }
}

async fn rotate(bench: &Bench, turns: &mut Turns) -> (OrderEnding, LoginOutcome) {
    let kept = KeptPassword {
        machine: "m1".to_owned(),
        bmc: Bmc::default(),
        is_generated: true,
        has_worked: false,
        since: Timestamp(0),
        number: 1,
    };
    let new = NewPassword {
        password: password(NEW, true),
        kept,
    };
    let (order, mut session) = (
        turns.order.clone(),
        bench.session_with(logins(bench, turns)),
    );
    let ending = Box::pin(session.change_password(turns, (&bench.power, &order), Ok(&new))).await;
    let outcome = session.target().logins().outcome(Timestamp(0));
    session.close().await;
    bench.bmc().assert_unharmed();
    (ending.unwrap(), outcome)
}

#[track_caller]
fn has_new_password(bench: &Bench, (ending, outcome): &(OrderEnding, LoginOutcome)) {
    is_done(ending);
    assert_eq!(bench.bmc().account.password, NEW);
    assert_eq!(outcome.worked, Some(password(NEW, true).id));
    assert_eq!(outcome.outdated, [password(&bench.password, false).id]);
}

#[tokio::test(start_paused = true)]
async fn every_factory_password_is_changed_without_a_refused_login() {
    on_each_delivered(&Profile::ALL, async |bench, _| {
        let rotated = rotate(&bench, &mut turns(&bench)).await;
        has_new_password(&bench, &rotated);
        bench.has_done(&rotated.0, &["Password"]);
        assert_eq!(bench.bmc().refused_logins, 0);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_may_die_at_any_moment() {
    for millis in [1, 150, 300, 450, 600, 1000, 2000, 3500] {
        for profile in [Idrac9, Ilo5, Profile::Lenovo, Profile::Idrac10] {
            let bench = Bench::start(delivered(profile)).await;
            bench.bmc().delay = Duration::from_millis(100);
            let mut turns = turns(&bench);
            let _ = timeout(Duration::from_millis(millis), rotate(&bench, &mut turns)).await;
            assert!(turns.has_new_password || bench.bmc().done.is_empty());
            let rotated = rotate(&bench, &mut turns).await;
            has_new_password(&bench, &rotated);
            bench.has_done(&rotated.0, &["Password"]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_without_an_answer_is_found_by_a_login() {
    on_each_delivered(&Profile::ALL, async |bench, _| {
        bench.bmc().hangs_at = Some("Password");
        has_new_password(&bench, &rotate(&bench, &mut turns(&bench)).await);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_change_costs_two_refusals_at_most() {
    on_each_delivered(&Profile::ALL, async |bench, _| {
        bench.bmc().account.change_takes = Duration::from_secs(50);
        has_new_password(&bench, &rotate(&bench, &mut turns(&bench)).await);
        assert!(bench.bmc().refused_logins <= 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_change_that_comes_after_the_end_loses_no_password() {
    let bench = Bench::start(delivered(Supermicro)).await;
    bench.bmc().account.change_takes = Duration::from_secs(600);
    let mut turns = turns(&bench);
    let (ending, outcome) = rotate(&bench, &mut turns).await;
    assert_eq!(ending.phase, PowerPhase::Unknown, "{ending:?}");
    assert_eq!(outcome.outdated, []);
    sleep(Duration::from_secs(600)).await;
    let old_first = Logins::new(password(&bench.password, false), vec![password(NEW, true)]);
    bench.session_with(old_first).status().await.unwrap();
    bench.bmc().assert_unharmed();
}

#[tokio::test(start_paused = true)]
async fn a_refused_password_is_not_quoted_and_the_old_one_stays() {
    let bench = Bench::start(delivered(Idrac9)).await;
    bench.bmc().account.length = 24..=40;
    let (ending, outcome) = rotate(&bench, &mut turns(&bench)).await;
    has_failed(&ending, "different format");
    assert!(!ending.why.contains(NEW), "{ending:?}");
    assert_eq!(outcome.worked, Some(password(&bench.password, false).id));
    assert_eq!(bench.bmc().refused_logins, 0);
}

#[tokio::test(start_paused = true)]
async fn a_bmc_that_takes_only_sessions_gets_its_password() {
    let bench = Bench::start(delivered(Ilo5)).await;
    bench.bmc().takes_only_sessions = true;
    has_new_password(&bench, &rotate(&bench, &mut turns(&bench)).await);
    assert_eq!(bench.bmc().sessions, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn two_wrong_passwords_are_all_that_a_session_sends() {
    on_each_delivered(&Profile::ALL, async |bench, _| {
        let wrong = ["one", "two", "three"].map(|text| password(text, false));
        let mut session = bench.session_with(Logins::new(wrong[0].clone(), wrong[1..].to_vec()));
        for _ in 0..3 {
            session.status().await.unwrap_err();
        }
        assert_eq!(bench.bmc().refused_logins, 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_sessions_of_one_node_share_their_two_refusals() {
    let (bench, of_node) = (Bench::start(delivered(Ilo5)).await, NodeRefusals::default());
    for refused in [2, 4] {
        for _ in 0..3 {
            let logins = Logins::from("wrong".to_owned()).sharing(of_node.clone());
            bench.session_with(logins).status().await.unwrap_err();
        }
        assert_eq!(bench.bmc().refused_logins, refused);
        sleep(Duration::from_secs(66)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_generated_password_that_somebody_gives_back_is_not_outdated() {
    let bench = Bench::start(delivered(Ilo5)).await;
    let original = Password {
        id: Sha256::of(b"original"),
        has_worked: true,
        ..password(&bench.password, true)
    };
    let mut session = bench.session_with(Logins::new(
        password(&bench.password, false),
        vec![original],
    ));
    session.status().await.unwrap();
    assert_eq!(session.target().logins().outcome(Timestamp(0)).outdated, []);
}

#[tokio::test(start_paused = true)]
async fn a_bmc_that_would_cut_the_password_gets_none() {
    let bench = Bench::start(delivered(Supermicro)).await;
    bench.bmc().at("/redfish/v1/AccountService")["MaxPasswordLength"] = 14.into();
    has_failed(
        &rotate(&bench, &mut turns(&bench)).await.0,
        "at most 14 characters",
    );
    bench.is_untouched();
}
