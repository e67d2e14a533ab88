//! A name follows its client.

use std::net::Ipv4Addr;

use muster_node::dhcp::decide::{DhcpAction, conclude};

use crate::names::{NO_ADDRESS, check, lease_as};
use crate::world::{MAC, OTHER, Read, TestPacket, World, ip};

const SITE: &str = "
- {kind: zone, name: lab.example}
- {kind: subnet, name: far, cidr: 10.78.0.0/24, pools: [10.78.0.100-10.78.0.199], lease_secs: 36000}";

/// Gets a lease a little later, with packets that `change` has changed.
fn lease(world: &mut World, mac: [u8; 6], change: impl Fn(TestPacket) -> TestPacket) -> Ipv4Addr {
    world.pass(10);
    let address = world.reply(&change(TestPacket::discover(mac))).yiaddr;
    world
        .reply(&change(TestPacket::select(mac, address)))
        .yiaddr
}

fn named(packet: TestPacket) -> TestPacket {
    packet.option(12, b"pc")
}

fn far(packet: TestPacket) -> TestPacket {
    named(packet).giaddr(ip("10.78.0.1"))
}

#[track_caller]
fn is_at(world: &World, address: Ipv4Addr) {
    check(world, &[("pc.lab.example A", &address.to_string())]);
}

#[test]
fn a_name_goes_to_another_subnet_and_comes_back() {
    for is_machine in [false, true] {
        let mut world = World::of(SITE);
        if is_machine {
            world.machine("pc", MAC);
        }
        let home = lease(&mut world, MAC, named);
        lease(&mut world, OTHER, named);
        let away = lease(&mut world, MAC, far);
        is_at(&world, away);
        assert_eq!(lease(&mut world, MAC, named), home);
        is_at(&world, home);
        let renewal = world.decide(&named(TestPacket::renew(MAC, home)));
        assert!(matches!(renewal, DhcpAction::Reply(_)), "{renewal:?}");
    }
}

#[test]
fn a_client_that_has_moved_keeps_its_name_when_its_old_lease_ends() {
    let mut world = World::of(SITE);
    let home = lease(&mut world, MAC, named);
    lease(&mut world, OTHER, far);
    let away = lease(&mut world, MAC, far);
    world.now = world.bound(home).unwrap().expires_at;
    is_at(&world, away);
}

#[test]
fn a_name_goes_with_a_new_identifier_but_not_to_a_container() {
    let mut world = World::of(SITE);
    let old = lease(&mut world, MAC, |it| named(it).option(61, b"\0old"));
    let new = lease(&mut world, MAC, |it| named(it).option(61, b"\0new"));
    lease(&mut world, MAC, |it| {
        it.option(12, b"guest").option(61, b"\0guest")
    });
    is_at(&world, new);
    check(&world, &[(&old.to_string(), NO_ADDRESS)]);
}

#[test]
fn a_machine_with_two_vlans_has_both_addresses_once_both_are_in_use() {
    let mut world = World::of(SITE);
    world.machine("pc", MAC);
    let first = lease(&mut world, MAC, named);
    let second = lease(&mut world, MAC, far);
    world.pass(10);
    world.reply(&named(TestPacket::renew(MAC, first)));
    check(
        &world,
        &[("pc.lab.example A", &format!("{first}, {second}"))],
    );
}

#[test]
fn a_name_stays_if_its_zone_lacks_the_newer_address() {
    let site = SITE.replace("lab.example}", "lab.example, subnets: [far]}");
    for is_machine in [false, true] {
        let mut world = World::of(&site);
        if is_machine {
            world.machine("pc", MAC);
        }
        let first = lease(&mut world, MAC, far);
        lease(&mut world, MAC, named);
        is_at(&world, first);
    }
}

#[test]
fn a_container_without_a_name_takes_none_from_its_host() {
    let mut world = World::of(SITE);
    let host = lease(&mut world, MAC, named);
    lease(&mut world, MAC, |it| {
        it.option(61, b"\0guest").giaddr(ip("10.78.0.1"))
    });
    check(&world, &[("pc.lab.example A", &host.to_string())]);
}

#[test]
fn a_client_that_renames_itself_takes_no_name_that_is_in_use() {
    let mut world = World::of(SITE);
    let older = lease_as(&mut world, OTHER, "other");
    let owner = lease(&mut world, MAC, named);
    assert_eq!(lease(&mut world, OTHER, named), older);
    is_at(&world, owner);
}

/// What the client sends, whether it gets the name, and the option in the reply.
type HostNameCase = (&'static [u8], bool, Option<&'static [u8]>);

#[test]
fn option_81_gives_a_name() {
    let whole: &[u8] = b"\x05\xff\xff\x02pc\x03lab\x07example\0";
    let cases: [HostNameCase; 8] = [
        (b"\x05\0\0\x02pc\x04home\0", true, Some(whole)),
        (b"\x05\0\0\x02pc", true, Some(whole)),
        (
            b"\x01\0\0pc.home.",
            true,
            Some(b"\x01\xff\xffpc.lab.example"),
        ),
        (b"\0\0\0PC.home", true, None),
        (b"\x05\0\0\x04wpad", false, Some(b"\x0e\xff\xff\x04wpad")),
        (b"\x0c\0\0\x02pc", false, None),
        (b"\x05\0\0\x09pc", false, None),
        (b"\x05", false, None),
    ];
    for (sent, is_named, answer) in cases {
        let mut world = World::of(SITE);
        let address = world.reply(&TestPacket::discover(MAC)).yiaddr;
        let request = TestPacket::select(MAC, address)
            .option(55, &[1])
            .option(81, sent);
        let ack = Read::of(&world.reply(&request), &request);
        assert_eq!(ack.get(81), answer, "{sent:?}");
        let name = if is_named {
            "pc.lab.example."
        } else {
            NO_ADDRESS
        };
        check(&world, &[(&address.to_string(), name)]);
    }
}

#[test]
fn a_node_that_has_not_applied_the_lease_says_nothing_of_the_name() {
    let mut leader = World::of(SITE);
    let follower = World::of(SITE);
    let address = leader.reply(&TestPacket::discover(MAC)).yiaddr;
    let packet = TestPacket::select(MAC, address).option(81, b"\x05\0\0\x02pc");
    let DhcpAction::Propose(command) = leader.decide_confirmed(&packet) else {
        panic!("a new lease needs a write");
    };
    let outcome = leader.apply(command);
    let request = packet.request();
    let ack = follower.view(true, |view| {
        conclude(&follower.state, &request, &outcome, view, follower.now)
    });
    assert_eq!(Read::of(&ack.unwrap().unwrap(), &packet).get(81), None);
}
