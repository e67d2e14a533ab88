//! Clients that had their address from another server, which this cluster took the place of.
use crate::world::*;
use dhcproto::v4::MessageType;
use muster_node::dhcp::decide::Reason;
use muster_node::dhcp::foreign::intruder;
use muster_storage::model::{LeaseState, SubnetMode};

const FORMER: [u8; 4] = [10, 77, 0, 9];

/// What clients send that extend a lease: with `ciaddr` alone, or with the address and the server once
/// more, as some do against RFC 2131 §4.3.2.
fn renewals(address: std::net::Ipv4Addr) -> [TestPacket; 6] {
    let talkative = |packet: TestPacket| packet.option(50, &address.octets()).option(54, &FORMER);
    [
        TestPacket::renew(MAC, address),
        TestPacket::rebind(MAC, address),
        TestPacket::rebind(MAC, address).option(50, &address.octets()),
        TestPacket::rebind(MAC, address).option(54, &FORMER),
        talkative(TestPacket::renew(MAC, address)),
        talkative(TestPacket::rebind(MAC, address)),
    ]
}

#[test]
fn a_client_of_a_former_server_keeps_its_address() {
    let address = ip("10.77.0.150");
    for packet in renewals(address) {
        let mut world = World::new();
        for time in ["unknown", "known"] {
            assert_eq!(intruder(&world.state, &packet.request(), world.now), None);
            let ack = world.reply(&packet);
            assert_eq!(
                (ack.kind, ack.yiaddr, ack.server_id),
                (MessageType::Ack, address, NODE),
                "{time}: {packet:?}"
            );
            assert_eq!(world.bound(address).unwrap().state, LeaseState::Bound);
        }
    }
}

/// Also one that was served from here once, and has nothing from here now.
#[test]
fn a_client_that_is_known_from_before_keeps_its_address() {
    let (address, before) = (ip("10.77.0.150"), ip("10.77.0.160"));
    for packet in renewals(address) {
        let mut world = World::new();
        world.reply(&TestPacket::select(MAC, before));
        // It has another address from here: the one in use is not its own.
        assert_eq!(world.reply(&packet).kind, MessageType::Nak, "{packet:?}");
        world.answer(&release(MAC, before)).unwrap();
        let ack = world.reply(&packet);
        assert_eq!((ack.kind, ack.yiaddr), (MessageType::Ack, address));
    }
}

#[test]
fn only_what_is_free_and_ours_is_taken_over() {
    let taken = ip("10.77.0.150");
    let mut world = World::new();
    let select = TestPacket::select(OTHER, taken);
    assert_eq!(world.reply(&select).kind, MessageType::Ack);
    world.reserve("10.77.0.151", OTHER);
    // Another's, reserved for another, in no pool.
    for address in [taken, ip("10.77.0.151"), ip("10.77.0.7")] {
        for packet in renewals(address) {
            assert_eq!(
                world.answer(&packet),
                Err(Reason::UnknownClient),
                "{address}"
            );
        }
    }
    let mut world = World::with(|subnet| subnet.mode = SubnetMode::ReservedOnly);
    for packet in renewals(taken) {
        assert_eq!(world.answer(&packet), Err(Reason::UnknownClient));
    }
    let mut world = World::new();
    world.quorum = false;
    for packet in renewals(taken) {
        assert_eq!(world.answer(&packet), Err(Reason::NoQuorum));
    }
    // One that remembers an address and does not have it yet is not known (RFC 2131 §4.3.2).
    let mut world = World::new();
    let reboot = TestPacket::reboot(MAC, taken);
    assert_eq!(world.answer(&reboot), Err(Reason::UnknownClient));
}

/// A server that stays beside this cluster looks after its clients itself.
#[test]
fn a_client_of_a_server_that_may_be_there_is_not_refused() {
    let (address, before) = (ip("10.77.0.7"), ip("10.77.0.160"));
    let rebind = TestPacket::rebind(MAC, address).option(54, &FORMER);
    for (may_be_there, expected) in [
        (vec![], Ok(Some(MessageType::Nak))),
        (vec![FORMER.into()], Err(Reason::ForeignServer)),
    ] {
        let mut world = World::with(|subnet| subnet.foreign_servers = may_be_there);
        world.reply(&TestPacket::select(MAC, before));
        world.answer(&release(MAC, before)).unwrap();
        let answer = world.answer(&rebind);
        let answer = answer.map(|reply| reply.map(|it| it.kind));
        assert_eq!(answer, expected);
    }
}
