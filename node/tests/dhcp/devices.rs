//! Boot data for clients that are no PXE firmware: switches, phones and U-Boot boards.

use serde_json::json;

use crate::world::{MAC, OTHER, Read, TestPacket, World};

#[test]
fn a_device_gets_boot_data_only_from_a_class_that_names_it() {
    let mut world = World::with(|lab| {
        lab.options.insert("67".into(), "for-firmware.efi".into());
        lab.classes = serde_json::from_value(json!([
            {"name": "switch", "match": {"vendor_classes": ["Arista*"]}, "options": {"67": "http://ztp/bootstrap"}},
            {"name": "board", "match": {"vendor_classes": ["U-Boot*"]}, "options": {"67": "boot.scr"}},
            {"name": "phone", "match": {"user_classes": ["phone"]}, "options": {"66": "tftp.example.org"}},
            {"name": "router", "match": {"vendor_classes": ["cisco"]}, "next_server": "10.77.0.9", "options": {"67": "a.cfg"}},
            {"name": "short", "match": {"vendor_classes": ["udhcp*"]}, "lease_secs": 600},
            {"name": "wide", "match": {"vendor_classes": ["d*"]}, "options": {"67": "wide"}},
            {"name": "all", "match": {"vendor_classes": ["*"]}, "options": {"67": "all"}},
        ]))
        .unwrap();
    });
    world.machine_with("leaf1", OTHER, |it| {
        drop(it.options.insert("67".into(), "own".into()))
    });
    for (mac, code, class, siaddr, server, file) in [
        (
            MAC,
            60,
            "Arista;DCS-7050",
            "0.0.0.0",
            "",
            "http://ztp/bootstrap",
        ),
        (
            MAC,
            60,
            "U-Boot.armv8",
            "10.77.0.1",
            "10.77.0.1",
            "boot.scr",
        ),
        (MAC, 77, "phone", "0.0.0.0", "tftp.example.org", ""),
        (MAC, 60, "cisco", "10.77.0.9", "10.77.0.9", "a.cfg"),
        (OTHER, 60, "cisco", "10.77.0.9", "10.77.0.9", "own"),
        (OTHER, 60, "udhcp 1.36", "10.77.0.1", "10.77.0.1", "own"),
        (MAC, 60, "udhcp 1.36", "0.0.0.0", "", ""),
        (OTHER, 60, "MSFT 5.0", "0.0.0.0", "", ""),
        (OTHER, 60, "d-i", "0.0.0.0", "", ""),
        (MAC, 60, "MSFT 5.0", "0.0.0.0", "", ""),
    ] {
        let packet = TestPacket::discover(mac)
            .option(code, class.as_bytes())
            .option(55, &[1, 66, 67]);
        let read = Read::of(&world.reply(&packet), &packet);
        let text = |code| String::from_utf8(read.get(code).unwrap_or_default().to_vec()).unwrap();
        let got = [
            read.address(20).to_string(),
            text(66),
            text(67),
            read.file(),
        ];
        assert_eq!(got, [siaddr, server, file, file], "{class}");
    }
}
