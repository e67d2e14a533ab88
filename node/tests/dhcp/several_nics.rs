//! The names of machines with several NICs and static addresses.

use hickory_proto::op::Message;
use muster_node::dns::answer::DnsDecision;

use crate::names::{NO_ADDRESS, ask_from, check, query, send};
use crate::world::World;

const SITE: &str = "
- {kind: zone, name: lab.example}
- {kind: subnet, name: storage, cidr: 10.1.0.0/24}
- kind: machine
  name: db1
  macs: ['52:54:00:00:01:01', '52:54:00:00:01:02']
  params:
    network:
      ethernets:
        a-storage: {match: {macaddress: '52:54:00:00:01:02'}, addresses: [10.1.0.5/24]}
        b-private: {addresses: [192.168.9.5/24]}
        lan: {match: {macaddress: '52:54:00:00:01:01'}, addresses: [10.77.0.5/24], gateway4: 10.77.0.1}
";

#[test]
fn a_name_resolves_first_to_the_address_in_the_network_of_the_asker() {
    let world = World::of(SITE);
    for (asker, expected) in [
        ("10.1.0.200", "10.1.0.5, 10.77.0.5"),
        ("10.77.0.200", "10.77.0.5, 10.1.0.5"),
        ("192.0.2.200", "10.77.0.5, 10.1.0.5"),
    ] {
        assert_eq!(ask_from(&world, asker, "db1.lab.example A"), expected);
    }
}

#[test]
fn a_static_address_has_the_name_of_its_machine_unless_it_is_reserved_for_another() {
    let mut world = World::of(SITE);
    check(&world, &[("10.77.0.5", "db1.lab.example.")]);
    world.write("[{kind: reservation, address: 10.77.0.5, mac: '52:54:00:00:09:09'}]");
    check(&world, &[("10.77.0.5", NO_ADDRESS)]);
}

#[test]
fn fixed_addresses_take_turns_only_in_a_zone_that_asks_for_it() {
    for (round_robin, expected) in [(false, ["10.9.0.1"; 2]), (true, ["10.9.0.1", "10.9.0.2"])] {
        let world = World::of(&format!(
            "[{{kind: zone, name: lab.example, round_robin: {round_robin}, \
               records: [{{name: nfs, value: 10.9.0.1}}, {{name: nfs, value: 10.9.0.2}}]}}]"
        ));
        let first_answer = |id: u16| {
            let mut question: Message = query("nfs.lab.example A");
            question.metadata.id = id;
            let DnsDecision::Send(response, _) = send(&world, "10.77.0.200", &question) else {
                panic!("no response");
            };
            response.answers[0].data.to_string()
        };
        assert_eq!([10, 11].map(first_answer), expected);
    }
}
