//! IPv6 in the lab. A host that has the IPv4 address `10.77.0.N`, or would have it, has the IPv6 address `2001:db8:77::N`.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use anyhow::Result;

use super::cluster::LabCluster;
use super::{LabHost, virtual_ip, wait_until};

/// The prefix of the lab's link.
pub const NETWORK: &str = "2001:db8:77::/64";

/// A virtual IP on that link.
pub const VIRTUAL_IP: Ipv6Addr = twin_of(virtual_ip::ADDRESS);

/// The lab's link. Its switch sends no router advertisements, so the nodes do.
pub const SUBNET: &str = "\
kind: subnet6
name: lab
cidr: 2001:db8:77::/64
router_advertisement: true
";

const TIMEOUT: Duration = Duration::from_secs(60);

/// The protocols that the hosts of a lab have addresses of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Families {
    /// IPv4, and IPv6 only link-local.
    Ipv4,
    /// No IPv4.
    Ipv6,
    /// Both. Nodes advertise their IPv4 addresses.
    Both,
}

/// The IPv6 address that is written with the same last number.
pub const fn twin_of(address: Ipv4Addr) -> Ipv6Addr {
    let last = address.octets()[3] as u16;
    let digits = last / 100 * 0x100 + last / 10 % 10 * 0x10 + last % 10;
    Ipv6Addr::new(0x2001, 0xdb8, 0x77, 0, 0, 0, 0, digits)
}

/// Applies [`SUBNET`] with further lines and objects, and waits until all nodes serve DHCPv6.
pub fn serve(cluster: &LabCluster, more: &str) -> Result<()> {
    cluster.apply(&format!("{SUBNET}{more}"))?;
    for node in cluster.running() {
        wait_until("a node to serve DHCPv6", TIMEOUT, || {
            Ok(node
                .log()
                .contains("serving DHCPv6 on this interface")
                .then_some(()))
        })?;
    }
    Ok(())
}

/// Waits until exactly one host has [`VIRTUAL_IP`], and returns the index of its node.
pub fn holder(cluster: &LabCluster) -> Result<usize> {
    virtual_ip::holder_of(cluster, VIRTUAL_IP.into())
}

/// Waits until an interface can send from its link-local address.
pub fn wait_link_local(host: &LabHost, interface: &str) -> Result<()> {
    wait_until("a link-local address", TIMEOUT, || {
        let usable = host.run(
            "ip",
            &[
                "-6",
                "address",
                "show",
                "dev",
                interface,
                "scope",
                "link",
                "-tentative",
            ],
        )?;
        Ok((!usable.is_empty()).then_some(()))
    })
}
