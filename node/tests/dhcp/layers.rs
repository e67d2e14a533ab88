//! What a client gets from its machine, its reservation, its classes, its subnet and the site.

use muster_node::dhcp::decide::Reason;

use crate::world::{MAC, OTHER, Read, TestPacket, World, ip};

const LAB: &str = "kind: subnet, name: lab, cidr: 10.77.0.0/24, pools: [10.77.0.100-10.77.0.199]";
const PHONE: [u8; 6] = [0, 4, 0xf2, 0, 0, 1];

fn offer(world: &mut World, packet: &TestPacket) -> Read {
    Read::of(&world.reply(packet), packet)
}

fn text(world: &mut World, packet: &TestPacket, code: u8) -> Option<String> {
    Some(String::from_utf8(offer(world, packet).get(code)?.to_vec()).unwrap())
}

/// The boot server and the file.
fn boot(world: &mut World, packet: &TestPacket) -> String {
    let read = offer(world, packet);
    format!("{} {}", read.address(20), read.file())
}

fn vendor(mac: [u8; 6], class: &str) -> TestPacket {
    TestPacket::discover(mac).option(60, class.as_bytes())
}

#[test]
fn a_reservation_gives_its_name_options_boot_file_and_lease_time() {
    let mut world = World::of(
        "- {kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', name: leaf1, lease_secs: 86400,
            next_server: 10.77.0.9, options: {'67': leaf1.cfg, '6': 10.77.0.53}}",
    );
    let (own, other) = (TestPacket::discover(MAC), TestPacket::discover(OTHER));
    let ack = offer(&mut world, &TestPacket::select(MAC, ip("10.77.0.50")));
    assert_eq!(ack.get(51), Some(&86400_u32.to_be_bytes()[..]));
    assert_eq!(ack.get(12), Some(&b"leaf1"[..]));
    assert_eq!(ack.get(6), Some(&[10, 77, 0, 53][..]));
    assert_eq!(ack.get(42), Some(&[10, 77, 0, 9][..]));
    assert_eq!(boot(&mut world, &own), "10.77.0.9 leaf1.cfg");
    assert_eq!(boot(&mut world, &own.pxe(7)), "10.77.0.9 leaf1.cfg");
    assert_eq!(boot(&mut world, &other), "0.0.0.0 ");
    assert_eq!(world.reply(&other).lease_secs, Some(3600));
}

#[test]
fn machines_move_from_the_old_boot_server_one_by_one() {
    let mut world = World::of(&format!(
        "- {{{LAB}, next_server: 10.77.0.9, options: {{'67': old.efi}}}}
- {{kind: machine, name: moved, macs: ['52:54:00:00:00:50'], next_server: muster}}
- {{kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', next_server: 10.77.0.7, options: {{'67': own.efi}}}}
- {{kind: machine, name: other, macs: ['52:54:00:00:00:51'], next_server: 10.77.0.8}}"
    ));
    for (mac, expected) in [
        (MAC, "10.77.0.1 snponly.efi"),
        (OTHER, "10.77.0.8 old.efi"),
        (PHONE, "10.77.0.9 old.efi"),
    ] {
        assert_eq!(
            boot(&mut world, &TestPacket::discover(mac).pxe(7)),
            expected
        );
    }
    assert_eq!(boot(&mut world, &TestPacket::discover(MAC)), "0.0.0.0 ");
}

#[test]
fn the_nearest_setting_counts() {
    let mut world = World::of("[]");
    let site = "kind: settings, name: cluster, dhcp: {options: {'15': site}";
    let own = "macs: ['52:54:00:00:00:50']";
    for (object, expected) in [
        (format!("{LAB}}}\n- {{{site}}}"), "site"),
        (format!("{LAB}, domain_name: field"), "field"),
        (format!("{LAB}, domain_name: field, options: {{domain-name: subnet}}"), "subnet"),
        (format!("{site}, classes: [{{name: a, options: {{'15': first}}}}, {{name: b, options: {{'15': second}}}}]}}"), "first"),
        (format!("{LAB}, classes: [{{name: c, options: {{'15': class}}}}]"), "class"),
        ("kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', options: {'15': reservation}".into(), "reservation"),
        (format!("kind: machine, name: m1, {own}, options: {{'15': machine}}"), "machine"),
    ] {
        world.write(&format!("- {{{object}}}"));
        assert_eq!(text(&mut world, &TestPacket::discover(MAC), 15).as_deref(), Some(expected));
    }
}

#[test]
fn a_class_matches_by_mac_by_reservation_and_by_other_classes() {
    for (condition, expected) in [
        ("macs: ['00:04:f2:*']", [false, false, true]),
        (
            "macs: ['52:*:00:00:00:51', '00-04-F2-00-00-01']",
            [false, true, true],
        ),
        ("reserved: true", [true, false, false]),
        ("reserved: false", [false, true, true]),
        ("classes: [phones, kept]", [true, false, true]),
        ("not_classes: [phones, kept]", [false, true, false]),
        ("classes: [phones], not_classes: [phones]", [false; 3]),
        ("classes: [missing]", [false; 3]),
    ] {
        let mut world = World::of(&format!(
            "- {{kind: settings, name: cluster, dhcp: {{classes: [{{name: phones, match: {{macs: ['00:04:f2:*']}}}}]}}}}
- {{kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50'}}
- {{{LAB}, classes: [{{name: kept, match: {{reserved: true}}}}, {{name: it, match: {{{condition}}}, lease_secs: 77}}]}}"
        ));
        let found = [MAC, OTHER, PHONE]
            .map(|mac| world.reply(&TestPacket::discover(mac)).lease_secs == Some(77));
        assert_eq!(found, expected, "{condition}");
    }
}

#[test]
fn several_classes_share_a_pool_and_keep_their_options() {
    let mut world = World::of(&format!(
        "- {{{LAB}, classes: [
    {{name: a, match: {{vendor_classes: [a]}}, options: {{'15': a}}}},
    {{name: b, match: {{vendor_classes: [b]}}, options: {{'15': b}}}},
    {{name: both, match: {{classes: [a, b]}}, pools: [10.77.0.200-10.77.0.201]}}]}}"
    ));
    for (mac, class) in [(MAC, "a"), (OTHER, "b")] {
        let address = world.reply(&vendor(mac, class)).yiaddr;
        assert!(address >= ip("10.77.0.200"), "{address}");
        let request = TestPacket::select(mac, address).option(60, class.as_bytes());
        assert_eq!(text(&mut world, &request, 15).as_deref(), Some(class));
    }
    assert_eq!(
        world.answer(&vendor(PHONE, "a")).err(),
        Some(Reason::NoAddress)
    );
    assert!(world.lease(PHONE) < ip("10.77.0.200"));
}

#[test]
fn an_ignored_client_gets_no_answer_even_if_it_has_a_lease() {
    let mut world = World::of("[]");
    let address = world.lease(PHONE);
    world.write("- {kind: settings, name: cluster, dhcp: {classes: [{name: phones, match: {macs: ['00:04:f2:*']}, ignore: true}]}}");
    for packet in [
        TestPacket::discover(PHONE).pxe(0),
        TestPacket::renew(PHONE, address),
        TestPacket::reboot(PHONE, ip("192.0.2.1")),
    ] {
        assert_eq!(world.answer(&packet).err(), Some(Reason::Ignored));
    }
    world.lease(MAC);
}

#[test]
fn an_empty_value_takes_an_option_or_the_boot_data_away() {
    let mut world = World::of(
        "- {kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', options: {'3': '', '42': '', '67': ''}}",
    );
    for (mac, has) in [(MAC, false), (OTHER, true)] {
        let read = offer(&mut world, &TestPacket::discover(mac));
        assert_eq!(
            [3, 42, 6].map(|it| read.get(it).is_some()),
            [has, has, true]
        );
        let read = offer(&mut world, &TestPacket::discover(mac).pxe(7));
        assert_eq!([43, 60, 67].map(|it| read.get(it).is_some()), [has; 3]);
        assert_eq!(read.file().is_empty(), !has);
    }
}

#[test]
fn a_subnet_can_give_its_boot_data_to_all_clients() {
    for (for_all, expected) in [(false, "0.0.0.0 "), (true, "10.77.0.9 old.0")] {
        let mut world = World::of(&format!(
            "- {{{LAB}, next_server: 10.77.0.9, options: {{'67': old.0}}, boot_data_for_all: {for_all}}}"
        ));
        assert_eq!(boot(&mut world, &vendor(MAC, "MSFT 5.0")), expected);
    }
    let mut world = World::of(&format!("- {{{LAB}, boot_data_for_all: true}}"));
    assert_eq!(boot(&mut world, &vendor(MAC, "MSFT 5.0")), "0.0.0.0 ");
}

#[test]
fn options_have_the_names_of_isc_too() {
    let mut world = World::of(&format!(
        "- {{{LAB}, options: {{routers: 10.77.0.100, domain-name-servers: 10.77.0.6, log-servers: 10.77.0.7,
            netbios-name-servers: 10.77.0.44, tftp-server-address: 10.77.0.150}}}}"
    ));
    let read = offer(
        &mut world,
        &TestPacket::discover(MAC).option(50, &[10, 77, 0, 100]),
    );
    for (code, host) in [(3, 100), (6, 6), (7, 7), (44, 44), (150, 150)] {
        assert_eq!(read.get(code), Some(&[10, 77, 0, host][..]), "{code}");
    }
    assert_ne!(read.address(16), ip("10.77.0.100"));
}

#[test]
fn a_reserved_address_goes_to_the_nic_that_asks() {
    let mut world = World::of(
        "- {kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', other_macs: ['52:54:00:00:00:51']}",
    );
    let reserved = ip("10.77.0.50");
    for nic in [MAC, OTHER, MAC] {
        assert_eq!(world.lease(nic), reserved);
        assert_eq!(world.bound(reserved).unwrap().mac.unwrap().0, nic);
    }
    assert_ne!(world.lease(PHONE), reserved);
}

#[test]
fn a_further_nic_does_not_take_the_address_from_a_stranger() {
    let mut world = World::of("[]");
    let address = world.lease(PHONE);
    world.write(&format!(
        "- {{kind: reservation, address: {address}, mac: '52:54:00:00:00:50', other_macs: ['52:54:00:00:00:51']}}"
    ));
    assert_ne!(world.lease(OTHER), address);
}

#[test]
fn a_class_is_for_a_group_of_reservations() {
    let mut world = World::of(
        "- {kind: settings, name: cluster, dhcp: {classes: [{name: disks, match: {groups: [storage]}, lease_secs: 77}]}}
- {kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', groups: [rack-1, storage]}
- {kind: reservation, address: 10.77.0.51, mac: '52:54:00:00:00:51', groups: [rack-1]}",
    );
    let secs = [MAC, OTHER, PHONE].map(|mac| world.reply(&TestPacket::discover(mac)).lease_secs);
    assert_eq!(secs, [Some(77), Some(3600), Some(3600)]);
}

#[test]
fn a_reservation_has_classes_of_its_own() {
    let mut world = World::of(
        "- {kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', classes: [
            {name: ipxe, match: {user_classes: [iPXE]}, lease_secs: 77, options: {'67': own.ipxe}}]}
- {kind: reservation, address: 10.77.0.51, mac: '52:54:00:00:00:51', classes: [{name: gone, ignore: true}]}",
    );
    let file = |world: &mut World, packet: TestPacket| offer(world, &packet).file();
    assert_eq!(
        file(&mut world, TestPacket::discover(MAC).ipxe()),
        "own.ipxe"
    );
    assert_eq!(
        file(&mut world, TestPacket::discover(MAC).pxe(7)),
        "snponly.efi"
    );
    assert_ne!(
        file(&mut world, TestPacket::discover(PHONE).ipxe()),
        "own.ipxe"
    );
    let ack = world.reply(&TestPacket::select(MAC, ip("10.77.0.50")).ipxe());
    assert_eq!(ack.lease_secs, Some(77));
    assert_eq!(
        world.answer(&TestPacket::discover(OTHER)),
        Err(Reason::Ignored)
    );
}

#[test]
fn boot_fields_and_their_options_can_differ() {
    for (fields, file, option) in [
        (
            "boot_file: a.0, options: {'66': 10.77.0.8, '67': b.cfg}",
            "a.0",
            "b.cfg",
        ),
        (
            "boot_file: '', options: {'66': 10.77.0.8, '67': b.cfg}",
            "",
            "b.cfg",
        ),
        ("boot_file: a.0, options: {'66': 10.77.0.8}", "a.0", "a.0"),
    ] {
        let mut world = World::of(&format!(
            "- {{{LAB}, boot_data_for_all: true, keep_option_66: true, next_server: 10.77.0.9, {fields}}}"
        ));
        let device = TestPacket::discover(MAC).option(55, &[66, 67]);
        for packet in [device, TestPacket::discover(MAC).pxe(0)] {
            assert_eq!(
                boot(&mut world, &packet),
                format!("10.77.0.9 {file}"),
                "{fields}"
            );
            assert_eq!(
                text(&mut world, &packet, 66).unwrap(),
                "10.77.0.8",
                "{fields}"
            );
            assert_eq!(text(&mut world, &packet, 67).unwrap(), option, "{fields}");
        }
    }
}

#[test]
fn firmware_gets_the_boot_server_in_option_66_unless_the_subnet_keeps_it() {
    for (keeps, option) in [(false, "10.77.0.9"), (true, "10.77.0.8")] {
        let mut world = World::of(&format!(
            "- {{{LAB}, boot_data_for_all: true, keep_option_66: {keeps}, next_server: 10.77.0.9, options: {{'66': 10.77.0.8}}}}"
        ));
        let packet = TestPacket::discover(MAC).pxe(0);
        assert_eq!(text(&mut world, &packet, 66).unwrap(), option);
    }
}
