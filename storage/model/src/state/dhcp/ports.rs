//! Reservations for switch ports (RFC 3046), whose address another client has. Nothing here writes: a takeover ends
//! the old lease as an operator would, so the address waits like any released one (invariant 7).

use super::class::port_in;
use super::classified::Classified;
use super::offer::Grant;
use crate::command::Rejection;
use crate::state::table::State;
use crate::{Lease, StoredRecord, Subnet, SubnetMode, Timestamp};

/// The reserved address of a client's switch port, which the client cannot get now.
#[derive(Clone, Copy, Debug)]
pub struct TakenPort<'a> {
    /// The subnet of the address.
    pub subnet: &'a Subnet,
    /// The lease that is in the way.
    pub lease: &'a StoredRecord<Lease>,
    /// Whether the subnet has `port_takeover`, and the lease was granted on the very port of this client.
    pub allows_takeover: bool,
}

impl State {
    /// The port reservation of a client, if its address is taken and the client has no other reservation.
    pub fn taken_port(&self, client: &Classified<'_>, now: Timestamp) -> Option<TakenPort<'_>> {
        if !self.reservations.has_places()
            || matches!(self.owed(client, now), Some((_, Grant::Reservation)))
        {
            return None;
        }
        self.subnets_of_link(&client.link)
            .filter(|subnet| matches!(subnet.mode, SubnetMode::Full | SubnetMode::ReservedOnly))
            .find_map(|subnet| self.taken_port_in(subnet, client))
    }

    fn taken_port_in<'a>(
        &'a self,
        subnet: &'a Subnet,
        client: &Classified<'_>,
    ) -> Option<TakenPort<'a>> {
        let reservation = self.reservation_of(client, subnet)?;
        let key = self.client_key(client, subnet)?;
        let is_taken = matches!(
            self.may_have(client, &key, subnet, reservation.address),
            Err(Rejection::AddressTaken { .. })
        );
        if !(reservation.is_for_port() && is_taken) {
            return None;
        }
        let lease = self.leases.get(&reservation.address)?;
        // A reservation that names only the port or only the switch fits several ports.
        let port = client.relay.as_ref().and_then(port_in);
        let is_same_port =
            port.is_some() && port == lease.object.relay.as_deref().and_then(port_in);
        Some(TakenPort {
            subnet,
            lease,
            allows_takeover: subnet.port_takeover && is_same_port,
        })
    }
}
