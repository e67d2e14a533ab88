//! The limit of connections for each address.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;

/// Connections turned away.
pub(crate) const REFUSED: &str = "muster_connections_refused_total";

/// Connections by address: so many for each that one client cannot keep all others out.
#[derive(Clone, Debug)]
pub struct Shares {
    open: Arc<Mutex<HashMap<IpAddr, usize>>>,
    most: usize,
    service: &'static str,
}

impl Shares {
    /// Of the connections of a service each address has so many at most.
    pub fn of(most: usize, service: &'static str) -> Self {
        Self {
            open: Arc::default(),
            most,
            service,
        }
    }

    /// One more connection from an address; none, and counted, when it has its share.
    pub fn take(&self, address: IpAddr) -> Option<Share> {
        let address = address.to_canonical();
        let mut open = self.open.lock();
        let count = open.entry(address).or_default();
        if *count >= self.most {
            self.refuse(address);
            return None;
        }
        *count += 1;
        let shares = self.clone();
        Some(Share { shares, address })
    }

    /// Counts a connection that is turned away.
    pub fn refuse(&self, address: IpAddr) {
        metrics::counter!(REFUSED, "service" => self.service).increment(1);
        tracing::debug!(%address, service = self.service, "too many connections");
    }
}

/// A connection that is counted for as long as this lives.
#[derive(Debug)]
pub struct Share {
    shares: Shares,
    address: IpAddr,
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut open = self.shares.open.lock();
        if let Some(count) = open.get_mut(&self.address) {
            *count -= 1;
            if *count == 0 {
                open.remove(&self.address);
            }
        }
    }
}
