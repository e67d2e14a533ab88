//! Which options a client gets: in the smallest networks, from a proxy, and without a request.

use dhcproto::v4::MessageType;

use crate::world::{MAC, NODE, Read, TestPacket, World, ip};

const LAB: &str = "kind: subnet, name: lab, cidr: 10.77.0.0/24";

fn read(world: &mut World, packet: &TestPacket) -> Read {
    Read::of(&world.reply(packet), packet)
}

#[test]
fn a_network_without_a_broadcast_address_gets_the_limited_one() {
    for (cidr, router, more, expected) in [
        ("10.78.0.0/31", "10.78.0.1", "", "255.255.255.255"),
        ("10.78.0.0/32", "10.78.0.0", "", "255.255.255.255"),
        ("10.78.0.0/30", "10.78.0.1", "", "10.78.0.3"),
        (
            "10.78.0.0/31",
            "10.78.0.1",
            "options: {'28': 10.78.0.255}",
            "10.78.0.255",
        ),
    ] {
        let own = if cidr.ends_with("/30") {
            "10.78.0.2"
        } else {
            "10.78.0.0"
        };
        let mut world = World::of(&format!(
            "- {{kind: subnet, name: link, cidr: {cidr}, pools: [{own}], {more}}}"
        ));
        let packet = TestPacket::discover(MAC)
            .giaddr(ip(router))
            .option(55, &[1, 28]);
        let offer = read(&mut world, &packet);
        assert_eq!(offer.address(16), ip(own), "{cidr}");
        assert_eq!(
            offer.get(28),
            Some(&ip(expected).octets()[..]),
            "{cidr} {more}"
        );
    }
}

#[test]
fn a_proxy_sends_the_options_of_loaders_and_no_others() {
    let mut world = World::of(&format!(
        "- {{{LAB}, mode: proxy, routers: [10.77.0.254], always_send: ['42'], options: {{'17': 'iscsi:a', '42': 10.77.0.9,
            '67': pxelinux.0, '209': menu.cfg, '210': 'http://{{{{ node }}}}/', '211': '30'}}}}"
    ));
    let asks = [1, 3, 17, 42, 67];
    let mut at_boot_server = TestPacket::new(MessageType::Request, MAC)
        .pxe(0)
        .unicast(ip("10.77.0.7"));
    at_boot_server.arrival.boot_server = true;
    for packet in [
        TestPacket::discover(MAC).pxe(0),
        TestPacket::discover(MAC).ipxe(),
        at_boot_server,
    ] {
        let reply = read(&mut world, &packet.option(55, &asks));
        assert_eq!(reply.get(17), Some(&b"iscsi:a"[..]));
        assert_eq!(reply.get(209), Some(&b"menu.cfg"[..]));
        assert_eq!(reply.get(210), Some(format!("http://{NODE}/").as_bytes()));
        assert_eq!(reply.get(211), Some(&[0, 0, 0, 30][..]));
        assert_eq!([1, 3, 28, 42, 51].map(|code| reply.get(code)), [None; 5]);
    }
}

#[test]
fn an_option_in_always_send_needs_no_request_but_a_value() {
    let site = |always_send: &str| {
        World::of(&format!(
            "- {{{LAB}, pools: [10.77.0.100], always_send: [{always_send}], options: {{'42': 10.77.0.9, '108': '300'}},
                classes: [{{name: onie, match: {{vendor_classes: ['onie_vendor:*']}}, options: {{'150': 10.77.0.8}}}}]}}"
        ))
    };
    let other = TestPacket::discover(MAC).option(55, &[1, 3]);
    let onie = other
        .clone()
        .option(60, b"onie_vendor:x86_64-kvm_x86_64-r0");
    assert_eq!(read(&mut site(""), &onie).get(150), None);

    let mut world = site("'150', ntp-servers, '108'");
    let request = TestPacket::select(MAC, ip("10.77.0.100"))
        .option(55, &[1, 150])
        .option(60, b"onie_vendor:x");
    for packet in [&onie, &request] {
        let reply = read(&mut world, packet);
        assert_eq!(reply.get(150), Some(&[10, 77, 0, 8][..]));
        assert_eq!(reply.get(42), Some(&[10, 77, 0, 9][..]));
        assert_eq!(reply.get(108), None, "RFC 8925 forbids it");
    }
    assert_eq!(read(&mut world, &other).get(150), None);
    let nak = read(&mut world, &TestPacket::reboot(MAC, ip("10.77.0.7")));
    assert_eq!((nak.get(53), nak.get(42)), (Some(&[6][..]), None));
}
