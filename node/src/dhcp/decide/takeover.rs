//! A spare device takes over the reservation of its switch port, in subnets with `port_takeover`.
//!
//! The spare never binds over the old lease. That lease is ended, and its address becomes free like any released one.
//! So no node can still confirm it to the old device when the spare gets it (invariant 7).

use std::net::Ipv4Addr;

use muster_storage::model::{ConflictDetection, LeaseState, Reservation};
use muster_storage::{Command, Proposal, Revision};

use super::{DhcpAction, Reason, RequestCase};

/// How long a spare gets no other address after the old lease has ended, in seconds. PXE ROMs ask for the last time
/// after 28 s, and must get a pool address then if the reserved one is still kept.
const HANDOVER_SECS: u64 = 20;

/// The lease that is in the way of a spare.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Takeover {
    /// Its address.
    pub address: Ipv4Addr,
    /// Its revision. If it was written since, its holder is alive or the spare has it already, and it stays.
    pub revision: Revision,
    /// Whether the address is probed first.
    pub probes: bool,
}

impl Takeover {
    /// The proposal that ends the lease, unless that was written since. `propose` makes one of this node.
    pub fn proposal(self, propose: impl FnOnce(Command) -> Proposal) -> Proposal {
        Proposal {
            if_match: Some(self.revision),
            ..propose(Command::EndLease {
                address: self.address,
            })
        }
    }
}

impl RequestCase<'_> {
    /// What to do about the DISCOVER of a spare. None if it is answered as usual.
    pub(super) fn take_over_port(&self) -> Option<DhcpAction> {
        if self.request.relay.is_none() || !self.view.quorum || self.view.holder_is_alive {
            return None;
        }
        let port = self.state.taken_port(self.client, self.now);
        let port = port.filter(|port| port.allows_takeover)?;
        match port.lease.object.state {
            LeaseState::Bound => Some(DhcpAction::TakeOver(Takeover {
                address: port.lease.object.address,
                revision: port.lease.revision,
                probes: port.subnet.conflict_detection != ConflictDetection::Off,
            })),
            LeaseState::Released if self.now.secs_since(port.lease.updated_at) < HANDOVER_SECS => {
                Some(DhcpAction::Silent(Reason::PortHandover))
            }
            LeaseState::Released | LeaseState::Declined | LeaseState::Expired => None,
        }
    }

    /// Whether another device has the address of a port. The one that it replaced has no lease any more, and without a
    /// NAK it would go on using the address (RFC 2131 §3.2).
    pub(super) fn is_taken_over(&self, address: Ipv4Addr) -> bool {
        let is_of_port = || {
            let reservation = self.state.get::<Reservation>(&address.to_string());
            reservation.is_some_and(Reservation::is_for_port)
        };
        let is_of_another = self.state.lease(address).is_some_and(|record| {
            let lease = &record.object;
            lease.state == LeaseState::Bound && !self.state.is_of(lease, &self.request.client)
        });
        self.subnet.port_takeover && is_of_another && is_of_port()
    }
}
