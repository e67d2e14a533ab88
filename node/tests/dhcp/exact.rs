//! What subnets have for taking over from another server: `exact_boot_data`, and classes by the features of iPXE.

use muster_node::dhcp::compare::CapturedClient;
use muster_storage::model::Octets;
use muster_types::dhcp::Exchange;

use crate::world::{MAC, NODE, OTHER, Read, TestPacket, World, ip};

const LAB: &str = "kind: subnet, name: lab, cidr: 10.77.0.0/24, pools: [10.77.0.100-10.77.0.199]";

/// A class with a menu whose only item boots the disk.
const MENU: &str = "classes: [{name: menu, options: {'43': '0x060103090400000141ff'}}]";

fn lab(is_exact: bool, fields: &str) -> World {
    World::of(&format!(
        "- {{{LAB}, boot_data_for_all: true, exact_boot_data: {is_exact}, {fields}}}"
    ))
}

fn offer(world: &mut World, packet: &TestPacket) -> Read {
    Read::of(&world.reply(packet), packet)
}

fn phone() -> TestPacket {
    TestPacket::discover(MAC).option(55, &[1, 3, 66])
}

#[test]
fn next_server_and_option_66_stand_in_for_each_other_unless_boot_data_is_exact() {
    let (server, name) = (
        "next_server: 10.77.0.9",
        "options: {'66': 10.77.0.9, '67': a.0}",
    );
    let both = "next_server: 10.77.0.9, options: {'67': a.0}";
    let pxe = || TestPacket::discover(MAC).pxe(0);
    for (is_exact, fields, packet, next_server, option) in [
        (false, server, phone(), "10.77.0.9", Some("10.77.0.9")),
        (true, server, phone(), "10.77.0.9", None),
        (false, both, pxe(), "10.77.0.9", Some("10.77.0.9")),
        (true, both, pxe(), "10.77.0.9", None),
        (false, name, phone(), "10.77.0.9", Some("10.77.0.9")),
        (true, name, phone(), "0.0.0.0", Some("10.77.0.9")),
        // Muster chooses the file.
        (true, server, pxe(), "10.77.0.9", Some("10.77.0.9")),
    ] {
        let read = offer(&mut lab(is_exact, fields), &packet);
        assert_eq!(read.address(20), ip(next_server), "{is_exact}, {fields}");
        assert_eq!(
            read.get(66),
            option.map(str::as_bytes),
            "{is_exact}, {fields}"
        );
    }
}

#[test]
fn ipxe_gets_a_build_of_ipxe_only_if_boot_data_is_exact() {
    let ipxe = TestPacket::discover(MAC).ipxe();
    let file = |is_exact| offer(&mut lab(is_exact, "options: {'67': ipxe.efi}"), &ipxe).file();
    assert_eq!(file(true), "ipxe.efi");
    assert!(file(false).contains("/boot.ipxe"));
}

#[test]
fn a_machine_that_has_moved_to_muster_gets_no_menu_of_the_old_server() {
    let mut world = lab(true, &format!("options: {{'67': ''}}, {MENU}"));
    world.write("- {kind: machine, name: m1, macs: ['52:54:00:00:00:50'], next_server: muster}");
    let rom = offer(&mut world, &TestPacket::discover(MAC).pxe(0));
    assert_eq!(rom.file(), "undionly.kpxe");
    assert_eq!(rom.get(43), Some(&[6, 1, 8, 255][..]));
    let ipxe = |mac| TestPacket::discover(mac).ipxe().option(55, &[43, 67]);
    assert_eq!(offer(&mut world, &ipxe(MAC)).get(43), None);
    assert!(offer(&mut world, &ipxe(OTHER)).get(43).is_some());
}

#[test]
fn a_proxy_sends_a_menu_without_a_file_only_if_boot_data_is_exact() {
    let rom = TestPacket::discover(MAC).pxe(0);
    let fields = format!("mode: proxy, options: {{'67': ''}}, {MENU}");
    assert!(lab(false, &fields).answer(&rom).is_err());
    let read = offer(&mut lab(true, &fields), &rom);
    assert_eq!(read.get(43).unwrap()[..3], [6, 1, 3]);
    assert_eq!(read.get(60), Some(&b"PXEClient"[..]));
    assert_eq!(read.file(), "");
}

#[test]
fn a_class_is_for_a_feature_of_ipxe() {
    let classes =
        "classes: [{name: web, match: {ipxe_features: [19]}, pools: [10.77.0.200-10.77.0.200]}]";
    let mut world = lab(false, classes);
    // 19 is only a value here.
    let without = TestPacket::discover(OTHER).ipxe().option(175, &[21, 1, 19]);
    assert_ne!(world.reply(&without).yiaddr, ip("10.77.0.200"));
    let with_http = |packet: TestPacket| packet.ipxe().option(175, &[21, 1, 1, 19, 1, 1]);
    let address = world.reply(&with_http(TestPacket::discover(MAC))).yiaddr;
    assert_eq!(address, ip("10.77.0.200"));
    assert_eq!(
        world
            .reply(&with_http(TestPacket::select(MAC, address)))
            .yiaddr,
        address
    );
}

#[test]
fn a_comparison_shows_option_66_that_only_muster_gives_to_a_phone() {
    let fields = "next_server: 10.77.0.9";
    let exchange = Exchange {
        request: Octets(phone().bytes()),
        reply: Some(Octets(offer(&mut lab(true, fields), &phone()).bytes)),
        link: None,
    };
    let case = CapturedClient::read(&exchange).unwrap();
    for (is_exact, expected) in [
        (true, vec![]),
        (false, vec!["option 66 (tftp-server-name)"]),
    ] {
        let world = lab(is_exact, fields);
        let compared = case.compare(&world.state, (world.node, NODE, 8091), world.now);
        let causes = Vec::from_iter(
            compared
                .differences
                .iter()
                .map(|found| found.cause.as_str()),
        );
        assert_eq!(causes, expected);
    }
}
