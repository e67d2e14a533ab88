//! The different ways in which sites keep their servers and networks in NetBox.

use muster_import::Imported;
use muster_model::ObjectKind;
use serde_json::{Value, json};

use crate::cluster::NetboxCluster;
use crate::lists::{NetBox, assert_reported, mac, macs_by_name, reservations, subnets};

fn gateway() -> Value {
    json!({"tags": [{"slug": "gateway"}]})
}

fn subnet_names(imported: &Imported) -> Vec<&str> {
    subnets(imported)
        .iter()
        .map(|subnet| &*subnet.name)
        .collect()
}

fn machine_of(device: usize, name: &str, macs: &[u8]) -> Value {
    let macs: Vec<String> = macs.iter().copied().map(mac).collect();
    json!({"machine": {"name": name, "macs": macs, "labels": {"muster/source-id": format!("netbox:{device}")}}})
}

#[test]
fn the_server_that_runs_muster_is_a_device() {
    let mut netbox = NetBox::new();
    netbox.prefix("10.1.0.0/24", json!({}));
    for number in [2, 5] {
        let port = netbox.server(&format!("m{number}"), number);
        netbox.address(&format!("10.1.0.{number}/24"), Some(port), json!({}));
    }
    let mut cluster = NetboxCluster::new(&[([10, 1, 0, 2].into(), mac(99).parse().unwrap())]);
    // In a running sync, the server gets another NIC.
    for number in [2, 3] {
        netbox.interfaces[0]["mac_address"] = mac(number).into();
        cluster.sync(&netbox.import()).unwrap();
        let problems = |address| {
            let record = cluster.state.object(ObjectKind::Reservation, address);
            cluster.state.problems(&record.unwrap().object)
        };
        let expected = "10.1.0.2 is the address of node `n1`, and no client gets it";
        assert_eq!(problems("10.1.0.2"), [expected]);
        assert!(problems("10.1.0.5").is_empty());
    }
}

#[test]
fn the_gateway_is_on_the_interface_of_a_firewall() {
    let mut netbox = NetBox::new();
    netbox.prefix("10.1.0.0/24", json!({}));
    let port = netbox.server("fw1", 1);
    netbox.address("10.1.0.1/24", Some(port), gateway());
    let imported = netbox.import();
    assert_eq!(json!(subnets(&imported)[0].routers), json!(["10.1.0.1"]));
    assert!(reservations(&imported).is_empty());
    assert_reported(&imported, "10.1.0.1/24 of fw1", "that of a router");

    netbox.imported_before(json!([{"reservation": {"address": "10.1.0.1", "mac": mac(1)}}]));
    let imported = netbox.import();
    assert_eq!(reservations(&imported), ["10.1.0.1 1 -"]);
    assert_reported(&imported, "10.1.0.1/24 of fw1", "It stays reserved");
    NetboxCluster::new(&[]).sync(&imported).unwrap();
}

/// The device `db1` with `eno1` and `idrac`, which are both for management only.
fn server_with_management_port() -> NetBox {
    let mut netbox = NetBox::new();
    netbox.prefix("10.1.0.0/24", json!({}));
    let device = netbox.device(
        "db1",
        json!({"primary_ip4": {"id": 1}, "oob_ip": {"id": 2}}),
    );
    netbox.interface(device, Some(mac(2)), json!({}));
    for number in [1, 9] {
        let port = netbox.interface(device, Some(mac(number)), json!({"mgmt_only": true}));
        netbox.address(&format!("10.1.0.{number}/24"), Some(port), json!({}));
    }
    netbox
}

#[test]
fn beside_an_out_of_band_address_the_primary_one_belongs_to_the_machine() {
    let netbox = server_with_management_port();
    netbox.imported_before(json!([
        machine_of(1, "db1", &[2]),
        {"reservation": {"address": "10.1.0.1", "mac": mac(1), "name": "db1-bmc"}},
        {"reservation": {"address": "10.1.0.9", "mac": mac(9), "name": "db1-bmc"}},
    ]));
    for imported in [netbox.import(), server_with_management_port().import()] {
        assert_eq!(macs_by_name(&imported), ["db1 1+2"]);
        assert_eq!(
            reservations(&imported),
            ["10.1.0.1 1 -", "10.1.0.9 9 db1-bmc"]
        );
    }
}

/// Its only other port is `idrac`. A switch with two management ports looks the same.
fn server_with_only_management_ports() -> NetBox {
    let mut netbox = server_with_management_port();
    netbox.interfaces[0]["mac_address"] = Value::Null;
    netbox
}

#[test]
fn a_device_that_was_no_machine_stays_as_it_was() {
    let mut netbox = server_with_only_management_ports();
    netbox.imported_before(json!([
        {"reservation": {"address": "10.1.0.1", "mac": mac(1), "name": "db1"}},
        {"reservation": {"address": "10.1.0.9", "mac": mac(9), "name": "db1"}},
    ]));
    let mut cluster = NetboxCluster::new(&[]);
    cluster.put(
        json!({"machine": {"name": "found1", "macs": [mac(1)], "uuid": uuid::Uuid::from_u128(1)}}),
    );
    for _ in ["first", "second"] {
        let imported = netbox.import();
        assert!(macs_by_name(&imported).is_empty());
        assert_eq!(
            reservations(&imported),
            ["10.1.0.1 1 db1", "10.1.0.9 9 db1"]
        );
        assert_reported(&imported, "db1", "clear `Management only`");
        cluster.sync(&imported).unwrap();
    }

    netbox.interfaces[1]["mgmt_only"] = false.into();
    let imported = netbox.import();
    assert_eq!(macs_by_name(&imported), ["db1 1"]);
    assert_eq!(
        reservations(&imported),
        ["10.1.0.1 1 -", "10.1.0.9 9 db1-bmc"]
    );
}

#[test]
fn a_new_device_with_only_management_ports_becomes_a_machine() {
    let reservation =
        |address, number| json!({"reservation": {"address": address, "mac": mac(number)}});
    let cases = [
        ("a first import", None),
        (
            "it has the address of another device",
            Some(json!([reservation("10.1.0.1", 7)])),
        ),
        (
            "it replaces a device with the same MACs",
            Some(json!([
                machine_of(5, "db1", &[1]),
                reservation("10.1.0.1", 1),
                reservation("10.1.0.9", 9)
            ])),
        ),
    ];
    for (case, before) in cases {
        let netbox = server_with_only_management_ports();
        if let Some(objects) = before {
            netbox.imported_before(objects);
        }
        for _ in ["first", "second"] {
            let imported = netbox.import();
            assert_eq!(macs_by_name(&imported), ["db1 1"], "{case}");
            let expected = ["10.1.0.1 1 -", "10.1.0.9 9 db1-bmc"];
            assert_eq!(reservations(&imported), expected, "{case}");
        }
    }
}

#[test]
fn a_management_port_takes_no_mac_from_another_machine() {
    let mut netbox = server_with_management_port();
    netbox.server("web1", 1);
    netbox.imported_before(json!([
        machine_of(1, "db1", &[2]),
        machine_of(2, "web1", &[1]),
        {"reservation": {"address": "10.1.0.1", "mac": mac(1), "name": "db1-bmc"}},
    ]));
    let imported = netbox.import();
    assert_eq!(macs_by_name(&imported), ["db1 2", "web1 1"]);
    assert_eq!(
        reservations(&imported),
        ["10.1.0.1 1 -", "10.1.0.9 9 db1-bmc"]
    );
    assert_reported(&imported, "of db1", "Another device has this MAC");
}

#[test]
fn a_machine_keeps_the_mac_of_its_bond_when_the_member_becomes_its_port() {
    let mut netbox = server_with_management_port();
    netbox.interfaces[0]["type"]["value"] = "lag".into();
    netbox.interfaces[1]["lag"] = json!({"id": 1});
    netbox.addresses[0]["assigned_object_id"] = 1.into();
    netbox.imported_before(json!([machine_of(1, "db1", &[2])]));
    assert_eq!(macs_by_name(&netbox.import()), ["db1 1+2"]);
}

#[test]
fn the_members_of_the_bond_with_the_primary_address_come_first() {
    // The MACs of the bond and of its two members, and those of the machine.
    let cases = [
        (None, [Some(1), Some(2)], "db1 1+2+7"),
        (Some(2), [Some(1), Some(2)], "db1 2+1+7"),
        (Some(8), [Some(1), Some(2)], "db1 1+2+7"),
        (Some(1), [None, None], "db1 1+7"),
    ];
    for (own, members, expected) in cases {
        let mut netbox = NetBox::new();
        let device = netbox.device("db1", json!({"primary_ip4": {"id": 2}}));
        let storage = netbox.interface(device, Some(mac(7)), json!({}));
        let bond = netbox.interface(device, own.map(mac), json!({"type": {"value": "lag"}}));
        for member in members {
            netbox.interface(device, member.map(mac), json!({"lag": {"id": bond}}));
        }
        netbox.address("10.1.0.5/24", Some(storage), json!({}));
        netbox.address("10.2.0.5/24", Some(bond), json!({}));
        assert_eq!(
            macs_by_name(&netbox.import()),
            [expected],
            "{own:?} on {members:?}"
        );
    }
}

fn nested_prefixes(prefixes: &[&str], addresses: &[&str]) -> NetBox {
    let mut netbox = NetBox::new();
    netbox.server("m1", 1);
    for prefix in prefixes {
        netbox.prefix(prefix, json!({}));
    }
    for address in addresses {
        netbox.address(address, None, json!({}));
    }
    netbox
}

#[test]
fn the_masks_of_the_addresses_choose_among_nested_prefixes() {
    let prefixes = [
        "10.1.0.0/16",
        "10.1.0.0/24",
        "10.1.0.128/25",
        "10.1.1.0/24",
        "10.1.0.9/32",
    ];
    let cases: [(&[&str], &[&str]); 5] = [
        (&[], &["10.1.0.128-25", "10.1.1.0-24"]),
        (
            &["10.1.0.1/24", "10.1.0.130/24", "10.1.0.9/32"],
            &["10.1.0.0-24", "10.1.1.0-24"],
        ),
        (
            &["10.1.0.129/25", "10.1.0.130/25", "10.1.0.131/24"],
            &["10.1.0.128-25", "10.1.1.0-24"],
        ),
        (
            &["10.1.0.1/16", "10.1.0.2/16", "10.1.0.3/24"],
            &["10.1.0.0-16"],
        ),
        (
            &["10.1.0.1/16", "10.1.0.2/16", "10.1.0.3/24", "10.1.1.3/24"],
            &["10.1.0.0-24", "10.1.1.0-24"],
        ),
    ];
    for (addresses, expected) in cases {
        let imported = nested_prefixes(&prefixes, addresses).import();
        let mut names = subnet_names(&imported);
        names.retain(|name| !name.ends_with("-32"));
        assert_eq!(names, expected, "{addresses:?}");
    }
}

#[test]
fn addresses_of_another_vrf_do_not_choose_the_subnet() {
    for (vrf, expected) in [(9, "10.4.1.0-24"), (1, "10.4.0.0-16")] {
        let mut netbox = NetBox::new();
        netbox.server("m1", 1);
        for prefix in ["10.4.0.0/16", "10.4.1.0/24"] {
            netbox.prefix(prefix, json!({"vrf": {"id": 1}}));
        }
        netbox.address("10.4.1.1/24", None, json!({"vrf": {"id": 1}}));
        for address in ["10.4.9.1/16", "10.4.9.2/16"] {
            netbox.address(address, None, json!({"vrf": {"id": vrf}}));
        }
        assert_eq!(subnet_names(&netbox.import()), [expected], "VRF {vrf}");
    }
}

/// Another set may have given it a router, and an outer subnet would then be refused.
#[test]
fn a_subnet_of_an_earlier_import_stays_against_the_masks() {
    let mut netbox = nested_prefixes(&["10.1.0.0/24", "10.1.0.128/25"], &["10.1.0.130/24"]);
    netbox.address("10.1.0.1/24", None, gateway());
    netbox.imported_before(json!([{"subnet": {"name": "10.1.0.128-25", "cidr": "10.1.0.128/25"}}]));
    let imported = netbox.import();
    assert_eq!(subnet_names(&imported), ["10.1.0.128-25"]);
    assert_reported(&imported, "10.1.0.0/24", "have the mask of this prefix");
    assert_reported(&imported, "10.1.0.1/24", "is no router");

    netbox.prefixes[1]["status"]["value"] = "reserved".into();
    let imported = netbox.import();
    assert_eq!(json!(subnets(&imported)[0].routers), json!(["10.1.0.1"]));
}

#[test]
fn a_prefix_has_no_site_but_its_vlan_has() {
    let mut netbox = NetBox::new();
    netbox.prefix("10.1.0.0/24", json!({"site": null, "vlan": {"id": 1}}));
    netbox.prefix("10.2.0.0/24", json!({"site": null, "vlan": {"id": 2}}));
    let port = netbox.server("m1", 1);
    let id = netbox.address("10.1.0.5/24", Some(port), json!({}));
    netbox.devices[0]["primary_ip4"] = json!({"id": id});
    let imported = netbox.import();
    assert!(subnets(&imported).is_empty());
    assert_reported(&imported, "10.1.0.0/24", "--vlan-prefixes");
    assert_reported(&imported, "10.1.0.5/24", "is in no imported subnet");

    netbox.vlans.push(1);
    let imported = netbox.import();
    assert_eq!(subnet_names(&imported), ["10.1.0.0-24"]);
    assert_reported(&imported, "10.2.0.0/24", "has no site");
}

#[test]
fn the_report_asks_for_a_site_only_where_that_makes_a_subnet() {
    let mut netbox = NetBox::new();
    netbox.server("m1", 1);
    netbox.prefix(
        "10.0.0.0/8",
        json!({"site": null, "status": {"value": "container"}}),
    );
    netbox.prefix("2001:db8::/32", json!({"site": null}));
    let imported = netbox.import();
    assert_reported(&imported, "10.0.0.0/8", "Only active");
    assert_reported(&imported, "2001:db8::/32", "IPv6 prefixes are not imported");
    assert!(!imported.report().contains("has no site"));
}

#[test]
fn a_pool_is_kept_as_addresses_with_the_status_dhcp() {
    let mut netbox = NetBox::new();
    netbox.prefix("10.1.0.0/24", json!({}));
    let port = netbox.server("m1", 1);
    let dhcp = || json!({"status": {"value": "dhcp"}});
    for last in [102, 100, 101, 104, 105, 106, 255] {
        netbox.address(&format!("10.1.0.{last}/24"), None, dhcp());
    }
    netbox.address("10.1.0.103/24", Some(port), dhcp());
    netbox.address("10.1.0.105/24", None, json!({}));
    let imported = netbox.import();
    assert!(subnets(&imported)[0].pools.is_empty());
    assert_reported(&imported, "10.1.0.100/24", "--dhcp-addresses");

    netbox.how.dhcp_addresses = true;
    for _ in ["first", "second"] {
        let pools = [
            "10.1.0.100-10.1.0.102",
            "10.1.0.104-10.1.0.104",
            "10.1.0.106-10.1.0.106",
        ];
        assert_eq!(json!(subnets(&netbox.import())[0].pools), json!(pools));
    }
    // A forgotten flag does not delete the pools.
    netbox.how.dhcp_addresses = false;
    assert!(netbox.refusal().contains("give --dhcp-addresses"));
}

/// A site that imports with `--dhcp-addresses`, and has these from 10.1.0.50 to 10.1.0.60.
fn site_with_dhcp_addresses() -> NetBox {
    let mut netbox = NetBox::new();
    netbox.how.dhcp_addresses = true;
    netbox.server("m1", 1);
    netbox.prefix("10.1.0.0/24", json!({}));
    for last in 50..=60 {
        let dhcp = json!({"status": {"value": "dhcp"}});
        netbox.address(&format!("10.1.0.{last}/24"), None, dhcp);
    }
    netbox
}

#[test]
fn dhcp_addresses_do_not_hide_that_the_ranges_are_lost() {
    // The range is beside the addresses, or has one more than they.
    for (first, last) in [
        ("10.1.0.100/24", "10.1.0.200/24"),
        ("10.1.0.50/24", "10.1.0.61/24"),
    ] {
        let mut netbox = site_with_dhcp_addresses();
        netbox.import();
        netbox.range(first, last, json!({}));
        netbox.import();
        netbox.ranges[0]["role"] = "other".into();
        assert!(netbox.refusal().contains("lists no IP range"), "{first}");

        netbox.ranges.clear();
        netbox.how.allow_empty = true;
        netbox.import();
        // From now on the site has no ranges, and may delete an address like any other object.
        netbox.how.allow_empty = false;
        netbox.addresses.pop();
        let pools = json!(subnets(&netbox.import())[0].pools);
        assert_eq!(pools, json!(["10.1.0.50-10.1.0.59"]), "{first}");
    }
}

#[test]
fn dhcp_addresses_in_a_range_that_is_not_imported_are_no_pool() {
    for more in [
        json!({"role": "vpn"}),
        json!({"status": {"value": "reserved"}}),
    ] {
        let mut netbox = site_with_dhcp_addresses();
        netbox.range("10.1.0.53/24", "10.1.0.54/24", more.clone());
        netbox.range("10.1.0.52/24", "10.1.0.57/24", more.clone());
        netbox.range("10.1.0.55/24", "10.1.0.55/24", more.clone());
        let of_other_vrf = json!({"role": "vpn", "vrf": {"id": 1}});
        netbox.range("10.1.0.59/24", "10.1.0.60/24", of_other_vrf);
        let imported = netbox.import();
        let pools = json!(["10.1.0.50-10.1.0.51", "10.1.0.58-10.1.0.60"]);
        assert_eq!(json!(subnets(&imported)[0].pools), pools, "{more}");
        for last in 52..=57 {
            let address = format!("10.1.0.{last}/24");
            assert_reported(&imported, &address, "its IP range is not imported");
        }
    }
}

#[test]
fn the_primary_address_is_not_the_lowest() {
    let mut netbox = NetBox::new();
    let device = netbox.device("db1", json!({"primary_ip4": {"id": 2}}));
    for number in [4, 5] {
        netbox.prefix(&format!("10.208.{number}.0/24"), json!({}));
        let port = netbox.interface(device, Some(mac(number)), json!({}));
        netbox.address(&format!("10.208.{number}.21/24"), Some(port), json!({}));
    }
    let mut cluster = NetboxCluster::new(&[]);
    cluster.sync(&netbox.import()).unwrap();
    let state = &cluster.state;
    let primary = state.address_of_machine(state.machine("db1").unwrap(), state.time());
    assert_eq!(primary, Some([10, 208, 5, 21].into()));
}
