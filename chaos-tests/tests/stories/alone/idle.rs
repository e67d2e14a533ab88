//! A dead follower costs the leader next to nothing.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::{LabMember, LabNode};
use muster_chaos::lab::wait_until;

use crate::{TIMEOUT, with_logs};

/// The time over which rates are measured.
const WINDOW: Duration = Duration::from_secs(10);

/// How often a node connects to others in [`WINDOW`], and how much processor time it takes.
fn in_one_window(node: &LabNode) -> Result<(u64, Duration)> {
    let (connects, worked) = (node.connects()?, node.processor_time()?);
    std::thread::sleep(WINDOW);
    Ok((
        node.connects()? - connects,
        node.processor_time()?.saturating_sub(worked),
    ))
}

#[test]
#[ignore = "needs the lab"]
fn an_idle_leader_with_a_dead_follower_rests() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let leader = cluster.wait_leader(TIMEOUT)?;
        let follower = (leader + 1) % 3;
        let (node, dead) = (cluster.node(leader), cluster.node(follower).name());
        let (_, usual) = in_one_window(node)?;
        cluster.node(follower).kill()?;
        wait_until("the death to be noticed", TIMEOUT, || {
            let status = node.quick_status()?;
            let gone = |member: &LabMember| member.name == dead && !member.live;
            Ok(status.nodes.iter().any(gone).then_some(()))
        })?;

        let (connects, worked) = in_one_window(node)?;
        println!(
            "in {WINDOW:?}: {connects} connects, {worked:?} of processor time, {usual:?} before"
        );
        ensure!(
            cluster.leader()? == leader,
            "another node leads: this one had nothing to do"
        );
        let seconds = WINDOW.as_secs();
        ensure!(
            connects < 5 * seconds,
            "{connects} connects in {seconds} s: it dials the dead"
        );
        ensure!(
            worked < usual.mul_f64(1.5),
            "{worked:?} in {seconds} s, but {usual:?} while all were live: the dead follower makes work"
        );
        // This finds a loop without a pause. A debug build takes about half of it on a slow host.
        ensure!(
            worked < WINDOW.mul_f64(0.1),
            "{worked:?} in {seconds} s: it is not idle"
        );
        cluster.node(follower).start()?;
        cluster.wait_settled(TIMEOUT).context("after its return")
    })
}
