//! Health, event logs, firmware versions and the locator LED, in the forms that vendors give them.

use muster_bmc::BmcSession;
use muster_bmc::order::BmcControl as _;
use muster_model::{FirmwareInventory, HealthLevel};
use serde_json::{Value, json};

use crate::Bench;
use crate::simulated::{PASSWORD, ROOT, SYSTEM, Simulated, link};

async fn open(simulated: Simulated) -> (Bench, BmcSession) {
    let bench = Bench::start(simulated).await;
    let mut session = bench.session();
    session.status().await.unwrap();
    (bench, session)
}

/// Its manager has a log of logins, and a hardware log at `/page/0`.
fn with_manager() -> Simulated {
    let mut simulated = Simulated::plain();
    simulated.system()["Links"] =
        json!({"ManagedBy": [link("/manager")], "Chassis": [link("/chassis")]});
    simulated.put("/chassis", json!({}));
    simulated.put(
        "/manager",
        json!({"FirmwareVersion": "7.10", "LogServices": link("/logs")}),
    );
    simulated.put(
        "/logs",
        json!({"Members": [link("/logs/Audit"), link("/logs/Sel")]}),
    );
    simulated.put("/logs/Audit", json!({"Entries": link("/logins")}));
    simulated.put("/logs/Sel", json!({"Entries": link("/page/0")}));
    simulated
}

#[tokio::test(start_paused = true)]
async fn health_includes_the_parts_and_names_the_faulty_ones() {
    let (bench, mut session) = open(Simulated::plain()).await;
    assert_eq!(session.health().await, None);
    bench.bmc().system()["Status"] = json!({"Health": "OK", "HealthRollup": "Critical"});
    bench.bmc().system()["MemorySummary"] = json!({"Status": {"HealthRollup": "Critical"}});
    session.status().await.unwrap();
    let report = session.health().await.unwrap();
    assert_eq!(report.level, HealthLevel::Critical);
    assert_eq!(report.faults, ["Memory"]);
}

#[tokio::test(start_paused = true)]
async fn the_newest_events_of_a_long_log_are_found_in_either_order() {
    for numbers in [Vec::from_iter(1..=654_u32), Vec::from_iter((1..=654).rev())] {
        let mut simulated = with_manager();
        for (page, numbers) in numbers.chunks(50).enumerate() {
            let entry = |number: &u32| json!({"@odata.id": format!("/entry/{number}"), "Message": number.to_string()});
            let members: Value = numbers.iter().map(entry).collect();
            let next = (numbers.len() == 50).then(|| format!("/page/{}", page + 1));
            simulated.put(
                &format!("/page/{page}"),
                json!({"Members": members, "Members@odata.nextLink": next}),
            );
        }
        let (_bench, mut session) = open(simulated).await;
        let events = session.events().await.unwrap();
        let found = events
            .iter()
            .map(|event| event.message.parse::<u32>().unwrap());
        assert_eq!(Vec::from_iter(found), Vec::from_iter(555..=654_u32));
    }
}

#[tokio::test(start_paused = true)]
async fn an_entry_with_lists_a_false_date_and_a_password_is_shown_safely() {
    let mut simulated = with_manager();
    let entry = json!({
        "Message": [format!("Fan\u{1b}failed {PASSWORD}")],
        "Severity": [{"Member": "Warning"}],
        "SensorType": [{"Member": "Fan"}],
        "Created": "0000-00-00T00:00:00Z",
    });
    simulated.put_all("/page/0", vec![entry]);
    let (_bench, mut session) = open(simulated).await;
    let event = session.events().await.unwrap().remove(0);
    assert_eq!(event.message, "Fan failed ***");
    assert_eq!(event.severity, Some(HealthLevel::Warning));
    assert_eq!(event.at, None);
}

#[tokio::test(start_paused = true)]
async fn firmware_leaves_out_backups_and_has_bios_and_bmc_without_a_licence() {
    let mut simulated = with_manager();
    let members = ["Installed-NIC", "Previous-NIC", "Current-NIC"]
        .map(|id| json!({"Id": id, "Version": "1"}));
    let list = simulated.put_all("/firmware", members.to_vec());
    simulated.put("/update", json!({"FirmwareInventory": list}));
    simulated.at(ROOT)["UpdateService"] = link("/update");
    simulated.system()["Manufacturer"] = "Dell Inc.".into();
    simulated.system()["BiosVersion"] = "1.8.2".into();
    let (bench, mut session) = open(simulated).await;
    let mut whole = FirmwareInventory::default();
    session.read_firmware(&mut whole).await.unwrap();
    let ids = whole
        .components
        .iter()
        .map(|component| component.id.as_str());
    assert_eq!(Vec::from_iter(ids), ["bios", "bmc", "Installed-NIC"]);

    bench.bmc().unlicensed = Some("/firmware");
    let mut part = FirmwareInventory::default();
    let problem = session.read_firmware(&mut part).await.unwrap_err();
    assert!(problem.detail.contains("licence"), "{problem}");
    assert_eq!(part.version("bmc"), Some("7.10"));
    part.fill_from(&whole);
    assert_eq!(part, whole);
}

#[tokio::test(start_paused = true)]
async fn the_locator_is_found_on_the_system_or_the_chassis() {
    for (path, name, lit, dark) in [
        (SYSTEM, "IndicatorLED", json!("Lit"), json!("Off")),
        (
            "/chassis",
            "LocationIndicatorActive",
            json!(true),
            json!(false),
        ),
    ] {
        let mut simulated = with_manager();
        simulated.wanted_etag = Some("*");
        let (bench, mut session) = open(simulated).await;
        assert!(session.set_locator(true).await.is_err());
        bench.bmc().at(path)[name] = dark.clone();
        for (on, expected) in [(true, lit), (false, dark)] {
            session.set_locator(on).await.unwrap();
            assert_eq!(bench.bmc().at(path)[name], expected);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_broken_component_does_not_hide_the_others() {
    let mut simulated = Simulated::plain();
    let list = simulated.put_all(
        "/firmware",
        vec![json!("broken"), json!({"Id": "NIC", "Version": "1"})],
    );
    simulated.put("/update", json!({"FirmwareInventory": list}));
    simulated.at(ROOT)["UpdateService"] = link("/update");
    let (_bench, mut session) = open(simulated).await;
    let mut found = FirmwareInventory::default();
    session.read_firmware(&mut found).await.unwrap_err();
    assert_eq!(found.version("NIC"), Some("1"));
}

#[tokio::test(start_paused = true)]
async fn the_hardware_log_of_each_vendor_is_chosen() {
    for (vendor, system_log, expected) in [
        ("HPE", "/own/IML", "system"),
        ("Lenovo", "/own/PlatformLog", "system"),
        ("Supermicro", "/own/Log1", "system"),
        ("AMI", "/own/BIOS", "manager"),
    ] {
        let mut simulated = with_manager();
        simulated.system()["Manufacturer"] = vendor.into();
        simulated.system()["LogServices"] = link("/own");
        simulated.put("/own", json!({"Members": [link(system_log)]}));
        let entries = simulated.put_all("/entries", vec![json!({"Message": "system"})]);
        simulated.put(
            system_log,
            json!({"LogEntryType": "SEL", "Entries": entries}),
        );
        simulated.put_all("/page/0", vec![json!({"Message": "manager"})]);
        let (_bench, mut session) = open(simulated).await;
        let events = session.events().await.unwrap();
        assert_eq!(events[0].message, expected, "{vendor}");
    }
}

#[tokio::test(start_paused = true)]
async fn faulty_parts_are_found_in_the_summaries_of_vendors() {
    for oem in [
        json!({"Dell": {"DellSystem": {"FanRollupStatus": "Error", "SystemHealthRollupStatus": "Error"}}}),
        json!({"Hpe": {"AggregateHealthStatus": {"Fan": {"Status": {"Health": "Critical"}}}}}),
    ] {
        let mut simulated = Simulated::plain();
        simulated.system()["Status"] = json!({"Health": "Critical"});
        simulated.system()["Oem"] = oem.clone();
        let (_bench, mut session) = open(simulated).await;
        assert_eq!(session.health().await.unwrap().faults, ["Fan"], "{oem}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_of_raw_bytes_names_its_sensor() {
    let mut simulated = with_manager();
    let entry = json!({"Message": "0x07FFFF", "SensorType": "Processor"});
    simulated.put_all("/page/0", vec![entry]);
    let (_bench, mut session) = open(simulated).await;
    let events = session.events().await.unwrap();
    assert_eq!(events[0].message, "Processor: 0x07FFFF");
}
