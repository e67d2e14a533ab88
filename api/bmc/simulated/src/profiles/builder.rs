//! The pieces that profiles are made of.

use serde_json::{Value, json};

use super::{ASSET_TAG, EVENT, HOST_NAME, IPV4, IPV6, MAC, SECRET, SERIAL, UUID};
use crate::server::SimulatedServer;
use crate::server::flash::{FirmwarePart, INVENTORY};
use crate::server::media::{EJECT, INSERT};
use crate::server::tasks::{JOBS, TASKS};
use crate::server::update_requests::{SIMPLE_UPDATE, UPDATES};
use crate::{RESET, ROOT, SESSIONS, SYSTEMS, Simulated, link};

pub const RESET_TYPES: &str = "ResetType@Redfish.AllowableValues";
pub const BOOT_TARGETS: &str = "BootSourceOverrideTarget@Redfish.AllowableValues";
pub const PROTOCOLS: &str = "TransferProtocol@Redfish.AllowableValues";

pub struct Builder {
    pub bmc: Simulated,
    pub server: SimulatedServer,
}

impl Builder {
    /// Takes the paths of the system and the manager, and the id of the chassis.
    pub fn new(system: &str, manager: &str, chassis: &str) -> Self {
        let mut server = SimulatedServer {
            system: system.to_owned(),
            manager: manager.to_owned(),
            override_at: Some(system.to_owned()),
            ..SimulatedServer::default()
        };
        server.media.boot_target = Some("Cd");
        let mut new = Self {
            bmc: Simulated::default(),
            server,
        };
        new.root(json!({
            "RedfishVersion": "1.11.0", "UUID": UUID,
            "Systems": link(SYSTEMS),
            "Managers": link("/redfish/v1/Managers"),
            "Chassis": link("/redfish/v1/Chassis"),
            "UpdateService": link(UPDATES),
            "Links": {"Sessions": link(SESSIONS)},
        }));
        new.service("Tasks", TASKS);
        new.bmc.add(
            UPDATES,
            json!({"ServiceEnabled": true, "FirmwareInventory": link(INVENTORY)}),
        );
        new.add_system(chassis);
        new.add_manager();
        new.bmc.list_account();
        new
    }

    fn add_system(&mut self, chassis: &str) {
        let chassis = self.chassis(chassis);
        let path = &self.server.system;
        self.bmc.add_member(path, json!({
            "SerialNumber": SERIAL, "UUID": UUID, "HostName": HOST_NAME, "AssetTag": ASSET_TAG,
            "PowerState": "On", "IndicatorLED": "Off",
            "Status": {"Health": "OK", "State": "Enabled"},
            "Boot": {
                "BootSourceOverrideEnabled": "Disabled",
                "BootSourceOverrideTarget": "None",
                "BootSourceOverrideMode": "UEFI",
                BOOT_TARGETS: ["None", "Pxe", "Cd", "Hdd"],
                "UefiTargetBootSourceOverride": format!("MAC({},0x1)", MAC.replace(':', "")),
            },
            "Actions": {RESET: {
                "target": format!("{path}/Actions/ComputerSystem.Reset"),
                RESET_TYPES: ["On", "ForceOff", "ForceRestart", "GracefulShutdown", "GracefulRestart"],
            }},
            "Links": {"ManagedBy": [link(&self.server.manager)], "Chassis": [chassis]},
        }));
    }

    fn add_manager(&mut self) {
        let path = &self.server.manager;
        let protocols = self.bmc.add(
            &format!("{path}/NetworkProtocol"),
            json!({
                "HostName": format!("bmc-{SERIAL}"), "FQDN": format!("{HOST_NAME}.example.org"),
                "IPMI": {"ProtocolEnabled": true, "Port": 623},
                "SSH": {"ProtocolEnabled": true, "Port": 22},
                "NTP": {"NTPServers": [IPV4, IPV6]},
                "SNMP": {"CommunityStrings": [{"CommunityString": SECRET}]},
            }),
        );
        self.bmc.add_member(
            path,
            json!({"ManagerType": "BMC", "UUID": UUID, "NetworkProtocol": protocols}),
        );
    }

    fn service(&mut self, name_in_root: &str, list: &str) {
        let (path, name) = list.rsplit_once('/').unwrap();
        let list = self.bmc.add(list, json!({"Members": []}));
        let service = self.bmc.add(path, json!({name: list}));
        self.root(json!({name_in_root: service}));
    }

    pub fn job_service(&mut self) {
        self.service("JobService", JOBS);
    }

    pub fn root(&mut self, properties: Value) {
        self.bmc.add(ROOT, properties);
    }

    pub fn system(&mut self, properties: Value) {
        self.bmc.add(&self.server.system, properties);
    }

    pub fn manager(&mut self, properties: Value) {
        self.bmc.add(&self.server.manager, properties);
    }

    pub fn chassis(&mut self, id: &str) -> Value {
        let path = format!("{ROOT}/Chassis/{id}");
        self.bmc.add_member(
            &path,
            json!({"Name": id, "SerialNumber": SERIAL, "Status": {"Health": "OK"}}),
        );
        link(&path)
    }

    pub fn console(&mut self, protocols: &[&str]) {
        self.manager(json!({"SerialConsole": {"ServiceEnabled": !protocols.is_empty(), "ConnectTypesSupported": protocols}}));
    }

    pub fn ipmi_off(&mut self) {
        self.bmc.add(
            &format!("{}/NetworkProtocol", self.server.manager),
            json!({"IPMI": {"ProtocolEnabled": false}}),
        );
    }

    pub fn boot_progress(&mut self) {
        let states = ["MemoryInitializationStarted", "OSRunning"];
        self.server.progress =
            Some(states.map(|state| json!({"BootProgress": {"LastState": state}})));
    }

    /// Moves the kinds of reset into an `ActionInfo`.
    pub fn reset_info(&mut self) {
        let path = format!("{}/ResetActionInfo", self.server.system);
        let action = &mut self.bmc.at(&self.server.system)["Actions"][RESET];
        let kinds = action.as_object_mut().unwrap().remove(RESET_TYPES);
        action["@Redfish.ActionInfo"] = json!(path);
        self.bmc.add(&path, json!({"Parameters": [{"Name": "ResetType", "Required": true, "AllowableValues": kinds}]}));
    }

    /// Only this settings object of the system takes a boot override.
    pub fn override_in(&mut self, id: &str) {
        let path = format!("{}/{id}", self.server.system);
        let boot = self.bmc.at(&self.server.system)["Boot"].clone();
        let object = self.bmc.add(&path, json!({"Boot": boot}));
        self.system(json!({"@Redfish.Settings": {"SettingsObject": object}}));
        self.server.override_at = Some(path);
    }

    pub fn event_log(&mut self, owner: &str, id: &str) {
        let path = format!("{owner}/LogServices/{id}");
        let private =
            format!("Link of {MAC} is down on {HOST_NAME} ({IPV4}, {IPV6}), board {SERIAL}");
        let entries = [(1, private.as_str()), (2, EVENT)].map(|(number, text)| {
            json!({
                "@odata.id": format!("{path}/Entries/{number}"),
                "Created": format!("2026-01-0{number}T00:00:00Z"),
                "Severity": "Warning", "Message": text,
            })
        });
        let entries = self
            .bmc
            .add(&format!("{path}/Entries"), json!({"Members": entries}));
        self.bmc.add_member(&path, json!({"Entries": entries}));
        self.bmc.add(
            owner,
            json!({"LogServices": link(&format!("{owner}/LogServices"))}),
        );
    }

    /// `about` is added to `@Redfish.Settings`. Settings have the same names in all profiles, unlike in real BIOSes.
    pub fn bios(&mut self, pending_id: &str, mut about: Value) {
        let bios = &mut self.server.bios;
        bios.path = format!("{}/Bios", self.server.system);
        bios.pending_at = format!("{}/{pending_id}", bios.path);
        bios.written_at = bios.pending_at.clone();
        about["SettingsObject"] = link(&bios.pending_at);
        let attributes = json!({
            "BootMode": "Uefi", "Sriov": "Off", "Cores": 8, "MemorySize": "512 GB",
            "SHA256SetupPassword": SECRET, "ServerName": HOST_NAME, "IscsiTarget": IPV4, "SystemServiceTag": SERIAL,
        });
        let resource = self.bmc.add(
            &bios.path,
            json!({"Attributes": attributes, "@Redfish.Settings": about}),
        );
        bios.show_pending(&mut self.bmc);
        self.system(json!({"Bios": resource}));
    }

    /// Takes its names in the BIOS, in the list of registries, and in its entry there. They often differ.
    pub fn registry(&mut self, versions: [&str; 3], path: &str) {
        let [named, id, registry] =
            versions.map(|version| format!("BiosAttributeRegistry{version}"));
        let choice = |name: &str, values: [&str; 2]| {
            json!({
                "AttributeName": name, "Type": "Enumeration", "ReadOnly": false,
                "Value": values.map(|value| json!({"ValueName": value, "ValueDisplayName": value})),
            })
        };
        self.bmc.add(
            path,
            json!({"RegistryEntries": {"Attributes": [
                choice("BootMode", ["Uefi", "Legacy"]),
                choice("Sriov", ["On", "Off"]),
                {"AttributeName": "Cores", "Type": "Integer", "LowerBound": 1, "UpperBound": 64},
                {"AttributeName": "MemorySize", "Type": "String", "ReadOnly": true},
                {"AttributeName": "ServerName", "Type": "String", "CurrentValue": HOST_NAME},
            ]}}),
        );
        let entry = json!({"Registry": registry, "Location": [{"Language": "en", "Uri": path}]});
        self.bmc
            .add_member(&format!("{ROOT}/Registries/{id}"), entry);
        self.bmc
            .add(&self.server.bios.path, json!({"AttributeRegistry": named}));
        self.root(json!({"Registries": link("/redfish/v1/Registries")}));
    }

    /// Adds an empty drive, and returns its path.
    pub fn drive(&mut self, owner: &str, id: &str, types: &[&str]) -> String {
        let path = format!("{owner}/VirtualMedia/{id}");
        self.bmc.add_member(&path, json!({
            "MediaTypes": types, "Image": null, "Inserted": false, "ConnectedVia": "NotConnected",
            "Actions": {
                INSERT: {"target": format!("{path}/Actions/VirtualMedia.InsertMedia")},
                EJECT: {"target": format!("{path}/Actions/VirtualMedia.EjectMedia")},
            },
        }));
        self.bmc.add(
            owner,
            json!({"VirtualMedia": link(&format!("{owner}/VirtualMedia"))}),
        );
        self.server.media.drives.push(path.clone());
        path
    }

    pub fn part(&mut self, part: FirmwarePart) {
        self.server.show_part(&mut self.bmc, &part, false);
        self.server.updates.parts.push(part);
    }

    /// Firmware that is listed, and does not run.
    pub fn spare(&mut self, id: &str, name: &str) {
        self.bmc.add_member(
            &format!("{INVENTORY}/{id}"),
            json!({"Name": name, "Version": "0.9"}),
        );
    }

    pub fn fetches(&mut self, mut action: Value) {
        action["target"] = json!(format!("{UPDATES}/Actions/UpdateService.SimpleUpdate"));
        self.bmc
            .add(UPDATES, json!({"Actions": {SIMPLE_UPDATE: action}}));
    }

    /// The same with an `ActionInfo`, which has these parameters besides `ImageURI`.
    pub fn fetches_with_info(&mut self, mut parameters: Vec<Value>) {
        parameters.push(json!({"Name": "ImageURI", "Required": true}));
        let path = format!("{UPDATES}/SimpleUpdateActionInfo");
        self.bmc.add(&path, json!({"Parameters": parameters}));
        self.fetches(json!({"@Redfish.ActionInfo": path}));
    }

    pub fn takes_uploads(&mut self, path: &str) {
        self.bmc.add(UPDATES, json!({"MultipartHttpPushUri": path}));
    }
}
