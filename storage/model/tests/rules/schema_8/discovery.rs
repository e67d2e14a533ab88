//! What accepted machines count against, and the disks on which a rule installs.

use serde_json::{Value, json};

use crate::rules::cases::put;
use crate::rules::schema_5::discovery::{arrives, disk, rule};
use crate::rules::schema_5::{SceneLog, with};

/// Declares that the param `install-storage` has storage layouts.
pub fn declare_layouts() -> Value {
    let schema = json!({"format": "storage-layout"});
    put(
        "param",
        json!({"name": "install-storage", "schema": schema}),
    )
}

/// A rule that installs every machine with a built-in bootenv.
fn install_all(log: &mut SceneLog) {
    let bootenv = json!({"name": "os", "kernel": "k", "installs": true});
    let installs = json!({"machine_name": "web-{n}", "bootenv": "os", "installs_per_hour": 10});
    log.send([
        put(
            "content",
            json!({"name": "os", "version": "1.0.0", "bootenvs": [bootenv]}),
        ),
        rule("all", installs),
    ]);
}

fn set_param(name: &str, value: Value) -> Value {
    put(
        "profile",
        json!({"name": "global", "params": {name: value}}),
    )
}

/// Hardware with two blank disks, whose serials are the number and a letter.
fn two_disks(number: u8, more: Value) -> Value {
    let disks = ["a", "b"].map(|letter| {
        let plain = json!({"name": format!("sd{letter}"), "size_mb": 960_000, "blank": true,
            "serial": format!("DISK{number}{letter}")});
        with(plain, more.clone())
    });
    json!({"disks": disks})
}

/// A stranger counts against the limit a minute. An expected machine, or one that a rule accepts, does not.
pub fn acceptances(log: &mut SceneLog) {
    log.send([put("expected", json!({"name": "new", "serial": "7XK2Q53"}))]);
    log.send(arrives(0x21, json!({"serial": "7XK2Q51"})));
    log.send(arrives(0x22, json!({"serial": "7XK2Q53"})));
    log.send([rule("all", json!({"machine_name": "web-{n}"}))]);
    log.send(arrives(0x23, json!({"serial": "7XK2Q54"})));
}

/// No rule installs on a member of a firmware RAID, or on two paths to one disk.
pub fn unusable_disks(log: &mut SceneLog) {
    install_all(log);
    log.send(arrives(0x21, disk("RAID", json!({"firmware_raid": true}))));
    log.send(arrives(0x22, disk("PLAIN", json!({}))));
    let pair = json!([{"size": "960GB"}, {"size": "960GB"}]);
    log.send([set_param("install-disk", pair)]);
    let paths = json!({"serial": "SAME", "wwn": "5000c500a1b2c3d4"});
    log.send(arrives(0x23, two_disks(0x23, paths)));
    log.send(arrives(0x24, two_disks(0x24, json!({}))));
}

/// A storage layout chooses the disks, once its param is declared.
pub fn layouts(log: &mut SceneLog) {
    let mirror = json!([{"disks": {"size": "960GB"}, "count": 2, "raid": "raid1", "volumes": [{"mount": "/"}]}]);
    install_all(log);
    log.send([set_param("install-storage", mirror)]);
    log.send(arrives(0x21, two_disks(0x21, json!({}))));
    log.send([declare_layouts()]);
    log.send(arrives(0x22, two_disks(0x22, json!({}))));
    log.send(arrives(0x23, disk("ALONE", json!({}))));
    let rootless = json!([{"volumes": [{"mount": "/var"}]}]);
    log.send([set_param("install-storage", rootless)]);
    log.send(arrives(0x24, disk("ROOTLESS", json!({}))));
}
