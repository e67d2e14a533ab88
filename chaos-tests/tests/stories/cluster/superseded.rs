//! After `node recover`, the old nodes get power again.

use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::{LabCluster, PEER_PORT};
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::{content, run, wait_until};

use crate::{TIMEOUT, with_logs};

const STOPPED: &str = "node `n3` was recovered as cluster";

fn recover(node: &LabNode) -> Result<()> {
    node.cli(&["node", "recover", "--i-know-writes-may-be-lost"])?
        .ok()?;
    node.start()?;
    node.wait_serving(TIMEOUT)
}

fn start_all(nodes: &[LabNode]) -> Result<()> {
    nodes.iter().try_for_each(LabNode::start)?;
    nodes.iter().try_for_each(|node| node.wait_serving(TIMEOUT))
}

#[test]
#[ignore = "needs the lab"]
fn old_nodes_stop_once_the_recovered_one_has_resumed() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        cluster.wait_settled(TIMEOUT)?;
        let (old, survivor) = (&cluster.nodes()[..2], cluster.node(2));
        for node in cluster.nodes() {
            node.kill()?;
        }
        recover(survivor)?;
        start_all(old)?;
        cluster.apply("kind: profile\nname: only-in-the-old-cluster\n")?;

        survivor.cli(&["cluster", "resume"])?.ok()?;
        for node in old {
            wait_until("an old node to stop", TIMEOUT, || {
                Ok(node
                    .cli(&["--timeout", "1s", "profiles", "list"])?
                    .stderr
                    .contains(STOPPED)
                    .then_some(()))
            })?;
        }
        survivor.kill()?;
        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        let offer = port.first(
            &LabDhcpClient::numbered(1, 1).discover(),
            Duration::from_secs(2),
        )?;
        ensure!(offer.is_none(), "an old node offers an address");

        for node in old {
            node.kill()?;
            node.start()?;
            ensure!(node.wait_end(TIMEOUT)? == Some(1) && node.log_tail(1).contains(STOPPED));
            node.cli(&["node", "reinstate"])?.ok()?;
        }
        start_all(&cluster.nodes()[2..])?;
        start_all(old)?;
        old[0]
            .cli(&["profiles", "get", "only-in-the-old-cluster"])?
            .ok()
            .map(drop)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_drill_on_a_copy_stops_nothing() -> Result<()> {
    let mut cluster = LabCluster::found(3)?;
    let copy = cluster.prepare_joiner()?;
    with_logs(&cluster, || {
        let (member, copy) = (cluster.node(2), cluster.node(copy));
        member.stop(TIMEOUT)?;
        run(Command::new("cp")
            .arg("-aT")
            .args([member.data_dir(), copy.data_dir()]))?;
        recover(copy)?;
        copy.cli(&["cluster", "resume"])?.ok()?;
        let others = &cluster.nodes()[..2];
        for node in others {
            node.kill()?;
        }
        start_all(others)?;
        cluster.apply(content::SUBNET)?;

        // The member is back, but the first node finds the copy at its address.
        member.start()?;
        member.wait_serving(TIMEOUT)?;
        let misled = &others[0];
        let rule = format!(
            "table ip drill {{ chain out {{ type nat hook output priority -100; ip daddr {} tcp dport {PEER_PORT} dnat to {}; }}; }}",
            member.address(),
            copy.address()
        );
        misled.host().run("nft", &[&rule])?;
        misled.kill()?;
        misled.start()?;
        wait_until("a whole round of requests for the proof", TIMEOUT, || {
            Ok((misled.log().matches("a node of another cluster").count() >= 2).then_some(()))
        })?;
        ensure!(
            others[0]
                .cli(&["node", "reinstate"])?
                .stderr
                .contains("has not stopped")
        );
        Ok(())
    })
}
