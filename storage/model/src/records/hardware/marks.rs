//! What a machine is recognised by.

use std::ops::RangeInclusive;

use muster_agent_protocol::serials::{indexed_serial, indexed_uuid, swap};
use serde::{Deserialize, Serialize};

use super::{Disk, Hardware, is_same_uuid, real_serial, real_uuid};
use crate::{Mac, Machine, Power};

/// Something that only one machine should have.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Mark(pub String);

impl Mark {
    /// The label in which a machine has the serial that a sheet or a person said.
    pub const SERIAL_LABEL: &str = "serial";

    /// That of a NIC.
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

    /// That of the serial that a BMC says.
    pub fn of_bmc(power: &Power) -> Option<Self> {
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

/// Recognises a machine by its hardware.
pub(crate) trait HardwareMarks {
    /// The marks under which it is indexed and remembered.
    fn marks(&self) -> impl Iterator<Item = Mark>;

    /// The marks that recognise it: no placeholder, no disk on a storage network, and the UUID in both
    /// byte orders.
    fn telling_marks(&self) -> Vec<Mark>;

    /// The same, with the byte order of the UUID and the placeholders of a later report. These are no change of parts.
    fn respelled_as(&self, later: &Self) -> Self;

    /// Whether both say what their boards are, by serial or UUID, and nothing of that is the same.
    fn has_other_board_than(&self, other: &Self) -> bool;
}

impl HardwareMarks for Hardware {
    fn marks(&self) -> impl Iterator<Item = Mark> {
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

    fn telling_marks(&self) -> Vec<Mark> {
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

    fn respelled_as(&self, later: &Self) -> Self {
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

    fn has_other_board_than(&self, other: &Self) -> bool {
        let serials = real_serial(&self.board_serial).zip(real_serial(&other.board_serial));
        let uuids = real_uuid(&self.uuid).zip(real_uuid(&other.uuid));
        let are_same = [
            serials.map(|(own, its)| own.eq_ignore_ascii_case(&its)),
            uuids.map(|(own, its)| is_same_uuid(&own, &its)),
        ];
        are_same.contains(&Some(false)) && !are_same.contains(&Some(true))
    }
}
