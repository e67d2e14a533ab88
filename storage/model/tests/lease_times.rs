//! Leases when requests come late, or the time is set back.

use muster_model::command::{Bind, Sent};
use muster_model::{Command, LeaseState, NodeId, Rejection, Timestamp};

use crate::lease_world::{COMMITTED, MARGIN, START, World, client, ip};

#[test]
fn a_request_from_before_its_release_binds_nothing() {
    let (mut world, client) = (World::founded(), client(1));
    let bind = |at: Timestamp, xid| {
        let (client, address, node, sent) =
            (client.clone(), ip(100), NodeId(1), Some(Sent { at, xid }));
        Command::Bind(Box::new(Bind {
            client,
            address,
            node,
            sent,
        }))
    };
    let (request, older) = (bind(world.now, 2), bind(world.now, 1));
    let released_at = world.now.plus_secs(1);
    world.apply(request.clone()).result.unwrap();
    // One copy gets into the log while the RELEASE is on its way, and the others after it.
    world.now = Timestamp(released_at.0 + 100);
    world.apply(request.clone()).result.unwrap();
    let release = Command::Release {
        client: Box::new(client.clone()),
        address: ip(100),
        sent: Some(released_at),
    };
    world.apply(release).result.unwrap();

    for late in [request, older] {
        let late = world.apply(late).result;
        assert!(matches!(late, Err(Rejection::Stale { .. })), "{late:?}");
    }
    assert_eq!(
        world.state.lease(ip(100)).unwrap().object.state,
        LeaseState::Released
    );
    world.apply(bind(released_at, 3)).result.unwrap();
}

#[test]
fn a_lease_keeps_its_real_time_when_the_time_is_set_back() {
    const FAST: u64 = 8 * 3_600_000;
    let (mut world, other) = (World::founded(), client(2));
    world.bind(&client(1), ip(100)).unwrap();
    let to = Timestamp(START.0 - FAST);
    world.apply(Command::SetTimeBack { to }).result.unwrap();
    assert_eq!(world.state.time(), to);

    // Nodes go on counting as before.
    world.now = START.plus_secs(COMMITTED + MARGIN - 1);
    world.apply(Command::Expire);
    world.bind(&other, ip(100)).unwrap_err();
    world.now = world.now.plus_secs(1);
    world.apply(Command::Expire);
    let lease = world.bind(&other, ip(100)).unwrap();
    assert_eq!(lease.bound_at, to.plus_secs(COMMITTED + MARGIN));
}
