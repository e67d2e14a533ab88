//! Addresses from other DHCP servers, IPv6, and new fields of older kinds.

use serde_json::{Value, json};

use crate::rules::cases::{bind, client, delete, mac, member, put, uuid};
use crate::rules::schema_5::blanks::{NODE, NOW};
use crate::rules::schema_5::network::lab;
use crate::rules::schema_5::{SceneLog, hash, sealed, with};
use crate::rules::schema_6::permissions::role;

pub fn saw(machine: u8, step: Value) -> Value {
    json!({"saw": {"node": 1, "seen": [{"machine": uuid(machine), "at": NOW, "step": step}]}})
}

pub fn subnet6(more: Value) -> Value {
    put(
        "subnet6",
        with(json!({"name": "lab", "cidr": "2001:db8:77::/64"}), more),
    )
}

/// In proxy mode, an address belongs to the NIC that has requested it last.
pub fn proxy_mode(log: &mut SceneLog) {
    let takes = |nic: u8| json!({"saw_external_lease": {"node": 1, "lease": {"mac": mac(nic), "address": "10.77.0.100"}}});
    log.send([
        takes(1),
        lab(json!({"mode": "proxy"})),
        saw(1, json!("proxy_offered")),
    ]);
    log.send([1, 1, 2, 0x50].map(takes));
    log.send([
        saw(
            1,
            json!({"script": {"boots": "hold", "revision": 5, "why": "it has no kernel"}}),
        ),
        lab(json!({})),
    ]);
}

/// Nodes, machines and discovered machines have IPv6 addresses.
pub fn ipv6(log: &mut SceneLog) {
    let address = "2001:db8:77:0:5054:ff:fe00:1";
    let update = json!({"id": NODE, "addresses6": ["2001:db8:77::11"]});
    log.send([
        subnet6(json!({"service_address": "2001:db8:77::10", "discovery": true})),
        json!({"update_member": with(member("n1", "10.77.0.11"), update)}),
        subnet6(json!({"service_address": "2001:db8:77::11"})),
    ]);
    log.send(
        ["offered6", "bound6", "os_bound6"].map(|step| saw(1, json!({step: {"address": address}}))),
    );
    log.send([
        json!({"discovery": {"found": {"mac": mac(0x30), "address": "0.0.0.0", "address6": "2001:db8:77::30",
            "agent": hash(0x30), "hardware": {}}}}),
        json!({"alert": {"node": 1, "trouble": {"address_declined": {"subnet": "lab", "address": address,
            "client": mac(1)}}}}),
        delete("subnet6", "lab"),
    ]);
}

/// What an IPv6 subnet cannot have.
pub fn refused_subnets(log: &mut SceneLog) {
    let refused = [
        json!({"name": "twin"}),
        json!({"cidr": "2001:db8:77::/48"}),
        json!({"cidr": "fe80::/64"}),
        json!({"service_address": "2001:db8:78::10"}),
        json!({"service_address": "2001:db8:77::"}),
        json!({"service_address": "2001:db8:77:0:5054:ff:fe00:1"}),
        json!({"dns_servers": vec!["2001:db8:77::53"; 9]}),
        json!({"domain_name": "no name"}),
        json!({"lease_secs": 0}),
    ];
    log.send([subnet6(json!({"mode": "known-only"}))]);
    log.send(refused.map(subnet6));
}

/// Features of iPXE choose a class. Settings, roles and webhooks have more to check.
pub fn new_fields(log: &mut SceneLog) {
    let class = json!({"name": "http", "match": {"ipxe_features": [19]}, "lease_secs": 300});
    let ipxe = with(client(0x50), json!({"traits": {"ipxe_features": [19]}}));
    let hook = json!({"name": "ci", "url": "https://hooks.invalid/", "events": ["machine"], "owner": "admin",
        "secret_sealed": sealed(), "headers_sealed": {"header Authorization": sealed()}});
    log.send([
        lab(json!({"always_send": ["none"]})),
        lab(json!({"classes": [class], "always_send": ["150"], "port_takeover": true, "exact_boot_data": true})),
        bind(&ipxe, "10.77.0.50"),
        bind(&client(0x52), "10.77.0.52"),
        put("settings", json!({"tftp_mtu": 1})),
        put("settings", json!({"tftp_mtu": 1420, "record_consoles": true})),
        role("service", json!({"verbs": ["console", "firmware"], "kinds": ["machines"]})),
        role("network", json!({"verbs": ["write"], "kinds": ["subnets6"]})),
        put("webhook", hook),
    ]);
}
