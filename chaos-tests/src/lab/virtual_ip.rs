//! The virtual IP of the lab.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use anyhow::{Result, bail};

use super::cluster::LabCluster;
use super::wait_until;

/// It is in the nodes' network, and in no pool of the lab.
pub const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 10);

const TIMEOUT: Duration = Duration::from_secs(60);

/// Sets it, and returns the node that takes it.
pub fn set(cluster: &LabCluster) -> Result<usize> {
    cluster.apply(&format!(
        "kind: settings\nname: cluster\nservice_addresses: [{ADDRESS}/24]\n"
    ))?;
    holder(cluster)
}

/// The nodes whose hosts have it, whether they run or not.
pub fn hosts(cluster: &LabCluster) -> Result<Vec<usize>> {
    hosts_with(cluster, ADDRESS.into())
}

/// The nodes whose hosts have an address.
pub fn hosts_with(cluster: &LabCluster, address: IpAddr) -> Result<Vec<usize>> {
    let (mut hosts, address) = (Vec::new(), address.to_string());
    for (index, node) in cluster.nodes().iter().enumerate() {
        if !node
            .host()
            .run("ip", &["address", "show", "to", &address])?
            .is_empty()
        {
            hosts.push(index);
        }
    }
    Ok(hosts)
}

/// Waits until exactly one host has it.
pub fn holder(cluster: &LabCluster) -> Result<usize> {
    holder_of(cluster, ADDRESS.into())
}

/// Waits until exactly one host has an address.
pub fn holder_of(cluster: &LabCluster, address: IpAddr) -> Result<usize> {
    wait_until(
        "one node to hold the service address",
        TIMEOUT,
        || match hosts_with(cluster, address)?.as_slice() {
            [holder] => Ok(Some(*holder)),
            hosts => bail!("the hosts {hosts:?} have it"),
        },
    )
}
