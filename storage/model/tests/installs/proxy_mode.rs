//! Addresses from another DHCP server, and the reasons for which machines wait.

use std::net::Ipv4Addr;

use muster_model::ExternalLease;
use serde_json::json;

use super::*;

const FIRST: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 50);
const SECOND: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 51);
const OTHER: Mac = Mac([0x52, 0x54, 0, 0, 0, 2]);

fn subnet(mode: &str) -> Object {
    let subnet = json!({"name": "lab", "cidr": "10.77.0.0/24", "mode": mode});
    serde_json::from_value(json!({"subnet": subnet})).unwrap()
}

fn site() -> World {
    let mut world = World::new();
    world.put(subnet("proxy"));
    world
}

/// A node sees a REQUEST. Returns whether it writes.
fn request(world: &mut World, mac: Mac, address: Ipv4Addr) -> bool {
    let lease = ExternalLease { mac, address };
    let Some(command) = world.state.external_lease_update(A, lease) else {
        return false;
    };
    world.propose(command).unwrap();
    true
}

/// An answer of the state, which must be the same after a restart.
fn ask<T: PartialEq + std::fmt::Debug>(world: &World, question: impl Fn(&State) -> T) -> T {
    let rows = world.state.rows().unwrap().into_iter();
    let loaded = State::load(rows.filter_map(|row| Some((row.key, row.value?)))).unwrap();
    assert_eq!(question(&loaded), question(&world.state));
    question(&loaded)
}

fn client(world: &World, address: Ipv4Addr) -> Option<Mac> {
    ask(world, |state| state.external_client(address))
}

fn address_of_m1(world: &World) -> Option<Ipv4Addr> {
    ask(world, |state| {
        state.address_of_machine(state.machine("m1")?, world.now)
    })
}

fn last_wait(world: &World) -> Option<String> {
    ask(world, |state| Some(state.last_wait(M1)?.0.to_owned()))
}

fn wait(why: &str) -> TimelineStep {
    TimelineStep::Script {
        boots: "hold".into(),
        revision: Revision(0),
        attempt: None,
        why: why.into(),
    }
}

#[test]
fn a_machine_has_the_address_that_it_requested_last() {
    let mut world = site();
    for address in [FIRST, SECOND] {
        assert!(request(&mut world, MAC, address));
        assert_eq!(address_of_m1(&world), Some(address));
        assert_eq!(client(&world, address), Some(MAC));
    }
    assert_eq!(client(&world, FIRST), None);
    assert!(world.timeline().under_way.is_none());
}

#[test]
fn only_a_change_of_an_external_lease_is_written() {
    let mut world = site();
    request(&mut world, MAC, FIRST);
    for (mac, address) in [
        (MAC, FIRST),
        (OTHER, SECOND),
        (MAC, Ipv4Addr::new(192, 0, 2, 1)),
    ] {
        assert!(!request(&mut world, mac, address), "{mac} {address}");
    }
    let lease = ExternalLease {
        mac: MAC,
        address: FIRST,
    };
    world
        .propose(Command::SawExternalLease { node: B, lease })
        .unwrap();
    assert_eq!(world.timeline().facts.len(), 1);
}

#[test]
fn a_machine_loses_the_address_that_another_client_takes() {
    for is_registered in [false, true] {
        let mut world = site();
        if is_registered {
            world.put(Object::Machine(Machine {
                uuid: Uuid::from_u128(0x12),
                macs: vec![OTHER],
                ..machine_named("m2")
            }));
        }
        request(&mut world, MAC, FIRST);
        assert!(request(&mut world, OTHER, FIRST));
        assert_eq!(address_of_m1(&world), None);
        assert_eq!(client(&world, FIRST), is_registered.then_some(OTHER));
    }
}

#[test]
fn external_leases_count_only_in_proxy_mode() {
    let mut world = site();
    request(&mut world, MAC, FIRST);
    world.put(subnet("full"));
    assert_eq!(address_of_m1(&world), None);
    assert_eq!(client(&world, FIRST), None);
    assert!(!request(&mut world, MAC, SECOND));
}

#[test]
fn the_last_reason_counts_until_the_machine_comes_further() {
    let mut world = World::new();
    for (why, facts) in [("one", 1), ("one", 1), ("two", 2)] {
        world.pass(10);
        world.saw(A, wait(why));
        assert_eq!(last_wait(&world).as_deref(), Some(why));
        assert_eq!(world.timeline().facts.len(), facts);
    }
    for (step, why) in [(TimelineStep::ProxyOffered, Some("two")), (kernel(), None)] {
        world.pass(10);
        world.saw(A, step);
        assert_eq!(last_wait(&world).as_deref(), why);
    }
}

#[test]
fn a_long_reason_is_cut_between_characters() {
    let stored = wait(&"ä".repeat(1000)).shortened();
    assert_eq!(stored, wait(&"ä".repeat(300)));
}
