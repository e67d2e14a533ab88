//! AMI's MegaRAC, as two makers of servers ship it.

use serde_json::json;

use super::builder::{BOOT_TARGETS, Builder};
use crate::server::flash::{FirmwarePart, FirmwarePartKind};

const DGX_SYSTEM: &str = "/redfish/v1/Systems/DGX";
const DGX_MANAGER: &str = "/redfish/v1/Managers/BMC";

/// Resources follow `Gigabyte` in Cray-HPE/csm-redfish-interface-emulator, mockups.
pub fn gigabyte() -> Builder {
    let manager = "/redfish/v1/Managers/Self";
    let mut ami = megarac("/redfish/v1/Systems/Self", manager, "Self");
    ami.system(json!({"Manufacturer": "GIGABYTE", "Model": "H262-Z63-00"}));
    // It takes settings at `SD` (ansible-collections/community.general, issue 6433). The recording neither links nor
    // has that, and reports a failure before anything is sent.
    ami.bios("SD", json!({}));
    ami.bmc.resources.remove(&ami.server.bios.pending_at);
    ami.bmc.at(&ami.server.bios.path)["@Redfish.Settings"] =
        json!({"Messages": [{"MessageId": "Base.1.0.SettingsFailed"}]});
    ami.registry([""; 3], "/redfish/v1/Registries/BiosAttributeRegistry.json");
    let drive = ami.drive(manager, "CD1", &[]);
    ami.bmc.remove_property(&drive, "MediaTypes");
    ami.part(FirmwarePart::new(
        FirmwarePartKind::Bmc,
        "BMC",
        "BMC",
        ["12.84.13", "12.84.17"],
    ));
    ami.part(FirmwarePart::new(
        FirmwarePartKind::Bios,
        "BIOS",
        "BIOS",
        ["C27", "C38"],
    ));
    ami.fetches_with_info(vec![
        json!({"Name": "TransferProtocol", "Required": true, "AllowableValues": ["HTTP", "FTP"]}),
        json!({"Name": "UpdateComponent", "Required": false, "AllowableValues": ["BMC", "BIOS", "MB_CPLD"]}),
    ]);
    ami
}

/// Resources follow `nvidia_viking` in NVIDIA/libredfish, tests/mockups.
pub fn dgx() -> Builder {
    let mut ami = megarac(DGX_SYSTEM, DGX_MANAGER, "DGX");
    ami.system(json!({"Manufacturer": "NVIDIA", "Model": "DGXH100", "LastResetTime": "2026-01-01T00:00:00Z"}));
    ami.bmc.add_member(
        "/redfish/v1/Systems/HGX_Baseboard_0",
        json!({"PowerState": "On"}),
    );
    ami.bmc.at(DGX_SYSTEM)["Boot"]
        .as_object_mut()
        .unwrap()
        .remove(BOOT_TARGETS);
    // DMTF/Redfish-Tacklebox, issue 144.
    ami.override_in("SD");
    ami.server.bios.shows_all = true;
    ami.bios("SD", json!({}));
    ami.registry(
        ["113.1.1.3"; 3],
        "/redfish/v1/Registries/BiosAttributeRegistry113.en-US.1.1.3.json",
    );
    let drives = ami.bmc.add(
        &format!("{DGX_MANAGER}/VirtualMedia"),
        json!({"Members": []}),
    );
    ami.manager(json!({"VirtualMedia": drives, "Oem": {"Ami": {"VirtualMedia": {"RMediaStatus": "Disabled"}}}}));
    ami.part(FirmwarePart::new(
        FirmwarePartKind::Bmc,
        "HostBMC_0",
        "HostBMC_0",
        ["23.11.21", "24.01.05"],
    ));
    ami.part(
        FirmwarePart::new(
            FirmwarePartKind::Bios,
            "HostBIOS_0",
            "HostBIOS_0",
            ["01.01.03", "01.05.03"],
        )
        .shown_as(Some(["1.1.3", "1.5.3"])),
    );
    ami.fetches_with_info(vec![json!({"Name": "TransferProtocol", "Required": true, "AllowableValues": ["HTTP", "FTP", "HTTPS"]})]);
    ami.takes_uploads("/redfish/v1/UpdateService/upload");
    ami
}

/// After its owner has enabled remote media. The demands are those that openstack/sushy, virtual_media.py, meets.
pub fn dgx_with_media() -> Builder {
    let mut ami = dgx();
    ami.manager(json!({"Oem": {"Ami": {"VirtualMedia": {"RMediaStatus": "Enabled"}}}}));
    ami.drive(DGX_MANAGER, "CD1", &["CD"]);
    ami.server.media.required = &["TransferProtocolType", "UserName", "Password"];
    ami
}

fn megarac(system: &str, manager: &str, chassis: &str) -> Builder {
    let mut ami = Builder::new(system, manager, chassis);
    ami.root(json!({"Vendor": "AMI", "Product": "AMI Redfish Server", "Oem": {"Ami": {}}}));
    // It demands `If-Match`, and refuses its own ETag (the crate nv-redfish-quirks).
    ami.bmc.wanted_etag = Some("*");
    ami.reset_info();
    ami.console(&["IPMI"]);
    ami.event_log(manager, "SEL");
    ami
}
