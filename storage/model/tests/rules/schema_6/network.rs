//! Reservations with several NICs and with classes, and the age of names.

use serde_json::{Value, json};

use crate::rules::cases::{bind, client, mac, put};
use crate::rules::schema_5::blanks::AN_HOUR_AGO;
use crate::rules::schema_5::network::lab;
use crate::rules::schema_5::{SceneLog, with};

/// The NIC that asks takes the address from the others. Groups and classes decide its lease time.
pub fn reservations(log: &mut SceneLog) {
    let reserve = |more: Value| {
        let plain = json!({"address": "10.77.0.150", "mac": mac(0x50), "other_macs": [mac(0x51)]});
        put("reservation", with(plain, more))
    };
    let of_group = json!({"name": "laptops", "match": {"groups": ["laptops"]}, "lease_secs": 300, "boot_file": "a"});
    let own = json!({"name": "own", "lease_secs": 200});
    let with_pool = with(own.clone(), json!({"pools": ["10.77.0.200-10.77.0.209"]}));
    let pointer = json!({"name": "10.77.0.1", "type": "PTR", "value": "router"});
    log.send([
        lab(json!({"boot_file": "x".repeat(128)})),
        lab(json!({"classes": [of_group], "boot_file": "b", "keep_option_66": true})),
        reserve(json!({"classes": [with_pool]})),
        reserve(json!({"groups": ["no name"]})),
        reserve(json!({"groups": ["laptops"], "boot_file": "c"})),
        put(
            "reservation",
            json!({"address": "10.77.0.151", "mac": mac(0x51)}),
        ),
        bind(&client(0x50), "10.77.0.150"),
        bind(&client(0x51), "10.77.0.150"),
        bind(&client(0x52), "10.77.0.150"),
        reserve(json!({"groups": ["laptops"], "classes": [own]})),
        bind(&client(0x50), "10.77.0.150"),
        put("zone", json!({"name": "lab.example", "records": [pointer]})),
    ]);
}

/// A name keeps its age when its client moves, also when the time is set back.
pub fn names(log: &mut SceneLog) {
    let far = json!({"name": "far", "cidr": "10.78.0.0/24", "pools": ["10.78.0.20-10.78.0.99"]});
    let asks = |more: Value, address: &str| bind(&with(client(0x50), more), address);
    let alias = |name: &str, of: &str| json!({"name": name, "type": "CNAME", "value": of});
    let pointer = |name: &str| json!({"name": name, "type": "PTR", "value": "a"});
    let zone = |records: Value| put("zone", json!({"name": "lab.example", "records": records}));
    log.send([
        zone(json!([alias("b", "c"), alias("c", "b")])),
        zone(json!([pointer("192.0.2.1")])),
        zone(json!([pointer("10.77.0.1"), pointer("10.77.0.1")])),
        zone(json!([])),
        put("subnet", far),
        asks(json!({}), "10.77.0.50"),
        asks(json!({"link": ["10.78.0.1"]}), "10.78.0.50"),
        asks(json!({}), "10.77.0.50"),
        asks(json!({"requested": "10.77.0.50"}), "10.77.0.50"),
        asks(json!({"hostname": "other"}), "10.77.0.50"),
        json!({"set_time_back": {"to": AN_HOUR_AGO}}),
    ]);
}

/// Linux is the same client as its firmware, but keeps a lease of its own until the firmware asks.
pub fn infiniband(log: &mut SceneLog) {
    let port = |id: &str| json!({"boots": false, "link": ["10.77.0.11"], "client_id": id});
    let linux = port("ff000000000002000002c9000002c90300a1b2c3");
    let firmware = with(
        linux.clone(),
        json!({"boots": true, "mac": "00:02:c9:a1:b2:c3"}),
    );
    let machine = json!({"machine": {"name": "ib", "macs": ["00:02:c9:a1:b2:c3"]}});
    log.send([
        bind(&linux, "10.77.0.55"),
        json!({"apply": {"object": machine, "digested_by": 1, "fields": {}, "set": "site"}}),
        bind(&linux, "10.77.0.55"),
        bind(&firmware, "10.77.0.56"),
        bind(&linux, "10.77.0.55"),
        bind(&linux, "10.77.0.56"),
    ]);
    // A lease under a client identifier keeps a machine from being pruned.
    let machine = json!({"machine": {"name": "leased", "macs": [mac(0x50)]}});
    log.send([
        bind(&client(0x50), "10.77.0.50"),
        json!({"apply": {"object": machine, "digested_by": 1, "fields": {}, "set": "site"}}),
        json!({"prune": {"kind": "machine", "key": "leased", "set": "site"}}),
    ]);
}
