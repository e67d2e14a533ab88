//! Addresses that the site has in use itself: those of its nodes, routers and servers.

use std::net::{IpAddr, Ipv4Addr};

use muster_model::command::DhcpClient;
use muster_model::state::Grant;
use muster_model::{Command, schema};
use muster_model::{Member, NodeId, Object, ObjectKind, Reservation, Sha256};
use serde_json::json;

use crate::lease_world::*;

/// A node with this address joins; `nics` are the last octets of those that it tells of.
fn join(world: &mut World, address: Ipv4Addr, nics: &[u8]) {
    let member = Member {
        id: NodeId(0),
        name: format!("n{}", world.state.members().count() + 1),
        address: IpAddr::V4(address),
        peer_port: 8093,
        api_port: 8092,
        boot_port: 8091,
        version: String::new(),
        min_schema: schema::OLDEST,
        max_schema: schema::CURRENT,
        key_hash: Sha256([0; 32]),
        identifiers: vec![address],
        macs: nics.iter().copied().map(mac_of).collect(),
        addresses6: Vec::new(),
        witness: false,
        room: None,
    };
    let join = Command::AddMember {
        member: Box::new(member),
        token: None,
    };
    world.apply(join).result.unwrap();
}

/// A subnet whose pool has six addresses in it that are somebody's, and a node with a seventh.
fn site() -> World {
    let mut world = World::new(1);
    let subnet = json!({
        "name": "lab", "cidr": "10.77.0.0/24", "lease_secs": LEASE,
        "pools": ["10.77.0.100-10.77.0.109"],
        "routers": ["10.77.0.100"], "dns_servers": ["10.77.0.101"], "next_server": "10.77.0.102",
        "options": {"42": "10.77.0.103", "121": "10.0.0.0/8 10.77.0.104"},
        "classes": [{"name": "arm", "match": {"architectures": [11]}, "next_server": "10.77.0.105"}],
    });
    let subnet = serde_json::from_value(subnet).unwrap();
    world.put(Object::Subnet(subnet)).result.unwrap();
    join(&mut world, ip(106), &[40]);
    world
}

/// Reserves an address as a site file does.
fn apply(address: Ipv4Addr, mac: u8) -> Command {
    Command::Apply {
        object: Object::Reservation(Reservation {
            mac: Some(mac_of(mac)),
            ..owner(address)
        }),
        read: Default::default(),
        digested_by: 1,
        fields: Default::default(),
        bootenv: None,
        file: None,
        set: Default::default(),
    }
}

#[test]
fn pools_do_not_give_what_the_site_uses_itself() {
    let mut world = site();
    assert_eq!(world.state.pool_usage("lab"), (7, 10));
    for last in 100..107 {
        assert_eq!(world.bind(&client(1), ip(last)), foreign(ip(last)));
    }
    let mut given: Vec<Ipv4Addr> = (1..4)
        .map(|number| {
            let (address, _) = world.offer(&client(number)).unwrap();
            world.bind(&client(number), address).unwrap().address
        })
        .collect();
    given.sort_unstable();
    assert_eq!(given, [ip(107), ip(108), ip(109)]);
    assert_eq!(world.offer(&client(4)), None);
    let taken: Vec<u32> = world.state.pools().map(|pool| pool.taken).collect();
    assert_eq!(taken, [10]);
}

/// Whoever writes what first: a client that has an address which becomes a router's or a node's loses it
/// when it asks next. A server that is named may have its address from here, and so may a node.
#[test]
fn what_the_site_takes_into_use_is_taken_back() {
    let mut world = World::new(10);
    for number in 0..3 {
        world.bind(&client(number), ip(100 + number)).unwrap();
    }
    let subnet = json!({
        "name": "lab", "cidr": "10.77.0.0/24", "lease_secs": LEASE,
        "pools": ["10.77.0.100-10.77.0.109"],
        "routers": ["10.77.0.100"], "dns_servers": ["10.77.0.101"],
    });
    let subnet = serde_json::from_value(subnet).unwrap();
    world.put(Object::Subnet(subnet)).result.unwrap();
    assert_eq!(world.bind(&client(0), ip(100)), foreign(ip(100)));
    assert_ne!(world.offer(&client(0)).unwrap().0, ip(100));
    assert_eq!(world.offer(&client(1)), Some((ip(101), Grant::Binding)));
    world.bind(&client(1), ip(101)).unwrap();
    // A server that is started anew has given its address back, or was off for longer than its lease.
    world.release(&client(1), ip(101)).result.unwrap();
    world.reclaim();
    assert_eq!(world.offer(&client(1)), Some((ip(101), Grant::Previous)));
    assert_eq!(world.bind(&client(6), ip(101)), foreign(ip(101)));
    world.bind(&client(1), ip(101)).unwrap();
    world.bind(&client(3), ip(103)).unwrap();
    world.bind(&client(4), ip(104)).unwrap();
    join(&mut world, ip(102), &[2, 32]);
    join(&mut world, ip(103), &[33]);
    join(&mut world, ip(104), &[]);
    world.bind(&client(2), ip(102)).unwrap();
    assert_eq!(world.bind(&client(5), ip(102)), foreign(ip(102)));
    assert_eq!(world.bind(&client(3), ip(103)), foreign(ip(103)));
    world.release(&client(2), ip(102)).result.unwrap();
    world.reclaim();
    assert_eq!(world.offer(&client(2)), Some((ip(102), Grant::Previous)));
    // Of a node that has not told its NICs yet, nobody takes the address away.
    world.bind(&client(4), ip(104)).unwrap();
    assert_eq!(world.bind(&client(5), ip(104)), foreign(ip(104)));
}

/// Nodes, too, are served as other machines are.
#[test]
fn a_node_may_have_a_reservation_for_itself() {
    let mut world = site();
    assert!(world.reserve(ip(106), 9).result.is_err());
    world.reserve(ip(106), 40).result.unwrap();
    assert_eq!(
        world.offer(&client(40)),
        Some((ip(106), Grant::Reservation))
    );
    world.bind(&client(40), ip(106)).unwrap();
}

#[test]
fn routers_are_known_however_a_subnet_names_them() {
    let mut world = World::new(1);
    let subnet = json!({
        "name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.100-10.77.0.103"],
        "options": {"Router": "10.77.0.2, 10.77.0.100", "121": "10.0.0.0/8->10.77.0.101"},
        "classes": [{"name": "arm", "match": {"architectures": [11]}, "options": {"3": "10.77.0.3"}}],
    });
    let subnet = serde_json::from_value(subnet).unwrap();
    world.put(Object::Subnet(subnet)).result.unwrap();
    for last in [2, 3, 100] {
        let refused = world.reserve(ip(last), 9).result.unwrap_err().to_string();
        assert!(refused.contains("of a router"), "{refused}");
    }
    assert_eq!(world.state.pool_usage("lab"), (2, 4));
}

#[test]
fn reservations_for_what_the_site_uses_itself() {
    let own = [ip(0), ip(255), ip(100), ip(106)];
    let mut world = site();
    let problems = |world: &World, address: Ipv4Addr| {
        let reservation = world
            .state
            .object(ObjectKind::Reservation, &address.to_string());
        world.state.problems(&reservation.unwrap().object)
    };
    for (number, address) in (10..).zip(own) {
        world.apply(apply(address, number)).result.unwrap();
        // What was stored stays, and may be written again; it is not served.
        world.reserve(address, number).result.unwrap();
        let refused = world.reserve(address, 9).result.unwrap_err().to_string();
        assert!(refused.contains("reserve another one"), "{refused}");
        assert_eq!(world.bind(&client(number), address), foreign(address));
        let (offered, _) = world.offer(&client(number)).unwrap();
        assert!(!own.contains(&offered), "{offered}");
        assert_eq!(problems(&world, address).len(), 1);
    }
    // A name server may have its address from here.
    world.reserve(ip(101), 20).result.unwrap();
    assert_eq!(
        world.offer(&client(20)),
        Some((ip(101), Grant::Reservation))
    );
    world.bind(&client(20), ip(101)).unwrap();
    assert_eq!(world.bind(&client(21), ip(101)), foreign(ip(101)));
}

#[test]
fn an_apply_stores_a_reservation_that_is_not_served() {
    let mut world = site();
    let of_router_and_node = [ip(100), ip(106)];
    for address in of_router_and_node {
        let refused = world.reserve(address, 9).result.unwrap_err().to_string();
        assert!(refused.contains("reserve another one"), "{refused}");
        world.apply(apply(address, 9)).result.unwrap();
        assert_eq!(world.bind(&client(9), address), foreign(address));
        let (offered, _) = world.offer(&client(9)).unwrap();
        assert!(!of_router_and_node.contains(&offered), "{offered}");
    }
}

/// Servers mostly stand in a network of their own, which has a pool as well.
#[test]
fn servers_that_other_subnets_name_keep_their_addresses() {
    let mut world = World::new(3);
    let hall = json!({
        "name": "hall", "cidr": "10.79.0.0/24", "dns_servers": ["10.77.0.100"],
        "options": {"ntp-servers": "10.77.0.101"},
    });
    let hall = serde_json::from_value(hall).unwrap();
    world.put(Object::Subnet(hall)).result.unwrap();
    assert_eq!(world.offer(&client(1)).unwrap().0, ip(102));
    for last in [100, 101] {
        assert_eq!(world.bind(&client(1), ip(last)), foreign(ip(last)));
    }
    let delete = Command::Delete {
        kind: ObjectKind::Subnet,
        key: "hall".to_owned(),
    };
    world.apply(delete).result.unwrap();
    world.bind(&client(1), ip(100)).unwrap();
}

/// Whose a client ID or a port is shows only when it asks.
#[test]
fn a_node_may_be_reserved_its_address_by_what_is_no_mac() {
    let mut world = site();
    let reservation = json!({"address": ip(106), "client_id": "0102"});
    let reservation: Reservation = serde_json::from_value(reservation).unwrap();
    let client_id = reservation.client_id.clone();
    world.put(Object::Reservation(reservation)).result.unwrap();
    let [other, node] = [9, 40].map(|number| DhcpClient {
        client_id: client_id.clone(),
        ..client(number)
    });
    assert_eq!(world.bind(&other, ip(106)), foreign(ip(106)));
    world.bind(&node, ip(106)).unwrap();
}
