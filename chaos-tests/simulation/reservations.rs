//! Reservations that change their clients, while nodes without a quorum serve them. The oracle checks invariant 1.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use muster_storage::command::{Bind, PutMode};
use muster_storage::model::{Object, Settings};
use muster_storage::state::LEASE_WITHOUT_QUORUM_SECS;
use muster_storage::{Command, NodeId};
use serde_json::json;
use tokio::time::sleep;

use crate::mutant::Mutant;
use crate::work::{LEASE, dhcp_client};
use crate::world::World;

const ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 100);
/// The clients for which the address is reserved in turn.
const HOSTS: [u64; 3] = [1000, 1001, 1002];
/// Longer than the cluster waits before it unblocks an address.
const UNBLOCKING: Duration = Duration::from_secs(LEASE_WITHOUT_QUORUM_SECS as u64 + 80);

/// Whether a seed has this workload. It takes minutes of virtual time, so few do.
pub fn is_in(seed: u64, mutant: Option<Mutant>) -> bool {
    seed % 8 == 1 && mutant.is_none_or(|mutant| mutant == Mutant::UnblockAlone)
}

fn put(object: Object) -> Command {
    Command::Put {
        object,
        mode: PutMode::Apply,
    }
}

fn setting(is_on: bool) -> Command {
    put(Object::Settings(Box::new(Settings {
        reservations_without_quorum: is_on,
        ..Settings::default()
    })))
}

fn reserve_for(host: u64) -> Command {
    let reservation = json!({"address": ADDRESS, "mac": dhcp_client(host).mac});
    put(Object::Reservation(
        serde_json::from_value(reservation).expect("a reservation"),
    ))
}

/// What the site has at the start.
pub fn site() -> [Command; 2] {
    [setting(true), reserve_for(HOSTS[0])]
}

/// The clients keep asking any node for the address.
pub fn start_clients(world: &Arc<World>) {
    for host in HOSTS {
        let world = Arc::clone(world);
        tokio::spawn(async move {
            loop {
                sleep(world.chance.millis(500..3000)).await;
                let asked = world.oracle.now();
                if let Some(secs) = ask(&world, host).await {
                    world.oracle.believes(
                        host as usize,
                        ADDRESS,
                        asked + Duration::from_secs(secs.into()),
                    );
                }
            }
        });
    }
}

/// The lease time, if the client gets the address.
async fn ask(world: &World, host: u64) -> Option<u32> {
    let life = world.any_life().filter(|life| !life.cluster.is_witness())?;
    let (cluster, client) = (&life.cluster, dhcp_client(host));
    if cluster.may_serve_reservations_alone() {
        let secs = cluster.read(|state| state.lease_without_quorum(&client, ADDRESS))?;
        world.oracle.count("leases without a quorum", 1);
        return Some(secs);
    }
    let bind = Bind {
        client,
        address: ADDRESS,
        node: cluster.node_id(),
        sent: None,
    };
    let binding = cluster.propose(cluster.own_proposal(Command::Bind(Box::new(bind))));
    life.dead
        .run_until_cancelled(binding)
        .await?
        .ok()?
        .result
        .ok()
        .map(|_| LEASE)
}

/// A node loses its power just before or after a change, and comes back alone. Only when it is connected again, or
/// confirmed to be off, may the new client get the address. Then it must.
pub async fn change_behind_a_node(world: &Arc<World>) {
    // The faults may have removed nodes.
    confirm_removed_nodes(world).await;
    let mut others = world.all();
    let Some(lone) = world.chance.pick(&others) else {
        return;
    };
    others.retain(|node| *node != lone);
    if world.chance.once_in(2) {
        write(world, reserve_for(HOSTS[1])).await;
        sleep(world.chance.millis(0..2000)).await;
    }
    world.kill(lone, true);
    world.net.cut(&[lone], &others);
    world.net.cut(&others, &[lone]);
    world.start_all().await;
    write(world, setting(!world.chance.once_in(3))).await;
    write(world, reserve_for(HOSTS[2])).await;
    let is_removed = world.chance.once_in(3);
    if is_removed {
        write(world, Command::RemoveMember { node: NodeId(lone) }).await;
    }
    sleep(UNBLOCKING).await;
    if is_removed {
        world.forget(lone);
        confirm_removed_nodes(world).await;
    }
    world.net.heal();
    let has_moved = |world: &World| {
        world.oracle.with_state(|state| {
            state
                .lease(ADDRESS)
                .is_some_and(|lease| lease.object.mac == dhcp_client(HOSTS[2]).mac)
        })
    };
    if !world.wait(UNBLOCKING, has_moved).await {
        world
            .oracle
            .violated("the address of a changed reservation stays blocked");
    }
}

async fn confirm_removed_nodes(world: &World) {
    for removed in world
        .oracle
        .with_state(|state| state.unconfirmed_nodes().to_vec())
    {
        write(world, Command::ConfirmNodeOff { node: removed.id }).await;
    }
}

/// Writes, also through an election.
async fn write(world: &World, command: Command) {
    for _ in 0..20 {
        if world.propose_as_admin(command.clone()).await.is_ok() {
            return;
        }
        sleep(Duration::from_secs(1)).await;
    }
    world.oracle.violated("the majority takes no write");
}
