//! Two checks that run during every fault: while a majority can reach each other, writes resume; and no node calls
//! itself healthy for long while a write through it does not arrive in its own state.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use muster_raft::HealthState;
use muster_storage::command::PutMode;
use muster_storage::model::{Object, Profile};
use muster_storage::{Command, Revision, State};
use tokio::time::{sleep, timeout};

use crate::world::{Life, World};

/// Each round has one write through each node, which may take the whole round. A slow site stretches it;
/// `failover` checks the promised times.
const ROUND: Duration = Duration::from_secs(1);
/// So many rounds in a row must not fail.
const ROUNDS_MAX: u32 = 7;
/// A fault that lasts this long fails a check unless the cluster deals with it.
pub const LONG_FAULT: Duration = Duration::from_secs(ROUNDS_MAX as u64 + 2);

/// A write that no client looks at.
pub fn put_canary(value: String) -> Command {
    let profile = Profile {
        name: "canary".to_owned(),
        params: BTreeMap::from([("value".to_owned(), value.into())]),
        ..Profile::default()
    };
    Command::Put {
        object: Object::Profile(profile),
        mode: PutMode::Apply,
    }
}

/// Checks until it is dropped.
pub async fn watch(world: &Arc<World>) {
    // Rounds without a write, and the majority that they had.
    let mut outage = (0, Vec::new());
    let mut rounds_stuck: BTreeMap<u64, u32> = BTreeMap::new();
    let round = world.site.stretch(ROUND);
    loop {
        let nodes = world.alive();
        let revisions_before = Vec::from_iter(nodes.iter().map(|node| revision_of(world, *node)));
        let writes = join_all(
            nodes
                .iter()
                .map(|node| write_through(world.life(*node), round)),
        );
        let (written, ()) = tokio::join!(writes, sleep(round));

        let majority = connected_majority(world);
        if written.contains(&true) || majority.is_empty() || majority != outage.1 {
            outage = (0, majority);
        } else {
            outage.0 += 1;
        }
        if outage.0 >= ROUNDS_MAX {
            world.oracle.violated(format!(
                "no write for {ROUNDS_MAX} rounds, although {:?} reach each other",
                outage.1
            ));
        }

        for ((node, has_written), before) in nodes.into_iter().zip(written).zip(revisions_before) {
            let state = world.life(node).map(|life| life.cluster.health().state);
            check_no_false_alarm(world, node, state);
            // With packet loss, or between two partitions, a write can miss its round although the node commits entries.
            let is_only_slow = world.net.is_lossy_or_cut() && revision_of(world, node) > before;
            let rounds = rounds_stuck.entry(node).or_default();
            *rounds = if state == Some(HealthState::Healthy) && !has_written && !is_only_slow {
                *rounds + 1
            } else {
                0
            };
            if *rounds >= ROUNDS_MAX {
                world.oracle.violated(format!(
                    "node {node} is stuck for {ROUNDS_MAX} rounds, and calls itself healthy"
                ));
            }
        }
    }
}

fn revision_of(world: &World, node: u64) -> Option<Revision> {
    world
        .life(node)
        .map(|life| life.cluster.read(State::revision))
}

/// Whether a write through a node is committed, and applied there, within a round.
pub async fn write_through(life: Option<Life>, round: Duration) -> bool {
    let Some(Life { cluster, dead }) = life else {
        return false;
    };
    let write = async {
        let outcome = cluster
            .propose(cluster.own_proposal(put_canary(String::new())))
            .await
            .ok()?;
        cluster.applied(outcome.revision).await;
        Some(())
    };
    matches!(
        timeout(round, dead.run_until_cancelled(write)).await,
        Ok(Some(Some(())))
    )
}

/// Sound nodes that all reach each other, and are a quorum in the eyes of each of them. Empty if there are none.
fn connected_majority(world: &World) -> Vec<u64> {
    let is_intact = |node: &u64| {
        let life = world.life(*node).filter(|_| world.is_sound(*node));
        life.is_some_and(|life| !life.cluster.parts().node.abstentions().rolled_back)
    };
    let intact: Vec<u64> = world.alive().into_iter().filter(is_intact).collect();
    for first in &intact {
        let mut group = vec![*first];
        for node in &intact {
            if node != first
                && group
                    .iter()
                    .all(|member| world.net.connects(*member, *node))
            {
                group.push(*node);
            }
        }
        let is_quorum_for = |node: &u64| {
            let view = world
                .life(*node)
                .map(|life| life.cluster.parts().node.view());
            view.is_some_and(|view| view.is_quorum(|voter| group.contains(&voter)))
        };
        if group.iter().all(is_quorum_for) {
            return group;
        }
    }
    Vec::new()
}

/// A power cut is no rollback, and no fault of the simulation makes two histories.
fn check_no_false_alarm(world: &World, node: u64, state: Option<HealthState>) {
    if state == Some(HealthState::RolledBack) && !world.was_rolled_back(node) {
        world.oracle.violated(format!(
            "node {node} takes itself for rolled back, but is not"
        ));
    }
    if let Some(why) = world.life(node).and_then(|life| life.cluster.diverged()) {
        world.oracle.violated(format!(
            "node {node} has taken itself out of service: {why}"
        ));
    }
}
