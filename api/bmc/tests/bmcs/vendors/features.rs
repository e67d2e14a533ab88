//! Power, network boots, health, events, the locator LED and the firmware list.

use muster_model::{FirmwareInventory, HealthLevel, PowerAction};
use serde_json::json;

use super::{is_done, on_each};
use crate::simulated::profiles::Profile::{self, Gb200, Idrac9, Idrac10, Ilo6, OldIdrac9, OpenBmc};
use crate::simulated::profiles::{EVENT, SERIAL, SERVICE_TAG};
use crate::simulated::server::Boot;

#[tokio::test(start_paused = true)]
async fn every_machine_is_identified_switched_and_shut_down() {
    on_each(&Profile::ALL, async |bench, profile| {
        for action in [PowerAction::Off, PowerAction::On, PowerAction::Reset] {
            is_done(&bench.order(action).await);
        }
        let ending = bench.order(PowerAction::Shutdown).await;
        bench.has_done(
            &ending,
            &["ForceOff", "On", "ForceRestart", "GracefulShutdown"],
        );
        assert!(!bench.is_on());
        let serial = match profile {
            Idrac9 | OldIdrac9 | Idrac10 => Some(SERVICE_TAG),
            Gb200 => None,
            _ => Some(SERIAL),
        };
        assert_eq!(ending.status.unwrap().identity.serial.as_deref(), serial);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn every_machine_boots_from_the_network_once_or_says_why_not() {
    on_each(&Profile::ALL, async |bench, profile| {
        let ending = bench.order(PowerAction::Netboot).await;
        is_done(&ending);
        assert_eq!(
            ending.why.contains("boot order"),
            profile == Ilo6,
            "{ending:?}"
        );
        is_done(&bench.order(PowerAction::Reset).await);
        let first = if profile == Ilo6 {
            Boot::Disk
        } else {
            Boot::Network
        };
        assert_eq!(bench.boots(), [first, Boot::Disk]);
    })
    .await;
}

/// bmcweb's systems.hpp always says `OK`. The GB200 does not even link the chassis that tells otherwise.
#[tokio::test(start_paused = true)]
async fn a_fault_is_seen_wherever_the_bmc_reports_it() {
    on_each(&Profile::ALL, async |bench, profile| {
        assert_eq!(
            bench.open().await.health().await.unwrap().level,
            HealthLevel::Ok
        );
        let faulty = match profile {
            OpenBmc => "/redfish/v1/Chassis/chassis".to_owned(),
            Gb200 => "/redfish/v1/Chassis/HGX_CPU_0".to_owned(),
            _ => bench.bmc().server().system.clone(),
        };
        bench
            .bmc()
            .add(&faulty, json!({"Status": {"Health": "Critical"}}));
        let report = bench.open().await.health().await.unwrap();
        assert_eq!(report.level, HealthLevel::Critical);
        assert_eq!(
            report.faults.concat().contains("HGX_CPU_0"),
            profile == Gb200
        );
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn every_event_log_is_read_with_whole_messages() {
    on_each(&Profile::ALL, async |bench, _| {
        let events = bench.open().await.events().await.unwrap();
        assert_eq!(events.len(), 2);
        assert_eq!(events[1].message, EVENT);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn every_locator_is_switched() {
    on_each(&Profile::ALL, async |bench, _| {
        for on in [true, false] {
            bench.open().await.set_locator(on).await.unwrap();
            let system = bench.bmc().system().clone();
            assert_eq!(
                system["LocationIndicatorActive"] == true || system["IndicatorLED"] == "Blinking",
                on
            );
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn every_firmware_list_has_what_runs_and_no_spares() {
    on_each(&Profile::ALL, async |bench, _| {
        let mut found = FirmwareInventory::default();
        bench.open().await.read_firmware(&mut found).await.unwrap();
        let has = |version: &str| {
            found
                .components
                .iter()
                .any(|component| component.version == version)
        };
        assert!(found.version("bmc").is_some() && !has("0.9"), "{found:?}");
        let parts = bench.bmc().server().updates.parts.clone();
        assert!(parts.iter().all(|part| has(part.listed[0])), "{found:?}");
    })
    .await;
}
