//! Reservations that nodes serve without a quorum, and the addresses that stay blocked because of that.

use muster_model::{Command, Object, ObjectKind, Octets, Reservation, Revision, Settings};

use crate::lease_world::{World, client, ip, mac_of, owner, taken};

fn set(world: &mut World, is_on: bool) -> Revision {
    let settings = Settings {
        reservations_without_quorum: is_on,
        ..world.state.settings().clone()
    };
    let outcome = world.put(Object::Settings(Box::new(settings)));
    outcome.result.unwrap();
    outcome.revision
}

/// The setting is on, and address 50 is reserved for client 1.
fn site() -> World {
    let mut world = World::founded();
    set(&mut world, true);
    world.reserve(ip(50), 1).result.unwrap();
    world
}

fn unblock(world: &mut World, through: Revision) {
    world
        .apply(Command::UnblockAddresses { through })
        .result
        .unwrap();
}

fn unreserve(world: &mut World, address: std::net::Ipv4Addr) -> Revision {
    let outcome = world.apply(Command::Delete {
        kind: ObjectKind::Reservation,
        key: address.to_string(),
    });
    outcome.result.unwrap();
    outcome.revision
}

#[test]
fn only_a_reservation_by_mac_is_served_and_only_to_its_client() {
    let mut world = site();
    assert_eq!(
        world.state.lease_without_quorum(&client(1), ip(50)),
        Some(120)
    );
    assert_eq!(world.state.lease_without_quorum(&client(2), ip(50)), None);
    let by_id = Reservation {
        client_id: Some(Octets(b"id".to_vec())),
        other_macs: vec![mac_of(2)],
        ..owner(ip(51))
    };
    world.put(Object::Reservation(by_id)).result.unwrap();
    assert_eq!(world.state.lease_without_quorum(&client(2), ip(51)), None);
    set(&mut world, false);
    assert_eq!(world.state.lease_without_quorum(&client(1), ip(50)), None);
}

#[test]
fn an_address_that_another_client_has_is_not_served_and_stays_with_that_client() {
    let mut world = site();
    let (address, _) = world.offer(&client(2)).unwrap();
    world.bind(&client(2), address).unwrap();
    world.reserve(address, 3).result.unwrap();
    assert_eq!(world.state.lease_without_quorum(&client(3), address), None);
    unreserve(&mut world, address);
    world.bind(&client(2), address).unwrap();
}

#[test]
fn an_address_is_blocked_until_its_last_change_is_everywhere() {
    let mut world = site();
    let first = world.reserve(ip(50), 2).revision;
    assert_eq!(world.state.lease_without_quorum(&client(2), ip(50)), None);
    world.reserve(ip(50), 1).result.unwrap();
    assert_eq!(
        world.state.lease_without_quorum(&client(1), ip(50)),
        Some(120)
    );
    let last = world.reserve(ip(50), 2).revision;
    unblock(&mut world, first);
    assert_eq!(world.bind(&client(2), ip(50)), taken(ip(50)));
    unblock(&mut world, last);
    world.bind(&client(2), ip(50)).unwrap();
}

#[test]
fn the_pool_does_not_offer_the_address_of_a_deleted_reservation_yet() {
    let mut world = site();
    let usual = world.offer(&client(2));
    let (address, _) = usual.unwrap();
    world.reserve(address, 3).result.unwrap();
    let deleted = unreserve(&mut world, address);
    assert_ne!(world.offer(&client(2)), usual);
    assert_eq!(world.bind(&client(2), address), taken(address));
    unblock(&mut world, deleted);
    assert_eq!(world.offer(&client(2)), usual);
}

#[test]
fn changes_are_blocked_until_all_nodes_know_that_the_setting_is_off() {
    let mut world = site();
    world.reserve(ip(51), 3).result.unwrap();
    let turned_off = set(&mut world, false);
    world.reserve(ip(50), 2).result.unwrap();
    assert_eq!(world.bind(&client(2), ip(50)), taken(ip(50)));
    unblock(&mut world, turned_off);
    world.reserve(ip(51), 4).result.unwrap();
    world.bind(&client(4), ip(51)).unwrap();
}

#[test]
fn a_second_nic_that_becomes_a_client_of_its_own_has_to_wait() {
    let mut world = site();
    let both = Reservation {
        mac: Some(mac_of(1)),
        other_macs: vec![mac_of(2)],
        ..owner(ip(50))
    };
    world.put(Object::Reservation(both)).result.unwrap();
    assert_eq!(world.state.lease_without_quorum(&client(2), ip(50)), None);
    world.bind(&client(2), ip(50)).unwrap();
    assert_eq!(world.state.lease_without_quorum(&client(1), ip(50)), None);
    world.reserve(ip(50), 2).result.unwrap();
    assert_eq!(world.bind(&client(2), ip(50)), taken(ip(50)));
}
