//! Imported leases, zones and virtual IPs.

use serde_json::{Value, json};

use super::blanks::NOW;
use super::{HOUR, SceneLog, with};
use crate::rules::BEGIN;
use crate::rules::cases::{bind, client, delete, mac, member, put};

/// The subnet of the site.
pub fn lab(more: Value) -> Value {
    let plain = json!({"name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.20-10.77.0.99"],
        "routers": ["10.77.0.1"], "discovery": true});
    put("subnet", with(plain, more))
}

/// A lease of another server that ends so many hours after the log begins.
pub fn old_lease(client: u8, address: &str, hours: u64) -> Value {
    let begin = BEGIN.0 / 1000;
    json!({"address": address, "mac": mac(client), "hostname": "old\u{7}",
        "renewed_secs": begin + HOUR, "until_secs": begin + hours * HOUR})
}

pub fn import(leases: &[Value]) -> Value {
    json!({"import_leases": {"node": 1, "leases": leases}})
}

pub fn serve_at(addresses: &[&str]) -> Value {
    put("settings", json!({"service_addresses": addresses}))
}

/// An import replaces only what an import has written.
pub fn imports(log: &mut SceneLog) {
    let without_id = |number: u8| with(client(number), json!({"client_id": null}));
    let sent = json!({"bind": {"client": without_id(0x50), "address": "10.77.0.50", "node": 1,
        "sent": {"at": NOW, "xid": 7}}});
    log.send([
        sent.clone(),
        sent,
        import(&[
            old_lease(0x51, "10.77.0.50", 48),
            old_lease(0x51, "10.77.0.51", 48),
            old_lease(0x52, "10.77.0.52", 48),
            old_lease(0x53, "10.77.0.53", 0),
            old_lease(0x53, "192.0.2.1", 48),
        ]),
        import(&[
            old_lease(0x50, "10.77.0.50", 480),
            old_lease(0x51, "10.77.0.54", 72),
            old_lease(0x55, "10.77.0.52", 72),
        ]),
        bind(&without_id(0x56), "10.77.0.54"),
        bind(&without_id(0x51), "10.77.0.54"),
    ]);
}

/// Which zones and records can be written.
pub fn zones(log: &mut SceneLog) {
    let zone = |records: Value| {
        let zone = json!({"name": "lab.example", "subnets": ["lab"], "forwarders": ["10.77.0.2"]});
        put("zone", with(zone, json!({"records": records})))
    };
    let address = json!({"name": "a", "type": "A", "value": "10.77.0.1"});
    let alias = |name: &str, of: &str| json!({"name": name, "type": "CNAME", "value": of});
    let mail = json!({"name": "@", "type": "MX", "value": "10 a"});
    log.send([
        // Aliases may form a loop.
        zone(json!([address, mail, alias("b", "c"), alias("c", "b")])),
        zone(json!([address, alias("a", "b")])),
        put("zone", json!({"name": "Lab.Example."})),
        delete("zone", "lab.example"),
    ]);
}

/// A virtual IP is nobody else's.
pub fn virtual_ips(log: &mut SceneLog) {
    log.send([
        serve_at(&["10.77.0.11/24"]),
        serve_at(&["10.77.0.50/24"]),
        serve_at(&["10.77.0.60/24", "10.77.0.61/24"]),
        serve_at(&["10.77.0.60/24"]),
        bind(&client(0x57), "10.77.0.60"),
    ]);
}

/// Leases, machines and reservations may have names that others have.
pub fn names_of_clients(log: &mut SceneLog) {
    let named = |number: u8, more: Value| {
        let client = with(client(number), json!({"hostname": "printer"}));
        with(client, more)
    };
    let infiniband = |id: &str| json!({"boots": false, "link": ["10.77.0.11"], "client_id": id});
    let far = json!({"name": "far", "cidr": "10.78.0.0/24", "pools": ["10.78.0.20-10.78.0.99"]});
    log.send([
        put("zone", json!({"name": "lab.example"})),
        put("subnet", far),
        bind(&named(0x50, json!({})), "10.77.0.50"),
        bind(&client(0x52), "10.77.0.52"),
        bind(&named(0x52, json!({})), "10.77.0.52"),
        bind(&named(0x50, json!({"link": ["10.78.0.1"]})), "10.78.0.50"),
        bind(&named(0x50, json!({"client_id": "ff01"})), "10.77.0.53"),
    ]);
    // One port, as its firmware and as Linux name it.
    for prefix in ["20", "ff000000000002000002c900"] {
        let port = infiniband(&format!("{prefix}0002c90300a1b2c3"));
        log.send([bind(&port, "10.77.0.55")]);
    }
    for (name, number) in ["db", "DB", "db.x", "all", "localhost"].iter().zip(0x70..) {
        let reservation =
            json!({"address": format!("10.77.0.{number}"), "mac": mac(number), "name": "db"});
        log.send([
            put("machine", json!({"name": name, "macs": [mac(number)]})),
            put("reservation", reservation),
        ]);
    }
}

/// What clients depend on can be taken away.
pub fn changes_that_hurt(log: &mut SceneLog) {
    log.send([
        json!({"add_member": {"member": member("n2", "10.77.0.12")}}),
        serve_at(&["10.77.0.10/24"]),
        lab(json!({"dns_servers": ["10.77.0.10"]})),
        json!({"remove_member": {"node": 1}}),
        put("settings", json!({"dns_forwarders": ["10.77.0.12"]})),
        bind(
            &with(client(0x50), json!({"link": ["10.77.0.12"]})),
            "10.77.0.50",
        ),
        lab(json!({"pools": ["10.77.0.20-10.77.0.29"]})),
        delete("subnet", "lab"),
    ]);
}
