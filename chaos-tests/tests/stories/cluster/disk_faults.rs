//! The leader's disk becomes read-only or fails: it drops out and says why, the others go on and show it, and after a
//! repair it catches up. A hanging or full disk holds up no other node for long, and its node recovers with the disk.

use std::fs::{self, File};

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::clients::writers::{self, Acknowledged};
use muster_chaos::faults::disk::LoopDisk;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::{LabMember, LabNode};
use muster_chaos::lab::{Lab, content, wait_until};
use serde_json::Value;

use crate::{TIMEOUT, with_logs};

const SIZE: u64 = 192 << 20;
/// The node whose disk fails.
const VICTIM: usize = 2;
/// Acknowledged before the fault, and once more after it.
const LEASES: usize = 100;
const OBJECTS: usize = 2;

#[test]
#[ignore = "needs the lab"]
fn a_disk_that_becomes_read_only() -> Result<()> {
    story(LoopDisk::become_read_only)
}

#[test]
#[ignore = "needs the lab"]
fn a_disk_that_fails() -> Result<()> {
    story(LoopDisk::fail)
}

#[test]
#[ignore = "needs the lab"]
fn a_follower_whose_disk_hangs() -> Result<()> {
    hanging(0)
}

#[test]
#[ignore = "needs the lab"]
fn a_leader_whose_disk_hangs() -> Result<()> {
    hanging(VICTIM)
}

#[test]
#[ignore = "needs the lab"]
fn leadership_is_not_handed_to_a_node_that_lacks_the_last_write() -> Result<()> {
    let (disk, cluster) = site(SIZE)?;
    with_logs(&cluster, || {
        cluster.transfer(0)?;
        let leader = cluster.node(0);
        let leader_changes = || leader.metric("muster_raft_leader_changes_total");
        let changes_before = leader_changes()?;

        // The last write is the audit entry of this request.
        let hanging = disk.hang()?;
        let transfer = leader.cli(&["cluster", "transfer", cluster.node(VICTIM).name()])?;
        ensure!(
            transfer.stderr.contains("that node is"),
            "it is not refused: {transfer:?}"
        );
        ensure!(leader_changes()? == changes_before, "there was an election");

        drop(hanging);
        cluster.wait_settled(TIMEOUT)
    })
}

/// Three nodes, the victim on a disk of its own.
fn site(size: u64) -> Result<(LoopDisk, LabCluster)> {
    let lab = Lab::new()?;
    let disk = LoopDisk::of_size(&lab, "n3", size)?;
    let cluster = LabCluster::found_in(lab, 3)?;
    cluster.apply(content::WIDE_SUBNET)?;
    Ok((disk, cluster))
}

/// All nodes are back, and have all that was acknowledged.
fn all_is_well(cluster: &LabCluster, acknowledged: &Acknowledged) -> Result<()> {
    cluster.wait_settled(TIMEOUT)?;
    acknowledged.find_everywhere(cluster)?;
    invariant::same_everywhere(cluster)?;
    println!("{acknowledged}, all found");
    Ok(())
}

fn hanging(leader: usize) -> Result<()> {
    let (disk, cluster) = site(SIZE)?;
    with_logs(&cluster, || {
        cluster.transfer(leader)?;
        let (acknowledged, ()) = writers::during(&cluster, 0, |load| {
            load.wait(LEASES, OBJECTS, TIMEOUT)?;
            let _hanging = disk.hang()?;
            load.wait(3 * LEASES, 3 * OBJECTS, TIMEOUT)?;
            wait_shown(&cluster, "check the disk")?;
            let leads = cluster.node(0).status()?.leader_name().map(str::to_owned);
            let kept = leads.as_deref() == Some(cluster.node(leader).name());
            ensure!(kept == (leader != VICTIM), "{leads:?} leads");
            Ok(())
        })?;
        all_is_well(&cluster, &acknowledged)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_disk_that_is_full() -> Result<()> {
    let (disk, cluster) = site(2 * SIZE)?;
    with_logs(&cluster, || {
        let victim = cluster.node(VICTIM);
        cluster.transfer(VICTIM)?;

        let (acknowledged, ()) = writers::during(&cluster, 0, |load| {
            load.wait(LEASES, OBJECTS, TIMEOUT)?;
            let filled = disk.fill()?;
            wait_shown(&cluster, "make room")?;
            load.wait(2 * LEASES, 2 * OBJECTS, TIMEOUT)?;
            drop(filled);
            // Nobody restarts it.
            wait_until("it to go on by itself", TIMEOUT, || {
                Ok(shown_on(cluster.node(0), &cluster)?.live.then_some(()))
            })?;
            load.wait(3 * LEASES, 3 * OBJECTS, TIMEOUT)
        })?;
        cluster.wait_settled(TIMEOUT)?;
        acknowledged.find_everywhere(&cluster)?;

        let filled = disk.fill()?;
        victim.kill()?;
        victim.start()?;
        let code = victim.wait_end(TIMEOUT)?;
        ensure!(code == Some(1), "the node ends with {code:?}");
        ensure!(victim.log().contains("make room"), "{}", victim.log());
        drop(filled);
        victim.start()?;
        all_is_well(&cluster, &acknowledged)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_log_that_was_cut_while_the_node_was_stopped() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        cluster.apply(content::WIDE_SUBNET)?;
        let node = cluster.node(0);
        node.stop(TIMEOUT)?;
        let check = || node.cli(&["node", "check"]);
        check()?.ok()?;
        let log = node.data_dir().join("log");
        for entry in fs::read_dir(&log)? {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == "log") {
                let file = File::options().write(true).open(&path)?;
                file.set_len(file.metadata()?.len() / 2)?;
            }
        }
        let checked = check()?;
        ensure!(checked.code == 1, "the check ends with {}", checked.code);
        ensure!(
            checked.stderr.contains("join again"),
            "the check says: {}",
            checked.stderr
        );
        node.start()?;
        let code = node.wait_end(TIMEOUT)?;
        ensure!(code == Some(1), "the node ends with {code:?}");
        ensure!(node.log().contains("join again"), "{}", node.log());
        Ok(())
    })
}

/// `inject` breaks the leader's disk under load.
fn story(inject: impl Fn(&LoopDisk) -> Result<()> + Sync) -> Result<()> {
    let (disk, cluster) = site(SIZE)?;
    with_logs(&cluster, || {
        let victim = cluster.node(VICTIM);
        cluster.transfer(VICTIM)?;

        let (acknowledged, ()) = writers::during(&cluster, 0, |load| {
            load.wait(LEASES, OBJECTS, TIMEOUT)?;
            inject(&disk)?;
            wait_shown(&cluster, "check the disk")?;
            load.wait(2 * LEASES, 2 * OBJECTS, TIMEOUT)
        })?;
        ensure!(victim.is_running(), "the node ended");
        ensure!(victim.metric("muster_raft_fault")? > 0.0, "no alarm");
        victim.kill()?;
        cluster.wait_settled(TIMEOUT)?;
        acknowledged.find_everywhere(&cluster)?;

        let _disk = disk.repair()?;
        victim.start()?;
        all_is_well(&cluster, &acknowledged)
    })
}

/// Waits until the others show the victim's fault, with what to do.
fn wait_shown(cluster: &LabCluster, what_to_do: &str) -> Result<()> {
    let name = cluster.node(VICTIM).name();
    wait_until("the fault to be shown", TIMEOUT, || {
        for node in cluster.nodes().iter().filter(|node| node.name() != name) {
            let shown = shown_on(node, cluster)?;
            let fault = shown.rest.get("fault").and_then(Value::as_str);
            let fault = fault.context("no fault is shown")?;
            ensure!(!shown.live, "it is held for live");
            ensure!(fault.contains(what_to_do), "the fault is told as: {fault}");
        }
        Ok(Some(()))
    })
}

/// The victim as another node shows it.
fn shown_on(node: &LabNode, cluster: &LabCluster) -> Result<LabMember> {
    let name = cluster.node(VICTIM).name();
    let nodes = node.status()?.nodes;
    let mut shown = nodes.into_iter().filter(|member| member.name == name);
    shown.next().context("it is no member")
}
