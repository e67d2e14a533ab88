//! Virtual IPs: which ones a site may have, and which one a client uses.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

use super::fixed::Fixed;
use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::table::State;
use crate::{LeaseState, Settings};

/// The most virtual IPs of a site. Nodes talk about each several times a second.
const ADDRESSES_MAX: usize = 64;

impl State {
    /// The virtual IPs, with their prefixes.
    pub fn virtual_ipv4s(&self) -> &[Ipv4Net] {
        let settings = self.get::<Settings>(Settings::NAME);
        settings
            .and_then(|it| it.virtual_ips.as_deref())
            .unwrap_or_default()
    }

    /// Whether this is one of them.
    pub fn is_virtual_ip(&self, address: Ipv4Addr) -> bool {
        self.virtual_ipv4s().iter().any(|it| it.addr() == address)
    }

    /// The virtual IP on the link that has these addresses.
    pub fn virtual_ip_on(&self, link: &[Ipv4Addr]) -> Option<Ipv4Addr> {
        let mut all = self.virtual_ipv4s().iter().map(Ipv4Net::addr);
        all.find(|address| self.subnet_with(link, *address).is_some())
    }

    /// What blocks a new list.
    pub(crate) fn against_virtual_ips(&self, all: &[Ipv4Net]) -> Vec<Rejection> {
        let refuse = |problem: String| invalid("service_addresses", &problem);
        if all.len() > ADDRESSES_MAX {
            return vec![refuse(format!("can have at most {ADDRESSES_MAX} items"))];
        }
        let problem = |(position, network): (usize, &Ipv4Net)| {
            let mut earlier = all.iter().take(position);
            let problem = match earlier.find(|it| it.contains(network) || network.contains(*it)) {
                Some(other) => format!("is in the same network as {other}; a link needs only one"),
                None => self.against_virtual_ip(*network)?,
            };
            Some(refuse(format!("{network} {problem}")))
        };
        all.iter().enumerate().filter_map(problem).collect()
    }

    fn against_virtual_ip(&self, network: Ipv4Net) -> Option<String> {
        let (address, prefix) = (network.addr(), network.prefix_len());
        let is_end = prefix < 31 && [network.network(), network.broadcast()].contains(&address);
        if is_end
            || prefix < 8
            || address.is_loopback()
            || !(1..224).contains(&(address.to_bits() >> 24))
        {
            return Some(
                "is not the address of a host with its prefix; write it as 10.77.0.10/24"
                    .to_owned(),
            );
        }
        if self.is_virtual_ip(address) {
            return None;
        }
        let subnet = self.subnet_with(&[address], address);
        let fixed = self
            .node_with(address)
            .map(Fixed::Node)
            .or_else(|| self.fixed_on(subnet?, address));
        match fixed {
            // Each host has a routed address, and may have got it first.
            Some(Fixed::Node(member))
                if prefix == 32 && subnet.is_none() && member.address != address =>
            {
                None
            }
            Some(Fixed::Server(_)) | None if self.is_reserved(address) => Some(
                "is reserved for a client; choose another one, or delete the reservation"
                    .to_owned(),
            ),
            // It may be the server that Muster replaces.
            Some(Fixed::Server(_)) | None => {
                let is_leased = self
                    .lease(address)
                    .is_some_and(|it| it.object.state == LeaseState::Bound);
                is_leased.then(|| format!("is leased to a client; choose another one, or see `muster leases get {address}`"))
            }
            Some(fixed) => Some(format!("is {fixed}; choose a free address")),
        }
    }
}
