//! The limit of connections for each address.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;

/// Counts refused connections.
pub(crate) const REFUSED: &str = "muster_connections_refused_total";

/// Limits the connections of each address, so that one client cannot lock out all others.
#[derive(Clone, Debug)]
pub struct ClientLimit {
    open: Arc<Mutex<HashMap<IpAddr, usize>>>,
    most: usize,
    service: &'static str,
}

impl ClientLimit {
    /// Allows each address at most `most` connections to a service.
    pub fn of(most: usize, service: &'static str) -> Self {
        Self {
            open: Arc::default(),
            most,
            service,
        }
    }

    /// Admits a connection from an address. At the limit, it counts a refusal and returns none.
    pub fn take(&self, address: IpAddr) -> Option<ClientPermit> {
        let address = address.to_canonical();
        let mut open = self.open.lock();
        let count = open.entry(address).or_default();
        if *count >= self.most {
            self.refuse(address);
            return None;
        }
        *count += 1;
        let client_limit = self.clone();
        Some(ClientPermit {
            client_limit,
            address,
        })
    }

    /// Counts a refused connection.
    pub fn refuse(&self, address: IpAddr) {
        metrics::counter!(REFUSED, "service" => self.service).increment(1);
        tracing::debug!(%address, service = self.service, "too many connections");
    }
}

/// A connection that counts against the limit until this is dropped.
#[derive(Debug)]
pub struct ClientPermit {
    client_limit: ClientLimit,
    address: IpAddr,
}

impl Drop for ClientPermit {
    fn drop(&mut self) {
        let mut open = self.client_limit.open.lock();
        if let Some(count) = open.get_mut(&self.address) {
            *count -= 1;
            if *count == 0 {
                open.remove(&self.address);
            }
        }
    }
}
