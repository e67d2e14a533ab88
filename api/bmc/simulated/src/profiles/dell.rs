//! Dell's iDRAC. Resources follow `dell` and `dell_multi_dpu` in NVIDIA/libredfish, tests/mockups. Scripts and issues
//! are those of dell/iDRAC-Redfish-Scripting.

use std::time::Duration;

use serde_json::json;

use super::builder::{Builder, PROTOCOLS, RESET_TYPES};
use super::{IPV4, MAC, SECRET, SERVICE_TAG};
use crate::RESET;
use crate::server::flash::{FirmwarePart, FirmwarePartKind};
use crate::server::media::{BOOT_ONCE, FIRST_BOOT_DEVICE};
use crate::server::tasks::Reporting;

const SYSTEM: &str = "/redfish/v1/Systems/System.Embedded.1";
const MANAGER: &str = "/redfish/v1/Managers/iDRAC.Embedded.1";
const MEDIA_TYPES: &[&str] = &["CD", "DVD", "USBStick"];

pub fn idrac9() -> Builder {
    let mut dell = idrac(
        "PowerEdge R750",
        "15G Monolithic",
        ["7.10.30.00", "7.10.50.00"],
    );
    dell.boot_progress();
    dell.drive(SYSTEM, "1", MEDIA_TYPES);
    dell.drive(SYSTEM, "2", MEDIA_TYPES);
    attributes(&mut dell, "Attributes");
    dell
}

/// Before 5.00. `Cd` is the physical drive (issue 90), and the manager has the virtual ones (issue 290).
pub fn old_idrac9() -> Builder {
    let mut dell = idrac(
        "PowerEdge R740",
        "14G Monolithic",
        ["4.22.00.00", "4.40.00.00"],
    );
    dell.drive(MANAGER, "RemovableDisk", &["USBStick"]);
    dell.drive(MANAGER, "CD", &["CD", "DVD"]);
    attributes(&mut dell, "Attributes");
    dell.server.media.unbootable = &["RemovableDisk"];
    dell.server.media.boot_target = None;
    dell.server.updates.reporting = Reporting::VanishingTask;
    dell
}

/// No recording is public, so it is an iDRAC 9 with the known differences.
pub fn idrac10() -> Builder {
    let mut dell = idrac(
        "PowerEdge R770",
        "17G Monolithic",
        ["1.20.25.00", "1.20.50.50"],
    );
    dell.boot_progress();
    // SetNextOneTimeBootDeviceREDFISH.py.
    dell.override_in("Settings");
    // Issue 324.
    dell.drive(SYSTEM, "2", MEDIA_TYPES);
    dell.drive(SYSTEM, "1", MEDIA_TYPES);
    dell.server.media.unbootable = &["2"];
    // openstack/ironic trusts `Cd` only with the versions 6 and 7.
    dell.server.media.boot_target = None;
    dell
}

fn idrac(model: &str, generation: &str, versions: [&'static str; 2]) -> Builder {
    let mut dell = Builder::new(SYSTEM, MANAGER, "System.Embedded.1");
    dell.root(json!({"Vendor": "Dell", "Oem": {"Dell": {"ServiceTag": SERVICE_TAG, "ManagerMACAddress": MAC}}}));
    dell.system(json!({
        "Manufacturer": "Dell Inc.", "Model": model, "SKU": SERVICE_TAG, "LastResetTime": "2026-01-01T00:00:00Z",
        "Actions": {RESET: {RESET_TYPES: ["On", "ForceOff", "ForceRestart", "GracefulShutdown", "PowerCycle"]}},
        "Oem": {"Dell": {"DellSystem": {"NodeID": SERVICE_TAG, "FanRollupStatus": "OK"}}},
    }));
    let attributes = attributes(&mut dell, "Oem/Dell/DellAttributes/iDRAC.Embedded.1");
    dell.manager(json!({
        "Model": generation,
        "Links": {"ActiveSoftwareImage": {}, "Oem": {"Dell": {"DellAttributes": [attributes]}}},
    }));
    dell.console(&[]);
    dell.event_log(MANAGER, "Sel");
    // openstack/ironic tries such an insert again.
    dell.server.media.eject_takes = Duration::from_secs(6);
    bios(&mut dell);
    firmware(&mut dell, versions);
    dell
}

fn attributes(dell: &mut Builder, below_manager: &str) -> serde_json::Value {
    let path = format!("{MANAGER}/{below_manager}");
    dell.server.media.attributes_at.push(path.clone());
    dell.bmc.add(&path, json!({"Attributes": {
        FIRST_BOOT_DEVICE: "Normal", BOOT_ONCE: "Enabled", "Users.2.IPMIKey": SECRET, "IPv4.1.Address": IPV4,
    }}))
}

fn bios(dell: &mut Builder) {
    dell.server.bios.needs_job = true;
    dell.bios(
        "Settings",
        json!({"SupportedApplyTimes": ["OnReset", "AtMaintenanceWindowStart"]}),
    );
    // The help text in the attribute registry.
    dell.server.bios.one_time = Some(("Tpm2Hierarchy", "Clear"));
    dell.bmc.add(
        &dell.server.bios.path,
        json!({"Attributes": {"Tpm2Hierarchy": "Enabled"}}),
    );
    dell.registry(
        [".v1_0_3", ".v1_0_0", "1.0"],
        &format!("{SYSTEM}/Bios/BiosRegistry"),
    );
    let pending = &dell.server.bios.pending_at;
    let clear = json!({"target": format!("{pending}/Actions/Oem/DellManager.ClearPending")});
    dell.bmc.add(
        pending,
        json!({"Actions": {"Oem": {"DellManager.v1_0_0#DellManager.ClearPending": clear}}}),
    );
    let path = format!("{MANAGER}/Oem/Dell/DellJobService");
    let delete = json!({"target": format!("{path}/Actions/DellJobService.DeleteJobQueue")});
    let service = dell.bmc.add(
        &path,
        json!({"Actions": {"#DellJobService.DeleteJobQueue": delete}}),
    );
    dell.manager(json!({"Links": {"Oem": {"Dell": {"DellJobService": service}}}}));
}

fn firmware(dell: &mut Builder, versions: [&'static str; 2]) {
    dell.job_service();
    dell.spare(
        "Previous-108255-0.9__NIC.Embedded.1-1-1",
        "Broadcom BCM5720",
    );
    dell.part(FirmwarePart::new(
        FirmwarePartKind::Bios,
        "Installed-159-VERSION__BIOS.Setup.1-1",
        "BIOS",
        ["1.8.2", "1.9.2"],
    ));
    dell.part(FirmwarePart::new(
        FirmwarePartKind::Bmc,
        "Installed-25227-VERSION__iDRAC.Embedded.1-1",
        "Integrated Dell Remote Access Controller",
        versions,
    ));
    dell.part(FirmwarePart::new(
        FirmwarePartKind::Nic,
        "Installed-108255-VERSION__NIC.Embedded.1-1-1",
        &format!("Broadcom BCM5720 - {MAC}"),
        ["21.80.9", "22.31.6"],
    ));
    dell.fetches(json!({
        PROTOCOLS: ["HTTP", "NFS", "CIFS", "TFTP", "HTTPS"],
        "@Redfish.OperationApplyTimeSupport": {"SupportedValues": ["Immediate", "OnReset"]},
    }));
    dell.takes_uploads("/redfish/v1/UpdateService/MultipartUpload");
    // DeviceFirmwareMultipartUploadREDFISH.py.
    dell.server.updates.reporting = Reporting::TaskAndJob;
    dell.server.updates.stages_bios = true;
    dell.server.updates.refuses_logins_in_restart = true;
}
