//! A deleted machine may have had the only copy of its BMC password and disk passphrase. These stay for a grace period.
//!
//! No secret of a tenant is among them: a held machine cannot be deleted, and a release removes what its claim has added.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use uuid::Uuid;

use crate::command::Rejection;
use crate::journal::Act;
use crate::rules::invalid;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    DeletedMachine, DiskContents, Feature, FormerMark, Hardware, Lifecycle, Machine, Mark, Object,
    Revision, Timestamp,
};

/// The grace period, unless the settings have another.
const DEFAULT_DAYS: u16 = 30;

impl State {
    /// The deleted machines in their grace period.
    pub fn deleted_machines(&self) -> impl Iterator<Item = &DeletedMachine> {
        self.lifecycles.deleted.values().map(Arc::as_ref)
    }

    /// One of them.
    pub fn deleted_machine(&self, machine: Uuid, revision: Revision) -> Option<&DeletedMachine> {
        self.lifecycles
            .deleted
            .get(&(machine, revision))
            .map(Arc::as_ref)
    }

    /// Those with secrets that are encrypted with a key older than this one.
    pub fn deleted_sealed_below(&self, key: u32) -> impl Iterator<Item = &DeletedMachine> {
        self.deleted_machines()
            .filter(move |deleted| deleted.secrets().any(|secret| secret.key < key))
    }

    /// When the grace period of a machine ends that was deleted at this time.
    pub fn end_of_grace(&self, deleted_at: Timestamp) -> Timestamp {
        let days = self.settings().deleted_secrets_days.unwrap_or(DEFAULT_DAYS);
        deleted_at.plus_secs(u64::from(days) * 24 * 3600)
    }

    /// The rows whose grace period is over.
    pub(in crate::state) fn past_grace(&self, now: Timestamp) -> impl Iterator<Item = RowKey> {
        let oldest_first = self.lifecycles.deleted_by_time.iter();
        oldest_first
            .take_while(move |(at, _)| self.end_of_grace(*at) <= now)
            .map(|(_, key)| key.clone())
    }

    /// Begins the grace period of a machine that is being deleted.
    pub(in crate::state) fn keep_deleted(&mut self, context: Context<'_>, machine: &Machine) {
        let has_row = self.lifecycles.present.contains_key(&machine.uuid);
        let bmc_passwords = self.power_or_blank(machine.uuid).passwords;
        let has_secrets =
            !machine.sealed.is_empty() || machine.has_real_bmc() || !bmc_passwords.is_empty();
        if !(has_row || has_secrets) {
            return;
        }
        let mut stripped = machine.clone();
        // The secure params of a purpose are the credentials of the cluster that the machine was in.
        self.strip_purposes(&mut stripped);
        let deleted = DeletedMachine {
            lifecycle: self.lifecycle(machine.uuid).into_owned(),
            revision: context.revision,
            at: context.at,
            is_pruned: false,
            name: stripped.name,
            macs: stripped.macs,
            labels: machine.labels.clone(),
            sealed: stripped.sealed,
            bmc: stripped.bmc.filter(|_| machine.has_real_bmc()),
            bmc_passwords,
        };
        self.put(RowKey::Lifecycle(machine.uuid), None);
        if has_secrets {
            self.end_boot_tokens(context, machine.uuid);
        }
        if self.end_of_grace(context.at) > context.at {
            self.put_deleted(deleted);
        }
    }

    /// Marks the deletion that a prune has just made.
    pub(in crate::state) fn note_pruned(&mut self, context: Context<'_>, machine: Uuid) {
        if let Some(deleted) = self.deleted_machine(machine, context.revision).cloned() {
            self.put_deleted(DeletedMachine {
                is_pruned: true,
                ..deleted
            });
        }
    }

    /// The deleted machines that had one of the MACs of this one.
    fn deleted_with_macs_of<'a>(
        &'a self,
        machine: &Machine,
    ) -> impl Iterator<Item = &'a DeletedMachine> {
        let (first, last) = (Revision(0), Revision(u64::MAX));
        let entries = machine.macs.iter().flat_map(move |mac| {
            let range = (*mac, first, Uuid::nil())..=(*mac, last, Uuid::max());
            self.lifecycles.deleted_by_mac.range(range)
        });
        entries.filter_map(|(_, revision, uuid)| self.deleted_machine(*uuid, *revision))
    }

    /// The deleted machines that had a NIC or the serial of this one, unless the disks differ, as in one chassis. Only
    /// the former marks remain of their inventories, and those know a machine by its name.
    fn deleted_with_parts_of(&self, machine: &Machine) -> Vec<&DeletedMachine> {
        let hardware = self.known_hardware(machine);
        let nics = hardware.into_iter().flat_map(Hardware::macs);
        let macs = machine.macs.iter().copied().chain(nics).map(Mark::of_mac);
        let serial = hardware.and_then(|own| Mark::of_real_serial(&own.serial));
        let former = macs
            .chain(serial)
            .filter_map(|mark| self.discovery.former.get(&mark));
        let entries = former.flat_map(|FormerMark { machine: name, .. }| {
            let first = (name.clone(), Revision(0), Uuid::nil());
            let last = (name.clone(), Revision(u64::MAX), Uuid::max());
            self.lifecycles.deleted_by_name.range(first..=last)
        });
        let may_have_its_disks = |deleted: &&DeletedMachine| {
            let disks = &deleted.lifecycle.disks;
            disks.is_empty()
                || hardware
                    .is_none_or(|own| own.disks.iter().any(|disk| disks.contains_key(disk.key())))
        };
        let named =
            entries.filter_map(|(_, revision, uuid)| self.deleted_machine(*uuid, *revision));
        named.filter(may_have_its_disks).collect()
    }

    /// The lifecycle of a machine. Without a record of its own, it has the disks of each deleted machine that it may be.
    pub(in crate::state) fn known_disks(&self, machine: &Machine) -> Cow<'_, Lifecycle> {
        let mut known = self.lifecycle(machine.uuid);
        let mut deleted = Vec::from_iter(self.deleted_with_macs_of(machine));
        if !known.has_record() {
            let has_record = |deleted: &&DeletedMachine| deleted.lifecycle.has_record();
            if !deleted.iter().any(has_record) {
                deleted.extend(self.deleted_with_parts_of(machine));
            }
            deleted.sort_by_key(|deleted| Reverse(deleted.revision));
            let mut newer_macs = BTreeSet::new();
            for former in deleted.iter().copied().filter(has_record) {
                // A newer record with one of its MACs has begun as a copy of it.
                if former.macs.iter().all(|mac| !newer_macs.contains(mac)) {
                    known.to_mut().add_disks_of_older(&former.lifecycle);
                }
                newer_macs.extend(former.macs.iter().copied());
            }
        }
        if deleted
            .iter()
            .any(|deleted| deleted.lifecycle.has_lost_volumes)
        {
            known.to_mut().has_lost_volumes = true;
        }
        known
    }

    /// A machine that comes back has the same disk, and is still retired. Its MACs count only after a prune, and only
    /// once: whoever deletes a machine and adds it again, as for a new VM, wants a fresh start.
    pub(in crate::state) fn recognise_deleted(&mut self, context: Context<'_>, machine: &Machine) {
        let (tables, first, last) = (&self.lifecycles, Revision(0), Revision(u64::MAX));
        let by_uuid = tables
            .deleted
            .range((machine.uuid, first)..=(machine.uuid, last));
        let newest = self
            .deleted_with_macs_of(machine)
            .filter(|deleted| deleted.is_pruned)
            .chain(by_uuid.map(|(_, deleted)| deleted.as_ref()))
            .max_by_key(|deleted| deleted.revision);
        if let Some(deleted) = newest.cloned() {
            self.take_back_passwords(context, machine, &deleted);
            self.put_lifecycle(Lifecycle {
                machine: machine.uuid,
                passphrases: deleted.passphrases_to_take_back(),
                ..deleted.lifecycle.clone()
            });
            self.put_deleted(DeletedMachine {
                is_pruned: false,
                lifecycle: deleted.lifecycle.without_passphrases(),
                ..deleted
            });
        }
        // Discovery cannot find this out again, so it must outlast the grace period.
        if self.known_disks(machine).has_lost_volumes {
            self.change_disks(machine.uuid, |lifecycle, _| {
                lifecycle.has_lost_volumes = true
            });
        }
    }

    pub(super) fn restore_disk(&mut self, uuid: Uuid) -> Result<(), Rejection> {
        let (machine, mut known) = (self.named_machine(uuid)?, self.lifecycle(uuid).into_owned());
        let deletions = self
            .deleted_machines()
            .filter(|deleted| deleted.is_hardware_of(machine));
        let deletions = Vec::from_iter(deletions.cloned());
        let newest = deletions.iter().max_by_key(|deleted| deleted.revision);
        // With grants, a record of its own has begun as that of the deleted machine, and is newer.
        let is_newer = known.has_record() && self.supports(Feature::DiskGrants);
        if let Some(deleted) = newest.filter(|_| {
            !is_newer
                && known
                    .all_disks()
                    .all(|disk| disk.contents == DiskContents::Unknown)
        }) {
            known.copy_disks_from(&deleted.lifecycle);
            self.put_lifecycle(known);
        }
        deletions
            .iter()
            .try_for_each(|deleted| self.take_back_passphrases(uuid, deleted))
    }

    pub(super) fn purge_secrets(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        revision: Revision,
    ) {
        let Some(mut deleted) = self.deleted_machine(machine, revision).cloned() else {
            return;
        };
        let act = Act {
            labels: deleted.labels.clone(),
            detail: format!("those kept since its deletion at {}", deleted.at),
            ..context.act("deleted", "secret", &deleted.name)
        };
        self.append_act(context, act);
        deleted.sealed.clear();
        deleted.bmc = None;
        deleted.bmc_passwords.clear();
        deleted.lifecycle.passphrases.clear();
        self.put_deleted(deleted);
    }

    pub(super) fn reseal_deleted(&mut self, new: &DeletedMachine) -> Result<(), Rejection> {
        let known = self.deleted_machine(new.lifecycle.machine, new.revision);
        let Some(known) = known.filter(|known| known.secrets().next().is_some()) else {
            return Ok(());
        };
        let mut passwords = known.bmc_passwords.iter().zip(&new.bmc_passwords);
        if !Object::Machine(known.machine()).is_but_resealed(&Object::Machine(new.machine()))
            || known.bmc_passwords.len() != new.bmc_passwords.len()
            || !passwords.all(|(old, new)| old.owner().is_but_resealed(&new.owner()))
        {
            return Err(invalid("sealed", "only the keys of secrets may change"));
        }
        self.put_deleted(DeletedMachine {
            is_pruned: known.is_pruned,
            // They have a command of their own, and may have moved since `new` was read.
            lifecycle: Lifecycle {
                passphrases: known.lifecycle.passphrases.clone(),
                ..new.lifecycle.clone()
            },
            ..new.clone()
        });
        Ok(())
    }

    pub(super) fn put_deleted(&mut self, deleted: DeletedMachine) {
        let key = RowKey::DeletedMachine(deleted.lifecycle.machine, deleted.revision);
        self.put(key, Some(StateRow::DeletedMachine(Arc::new(deleted))));
    }
}
