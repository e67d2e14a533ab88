//! Which leases can be confirmed without a write.

use std::net::Ipv4Addr;

use muster_storage::command::DhcpClient;
use muster_storage::model::Lease;

use super::{ClientState, DhcpAction, Reason, RequestCase};

/// Whether a lease may be confirmed without a write.
pub(super) enum Confirmable<'a> {
    /// Yes, for this many seconds.
    Yes(&'a Lease, u32),
    /// There is no lease to confirm and no quorum, but the client may have its reserved address for this many seconds.
    Reserved(u32),
    /// It would need a write.
    No,
    /// This node has not caught up since it started.
    Unchecked,
}

impl RequestCase<'_> {
    /// What this node can acknowledge without a write.
    pub(super) fn confirmable(&self, address: Ipv4Addr) -> Confirmable<'_> {
        let committed = self.committed_lease(address);
        if !self.view.serves_alone || matches!(committed, Confirmable::Yes(..)) {
            return committed;
        }
        self.state
            .lease_without_quorum(self.client, address)
            .map_or(committed, Confirmable::Reserved)
    }

    /// Whether the lease can be confirmed now without a write: with a quorum for the full lease time, without one for
    /// what remains of the committed lease.
    fn committed_lease(&self, address: Ipv4Addr) -> Confirmable<'_> {
        let client = &self.request.client;
        let found = if self.view.quorum {
            // DNS takes the name of a client, and where it is, from its leases.
            let is_outdated = |lease: &Lease| {
                let is_renamed = client.hostname.is_some()
                    && client.hostname.as_deref() != lease.hostname.as_deref();
                self.state.serves_dns() && (is_renamed || self.state.has_left(lease))
            };
            let found = self.state.confirmable(self.client, address, self.now);
            found.filter(|(lease, _)| !is_outdated(lease))
        } else {
            let left = self
                .state
                .lease(address)
                .map_or(0, |record| self.left(&record.object));
            let shorter = DhcpClient {
                lease_secs: Some(client.lease_secs.unwrap_or(u32::MAX).min(left)),
                ..client.clone()
            };
            self.state
                .confirmable(self.client.asking_as(&shorter), address, self.now)
        };
        match found.filter(|(lease, secs)| *secs <= self.left(lease)) {
            None => Confirmable::No,
            Some((lease, secs)) if self.view.caught_up || self.view.confirmed => {
                Confirmable::Yes(lease, secs)
            }
            Some(_) => Confirmable::Unchecked,
        }
    }

    /// Whether a short lease would replace a longer one that is running. Without an answer, the client keeps that one.
    pub(super) fn would_shorten(&self, client_state: ClientState, secs: u32) -> bool {
        let ClientState::Renewing(address) = client_state else {
            return false;
        };
        let lease = self.state.lease(address).map(|record| &record.object);
        !self.view.has_short_lease
            && lease.is_some_and(|lease| !lease.free && self.left(lease) > secs)
    }

    /// What to do before confirming a lease, if this node has not caught up since it started.
    pub(super) fn check(&self) -> DhcpAction {
        if self.view.quorum {
            DhcpAction::Confirm
        } else {
            DhcpAction::Silent(Reason::NotCaughtUp)
        }
    }

    /// Seconds that may be promised on a committed lease: until its end, minus the margin for clock differences between
    /// nodes.
    fn left(&self, lease: &Lease) -> u32 {
        let margin = u64::from(self.state.settings().lease_margin_secs);
        let left = lease.expires_at.secs_since(self.now).saturating_sub(margin);
        u32::try_from(left).unwrap_or(u32::MAX)
    }
}
