//! The data directories of nodes are put back to earlier copies, as the rollback of a VM does it.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::{run, wait_until};
use nix::sys::signal::Signal;

use super::operator::{wait_all_healthy, wait_finding, wait_health, write_profile};
use crate::{TIMEOUT, with_logs};

/// The profiles that are written after the copies were made.
const NEWER: [&str; 5] = ["newer-1", "newer-2", "newer-3", "newer-4", "newer-5"];

#[test]
#[ignore = "needs the lab"]
fn a_follower_that_was_rolled_back_catches_up_by_itself() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let follower = cluster.node(2);
        copy_and_write(&cluster, &[follower])?;
        roll_back(follower)?;
        follower.start()?;
        wait_all_healthy(&cluster)?;
        ensure!(follower.metric("muster_raft_rollbacks_total")? > 0.5);
        ensure!(cluster.leader()? == 0, "the leader has changed");

        // It counts again: the cluster writes with it and one other node.
        cluster.cli(&["cluster", "drain", "n2"])?.ok()?;
        cluster.node(1).stop(TIMEOUT)?;
        write_profile(follower, "afterwards", 10)?;
        has_the_newer_writes(follower)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_node_that_was_rolled_back_makes_no_quorum() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let (leader, absent, follower) = (cluster.node(0), cluster.node(1), cluster.node(2));
        copy_and_write(&cluster, &[follower])?;
        absent.kill()?;
        roll_back(follower)?;
        follower.start()?;
        wait_health(leader, follower, "rolled_back")?;
        let create = ["--timeout", "3s", "profiles", "create", "-f", "-"];
        let refused = leader.cli_with(&create, "name: too-early")?;
        ensure!(refused.code == 5, "{refused:?}");

        absent.start()?;
        wait_all_healthy(&cluster)?;
        has_the_newer_writes(follower)?;
        invariant::same_everywhere(&cluster)
    })
}

#[test]
#[ignore = "needs the lab"]
fn two_nodes_that_were_rolled_back_get_the_writes_from_the_third() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let both = [cluster.node(1), cluster.node(2)];
        copy_and_write(&cluster, &both)?;
        both.into_iter().try_for_each(roll_back)?;
        both.into_iter().try_for_each(LabNode::start)?;
        wait_all_healthy(&cluster)?;
        cluster.nodes().iter().try_for_each(has_the_newer_writes)?;
        invariant::same_everywhere(&cluster)
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_only_node_with_the_newer_writes_stops_and_keeps_them() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let (intact, both) = (cluster.node(0), [cluster.node(1), cluster.node(2)]);
        copy_and_write(&cluster, &both)?;
        intact.kill()?;
        both.into_iter().try_for_each(roll_back)?;
        both.into_iter().try_for_each(LabNode::start)?;
        for number in 0..10 {
            write_profile(both[0], &format!("other-history-{number}"), 10)?;
        }
        intact.start()?;
        wait_health(both[0], intact, "fault")?;
        wait_finding(both[0], "fault", "do not delete")?;
        ensure!(!intact.log().contains("empty"), "it is told to empty");

        // The operator follows the docs, and decides for the writes of this node.
        for node in cluster.nodes() {
            node.stop(TIMEOUT)?;
        }
        intact
            .cli(&["node", "recover", "--i-know-writes-may-be-lost"])?
            .ok()?;
        intact.start()?;
        intact.wait_serving(TIMEOUT)?;
        has_the_newer_writes(intact)
    })
}

fn copy_of(node: &LabNode) -> PathBuf {
    node.data_dir().with_extension("copy")
}

/// Copies the directories of these nodes while the first node leads, and then writes to all nodes.
fn copy_and_write(cluster: &LabCluster, copied: &[&LabNode]) -> Result<()> {
    cluster.transfer(0)?;
    cluster.wait_settled(TIMEOUT)?;
    for node in copied {
        node.freeze()?;
        run(Command::new("cp")
            .arg("-a")
            .arg(node.data_dir())
            .arg(copy_of(node)))?;
        node.signal(Signal::SIGCONT)?;
    }
    cluster.transfer(0)?;
    for name in NEWER {
        write_profile(cluster.node(0), name, 10)?;
    }
    cluster.wait_settled(TIMEOUT)?;
    // Each node has told the others how far it is.
    let written = cluster.node(0).status()?.revision;
    wait_until("all nodes to know of the writes", TIMEOUT, || {
        for node in cluster.nodes() {
            let members = node.quick_status()?.nodes;
            ensure!(
                members
                    .iter()
                    .all(|member| member.revision >= Some(written))
            );
        }
        Ok(Some(()))
    })
}

fn roll_back(node: &LabNode) -> Result<()> {
    node.kill()?;
    fs::remove_dir_all(node.data_dir())?;
    Ok(fs::rename(copy_of(node), node.data_dir())?)
}

fn has_the_newer_writes(node: &LabNode) -> Result<()> {
    for name in NEWER {
        node.cli(&["profiles", "get", name])?.ok()?;
    }
    Ok(())
}
