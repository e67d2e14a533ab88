//! On InfiniBand, firmware sends a MAC and Linux only a client identifier.

use muster_model::command::DhcpClient;
use muster_model::{Mac, Machine, Object, Octets, Reservation};

use crate::lease_world::{World, ip};

fn client(mac: Option<Mac>, id: Option<&[u8]>) -> DhcpClient {
    DhcpClient {
        mac,
        client_id: id.map(|it| Octets(it.to_vec())),
        boots: mac.is_some(),
        link: vec![ip(1)],
        requested: None,
        lease_secs: None,
        hostname: None,
        relay: None,
        traits: Default::default(),
    }
}

const MAC: Mac = Mac([0x00, 0x02, 0xc9, 0x12, 0x34, 0x56]);

#[test]
fn firmware_and_linux_get_the_same_reserved_address() {
    let id = hex::decode("ff000000000002000002c9000002c90300123456").unwrap();
    let (firmware, linux) = (client(Some(MAC), Some(&id)), client(None, Some(&id)));
    let by_id = Reservation {
        client_id: serde_json::from_value(format!("0x{}", hex::encode(&id)).into()).unwrap(),
        ..Reservation::default()
    };
    let by_mac = Reservation {
        mac: Some(MAC),
        ..Reservation::default()
    };
    for reservation in [by_id, by_mac] {
        let reservation = Object::Reservation(Reservation {
            address: ip(9),
            ..reservation
        });
        let mut world = World::founded();
        world.put(reservation).result.unwrap();
        world.bind(&firmware, ip(9)).unwrap();
        assert_eq!(world.offer(&linux).unwrap().0, ip(9));
        world.bind(&linux, ip(9)).unwrap();
        world.bind(&firmware, ip(9)).unwrap();
        world
            .bind(&client(None, Some(b"\xffanother port")), ip(9))
            .unwrap_err();
    }
}

#[test]
fn firmware_and_linux_get_the_same_address_of_a_pool() {
    let id = hex::decode("ff000000000002000002c9000002c90300123456").unwrap();
    let (firmware, linux) = (client(Some(MAC), None), client(None, Some(&id)));
    let mut world = World::founded();
    world.bind(&firmware, ip(100)).unwrap();
    assert_eq!(world.bind(&linux, ip(100)).unwrap().mac, Some(MAC));

    // An OS keeps the address that it has, until it boots from the network.
    let mut world = World::founded();
    world.bind(&linux, ip(101)).unwrap();
    let machine = Machine {
        name: "m1".to_owned(),
        uuid: uuid::Uuid::from_u128(1),
        macs: vec![MAC],
        bootenv: "local".to_owned(),
        ..Machine::default()
    };
    world.put(Object::Machine(machine)).result.unwrap();
    assert_eq!(world.offer(&linux).unwrap().0, ip(101));
    world.bind(&firmware, ip(100)).unwrap();
    assert_eq!(world.offer(&linux).unwrap().0, ip(100));
}
