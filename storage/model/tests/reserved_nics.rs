//! The NICs of a reservation with `other_macs` are one client.

use muster_model::command::DhcpClient;
use muster_model::{Object, Octets, Reservation};

use crate::lease_world::{World, client, ip, mac_of, owner, taken};

#[test]
fn the_address_stays_held_for_as_long_as_any_nic_was_promised() {
    let id = Octets(b"cable".to_vec());
    let mut world = World::founded();
    let reservation = Reservation {
        client_id: Some(id.clone()),
        other_macs: vec![mac_of(2)],
        ..owner(ip(50))
    };
    world.put(Object::Reservation(reservation)).result.unwrap();
    let cable = DhcpClient {
        client_id: Some(id),
        ..client(1)
    };
    let radio = DhcpClient {
        lease_secs: Some(60),
        ..client(2)
    };
    let first = world.bind(&cable, ip(50)).unwrap();
    let second = world.bind(&radio, ip(50)).unwrap();
    assert!(second.expires_at < first.expires_at);
    assert_eq!(second.held_until, first.held_until);
    assert_eq!(world.state.confirmable(&cable, ip(50), world.now), None);

    world.reserve(ip(50), 3).result.unwrap();
    assert_eq!(world.bind(&client(3), ip(50)), taken(ip(50)));
}
