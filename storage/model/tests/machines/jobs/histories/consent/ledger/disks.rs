//! Follows what happens to the real disks, and checks each loss against the request that it is for.

use muster_model::Timestamp;
use uuid::Uuid;

use super::{DATA_BAY, Data, Fault, Ledger, Record, Serial};
use crate::machines::jobs::histories::consent::NODE;

impl Ledger {
    /// The work of a machine is about to destroy the disk in this bay.
    pub fn check_loss(&mut self, machine: Uuid, bay: usize) {
        let (record, serial) = (self.record(machine), self.server_of(machine).disks[bay]);
        let work = &record.work;
        let is_shown = work.shown.as_ref().is_none_or(|all| all.contains(serial));
        let mut rules = vec![
            (!(is_shown && work.bays.contains(&bay)), Fault::UnshownDisk),
            (work.is_suspended, Fault::Unconfirmed),
        ];
        if !work.is_installing {
            rules.extend(self.own_losses(record, serial));
            let others = self.site.machines.iter().filter(|(it, _)| **it != machine);
            rules.extend(others.flat_map(|(_, other)| self.losses_of(other, record, serial)));
        }
        if let Some((_, fault)) = rules.iter().find(|(is_broken, _)| *is_broken) {
            let case = format!("{serial} is erased for {work:?}");
            self.fault(*fault, machine, &case);
        }
    }

    /// Each fault with whether the work of a machine has it, if it destroys this disk.
    fn own_losses(&self, record: &Record, serial: Serial) -> [(bool, Fault); 5] {
        let (work, has_data) = (&record.work, self.has_file_system(serial));
        let is_kept = has_data && record.kept.contains(serial);
        let is_known = has_data && record.known.contains(serial);
        let is_foreign = record.user().is_some_and(|user| user != work.sender);
        let is_taken = work.overrides && work.gives_up(serial, record);
        let may_harm = work.overrides || record.user() == Some(work.sender);
        let is_purpose_named = may_harm && record.purpose == work.purpose;
        let harms_purpose = record.purpose.is_some() && !is_purpose_named;
        let loses_kept = is_kept && !work.gives_up_kept(serial, record);
        [
            (record.is_locked, Fault::Locked),
            (is_foreign && !is_taken, Fault::MachineInUse),
            (harms_purpose, Fault::MachineInUse),
            (loses_kept, Fault::KeptDisk),
            (is_known && !work.consent.reinstall, Fault::NoReinstall),
        ]
    }

    /// The same for what another machine loses: one that is the same server, or from which a disk was moved.
    fn losses_of(&self, other: &Record, record: &Record, serial: Serial) -> [(bool, Fault); 2] {
        let (is_twin, has_data) = (record.is_twin_of(other), self.has_file_system(serial));
        let is_moved = other.server != record.server && other.own_disks.contains(serial);
        let is_in_use = other.claim.is_some() || other.purpose.is_some();
        let is_needed = if other.server == record.server {
            is_twin && (is_in_use || has_data && other.known.contains(serial))
        } else {
            is_moved && is_in_use
                || has_data && other.keeps_by_serial && other.kept.contains(serial)
        };
        let is_lost = is_needed && !record.work.gives_up(serial, other);
        [
            ((is_twin || is_moved) && other.is_locked, Fault::Locked),
            (is_lost, Fault::DiskOfOtherMachine),
        ]
    }

    /// The work of a machine begins on these bays. What it has given up is no longer kept, even if it fails or spares
    /// that. What it finds on the disks later is its own.
    fn begin(&mut self, machine: Uuid, bays: &[usize]) {
        for bay in bays {
            self.check_loss(machine, *bay);
        }
        let record = self.record_mut(machine);
        let mut kept = std::mem::take(&mut record.kept);
        kept.retain(|serial| !record.work.gives_up_kept(serial, record));
        (record.kept, record.work.consent.reinstall) = (kept, true);
        record.takes_given_up |= record.work.is_release || !record.work.consent.give_up.is_empty();
    }

    /// Disks that were given up for a machine no longer belong to the other objects of its server, but may still have their
    /// data. For an install that happens at its end, so this goes on while the install does.
    pub fn take_from_twins(&mut self, machine: Uuid, goes_on: bool) {
        let record = self.record_mut(machine);
        let (server, takes) = (record.server, record.takes_given_up);
        record.takes_given_up &= goes_on;
        for twin in self.machines_on(server) {
            if takes && twin != machine {
                let record = self.record_mut(twin);
                record.known.clear();
                record.kept.clear();
                record.own_disks.clear();
            }
        }
    }

    /// An installer writes to these bays, and encrypts with this passphrase.
    pub fn install(
        &mut self,
        machine: Uuid,
        bays: &[usize],
        passphrase: Option<&str>,
        now: Timestamp,
    ) {
        let work = &self.record(machine).work;
        if !work.is_installing && work.expires_at.is_some_and(|end| now > end) {
            self.fault(Fault::LapsedGrant, machine, "it is installed too late");
        }
        self.begin(machine, bays);
        self.record_mut(machine).work.is_installing = true;
        for bay in bays {
            let serial = self.fill(machine, *bay);
            let record = self.record_mut(machine);
            record.kept.remove(serial);
            record.passphrases.remove(serial);
            let opened = passphrase.map(|text| (serial, text.to_owned()));
            record.passphrases.extend(opened);
        }
    }

    /// The new OS has mounted the data disk, which its layout keeps.
    pub fn keep_data_disk(&mut self, machine: Uuid) {
        let serial = self.fill(machine, DATA_BAY);
        let record = self.record_mut(machine);
        record.kept.insert(serial);
        record.keeps_by_serial = record.has_inventory;
    }

    fn fill(&mut self, machine: Uuid, bay: usize) -> Serial {
        let serial = self.server_of(machine).disks[bay];
        let owner = self.record(machine).owner();
        self.data.insert(serial, Data::of(owner));
        self.record_mut(machine).known.insert(serial);
        self.note_installed(machine, [serial]);
        serial
    }

    /// A rule that has both a pool and a bootenv means its OS for the next holder.
    fn note_installed(&mut self, machine: Uuid, serials: impl IntoIterator<Item = Serial>) {
        for serial in serials {
            let record = self.record_mut(machine);
            record.written.insert(serial);
            if !(record.is_offered && record.work.sender == NODE) {
                record.to_purge.insert(serial);
            }
            self.note_for_twins(machine, serial);
        }
    }

    /// What a machine writes is also on the disks of its twins.
    fn note_for_twins(&mut self, machine: Uuid, serial: Serial) {
        let writer = self.record(machine).clone();
        let mut others = self.machines_on(writer.server);
        others.retain(|other| *other != machine);
        for other in others {
            let record = self.record_mut(other);
            record.own_disks.clear();
            if record.is_twin_of(&writer) {
                record.written.insert(serial);
                record.to_purge.insert(serial);
            }
        }
    }

    /// Somebody is root on a machine, and writes to the disks that have no file system.
    pub fn use_blank_disks(&mut self, machine: Uuid) {
        let owner = self.record(machine).owner();
        for serial in self.server_of(machine).all_disks() {
            if !self.has_file_system(serial) {
                self.data.insert(serial, Data::of(owner));
            }
        }
    }

    /// An installed OS does that.
    pub fn run_installed_os(&mut self, machine: Uuid) {
        self.use_blank_disks(machine);
        let disks = self.server_of(machine).all_disks();
        self.note_installed(machine, disks);
    }

    /// A diskless OS does that. Without an inventory, only a later discovery can tell whether a claim may get the disks.
    pub fn run_diskless_os(&mut self, machine: Uuid) {
        self.use_blank_disks(machine);
        for serial in self.server_of(machine).disks {
            let record = self.record_mut(machine);
            record.written.insert(serial);
            if record.has_inventory {
                record.to_purge.insert(serial);
            }
            self.note_for_twins(machine, serial);
        }
    }

    /// The script of an erase starts on these bays.
    pub fn begin_erase(&mut self, machine: Uuid, bays: &[usize]) {
        if self.record(machine).work.only_clears != self.site.params.only_clears {
            self.fault(Fault::LapsedGrant, machine, "the method has changed");
        }
        self.begin(machine, bays);
        let record = self.record_mut(machine);
        (record.is_doubted, record.has_former_holder) = (false, false);
    }

    /// It succeeds on this bay, by the method that the params have now.
    pub fn finish_erase(&mut self, machine: Uuid, bay: usize) {
        let serial = self.clear(machine, bay);
        if self.site.params.only_clears {
            self.record_mut(machine).written.insert(serial);
            return;
        }
        self.data.remove(serial);
        for record in self.site.machines.values_mut() {
            record.written.remove(serial);
        }
        let record = self.record_mut(machine);
        record.unseen.remove(serial);
        record.to_purge.remove(serial);
        record.passphrases.remove(serial);
    }

    /// The disk in this bay seems blank from now on, and its data can still be read. Returns its serial.
    pub fn clear(&mut self, machine: Uuid, bay: usize) -> Serial {
        let serial = self.server_of(machine).disks[bay];
        if let Some(data) = self.data.get_mut(serial) {
            data.is_cleared = true;
        }
        let record = self.record_mut(machine);
        record.known.remove(serial);
        record.kept.remove(serial);
        serial
    }

    /// Discovery tells the cluster which disks a machine has, and which of them seem blank.
    pub fn inspect(&mut self, machine: Uuid) {
        let disks = self.server_of(machine).disks;
        let with_data = disks.into_iter().filter(|it| self.has_file_system(it));
        let known = with_data.collect();
        let record = self.record_mut(machine);
        (record.has_inventory, record.known) = (true, known);
        record.written.extend(record.known.iter().copied());
        record.unseen.clear();
        record.own_disks = disks.into();
        record.kept.retain(|serial| disks.contains(serial));
        record.passphrases.retain(|it, _| disks.contains(it));
    }

    /// The servers swap their data disks. An OS may leave with one, so only discovery can tell what they have now.
    pub fn swap_data_disks(&mut self) {
        let [one, other] = &mut self.servers;
        std::mem::swap(&mut one.disks[DATA_BAY], &mut other.disks[DATA_BAY]);
        self.site
            .machines
            .values_mut()
            .for_each(Record::forget_disks);
    }

    /// The cluster says that a machine is erased.
    pub fn call_erased(&mut self, machine: Uuid) {
        let mut written = self.record(machine).written.iter().copied();
        if let Some(serial) = written.find(|serial| self.data.contains_key(serial)) {
            let case = format!("it is called erased, and {serial} can be read");
            self.fault(Fault::NotErased, machine, &case);
        }
    }
}
