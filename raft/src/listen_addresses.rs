//! The addresses of its host at which a node accepts anything. Every service asks this one list.

use std::collections::BTreeSet;
use std::net::IpAddr;

/// The addresses of `--listen`. The default is every address of the host.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListenAddresses(BTreeSet<IpAddr>);

impl ListenAddresses {
    /// Only these addresses; all of the host if there are none.
    pub fn new(listed: &[IpAddr]) -> Self {
        Self(listed.iter().copied().collect())
    }

    /// The addresses, if the node is limited to some.
    pub fn listed(&self) -> Option<&BTreeSet<IpAddr>> {
        (!self.0.is_empty()).then_some(&self.0)
    }

    /// Whether the node serves at this address of its host. Virtual IPs belong to the cluster, and are served anyway.
    pub fn includes(&self, address: impl Into<IpAddr>) -> bool {
        self.listed()
            .is_none_or(|listed| listed.contains(&address.into()))
    }
}
