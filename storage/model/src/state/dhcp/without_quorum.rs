//! Reservations that a node serves without a quorum, and the addresses that stay blocked because of that (ADR 40).
//!
//! Such a node cannot know whether the majority has changed a reservation. So the majority keeps the address of a changed
//! reservation from other clients until no node can have given it to the former one (invariant 1).

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

use super::classified::Classified;
use super::offer::Grant;
use crate::command::{DhcpClient, Effect, Rejection};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, Meta, State};
use crate::{Mac, NodeId, Object, ObjectKind, Reservation, Revision};

/// The longest lease that a node gives without a quorum, in seconds. All versions must agree on it.
pub const LEASE_WITHOUT_QUORUM_SECS: u32 = 120;

/// The address of a changed reservation, which a node without a quorum may still give to its former client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BlockedAddress {
    /// The address.
    pub address: Ipv4Addr,
    /// The MAC of the former client.
    pub mac: Mac,
    /// The last change of the reservation.
    pub revision: Revision,
}

/// A node that was removed, and may still serve the reservations that it knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RemovedNode {
    /// The id that it had.
    pub id: NodeId,
    /// The name that it had.
    pub name: String,
}

impl State {
    /// For how many seconds a node without a quorum may give this address to the client. It needs no clock.
    ///
    /// Only the `mac` of a reservation is served. Anything else can fit two devices, and only the log can choose between them.
    pub fn lease_without_quorum<'c>(
        &self,
        client: impl Into<Classified<'c>>,
        address: Ipv4Addr,
    ) -> Option<u32> {
        if !self.settings().reservations_without_quorum {
            return None;
        }
        let client = &client.into();
        let mac = Self::nic_of(client.mac, client.client_id.as_ref())?;
        let reservation = self.get::<Reservation>(&address.to_string())?;
        let holder = self.may_bind(client, address, self.time()).ok()?;
        let lease = self.lease(address).map(|record| &record.object);
        let is_served = reservation.mac == Some(mac)
            && holder.owed == Some((address, Grant::Reservation))
            && lease.is_none_or(|lease| lease.free || Self::is_same_nic(lease, client))
            && self
                .blocked_addresses
                .get(&address)
                .is_none_or(|blocked| blocked.mac == mac);
        is_served.then(|| {
            self.promise(client, holder.subnet)
                .min(LEASE_WITHOUT_QUORUM_SECS)
        })
    }

    /// All blocked addresses.
    pub fn blocked_addresses(&self) -> impl ExactSizeIterator<Item = &BlockedAddress> {
        self.blocked_addresses.values()
    }

    /// The removed nodes of which nobody has confirmed yet that they are off. Until then no address is unblocked.
    pub fn unconfirmed_nodes(&self) -> &[RemovedNode] {
        &self.meta.unconfirmed_nodes
    }

    /// The revisions of the changes that wait for [`Command::UnblockAddresses`](crate::Command).
    pub fn blocking_changes(&self) -> impl Iterator<Item = Revision> {
        let changed = self.blocked_addresses().map(|blocked| blocked.revision);
        changed.chain(self.meta.without_quorum_ended)
    }

    /// Whether an address is reserved for the client, but still blocked.
    pub fn has_blocked_reservation(&self, client: &DhcpClient) -> bool {
        !self.blocked_addresses.is_empty()
            && self
                .subnets_of_link(&client.link)
                .flat_map(|subnet| self.reserved_for(client, subnet))
                .any(|address| self.is_blocked_for(client, address))
    }

    /// Whether the address is blocked, and the client is neither its former one nor another NIC of that.
    pub(super) fn is_blocked_for(&self, client: &DhcpClient, address: Ipv4Addr) -> bool {
        let Some(blocked) = self.blocked_addresses.get(&address) else {
            return false;
        };
        let reservation = self.get::<Reservation>(&address.to_string());
        let is_listed =
            |wanted| reservation.is_some_and(|present| present.macs().any(|mac| mac == wanted));
        let is_former = |mac| {
            mac == blocked.mac
                || (is_listed(mac) && is_listed(blocked.mac))
                || self.are_bonded(mac, blocked.mac)
        };
        !Self::nic_of(client.mac, client.client_id.as_ref()).is_some_and(is_former)
    }

    /// Whether the setting is on, or some node may still believe that it is.
    pub fn may_be_served_without_quorum(&self) -> bool {
        self.settings().reservations_without_quorum || self.meta.without_quorum_ended.is_some()
    }

    /// Notes what nodes without a quorum may go on doing, before an object is replaced by `new` or deleted.
    pub(in crate::state) fn block_before_change(
        &mut self,
        context: Context<'_>,
        kind: ObjectKind,
        key: &str,
        new: Option<&Object>,
    ) {
        match kind {
            ObjectKind::Reservation if self.may_be_served_without_quorum() => {
                self.block_address(context, key, new)
            }
            ObjectKind::Settings if self.settings().reservations_without_quorum => {
                let stays_on =
                    matches!(new, Some(Object::Settings(new)) if new.reservations_without_quorum);
                if !stays_on {
                    self.change_meta(|meta| meta.without_quorum_ended = Some(context.revision));
                }
            }
            _ => {}
        }
    }

    fn block_address(&mut self, context: Context<'_>, key: &str, new: Option<&Object>) {
        let Some(&Reservation {
            address,
            mac: Some(former),
            ..
        }) = self.get(key)
        else {
            return;
        };
        if matches!(new, Some(Object::Reservation(new)) if new.mac == Some(former)) {
            return;
        }
        // While the address was blocked, no node has given it to anybody else.
        let mac = self
            .blocked_addresses
            .get(&address)
            .map_or(former, |blocked| blocked.mac);
        let blocked = BlockedAddress {
            address,
            mac,
            revision: context.revision,
        };
        self.put(
            RowKey::BlockedAddress(address),
            Some(StateRow::BlockedAddress(blocked)),
        );
    }

    pub(in crate::state) fn unblock_addresses(&mut self, through: Revision) -> Effect {
        let due = self
            .blocked_addresses()
            .filter(|blocked| blocked.revision <= through);
        for address in Vec::from_iter(due.map(|blocked| blocked.address)) {
            self.put(RowKey::BlockedAddress(address), None);
        }
        if self
            .meta
            .without_quorum_ended
            .is_some_and(|ended| ended <= through)
        {
            self.change_meta(|meta| meta.without_quorum_ended = None);
        }
        Effect::Done
    }

    /// Notes that a member which is being removed will hear of no further change.
    pub(in crate::state) fn await_confirmation_of(&mut self, id: NodeId) {
        let member = self
            .member(id)
            .filter(|member| !member.witness)
            .filter(|_| self.may_be_served_without_quorum());
        if let Some(name) = member.map(|member| member.name.clone()) {
            self.change_meta(|meta| meta.unconfirmed_nodes.push(RemovedNode { id, name }));
        }
    }

    pub(in crate::state) fn confirm_node_off(&mut self, node: NodeId) -> Result<Effect, Rejection> {
        if self
            .unconfirmed_nodes()
            .iter()
            .all(|removed| removed.id != node)
        {
            return Err(Rejection::NotFound {
                kind: "removed node".into(),
                key: node.to_string(),
            });
        }
        self.change_meta(|meta| meta.unconfirmed_nodes.retain(|removed| removed.id != node));
        Ok(Effect::Done)
    }

    /// After a restore, resuming the cluster is the confirmation for all old nodes.
    pub(in crate::state) fn forget_unconfirmed_nodes(&mut self) {
        if !self.unconfirmed_nodes().is_empty() {
            self.change_meta(|meta| meta.unconfirmed_nodes.clear());
        }
    }

    fn change_meta(&mut self, change: impl FnOnce(&mut Meta)) {
        let mut meta = self.meta.clone();
        change(&mut meta);
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
    }

    /// Writes the row into its table and the pools, or deletes it there. Returns the old row.
    pub(in crate::state) fn index_blocked_address(
        &mut self,
        address: Ipv4Addr,
        row: Option<StateRow>,
    ) -> Option<StateRow> {
        self.pools.set_blocked(address, row.is_some(), &self.leases);
        let old = match row {
            Some(StateRow::BlockedAddress(blocked)) => {
                self.blocked_addresses.insert(address, blocked)
            }
            _ => self.blocked_addresses.remove(&address),
        };
        old.map(StateRow::BlockedAddress)
    }
}
