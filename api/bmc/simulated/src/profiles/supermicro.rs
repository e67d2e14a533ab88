//! Supermicro's X12 and X13. Resources follow `supermicro` in NVIDIA/libredfish, tests/mockups.

use serde_json::json;

use super::builder::{BOOT_TARGETS, Builder};
use crate::SYSTEM;
use crate::server::flash::{FirmwarePart, FirmwarePartKind, INVENTORY};
use crate::server::media::EJECT;
use crate::server::update_requests::Targets;

const MANAGER: &str = "/redfish/v1/Managers/1";
const BIOS: &str = "/redfish/v1/Systems/1/Bios";

pub fn x13() -> Builder {
    let mut board = Builder::new(SYSTEM, MANAGER, "1");
    board.root(json!({"Oem": {"Supermicro": {}}}));
    board.system(json!({
        "Manufacturer": "Supermicro", "Model": "SYS-821GE-TNHR", "LocationIndicatorActive": false,
        "BootProgress": {"LastState": "SystemHardwareInitializationComplete"},
        "Boot": {BOOT_TARGETS: ["None", "Pxe", "Cd", "Hdd", "UsbCd"]},
        "SerialConsole": {"IPMI": {"ServiceEnabled": true, "Port": 623}, "SSH": {"ServiceEnabled": true, "Port": 22}},
    }));
    board.manager(json!({"Model": "ASPEED"}));
    board.reset_info();
    board.event_log(SYSTEM, "Log1");
    board.bios("SD", json!({}));
    // The examples in supermicro/redfish write here, and only read `SD`. It is assumed that `SD` refuses.
    board.server.bios.written_at = BIOS.to_owned();
    board.registry(
        [".v1_0_0", "", ".1.0.0"],
        "/registries/BiosAttributeRegistry.1.0.0.json",
    );
    let drive = board.drive(
        MANAGER,
        "VirtualMedia1",
        &["CD", "DVD", "Floppy", "USBStick"],
    );
    board.bmc.at(&drive)["Actions"]
        .as_object_mut()
        .unwrap()
        .remove(EJECT);
    // openstack/sushy, for the X12.
    board.server.media.boot_target = Some("UsbCd");
    board.server.media.refused = &["Inserted", "WriteProtected"];
    // ansible-collections/community.general, issue 6969.
    board.server.media.keeps_image = true;
    firmware(&mut board);
    board
}

fn firmware(board: &mut Builder) {
    board.part(
        FirmwarePart::new(
            FirmwarePartKind::Bmc,
            "BMC",
            "BMC",
            ["11.01.01", "11.02.05"],
        )
        .related_to(MANAGER),
    );
    let bios = FirmwarePart::new(
        FirmwarePartKind::Bios,
        "BIOS",
        "BIOS",
        [
            "BIOS Date: 08/04/2023 Ver 1.4",
            "BIOS Date: 03/20/2024 Ver 2.1",
        ],
    );
    board.part(bios.shown_as(Some(["1.4", "2.1"])).related_to(BIOS));
    board.spare("Golden_BMC", "BMC Golden");
    let targets = json!([
        MANAGER,
        format!("{INVENTORY}/BMC"),
        SYSTEM,
        format!("{INVENTORY}/BIOS")
    ]);
    board.fetches_with_info(vec![
        json!({"Name": "TransferProtocol", "Required": false, "AllowableValues": ["HTTP", "HTTPS", "FTP"]}),
        json!({"Name": "Targets", "Required": false, "AllowableValues": targets}),
    ]);
    board.takes_uploads("/redfish/v1/UpdateService/upload");
    // supermicro/redfish; bmc-toolbox/bmclib, providers/supermicro/x12.go.
    board.server.updates.targets = Targets::RelatedItem;
}
