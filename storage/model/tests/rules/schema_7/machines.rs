//! Renames, former marks, and installers that cannot report.

use serde_json::{Value, json};

use crate::rules::cases::{delete, mac, put, uuid};
use crate::rules::schema_5::blanks::{ATTEMPT, REVISION};
use crate::rules::schema_5::{SceneLog, lock, machine, sealed, unlock, with};
use crate::rules::schema_6::permissions::user;

/// Writes a machine of the site with further or other fields.
pub fn edit(number: u8, more: Value) -> Value {
    put("machine", with(machine(number), more))
}

pub fn rename(machine: u8, name: &str, more: Value) -> Value {
    let plain = json!({"machine": uuid(machine), "read": REVISION, "name": name, "sealed": {"bmc password": sealed()}});
    json!({"rename_machine": with(plain, more)})
}

pub fn install(machine: u8, bootenv: &str) -> Value {
    json!({"order_install": {"machine": uuid(machine), "bootenv": bootenv, "attempts": 1}})
}

/// An attempt of an install, from its boot to its report.
pub fn attempt(machine: u8, status: &str) -> [Value; 2] {
    [
        json!({"open_attempt": {"machine": uuid(machine), "read": ATTEMPT, "started": false, "node": 1}}),
        json!({"report": {"machine": uuid(machine), "body": "so it is", "node": 1,
            "verdict": {"attempt": ATTEMPT, "status": status}}}),
    ]
}

pub fn forget_marks(machine: &str, removed_by: Option<&str>) -> Value {
    let selection = json!({"machine": machine, "removed_by": removed_by});
    json!({"discovery": {"forget_marks": {"selection": selection, "resume_rules": false}}})
}

/// A rename needs a free name, the present revision and every secret.
pub fn renames(log: &mut SceneLog) {
    log.send([
        rename(2, "m3", json!({})),
        rename(2, "no name", json!({})),
        rename(2, "web", json!({"read": 1})),
        rename(2, "web", json!({"sealed": {}})),
        json!({"many": [rename(2, "web", json!({}))]}),
        rename(2, "web", json!({})),
        lock(2),
        rename(2, "m2", json!({})),
        unlock(2),
        rename(2, "m2", json!({})),
    ]);
}

/// A mark belongs to the user who has removed it. One that two have removed is forgotten only with all others.
pub fn former_marks(log: &mut SceneLog) {
    let add = |macs: &[String]| put("machine", json!({"name": "gone", "macs": macs}));
    log.send([user("ann", "admin"), add(&[mac(0x20), mac(0x21)])]);
    log.by("ann", delete("machine", "gone"));
    log.send([
        add(&[mac(0x21), mac(0x22)]),
        delete("machine", "gone"),
        forget_marks("*", Some("ann")),
        forget_marks("go*", None),
        forget_marks("*", None),
    ]);
}

/// An install ends when its final file is fetched, and no boot loader may fetch that file.
pub fn unconfirmed_installs(log: &mut SceneLog) {
    let bootenv = |more: Value| {
        let plain = json!({"name": "talos", "kernel": "k", "installs": true, "final_file": "config",
            "files": [{"path": "config", "template": "config"}]});
        put("bootenv", with(plain, more))
    };
    let initrd = |name: &str, source: &str, path: Option<&str>| {
        bootenv(json!({"named_initrds": [{"name": name, "source": source, "path": path}]}))
    };
    log.send([
        put("template", json!({"name": "config", "contents": "a"})),
        bootenv(json!({"installs": false})),
        bootenv(json!({"final_file": "none"})),
        initrd("a", "file", Some("config")),
        initrd("a", "iso", None),
        initrd("a/b", "artifact", Some("k")),
        initrd("a", "artifact", Some("k")),
        install(1, "talos"),
    ]);
    log.send(attempt(1, "unconfirmed"));
    log.send(attempt(1, "done"));
}
