//! Which IPv6 addresses a machine has after its boots and installs.

use std::net::Ipv6Addr;

use muster_model::Subnet6;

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
    world.saw(A, Step::Bound6 { address: ADDRESS });
    assert!(is_published(&world));
    world.order(1);
    world.boot(A);
    assert!(is_published(&world));
}

#[test]
fn with_ipv4_an_address_counts_from_its_use_by_an_os_until_the_next_install() {
    let mut world = world();
    let address = [10, 77, 0, 50].into();
    world.saw(A, Step::Bound { address });
    world.saw(A, Step::Bound6 { address: ADDRESS });
    assert!(!is_published(&world));

    world.saw(A, Step::OsBound6 { address: ADDRESS });
    for boot in [Step::Bound6 { address: ADDRESS }, kernel()] {
        world.saw(A, boot);
        assert!(is_published(&world));
    }
    world.order(1);
    world.open(A);
    assert!(is_published(&world));
    world.saw(A, kernel());
    assert!(!is_published(&world));
}
