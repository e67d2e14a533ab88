//! A lease under a client identifier counts for the NIC that has it.

use muster_model::command::DhcpClient;
use muster_model::state::BootClient;
use muster_model::{ClientKey, Machine, Object, ObjectKind, Octets, Subnet};

use crate::lease_world::{World, client, ip, mac_of};

fn with_lease() -> World {
    let mut world = World::founded();
    let os = DhcpClient {
        client_id: Some(Octets(b"system".to_vec())),
        ..client(1)
    };
    let lease = world.bind(&os, ip(100)).unwrap();
    assert!(matches!(lease.client, ClientKey::Id(_)));
    world
}

#[test]
fn it_keeps_its_machine_from_being_pruned() {
    let mut world = with_lease();
    let machine = Machine {
        name: "m1".to_owned(),
        uuid: uuid::Uuid::from_u128(1),
        macs: vec![mac_of(1)],
        bootenv: "local".to_owned(),
        ..Machine::default()
    };
    world.put(Object::Machine(machine)).result.unwrap();
    let said = world.state.why_in_use(ObjectKind::Machine, "m1");
    assert_eq!(said.as_deref(), Some("it holds a lease for 10.77.0.100"));
}

#[test]
fn its_subnet_decides_whether_an_unknown_machine_is_discovered() {
    let mut world = with_lease();
    let subnet = Subnet {
        discovery: true,
        ..world.state.subnet("lab").unwrap().clone()
    };
    world.put(Object::Subnet(Box::new(subnet))).result.unwrap();
    let rule = world.state.boot_plan(&BootClient { mac: mac_of(1) }).rule;
    assert!(rule.contains("of subnet `lab`"), "{rule}");
}
