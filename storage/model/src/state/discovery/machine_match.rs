//! Recognises the machines that the site has known (invariant 16), also where machines share a serial or a disk.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::records::HardwareMarks as _;
use crate::state::table::State;
use crate::{DiscoveryReport, Disk, DiskChoice, Hardware, Mac, Mark, real_serial};

/// How many machines with one mark are compared with a report. No chassis has more nodes.
const SHARERS_MAX: usize = 64;

/// A machine of this site that a discovered one may be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineMatch {
    /// Its name.
    pub machine: String,
    /// Whether it was deleted, or has lost these parts.
    pub is_former: bool,
    /// What both have.
    pub marks: Vec<Mark>,
    /// Whether another machine has just as much in common.
    pub is_tie: bool,
}

impl Mark {
    /// The mark of a serial, unless it is a placeholder.
    pub(crate) fn of_real_serial(serial: &str) -> Option<Self> {
        Self::of_serial(serial).filter(|_| real_serial(serial).is_some())
    }
}

impl State {
    /// The marks by which the machine of a report is recognised.
    pub(super) fn marks_of_report(sighting: &DiscoveryReport) -> Vec<Mark> {
        let mut marks = sighting.hardware.telling_marks();
        marks.push(Mark::of_mac(sighting.mac));
        marks
    }

    /// Whether a mark that two machines have is only the serial of their chassis.
    fn is_of_chassis(mark: &Mark, one: &Hardware, other: &Hardware) -> bool {
        Mark::of_serial(&one.serial).as_ref() == Some(mark) && one.has_other_board_than(other)
    }

    /// The known or former machine with which a report has most in common.
    pub fn likeness(&self, sighting: &DiscoveryReport) -> Option<MachineMatch> {
        let mut shared = BTreeMap::<(bool, &str), BTreeSet<Mark>>::new();
        for mac in sighting.macs() {
            if let Some(owner) = self.machines_by_mac.get(&mac) {
                shared
                    .entry((true, owner))
                    .or_default()
                    .insert(Mark::of_mac(mac));
            }
        }
        let hardware = &sighting.hardware;
        for mark in Self::marks_of_report(sighting) {
            let is_neighbour = |machine: Uuid| {
                self.inventory(machine)
                    .is_some_and(|it| Self::is_of_chassis(&mark, hardware, &it.sighting.hardware))
            };
            let range = mark.all(Uuid::nil(), Uuid::max());
            // Two are enough for a tie.
            let owners = [
                &self.discovery.marks,
                &self.discovery.labelled,
                &self.power.serials,
            ]
            .into_iter()
            .flat_map(|index| {
                let sharers = index.range(range.clone()).take(SHARERS_MAX);
                sharers.filter(|(_, uuid)| !is_neighbour(*uuid)).take(2)
            })
            .filter_map(|(_, uuid)| Some((true, self.machines_by_uuid.get(uuid)?)));
            let former = self.discovery.former.get(&mark);
            for (exists, name) in owners.chain(former.map(|former| (false, &former.machine))) {
                shared
                    .entry((exists, name))
                    .or_default()
                    .insert(mark.clone());
            }
        }
        let ((exists, name), marks) = shared
            .iter()
            .max_by_key(|((exists, _), marks)| (marks.len(), *exists))?;
        Some(MachineMatch {
            machine: (*name).to_owned(),
            is_former: !exists,
            marks: marks.iter().cloned().collect(),
            is_tie: shared
                .iter()
                .any(|((_, other), its)| other != name && its.len() == marks.len()),
        })
    }

    /// An ignored machine of which a report has a part.
    pub(super) fn ignored_like(&self, hardware: &Hardware) -> Option<Mac> {
        hardware.telling_marks().iter().find_map(|mark| {
            let is_neighbour = |mac: &Mac| {
                let other = self.discovery.discovered.get(mac);
                other.is_some_and(|it| Self::is_of_chassis(mark, hardware, &it.sighting.hardware))
            };
            let all = self
                .discovery
                .ignored
                .range(mark.all(Mac([0; 6]), Mac([0xff; 6])));
            all.take(SHARERS_MAX)
                .map(|(_, mac)| *mac)
                .find(|mac| !is_neighbour(mac))
        })
    }

    pub(super) fn ignored_with(&self, mark: &Mark) -> Option<Mac> {
        let mut all = self
            .discovery
            .ignored
            .range(mark.all(Mac([0; 6]), Mac([0xff; 6])));
        all.next().map(|(_, mac)| *mac)
    }

    /// Whether any machine has or had a mark.
    fn has_known(&self, mark: &Mark) -> bool {
        !self.machines_with_serial(mark).is_empty()
            || self.discovery.former.contains_key(mark)
            || self.ignored_with(mark).is_some()
    }

    /// Why no rule may install a further node of a chassis. A known machine with a new board looks just like one.
    pub(super) fn against_chassis_node(&self, hardware: &Hardware) -> Option<String> {
        let serial = Mark::of_real_serial(&hardware.serial)?;
        let data = hardware.data()?;
        self.has_known(&serial)
            .then(|| format!("{data}, and another machine has its {}", serial.0))
    }

    /// Why no rule may install onto these disks: one is on a storage network, and another machine has it too.
    pub(super) fn against_shared_disk(
        &self,
        hardware: &Hardware,
        choice: &DiskChoice<'_>,
    ) -> Option<String> {
        let has_own_disk = hardware.disks.iter().any(|it| !it.remote && !it.removable);
        let at_risk: Vec<&Disk> = match choice {
            DiskChoice::Erases(disks) => disks.clone(),
            // Nobody knows which disks it takes, so none may have data, and it must have one of its own.
            DiskChoice::Unknown => Vec::from_iter(
                hardware
                    .disks
                    .iter()
                    .filter(|it| !it.blank || !has_own_disk),
            ),
            DiskChoice::Stops(_) => Vec::new(),
        };
        let is_known = |disk: &Disk| Mark::of_disk(disk).is_some_and(|it| self.has_known(&it));
        let shared = at_risk.into_iter().find(|it| it.remote && is_known(it))?;
        Some(format!(
            "it may erase disk {}, which another machine has too; name a local one in param `install-disk`",
            shared.name
        ))
    }
}

impl std::fmt::Display for MachineMatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let marks = Vec::from_iter(self.marks.iter().take(3).map(|it| it.0.as_str())).join(", ");
        match (self.is_tie, self.is_former) {
            (true, _) => write!(f, "it has parts of several machines of this site ({marks})"),
            (false, true) => write!(f, "this site has known it as `{}` ({marks})", self.machine),
            (false, false) => write!(f, "it may be machine `{}` ({marks})", self.machine),
        }
    }
}
