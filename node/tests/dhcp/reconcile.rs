//! What the leader writes by itself, and when.
use crate::world::*;
use dhcproto::v4::MessageType;
use muster_node::reconcile::{LeaderView, claims, plan};
use muster_raft::VouchedByAll;
use muster_storage::command::{ClaimCommand, ClaimOrder};
use muster_storage::model::{LeaseState, MachinePool, Member, Object, Seen, TimelineStep};
use muster_storage::{Command, NodeId, Revision, schema};

const LEADER: NodeId = NodeId(1);

#[test]
fn nothing_is_written_while_nothing_is_due() {
    let mut world = World::new();
    world.lease(MAC);
    world.pass(2 * 3600);
    let all = VouchedByAll::until(world.state.revision());
    assert_eq!(
        plan(
            &world.state,
            LEADER,
            LeaderView {
                vouched_by_all: all,
                ..LeaderView::at(world.now)
            }
        ),
        []
    );
}

#[test]
fn leases_end_after_their_margin() {
    let mut world = World::new();
    let address = world.lease(MAC);
    world.pass(2 * 3600 + 10);
    let commands = plan(&world.state, LEADER, LeaderView::at(world.now));
    assert_eq!(commands, [Command::Expire]);
    world.apply(Command::Expire);
    assert_eq!(world.bound(address).unwrap().state, LeaseState::Expired);
    assert_eq!(plan(&world.state, LEADER, LeaderView::at(world.now)), []);
}

#[test]
fn released_addresses_are_reclaimed_when_all_members_know() {
    let mut world = World::new();
    let address = world.lease(MAC);
    let before = world.state.revision();
    let release = TestPacket::new(MessageType::Release, MAC)
        .ciaddr(address)
        .unicast(address);
    world.answer(&release).unwrap();
    for behind in [
        VouchedByAll::default(),
        VouchedByAll::until(Revision(0)),
        VouchedByAll::until(before),
    ] {
        assert_eq!(
            plan(
                &world.state,
                LEADER,
                LeaderView {
                    vouched_by_all: behind.clone(),
                    ..LeaderView::at(world.now)
                }
            ),
            [],
            "{behind:?}"
        );
    }
    let applied_by_all = world.state.revision();
    let reclaim = Command::Reclaim {
        applied_by_all,
        only: Some(vec![address]),
    };
    let view = LeaderView {
        vouched_by_all: VouchedByAll::until(applied_by_all),
        ..LeaderView::at(world.now)
    };
    assert_eq!(
        plan(&world.state, LEADER, view.clone()),
        std::slice::from_ref(&reclaim)
    );
    world.apply(reclaim);
    assert!(world.bound(address).unwrap().free);
    assert_eq!(plan(&world.state, LEADER, view), []);
}

#[test]
fn time_that_is_behind_is_corrected() {
    let mut world = World::new();
    world.lease(MAC);
    let to = world.now.plus_secs(60);
    assert_eq!(
        plan(
            &world.state,
            LEADER,
            LeaderView {
                behind: Some(to),
                ..LeaderView::at(world.now)
            }
        ),
        [Command::CorrectTime { to }]
    );
}

#[test]
fn boots_that_come_to_nothing_are_told_of() {
    let mut world = World::new();
    world.machine("m1", MAC);
    let machine = world.state.machine("m1").unwrap().uuid;
    let seen = vec![Seen {
        machine,
        at: world.now,
        step: TimelineStep::Script {
            boots: "live".to_owned(),
            revision: Revision(0),
            attempt: None,
            why: String::new(),
        },
    }];
    world.apply(Command::Saw { node: LEADER, seen });
    world.pass(899);
    assert_eq!(plan(&world.state, LEADER, LeaderView::at(world.now)), []);
    world.pass(1);
    let stalled = Command::BootStalled {
        machine,
        node: LEADER,
    };
    let commands = plan(&world.state, LEADER, LeaderView::at(world.now));
    assert_eq!(commands, std::slice::from_ref(&stalled));
    world.apply(stalled);
    assert_eq!(plan(&world.state, LEADER, LeaderView::at(world.now)), []);
}

#[test]
fn the_schema_is_raised_a_day_after_all_nodes_know_it_if_that_is_sure() {
    let mut world = World::before_upgrade();
    let members: Vec<Member> = world.state.members().cloned().collect();
    for member in members {
        world.apply(Command::UpdateMember(Box::new(Member {
            max_schema: schema::CURRENT,
            ..member
        })));
    }
    let sure = |now| LeaderView {
        binaries_sure: true,
        ..LeaderView::at(now)
    };
    world.pass(24 * 3600 - 1);
    assert_eq!(plan(&world.state, LEADER, sure(world.now)), []);
    world.pass(1);
    assert_eq!(plan(&world.state, LEADER, LeaderView::at(world.now)), []);
    let raise = Command::RaiseSchema {
        to: schema::CURRENT,
    };
    assert_eq!(
        plan(&world.state, LEADER, sure(world.now)),
        std::slice::from_ref(&raise)
    );
    world.apply(raise);
    assert_eq!(world.state.schema(), schema::CURRENT);
    assert_eq!(plan(&world.state, LEADER, sure(world.now)), []);
}

#[test]
fn an_expiring_claim_takes_one_write_for_its_warning_and_one_for_its_release() {
    let mut world = World::of("[]");
    world.machine("m1", MAC);
    world.put(Object::MachinePool(MachinePool {
        name: "ci".into(),
        claim_ttl_secs: Some(600),
        allow_unerased_disks: true,
        ..MachinePool::default()
    }));
    let offer = ClaimCommand::Offer {
        pool: "ci".into(),
        machines: vec![world.state.machine("m1").unwrap().uuid],
    };
    let claim = ClaimCommand::Claim(ClaimOrder {
        pool: "ci".into(),
        holder: "a".into(),
        count: 1,
        ..ClaimOrder::default()
    });
    for command in [offer, claim] {
        world.apply(command.into()).result.unwrap();
    }
    let mut writes = Vec::new();
    for secs in 1..=700 {
        world.pass(1);
        for command in claims::expiries(&world.state, LEADER, world.now, secs) {
            world.apply(command).result.unwrap();
            writes.push((secs, world.state.claim("a", "ci").is_some()));
        }
    }
    assert_eq!(writes, [(300, true), (600, false)]);
}
