//! An offer of a machine that may have data is a release.

use super::DiskTaking;
use crate::state::jobs::{ERASE_DISKS, serials_to_erase};
use crate::state::table::State;
use crate::{Actor, Disk, GrantedDisks, Lifecycle, Machine, MachinePool, PoolPhase};

impl State {
    /// Whether an offer runs the pool's release workflow. It does for known data, and in a pool that erases also unless
    /// all built-in disks are known to be blank or erased.
    pub fn offer_needs_release(&self, pool: &str, machine: &Machine) -> bool {
        self.offer_taking(pool, machine, &MachinePool::actor(pool))
            .is_some()
    }

    /// What an offer erases or hands on, if it needs a release.
    pub(super) fn offer_taking(
        &self,
        pool: &str,
        machine: &Machine,
        by: &Actor,
    ) -> Option<DiskTaking> {
        let known = self.pooled(machine.uuid);
        if self.is_offered_in(pool, machine.uuid)
            || known.is_some_and(|pooled| pooled.phase != PoolPhase::Free)
        {
            return None;
        }
        let taking = self.taking(machine, self.built_in_disks(machine), None, by);
        let is_in_doubt = known.is_some_and(|pooled| self.is_restored(pooled))
            || !self.is_known_to_be_empty(machine);
        (!taking.losses.is_empty() || is_in_doubt && self.erases_at_release(pool)).then_some(taking)
    }

    /// With the others that an install has written, or that a release erases.
    fn built_in_disks(&self, machine: &Machine) -> GrantedDisks {
        let lifecycle = self.known_disks(machine);
        let inventory = self.hardware(machine.uuid).into_iter();
        let built_in = inventory.flat_map(|hardware| &hardware.disks);
        let built_in = built_in.filter(|disk| disk.is_built_in());
        let serials = built_in
            .map(|disk| &disk.serial)
            .chain(lifecycle.disks.keys());
        let listed = self.plain_param_without_claim(Some(machine), ERASE_DISKS);
        let erased = serials_to_erase(listed, self.hardware(machine.uuid));
        GrantedDisks::Serials(serials.cloned().chain(erased).collect())
    }

    fn is_known_to_be_empty(&self, machine: &Machine) -> bool {
        let lifecycle = self.known_disks(machine);
        // An OS that has been erased since may have written to a disk that seems blank, also that of another machine.
        let is_unused = |record: &Lifecycle| !record.has_record() && !record.has_lost_volumes;
        let mut others = self.shared_disks(machine).into_keys();
        let is_new = is_unused(&lifecycle) && others.all(|other| is_unused(&self.lifecycle(other)));
        self.inventory(machine.uuid).is_some_and(|inventory| {
            let is_empty = |disk: &Disk| match lifecycle.disks.contains_key(disk.key()) {
                true => lifecycle.is_erased(disk.key()),
                false => disk.blank && is_new && !self.is_before_restore(inventory.seen_at),
            };
            let hardware = &inventory.sighting.hardware;
            let mut built_in = hardware.disks.iter().filter(|disk| disk.is_built_in());
            hardware.driverless.is_empty()
                && !lifecycle.has_changed_volumes
                && built_in.all(is_empty)
        })
    }

    /// Whether the pool promises its holders erased disks. One that does not exist yet will.
    pub(in crate::state) fn erases_at_release(&self, pool: &str) -> bool {
        self.get::<MachinePool>(pool)
            .is_none_or(|pool| !pool.allow_unerased_disks)
    }
}
