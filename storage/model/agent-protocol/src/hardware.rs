//! What a machine is made of, as its agent says. All of it is untrusted text.

use serde::{Deserialize, Serialize};

use crate::Mac;
use crate::serials::{real_serial, real_uuid};

/// The most characters of a text.
const TEXT_MAX: usize = 96;

/// The most items of a list.
const ITEMS_MAX: usize = 128;

/// The drivers of docks, and of the USB link to the BMC. Many machines have the same MAC there.
const JUNK_DRIVERS: [&str; 4] = ["cdc_ether", "rndis_host", "cdc_subset", "cdc_ncm"];

/// Defines structs that older and newer agents can send. After `=` comes the example of a field.
macro_rules! reported {
    ($($(#[$meta:meta])* pub struct $name:ident { $($(#[$about:meta])* pub $field:ident: $type:ty $(= $example:expr)?,)* })*) => {$(
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        $(#[$meta])*
        #[cfg_attr(feature = "schemars", derive(schemars::JsonSchema), schemars(!default, inline))]
        #[serde(default)]
        pub struct $name {
            $($(#[$about])* $(#[cfg_attr(feature = "schemars", schemars(extend("examples" = [$example])))])? pub $field: $type,)*
        }
    )*};
}

reported! {
    /// What a machine is made of. A text is empty if the machine does not say it.
    pub struct Hardware {
        /// Who made it.
        pub vendor: String = "Dell Inc.",
        /// Its model.
        pub model: String = "PowerEdge R750",
        /// Its serial, or service tag.
        pub serial: String = "7XK2Q53",
        /// The serial of its board.
        pub board_serial: String = "CNIVC0012B0123",
        /// The UUID in its firmware.
        pub uuid: String = "4c4c4544-0058-4b10-8032-b7c04f513533",
        /// Its processor architecture.
        pub arch: String = "x86_64",
        /// The model of its processors.
        pub processor: String = "Intel(R) Xeon(R) Gold 6338 CPU @ 2.00GHz",
        /// How many processors it has.
        pub sockets: u32 = 2,
        /// How many cores they have together.
        pub cores: u32 = 64,
        /// How many threads they have together.
        pub threads: u32 = 128,
        /// Its memory, in GiB.
        pub memory_gb: u64 = 512,
        /// Its memory modules.
        pub modules: Vec<MemoryModule>,
        /// Its disks.
        pub disks: Vec<Disk>,
        /// The PCI ids of disk controllers that have no driver. Disks behind them are not listed.
        pub driverless: Vec<String> = ["1000:10e2"],
        /// Its NICs.
        #[serde(rename = "cards")]
        pub nics: Vec<Nic>,
        /// Whether the machine is still listening for its switches.
        pub awaits_lldp: bool = false,
        /// The IP address of its BMC.
        pub bmc_address: String = "10.77.1.50",
        /// The MAC of its BMC.
        pub bmc_mac: String = "52:54:00:00:01:50",
        /// The version of its TPM.
        pub tpm: String = "2",
        /// How it booted: `bios` or `uefi`.
        pub firmware: String = "uefi",
        /// The version of its firmware.
        pub firmware_version: String = "1.13.2",
        /// Whether Secure Boot is on.
        pub secure_boot: bool = true,
    }

    /// A memory module.
    pub struct MemoryModule {
        /// Where it is.
        pub slot: String = "A1",
        /// Its size, in MiB.
        pub size_mb: u64 = 32768,
        /// Its part number.
        pub model: String = "M393A4K40DB3-CWE",
        /// Its serial.
        pub serial: String = "4A1F22C7",
    }

    /// A disk.
    pub struct Disk {
        /// Its name during discovery. Another boot may give it another one.
        pub name: String = "nvme0n1",
        /// Its size, in millions of bytes.
        pub size_mb: u64 = 960_197,
        /// Its model.
        pub model: String = "SAMSUNG MZQL2960HCJR",
        /// Its serial.
        pub serial: String = "S4EVNX0N",
        /// Its world wide name, in hexadecimal.
        pub wwn: String = "5002538e40a1b2c3",
        /// Whether it spins.
        pub rotational: bool = false,
        /// Whether it is a USB stick, a memory card or the virtual drive of a BMC.
        pub removable: bool = false,
        /// Whether it is on a storage network, so that other machines may use it too.
        pub remote: bool = false,
        /// Whether it could be read, and had only zeros wherever the agent looked.
        pub blank: bool = true,
        /// Whether it has the signature of a firmware RAID (Intel or DDF). No OS is installed on such a disk.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub firmware_raid: bool = false,
    }

    /// A NIC.
    #[serde(rename = "NetworkCard")]
    pub struct Nic {
        /// Its name during discovery.
        pub name: String = "eth0",
        /// Its MAC.
        pub mac: String = "52:54:00:00:00:50",
        /// Its driver.
        pub driver: String = "ice",
        /// The speed of its link, in Mbit/s. 0 without a link, or if the NIC does not say.
        pub speed_mbps: u32 = 25_000,
        /// The switch that it is connected to, by LLDP.
        pub switch: String = "tor-r12",
        /// The port of this switch.
        pub port: String = "Ethernet7",
    }
}

impl Hardware {
    /// The same with short texts of printable ASCII, and without serials that mean nothing.
    #[must_use]
    pub fn tidied(mut self) -> Self {
        if self.disks.len() > ITEMS_MAX {
            // Disks that are left out may have data.
            self.driverless.insert(0, "too many disks".to_owned());
        }
        self.modules.truncate(ITEMS_MAX);
        self.disks.truncate(ITEMS_MAX);
        self.driverless.truncate(ITEMS_MAX);
        self.nics.truncate(ITEMS_MAX);
        let own = [
            &mut self.vendor,
            &mut self.model,
            &mut self.serial,
            &mut self.board_serial,
            &mut self.uuid,
            &mut self.arch,
            &mut self.processor,
            &mut self.bmc_address,
            &mut self.bmc_mac,
            &mut self.tpm,
            &mut self.firmware,
            &mut self.firmware_version,
        ];
        let modules = self
            .modules
            .iter_mut()
            .flat_map(|it| [&mut it.slot, &mut it.model, &mut it.serial]);
        let disks = self
            .disks
            .iter_mut()
            .flat_map(|it| [&mut it.name, &mut it.model, &mut it.serial, &mut it.wwn]);
        let nics = self.nics.iter_mut().flat_map(|it| {
            [
                &mut it.name,
                &mut it.mac,
                &mut it.driver,
                &mut it.switch,
                &mut it.port,
            ]
        });
        for text in own
            .into_iter()
            .chain(modules)
            .chain(disks)
            .chain(nics)
            .chain(&mut self.driverless)
        {
            *text = printable(text);
        }
        for serial in [&mut self.serial, &mut self.board_serial] {
            *serial = real_serial(serial).unwrap_or_default();
        }
        self.uuid = real_uuid(&self.uuid).unwrap_or_default();
        self
    }

    /// Why an install might destroy data, if it might.
    pub fn data(&self) -> Option<String> {
        let used = self.disks.iter().find(|it| !it.blank);
        let used = used.map(|it| format!("disk {} has data or cannot be read", it.name));
        let hidden = self.driverless.first();
        used.or_else(|| hidden.map(|it| format!("a disk controller ({it}) has no driver")))
    }

    /// The disk with this serial.
    pub fn disk_with_serial(&self, serial: &str) -> Option<&Disk> {
        self.disks.iter().find(|disk| disk.key() == serial)
    }

    /// Whether a disk has a serial that only other paths to it share.
    pub fn is_named_by_serial(&self, disk: &Disk) -> bool {
        let mut same = self
            .disks
            .iter()
            .filter(|other| other.serial == disk.serial);
        !disk.serial.is_empty() && same.all(|other| other == disk || other.is_same_device(disk))
    }

    /// The MACs of the NICs that are a part of the machine.
    pub fn macs(&self) -> impl Iterator<Item = Mac> {
        self.nics.iter().filter_map(Nic::own_mac)
    }
}

impl Disk {
    /// Whether it is neither a SAN nor a USB disk.
    pub fn is_built_in(&self) -> bool {
        !self.removable && !self.remote
    }

    /// Its serial, or else its name.
    pub fn key(&self) -> &str {
        if self.serial.is_empty() {
            &self.name
        } else {
            &self.serial
        }
    }

    /// Its size, rounded down.
    pub fn mebibytes(&self) -> i64 {
        i64::try_from(self.size_mb.saturating_mul(1_000_000) >> 20).unwrap_or(i64::MAX)
    }

    /// Its model and serial, as far as they are known.
    pub fn labels(&self) -> Vec<String> {
        [("", &self.model), ("serial ", &self.serial)]
            .into_iter()
            .filter(|(_, text)| !text.is_empty())
            .map(|(label, text)| format!("{label}{text}"))
            .collect()
    }

    /// Whether both are paths to one disk.
    pub fn is_same_device(&self, other: &Self) -> bool {
        !self.wwn.is_empty() && (&self.wwn, &self.serial) == (&other.wwn, &other.serial)
    }

    /// Why no OS can be installed on it, if that is so.
    pub fn why_unusable(&self) -> Option<String> {
        self.firmware_raid.then(|| {
            format!(
                "{} was a member of a firmware RAID at the last discovery; delete the array, and discover the machine again",
                self.name
            )
        })
    }
}

impl std::fmt::Display for Disk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}, {}.{} GB",
            self.name,
            self.size_mb / 1000,
            self.size_mb % 1000 / 100
        )?;
        self.labels()
            .iter()
            .try_for_each(|label| write!(f, ", {label}"))
    }
}

impl Nic {
    /// Its MAC, unless other machines may have the same one.
    pub fn own_mac(&self) -> Option<Mac> {
        let mac: Mac = self.mac.parse().ok()?;
        let [first, ..] = mac.0;
        // Drivers make up addresses that begin with 02. Other local ones are set by hypervisors, and stay.
        let is_junk = mac.0 == [0; 6] || first & 1 == 1 || first == 2;
        (!is_junk && !JUNK_DRIVERS.contains(&self.driver.as_str())).then_some(mac)
    }
}

/// A short text of printable ASCII.
pub fn printable(text: &str) -> String {
    let plain = |c: char| if matches!(c, ' '..='~') { c } else { '?' };
    let text: String = text.trim().chars().take(TEXT_MAX).map(plain).collect();
    text.trim_end().to_owned()
}
