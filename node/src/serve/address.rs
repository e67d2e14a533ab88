//! The address that a node advertises.
//!
//! Without `--advertise`, a member keeps the address that it had, whatever else the host has gained since: a virtual IP
//! that a crash has left behind, or the bridge of a container engine. If the address is missing, as early in a boot, the
//! member waits for it. It takes another one only if the host has clearly been renumbered.
//!
//! With `--listen`, the address is one of that list, and the host must have them all.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use muster_raft::ListenAddresses;

use super::ServeError;
use super::files::write_file;
use crate::ethernet::ipv6_addresses::{self, StableAddress};
use crate::ethernet::{InterfaceEntry, interface_entries};
use crate::notify::notify;

/// The file in the data directory with the name of the NIC that had the address, and then the host's other addresses,
/// one on each line.
const INTERFACE_FILE: &str = "interface";

/// Between two looks for the address.
const LOOK: Duration = Duration::from_millis(250);
/// Between two warnings that it is missing.
const WARN_EVERY: Duration = Duration::from_secs(30);
/// How long the address may take to appear. After that, a new address of the host can take its place.
const ADDRESS_WAIT: Duration = Duration::from_secs(30);

/// How the interfaces of container engines, hypervisors and VPNs begin. A member never moves to one by itself.
const VIRTUAL_INTERFACES: [&str; 11] = [
    "docker",
    "br-",
    "podman",
    "cni",
    "flannel",
    "virbr",
    "lxcbr",
    "lxdbr",
    "tailscale",
    "tun",
    "wg",
];

/// An interface of this host, with one of its addresses if it has any.
#[derive(Clone, Debug)]
struct HostAddress {
    interface: String,
    address: Option<IpAddr>,
    /// Whether it is a /32 or a /128, as virtual IPs are.
    is_single: bool,
    /// Whether it is a global IPv6 address that is not temporary, deprecated or tentative.
    is_stable6: bool,
}

impl HostAddress {
    fn of(entry: &InterfaceEntry, stable: &[StableAddress]) -> Self {
        let address = entry.address.map(|address| address.addr());
        Self {
            interface: entry.name.clone(),
            address,
            is_single: entry
                .address
                .is_some_and(|address| address.prefix_len() == address.max_prefix_len()),
            is_stable6: stable
                .iter()
                .any(|known| address == Some(IpAddr::V6(known.address))),
        }
    }

    fn is_virtual(&self) -> bool {
        VIRTUAL_INTERFACES
            .iter()
            .any(|name| self.interface.starts_with(name))
    }

    /// The address, if others can reach it.
    fn global(&self) -> Option<IpAddr> {
        self.address.filter(|address| match address {
            IpAddr::V4(v4) => !v4.is_loopback() && !v4.is_link_local() && !v4.is_unspecified(),
            IpAddr::V6(_) => self.is_stable6,
        })
    }
}

fn host_addresses() -> Result<Vec<HostAddress>, ServeError> {
    let entries = interface_entries().map_err(|error| ServeError::System {
        doing: "cannot list the network interfaces".to_owned(),
        source: error.into(),
    })?;
    let stable = ipv6_addresses::stable();
    Ok(entries
        .map(|entry| HostAddress::of(&entry, &stable))
        .collect())
}

/// The global addresses of the host, for a message.
fn listed(host: &[HostAddress]) -> String {
    let addresses: Vec<String> = host
        .iter()
        .filter_map(HostAddress::global)
        .map(|address| address.to_string())
        .collect();
    if addresses.is_empty() {
        return "none that others can reach".to_owned();
    }
    addresses.join(", ")
}

/// Where a member was when it last ran.
struct Recorded {
    address: IpAddr,
    /// Unknown if the data directory does not record it.
    interface: Option<String>,
    /// What else the host had. None of these is the new address of a renumbered host.
    other_addresses: Vec<IpAddr>,
}

impl Recorded {
    /// The address to advertise, after waiting so long for the recorded one. None means to wait on.
    fn choose(&self, host: &[HostAddress], waited: Duration) -> Option<IpAddr> {
        if host.iter().any(|entry| entry.address == Some(self.address)) {
            return Some(self.address);
        }
        if waited < ADDRESS_WAIT {
            return None;
        }
        let is_on_own_nic = |entry: &HostAddress| Some(&entry.interface) == self.interface.as_ref();
        let has_own_nic = host.iter().any(is_on_own_nic);
        let is_eligible = |entry: &&HostAddress| {
            if has_own_nic {
                is_on_own_nic(entry)
            } else {
                !entry.is_virtual()
            }
        };
        let eligible = host
            .iter()
            .filter(is_eligible)
            .filter(|entry| !entry.is_single);
        let mut new: Vec<IpAddr> = eligible.filter_map(HostAddress::global).collect();
        new.retain(|address| {
            address.is_ipv4() == self.address.is_ipv4() && !self.other_addresses.contains(address)
        });
        match new[..] {
            [only] => Some(only),
            _ => None,
        }
    }

    fn missing(&self, host: &[HostAddress]) -> String {
        format!(
            "this node waits for its address {}, which this host does not have (it has {}); if the node has moved, set \
             --advertise (MUSTER_ADVERTISE) to its new address",
            self.address,
            listed(host)
        )
    }
}

/// Finds the address of a node.
pub(super) struct AddressFinder {
    interface_file: PathBuf,
    configured: Option<IpAddr>,
    listen: ListenAddresses,
    recorded: Option<Recorded>,
}

impl AddressFinder {
    pub fn new(
        data_dir: &Path,
        configured: Option<IpAddr>,
        listen: ListenAddresses,
        is_member: bool,
    ) -> Result<Self, ServeError> {
        let interface_file = data_dir.join(INTERFACE_FILE);
        let address =
            muster_raft::certified_address(data_dir).filter(|_| is_member && configured.is_none());
        if let Some(unheard) = configured.or(address).filter(|it| !listen.includes(*it)) {
            return Err(ServeError::Usage(format!(
                "other nodes and machines are told to reach this node at {unheard}, which is not in --listen; add it to \
                 --listen (MUSTER_LISTEN), or set --advertise (MUSTER_ADVERTISE) to one of those addresses"
            )));
        }
        let text = std::fs::read_to_string(&interface_file).unwrap_or_default();
        let mut lines = text.lines();
        let recorded = address.map(|address| Recorded {
            address,
            interface: lines.next().map(str::to_owned),
            other_addresses: lines.filter_map(|line| line.parse().ok()).collect(),
        });
        Ok(Self {
            interface_file,
            configured,
            listen,
            recorded,
        })
    }

    /// The address, if the host has it now.
    pub fn find(&self, waited: Duration) -> Result<IpAddr, ServeError> {
        let mut host = host_addresses()?;
        check_listed(&self.listen, &host)?;
        host.retain(|entry| entry.address.is_none_or(|it| self.listen.includes(it)));
        match (self.configured, &self.recorded) {
            (Some(address), _) => check_configured(address, &host),
            (None, Some(recorded)) => recorded
                .choose(&host, waited)
                .ok_or_else(|| ServeError::Service(recorded.missing(&host))),
            (None, None) => only_global_address(&host),
        }
    }

    /// The address. A member waits for it, however long that takes.
    pub async fn wait(&self) -> Result<IpAddr, ServeError> {
        let start = Instant::now();
        let mut next_warning = start;
        loop {
            let error = match self.find(start.elapsed()) {
                Err(error) if self.recorded.is_some() => error,
                found => return found,
            };
            if Instant::now() >= next_warning {
                tracing::warn!("{error}");
                notify(&format!("STATUS={error}"));
                next_warning += WARN_EVERY;
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Saves which NIC has the address, for the next start.
    pub fn record(&self, address: IpAddr) -> Result<(), ServeError> {
        if let Some(recorded) = self
            .recorded
            .as_ref()
            .filter(|recorded| recorded.address != address)
        {
            tracing::warn!(old = %recorded.address, new = %address, "this host was renumbered, so the node has moved");
        }
        let host = host_addresses()?;
        let Some(own) = host.iter().find(|entry| entry.address == Some(address)) else {
            return Ok(());
        };
        let mut lines = vec![own.interface.clone()];
        let others = host.iter().filter_map(HostAddress::global);
        lines.extend(
            others
                .filter(|other| *other != address)
                .map(|other| other.to_string()),
        );
        write_file(&self.interface_file, lines.join("\n").as_bytes(), 0o600)
    }
}

/// Refuses a list with an address that this host does not have. Otherwise a mistyped one would go unnoticed.
fn check_listed(listen: &ListenAddresses, host: &[HostAddress]) -> Result<(), ServeError> {
    let mut addresses = listen.listed().into_iter().flatten();
    match addresses.find(|it| !crate::ethernet::is_own_address(**it)) {
        None => Ok(()),
        Some(address) => Err(ServeError::Service(format!(
            "this host does not have the address {address} of --listen (it has {}); give it this address, or remove it \
             from --listen (MUSTER_LISTEN), where a virtual IP is not needed",
            listed(host)
        ))),
    }
}

/// Refuses an address that this host does not have, before the node tells it to the cluster.
fn check_configured(address: IpAddr, host: &[HostAddress]) -> Result<IpAddr, ServeError> {
    if crate::ethernet::is_own_address(address) {
        return Ok(address);
    }
    Err(ServeError::Service(format!(
        "this host does not have the address {address} of --advertise (it has {}); give it this address again, or set \
         --advertise (MUSTER_ADVERTISE) to its new one",
        listed(host)
    )))
}

/// The address of this host that others can reach, if it has just one. IPv6 counts only on a host without IPv4, and the
/// bridge of a hypervisor or a container engine only on a host without another IPv4 address.
fn only_global_address(host: &[HostAddress]) -> Result<IpAddr, ServeError> {
    let has_real_ipv4 = host.iter().any(|entry| {
        !entry.is_virtual() && entry.global().is_some_and(|address| address.is_ipv4())
    });
    let (ipv4, ipv6): (Vec<IpAddr>, Vec<IpAddr>) = host
        .iter()
        .filter(|entry| !(has_real_ipv4 && entry.is_virtual()))
        .filter_map(HostAddress::global)
        .partition(IpAddr::is_ipv4);
    let candidates = if ipv4.is_empty() { ipv6 } else { ipv4 };
    match candidates[..] {
        [address] => Ok(address),
        // It may come in a moment.
        [] => Err(ServeError::Service(
            "this host has no address that others can reach; set --advertise IP".to_owned(),
        )),
        _ => Err(ServeError::Usage(format!(
            "this host has several addresses ({}); set --advertise IP to the one that other nodes and machines can reach",
            listed(host)
        ))),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    /// Reads `eth0=10.0.0.1/24 eth1`. Of IPv6 addresses, those in 2001:db8::/32 are stable.
    fn host(text: &str) -> Vec<HostAddress> {
        let entry = |word: &str| {
            let (interface, network) = word.split_once('=').unwrap_or((word, ""));
            HostAddress {
                interface: interface.to_owned(),
                address: network.split('/').next().unwrap().parse().ok(),
                is_single: network.ends_with("/32"),
                is_stable6: network.starts_with("2001:db8:"),
            }
        };
        text.split(' ').map(entry).collect()
    }

    #[test]
    fn a_new_node_takes_an_ipv6_address_only_on_a_host_without_ipv4() {
        for (has, expected) in [
            (
                "lo=127.0.0.1/8 eth0=fe80::1/64 eth0=2001:db8::1/64",
                Some("2001:db8::1"),
            ),
            (
                "eth0=169.254.1.1/16 eth0=2001:db8::1/64",
                Some("2001:db8::1"),
            ),
            ("eth0=10.0.0.1/24 eth0=2001:db8::1/64", Some("10.0.0.1")),
            (
                "eth0=10.0.0.1/24 eth1=10.1.0.1/24 eth0=2001:db8::1/64",
                None,
            ),
            ("eth0=2001:db8::1/64 eth1=2001:db8:1::1/64", None),
            ("eth0=fe80::1/64", None),
            (
                "eth0=10.0.0.1/24 virbr0=192.168.122.1/24 docker0=172.17.0.1/16",
                Some("10.0.0.1"),
            ),
            (
                "eth0=2001:db8::1/64 virbr0=192.168.122.1/24",
                Some("192.168.122.1"),
            ),
        ] {
            let found = only_global_address(&host(has)).ok();
            assert_eq!(
                found,
                expected.map(|address| address.parse().unwrap()),
                "{has}"
            );
        }
    }

    #[test]
    fn a_member_keeps_its_address_unless_its_host_was_renumbered() {
        let (own, new) = (Some("10.0.0.1"), Some("10.9.0.1"));
        // What the host has, and what the node takes at once and after a long wait.
        for (has, at_once, later) in [
            ("eth0=10.0.0.1/24 eth0=10.0.0.10/32", own, own),
            ("docker0=172.17.0.1/16 eth0=10.0.0.1/24", own, own),
            ("eth0 bond0=10.0.0.1/24", own, own),
            ("eth0", None, None),
            ("eth0=10.0.0.10/32", None, None),
            ("eth0=169.254.1.1/16", None, None),
            ("eth0 eth1=192.168.0.1/24", None, None),
            ("docker0=172.17.0.1/16", None, None),
            ("eth0=10.9.0.1/24 eth0=10.9.0.2/24", None, None),
            ("eth0=10.9.0.1/24 docker0=172.17.0.1/16", None, new),
            ("eth0=10.5.0.1/24", None, None),
            ("eth0=2001:db8::1/64", None, None),
            ("eth0=10.9.0.1/24 eth0=2001:db8::1/64", None, new),
            ("ens3=10.9.0.1/24 docker0=172.17.0.1/16", None, new),
        ] {
            let recorded = Recorded {
                address: "10.0.0.1".parse().unwrap(),
                interface: Some("eth0".to_owned()),
                other_addresses: vec!["10.5.0.1".parse().unwrap()],
            };
            let chosen =
                [Duration::ZERO, ADDRESS_WAIT].map(|waited| recorded.choose(&host(has), waited));
            let expected =
                [at_once, later].map(|address| address.map(|address| address.parse().unwrap()));
            assert_eq!(chosen, expected, "{has}");
        }
    }
}
