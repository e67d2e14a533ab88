//! What a machine is recognised by, and the values that mean nothing.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Hardware, NetworkCard, printable};
use crate::{Mac, Machine, Power};

/// What makers leave in place of a serial, in lower case and with only letters and digits.
const JUNK_SERIALS: &str = "na none null nullstring unknow unknown invalid empty eval notspecified notsettable \
    notapplicable notavailable defaultstring tobefilledbyoem oemserial enterserial iatpass tulipcomputers \
    serialnumberxxxxxx systemserialnumber systemserialnumb chassisserialnumber baseboardserialnumber \
    unspecifiedsystemserialnumber unspecifiedbaseboardserialnumber";

/// UUIDs that many boards have. The first two are one in both byte orders.
const JUNK_UUIDS: [u128; 3] = [
    0x0300_0200_0400_0500_0006_0007_0008_0009,
    0x0002_0003_0004_0005_0006_0007_0008_0009,
    0x6ab5_b300_538d_1014_9fb5_b068_4d00_7b53,
];

/// The drivers of docks, and of the USB link to the controller. Many machines have the same MAC there.
const JUNK_DRIVERS: [&str; 4] = ["cdc_ether", "rndis_host", "cdc_subset", "cdc_ncm"];

/// Something that only one machine should have.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Mark(pub String);

impl Mark {
    /// The label in which a machine has the serial that a sheet or a person said.
    pub const SERIAL_LABEL: &str = "serial";

    /// That of a network card.
    pub fn of_mac(mac: Mac) -> Self {
        Self(format!("MAC {mac}"))
    }

    /// That of a machine's serial.
    pub fn of_serial(serial: &str) -> Option<Self> {
        Self::named("serial", real_serial(serial))
    }

    /// That of the serial in the labels of a machine.
    pub fn of_label(machine: &Machine) -> Option<Self> {
        Self::of_serial(machine.labels.get(Self::SERIAL_LABEL)?)
    }

    /// That of the serial that a controller says.
    pub fn of_controller(power: &Power) -> Option<Self> {
        Self::of_serial(power.identity.serial.as_ref()?)
    }

    /// All entries with this mark in an index whose owners go from `first` to `last`.
    pub(crate) fn all<T>(&self, first: T, last: T) -> RangeInclusive<(Self, T)> {
        (self.clone(), first)..=(self.clone(), last)
    }

    fn named(what: &str, value: Option<String>) -> Option<Self> {
        Some(Self(format!("{what} {}", value?.to_ascii_uppercase())))
    }
}

impl Hardware {
    /// All that it can be recognised by.
    pub fn marks(&self) -> impl Iterator<Item = Mark> {
        let own = [
            Mark::of_serial(&self.serial),
            Mark::named("board", real_serial(&self.board_serial)),
            Mark::named("UUID", real_uuid(&self.uuid)),
        ];
        // QEMU numbers the disks of each machine from QM00001.
        let disks = self
            .disks
            .iter()
            .filter(|it| !it.removable && !it.serial.starts_with("QM000"));
        let disks = disks.map(|it| Mark::named("disk", real_serial(&it.serial)));
        own.into_iter()
            .chain(disks)
            .flatten()
            .chain(self.macs().map(Mark::of_mac))
    }
}

impl NetworkCard {
    /// Its MAC, unless other machines may have the same one.
    pub fn own_mac(&self) -> Option<Mac> {
        let mac: Mac = self.mac.parse().ok()?;
        let [first, ..] = mac.0;
        // Drivers make up addresses that begin with 02. Other local ones are set by hypervisors, and stay.
        let is_junk = mac.0 == [0; 6] || first & 1 == 1 || first == 2;
        (!is_junk && !JUNK_DRIVERS.contains(&self.driver.as_str())).then_some(mac)
    }
}

/// The serial, unless it is one that makers leave in many machines.
pub fn real_serial(text: &str) -> Option<String> {
    let plain: String = text.chars().filter(char::is_ascii_alphanumeric).collect();
    let plain = plain.to_ascii_lowercase();
    let digits = ["sn", "sys", "mb"]
        .iter()
        .find_map(|it| plain.strip_prefix(it))
        .unwrap_or(&plain);
    let counts = ["01234567890123456789", "98765432109876543210"]
        .iter()
        .any(|it| it.contains(digits));
    let is_junk = counts && digits.len() >= 6
        || plain.chars().all(|c| plain.starts_with(c))
        || JUNK_SERIALS.split_whitespace().any(|it| it == plain);
    (!is_junk).then(|| printable(text))
}

/// The UUID in its usual form, unless it is one that many machines have.
pub fn real_uuid(text: &str) -> Option<String> {
    let uuid: Uuid = text.trim().parse().ok()?;
    let [first, rest @ ..] = *uuid.as_bytes();
    let is_junk = rest.iter().all(|it| *it == first) || JUNK_UUIDS.contains(&uuid.as_u128());
    (!is_junk).then(|| uuid.to_string())
}
