//! What is on each disk of a machine, and how installs and erases change that. In doubt, data counts as still there.
//!
//! Disks are known by their serials. The **unnamed disk** stands for those of an install that Muster cannot tell. Before
//! schema 9 it was the only one.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{Disk, Hardware, Lifecycle, Medium, Timestamp};

/// The most entries of a machine: twice the disks of an inventory.
const ENTRIES_MAX: usize = 256;

/// A param can have a longer serial than an inventory.
const SERIAL_MAX: usize = 128;

/// What is on a disk. No request changes it, only the start or the report of an installer or an erase.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskState {
    /// What it has.
    pub contents: DiskContents,
    /// The bootenv whose installer has written it.
    pub bootenv: Option<String>,
    /// The medium from which its OS was installed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub medium: Option<Box<InstalledMedium>>,
    /// Since when.
    pub since: Option<Timestamp>,
    /// While it is partly written: the OS that it had. An installer or an erase may stop before it writes anything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_os: Option<String>,
    /// Whether its OS, or its former one, was installed with static addresses from the param `network`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_static_addresses: bool,
    /// How its OS opens encrypted volumes, if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unlock: Option<DiskUnlock>,
    /// While it is partly written: whether an installer has come far enough to write.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_be_written: bool,
    /// Whether the last install has chosen it for the OS.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "is_system")]
    pub is_for_os: bool,
    /// Whether a storage layout keeps its data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_kept: bool,
    /// Whether it is a SAN or USB disk. Such a disk may be missing from one inventory, and be back in the next.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_external: bool,
}

/// How an OS opens its encrypted volumes at a boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskUnlock {
    /// A person types the passphrase.
    Passphrase,
    /// They are bound to Tang servers or a TPM.
    Automatic,
}

/// A medium as it was when an OS was installed from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InstalledMedium {
    /// Its name.
    pub name: String,
    /// Its version.
    pub version: Option<String>,
    /// What people call the OS, if the name of the bootenv does not say it.
    pub title: Option<String>,
}

impl InstalledMedium {
    /// The most characters of a version or a title. Each machine has a copy of them.
    const TEXT_MAX: usize = 100;

    /// A medium as it is now.
    pub fn of(medium: &Medium) -> Self {
        let cut = |text: &str| text.chars().take(Self::TEXT_MAX).collect();
        Self {
            name: medium.name.clone(),
            version: medium.version.as_deref().map(cut),
            title: medium.title().map(cut),
        }
    }

    /// The OS with its medium and version, for a message.
    pub fn describe(&self) -> String {
        let version = self
            .version
            .as_ref()
            .map(|version| format!(", version {version}"));
        let (name, version) = (&self.name, version.unwrap_or_default());
        format!(
            "{} (medium `{name}`{version})",
            self.title.as_ref().unwrap_or(name)
        )
    }
}

/// What a disk has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskContents {
    /// Anything, also an OS that Muster has not installed.
    #[default]
    Unknown,
    /// Nothing that can be read.
    Erased,
    /// An installer or an erase has started, and has not succeeded.
    PartlyWritten,
    /// An OS.
    Os,
    /// Volumes of a storage layout, but not the OS.
    Data,
    /// No partitions or file systems, but its former data can still be read.
    Cleared,
}

words!(DiskContents: Unknown = "unknown", Erased = "erased", PartlyWritten = "partly_written", Os = "os", Data = "data", Cleared = "cleared");

/// The disks of an install. Each has a serial that no other disk of its machine has.
#[derive(Clone, Debug, Default)]
pub struct InstallDisks<'a> {
    /// Those of the OS.
    pub os: Vec<&'a Disk>,
    /// The others that it erases.
    pub data: Vec<&'a Disk>,
    /// Those whose data it keeps.
    pub kept: Vec<&'a Disk>,
}

impl<'a> InstallDisks<'a> {
    /// Those that it erases.
    pub fn erased(&self) -> impl Iterator<Item = &'a Disk> {
        self.os.iter().chain(&self.data).copied()
    }
}

impl DiskState {
    /// A disk that has just got these contents.
    pub fn new(contents: DiskContents, bootenv: Option<&str>, at: Timestamp) -> Self {
        Self {
            contents,
            bootenv: bootenv.map(str::to_owned),
            since: Some(at),
            ..Self::default()
        }
    }

    /// The bootenv that has installed its OS, if it has one.
    pub fn os(&self) -> Option<&str> {
        self.bootenv
            .as_deref()
            .filter(|_| self.contents == DiskContents::Os)
    }

    /// What people call its OS, if it has one.
    pub fn os_title(&self) -> Option<&str> {
        let title = self
            .medium
            .as_ref()
            .and_then(|medium| medium.title.as_deref());
        self.os().map(|bootenv| title.unwrap_or(bootenv))
    }

    /// Its OS, or the one that it had before an install or an erase that has not succeeded.
    pub fn last_os(&self) -> Option<&str> {
        self.os().or(self.former_os.as_deref())
    }

    /// The same disk once an installer, or else an erase, has started on it.
    fn started(&self, installer: Option<&str>, at: Timestamp) -> Self {
        Self {
            contents: DiskContents::PartlyWritten,
            bootenv: installer.map(str::to_owned),
            since: Some(at),
            former_os: self.last_os().map(str::to_owned),
            ..self.clone()
        }
    }

    /// Gives it new contents. It stays the same disk of its machine.
    pub(crate) fn replace(&mut self, new: Self) {
        *self = Self {
            is_for_os: self.is_for_os,
            is_external: self.is_external,
            ..new
        };
    }

    pub(crate) fn is_in_use(&self) -> bool {
        self.contents != DiskContents::Unknown && !self.is_wiped()
    }

    /// Whether an erase of any method was the last to write it.
    pub fn is_wiped(&self) -> bool {
        matches!(self.contents, DiskContents::Erased | DiskContents::Cleared)
    }
}

impl Lifecycle {
    /// The unnamed disk, and then the others.
    pub fn all_disks(&self) -> impl Iterator<Item = &DiskState> {
        [&self.disk].into_iter().chain(self.disks.values())
    }

    /// Whether an install or an erase is on record.
    pub(crate) fn has_record(&self) -> bool {
        self.disk.contents != DiskContents::Unknown || !self.disks.is_empty()
    }

    /// Whether an install is on record.
    pub(crate) fn has_install(&self) -> bool {
        self.disk.is_in_use() || self.disks.values().any(|disk| disk.is_for_os)
    }

    /// It has the same disks as the machine of another record.
    pub(crate) fn copy_disks_from(&mut self, other: &Self) {
        self.disk.clone_from(&other.disk);
        self.disks.clone_from(&other.disks);
        self.kept_by = other.kept_by;
    }

    /// It may also have the disks of an older record.
    pub(crate) fn add_disks_of_older(&mut self, older: &Self) {
        if !self.has_record() || older.disk.is_in_use() && !self.disk.is_in_use() {
            self.disk.clone_from(&older.disk);
        }
        for (serial, disk) in &older.disks {
            let entry = self.disks.entry(serial.clone());
            entry.or_insert_with(|| disk.clone());
        }
        self.kept_by = self.kept_by.or(older.kept_by);
    }

    /// Whether an install has kept disks that Muster could not tell.
    pub(crate) fn keeps_unnamed_disks(&self) -> bool {
        self.kept_by.is_some() && self.disk.is_in_use()
    }

    /// These disks are given up, or else all that this machine keeps.
    pub(crate) fn give_up(&mut self, keys: &BTreeSet<String>, machine: &str) {
        for (_, disk) in self
            .disks
            .iter_mut()
            .filter(|(serial, _)| keys.contains(*serial))
        {
            disk.is_kept = false;
        }
        self.kept_by.take_if(|_| keys.contains(machine));
    }

    /// One state for all disks of the OS. It is `erased` only if no data can be read on any disk of the machine.
    pub fn disk_summary(&self, hardware: Option<&Hardware>) -> DiskState {
        let unknown = DiskState::default();
        let mut counted = Vec::from_iter(self.disks.values().filter(|disk| disk.is_for_os));
        if counted.is_empty() && self.disk.contents != DiskContents::Unknown {
            counted.push(&self.disk);
        } else if counted.is_empty() {
            counted.extend(
                built_in(hardware).map(|disk| self.disks.get(&disk.serial).unwrap_or(&unknown)),
            );
        }
        let found = latest(counted.iter().copied(), DiskContents::PartlyWritten)
            .or_else(|| latest(counted.iter().copied(), DiskContents::Os))
            .or_else(|| latest(self.disks.values(), DiskContents::Os))
            .or_else(|| self.last_erase(&counted, hardware));
        found.cloned().unwrap_or_default()
    }

    /// The state of the least erased disk, if all are wiped: those of the OS, all others on record and all that are built in.
    /// Only an inventory tells which these are.
    fn last_erase<'a>(
        &'a self,
        os: &[&'a DiskState],
        hardware: Option<&Hardware>,
    ) -> Option<&'a DiskState> {
        let all = || os.iter().copied().chain(self.disks.values());
        let has_others = !self.disks.is_empty()
            && built_in(hardware).any(|disk| !self.disks.contains_key(disk.key()))
            || hardware.is_none_or(|hardware| !hardware.driverless.is_empty());
        if has_others || !all().all(DiskState::is_wiped) {
            return None;
        }
        latest(all(), DiskContents::Cleared).or_else(|| latest(all(), DiskContents::Erased))
    }

    /// The disks that may have the OS: those of the last install, or else all that it can have taken.
    pub fn os_disks<'a>(&'a self, hardware: Option<&'a Hardware>) -> BTreeSet<&'a str> {
        let flagged = self.disks.iter().filter(|(_, disk)| disk.is_for_os);
        let flagged = BTreeSet::from_iter(flagged.map(|(serial, _)| serial.as_str()));
        if flagged.is_empty() {
            self.unnamed_candidates(hardware).map(Disk::key).collect()
        } else {
            flagged
        }
    }

    /// The disks that may have the OS, and the others that an install or an erase has left with data.
    pub(crate) fn written_disks<'a>(&'a self, hardware: Option<&'a Hardware>) -> BTreeSet<&'a str> {
        let mut written = self.os_disks(hardware);
        written.extend(self.unerased_disks());
        written
    }

    /// The serials of the entries whose data can be read.
    pub(crate) fn unerased_disks(&self) -> impl Iterator<Item = &str> {
        let serials = self.disks.keys().map(String::as_str);
        serials.filter(|serial| !self.is_erased(serial))
    }

    /// The user of an OS may write to each built-in disk, so none is known to be erased any more.
    pub fn open_to_os(&mut self, hardware: Option<&Hardware>) {
        for disk in built_in(hardware) {
            if let Some(entry) = self.entry_of(disk).filter(|entry| entry.is_wiped()) {
                entry.replace(DiskState::default());
            }
        }
    }

    /// The built-in disks of an inventory, and those on record.
    pub(crate) fn built_in_serials(&self, hardware: Option<&Hardware>) -> BTreeSet<String> {
        let recorded = self.disks.iter().filter(|(_, disk)| !disk.is_external);
        let recorded = recorded.map(|(serial, _)| serial.clone());
        let seen = built_in(hardware).map(|disk| disk.key().to_owned());
        seen.chain(recorded).collect()
    }

    /// These disks may be written unseen, so none counts as wiped, or as blank by an inventory.
    pub(crate) fn doubt(&mut self, serials: &BTreeSet<String>, hardware: Option<&Hardware>) {
        if self.disk.is_wiped() {
            self.disk = DiskState::default();
        }
        for serial in serials {
            if let Some(entry) = self
                .entry(serial, hardware)
                .filter(|entry| entry.is_wiped())
            {
                entry.replace(DiskState::default());
            }
        }
    }

    /// An installer takes a SAN disk like any other, but a USB disk only by its serial or WWN.
    pub(crate) fn unnamed_candidates<'a>(
        &self,
        hardware: Option<&'a Hardware>,
    ) -> impl Iterator<Item = &'a Disk> + use<'a> {
        let is_installed = self.disk.is_in_use();
        let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
        disks.filter(move |disk| !disk.removable && (is_installed || !disk.remote))
    }

    /// An installer has got its kernel. `targets` is None if Muster cannot tell its disks.
    pub fn start_install(
        &mut self,
        targets: Option<&InstallDisks<'_>>,
        hardware: Option<&Hardware>,
        bootenv: &str,
        at: Timestamp,
    ) {
        let Some(targets) = targets else {
            // The OS disks may be those of a cancelled install, which has left the OS on the unnamed disk.
            let os = match self.disk.last_os() {
                Some(_) => self.disk.clone(),
                None => self.disk_summary(hardware),
            };
            self.disk = DiskState {
                is_for_os: false,
                is_external: false,
                ..os.started(Some(bootenv), at)
            };
            for disk in self.disks.values_mut().filter(|disk| disk.is_for_os) {
                *disk = disk.started(Some(bootenv), at);
            }
            return self.forget_os_disks();
        };
        self.disks
            .values_mut()
            .for_each(|disk| disk.is_for_os = false);
        for disk in targets.erased() {
            if let Some(entry) = self.entry_of(disk) {
                *entry = entry.started(Some(bootenv), at);
                entry.is_for_os = targets.os.contains(&disk);
            }
        }
        // Until this install succeeds, the unnamed disk stays, and may be any of the others.
        if self.disk.is_in_use() {
            self.disk = self.disk.started(Some(bootenv), at);
        }
    }

    /// Gives the disks with these serials an entry, so that they count as written until they are erased.
    pub fn mark(&mut self, serials: &[String], hardware: Option<&Hardware>) {
        for serial in serials {
            self.entry(serial, hardware);
        }
    }

    /// An installer has come far enough to write to the disks on which it has started.
    pub fn allow_writes(&mut self) {
        let disks = self.disks.values_mut().chain([&mut self.disk]);
        for disk in disks
            .filter(|disk| disk.contents == DiskContents::PartlyWritten && disk.bootenv.is_some())
        {
            disk.may_be_written = true;
        }
    }

    /// Whether the last installer has started on just these OS disks.
    pub fn has_started_on(&self, targets: &InstallDisks<'_>) -> bool {
        let flagged = self.disks.iter().filter(|(_, disk)| disk.is_for_os);
        let planned = BTreeSet::from_iter(targets.os.iter().map(|disk| &disk.serial));
        flagged.map(|(serial, _)| serial).eq(planned)
    }

    /// An installer has succeeded. `os` is the state of its OS disks.
    pub fn finish_install(&mut self, targets: Option<&InstallDisks<'_>>, os: &DiskState) {
        let Some(targets) = targets else {
            self.forget_os_disks();
            for disk in self.disks.values_mut() {
                disk.replace(DiskState {
                    is_kept: disk.is_kept,
                    ..DiskState::default()
                });
            }
            self.disk = os.clone();
            return;
        };
        self.disk = DiskState::default();
        for disk in self.disks.values_mut() {
            (disk.is_for_os, disk.has_static_addresses) = (false, false);
        }
        let data = DiskState {
            contents: DiskContents::Data,
            has_static_addresses: false,
            ..os.clone()
        };
        for disk in targets.erased().chain(targets.kept.iter().copied()) {
            let (is_for_os, is_kept) = (targets.os.contains(&disk), targets.kept.contains(&disk));
            if let Some(entry) = self
                .entry_of(disk)
                .filter(|entry| !(is_kept && entry.is_kept && entry.contents == DiskContents::Data))
            {
                entry.replace(if is_for_os { os.clone() } else { data.clone() });
                (entry.is_for_os, entry.is_kept) = (is_for_os, is_kept);
            }
        }
    }

    /// The unnamed disk may be any disk, so none is known to be erased any more.
    fn forget_os_disks(&mut self) {
        self.disks.retain(|_, disk| !disk.is_wiped());
        self.disks
            .values_mut()
            .for_each(|disk| disk.is_for_os = false);
    }

    /// An erase of the disks with these serials has started.
    pub fn start_erase(&mut self, serials: &[String], hardware: Option<&Hardware>, at: Timestamp) {
        if self.disk.is_in_use()
            && self.covers_unnamed(hardware, |serial| {
                serials.iter().any(|listed| listed == serial)
            })
        {
            self.disk = self.disk.started(None, at);
        }
        for serial in serials {
            if let Some(entry) = self.entry(serial, hardware) {
                *entry = entry.started(None, at);
            }
        }
    }

    /// An erase of the disks with these serials has succeeded, and has left `erased` on them.
    pub fn finish_erase(
        &mut self,
        serials: &[String],
        hardware: Option<&Hardware>,
        erased: DiskState,
    ) {
        for serial in serials {
            if let Some(entry) = self.entry(serial, hardware) {
                entry.replace(erased.clone());
            }
        }
        let is_wiped = |serial: &str| self.disks.get(serial).is_some_and(DiskState::is_wiped);
        if self.covers_unnamed(hardware, is_wiped) {
            (self.disk, self.kept_by) = (erased, None);
        }
    }

    /// The RAID volumes that are these disks may be deleted. The unnamed disk may be one of them.
    pub fn start_volume_loss(&mut self, serials: &[String], at: Timestamp) {
        let named = self
            .disks
            .iter_mut()
            .filter(|(serial, _)| serials.contains(serial));
        for disk in named.map(|(_, disk)| disk).chain([&mut self.disk]) {
            if disk.is_in_use() {
                *disk = disk.started(None, at);
            }
        }
    }

    /// These volumes are deleted. That erases nothing, so what their drives have is unknown.
    pub fn lose_volumes(&mut self, serials: &[String], hardware: Option<&Hardware>) {
        let is_lost = |serial: &str| serials.iter().any(|lost| lost == serial);
        self.disks.retain(|serial, _| !is_lost(serial));
        if self.covers_unnamed(hardware, is_lost) {
            self.disk = DiskState::default();
        }
    }

    /// Another machine has taken the disks with these serials, or else all. Their passphrases stay, because it may not
    /// have overwritten each.
    pub(crate) fn lose_to_other_machine(
        &mut self,
        serials: Option<&[String]>,
        hardware: Option<&Hardware>,
    ) {
        match serials {
            Some(serials) => self.lose_volumes(serials, hardware),
            None => (self.disk, self.disks) = Default::default(),
        }
        let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
        let taken = disks.filter(|disk| serials.is_none_or(|all| all.contains(&disk.serial)));
        self.taken_disks
            .extend(taken.map(|disk| disk.key().to_owned()));
        if self.all_disks().all(|disk| disk.last_os().is_none()) {
            self.host_keys.clear();
        }
        if !self.has_record() {
            self.kept_by = None;
        }
    }

    /// Whether the disk with this serial is known to be erased.
    pub(crate) fn is_erased(&self, serial: &str) -> bool {
        self.disks
            .get(serial)
            .is_some_and(|disk| disk.contents == DiskContents::Erased)
    }

    fn covers_unnamed(
        &self,
        hardware: Option<&Hardware>,
        is_covered: impl Fn(&str) -> bool,
    ) -> bool {
        let mut candidates = self.unnamed_candidates(hardware).peekable();
        candidates.peek().is_some() && candidates.all(|disk| is_covered(&disk.serial))
    }

    /// Drops the entries of disks that are gone. An external disk with data may come back, and a storage controller without
    /// a driver hides its disks.
    pub fn follow_inventory(&mut self, hardware: &Hardware, are_gone_for_good: bool) {
        self.disks.retain(|serial, disk| {
            let may_come_back =
                !are_gone_for_good && (disk.is_external || !hardware.driverless.is_empty());
            hardware.disk_with_serial(serial).is_some()
                || may_come_back && disk.contents != DiskContents::Erased
        });
    }

    pub(crate) fn entry_of(&mut self, disk: &Disk) -> Option<&mut DiskState> {
        let entry = self.entry(disk.key(), None)?;
        entry.is_external = !disk.is_built_in();
        Some(entry)
    }

    /// None for a new entry beyond the limits.
    fn entry(&mut self, serial: &str, hardware: Option<&Hardware>) -> Option<&mut DiskState> {
        if serial.len() > SERIAL_MAX
            || self.disks.len() >= ENTRIES_MAX && !self.disks.contains_key(serial)
        {
            return None;
        }
        let disk = hardware.and_then(|hardware| hardware.disk_with_serial(serial));
        let blank = || DiskState {
            is_external: disk.is_some_and(|disk| !disk.is_built_in()),
            ..DiskState::default()
        };
        Some(self.disks.entry(serial.to_owned()).or_insert_with(blank))
    }
}

fn built_in(hardware: Option<&Hardware>) -> impl Iterator<Item = &Disk> {
    let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
    disks.filter(|disk| disk.is_built_in())
}

fn latest<'a>(
    disks: impl IntoIterator<Item = &'a DiskState>,
    contents: DiskContents,
) -> Option<&'a DiskState> {
    let found = disks.into_iter().filter(|disk| disk.contents == contents);
    found.max_by_key(|disk| disk.since)
}
