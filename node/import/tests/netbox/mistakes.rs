//! How objects are translated, and that mistakes in NetBox take nothing away.

use muster_model::SubnetMode;
use serde_json::{Value, json};

use crate::lists::{NetBox, assert_reported, mac, machines, macs_by_name, reservations, subnets};

#[test]
fn a_server_with_a_bond_a_vlan_and_a_bmc() {
    let mut netbox = NetBox::new();
    netbox.prefix("10.1.0.0/24", json!({}));
    netbox.prefix("10.2.0.0/24", json!({}));
    let more = json!({"primary_ip4": {"id": 1}, "oob_ip": {"id": 3}, "rack": {"name": "R 12"}, "position": 7.0, "tags": [{"slug": "gpu"}]});
    let device = netbox.device("db1.example.org", more);
    let bond = netbox.interface(device, Some(mac(1)), json!({"type": {"value": "lag"}}));
    netbox.interface(device, Some(mac(1)), json!({"lag": {"id": bond}}));
    let second =
        json!({"lag": {"id": bond}, "mac_addresses": [{"mac_address": mac(2).to_uppercase()}]});
    netbox.interface(device, None, second);
    let vlan = json!({"type": {"value": "virtual"}, "parent": {"id": bond}});
    let vlan = netbox.interface(device, None, vlan);
    let bmc = netbox.interface(device, Some(mac(9)), json!({}));
    netbox.address("10.1.0.5/24", Some(bond), json!({}));
    netbox.address("10.2.0.5/24", Some(vlan), json!({}));
    netbox.address("10.9.0.5/24", Some(bmc), json!({}));
    netbox.address("10.1.0.6/24", Some(bond), json!({}));
    netbox.address("10.1.0.7/24", Some(bond), json!({"role": {"value": "vip"}}));
    netbox.address("10.8.0.5/24", Some(bond), json!({}));
    netbox.address("2001:db8::5/64", Some(bond), json!({}));

    let imported = netbox.import();
    assert_eq!(macs_by_name(&imported), ["db1.example.org 1+2"]);
    let expected = [
        "10.1.0.5 1+2 db1.example.org",
        "10.2.0.5 1+2 -",
        "10.9.0.5 9 db1-bmc.example.org",
    ];
    assert_eq!(reservations(&imported), expected);
    let labels = json!({
        "muster/source-id": "netbox:1", "site": "fra", "rack": "R 12", "position": "7", "role": "server", "status": "active",
        "device-type": "r650", "tag/gpu": "true",
    });
    assert_eq!(json!(machines(&imported)[0].labels), labels);
    for (address, why) in [
        ("10.1.0.6", "has another one in this subnet"),
        ("10.1.0.7", "it has a role"),
        ("10.8.0.5", "in no imported subnet"),
        ("2001:db8::5", "IPv6"),
    ] {
        assert_reported(&imported, address, why);
    }
}

#[test]
fn a_switch_gets_a_reservation_and_is_no_machine() {
    let mut netbox = NetBox::new();
    let device = netbox.device("leaf1", json!({"primary_ip4": {"id": 1}}));
    let port = netbox.interface(device, Some(mac(1)), json!({"mgmt_only": true}));
    netbox.address("10.1.0.5/24", Some(port), json!({}));
    let imported = netbox.import();
    assert!(machines(&imported).is_empty());
    assert_eq!(reservations(&imported), ["10.1.0.5 1 leaf1"]);
    assert_reported(&imported, "leaf1", "is no machine");
}

#[test]
fn a_pool_has_no_address_that_netbox_lists_as_in_use() {
    let mut netbox = NetBox::new();
    let port = netbox.server("m1", 1);
    netbox.prefix("10.1.0.0/24", json!({}));
    netbox.range("10.1.0.0/24", "10.1.0.9/24", json!({}));
    netbox.range("10.1.0.100/24", "10.1.0.255/24", json!({}));
    netbox.range(
        "10.1.0.20/24",
        "10.1.0.29/24",
        json!({"status": {"value": "reserved"}}),
    );
    netbox.range("10.1.0.30/24", "10.1.0.39/24", json!({"vrf": {"id": 1}}));
    netbox.address("10.1.0.1/24", None, json!({"tags": [{"slug": "gateway"}]}));
    netbox.address("10.1.0.110/24", Some(port), json!({}));
    netbox.address("10.1.0.120/24", None, json!({}));
    netbox.address("10.1.0.130/24", None, json!({"status": {"value": "dhcp"}}));
    netbox.address("10.1.0.140/24", None, json!({"vrf": {"id": 1}}));

    let imported = netbox.import();
    let subnet = subnets(&imported)[0];
    let pools = [
        "10.1.0.2-10.1.0.9",
        "10.1.0.100-10.1.0.119",
        "10.1.0.121-10.1.0.254",
    ];
    assert_eq!(json!(subnet.pools), json!(pools));
    assert_eq!(json!(subnet.routers), json!(["10.1.0.1"]));
    assert_eq!(subnet.mode, SubnetMode::Off);
    assert_reported(&imported, "10.1.0.20-", "Only active");
    assert_reported(&imported, "10.1.0.30-", "VRF");
}

#[test]
fn a_new_prefix_does_not_displace_a_subnet() {
    let mut netbox = NetBox::new();
    netbox.server("m1", 1);
    netbox.prefix("10.0.0.0/8", json!({"status": {"value": "container"}}));
    netbox.prefix("10.1.0.0/16", json!({}));
    netbox.prefix("10.1.0.0/24", json!({}));
    netbox.prefix("10.1.0.9/32", json!({}));
    for _ in ["first", "with a smaller prefix"] {
        let imported = netbox.import();
        let names: Vec<&str> = subnets(&imported)
            .iter()
            .map(|subnet| &*subnet.name)
            .collect();
        assert_eq!(names, ["10.1.0.0-24"]);
        assert_reported(&imported, "10.1.0.0/16", "overlaps");
        assert_reported(&imported, "10.0.0.0/8", "Only active");
        netbox.prefix("10.1.0.0/25", json!({"vlan": {"id": 1}}));
    }
}

#[test]
fn a_mistake_in_netbox_takes_nothing_from_a_machine() {
    let mut netbox = NetBox::new();
    netbox.prefix("10.1.0.0/24", json!({}));
    netbox.server("m1", 1);
    netbox.server("m2", 2);
    let port = netbox.server("m3", 3);
    netbox.address("10.1.0.3/24", Some(port), json!({}));
    netbox.import();

    netbox.devices[0]["name"] = "m2".into();
    netbox.interfaces[0]["mac_addresses"] = json!([{"mac_address": mac(2)}]);
    netbox.interfaces[2]["mac_address"] = Value::Null;
    for _ in ["first", "second"] {
        let imported = netbox.import();
        assert_eq!(macs_by_name(&imported), ["m2-1 1", "m2 2", "m3 3"]);
        assert_eq!(reservations(&imported), ["10.1.0.3 3 -"]);
        assert_reported(&imported, &mac(2), "Another device has this MAC");
        assert_reported(&imported, "m3", "keeps those of the last import");
    }
}

#[test]
fn a_device_that_is_still_there_keeps_its_machine() {
    let mut netbox = NetBox::new();
    for number in 1..=3 {
        netbox.server(&format!("m{number}"), number);
    }
    netbox.import();
    netbox.interfaces[0]["mac_address"] = mac(2).into();
    netbox.interfaces[1]["mac_address"] = Value::Null;
    netbox.interfaces[2]["mgmt_only"] = true.into();
    assert_eq!(macs_by_name(&netbox.import()), ["m1 1", "m2 2", "m3 3"]);
}

#[test]
fn a_mistake_in_netbox_takes_nothing_from_a_reservation() {
    let mut netbox = NetBox::new();
    let vrf = json!({"vrf": {"id": 1}});
    netbox.prefix("10.1.0.0/24", vrf.clone());
    netbox.range("10.1.0.1/24", "10.1.0.9/24", vrf.clone());
    let [first, second] = [1, 2].map(|number| netbox.server(&format!("m{number}"), number));
    let bmc = netbox.interface(2, Some(mac(9)), json!({"mgmt_only": true}));
    netbox.address("10.1.0.2/24", Some(second), vrf.clone());
    netbox.address("10.1.0.3/24", Some(bmc), vrf.clone());
    let before = reservations(&netbox.import());

    netbox.prefix("10.1.0.0/24", json!({"vrf": {"id": 2}, "vlan": {"id": 1}}));
    netbox.address("10.1.0.2/24", Some(first), vrf);
    netbox.interface(1, Some(mac(9)), json!({"mgmt_only": true}));
    netbox.addresses[1]["vrf"] = Value::Null;
    netbox.address("10.1.0.9/24", None, json!({}));
    let imported = netbox.import();
    assert_eq!(reservations(&imported), before);
    assert_eq!(
        json!(subnets(&imported)[0].pools),
        json!(["10.1.0.1-10.1.0.8"])
    );
    assert_reported(&imported, "10.1.0.2/24 of m1", "another one has it too");
}

#[test]
fn names_and_macs_that_muster_cannot_take() {
    let mut netbox = NetBox::new();
    netbox.server("Rack 1 / Server 2", 1);
    netbox.server("", 2);
    netbox.server("twin-a", 3);
    netbox.server("twin-b", 3);
    let device = netbox.device("blank", json!({}));
    netbox.interface(device, Some("00:00:00:00:00:00".to_owned()), json!({}));
    let imported = netbox.import();
    assert_eq!(macs_by_name(&imported), ["Rack-1-Server-2 1", "device-2 2"]);
    for device in ["twin-a", "twin-b", "blank"] {
        assert_reported(&imported, device, "is no machine");
    }
}

#[test]
fn lists_that_are_empty_or_lack_something_are_refused() {
    let site = || {
        let mut netbox = NetBox::new();
        netbox.prefix("10.1.0.0/24", json!({}));
        netbox.range("10.1.0.100/24", "10.1.0.199/24", json!({}));
        let port = netbox.server("m1", 1);
        netbox.address("10.1.0.3/24", Some(port), json!({}));
        netbox.import();
        netbox
    };
    type NetboxEdit = fn(&mut NetBox);
    let cases: [(NetboxEdit, &str); 6] = [
        (|netbox| netbox.devices.clear(), "lists no device"),
        (|netbox| netbox.prefixes.clear(), "lists no prefix"),
        (|netbox| netbox.ranges.clear(), "lists no IP range"),
        (|netbox| netbox.addresses.clear(), "lists no IP address"),
        (
            |netbox| netbox.devices[0]["interface_count"] = 2.into(),
            "1 of the 2 interfaces of device `m1`",
        ),
        (
            |netbox| netbox.interfaces[0]["count_ipaddresses"] = 2.into(),
            "1 of the 2 IP addresses",
        ),
    ];
    for (change, expected) in cases {
        let mut netbox = site();
        change(&mut netbox);
        let refusal = netbox.refusal();
        assert!(refusal.contains(expected), "{refusal}");
    }
}
