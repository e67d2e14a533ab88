//! DHCP knows the bonds and the static addresses of machines.

use muster_model::state::Grant;
use muster_model::{Machine, Object, Reservation, State};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::lease_world::{COMMITTED, MARGIN, World, client, foreign, ip, mac_of, owner, taken};

const M1: Uuid = Uuid::from_u128(1);

fn put_machine(world: &mut World, number: u128, nics: &[u8], network: Option<Value>) {
    let machine = Machine {
        name: format!("m{number}"),
        uuid: Uuid::from_u128(number),
        macs: nics.iter().copied().map(mac_of).collect(),
        params: network
            .map(|network| ("network".to_owned(), network))
            .into_iter()
            .collect(),
        ..serde_json::from_value(json!({"name": "m", "macs": []})).unwrap()
    };
    world.put(Object::Machine(machine)).result.unwrap();
}

fn reserve_for_m1(world: &mut World) {
    let reservation = Reservation {
        machine: Some(M1),
        ..owner(ip(50))
    };
    world.put(Object::Reservation(reservation)).result.unwrap();
}

fn bond(left: u8, right: u8) -> Option<Value> {
    Some(json!({
        "ethernets": {
            "left": {"match": {"macaddress": mac_of(left)}},
            "right": {"match": {"macaddress": mac_of(right)}},
        },
        "bonds": {"bond0": {"interfaces": ["left", "right"], "dhcp4": true}},
    }))
}

fn fixed(hosts: impl IntoIterator<Item = u8>) -> Option<Value> {
    let addresses = hosts.into_iter().map(|host| format!("{}/24", ip(host)));
    Some(json!({"ethernets": {"lan": {"addresses": addresses.collect::<Vec<_>>()}}}))
}

fn reload(world: &mut World) {
    let rows = world.state.rows().unwrap().into_iter();
    world.state = State::load(rows.map(|row| (row.key, row.value.unwrap()))).unwrap();
}

#[test]
fn a_bond_gets_the_reserved_address_that_its_other_port_has_booted_with() {
    let mut world = World::founded();
    put_machine(&mut world, 1, &[1, 2, 3], bond(1, 2));
    reserve_for_m1(&mut world);
    world.bind(&client(2), ip(50)).unwrap();
    reload(&mut world);
    world.bind(&client(1), ip(50)).unwrap();
    assert_eq!(world.bind(&client(3), ip(50)), taken(ip(50)));
    assert_eq!(world.offer(&client(3)).unwrap().1, Grant::Pool);
    world.bind(&client(2), ip(50)).unwrap();
}

#[test]
fn the_members_of_a_bond_share_a_pool_lease_and_a_reservation_by_mac() {
    let mut world = World::founded();
    put_machine(&mut world, 1, &[1, 2], bond(1, 2));
    world.bind(&client(2), ip(103)).unwrap();
    assert_eq!(world.offer(&client(1)), Some((ip(103), Grant::Binding)));
    assert_eq!(
        world.bind(&client(1), ip(103)).unwrap().mac,
        Some(mac_of(1))
    );

    world.release(&client(1), ip(103)).result.unwrap();
    world.reclaim();
    assert_eq!(world.bind(&client(9), ip(103)), taken(ip(103)));

    world.reserve(ip(52), 2).result.unwrap();
    assert_eq!(world.offer(&client(1)), Some((ip(52), Grant::Reservation)));
    world.reserve(ip(51), 1).result.unwrap();
    assert_eq!(world.offer(&client(1)), Some((ip(51), Grant::Reservation)));
    assert_eq!(world.offer(&client(2)), Some((ip(52), Grant::Reservation)));
}

#[test]
fn a_bond_with_the_mac_of_another_machine_does_not_get_its_address() {
    let mut world = World::founded();
    put_machine(&mut world, 1, &[1], None);
    put_machine(&mut world, 2, &[2], bond(2, 1));
    world.reserve(ip(50), 1).result.unwrap();
    world.bind(&client(1), ip(50)).unwrap();
    assert_eq!(world.bind(&client(2), ip(50)), foreign(ip(50)));
    world.bind(&client(2), ip(103)).unwrap();
    assert_eq!(world.bind(&client(1), ip(103)), taken(ip(103)));
}

#[test]
fn a_new_nic_takes_the_reserved_address_over_unless_a_machine_has_the_old_one() {
    for (is_reused, is_taken_over) in [(true, false), (false, true)] {
        let mut world = World::founded();
        put_machine(&mut world, 1, &[1], None);
        reserve_for_m1(&mut world);
        world.bind(&client(1), ip(50)).unwrap();
        put_machine(&mut world, 1, &[2], None);
        if is_reused {
            put_machine(&mut world, 2, &[1], None);
        }
        assert_eq!(world.bind(&client(2), ip(50)).is_ok(), is_taken_over);
        assert_eq!(world.bind(&client(1), ip(50)), foreign(ip(50)));
    }
}

#[test]
fn no_new_client_gets_a_static_address_and_an_old_one_keeps_it() {
    let mut world = World::founded();
    world.bind(&client(7), ip(100)).unwrap();
    put_machine(&mut world, 1, &[1], fixed(100..109));
    for _ in 0..2 {
        assert_eq!(world.offer(&client(8)), Some((ip(109), Grant::Pool)));
        assert_eq!(world.bind(&client(8), ip(101)), foreign(ip(101)));
        world.bind(&client(7), ip(100)).unwrap();
        reload(&mut world);
    }

    world.pass(COMMITTED + MARGIN);
    world.apply(muster_model::Command::Expire);
    assert_eq!(world.bind(&client(7), ip(100)), foreign(ip(100)));
    put_machine(&mut world, 1, &[1], None);
    world.bind(&client(8), ip(101)).unwrap();
}

#[test]
fn a_site_with_its_own_param_of_that_name_has_no_static_addresses() {
    let mut world = World::founded();
    put_machine(&mut world, 1, &[1], fixed([100]));
    assert_eq!(world.bind(&client(8), ip(100)), foreign(ip(100)));
    let own = serde_json::from_value(json!({"name": "network"})).unwrap();
    world.put(Object::Param(own)).result.unwrap();
    reload(&mut world);
    world.bind(&client(8), ip(100)).unwrap();
}

#[test]
fn a_bond_releases_its_address_unless_another_member_may_have_it() {
    for (members, renewals, is_released) in [
        (&[1][..], 0, true),
        (&[2, 1], 0, false),
        (&[1, 2, 1], 1, false),
        (&[2, 1], 2, true),
    ] {
        let mut world = World::founded();
        put_machine(&mut world, 1, &[1, 2], bond(1, 2));
        for member in members {
            world.bind(&client(*member), ip(103)).unwrap();
        }
        for _ in 0..renewals {
            world.pass(COMMITTED / 2);
            world.bind(&client(1), ip(103)).unwrap();
        }
        reload(&mut world);
        world.release(&client(1), ip(103)).result.unwrap();
        world.reclaim();
        let is_free = world.bind(&client(9), ip(103)).is_ok();
        assert_eq!(is_free, is_released, "{members:?} {renewals}");
    }
}
