//! The leader is told to stop: another leads before it is gone, and no write fails meanwhile.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Instant;

use anyhow::{Result, anyhow, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::wait_until;
use nix::sys::signal::Signal;

use crate::{TIMEOUT, with_logs};

/// Writes on either side of a hand-over, so that one could fail.
const WRITES: usize = 3;

#[test]
#[ignore = "needs the lab"]
fn a_leader_that_is_stopped_hands_over() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        for round in 0..3 {
            hand_over(&cluster, round)?;
        }
        invariant::same_everywhere(&cluster)
    })
}

fn hand_over(cluster: &LabCluster, round: usize) -> Result<()> {
    let leader = cluster.wait_leader(TIMEOUT)?;
    let writer = (leader + 1) % 3;
    let (stop, written) = (AtomicBool::new(false), AtomicUsize::new(0));
    std::thread::scope(|scope| {
        let writes = scope.spawn(|| write(cluster, writer, round, &stop, &written));
        let some_more = || {
            let before = written.load(Ordering::Relaxed);
            wait_until("a few writes", TIMEOUT, || {
                ensure!(!writes.is_finished(), "the writer has ended");
                let made = written.load(Ordering::Relaxed) - before;
                Ok((made >= WRITES).then_some(()))
            })
        };
        let handed_over = some_more()
            .and_then(|()| watch(cluster, leader))
            .and_then(|()| some_more());
        stop.store(true, Ordering::Relaxed);
        let ended = writes.join().map_err(|_| anyhow!("the writer broke"))?;
        ended.and(handed_over)
    })?;
    println!("{written:?} writes, none failed");
    cluster.node(leader).start()?;
    cluster.wait_settled(TIMEOUT)
}

/// Stops a leader and waits until it is gone. Another leads at that moment: an election without
/// its help would only have begun.
fn watch(cluster: &LabCluster, leader: usize) -> Result<()> {
    let node = cluster.node(leader);
    let others = [(leader + 1) % 3, (leader + 2) % 3].map(|other| cluster.node(other));
    node.signal(Signal::SIGTERM)?;
    let began = Instant::now();
    wait_until("the leader to end", TIMEOUT, || {
        Ok((!node.is_running()).then_some(()))
    })?;
    let took = began.elapsed();
    let has_successor = |other: &LabNode| -> Result<bool> {
        let status = other.quick_status()?;
        Ok(status
            .leader_name()
            .is_some_and(|leader| leader != node.name()))
    };
    // The successor knows at once. The third node learns it from the successor's first message.
    let [one, other] = others;
    ensure!(
        has_successor(one)? || has_successor(other)?,
        "nobody took over"
    );
    wait_until("both to know the new leader", TIMEOUT, || {
        Ok((has_successor(one)? && has_successor(other)?).then_some(()))
    })?;
    let status = node.stop(TIMEOUT)?;
    ensure!(status.success(), "it ended with {status}");
    println!("{} was gone after {took:?}", node.name());
    Ok(())
}

/// Creates one profile after another on a node that stays, each of which has to succeed.
fn write(
    cluster: &LabCluster,
    node: usize,
    round: usize,
    stop: &AtomicBool,
    written: &AtomicUsize,
) -> Result<()> {
    while !stop.load(Ordering::Relaxed) {
        let number = written.load(Ordering::Relaxed);
        let name = format!("name: hand-over-{round}-{number}\n");
        let create = ["profiles", "create", "-f", "-"];
        cluster.node(node).cli_with(&create, &name)?.ok()?;
        written.fetch_add(1, Ordering::Relaxed);
    }
    Ok(())
}
