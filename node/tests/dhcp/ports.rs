//! A spare device takes over the reservation of its switch port.

use std::net::Ipv4Addr;

use dhcproto::v4::MessageType;
use muster_node::dhcp::decide::{DhcpAction, Reason};
use muster_render::addressee;
use muster_storage::Command;
use muster_storage::model::{LeaseState, Mac};

use crate::world::{MAC as OLD, OTHER as SPARE, RELAY, TestPacket, World};

const RESERVED: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 50);
const POOLED: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);

/// The packet as the relay of a switch forwards it from port `Gi7`.
fn via(switch: &str, packet: TestPacket) -> TestPacket {
    let option = [
        b"\x01\x03Gi7\x02".as_slice(),
        &[switch.len() as u8],
        switch.as_bytes(),
    ];
    packet.giaddr(RELAY).option(82, &option.concat())
}

fn discover(mac: [u8; 6]) -> TestPacket {
    via("leaf1", TestPacket::discover(mac))
}

/// The old device has had the address of its port for a minute.
fn world(port_takeover: bool) -> World {
    let mut world = World::of(&format!(
        "- {{kind: subnet, name: lab, cidr: 10.77.0.0/24, pools: [{POOLED}], port_takeover: {port_takeover}}}
- {{kind: reservation, address: {RESERVED}, circuit_id: Gi7}}
- {{kind: machine, name: old, macs: ['{}']}}",
        Mac(OLD)
    ));
    let ack = world.reply(&via("leaf1", TestPacket::select(OLD, RESERVED)));
    assert_eq!(ack.kind, MessageType::Ack);
    world.pass(60);
    world
}

/// All members have applied the end of the lease, and none has confirmed it since.
fn reclaim(world: &mut World) {
    let applied_by_all = world.state.revision();
    world.apply(Command::Reclaim {
        applied_by_all,
        only: None,
    });
}

fn replace(world: &mut World) {
    assert_eq!(world.answer(&discover(SPARE)), Err(Reason::PortHandover));
    reclaim(world);
    assert_eq!(world.reply(&discover(SPARE)).yiaddr, RESERVED);
    let ack = world.reply(&via("leaf1", TestPacket::select(SPARE, RESERVED)));
    assert_eq!(ack.kind, MessageType::Ack);
}

fn holder(world: &World) -> Option<Mac> {
    let lease = world.bound(RESERVED)?;
    lease.mac.filter(|_| lease.state == LeaseState::Bound)
}

#[test]
fn the_spare_gets_the_address_only_when_no_node_can_confirm_it_to_the_old_device() {
    let mut world = world(true);
    for _ in 0..2 {
        assert_eq!(world.answer(&discover(SPARE)), Err(Reason::PortHandover));
        let early = world.reply(&via("leaf1", TestPacket::select(SPARE, RESERVED)));
        assert_eq!(early.kind, MessageType::Nak);
    }
    replace(&mut world);
    assert_eq!(holder(&world), Some(Mac(SPARE)));
}

#[test]
fn while_a_node_keeps_the_address_the_spare_gets_one_from_the_pool_and_moves_later() {
    let mut world = world(true);
    assert_eq!(world.answer(&discover(SPARE)), Err(Reason::PortHandover));
    world.pass(27);
    assert_eq!(world.reply(&discover(SPARE)).yiaddr, POOLED);
    world.reply(&via("leaf1", TestPacket::select(SPARE, POOLED)));
    reclaim(&mut world);
    assert_eq!(
        world.reply(&TestPacket::renew(SPARE, POOLED)).kind,
        MessageType::Nak
    );
    assert_eq!(world.reply(&discover(SPARE)).yiaddr, RESERVED);
}

#[test]
fn the_old_device_keeps_the_address_in_all_other_cases() {
    type PortChange = fn(&mut World) -> TestPacket;
    let cases: [(&str, bool, PortChange); 6] = [
        ("the site has not opted in", false, |_| discover(SPARE)),
        ("it answers", true, |world| {
            world.holder_is_alive = true;
            discover(SPARE)
        }),
        ("no quorum", true, |world| {
            world.quorum = false;
            discover(SPARE)
        }),
        ("that port of another switch", true, |_| {
            via("leaf2", TestPacket::discover(SPARE))
        }),
        ("the spare has a reservation", true, |world| {
            world.reserve("10.77.0.51", SPARE);
            discover(SPARE)
        }),
        ("it asks itself", true, |_| {
            discover(OLD).option(61, b"another identity")
        }),
    ];
    for (case, port_takeover, change) in cases {
        let mut world = world(port_takeover);
        let packet = change(&mut world);
        assert_ne!(world.answer(&packet), Err(Reason::PortHandover), "{case}");
        assert_eq!(holder(&world), Some(Mac(OLD)), "{case}");
    }
}

#[test]
fn a_late_takeover_ends_no_lease_that_was_written_since() {
    let mut world = world(true);
    let DhcpAction::TakeOver(late) = world.decide(&discover(SPARE)) else {
        panic!("no takeover");
    };
    replace(&mut world);
    assert!(world.take_over(late).result.is_err());
    assert_eq!(holder(&world), Some(Mac(SPARE)));
}

#[test]
fn the_old_device_gets_a_nak_when_it_comes_back_but_only_with_a_quorum() {
    let mut world = world(true);
    replace(&mut world);
    for packet in [
        TestPacket::renew(OLD, RESERVED),
        via("leaf1", TestPacket::reboot(OLD, RESERVED)),
        via("leaf2", TestPacket::rebind(OLD, RESERVED)),
    ] {
        world.quorum = false;
        assert_eq!(world.answer(&packet), Err(Reason::NoQuorum));
        world.quorum = true;
        assert_eq!(world.decide(&packet), DhcpAction::Confirm);
        assert_eq!(world.reply(&packet).kind, MessageType::Nak);
    }
    assert_eq!(holder(&world), Some(Mac(SPARE)));
}

#[test]
fn the_spare_does_not_become_the_old_machine() {
    let mut world = world(true);
    let gets_token = |world: &World| {
        let machine = world.state.machine("old").unwrap();
        addressee::is_of(&world.state, machine, RESERVED.into())
    };
    assert!(gets_token(&world));
    replace(&mut world);
    assert!(!gets_token(&world));
    assert_eq!(world.bound(RESERVED).unwrap().machine, None);
}
