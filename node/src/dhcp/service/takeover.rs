//! Carries out the takeover of a switch port: probes the old device, and ends its lease if it does not answer.

use super::{DhcpService, Exchange};
use crate::dhcp::decide::{Reason, Takeover};

impl DhcpService {
    /// Returns why the spare gets no answer now, or None if the old device keeps its lease.
    pub(super) async fn take_over(
        &self,
        exchange: &Exchange,
        takeover: Takeover,
    ) -> Option<Reason> {
        let address = takeover.address;
        if takeover.probes {
            let Ok(_socket) = self.prober.holder_probes.try_acquire() else {
                return Some(Reason::Overload);
            };
            match Self::is_in_use(exchange, address).await {
                Ok(false) => {}
                Ok(true) => return None,
                Err(error) => {
                    tracing::warn!(%address, %error, "cannot probe the device that holds a port's address, so it keeps it");
                    return None;
                }
            }
        }
        let proposal = takeover.proposal(|command| self.cluster.own_proposal(command));
        let outcome =
            match tokio::time::timeout(self.commit_timeout(), self.cluster.propose(proposal)).await
            {
                Ok(Ok(outcome)) => outcome,
                Ok(Err(_)) => return Some(Reason::NotCommitted),
                Err(_) => return Some(Reason::CommitTimeout),
            };
        // If the lease was written meanwhile, the next DISCOVER is decided by what it is now.
        if outcome.result.is_ok() {
            let mac = exchange.request.client.mac.map(tracing::field::display);
            tracing::info!(%address, mac, "a new device takes over the address of its switch port");
        }
        Some(Reason::PortHandover)
    }
}
