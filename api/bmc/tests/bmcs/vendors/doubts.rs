//! A time-out is not the end of a request, and one guess does not fit all models of a vendor.

use std::time::Duration;

use muster_bmc::ImageSource;
use muster_bmc::check::Support;
use muster_bmc::order::BmcControl as _;
use muster_model::{Cleanup, PowerAction, PowerPhase, PowerStep};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{has_failed, is_done, on_each_delivered};
use crate::simulated::profiles::Profile::{self, Idrac9, Idrac10, Ilo5, Lenovo, Supermicro};
use crate::simulated::profiles::SERVICE_TAG;
use crate::simulated::server::Boot;
use crate::simulated::server::bios::BiosJob;
use crate::{Bench, order, source};

const ISO: &str = "http://192.0.2.1/boot.iso";

fn sriov() -> muster_model::PowerOrder {
    order("bios", json!({"bios": {"Sriov": "On"}}))
}

async fn slow_idrac(secs: u64) -> Bench {
    let bench = Bench::start(Idrac10.build()).await;
    bench.bmc().server().bios.next_change_takes = Some(Duration::from_secs(secs));
    bench
}

#[tokio::test(start_paused = true)]
async fn a_slow_bios_change_is_sent_once() {
    for secs in [70, 200] {
        let bench = slow_idrac(secs).await;
        bench.has_done(
            &bench.run(&sriov(), &ImageSource::default()).await,
            &["Bios", "GracefulShutdown", "On"],
        );
        assert_eq!(bench.bmc().writes, 3);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_waits_for_the_slow_change_of_the_last() {
    let bench = slow_idrac(70).await;
    let stored = bench
        .interrupt(&sriov(), &ImageSource::default(), Duration::from_secs(20))
        .await;
    bench.has_done(
        &bench.run(&stored, &ImageSource::default()).await,
        &["Bios", "GracefulShutdown", "On"],
    );
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_slow_change_does_not_stay_pending() {
    let mut bench = slow_idrac(70).await;
    let mut stored = bench
        .interrupt(&sriov(), &ImageSource::default(), Duration::from_secs(10))
        .await;
    assert_eq!(stored.step, Some(PowerStep::Configure));
    stored.phase = PowerPhase::Cancelled;
    let cleanup = Cleanup {
        order: stored.order,
        bios: [("Sriov".to_owned(), json!("On"))].into(),
        is_in_doubt: stored.may_be_unanswered(),
        ..Cleanup::default()
    };
    bench.power.order = Some(stored);
    is_done(&bench.clean_up(&cleanup, &ImageSource::default()).await);
    sleep(Duration::from_secs(100)).await;
    assert!(bench.open().await.pending_bios().await.unwrap().is_empty());
    assert!(bench.bmc().server().bios.job == BiosJob::None);
}

#[tokio::test(start_paused = true)]
async fn a_setting_that_never_shows_its_value_costs_no_restart() {
    let bench = Bench::start(Idrac9.build()).await;
    bench.bmc().with_server(|server, bmc| {
        bmc.add(
            &server.bios.path,
            json!({"Attributes": {"SetBootOrderFqdd1": ""}}),
        )
    });
    let change = order(
        "bios",
        json!({"bios": {"SetBootOrderFqdd1": "NIC.PxeDevice.1-1"}}),
    );
    has_failed(
        &bench.run(&change, &ImageSource::default()).await,
        "SetBootOrderEn",
    );
    bench.is_untouched();
}

async fn netboot_finding(bench: &Bench) -> (Support, String) {
    let mut features = bench.session().check().await.features.into_iter();
    let finding = features
        .find(|finding| finding.feature == "netboot")
        .unwrap();
    (finding.support, finding.detail)
}

#[tokio::test(start_paused = true)]
async fn the_check_names_the_setting_that_keeps_pxe_off() {
    on_each_delivered(
        &[Idrac9, Ilo5, Lenovo, Supermicro],
        async |bench, profile| {
            bench.bmc().account.forced_change = None;
            let (name, enabled) = profile.delivery(1).pxe.unwrap();
            let (support, detail) = netboot_finding(&bench).await;
            assert!(support == Support::No && detail.contains(name), "{detail}");
            is_done(
                &bench
                    .run(
                        &order("bios", json!({"bios": {name: enabled}})),
                        &ImageSource::default(),
                    )
                    .await,
            );
            assert_eq!(netboot_finding(&bench).await.0, Support::Yes);
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_check_doubts_boot_options_without_pxe() {
    for (name, support) in [
        ("UEFI HTTPv4 (MAC:5C257308F362)", Support::Unknown),
        ("UEFI PXEv4 (MAC:5C257308F362)", Support::Yes),
    ] {
        let bench = Bench::start(Profile::Gigabyte.build()).await;
        let options = bench.bmc().put_all(
            "/redfish/v1/BootOptions",
            vec![json!({"DisplayName": name})],
        );
        bench.bmc().system()["Boot"]["BootOptions"] = options;
        assert_eq!(netboot_finding(&bench).await.0, support);
    }
}

#[tokio::test(start_paused = true)]
async fn a_dell_without_a_manufacturer_says_its_service_tag() {
    let bench = Bench::start(Idrac9.build()).await;
    {
        let mut bmc = bench.bmc();
        (bmc.system()["Manufacturer"], bmc.system()["Oem"]) = (json!(" "), Value::Null);
        for name in ["Vendor", "Oem"] {
            bmc.remove_property(crate::simulated::ROOT, name);
        }
    }
    let status = bench.session().status().await.unwrap();
    assert_eq!(status.identity.serial.as_deref(), Some(SERVICE_TAG));
}

#[tokio::test(start_paused = true)]
async fn a_supermicro_that_refuses_the_boot_mode_boots_from_the_network() {
    let bench = Bench::start(Supermicro.build()).await;
    bench.bmc().server().refuses_boot_mode = true;
    is_done(&bench.order(PowerAction::Netboot).await);
    assert_eq!(bench.boots(), [Boot::Network]);
}

#[tokio::test(start_paused = true)]
async fn the_iso_boots_on_a_model_with_another_target_or_with_drives_that_take_nothing() {
    let grace = Bench::start(Supermicro.build()).await;
    grace.bmc().system()["Model"] = "ARS-111GL-NHR".into();
    grace.bmc().server().media.boot_target = Some("Cd");

    let cisco = Bench::start(Profile::Gb200.build()).await;
    cisco.bmc().with_server(|server, bmc| {
        let first = server.media.drives.remove(0);
        bmc.remove_property(&first, "Actions");
    });

    for bench in [grace, cisco] {
        is_done(
            &bench
                .run(&order("netboot", json!("virtual_media")), &source(ISO))
                .await,
        );
        assert_eq!(bench.boots(), [Boot::Iso(ISO.to_owned())]);
    }
}
