//! Bonds, static addresses, reservations without a quorum, and the IPv6 addresses of firmware.

use serde_json::{Value, json};

use super::cluster::member;
use crate::rules::cases::{bind, client, delete, mac, put, uuid};
use crate::rules::schema_5::blanks::{NODE, REMOVED_NODE};
use crate::rules::schema_5::{SceneLog, sealed, with};
use crate::rules::schema_6::claims::{claim, lab};
use crate::rules::schema_6::permissions::{team, user};
use crate::rules::schema_7::machines::{attempt, edit, install};
use crate::rules::schema_7::network::{saw, subnet6};

pub fn second_nic(machine: u8) -> u8 {
    machine + 0x60
}

/// Gives a machine a second NIC, and a bond of both.
pub fn bonded(machine: u8) -> Value {
    let macs = [machine, second_nic(machine)].map(mac);
    let network = json!({
        "ethernets": {"left": {"match": {"macaddress": macs[0]}}, "right": {"match": {"macaddress": macs[1]}}},
        "bonds": {"bond0": {"interfaces": ["left", "right"], "dhcp4": true}},
    });
    edit(
        machine,
        json!({"macs": macs, "params": {"network": network}}),
    )
}

/// The field `params`, with a static address.
fn static_address(address: &str) -> Value {
    let network = json!({"ethernets": {"lan": {"addresses": [format!("{address}/24")]}}});
    json!({"params": {"network": network}})
}

pub fn with_static_address(machine: u8, address: &str) -> Value {
    edit(machine, static_address(address))
}

fn reserve_for_machine(address: &str, machine: u8) -> Value {
    let reservation = json!({"address": address, "machine": uuid(machine)});
    put("reservation", reservation)
}

fn reserve(address: &str, nic: u8) -> Value {
    put("reservation", json!({"address": address, "mac": mac(nic)}))
}

/// The members of a bond share a reserved address, and one from the pool.
pub fn bonds(log: &mut SceneLog) {
    log.send([bonded(1), bonded(2), reserve_for_machine("10.77.0.50", 1)]);
    for (machine, address) in [(1, "10.77.0.50"), (2, "10.77.0.51")] {
        let nics = [second_nic(machine), machine, 3];
        log.send(nics.map(|nic| bind(&client(nic), address)));
    }
}

/// A new NIC gets the reserved address at once, unless another machine has the old one.
pub fn replaced_nics(log: &mut SceneLog) {
    for (machine, address) in [(1, "10.77.0.50"), (2, "10.77.0.51")] {
        log.send([
            reserve_for_machine(address, machine),
            bind(&client(machine), address),
            edit(machine, json!({"macs": [mac(second_nic(machine))]})),
        ]);
    }
    log.send([
        edit(3, json!({"macs": [mac(3), mac(2)]})),
        bind(&client(second_nic(1)), "10.77.0.50"),
        bind(&client(second_nic(2)), "10.77.0.51"),
    ]);
}

/// No new client gets the static address that an operator has set. Those of tenants and claims keep nobody out.
pub fn static_addresses(log: &mut SceneLog) {
    let profile = with(json!({"name": "fixed"}), static_address("10.77.0.53"));
    lab(log);
    log.send([
        team(&["read", "write"]),
        user("ann", "team"),
        with_static_address(3, "10.77.0.50"),
        claim("ci", 1, static_address("10.77.0.51")),
    ]);
    log.by("ann", with_static_address(2, "10.77.0.52"));
    log.by("ann", put("profile", profile));
    for host in 50..=53 {
        log.send([bind(&client(host), &format!("10.77.0.{host}"))]);
    }
    log.send([
        with_static_address(2, "10.77.0.54"),
        bind(&client(54), "10.77.0.54"),
        delete("profile", "fixed"),
        install(3, "deb"),
    ]);
    log.send(attempt(3, "done"));
}

/// Only an apply stores the reservation of a router's or a node's address, and no client gets that.
pub fn unserved_reservations(log: &mut SceneLog) {
    for (nic, address) in [(0x50, "10.77.0.1"), (0x51, "10.77.0.11")] {
        let object = json!({"reservation": {"address": address, "mac": mac(nic)}});
        log.send([
            reserve(address, nic),
            json!({"apply": {"object": object, "digested_by": 1, "fields": {}}}),
            bind(&client(nic), address),
        ]);
    }
}

/// The address of a changed reservation stays blocked, also after the setting is off. A removed node needs a confirmation.
pub fn without_quorum(log: &mut SceneLog) {
    let serve = |is_on: bool| put("settings", json!({"reservations_without_quorum": is_on}));
    let unblock = |through: u64| json!({"unblock_addresses": {"through": through}});
    let confirm_off = |node: Value| json!({"confirm_node_off": {"node": node}});
    log.send([
        serve(true),
        reserve("10.77.0.50", 0x50),
        reserve("10.77.0.51", 0x51),
        reserve("10.77.0.50", 0x52),
        bind(&client(0x52), "10.77.0.50"),
        serve(false),
        delete("reservation", "10.77.0.51"),
        bind(&client(0x53), "10.77.0.51"),
        json!({"add_member": {"member": member(2, json!({}))}}),
        json!({"remove_member": {"node": NODE}}),
        confirm_off(NODE.into()),
        confirm_off(REMOVED_NODE.into()),
        unblock(1),
        unblock(u64::MAX),
    ]);
}

/// An IPv6 address is unconfirmed until the OS takes or uses it, and again when an installer boots.
pub fn firmware_addresses(log: &mut SceneLog) {
    let address = json!({"address": "2001:db8:77:0:5054:ff:fe00:1"});
    let step = |name: &str| saw(1, json!({name: address}));
    let [boots, reports] = attempt(1, "done");
    log.send([
        subnet6(json!({})),
        step("bound6"),
        step("os_bound6"),
        install(1, "deb"),
        boots,
        saw(
            1,
            json!({"script": {"boots": "deb", "revision": 5, "attempt": 1}}),
        ),
        saw(1, json!({"kernel": {"path": "k"}})),
        step("os_bound6"),
        step("used6"),
        reports,
    ]);
}

/// What zones that publish, and IPv6 subnets with options and relays, can have.
pub fn new_fields(log: &mut SceneLog) {
    let zone = |more: Value| {
        let plain = json!({"name": "lab.test", "round_robin": true, "update_servers": ["192.0.2.53"],
            "publish": "forward", "tsig_key": "muster", "tsig_algorithm": "hmac-sha512", "tsig_secret_sealed": sealed()});
        put("zone", with(plain, more))
    };
    let zones = [
        json!({"update_servers": []}),
        json!({"update_servers": ["192.0.2.53:0"]}),
        json!({"update_servers": vec!["192.0.2.53"; 5]}),
        json!({"tsig_key": null}),
        json!({"name": "0.77.10.in-addr.arpa"}),
        json!({}),
    ];
    let subnets = [
        json!({"options": {"1": "0x00"}}),
        json!({"options": {"56": "2001:db8:77::1"}}),
        json!({"relay_interfaces": [{}]}),
        json!({"relay_interfaces": [{"interface_id": "vlan0.10", "link_address": "fe80::1"}]}),
    ];
    log.send(zones.map(zone));
    log.send(subnets.map(subnet6));
}
