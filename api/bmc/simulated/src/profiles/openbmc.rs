//! OpenBMC. It behaves as the files in openbmc/bmcweb, redfish-core/lib, say.

use serde_json::json;

use super::builder::Builder;
use crate::server::flash::{FirmwarePart, FirmwarePartKind};
use crate::server::update_requests::{Targets, UPDATES};

/// As `OpenBMC-stock` in Cray-HPE/csm-redfish-interface-emulator, it names no vendor.
pub fn stock() -> Builder {
    let (system, manager) = ("/redfish/v1/Systems/system", "/redfish/v1/Managers/bmc");
    let mut open = bmcweb(system, manager, "chassis");
    // bios.hpp has no attributes.
    let bios = format!("{system}/Bios");
    let link = open.bmc.add(&bios, json!({}));
    open.system(json!({"Bios": link}));
    open.part(
        FirmwarePart::new(
            FirmwarePartKind::Bmc,
            "4be1f07a",
            "Software Inventory",
            ["2.14.0", "2.16.0"],
        )
        .related_to(manager),
    );
    open.part(
        FirmwarePart::new(
            FirmwarePartKind::Bios,
            "bios_active",
            "Software Inventory",
            ["1.3", "1.5"],
        )
        .related_to(&bios),
    );
    // update_service.hpp: without a target, it needs an updater for whole packages, which this one lacks.
    open.server.updates.targets = Targets::Member;
    open.server.updates.default_apply_time = Some("OnReset");
    open
}

/// NVIDIA's fork. Resources follow `nvidia_gb200` in NVIDIA/libredfish, tests/mockups.
pub fn gb200() -> Builder {
    let (system, manager) = ("/redfish/v1/Systems/System_0", "/redfish/v1/Managers/BMC_0");
    let mut open = bmcweb(system, manager, "BMC_0");
    open.root(json!({"Vendor": "NVIDIA", "Product": "GB200 NVL"}));
    open.bmc.remove_property(system, "SerialNumber");
    open.bmc.add_member(
        "/redfish/v1/Systems/HGX_Baseboard_0",
        json!({"PowerState": "On"}),
    );
    open.chassis("HGX_CPU_0");
    open.override_in("Settings");
    open.bios("Settings", json!({}));
    open.drive(manager, "USB2", &["CD", "USBStick"]);
    open.drive(manager, "USB1", &["CD", "USBStick"]);
    let times = json!({"SupportedValues": ["Immediate"]});
    open.bmc.add(
        UPDATES,
        json!({"MultipartHttpPushUri@Redfish.OperationApplyTimeSupport": times}),
    );
    let bmc = FirmwarePart::new(
        FirmwarePartKind::Bmc,
        "FW_BMC_0",
        "Software Inventory",
        ["GB200Nvl-24.12-8", "GB200Nvl-25.01-3"],
    );
    open.part(bmc.related_to("/redfish/v1/Chassis/BMC_0"));
    open.part(
        FirmwarePart::new(
            FirmwarePartKind::Bios,
            "UEFI",
            "UEFI",
            ["gcid-38635631", "gcid-39281046"],
        )
        .shown_as(None),
    );
    open
}

fn bmcweb(system: &str, manager: &str, chassis: &str) -> Builder {
    let mut open = Builder::new(system, manager, chassis);
    open.system(json!({
        "LocationIndicatorActive": false, "LastResetTime": "2026-01-01T00:00:00Z",
        "SerialConsole": {"IPMI": {"ServiceEnabled": true}, "SSH": {"ServiceEnabled": true, "Port": 2200}},
    }));
    open.manager(json!({"Model": "OpenBmc", "Links": {"ActiveSoftwareImage": {}}}));
    open.console(&["IPMI", "SSH"]);
    open.boot_progress();
    open.reset_info();
    open.event_log(system, "EventLog");
    // update_service.hpp.
    open.takes_uploads("/redfish/v1/UpdateService/update-multipart");
    open
}
