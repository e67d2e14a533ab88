//! Most or all nodes get new addresses at the same time.

use std::net::Ipv4Addr;

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::{LabCluster, PEER_PORT};
use muster_chaos::lab::wait_until;

use super::operator::{wait_all_healthy, wait_finding, write_profile};
use crate::{TIMEOUT, with_logs};

#[test]
#[ignore = "needs the lab"]
fn two_nodes_with_new_addresses_find_each_other() -> Result<()> {
    let mut cluster = LabCluster::found(3)?;
    move_nodes(&mut cluster, &[0, 1])?;
    with_logs(&cluster, || works_at_the_new_addresses(&cluster))
}

#[test]
#[ignore = "needs the lab"]
fn three_nodes_with_new_addresses_find_each_other_with_join() -> Result<()> {
    let mut cluster = LabCluster::found(3)?;
    move_nodes(&mut cluster, &[0, 1, 2])?;
    with_logs(&cluster, || {
        wait_finding(cluster.node(1), "quorum", "--join")?;
        let seed = format!("{}:{PEER_PORT}", cluster.node(0).address());
        for node in [cluster.node(1), cluster.node(2)] {
            node.stop(TIMEOUT)?;
            node.start_with(&["--join", &seed])?;
        }
        works_at_the_new_addresses(&cluster)
    })
}

fn move_nodes(cluster: &mut LabCluster, moved: &[u8]) -> Result<()> {
    for number in moved {
        let node = cluster.node_mut(usize::from(*number));
        node.stop(TIMEOUT)?;
        node.renumber(Ipv4Addr::new(10, 77, 0, 31 + number))?;
    }
    moved
        .iter()
        .try_for_each(|number| cluster.node(usize::from(*number)).start())
}

fn works_at_the_new_addresses(cluster: &LabCluster) -> Result<()> {
    wait_all_healthy(cluster)?;
    for node in cluster.nodes() {
        write_profile(node, node.name(), 10)?;
        wait_until("the member record to have the address", TIMEOUT, || {
            let members = cluster.node(2).status()?.nodes;
            let address = node.address().to_string();
            let mut addresses = members.iter().map(|member| member.address.to_string());
            ensure!(
                addresses.any(|known| known.contains(&address)),
                "{members:?}"
            );
            Ok(Some(()))
        })?;
    }
    invariant::same_everywhere(cluster)
}
