//! A disk counts as blank or erased only until somebody may have written to it.
//!
//! The record of a machine follows its own installs and erases. Here it learns of all other writers: another machine with
//! the same hardware, a diskless OS, the cluster before a restore, and whoever has left data for discovery to find.

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::state::table::{Context, State};
use crate::{
    DiskContents, DiskState, Feature, GrantedDisks, Inventory, Machine, PoolPhase, Timestamp,
};

impl State {
    /// A machine begins to write. No other machine with its hardware is empty any more, so no claim may get one.
    pub(super) fn doubt_shared_disks(&mut self, context: Context<'_>, writer: Uuid) {
        let has_grants = self.supports(Feature::DiskGrants);
        let Some(machine) = self.machine_with_uuid(writer).filter(|_| has_grants) else {
            return;
        };
        let shared = self.shared_disks(machine);
        if shared.is_empty() {
            return;
        }
        let taking = self.taking(machine, GrantedDisks::ChosenAtStep, None, context.actor);
        let losses = taking.losses.iter();
        let owners = losses.filter_map(|loss| self.get::<Machine>(&loss.machine));
        let owners = BTreeSet::from_iter(owners.map(|owner| owner.uuid));
        for (other, serials) in shared {
            // One that has something to lose keeps its disks until they are given up.
            self.mark_unknown(context, other, &serials, !owners.contains(&other));
            self.hold_back(context, other);
        }
    }

    /// A machine has got or started a bootenv. If that is a diskless OS, it may write to all built-in disks.
    pub(in crate::state) fn note_diskless_writes(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        bootenv: &str,
    ) {
        let writes = self.supports(Feature::DiskGrants) && self.is_diskless(bootenv);
        let Some(machine) = self.machine_with_uuid(uuid).filter(|_| writes) else {
            return;
        };
        let serials = self
            .known_disks(machine)
            .built_in_serials(self.hardware(uuid));
        self.mark_unknown(context, uuid, &serials, false);
        if self
            .pooled(uuid)
            .is_some_and(|pooled| self.erases_at_release(&pooled.pool))
        {
            self.hold_back(context, uuid);
        }
        self.doubt_shared_disks(context, uuid);
    }

    /// The cluster is restored. The old one may have installed any machine since the backup.
    pub(in crate::state) fn doubt_restored_disks(&mut self, context: Context<'_>) {
        if !self.supports(Feature::DiskGrants) {
            return;
        }
        let recorded = self.all::<Machine>().map(|machine| {
            let serials = BTreeSet::from_iter(self.known_disks(machine).disks.keys().cloned());
            (machine.uuid, serials)
        });
        for (machine, serials) in Vec::from_iter(recorded) {
            self.mark_unknown(context, machine, &serials, false);
        }
    }

    /// A machine has got an inventory with the disks that it had at this time.
    pub(in crate::state) fn doubt_disks_with_data(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        seen_at: Timestamp,
    ) {
        let serials = self.erased_disks_with_data(machine, seen_at);
        if self.supports(Feature::DiskGrants) && !serials.is_empty() {
            self.mark_unknown(context, machine, &serials, false);
        }
    }

    /// Whether a report is news even if it says the same as this inventory, because of an erase or a restore since.
    pub fn is_inventory_outdated(&self, inventory: &Inventory, now: Timestamp) -> bool {
        self.supports(Feature::DiskGrants)
            && (self.is_before_restore(inventory.seen_at) && !self.is_before_restore(now)
                || !self
                    .erased_disks_with_data(inventory.machine, now)
                    .is_empty())
    }

    pub(in crate::state) fn is_before_restore(&self, at: Timestamp) -> bool {
        self.cluster().and_then(|cluster| cluster.restored_at) >= Some(at)
    }

    /// The disks that were erased before this time, and on which the inventory shows data.
    fn erased_disks_with_data(&self, uuid: Uuid, seen_at: Timestamp) -> BTreeSet<String> {
        let Some((machine, hardware)) = self.machine_with_uuid(uuid).zip(self.hardware(uuid))
        else {
            return BTreeSet::new();
        };
        // A disk that has erased itself may read as noise. That must not fail a release that boots discovery.
        let release = self
            .pooled(uuid)
            .filter(|pooled| pooled.phase == PoolPhase::Releasing);
        let is_erased = |disk: &DiskState| {
            disk.contents == DiskContents::Erased
                && disk.since <= Some(seen_at)
                && release.is_none_or(|pooled| disk.since < Some(pooled.since))
        };
        let lifecycle = self.known_disks(machine);
        let found = hardware.disks.iter().filter(|disk| {
            let unnamed = disk.is_built_in().then_some(&lifecycle.disk);
            !disk.blank
                && lifecycle
                    .disks
                    .get(disk.key())
                    .or(unnamed)
                    .is_some_and(is_erased)
        });
        found.map(|disk| disk.key().to_owned()).collect()
    }

    /// With `are_taken`, what these disks have from now on is another machine's.
    fn mark_unknown(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        serials: &BTreeSet<String>,
        are_taken: bool,
    ) {
        let Some(machine) = self.machine_with_uuid(uuid) else {
            return;
        };
        let known = self.known_disks(machine).into_owned();
        let mut lifecycle = known.clone();
        lifecycle.doubt(serials, self.hardware(uuid));
        if are_taken {
            let recorded = lifecycle.disks.keys();
            let taken = recorded.filter(|serial| serials.contains(*serial));
            lifecycle.taken_disks.extend(taken.cloned());
        }
        if lifecycle != known {
            self.announce_lifecycle(context, lifecycle);
        }
    }
}
