//! The boot from the network is not lost.

use std::time::Duration;

use muster_bmc::order::Firmware;
use muster_model::PowerAction::Netboot;
use serde_json::json;

use crate::Bench;
use crate::simulated::{SETTINGS, Simulated, link};

const BOOTED: &[&str] = &["ForceOff", "Pxe", "On"];

async fn boots_from_network(simulated: Simulated) {
    let bench = Bench::start(simulated).await;
    let ending = bench.order(Netboot).await;
    bench.has_done(&ending, BOOTED);
    assert_eq!(ending.why, "it is on");
}

#[tokio::test(start_paused = true)]
async fn each_answer_may_take_longer_than_a_turn() {
    let mut simulated = Simulated::plain();
    simulated.delay = Duration::from_millis(5500);
    simulated.wanted_etag = Some("*");
    boots_from_network(simulated).await;
}

#[tokio::test(start_paused = true)]
async fn a_refusal_that_passes_is_waited_for() {
    let cases = [
        ("HPE", 400, "iLO.2.14.UnableToModifyDuringSystemPOST", 4),
        ("HPE", 400, "iLO.2.15.InvalidOperationForSystemState", 4),
        ("Dell Inc.", 400, "IDRAC.2.8.SYS518", 4),
        ("Contoso", 503, "ServiceTemporarilyUnavailable", 4),
        ("Contoso", 500, "InternalError", 2),
        ("Contoso", 401, "NoValidSession", 1),
    ];
    for (maker, status, id, count) in cases {
        let mut simulated = Simulated::plain();
        simulated.system()["Manufacturer"] = maker.into();
        for _ in 0..count {
            simulated.stray("PATCH", 1, status, id);
        }
        boots_from_network(simulated).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_override_that_stays_disabled_is_set_again() {
    let mut simulated = Simulated::plain();
    simulated.lost_overrides = 1;
    boots_from_network(simulated).await;
}

#[tokio::test(start_paused = true)]
async fn an_override_that_stays_disabled_goes_to_the_settings_object() {
    let mut simulated = Simulated::plain();
    simulated.lost_overrides = usize::MAX;
    simulated.system()["@Redfish.Settings"] = json!({"SettingsObject": link(SETTINGS)});
    simulated.put(SETTINGS, json!({"Boot": {}}));
    boots_from_network(simulated).await;
}

#[tokio::test(start_paused = true)]
async fn an_override_that_is_never_kept_is_reported() {
    let mut simulated = Simulated::plain();
    simulated.lost_overrides = usize::MAX;
    let bench = Bench::start(simulated).await;
    let ending = bench.order(Netboot).await;
    bench.has_done(&ending, &["ForceOff", "On"]);
    assert!(ending.why.contains("boot order"), "{ending:?}");
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_is_known_to_have_uefi_is_not_sent_into_legacy() {
    let cases = [
        ("Contoso", "Legacy", Firmware::Uefi, "UEFI"),
        ("Contoso", "Legacy", Firmware::Unknown, "Legacy"),
        ("Contoso", "UEFI", Firmware::Bios, "UEFI"),
        ("Supermicro", "Legacy", Firmware::Unknown, "UEFI"),
        ("Supermicro", "UEFI", Firmware::Bios, "Legacy"),
        // There it is the mode of the machine itself.
        ("Dell Inc.", "Legacy", Firmware::Uefi, "Legacy"),
    ];
    for (maker, before, firmware, after) in cases {
        let mut simulated = Simulated::plain();
        simulated.system()["Manufacturer"] = maker.into();
        simulated.system()["Boot"]["BootSourceOverrideMode"] = before.into();
        let bench = Bench::start(simulated).await;
        let ending = bench.order_for(Netboot, firmware).await;
        bench.has_done(&ending, BOOTED);
        let mode = bench.bmc().system()["Boot"]["BootSourceOverrideMode"].clone();
        assert_eq!(mode, after, "{maker} with {before} and {firmware:?}");
    }
}
