//! Tries writes on a copy of the state: for dry runs, and to find all problems of a bundle.

use std::net::Ipv4Addr;
use std::sync::Arc;

use uuid::Uuid;

use super::table::State;
use crate::command::{CommandEntry, Proposal, ProposalOutcome, Rejection};
use crate::{Install, Object, ObjectKind, Revision, StateChange, StoredRecord, Timestamp};

/// A copy of the parts of the state that the writes of users need. It has no leases and no history.
#[derive(Debug)]
pub struct DryRunState(State);

impl State {
    /// Begins a rehearsal with the present objects. The large tables are copied later, and only if they are changed.
    pub fn dry_run(&self) -> DryRunState {
        let mut copy = Self::default();
        copy.meta.clone_from(&self.meta);
        copy.members.clone_from(&self.members);
        copy.objects.clone_from(&self.objects);
        copy.tokens.clone_from(&self.tokens);
        copy.applied.clone_from(&self.applied);
        copy.installs.clone_from(&self.installs);
        copy.locks.clone_from(&self.locks);
        copy.power.clone_from(&self.power);
        copy.jobs.clone_from(&self.jobs);
        copy.claims.clone_from(&self.claims);
        copy.lifecycles.clone_from(&self.lifecycles);
        copy.networks.clone_from(&self.networks);
        copy.discovery.clone_from(&self.discovery);
        copy.timelines.clone_from(&self.timelines);
        copy.external_leases.clone_from(&self.external_leases);
        copy.subnets6_by_prefix.clone_from(&self.subnets6_by_prefix);
        copy.blocked_addresses.clone_from(&self.blocked_addresses);
        copy.host_names = self.host_names.without_leases();
        copy.machines_by_mac.clone_from(&self.machines_by_mac);
        copy.machines_by_uuid.clone_from(&self.machines_by_uuid);
        copy.pools.clone_from(&self.pools);
        copy.reservations.clone_from(&self.reservations);
        copy.spent = self.spent;
        copy.site_changed = self.site_changed;
        DryRunState(copy)
    }
}

impl DryRunState {
    /// The copy, with the writes so far.
    pub fn state(&self) -> &State {
        &self.0
    }

    /// Adds a lease of the real state to the copy.
    pub fn copy_lease(&mut self, from: &State, address: Ipv4Addr) {
        self.0.index_lease(address, from.lease(address).cloned());
    }

    /// Adds the leases of the static addresses that an object of the copy sets, for the warnings about them.
    pub fn copy_leases_of(&mut self, from: &State, object: &Object) {
        for address in self.0.static_addresses_in(object) {
            self.copy_lease(from, address);
        }
    }

    /// Goes on as if these installs did not exist.
    pub fn forget_installs(&mut self, is_meant: impl Fn(&Install) -> bool) {
        self.0.installs.retain(|_, install| !is_meant(install));
    }

    /// Takes an object out of the copy, without any check.
    pub fn remove(&mut self, kind: ObjectKind, key: &str) {
        self.0.index_object(kind, key, None);
    }

    /// Frees the MACs that a machine no longer has, so that the other machines of its bundle can take them in any order.
    pub fn give_up_macs(&mut self, object: &Object) {
        if let Object::Machine(machine) = object
            && let Some(record) = self.0.without_given_up_macs(machine)
        {
            self.0
                .index_object(ObjectKind::Machine, &machine.name, Some(record));
        }
    }

    /// Applies a proposal to the copy, by the same rules as a real one.
    pub fn apply(
        &mut self,
        at: Timestamp,
        proposal: Proposal,
    ) -> Option<(ProposalOutcome, Vec<Arc<StateChange>>)> {
        let revision = Revision(self.0.revision().0.saturating_add(1));
        let (at, proposals) = (
            Timestamp(at.0.saturating_add(self.0.time_set_back())),
            vec![proposal],
        );
        let applied = self
            .0
            .apply(revision, &CommandEntry { at, proposals })
            .pop();
        self.0.take_rows().ok().and(applied)
    }

    /// All reasons why this object, which is new or changed, cannot be written. If there are none, the following
    /// objects are checked as if this one were written.
    pub fn write(&mut self, mut object: Object) -> Vec<Rejection> {
        let Self(state) = self;
        let mut found = object.against(state);
        if let Object::Machine(machine) = &mut object {
            found.extend(state.check_unlocked(machine).err());
            if machine.uuid.is_nil() {
                // A real write gives the machine a UUID too.
                machine.uuid = Uuid::new_v5(&Uuid::nil(), machine.name.as_bytes());
            }
        }
        if found.is_empty() {
            let record = StoredRecord {
                revision: Revision::default(),
                created_at: Timestamp::default(),
                updated_at: Timestamp::default(),
                object,
            };
            let (kind, key) = (record.object.kind(), record.object.key());
            state.index_object(kind, &key, Some(record));
        }
        found
    }
}
