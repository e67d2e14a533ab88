//! The clients that lose their addresses by a change of a subnet or a reservation.

use std::net::Ipv4Addr;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::access::{Permissions, Scope};
use muster_storage::model::{
    ClientKey, Lease, LeaseState, Listed as _, Machine, Match, ObjectKind, Pool, Reservation,
    Subnet, SubnetMode,
};

use super::{NAMED_MAX, Proposed, SiteImpact, some_of};
use crate::visible;

/// How many leases are read at a time. A subnet may have a million, and Raft waits while the state is locked.
const SLICE: usize = 1024;

/// A subnet with all its pools, also those of its classes. They are sorted, so that each lease takes one search.
pub struct Serving<'a> {
    subnet: &'a Subnet,
    pools: Vec<Pool>,
}

impl<'a> Serving<'a> {
    pub fn of(subnet: &'a Subnet) -> Self {
        let of_classes = subnet.classes.iter().flat_map(|class| &class.pools);
        let mut pools = Vec::from_iter(subnet.pools.iter().chain(of_classes).copied());
        pools.sort_unstable();
        Self { subnet, pools }
    }

    /// Whether the client of a lease in this subnet can renew it.
    fn renews(&self, lease: &Lease, is_reserved: bool) -> bool {
        match self.subnet.mode {
            SubnetMode::Full => is_reserved || self.is_pooled(lease.address) && self.knows(lease),
            SubnetMode::ReservedOnly => is_reserved,
            SubnetMode::Proxy | SubnetMode::Off => false,
        }
    }

    fn is_pooled(&self, address: Ipv4Addr) -> bool {
        let next = self.pools.partition_point(|pool| pool.last < address);
        let pool = self.pools.get(next);
        pool.is_some_and(|pool| pool.contains(address))
    }

    /// Whether the client is still recognised as the one that got the lease.
    fn knows(&self, lease: &Lease) -> bool {
        match (self.subnet.matching, &lease.client) {
            (Match::Mac, ClientKey::Id(_)) => lease.mac.is_none(),
            (Match::ClientId, ClientKey::Mac(_)) => lease.client_id.is_none(),
            _ => true,
        }
    }

    /// Those fields that decide about renewals and differ in `new`.
    fn changed_in(&self, new: &Serving<'_>) -> Vec<&'static str> {
        let fields = [
            ("cidr", self.subnet.cidr != new.subnet.cidr),
            ("pools", self.pools != new.pools),
            ("mode", self.subnet.mode != new.subnet.mode),
            ("match", self.subnet.matching != new.subnet.matching),
        ];
        let changed = fields.into_iter().filter(|(_, differs)| *differs);
        changed.map(|(name, _)| name).collect()
    }
}

/// The written subnet that has an address.
fn written_subnet<'a>(proposed: &'a Proposed<'a>, address: Ipv4Addr) -> Option<&'a Serving<'a>> {
    let (_, nearest) = proposed.subnets.range(..=address).next_back()?;
    nearest.subnet.cidr.contains(&address).then_some(nearest)
}

/// Counts the clients of a subnet that can renew their leases now, and no longer after a change.
struct Losses<'a> {
    old: Serving<'a>,
    proposed: &'a Proposed<'a>,
    /// The address up to which the leases were read.
    after: Option<Ipv4Addr>,
    count: usize,
    /// The first of the clients.
    named: Vec<String>,
}

impl<'a> Losses<'a> {
    fn new(subnet: &'a Subnet, proposed: &'a Proposed<'a>) -> Self {
        let before_first = subnet.cidr.network().to_bits().checked_sub(1);
        Self {
            old: Serving::of(subnet),
            proposed,
            after: before_first.map(Ipv4Addr::from_bits),
            count: 0,
            named: Vec::new(),
        }
    }

    /// Reads the next leases of the subnet. Returns whether there may be more.
    fn read_slice(&mut self, state: &State) -> bool {
        let last = self.old.subnet.cidr.broadcast();
        for record in state.leases_after(self.after).take(SLICE) {
            let lease = &record.object;
            if lease.address > last {
                return false;
            }
            self.after = Some(lease.address);
            if self.is_lost(state, lease) {
                self.add(lease);
            }
        }
        state.leases_after(self.after).next().is_some()
    }

    /// Another subnet may take the client over.
    fn is_lost(&self, state: &State, lease: &Lease) -> bool {
        let was_reserved = state.is_reserved(lease.address);
        let is_reserved = was_reserved || self.proposed.reserved.contains(&lease.address);
        let new = written_subnet(self.proposed, lease.address);
        let stays = new.is_some_and(|new| new.renews(lease, is_reserved));
        lease.state == LeaseState::Bound && self.old.renews(lease, was_reserved) && !stays
    }

    fn add(&mut self, lease: &Lease) {
        self.count += 1;
        if self.named.len() < NAMED_MAX {
            let name = format!("{} ({})", lease.address, lease.client);
            self.named.push(name);
        }
    }
}

/// The stored subnet, and words for its change, if that can keep clients from renewing.
fn change_of(state: &State, proposed: &Proposed<'_>, key: &str) -> Option<(Subnet, String)> {
    let old = state.subnet(key)?;
    let Some(new) = proposed.get(ObjectKind::Subnet, key)?.and_then(Subnet::of) else {
        return Some((old.clone(), "without the subnet".to_owned()));
    };
    let fields = Serving::of(old).changed_in(&Serving::of(new));
    let cause = format!("with the new {}", fields.join(" and "));
    (!fields.is_empty()).then(|| (old.clone(), cause))
}

/// The clients that can renew their leases now, and then no longer.
pub(super) async fn of_subnet(
    permissions: &Permissions,
    cluster: &Cluster,
    proposed: &Proposed<'_>,
    key: &str,
) -> Option<String> {
    let (subnet, cause) = cluster.read(|state| change_of(state, proposed, key))?;
    let mut losses = Losses::new(&subnet, proposed);
    while cluster.read(|state| losses.read_slice(state)) {
        tokio::task::yield_now().await;
    }
    if losses.count == 0 {
        return None;
    }
    if !visible::all(permissions, Scope::Leases) {
        return Some(format!("{cause}, clients cannot renew their leases"));
    }
    let clients = some_of(losses.named, losses.count);
    Some(match losses.count {
        1 => format!("{cause}, 1 client cannot renew its lease: {clients}"),
        count => format!("{cause}, {count} clients cannot renew their leases: {clients}"),
    })
}

/// The client that has the address now, if the address is no longer kept for it, or is kept for another one.
pub(super) fn of_reservation(site: &SiteImpact<'_>, key: &str) -> Option<String> {
    let lease = &site.state.lease(key.parse().ok()?)?.object;
    if lease.state != LeaseState::Bound
        || !visible::leases_of(site.permissions, site.state, lease.mac)
    {
        return None;
    }
    if let Some(old) = site.state.get::<Reservation>(key) {
        let machine = old.machine.and_then(|it| site.state.machine_with_uuid(it));
        if is_for_another(old, machine, lease) {
            return None;
        }
    }
    let client = &lease.client;
    let Some(new) = site.after::<Reservation>(key) else {
        let loss = match stays_in_pool(site, lease) {
            true => "the address is no longer kept for it",
            false => "cannot renew its lease without the reservation",
        };
        return Some(format!("{client} has this address now, and {loss}"));
    };
    let machine = new.machine.and_then(|uuid| {
        let written = site.proposed.machines.get(&uuid).copied();
        written.or_else(|| site.state.machine_with_uuid(uuid))
    });
    is_for_another(new, machine, lease).then(|| {
        format!(
            "{client} has this address now, and cannot renew its lease while the address is kept for another client"
        )
    })
}

/// That other clients have to wait for the address, because a node without a quorum may serve the old reservation.
pub(super) fn of_blocked_address(site: &SiteImpact<'_>, key: &str) -> Option<String> {
    let former = site.state.get::<Reservation>(key)?.mac?;
    let is_kept = site
        .after::<Reservation>(key)
        .is_some_and(|new| new.mac == Some(former));
    (site.state.may_be_served_without_quorum() && !is_kept).then(|| {
        "the address stays blocked for other clients until all nodes have had this change for about two minutes".to_owned()
    })
}

/// Whether a reservation is surely not for the client of a lease. One by UUID or by port may be for any client.
fn is_for_another(reservation: &Reservation, machine: Option<&Machine>, lease: &Lease) -> bool {
    if lease
        .mac
        .is_some_and(|mac| reservation.other_macs.contains(&mac))
    {
        return false;
    }
    if let Some(id) = &reservation.client_id {
        return lease.client_id.as_deref() != Some(id);
    }
    let nics = match machine {
        Some(machine) => machine.macs.as_slice(),
        None => reservation.mac.as_slice(),
    };
    !nics.is_empty() && lease.mac.is_some_and(|mac| !nics.contains(&mac))
}

fn stays_in_pool(site: &SiteImpact<'_>, lease: &Lease) -> bool {
    let address = lease.address;
    if let Some(new) = written_subnet(site.proposed, address) {
        return new.renews(lease, false);
    }
    let stored = site.state.subnet_with(&[address], address);
    let subnet = stored.and_then(|it| site.after::<Subnet>(&it.name));
    subnet.is_some_and(|it| it.cidr.contains(&address) && Serving::of(it).renews(lease, false))
}
