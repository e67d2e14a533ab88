//! Discovered machines, and what people and rules make of them.

use serde_json::{Value, json};

use super::{HOUR, SceneLog, hash, jobs, with};
use crate::rules::cases::{delete, mac, put, uuid};

fn sighting(number: u8, hardware: Value) -> Value {
    json!({"mac": mac(number), "address": "10.77.0.90", "agent": hash(number), "hardware": hardware})
}

pub fn found(number: u8, hardware: Value) -> Value {
    json!({"discovery": {"found": sighting(number, hardware)}})
}

pub fn inventory(machine: u8, hardware: Value) -> Value {
    json!({"discovery": {"inventory": {"machine": uuid(machine), "sighting": sighting(machine, hardware)}}})
}

pub fn judge(number: u8) -> Value {
    json!({"discovery": {"judge": {"mac": mac(number), "agent": hash(number)}}})
}

pub fn ignore(number: u8) -> Value {
    json!({"discovery": {"ignore": {"mac": mac(number)}}})
}

pub fn forget(number: u8) -> Value {
    json!({"discovery": {"forget": {"mac": mac(number)}}})
}

pub fn rule(name: &str, more: Value) -> Value {
    put("discovery_rule", with(json!({"name": name}), more))
}

/// A machine reports, and the rules decide.
pub fn arrives(number: u8, hardware: Value) -> [Value; 2] {
    [found(number, hardware), judge(number)]
}

/// Hardware with one blank disk.
pub fn disk(serial: &str, more: Value) -> Value {
    let blank = json!({"name": "sda", "size_mb": 960_000, "serial": serial, "blank": true});
    json!({"disks": [with(blank, more)]})
}

/// What people do with the list, and what known machines report.
pub fn by_hand(log: &mut SceneLog) {
    let expected = json!({"name": "new", "serial": "7XK2Q53", "address": "10.77.0.120"});
    log.send([found(1, json!({}))]);
    log.send(arrives(0x21, json!({"serial": "GONE21"})));
    log.send([
        put("machine", json!({"name": "gone", "macs": [mac(0x21)]})),
        delete("machine", "gone"),
        found(0x22, json!({})),
        ignore(0x22),
        forget(0x22),
        forget(0x22),
        inventory(1, disk("FIRST", json!({}))),
        inventory(1, disk("SECOND", json!({}))),
        put("expected", expected),
    ]);
    log.send(arrives(0x23, json!({"serial": "7xk2q53"})));
}

/// A rule installs up to its limit, and nothing that has data or that the site has known.
pub fn by_rules(log: &mut SceneLog) {
    let installs = json!({"machine_name": "web-{n}", "labels": {"card": "{mac}"}, "bootenv": "deb",
        "installs_per_hour": 1});
    log.send([
        rule("all", json!({"machine_name": "{rack}"})),
        rule("all", installs),
    ]);
    log.send(arrives(0x24, json!({"serial": "GONE21"})));
    log.send(arrives(0x25, disk("USED", json!({"blank": false}))));
    log.send(arrives(0x20, json!({})));
    log.send(arrives(0x26, json!({})));
    log.after(HOUR, judge(0x26));
    log.send([delete("discovery_rule", "all")]);
}

/// Which marks make a second machine wait, once a first one has them.
pub fn likenesses(log: &mut SceneLog) {
    let twice = |hardware: Value| (hardware.clone(), hardware);
    let in_chassis = |board: &str| json!({"serial": "CHASSIS7", "board_serial": board});
    let pairs = [
        (in_chassis("BOARD1"), in_chassis("BOARD2")),
        (
            json!({"uuid": "4c4c4544-0058-4b10-8032-b7c04f513533"}),
            json!({"uuid": "44454c4c-5800-104b-8032-b7c04f513533"}),
        ),
        twice(json!({"uuid": "03000200-0400-0500-0006-000700080009"})),
        twice(json!({"serial": "01234567890123456789AB"})),
        twice(json!({"serial": "To Be Filled By O.E.M."})),
        twice(disk("SAN1", json!({"remote": true}))),
        twice(disk("STICK1", json!({"removable": true}))),
        twice(json!({"cards": [{"mac": mac(0xf0)}]})),
        twice(json!({"cards": [{"mac": mac(0xf1), "driver": "cdc_ether"}]})),
    ];
    log.send([rule("all", json!({"machine_name": "n{n}"}))]);
    for ((first, second), number) in pairs.into_iter().zip((0x30..).step_by(2)) {
        log.send(arrives(number, first));
        log.send(arrives(number + 1, second));
    }
    for serial in ["01234567890123456789AB", "Default string"] {
        log.send([put("expected", json!({"name": "new", "serial": serial}))]);
    }
    // The marks of a deleted machine count as those of a present one.
    log.send([delete("machine", "n1"), judge(0x31)]);
}

/// A rule waits for the switch, and orders a job.
pub fn workflows(log: &mut SceneLog) {
    let by_port = json!({"match": {"vendor": "dell*", "switch": "tor*", "min_memory_gb": 8},
        "machine_name": "{switch}-{port}", "workflow": "commission", "overwrite": true});
    let server = json!({"vendor": "Dell Inc.", "memory_gb": 8});
    let link = json!({"cards": [{"mac": mac(0x30), "switch": "tor1", "port": "523"}]});
    log.send([
        jobs::workflow("commission", json!([{"install": "deb"}, {"task": "hello"}])),
        rule("dell", by_port),
    ]);
    for more in [json!({"awaits_lldp": true}), json!({}), link] {
        log.send(arrives(0x30, with(server.clone(), more)));
    }
    log.send([jobs::steer("cancel", &[]), delete("workflow", "commission")]);
}
