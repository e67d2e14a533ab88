//! BIOS settings, and what a cancelled change leaves behind.

use std::time::Duration;

use muster_bmc::ImageSource;
use muster_bmc::order::OrderEnding;
use muster_model::Cleanup;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{has_failed, is_done, on_each};
use crate::simulated::profiles::Profile::{
    self, Gb200, Idrac9, Idrac10, Ilo5, Lenovo, OldIdrac9, OpenBmc,
};
use crate::simulated::server::Boot;
use crate::simulated::server::bios::BiosJob;
use crate::{Bench, order};

async fn apply(bench: &Bench, settings: Value) -> OrderEnding {
    bench
        .run(
            &order("bios", json!({"bios": settings})),
            &ImageSource::default(),
        )
        .await
}

async fn pending(bench: &Bench) -> Value {
    json!(bench.open().await.pending_bios().await.unwrap())
}

/// Cancels a change to `BootMode: Legacy` while the OS ignores the button.
async fn cancel_legacy(bench: &Bench) -> Cleanup {
    let settings = json!({"BootMode": "Legacy"});
    bench.bmc().server().ignores_button = true;
    let change = order("bios", json!({"bios": settings}));
    let stored = bench
        .interrupt(&change, &ImageSource::default(), Duration::from_secs(90))
        .await;
    bench.bmc().server().ignores_button = false;
    assert_eq!(pending(bench).await, settings);
    Cleanup {
        bios: serde_json::from_value(settings).unwrap(),
        task: stored.task,
        ..Cleanup::default()
    }
}

#[tokio::test(start_paused = true)]
async fn every_bios_takes_settings_with_one_restart() {
    on_each(&Profile::all_but(&[OpenBmc]), async |bench, _| {
        for _ in 0..2 {
            let ending = apply(&bench, json!({"Sriov": "On", "Cores": 4})).await;
            bench.has_done(&ending, &["Bios", "GracefulShutdown", "On"]);
            assert!(bench.bmc().server().post_ends_at.is_none());
        }
        assert_eq!(bench.open().await.bios().await.unwrap()["Cores"], 4);
        assert_eq!(pending(&bench).await, json!({}));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_bios_without_settings_is_refused() {
    let bench = Bench::start(OpenBmc.build()).await;
    has_failed(&apply(&bench, json!({"Sriov": "On"})).await, "BIOS");
    bench.is_untouched();
}

#[tokio::test(start_paused = true)]
async fn what_the_registry_forbids_costs_no_restart() {
    on_each(&Profile::all_but(&[OpenBmc, Gb200]), async |bench, _| {
        for (name, value) in [
            ("Sriov", json!("Enabled")),
            ("Cores", json!(65)),
            ("MemorySize", json!("1 TB")),
        ] {
            has_failed(&apply(&bench, json!({name: value})).await, name);
            bench.is_untouched();
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_value_that_the_post_refuses_ends_the_action_soon() {
    on_each(&[Ilo5, Lenovo], async |bench, _| {
        bench.bmc().server().bios.refused = Some("Sriov");
        let began = Instant::now();
        has_failed(&apply(&bench, json!({"Sriov": "On"})).await, "Sriov");
        assert!(began.elapsed() < Duration::from_secs(10 * 60));
        // The message is still there, and says nothing about the next change.
        bench.bmc().server().bios.refused = None;
        is_done(&apply(&bench, json!({"Sriov": "On"})).await);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_change_does_not_come_back_with_the_next() {
    on_each(&Profile::all_but(&[OpenBmc]), async |bench, _| {
        cancel_legacy(&bench).await;
        is_done(&apply(&bench, json!({"BootMode": "Uefi", "Sriov": "On"})).await);
        let settings = bench.open().await.bios().await.unwrap();
        assert_eq!([&settings["BootMode"], &settings["Sriov"]], ["Uefi", "On"]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_clean_up_withdraws_pending_values_before_the_machine_runs_again() {
    on_each(&Profile::all_but(&[OpenBmc]), async |bench, _| {
        let cleanup = Cleanup {
            power_on: true,
            ..cancel_legacy(&bench).await
        };
        bench.switch_off();
        is_done(&bench.clean_up(&cleanup, &ImageSource::default()).await);
        assert_eq!(pending(&bench).await, json!({}));
        assert_eq!(bench.boots(), [Boot::Disk]);
        assert_eq!(bench.bmc().done.last().unwrap(), "On");
        assert!(bench.bmc().server().bios.job == BiosJob::None);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_clean_up_keeps_the_pending_values_of_others() {
    let bench = Bench::start(Lenovo.build()).await;
    let cleanup = cancel_legacy(&bench).await;
    bench.bmc().with_server(|server, bmc| {
        server.bios.pending.insert("Cores".to_owned(), json!(2));
        server.bios.show_pending(bmc);
    });
    is_done(&bench.clean_up(&cleanup, &ImageSource::default()).await);
    assert_eq!(pending(&bench).await, json!({"Cores": 2}));
}

#[tokio::test(start_paused = true)]
async fn a_clean_up_waits_for_a_shutdown_that_is_under_way() {
    on_each(&Profile::ALL, async |bench, _| {
        bench.bmc().next_state = Some(("Off", Instant::now() + Duration::from_secs(20)));
        let cleanup = Cleanup {
            power_on: true,
            awaits_off: true,
            ..Cleanup::default()
        };
        bench.has_done(
            &bench.clean_up(&cleanup, &ImageSource::default()).await,
            &["On"],
        );
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_machine_whose_values_cannot_be_withdrawn_stays_off() {
    let bench = Bench::start(Lenovo.build()).await;
    let cleanup = Cleanup {
        power_on: true,
        ..cancel_legacy(&bench).await
    };
    bench.switch_off();
    bench.bmc().system()["Bios"] = Value::Null;
    has_failed(
        &bench.clean_up(&cleanup, &ImageSource::default()).await,
        "was not powered on",
    );
    assert_eq!(bench.boots(), []);
}

#[tokio::test(start_paused = true)]
async fn a_setting_that_the_bios_resets_is_done_with_its_job() {
    on_each(&[Idrac9, OldIdrac9, Idrac10], async |bench, _| {
        let ending = apply(&bench, json!({"Tpm2Hierarchy": "Clear", "Sriov": "On"})).await;
        is_done(&ending);
        assert!(
            ending.why.contains("acted on Tpm2Hierarchy and"),
            "{ending:?}"
        );
        assert!(bench.bmc().server().bios.job == BiosJob::None);
        assert!(
            bench
                .bmc()
                .done
                .iter()
                .any(|done| done == "Tpm2Hierarchy=Clear")
        );
        let settings = bench.open().await.bios().await.unwrap();
        assert_eq!(
            [&settings["Tpm2Hierarchy"], &settings["Sriov"]],
            ["Enabled", "On"]
        );
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_completed_job_proves_no_value_that_the_bios_should_keep() {
    let bench = Bench::start(Idrac9.build()).await;
    bench.bmc().server().bios.refused = Some("Tpm2Hierarchy");
    let ending = apply(&bench, json!({"Tpm2Hierarchy": "Disabled"})).await;
    has_failed(&ending, "has not taken Tpm2Hierarchy");
}
