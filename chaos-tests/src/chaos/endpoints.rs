//! Where clients find nodes, while nodes come and go.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use parking_lot::RwLock;

use crate::lab::cluster::LabCluster;

/// What clients need to reach a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// `n1`, `n2` …
    pub name: String,
    /// Its address.
    pub address: Ipv4Addr,
    /// Where it accepts requests.
    pub socket: PathBuf,
}

/// All members.
#[derive(Debug, Default)]
pub struct Endpoints(RwLock<Vec<Endpoint>>);

impl Endpoints {
    /// Sets the members.
    pub fn set(&self, cluster: &LabCluster, members: &[usize]) {
        let endpoints = members.iter().map(|index| {
            let node = cluster.node(*index);
            Endpoint {
                name: node.name().to_owned(),
                address: node.address(),
                socket: node.socket(),
            }
        });
        *self.0.write() = endpoints.collect();
    }

    /// The current members.
    pub fn all(&self) -> Vec<Endpoint> {
        self.0.read().clone()
    }

    /// Picks a member by an arbitrary number.
    pub fn pick(&self, number: u64) -> Option<Endpoint> {
        let endpoints = self.0.read();
        let count = u64::try_from(endpoints.len()).ok()?;
        let index = usize::try_from(number.checked_rem(count)?).ok()?;
        endpoints.get(index).cloned()
    }

    /// The addresses of the members.
    pub fn addresses(&self) -> Vec<Ipv4Addr> {
        self.all()
            .into_iter()
            .map(|endpoint| endpoint.address)
            .collect()
    }
}
