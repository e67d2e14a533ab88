//! HPE's iLO. Resources follow `hpe` in NVIDIA/libredfish, tests/mockups.

use serde_json::json;

use super::builder::{Builder, PROTOCOLS};
use super::{HOST_NAME, SERIAL};
use crate::SYSTEM;
use crate::server::flash::{FirmwarePart, FirmwarePartKind};
use crate::server::tasks::Reporting;
use crate::server::update_requests::UPDATES;

const MANAGER: &str = "/redfish/v1/Managers/1";

pub fn ilo5() -> Builder {
    ilo(
        "iLO 5",
        ["2.72 Sep 04 2022", "3.01 Jan 23 2024"],
        ["iLO 5 v2.72", "iLO 5 v3.01"],
    )
}

pub fn old_ilo5() -> Builder {
    let mut hpe = ilo(
        "iLO 5",
        ["1.37 Oct 25 2018", "1.40 Feb 05 2019"],
        ["iLO 5 v1.37", "iLO 5 v1.40"],
    );
    hpe.server.updates.reporting = Reporting::UpdateService;
    hpe
}

/// One that refuses every boot override (dsx-ai-factory/libredfish, pull request 76). Its locator is that of the Gen12
/// in HewlettPackard/ilo-redfish-emulator.
pub fn ilo6() -> Builder {
    let mut hpe = ilo(
        "iLO 6",
        ["1.58 Mar 22 2024", "1.72 Nov 09 2025"],
        ["iLO 6 v1.58", "iLO 6 v1.72"],
    );
    hpe.server.override_at = None;
    hpe.bmc.remove_property(SYSTEM, "IndicatorLED");
    hpe.system(json!({"LocationIndicatorActive": false}));
    hpe
}

fn ilo(model: &str, listed: [&'static str; 2], shown: [&'static str; 2]) -> Builder {
    let mut hpe = Builder::new(SYSTEM, MANAGER, "1");
    let names =
        json!({"HostName": format!("ILO{SERIAL}"), "FQDN": format!("{HOST_NAME}.example.org")});
    hpe.root(json!({"Vendor": "HPE", "Oem": {"Hpe": {"Manager": [names]}}}));
    hpe.system(json!({"Manufacturer": "HPE", "Model": "ProLiant DL385"}));
    hpe.manager(json!({"Model": model}));
    hpe.server.progress =
        Some(["InPost", "FinishedPost"].map(|state| json!({"Oem": {"Hpe": {"PostState": state}}})));
    // ansible-collections/community.general, issue 3509.
    hpe.server.refuses_boot_mode = true;
    // openstack/ironic, drivers/modules/redfish/management.py.
    hpe.server.refuses_override_in_post = true;
    hpe.console(&["SSH", "IPMI", "Oem"]);
    hpe.ipmi_off();
    hpe.event_log(SYSTEM, "IML");
    hpe.server.bios.shows_all = true;
    hpe.bios(
        "settings",
        json!({"Messages": [{"MessageId": "Base.1.0.Success"}], "Time": "2026-01-01T00:00:00Z"}),
    );
    hpe.registry(
        ["A42.v1_2_60"; 3],
        "/redfish/v1/registrystore/registries/en/biosattributeregistrya42.v1_2_60",
    );
    hpe.drive(MANAGER, "1", &["Floppy", "USBStick"]);
    hpe.drive(MANAGER, "2", &["CD", "DVD"]);
    hpe.server.media.unbootable = &["1"];
    hpe.part(FirmwarePart::new(FirmwarePartKind::Bmc, "1", model, listed).shown_as(Some(shown)));
    hpe.part(FirmwarePart::new(
        FirmwarePartKind::Bios,
        "2",
        "System ROM",
        ["A42 v2.60 (08/11/2022)", "A42 v2.84 (08/17/2023)"],
    ));
    hpe.spare("8", "Redundant System ROM");
    hpe.fetches(json!({PROTOCOLS: ["HTTP", "HTTPS"]}));
    hpe.bmc.add(
        UPDATES,
        json!({"HttpPushUri": "/cgi-bin/uploadFile", "Oem": {"Hpe": {"State": "Idle"}}}),
    );
    hpe.server.updates.reporting = Reporting::Monitor;
    hpe
}
