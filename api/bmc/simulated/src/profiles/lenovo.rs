//! Lenovo's XCC. Resources follow `lenovo` in NVIDIA/libredfish, tests/mockups.

use serde_json::json;

use super::builder::{Builder, PROTOCOLS};
use crate::SYSTEM;
use crate::account::ACCOUNT_SERVICE;
use crate::server::flash::{FirmwarePart, FirmwarePartKind, INVENTORY};
use crate::server::tasks::Reporting;
use crate::server::update_requests::Targets;

const MANAGER: &str = "/redfish/v1/Managers/1";

pub fn xcc() -> Builder {
    let mut lenovo = Builder::new(SYSTEM, MANAGER, "1");
    lenovo.root(json!({"Vendor": "Lenovo"}));
    lenovo.system(json!({"Manufacturer": "Lenovo", "Model": "ThinkSystem SR670 V2"}));
    lenovo.manager(json!({"Model": "Lenovo XClarity Controller"}));
    lenovo.console(&["IPMI", "SSH"]);
    let policy =
        json!({"PasswordExpirationPeriodDays": 0, "MinimumPasswordChangeIntervalHours": 0});
    lenovo
        .bmc
        .add(ACCOUNT_SERVICE, json!({"Oem": {"Lenovo": policy}}));
    lenovo.ipmi_off();
    lenovo.event_log(SYSTEM, "PlatformLog");
    lenovo.server.bios.shows_all = true;
    lenovo.bios(
        "Pending",
        json!({"SupportedApplyTimes": ["OnReset"], "Messages": []}),
    );
    lenovo.registry(
        [".1.0.0", ".1.0.0", ".1.0"],
        "/redfish/v1/schemas/registries/BiosAttributeRegistry.1.0.0.json",
    );
    for id in ["EXT1", "EXT2"] {
        let drive = lenovo.drive(SYSTEM, id, &["CD", "DVD", "Floppy", "USBStick"]);
        lenovo.bmc.remove_property(&drive, "Actions");
    }
    firmware(&mut lenovo);
    lenovo
}

fn firmware(lenovo: &mut Builder) {
    lenovo.job_service();
    let bmc = FirmwarePart::new(
        FirmwarePartKind::Bmc,
        "BMC-Primary",
        "Firmware:BMC",
        ["42S-2.83", "50C-4.11"],
    );
    lenovo.part(
        bmc.shown_as(Some(["TGBT42S 2.83 2023-07-05", "TGBT50C 4.11 2024-03-01"]))
            .related_to(MANAGER),
    );
    let bios = FirmwarePart::new(
        FirmwarePartKind::Bios,
        "UEFI",
        "Firmware:UEFI",
        ["22J-1.51", "26F-2.20"],
    );
    lenovo.part(
        bios.shown_as(Some(["U8E122J", "U8E126F"]))
            .related_to("/redfish/v1/Systems/1/Bios"),
    );
    lenovo.spare("BMC-Backup", "Firmware:BMC");
    let protocols = ["TFTP", "SFTP", "HTTPS", "HTTP"];
    lenovo.fetches(json!({PROTOCOLS: protocols}));
    lenovo.fetches_with_info(vec![
        json!({"Name": "TransferProtocol", "Required": false, "AllowableValues": protocols}),
        json!({"Name": "Targets", "Required": false, "AllowableValues": [format!("{INVENTORY}/BMC-Backup")]}),
    ]);
    lenovo.takes_uploads("/mfwupdate");
    // lenovo/python-redfish-lenovo, update_firmware.py.
    lenovo.server.updates.targets = Targets::Empty;
    lenovo.server.updates.reporting = Reporting::TaskThenJob;
}
