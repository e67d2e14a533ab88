//! When firmware is told to load the shim or GRUB of a medium.
use crate::world::*;
use serde_json::{Value, json};

fn put(world: &mut World, object: Value) {
    world.put(serde_json::from_value(object).unwrap());
}

/// The OSes `a` and `b`, and a machine with these fields.
fn world(mut machine: Value) -> World {
    let mut world = World::new();
    put(
        &mut world,
        json!({"artifact": {"path": "iso", "size": 9, "sha256": "ab".repeat(32)}}),
    );
    for (name, os, arch) in [
        ("a", "a", "x86_64"),
        ("b", "b", "x86_64"),
        ("b-arm64", "b", "arm64"),
    ] {
        let boot = json!({"kernel": "linux", "shim": "shim", "grub": "grub"});
        put(
            &mut world,
            json!({"medium": {"name": name, "system": os, "arch": arch, "iso": "iso", "boot": boot}}),
        );
        put(&mut world, json!({"bootenv": {"name": os, "system": os}}));
    }
    machine["name"] = json!("m1");
    machine["uuid"] = json!("6ba7b810-9dad-11d1-80b4-00c04fd430c8");
    machine["macs"] = json!(["52:54:00:00:00:50"]);
    put(&mut world, json!({"machine": machine}));
    world
}

fn file(world: &mut World, architecture: u16) -> String {
    world
        .reply(&TestPacket::discover(MAC).pxe(architecture))
        .boot
        .unwrap()
        .file
}

#[test]
fn secure_boot_loads_the_shim_of_what_the_machine_boots() {
    let (none, own) = (json!({}), json!({"uefi-x64": "own.efi"}));
    for (bootenv, secure, loaders, architecture, expected) in [
        ("a", true, &none, 7, "signed/a/shimx64.efi"),
        ("b", true, &own, 7, "signed/b/shimx64.efi"),
        ("b", true, &none, 11, "signed/b-arm64/shimaa64.efi"),
        ("b", true, &none, 0, "undionly.kpxe"),
        ("b", false, &none, 7, "snponly.efi"),
        ("hold", true, &none, 7, "signed/a/shimx64.efi"),
        ("hold", true, &own, 7, "own.efi"),
        ("local", true, &none, 7, "signed/none.efi"),
        ("local", true, &own, 7, "own.efi"),
    ] {
        let machine =
            json!({"bootenv": bootenv, "loaders": loaders, "params": {"secure-boot": secure}});
        assert_eq!(
            file(&mut world(machine.clone()), architecture),
            expected,
            "{machine}"
        );
    }
}

#[test]
fn arm64_loads_the_grub_of_its_medium_if_there_is_no_ipxe() {
    let mut world = world(json!({"bootenv": "b"}));
    assert_eq!(file(&mut world, 11), "ipxe-arm64.efi");
    world.lacking = vec!["ipxe-arm64.efi", "snponly-arm64.efi"];
    assert_eq!(file(&mut world, 11), "signed/b-arm64/grubaa64.efi");
    put(
        &mut world,
        json!({"artifact": {"path": "ipxe-arm64.efi", "size": 9, "sha256": "cd".repeat(32)}}),
    );
    assert_eq!(file(&mut world, 11), "ipxe-arm64.efi");
}

#[test]
fn the_shim_comes_from_a_node_that_has_the_medium() {
    let mut world = world(json!({"bootenv": "a", "params": {"secure-boot": true}}));
    world.holders = vec![world.state.member_named("b").unwrap().id];
    let boot = world.reply(&TestPacket::discover(MAC).pxe(7)).boot.unwrap();
    assert_eq!(boot.server, Some(PEER));
}
