//! Shutdowns, BIOS settings, firmware updates and virtual media.

use muster_bmc::order::{BmcControl as _, OrderEnding};
use muster_model::{PowerOrder, PowerPhase, PowerStep};
use serde_json::{Value, json};

use crate::simulated::Simulated;
use crate::simulated::maintenance::{BIOS, DRIVE, TASK, Trap};
use crate::{Bench, order, source};

const URL: &str = "http://192.0.2.1:8091/iso/m1.iso";

fn update() -> PowerOrder {
    order(
        "firmware",
        json!({"firmware": {"artifact": "a", "component": "bios", "version": "2"}}),
    )
}

fn sent_update() -> PowerOrder {
    PowerOrder {
        step: Some(PowerStep::Flash),
        task: Some(TASK.to_owned()),
        ..update()
    }
}

fn bios(settings: Value) -> PowerOrder {
    order("bios", json!({"bios": settings}))
}

async fn bench(trap: Trap) -> Bench {
    Bench::start(Simulated::with_trap(trap)).await
}

async fn carry_out(bench: &Bench, order: &PowerOrder) -> OrderEnding {
    bench.run(order, &source(URL)).await
}

fn is_working(bench: &Bench) -> bool {
    bench.bmc().maintenance.as_ref().unwrap().ends_at.is_some()
}

#[track_caller]
fn has_failed(bench: &Bench, ending: &OrderEnding, words: &str, done: &[&str]) {
    assert_eq!(ending.phase, PowerPhase::Failed, "{ending:?}");
    assert!(ending.why.contains(words), "{ending:?}");
    assert_eq!(bench.bmc().done, done);
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_waits_for_a_slow_os() {
    let bench = bench(Trap::None).await;
    let ending = carry_out(&bench, &order("shutdown", Value::Null)).await;
    bench.has_done(&ending, &["GracefulShutdown"]);
    assert_eq!(bench.bmc().system()["PowerState"], "Off");
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_that_is_ignored_cuts_no_power() {
    let bench = bench(Trap::IgnoresShutdown).await;
    let ending = carry_out(&bench, &order("shutdown", Value::Null)).await;
    has_failed(&bench, &ending, "still on", &["GracefulShutdown"]);
}

#[tokio::test(start_paused = true)]
async fn bios_settings_are_applied_once_and_read_back() {
    for trap in [Trap::None, Trap::LosesAnswer] {
        let bench = bench(trap).await;
        for _ in 0..2 {
            let ending = carry_out(&bench, &bios(json!({"Sriov": "On", "Cores": 4}))).await;
            bench.has_done(&ending, &["Bios", "GracefulShutdown", "On"]);
        }
        assert_eq!(bench.bmc().at(BIOS)["Attributes"]["Cores"], 4);
        assert!(!is_working(&bench));
    }
}

#[tokio::test(start_paused = true)]
async fn wrong_bios_settings_restart_nothing() {
    let bench = bench(Trap::None).await;
    let ending = carry_out(&bench, &bios(json!({"Sriow": "On", "Cores": "4"}))).await;
    has_failed(
        &bench,
        &ending,
        "same type as 8; the BIOS has no setting `Sriow`",
        &[],
    );
}

#[tokio::test(start_paused = true)]
async fn bios_passwords_are_not_shown() {
    let bench = bench(Trap::None).await;
    let mut session = bench.session();
    session.status().await.unwrap();
    let settings = session.bios().await.unwrap();
    assert_eq!(json!(settings), json!({"Sriov": "Off", "Cores": 8}));
}

#[tokio::test(start_paused = true)]
async fn an_update_is_sent_once_whatever_the_bmc_does() {
    for trap in [
        Trap::None,
        Trap::RestartsByItself,
        Trap::ForgetsTask,
        Trap::HidesTask,
    ] {
        let bench = bench(trap).await;
        for _ in 0..2 {
            bench.has_done(&carry_out(&bench, &update()).await, &["Update"]);
        }
        assert!(!is_working(&bench), "{trap:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_has_restarted_by_itself_is_not_shut_down() {
    let bench = bench(Trap::FlashesDuringPost).await;
    bench.has_done(&carry_out(&bench, &update()).await, &["Update"]);
}

#[tokio::test(start_paused = true)]
async fn a_warm_restart_is_seen_although_the_boot_progress_is_stale() {
    let bench = bench(Trap::RestartsWarm).await;
    bench.bmc().system()["BootProgress"] = json!({"LastState": "OSRunning"});
    bench.bmc().system()["LastResetTime"] = "2026-01-01T00:00:00Z".into();
    bench.has_done(&carry_out(&bench, &update()).await, &["Update"]);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_does_not_restart_a_machine_that_may_be_in_its_post() {
    for state in ["None", "MemoryInitializationStarted"] {
        let bench = bench(Trap::RestartsWarm).await;
        bench.bmc().system()["BootProgress"] = json!({"LastState": state});
        bench.bmc().start_update();
        bench.has_done(&carry_out(&bench, &sent_update()).await, &["Update"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_machine_whose_post_has_ended_is_restarted_for_its_update() {
    for (name, value) in [
        ("BootProgress", json!({"LastState": "OSRunning"})),
        ("Oem", json!({"Hpe": {"PostState": "FinishedPost"}})),
    ] {
        let bench = bench(Trap::StagesAsCompleted).await;
        bench.bmc().system()[name] = value;
        let ending = carry_out(&bench, &update()).await;
        bench.has_done(&ending, &["Update", "GracefulShutdown", "On"]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_update_whose_answer_is_lost_is_not_sent_again() {
    let bench = bench(Trap::LosesAnswer).await;
    bench.has_done(&carry_out(&bench, &update()).await, &["Update"]);
    assert!(!is_working(&bench));
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_restarts_the_machine_for_a_staged_update() {
    let bench = bench(Trap::Stages).await;
    bench.bmc().start_update();
    bench.has_done(
        &carry_out(&bench, &sent_update()).await,
        &["Update", "GracefulShutdown", "On"],
    );
    assert!(!is_working(&bench));
}

#[tokio::test(start_paused = true)]
async fn a_completed_task_with_a_critical_status_has_failed() {
    let bench = bench(Trap::FailsAsCompleted).await;
    has_failed(
        &bench,
        &carry_out(&bench, &update()).await,
        "task has failed",
        &["Update"],
    );
}

#[tokio::test(start_paused = true)]
async fn an_update_that_cannot_be_followed_ends_as_unknown() {
    let bench = bench(Trap::None).await;
    bench.bmc().new_password_after = Some(1);
    let ending = carry_out(&bench, &update()).await;
    assert_eq!(ending.phase, PowerPhase::Unknown, "{ending:?}");
    assert_eq!(bench.bmc().done, ["Update"]);
}

#[tokio::test(start_paused = true)]
async fn virtual_media_replace_the_old_iso_and_only_ours_is_ejected() {
    for has_actions in [true, false] {
        let bench = bench(Trap::None).await;
        if !has_actions {
            bench.bmc().at(DRIVE)["Actions"] = Value::Null;
        }
        let eject = order("eject", Value::Null);
        bench.has_done(&carry_out(&bench, &eject).await, &[]);
        let ending = carry_out(&bench, &order("netboot", json!("virtual_media"))).await;
        bench.has_done(&ending, &["Eject", "Insert", "Cd", "ForceOff", "On"]);
        assert_eq!(bench.bmc().at(DRIVE)["Image"], URL);
        bench.bmc().done.clear();
        for _ in 0..2 {
            bench.has_done(&carry_out(&bench, &eject).await, &["Eject"]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_update_is_followed_over_http_1_0() {
    let bench = bench(Trap::None).await;
    bench.bmc().http_version = http::Version::HTTP_10;
    bench.has_done(&carry_out(&bench, &update()).await, &["Update"]);
}
