//! What `boot explain` and `leases why` say about boot data agrees with the replies.

use muster_node::dhcp::no_boot_file;
use muster_site::dhcp_notes::redirects;
use muster_storage::Mac;

use crate::world::{MAC, NODE, TestPacket, World};

const LAB: &str = "kind: subnet, name: lab, cidr: 10.77.0.0/24, pools: [10.77.0.100]";
const MACHINE: &str = "kind: machine, name: m1, macs: ['52:54:00:00:00:50']";

/// Where a reply sends its client: nowhere, to this cluster, or to the server that is named.
fn destination(world: &mut World, packet: &TestPacket) -> String {
    let boot = world.reply(packet).boot.unwrap_or_default();
    match boot
        .file
        .split('/')
        .nth(2)
        .filter(|_| boot.file.contains("://"))
    {
        _ if boot.file.is_empty() => "nowhere".to_owned(),
        Some(host) => host.split(':').next().unwrap().to_owned(),
        None => boot.server.unwrap().to_string(),
    }
}

#[test]
fn another_boot_server_is_named_exactly_if_a_reply_names_it() {
    let (own, old) = (&*NODE.to_string(), "10.77.0.9");
    let reservation = "- {kind: reservation, address: 10.77.0.50, mac: '52:54:00:00:00:50', next_server: 10.77.0.9}";
    let of_ipxe = "classes: [{name: a, match: {user_classes: [iPXE]}, options: {'67': 'http://old.example:81/a'}}]";
    let of_uefi = "classes: [{name: a, match: {architectures: [7]}, next_server: 10.77.0.9, boot_file: a.efi}]";
    let of_site = "- {kind: settings, name: cluster, dhcp: {options: {'66': 10.77.0.9}}}";
    let chained = "classes: [{name: a, match: {user_classes: [iPXE]}, next_server: 10.77.0.9, boot_file: ipxe.efi}]";
    let exactly_chained = format!("{chained}, exact_boot_data: true");
    for (subnet, machine, others, expected) in [
        ("", "", "", own),
        (
            "next_server: 10.77.0.9, options: {'67': old.efi}",
            "",
            "",
            old,
        ),
        ("next_server: 10.77.0.9", "", "", old),
        ("next_server: 10.77.0.9, mode: proxy", "", "", old),
        ("options: {'66': 10.77.0.9}", "", "", old),
        ("options: {'66': old.example}", "", "", own),
        ("options: {'67': grubx64.efi}", "", "", own),
        ("options: {'67': ''}", "", "", "nowhere"),
        ("next_server: 10.77.0.1", "", "", own),
        (chained, "", "", own),
        (&exactly_chained, "", "", old),
        (of_uefi, "", "", old),
        (of_ipxe, "", "", "old.example"),
        ("", "", reservation, old),
        ("", "", of_site, old),
        ("", "next_server: 10.77.0.9", "", old),
        (of_ipxe, "next_server: muster", reservation, own),
    ] {
        let site = format!("- {{{LAB}, {subnet}}}\n- {{{MACHINE}, {machine}}}\n{others}");
        let mut world = World::of(&site);
        let uefi = TestPacket::discover(MAC).pxe(7);
        let mut replied = destination(&mut world, &uefi);
        if replied == own && !subnet.contains("grub") {
            replied = destination(&mut world, &uefi.option(77, b"iPXE"));
        }
        let redirects = redirects(&world.state, &[Mac(MAC)], None);
        let said = redirects
            .first()
            .map_or(own, |redirect| redirect.server().unwrap_or("nowhere"));
        assert_eq!((replied.as_str(), said), (expected, expected), "{site}");
    }
}

#[test]
fn firmware_without_a_loader_is_told_what_gives_it_a_file() {
    let plain = || TestPacket::discover(MAC).option(55, &[1, 3, 209]);
    let u_boot = plain().option(60, b"U-Boot.armv8").option(93, &[0, 22]);
    let old_u_boot = plain().option(60, b"U-boot.armv7");
    let petitboot = plain().option(60, b"udhcp 1.36.1").option(93, &[0, 14]);
    let of_arch = "classes: [{name: a, match: {architectures: [12, 22]}, options: {'67': a}}]";
    let of_vendor =
        "classes: [{name: a, match: {vendor_classes: ['U-Boot*']}, options: {'67': a}}]";
    for (subnet, packet, expected) in [
        (
            "",
            &u_boot,
            Some("U-Boot (architecture 22); it is no PXE client"),
        ),
        (
            "options: {'67': a}",
            &old_u_boot,
            Some("U-Boot; it is no PXE client"),
        ),
        (of_arch, &u_boot, Some("`vendor_classes`")),
        (of_vendor, &u_boot, None),
        ("options: {'67': a}, boot_data_for_all: true", &u_boot, None),
        ("mode: proxy", &u_boot, Some("on the other DHCP server")),
        (
            "",
            &petitboot,
            Some("POWER firmware or Petitboot (architecture 14)"),
        ),
        ("options: {'209': a}", &petitboot, None),
        ("", &plain().pxe(12), Some("`match: {architectures: [12]}`")),
        (of_arch, &plain().pxe(12), None),
        ("", &plain().pxe(7), None),
        ("", &plain(), None),
    ] {
        let world = World::of(&format!("- {{{LAB}, {subnet}}}"));
        let why = no_boot_file::explain(&packet.request(), &world.decide(packet));
        let fits = why
            .as_ref()
            .map(|why| expected.is_some_and(|part| why.contains(part)));
        assert_eq!(fits, expected.map(|_| true), "{subnet}: {why:?}");
    }
}
