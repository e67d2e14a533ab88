//! Which interfaces and addresses are served, in a network namespace of its own. Needs root.
use std::net::Ipv4Addr;
use std::process::Command as Process;

use muster_node::dhcp::interfaces::{Interfaces, nics};
use muster_node::dhcp::links::links;
use muster_raft::ListenAddresses;
use muster_storage::Mac;
use nix::net::if_::if_nametoindex;
use nix::sched::{CloneFlags, unshare};

fn ip(arguments: &str) {
    let status = Process::new("ip").args(arguments.split(' ')).status();
    assert!(status.unwrap().success(), "ip {arguments}");
}

/// The node's address is on its loopback, and neither of its NICs has one.
#[test]
#[ignore = "needs root"]
fn an_address_on_the_loopback_is_served_by_the_nics_that_are_named() {
    unshare(CloneFlags::CLONE_NEWNET).expect("root, to make a network namespace");
    let own = Ipv4Addr::new(10, 255, 0, 11);
    let all = ListenAddresses::default();
    ip("link set lo up");
    ip("link add card1 address 02:00:00:00:00:0a type veth peer name card2");
    ip("link set card1 up");
    ip("link set card2 up");
    let named = |names: &[&str]| Interfaces::Named(names.iter().map(|it| (*it).into()).collect());
    assert_eq!(
        named(&["card1"]).routed(&all).unwrap().addresses,
        [] as [Ipv4Addr; 0]
    );
    assert_eq!(links(&named(&["card1"]), &all).unwrap().absent, ["card1"]);

    ip("address add 10.255.0.11/32 dev lo");
    for (interfaces, by) in [
        (Interfaces::All, None),
        (named(&["lo"]), None),
        (named(&["card1"]), Some("card1")),
    ] {
        let routed = interfaces.routed(&all).unwrap();
        assert_eq!(routed.addresses, [own], "{interfaces:?}");
        let by = by.map(|name| [if_nametoindex(name).unwrap()].into());
        assert_eq!(routed.only_by, by, "{interfaces:?}");
        assert_eq!(links(&interfaces, &all).unwrap().absent, [] as [&str; 0]);
    }
    assert_eq!(
        links(&named(&["card1", "card3"]), &all).unwrap().absent,
        ["card3"]
    );
    assert_eq!(
        named(&["card3"]).routed(&all).unwrap().addresses,
        [] as [Ipv4Addr; 0]
    );

    // A NIC is one by which the node may ask for an address that it has.
    let address = "10.77.0.11".parse().unwrap();
    assert_eq!(nics(own.into()).unwrap().unwrap(), []);
    assert_eq!(nics(address).unwrap(), None);
    ip("address add 10.77.0.11/24 dev card1");
    let nic = Mac([2, 0, 0, 0, 0, 10]);
    assert_eq!(nics(address).unwrap().unwrap(), [nic]);
}
