//! What a machine is recognised by, and the values that mean nothing.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Disk, Hardware, NetworkCard, printable};
use crate::{Mac, Machine, Power, parse_uuid};

/// What makers leave in place of a serial, in lower case and with only letters and digits.
const JUNK_SERIALS: &str = "na none null nullstring unknow unknown invalid empty eval notspecified notsettable \
    notapplicable notavailable defaultstring tobefilledbyoem oemserial enterserial iatpass tulipcomputers \
    serialnumberxxxxxx systemserialnumber systemserialnumb chassisserialnumber baseboardserialnumber \
    unspecifiedsystemserialnumber unspecifiedbaseboardserialnumber";

/// More of them, which count as serials up to schema 5.
const LATER_JUNK_SERIALS: &str = "default oem noserial notprovided serialnumber systemserial productserial \
    productserialnumber chassisserial type1productserialnumber type2boardserialnumber type3chassisserialnumber";

/// Any six or more characters in a row of one of these are no serial. Since schema 6.
const COUNTS: [&str; 2] = [
    "01234567890123456789abcdefghijklmnopqrstuvwxyz",
    "0123456789abcdef0123456789abcdef",
];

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

    /// That of a machine's serial. Indexes are the same in all schemas, so some placeholders have one too.
    pub fn of_serial(serial: &str) -> Option<Self> {
        Self::named("serial", indexed_serial(serial))
    }

    /// That of a disk that is a part of a machine or of a storage network.
    pub(crate) fn of_disk(disk: &Disk) -> Option<Self> {
        // QEMU numbers the disks of each machine from QM00001.
        let is_part = !disk.removable && !disk.serial.starts_with("QM000");
        Self::named("disk", indexed_serial(&disk.serial)).filter(|_| is_part)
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
    /// The marks under which it is indexed and remembered. Up to schema 5, each of them recognises it.
    pub fn marks(&self) -> impl Iterator<Item = Mark> {
        let own = [
            Mark::of_serial(&self.serial),
            Mark::named("board", indexed_serial(&self.board_serial)),
            Mark::named("UUID", indexed_uuid(&self.uuid).map(|it| it.to_string())),
        ];
        own.into_iter()
            .chain(self.disks.iter().map(Mark::of_disk))
            .flatten()
            .chain(self.macs().map(Mark::of_mac))
    }

    /// The marks that recognise it since schema 6: no placeholder, no disk on a storage network, and the UUID in both
    /// byte orders.
    pub(crate) fn telling_marks(&self) -> Vec<Mark> {
        let uuid = real_uuid(&self.uuid);
        let swapped = indexed_uuid(&self.uuid)
            .filter(|_| uuid.is_some())
            .map(swap);
        let own = [
            Mark::named("serial", real_serial(&self.serial)),
            Mark::named("board", real_serial(&self.board_serial)),
            Mark::named("UUID", uuid),
            Mark::named("UUID", swapped.map(|it| it.to_string())),
        ];
        let disks = self
            .disks
            .iter()
            .filter(|it| !it.remote && real_serial(&it.serial).is_some());
        own.into_iter()
            .chain(disks.map(Mark::of_disk))
            .flatten()
            .chain(self.macs().map(Mark::of_mac))
            .collect()
    }

    /// The same, with the byte order of the UUID and the placeholders of a later report. These are no change of parts.
    pub(crate) fn respelled_as(&self, later: &Self) -> Self {
        let serial = |own: &String, its: &String| match real_serial(own) == real_serial(its) {
            true => its.clone(),
            false => own.clone(),
        };
        let is_same = is_same_uuid(&self.uuid, &later.uuid)
            || real_uuid(&self.uuid) == real_uuid(&later.uuid);
        let uuid = if is_same { &later.uuid } else { &self.uuid };
        Self {
            serial: serial(&self.serial, &later.serial),
            board_serial: serial(&self.board_serial, &later.board_serial),
            uuid: uuid.clone(),
            ..self.clone()
        }
    }

    /// Whether both say what their boards are, by serial or UUID, and nothing of that is the same.
    pub(crate) fn has_other_board_than(&self, other: &Self) -> bool {
        let serials = real_serial(&self.board_serial).zip(real_serial(&other.board_serial));
        let uuids = real_uuid(&self.uuid).zip(real_uuid(&other.uuid));
        let are_same = [
            serials.map(|(own, its)| own.eq_ignore_ascii_case(&its)),
            uuids.map(|(own, its)| is_same_uuid(&own, &its)),
        ];
        are_same.contains(&Some(false)) && !are_same.contains(&Some(true))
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
    let plain = plain(text);
    let is_junk = plain.len() >= 6 && COUNTS.iter().any(|it| it.contains(&plain))
        || LATER_JUNK_SERIALS.split_whitespace().any(|it| it == plain);
    indexed_serial(text).filter(|_| !is_junk)
}

fn plain(serial: &str) -> String {
    let kept = serial.chars().filter(char::is_ascii_alphanumeric);
    kept.map(|c| c.to_ascii_lowercase()).collect()
}

/// What schema 5 takes for a serial. Its rules depend on this, so it must not change.
fn indexed_serial(text: &str) -> Option<String> {
    let plain = plain(text);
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
    let uuid = indexed_uuid(text)?;
    (!JUNK_UUIDS.contains(&swap(uuid).as_u128())).then(|| uuid.to_string())
}

/// Whether two texts are one UUID. An update of the firmware can change the byte order of its first three parts.
pub(crate) fn is_same_uuid(one: &str, other: &str) -> bool {
    match (parse_uuid(one), parse_uuid(other)) {
        (Some(one), Some(other)) => one == other || swap(one) == other,
        _ => one == other,
    }
}

fn swap(uuid: Uuid) -> Uuid {
    Uuid::from_bytes_le(uuid.into_bytes())
}

/// What schema 5 takes for a UUID.
fn indexed_uuid(text: &str) -> Option<Uuid> {
    let uuid = parse_uuid(text.trim())?;
    let [first, rest @ ..] = *uuid.as_bytes();
    let is_junk = rest.iter().all(|it| *it == first) || JUNK_UUIDS.contains(&uuid.as_u128());
    (!is_junk).then_some(uuid)
}
