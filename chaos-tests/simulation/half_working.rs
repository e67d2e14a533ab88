//! Faults after which a node still sends its status, but does not replicate.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::liveness::{self, LONG_FAULT};
use crate::world::World;

/// For the peers of a node to hear that it has more than its copy.
const NOTICE: Duration = Duration::from_secs(3);
/// For the messages of a killed node to arrive, and for the others to elect a leader.
const SETTLE: Duration = Duration::from_millis(1500);
/// For a node that was rolled back to catch up, once the network is whole.
const RECOVERY: Duration = Duration::from_secs(15);

/// The leader in half of the cases.
fn victim(world: &World) -> Option<u64> {
    let leader = world.leader().filter(|_| world.chance.once_in(2));
    leader.or_else(|| world.chance.pick(&world.alive()))
}

/// A switch port drops large packets, and the node behind it gets a large write.
pub async fn small_mtu(world: &Arc<World>) {
    let Some(node) = victim(world) else {
        return;
    };
    world.oracle.note(format!("node {node} gets a small MTU"));
    world.net.narrow(node);
    if let Some(life) = world.life(node) {
        let write = life
            .cluster
            .own_proposal(liveness::put_canary("x".repeat(2000)));
        // Whether it is committed depends on who leads.
        let _ = timeout(Duration::from_millis(100), life.cluster.propose(write)).await;
    }
    sleep(world.site.stretch(LONG_FAULT)).await;
    world.net.heal();
}

/// A firewall drops all connections to the peer port of a node.
pub async fn block_port(world: &Arc<World>) {
    let Some(node) = victim(world) else {
        return;
    };
    world
        .oracle
        .note(format!("the port of node {node} is blocked"));
    world.net.block_port(node);
    sleep(world.site.stretch(LONG_FAULT)).await;
    world.net.heal();
}

/// A node comes back with an older copy of its disk.
///
/// If it is a follower, it is at worst needed for each commit in between, and afterwards reaches only the nodes that
/// lack these entries. With its vote, they would elect a leader that lacks them.
pub async fn roll_back(world: &Arc<World>) {
    let (Some(leader), Some(node)) = (world.leader(), world.chance.pick(&world.alive())) else {
        return;
    };
    let Some(image) = world.copy(node).filter(|_| world.all_vote()) else {
        return;
    };
    let mut others: Vec<u64> = world
        .all()
        .into_iter()
        .filter(|other| ![leader, node].contains(other))
        .collect();
    let is_worst = node != leader && !world.chance.once_in(3);
    // Together with the leader and the node, these are just a majority.
    let mut informed: Vec<u64> = others
        .drain(..(world.all().len() / 2).saturating_sub(1))
        .collect();
    informed.push(leader);
    if is_worst {
        world.net.cut(&[leader], &others);
        world.net.cut(&others, &[leader]);
    }
    sleep(world.chance.millis(200..2000)).await;
    let knows_more = |peer: &u64| {
        let remembered = world
            .life(*peer)
            .map(|life| life.cluster.parts().rollback.durable_on_peers());
        let durable = remembered.and_then(|remembered| remembered.get(&node).copied());
        durable.is_some_and(|durable| durable.index > image.disk.last_index())
    };
    // A rollback that no peer can know of may cost writes.
    if !world
        .wait(world.site.stretch(NOTICE), |_| {
            others.iter().all(knows_more)
        })
        .await
    {
        return world.net.heal();
    }
    world.kill(node, true);
    if is_worst {
        others.push(node);
        world.net.cut(&informed, &others);
        world.net.cut(&others, &informed);
    }
    sleep(world.site.stretch(SETTLE)).await;
    world.roll_back(node, image);
    world.start_all().await;
    sleep(world.chance.millis(1000..3000)).await;
    world.net.heal();
    // The next fault could take a second copy of the lost entries.
    let is_healthy = |world: &World| {
        world
            .life(node)
            .is_some_and(|life| life.cluster.health().is_healthy())
    };
    if !world.wait(world.site.stretch(RECOVERY), is_healthy).await {
        world
            .oracle
            .violated(format!("node {node} does not recover from its rollback"));
    }
}
