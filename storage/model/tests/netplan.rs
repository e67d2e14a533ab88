//! Version 1 of cloud-init's network configuration is read as netplan.

use muster_model::netplan::read;
use serde_json::json;

#[test]
fn a_bond_with_a_vlan_becomes_netplan() {
    let written = json!({"network": {"version": 1, "config": [
        {"type": "physical", "id": "eno1", "name": "eno1", "mac_address": "52:54:00:00:00:01", "mtu": null,
            "subnets": [{"type": "manual"}]},
        {"type": "physical", "name": "eno2", "subnets": [{"type": "dhcp"}]},
        {"type": "bond", "name": "bond0", "bond_interfaces": ["eno1"],
            "params": {"bond-mode": "802.3ad", "bond-miimon": 100, "bond-xmit_hash_policy": "layer3+4"},
            "subnets": [{"type": "static", "address": "192.0.2.10", "netmask": "255.255.255.0", "gateway": "192.0.2.1"}]},
        {"type": "vlan", "id": "bond0.20", "name": "bond0.20", "vlan_id": 20, "vlan_link": "bond0",
            "subnets": [{"type": "static", "address": "198.51.100.10/24", "dns_nameservers": ["198.51.100.53"]}]},
        {"type": "nameserver", "address": "192.0.2.53"}, {"type": "nameserver", "search": ["example.org"]},
        {"type": "route", "destination": "203.0.113.0/24", "gateway": "198.51.100.1", "metric": 5}]}});
    let expected = json!({"version": 2,
        "ethernets": {"eno1": {"match": {"macaddress": "52:54:00:00:00:01"}},
            "eno2": {"match": {"name": "eno2"}, "dhcp4": true}},
        "bonds": {"bond0": {"interfaces": ["eno1"], "addresses": ["192.0.2.10/24"],
            "parameters": {"mode": "802.3ad", "mii-monitor-interval": 100, "transmit-hash-policy": "layer3+4"},
            "routes": [{"to": "default", "via": "192.0.2.1"}],
            "nameservers": {"addresses": ["192.0.2.53"], "search": ["example.org"]}}},
        "vlans": {"bond0.20": {"id": 20, "link": "bond0", "addresses": ["198.51.100.10/24"],
            "routes": [{"to": "203.0.113.0/24", "via": "198.51.100.1", "metric": 5}],
            "nameservers": {"addresses": ["198.51.100.53"]}}}});
    assert_eq!(read(&written), expected);
}

#[test]
fn infiniband_is_an_ethernet_with_a_mode() {
    let address = "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f2";
    let written = json!({"version": 1, "config": [
        {"type": "infiniband", "name": "fabric", "subnets": [{"type": "dhcp"}]},
        {"type": "infiniband", "name": "ib1", "mac_address": address}]});
    let expected = json!({"version": 2, "ethernets": {
        "fabric": {"match": {"name": "fabric"}, "infiniband-mode": "datagram", "dhcp4": true},
        "ib1": {"match": {"macaddress": address}, "infiniband-mode": "datagram"}}});
    assert_eq!(read(&written), expected);
}

#[test]
fn what_has_no_counterpart_stays_for_the_schema_to_refuse() {
    let written = json!({"version": 1, "config": [
        {"type": "physical", "name": "eno1", "subnets": [{"type": "dhcp", "control": "manual"}]},
        {"type": "route", "destination": "203.0.113.0/24", "gateway": "198.51.100.1"},
        {"type": "loopback", "name": "lo"}]});
    let read = read(&written);
    assert_eq!(read["ethernets"]["eno1"]["control"], "manual");
    assert_eq!(read["route"]["gateway"], "198.51.100.1");
    assert_eq!(read["loopback"]["name"], "lo");
}

#[test]
fn a_bridge_needs_no_ports() {
    let written = json!({"bridges": {"br-vm": {"addresses": ["10.205.0.1/24"]}}});
    assert_eq!(read(&written)["bridges"]["br-vm"]["interfaces"], json!([]));
}
