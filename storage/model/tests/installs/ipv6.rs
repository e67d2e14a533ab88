//! Which IPv6 addresses a machine has after its boots and installs.

use std::net::Ipv6Addr;

use muster_model::Subnet6;
use serde_json::json;

use super::*;

const ADDRESS: Ipv6Addr = Ipv6Addr::new(0x2001, 0xdb8, 0x77, 0, 0x5054, 0xff, 0xfe00, 1);

fn world() -> World {
    let mut world = World::new();
    world.put(Object::Subnet6(Box::new(Subnet6 {
        name: "lab".into(),
        cidr: "2001:db8:77::/64".parse().unwrap(),
        ..Subnet6::default()
    })));
    world
}

fn is_published(world: &World) -> bool {
    let machine = world.state.machine("m1").unwrap();
    assert_eq!(world.state.taken_addresses6(machine), [ADDRESS]);
    world.state.addresses6_of(machine) == [ADDRESS]
}

#[test]
fn without_ipv4_the_address_of_the_firmware_counts() {
    let mut world = world();
    world.saw(A, TimelineStep::Bound6 { address: ADDRESS });
    assert!(is_published(&world));
    world.order(1);
    world.boot(A);
    assert!(is_published(&world));
}

#[test]
fn with_ipv4_an_address_counts_from_its_use_by_an_os_until_the_next_install() {
    let mut world = world();
    let address = [10, 77, 0, 50].into();
    world.saw(A, TimelineStep::Bound { address });
    world.saw(A, TimelineStep::Bound6 { address: ADDRESS });
    assert!(!is_published(&world));

    world.saw(A, TimelineStep::OsBound6 { address: ADDRESS });
    for boot in [TimelineStep::Bound6 { address: ADDRESS }, kernel()] {
        world.saw(A, boot);
        assert!(is_published(&world));
    }
    world.order(1);
    world.open(A);
    assert!(is_published(&world));
    world.saw(A, kernel());
    assert!(!is_published(&world));
}

/// A machine with IPv4, whose installer has started. Returns the order of the install.
fn start_install(world: &mut World) -> Revision {
    let address = [10, 77, 0, 50].into();
    world.saw(A, TimelineStep::Bound { address });
    let order = world.order(1);
    world.boot(A);
    order
}

fn is_new(world: &World) -> bool {
    let machine = world.state.machine("m1").unwrap();
    world.state.is_new_address6(machine, ADDRESS)
}

#[test]
fn the_request_of_an_installer_confirms_nothing() {
    for has_firmware_asked in [true, false] {
        let mut world = world();
        if has_firmware_asked {
            world.saw(A, TimelineStep::Bound6 { address: ADDRESS });
        }
        let order = start_install(&mut world);
        world.saw(A, TimelineStep::OsBound6 { address: ADDRESS });
        assert!(!is_new(&world), "its renewals write nothing");
        world.report(order, 1, InstallStatus::Done);
        assert!(!is_published(&world));

        assert!(is_new(&world));
        world.saw(A, TimelineStep::OsBound6 { address: ADDRESS });
        assert!(is_published(&world));
    }
}

#[test]
fn an_install_over_ipv6_leaves_its_address() {
    let mut world = world();
    world.saw(A, TimelineStep::Bound6 { address: ADDRESS });
    let order = start_install(&mut world);
    world.saw(A, TimelineStep::Used6 { address: ADDRESS });
    world.report(order, 1, InstallStatus::Done);
    world.saw(A, TimelineStep::Bound6 { address: ADDRESS });
    assert!(is_published(&world));
}

#[test]
fn a_static_ipv4_address_counts_unless_it_may_be_for_storage() {
    let boot_nic = json!({"match": {"macaddress": MAC}});
    let storage = ["10.0.8.5/24"];
    let routed = json!({"addresses": ["10.77.0.5/24"], "gateway4": "10.77.0.1"});
    let on_boot_nic = json!({"match": {"macaddress": MAC}, "addresses": ["10.77.0.5/24"]});
    let bond = json!({"interfaces": ["a"], "addresses": ["10.77.0.5/24"]});
    let vlan = json!({"id": 8, "link": "a", "addresses": storage});
    for (network, keeps_record) in [
        (json!({"ethernets": {"eno1": routed}}), false),
        (json!({"ethernets": {"a": on_boot_nic}}), false),
        (
            json!({"ethernets": {"a": boot_nic}, "bonds": {"b": bond}}),
            false,
        ),
        (
            json!({"ethernets": {"a": boot_nic, "eno2": {"addresses": storage}}}),
            true,
        ),
        (
            json!({"ethernets": {"a": boot_nic}, "vlans": {"v": vlan}}),
            true,
        ),
    ] {
        let mut world = world();
        let mut machine = world.state.machine("m1").unwrap().clone();
        machine.params.insert("network".into(), network.clone());
        world.put(Object::Machine(machine));
        world.saw(A, TimelineStep::Bound6 { address: ADDRESS });
        assert_eq!(is_published(&world), keeps_record, "{network}");
        world.saw(A, TimelineStep::OsBound6 { address: ADDRESS });
        assert!(is_published(&world), "{network}");
    }
}
