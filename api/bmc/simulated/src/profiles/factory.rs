//! The state in which a machine is delivered: off, with a factory password, without PXE, without volumes, and with NICs
//! that its BMC has not seen yet. docs/development/bmc-profiles.md has the sources.

use std::time::Duration;

use serde_json::{Value, json};

use super::{MAC, Profile, SERIAL, SERVICE_TAG, UUID};
use crate::Simulated;
use crate::account::ForcedChange;
use crate::server::raid::{RaidControllerKind, SimulatedRaid};

/// What the labels of a delivered machine say.
#[derive(Clone, Debug)]
pub struct Delivery {
    pub serial: String,
    pub user: &'static str,
    pub password: String,
    pub bmc_mac: [u8; 6],
    /// The host name that its BMC sends by DHCP.
    pub bmc_name: Option<String>,
    /// The MAC of its NIC, which is on no label.
    pub mac: [u8; 6],
    /// The BIOS setting for PXE, and the value that enables it.
    pub pxe: Option<(&'static str, &'static str)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Vendor {
    Dell,
    Hpe,
    Lenovo,
    Supermicro,
    Ami,
    OpenBmc,
}

impl Profile {
    fn vendor(self) -> Vendor {
        match self {
            Self::Idrac9 | Self::OldIdrac9 | Self::Idrac10 => Vendor::Dell,
            Self::Ilo5 | Self::OldIlo5 | Self::Ilo6 => Vendor::Hpe,
            Self::Lenovo => Vendor::Lenovo,
            Self::Supermicro => Vendor::Supermicro,
            Self::Gigabyte | Self::Dgx | Self::DgxWithMedia => Vendor::Ami,
            Self::OpenBmc | Self::Gb200 => Vendor::OpenBmc,
        }
    }

    /// The labels of the machine with this number.
    pub fn delivery(self, number: u8) -> Delivery {
        let (serial, label) = (format!("7XK{number:03}Q"), format!("LABEL{number:03}WZ"));
        let (user, password, bmc_name, pxe) = match self.vendor() {
            Vendor::Dell => (
                "root",
                label,
                Some(format!("idrac-{serial}")),
                Some(("PxeDev1EnDis", "Enabled")),
            ),
            Vendor::Hpe => (
                "Administrator",
                label,
                Some(format!("ILO{serial}")),
                Some(("Slot1NicBoot1", "NetworkBoot")),
            ),
            Vendor::Lenovo => (
                "USERID",
                "PASSW0RD".to_owned(),
                Some(format!("XCC-7Z23-{serial}")),
                Some(("NetworkStackSettings_IPv4PXESupport", "Enabled")),
            ),
            Vendor::Supermicro => (
                "ADMIN",
                label,
                None,
                Some(("IPv4PXESupport_00F4", "Enabled")),
            ),
            Vendor::Ami => ("admin", label, None, None),
            Vendor::OpenBmc => (
                "root",
                "0penBmc".to_owned(),
                Some("gb200nvl-bmc".to_owned()),
                None,
            ),
        };
        Delivery {
            serial,
            user,
            password,
            bmc_mac: [0xb0, 0x7b, 0x25, 0, 1, number],
            bmc_name,
            mac: [0x3c, 0xec, 0xef, 0, 2, number],
            pxe,
        }
    }

    pub fn factory_new(self, delivery: &Delivery) -> Simulated {
        let mut bmc = self.build();
        stamp(&mut bmc, delivery);
        self.set_account(&mut bmc, delivery);
        bmc.system()["PowerState"] = "Off".into();
        bmc.with_server(|server, bmc| {
            (server.is_blank, server.raid_controllers) = (true, self.raid_controllers());
            server.unseen_nic = Some(muster_model::Mac(delivery.mac).to_string());
            server.pxe_setting = delivery.pxe.map(|(name, _)| name);
            if let Some((name, enabled)) = delivery.pxe {
                bmc.add(&server.bios.path, json!({"Attributes": {name: "Disabled"}}));
                server.bios.show_pending(bmc);
                let values = [enabled, "Disabled"].map(|value| json!({"ValueName": value}));
                let lists = bmc.resources.values_mut().filter_map(|it| it.pointer_mut("/RegistryEntries/Attributes"));
                for list in lists.filter_map(Value::as_array_mut) {
                    list.push(json!({"AttributeName": name, "Type": "Enumeration", "Value": values}));
                }
            }
            for name in ["EthernetInterfaces", "Storage"] {
                let list = bmc.add(&format!("{}/{name}", server.system), json!({"Members": []}));
                bmc.add(&server.system, json!({name: list}));
            }
            if self.vendor() == Vendor::Hpe {
                let states = [("InPost", "Initial"), ("FinishedPost", "vMainDeviceDiscoveryComplete")];
                server.progress = Some(states.map(|(post, devices)| {
                    json!({"Oem": {"Hpe": {"PostState": post, "DeviceDiscoveryComplete": {"DeviceDiscovery": devices}}}})
                }));
            }
        });
        bmc
    }

    fn set_account(self, bmc: &mut Simulated, delivery: &Delivery) {
        let account = &mut bmc.account;
        (account.user, account.password) = (delivery.user.to_owned(), delivery.password.clone());
        let lockout = |count, secs| Some((count, Duration::from_secs(secs)));
        (account.lockout, account.length) = match self.vendor() {
            Vendor::Dell => (lockout(3, 60), 1..=40),
            Vendor::Hpe => (None, 8..=39),
            Vendor::Lenovo => (lockout(5, 3600), 10..=32),
            Vendor::Supermicro => (lockout(3, 30), 8..=20),
            Vendor::Ami => (lockout(5, 30), 13..=20),
            Vendor::OpenBmc => (lockout(10, 600), 8..=20),
        };
        account.forced_change = match self {
            Self::Idrac10 => Some(ForcedChange::ByDellAttributes),
            Self::Lenovo => Some(ForcedChange::AsError),
            Self::Gb200 => Some(ForcedChange::AsMessage),
            _ => None,
        };
        bmc.challenge = (self.vendor() != Vendor::Hpe).then_some("Basic realm=\"Redfish\"");
        bmc.list_account();
    }

    fn raid_controllers(self) -> Vec<SimulatedRaid> {
        let (boot, data) = (vec![(480, "SSD"); 2], vec![(2400, "HDD"); 4]);
        let both = [boot.clone(), data.clone()].concat();
        match self.vendor() {
            Vendor::Dell => vec![
                SimulatedRaid::new(
                    RaidControllerKind::Perc,
                    "RAID.SL.3-1",
                    "PERC H755 Front",
                    data,
                ),
                SimulatedRaid::new(RaidControllerKind::Boss, "AHCI.SL.6-1", "BOSS-S2", boot),
            ],
            Vendor::Hpe => vec![SimulatedRaid::new(
                RaidControllerKind::Hpe,
                "DE00B000",
                "HPE MR416i-o Gen11",
                both,
            )],
            Vendor::Lenovo => vec![SimulatedRaid::new(
                RaidControllerKind::Standard,
                "M.2",
                "M.2 NVMe 2-Bay RAID Kit",
                boot,
            )],
            Vendor::Supermicro => vec![SimulatedRaid::new(
                RaidControllerKind::Standard,
                "HA-RAID",
                "SAS 3908",
                both,
            )],
            Vendor::Ami | Vendor::OpenBmc => Vec::new(),
        }
    }
}

/// Gives the resources of a profile the serial, the UUID and the MAC of one machine.
fn stamp(bmc: &mut Simulated, delivery: &Delivery) {
    let (mac, number) = (muster_model::Mac(delivery.mac).to_string(), delivery.mac[5]);
    let uuid = format!("{}{number:02x}", &UUID[..UUID.len() - 2]);
    let has_tag = bmc.system()["SKU"] == SERVICE_TAG;
    let board = if has_tag {
        format!("CNBOARD{number:03}")
    } else {
        delivery.serial.clone()
    };
    for resource in bmc.resources.values_mut() {
        let text = resource
            .to_string()
            .replace(SERVICE_TAG, &delivery.serial)
            .replace(SERIAL, &board);
        *resource = serde_json::from_str(&text.replace(UUID, &uuid).replace(MAC, &mac)).unwrap();
    }
}
