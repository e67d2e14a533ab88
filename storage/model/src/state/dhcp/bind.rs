//! Writes leases: a client gets a lease, releases or declines its address, or the lease ends.
//!
//! Only this code, as part of `apply`, decides which client gets an address. What a node reads before
//! that is a guess: another client may be faster.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;

use super::classified::Classified;
use super::offer::{Grant, Holder};
use crate::command::{Bind, Command, DhcpClient, Effect, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    ClientKey, Lease, LeaseRule, LeaseState, NodeId, Revision, StoredRecord, Subnet, Timestamp,
};

/// The most leases that one `Expire` or `Reclaim` ends, so that no entry takes long to apply.
const EXPIRE_MAX: usize = 1000;

/// The committed end of a lease is at most this many seconds later than the end that the client was told.
const AHEAD_SECS_MAX: u64 = 3600;

/// A new request can seem older than the release before it by so much, because the time of a node follows the leader's.
const CLOCK_LAG_MS: u64 = 500;

impl State {
    pub(in crate::state) fn bind(
        &mut self,
        context: Context<'_>,
        bind: &Bind,
    ) -> Result<Effect, Rejection> {
        let (client, address, at) = (&bind.client, bind.address, context.at);
        let classified = Classified::from(client);
        let Holder { subnet, key, owed } = self.may_bind(&classified, address, at)?;
        let promised = u64::from(self.promise(&classified, subnet));
        let expires_at = at.plus_secs(promised + promised.min(AHEAD_SECS_MAX));
        let old = self.leases.get(&address).cloned();
        let own = old
            .as_ref()
            .filter(|record| record.object.client == key)
            .map(|record| &record.object);
        if let Some(((record, lease), sent)) = old.as_ref().zip(own).zip(bind.sent) {
            let is_copy = lease.xid == Some(sent.xid) && record.updated_at >= sent.at;
            let is_overtaken = record.updated_at.0 > sent.at.0.saturating_add(CLOCK_LAG_MS);
            match lease.state {
                // If this wrote the lease again, a RELEASE that is on its way would count as late.
                LeaseState::Bound if is_copy => return Ok(Effect::Bound(Box::new(lease.clone()))),
                LeaseState::Released if is_copy || is_overtaken => {
                    return Err(Rejection::Stale {
                        current: record.revision,
                    });
                }
                _ => {}
            }
        }
        let running = own.filter(|lease| lease.state == LeaseState::Bound);
        let mac = match key {
            // Linux on InfiniBand has this key, and sends no MAC.
            ClientKey::Mac(mac) => Some(mac),
            ClientKey::Id(_) => client.mac,
        };
        let mut lease = Lease {
            address,
            subnet: subnet.name.as_str().into(),
            client: key.clone(),
            mac,
            client_id: client.client_id.clone().map(Box::new),
            hostname: client
                .hostname
                .as_deref()
                .map(Box::from)
                .or_else(|| own.and_then(|lease| lease.hostname.clone())),
            machine: mac
                .and_then(|mac| self.machine_with_mac(mac))
                .map(|machine| machine.uuid),
            state: LeaseState::Bound,
            bound_at: running.map_or(at, |lease| lease.bound_at),
            promised_until: at.plus_secs(promised),
            expires_at,
            // Another identity of the same machine may have had the address,
            // and may still use it until its own lease ends.
            held_until: old
                .as_ref()
                .filter(|record| !record.object.free)
                .map_or(expires_at, |record| {
                    record.object.held_until.max(expires_at)
                }),
            free: false,
            node: bind.node,
            rule: match owed {
                Some((_, Grant::Reservation)) => LeaseRule::Reservation,
                _ => match (running.filter(|it| it.rule != LeaseRule::Imported), own) {
                    (Some(running), _) => running.rule.clone(),
                    (None, Some(_)) => LeaseRule::Previous,
                    (None, None) => self.pool_rule(&classified, subnet),
                },
            },
            boots: client.boots || own.is_some_and(|lease| lease.boots),
            relay: client
                .relay
                .clone()
                .map(Box::new)
                .or_else(|| running.and_then(|lease| lease.relay.clone())),
            uuid: client
                .traits
                .uuid
                .map(Box::new)
                .or_else(|| own.and_then(|lease| lease.uuid.clone())),
            xid: bind.sent.map(|it| it.xid),
            named_at: None,
            came_back_at: None,
            sole_member: false,
        };
        lease.sole_member =
            self.is_sole_member(&lease, old.as_ref().map(|record| &record.object), at);
        lease.named_at = self.named_at(&lease, running, at).map(Box::new);
        let came_back_at = running.and_then(|running| self.came_back_at(running, client, at));
        lease.came_back_at = came_back_at.map(Box::new);
        // A client has only one address in a network. Its other leases there are released.
        let on_link = |name: &str| {
            let mut subnets = self.subnets_of_link(&client.link);
            subnets.any(|subnet| subnet.name == name)
        };
        let left: Vec<Ipv4Addr> = self
            .leases_of(&key)
            .map(|record| &record.object)
            .filter(|other| {
                other.address != address
                    && on_link(&other.subnet)
                    && other.state == LeaseState::Bound
            })
            .map(|other| other.address)
            .collect();
        for other in left {
            self.give_back(context, other);
        }
        let action = match running {
            Some(_) => ChangeAction::Updated,
            None => ChangeAction::Created,
        };
        let created_at = old.as_ref().map_or(at, |record| record.created_at);
        self.write_lease(context, lease.clone(), created_at, action);
        Ok(Effect::Bound(Box::new(lease)))
    }

    /// The rule for an address that the client has never had before.
    fn pool_rule(&self, client: &Classified<'_>, subnet: &Subnet) -> LeaseRule {
        let class = self.pool_class(client, subnet);
        match class.and_then(|place| subnet.classes.get(place)) {
            Some(class) => LeaseRule::ClassPool(class.name.as_str().into()),
            None => LeaseRule::Pool,
        }
    }

    pub(in crate::state) fn release(
        &mut self,
        context: Context<'_>,
        client: &DhcpClient,
        address: Ipv4Addr,
        sent: Option<Timestamp>,
    ) -> Result<Effect, Rejection> {
        let record = self.lease_held_by(client, address)?;
        let late = |sent: Timestamp| {
            let given_since = record.updated_at > sent;
            given_since || context.at.0.saturating_sub(sent.0) > Command::RELEASE_MS
        };
        if sent.is_some_and(late) {
            return Err(Rejection::Stale {
                current: record.revision,
            });
        }
        // If the OS has not made the bond, another member may still use the address.
        if !record.object.sole_member && self.is_of_bond(&record.object) {
            return Ok(Effect::Ended(0));
        }
        self.give_back(context, address);
        Ok(Effect::Ended(1))
    }

    pub(in crate::state) fn end_lease(
        &mut self,
        context: Context<'_>,
        address: Ipv4Addr,
    ) -> Result<Effect, Rejection> {
        let record = self.leases.get(&address).ok_or(Rejection::NotFound {
            kind: "lease".into(),
            key: address.to_string(),
        })?;
        if record.object.free {
            let lease = record.object.clone();
            self.put(RowKey::Lease(address), None);
            self.changed(context, ChangeAction::Deleted, Subject::Lease(lease));
        } else if record.object.state == LeaseState::Bound
            // An import holds the earlier addresses of a client in this way.
            || record.object.state == LeaseState::Expired && record.object.rule == LeaseRule::Imported
        {
            self.give_back(context, address);
        }
        Ok(Effect::Ended(1))
    }

    /// Releases a bound lease. The address stays held, see [`Lease::held_until`].
    fn give_back(&mut self, context: Context<'_>, address: Ipv4Addr) {
        if let Some(record) = self.leases.get(&address).cloned() {
            let lease = Lease {
                state: LeaseState::Released,
                ..record.object.clone()
            };
            self.write_lease(context, lease, record.created_at, ChangeAction::Updated);
        }
    }

    pub(in crate::state) fn decline(
        &mut self,
        context: Context<'_>,
        client: &DhcpClient,
        address: Ipv4Addr,
    ) -> Result<Effect, Rejection> {
        let record = self.lease_held_by(client, address)?;
        let quarantine = context
            .at
            .plus_secs(u64::from(self.settings().decline_secs));
        let lease = Lease {
            state: LeaseState::Declined,
            held_until: record.object.held_until.max(quarantine),
            ..record.object.clone()
        };
        self.write_lease(context, lease, record.created_at, ChangeAction::Updated);
        Ok(Effect::Ended(1))
    }

    /// Blocks an address for a while, as after a DECLINE, although the client that got the offer has not taken it. An
    /// address with a bound lease stays as it is, because the client of that lease may be the host that answered.
    pub(in crate::state) fn quarantine(
        &mut self,
        context: Context<'_>,
        client: &DhcpClient,
        address: Ipv4Addr,
        node: NodeId,
    ) -> Result<Effect, Rejection> {
        let foreign = Rejection::NotForClient { address };
        let subnet = self
            .subnet_with(&client.link, address)
            .ok_or(foreign.clone())?;
        let key = self.client_key(client, subnet).ok_or(foreign.clone())?;
        if self.pools.is_reserved(address) || !self.pools.pooled(address) {
            return Err(foreign);
        }
        let old = self.leases.get(&address).cloned();
        let row = old.as_ref().map(|record| &record.object);
        let own = row.filter(|lease| lease.client == key);
        let returned = own.is_some_and(|lease| lease.state == LeaseState::Released);
        if row.is_some_and(|lease| !lease.free) && !returned {
            return Err(Rejection::AddressTaken { address });
        }
        let at = context.at;
        let quarantine = at.plus_secs(u64::from(self.settings().decline_secs));
        let lease = Lease {
            address,
            subnet: subnet.name.as_str().into(),
            client: key,
            mac: client.mac,
            client_id: client.client_id.clone().map(Box::new),
            hostname: own.and_then(|lease| lease.hostname.clone()),
            machine: own.and_then(|lease| lease.machine),
            state: LeaseState::Declined,
            bound_at: at,
            promised_until: at,
            expires_at: at,
            held_until: own.map_or(quarantine, |lease| lease.held_until.max(quarantine)),
            free: false,
            node,
            rule: self.pool_rule(&Classified::from(client), subnet),
            boots: own.is_some_and(|lease| lease.boots),
            relay: None,
            uuid: own.and_then(|lease| lease.uuid.clone()),
            xid: None,
            named_at: None,
            came_back_at: None,
            sole_member: false,
        };
        let created_at = old.as_ref().map_or(at, |record| record.created_at);
        self.write_lease(context, lease, created_at, ChangeAction::Updated);
        Ok(Effect::Ended(1))
    }

    /// The lease of `address`, if this client has it now.
    fn lease_held_by(
        &self,
        client: &DhcpClient,
        address: Ipv4Addr,
    ) -> Result<Arc<StoredRecord<Lease>>, Rejection> {
        let foreign = Rejection::NotForClient { address };
        let record = self.leases.get(&address).ok_or(foreign.clone())?;
        let bound = record.object.state == LeaseState::Bound;
        let holds = bound && self.is_of(&record.object, client);
        holds.then(|| Arc::clone(record)).ok_or(foreign)
    }

    /// Whether a lease belongs to this client, also if it has ended.
    pub fn is_of(&self, lease: &Lease, client: &DhcpClient) -> bool {
        let subnet = self.subnet(&lease.subnet);
        let key = subnet.and_then(|subnet| self.client_key(client, subnet));
        key.as_ref() == Some(&lease.client)
    }

    /// Whether leases, tokens or identifiers have expired, so that the leader should propose an `Expire`.
    pub fn has_expired(&self, now: Timestamp) -> bool {
        let margin = u64::from(self.settings().lease_margin_secs);
        self.leases_due
            .first()
            .is_some_and(|(until, _)| until.plus_secs(margin) <= now)
            || self.has_forgettable(now)
    }

    /// The leases that were released before their end and whose addresses are
    /// not free yet, in the order of their revisions.
    pub fn returned(&self) -> impl Iterator<Item = &StoredRecord<Lease>> {
        let rows = self.leases_released.iter();
        rows.filter_map(|(_, address)| self.leases.get(address).map(|record| &**record))
    }

    /// Until when released addresses cannot be freed early, if this is so now. A member was removed that may not know
    /// of the releases, and may still confirm the leases.
    pub fn no_reclaim_until(&self) -> Option<Timestamp> {
        let until = self.meta.no_reclaim_until;
        (until > self.meta.time).then_some(until)
    }

    /// The command that frees released addresses early, if there are any to free. It frees those that were released
    /// at or before `applied_by_all`, and for which `vouched` says that no member has confirmed them to a client.
    pub fn reclaim_of(
        &self,
        applied_by_all: Revision,
        vouched: impl Fn(&StoredRecord<Lease>) -> bool,
    ) -> Option<Command> {
        if self.no_reclaim_until().is_some() {
            return None;
        }
        let waiting = self
            .returned()
            .take_while(|record| record.revision <= applied_by_all);
        let free = waiting.filter(|record| vouched(record)).take(EXPIRE_MAX);
        let only: Vec<Ipv4Addr> = free.map(|record| record.object.address).collect();
        (!only.is_empty()).then_some(Command::Reclaim {
            applied_by_all,
            only: Some(only),
        })
    }

    pub(in crate::state) fn expire(&mut self, context: Context<'_>) -> Effect {
        let margin = u64::from(self.settings().lease_margin_secs);
        let over: Vec<Ipv4Addr> = self
            .leases_due
            .iter()
            .take_while(|(until, _)| until.plus_secs(margin) <= context.at)
            .take(EXPIRE_MAX)
            .map(|(_, address)| *address)
            .collect();
        for address in &over {
            self.free(context, *address);
        }
        self.forget_expired(context.at);
        Effect::Ended(over.len() as u32)
    }

    pub(in crate::state) fn reclaim(
        &mut self,
        context: Context<'_>,
        applied_by_all: Revision,
        only: Option<&[Ipv4Addr]>,
    ) -> Effect {
        if self.meta.no_reclaim_until > context.at {
            return Effect::Ended(0);
        }
        let only = only.map(|addresses| addresses.iter().collect::<BTreeSet<_>>());
        let released: Vec<Ipv4Addr> = self
            .leases_released
            .iter()
            .take_while(|(revision, _)| *revision <= applied_by_all)
            .filter(|(_, address)| only.as_ref().is_none_or(|only| only.contains(address)))
            .take(EXPIRE_MAX)
            .map(|(_, address)| *address)
            .collect();
        for address in &released {
            self.free(context, *address);
        }
        Effect::Ended(released.len() as u32)
    }

    /// Frees an address, so that another client can get it.
    fn free(&mut self, context: Context<'_>, address: Ipv4Addr) {
        let Some(record) = self.leases.get(&address).cloned() else {
            return;
        };
        let state = match record.object.state {
            LeaseState::Bound => LeaseState::Expired,
            LeaseState::Declined => {
                self.put(RowKey::Lease(address), None);
                self.changed(
                    context,
                    ChangeAction::Deleted,
                    Subject::Lease(record.object.clone()),
                );
                return;
            }
            ended => ended,
        };
        let lease = Lease {
            state,
            free: true,
            ..record.object.clone()
        };
        self.write_lease(context, lease, record.created_at, ChangeAction::Updated);
    }

    pub(in crate::state) fn write_lease(
        &mut self,
        context: Context<'_>,
        lease: Lease,
        created_at: Timestamp,
        action: ChangeAction,
    ) {
        let record = StoredRecord {
            revision: context.revision,
            created_at,
            updated_at: context.at,
            object: lease.clone(),
        };
        self.put(
            RowKey::Lease(lease.address),
            Some(StateRow::Lease(Arc::new(record))),
        );
        self.changed(context, action, Subject::Lease(lease));
    }
}
