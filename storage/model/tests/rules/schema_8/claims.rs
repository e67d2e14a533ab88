//! Which machines a claim gets, claim workflows, rebuilds, and what former holders can no longer do.

use serde_json::{Value, json};

use super::discovery::declare_layouts;
use super::machines::{apply, keep_pruned, maintenance, retirement};
use crate::rules::cases::{delete, put, uuid};
use crate::rules::schema_5::agents::{dismiss, fails, succeeds};
use crate::rules::schema_5::blanks::CLAIM;
use crate::rules::schema_5::jobs::{steer, task, workflow};
use crate::rules::schema_5::{SceneLog, machine, power, sealed, with};
use crate::rules::schema_6::claims::{claim, lab, release, reseal, withdraw};
use crate::rules::schema_6::permissions::{role, user};
use crate::rules::schema_7::claims::transfer;
use crate::rules::schema_7::machines::{attempt, edit, install};
use crate::rules::schema_7::{bmc, restore};

/// The pool `lab` with further fields.
pub fn pool(more: Value) -> Value {
    let plain = json!({"name": "lab", "release_workflow": "clean"});
    put("machine_pool", with(plain, more))
}

pub fn rebuild(holder: &str, machine: u8, more: Value) -> Value {
    let plain = json!({"holder": holder, "pool": "lab", "id": CLAIM, "read": null, "machines": [uuid(machine)],
        "bootenv": "deb", "power": false, "params": {}, "sealed": {}});
    json!({"claim": {"rebuild": with(plain, more)}})
}

/// The pool `lab`, and the user `ann`, who may only claim from it.
fn lab_with_a_tenant(log: &mut SceneLog) {
    lab(log);
    log.send([
        role("tenant", json!({"verbs": ["claim"], "kinds": ["pools"]})),
        user("ann", "tenant"),
    ]);
}

/// A machine with critical health comes last. One that is out of service, pruned or not selected is never chosen.
pub fn choices(log: &mut SceneLog) {
    lab(log);
    log.send([
        bmc::saw_health(1, "critical"),
        claim("first", 1, json!({})),
        maintenance(1, Some("fan")),
        retirement(3, Some("sold")),
        apply(machine(4)),
        keep_pruned("m4"),
        claim("next", 1, json!({})),
        apply(machine(4)),
        pool(json!({"selector": "role=r[2-1]"})),
        pool(json!({"selector": "role=web"})),
        claim("next", 1, json!({})),
        maintenance(1, None),
        claim("next", 1, json!({})),
    ]);
}

/// After a failed release, a holder cannot erase a machine that was withdrawn or installed since.
pub fn former_holders(log: &mut SceneLog) {
    lab_with_a_tenant(log);
    log.by("ann", claim("ci", 3, json!({})));
    log.by("ann", release(Some("ci"), &[]));
    log.send([1, 2, 3].map(|_| steer("cancel", &[])));
    log.send([withdraw(&[1]), install(2, "deb")]);
    log.send(attempt(2, "done"));
    log.by("ann", release(Some("ci"), &[]));
    log.by("ann", release(None, &[2]));
    log.send([release(None, &[1])]);
}

/// A holder from before a restore waits for an operator, and a suspended install outlives the permission for it.
pub fn restored(log: &mut SceneLog) {
    lab_with_a_tenant(log);
    log.send([user("bob", "admin"), withdraw(&[4])]);
    log.by("ann", claim("ci", 1, json!({})));
    log.by("bob", install(4, "deb"));
    log.send([
        restore(),
        rebuild("ci", 1, json!({})),
        delete("user", "bob"),
        json!({"power": "resume"}),
    ]);
    for _ in 0..2 {
        log.by("ann", claim("ci", 1, json!({})));
        log.by("ann", rebuild("ci", 1, json!({})));
        log.by("ann", release(Some("ci"), &[]));
        log.send([transfer("ci", "ann")]);
    }
}

/// A second rebuild corrects the first until the installer boots. A reseal that was prepared earlier changes nothing.
pub fn rebuilds(log: &mut SceneLog) {
    let pin = |octets: &str| json!({"sealed": {"pin": with(sealed(), json!({"octets": octets}))}});
    lab(log);
    log.send([
        claim("ci", 1, pin("01")),
        rebuild("ci", 1, pin("02")),
        rebuild("ci", 1, pin("03")),
        reseal("ci", 1),
        reseal("ci", 2),
    ]);
    let [boots, reports] = attempt(1, "done");
    log.send([boots, rebuild("ci", 1, json!({})), reports]);
}

/// What a rebuild cannot do or change.
pub fn refused_rebuilds(log: &mut SceneLog) {
    let param = |name: &str| json!({"params": {name: "x"}});
    let refused = [
        json!({"id": 1}),
        json!({"machines": [uuid(2)]}),
        json!({"bootenv": "live"}),
        param("unlisted"),
        param("install-disk"),
        param("install-storage"),
    ];
    lab(log);
    log.send([
        declare_layouts(),
        pool(json!({"claim_params": ["color", "install-disk", "install-storage"]})),
        claim("ci", 1, json!({})),
    ]);
    log.send(refused.map(|more| rebuild("ci", 1, more)));
    log.send([
        rebuild("ci", 1, json!({"read": 1, "power": true})),
        rebuild("ci", 1, json!({"read": 1})),
    ]);
}

/// A holder gets a machine only when the claim workflow has succeeded. One that cannot run it is passed over.
pub fn handovers(log: &mut SceneLog) {
    lab(log);
    log.send([
        pool(json!({"claim_workflow": "none"})),
        workflow("prepare", json!([{"task": "hello"}])),
        pool(json!({"claim_workflow": "prepare"})),
        dismiss(1),
        claim("ci", 4, json!({"bootenv": "deb"})),
        claim("ci", 2, json!({"bootenv": "deb"})),
        rebuild("ci", 2, json!({})),
    ]);
    log.send(succeeds(2));
    log.send(fails(3));
    log.send([release(None, &[3]), delete("workflow", "prepare")]);
}

/// A machine in maintenance is handed over only when the claim is repeated afterwards.
pub fn refused_handovers(log: &mut SceneLog) {
    lab_with_a_tenant(log);
    log.send([
        workflow("prepare", json!([{"task": "hello"}])),
        pool(json!({"claim_workflow": "prepare"})),
    ]);
    log.by("ann", claim("ci", 2, json!({})));
    log.send([maintenance(1, Some("fan"))]);
    log.send(succeeds(1));
    log.send([maintenance(1, None)]);
    log.by("ann", claim("ci", 2, json!({})));
    log.send([user("ann", "viewer")]);
    log.send(succeeds(2));
}

/// A release waits for the end of a firmware update.
pub fn deferred_releases(log: &mut SceneLog) {
    lab(log);
    log.send([
        claim("ci", 1, json!({})),
        bmc::update(1, "k"),
        power::take(1, "flash"),
        release(Some("ci"), &[]),
        bmc::note(1, json!("flash_ended")),
        power::report(1, "done"),
    ]);
    log.send(succeeds(1));
}

/// A release must erase the disks that the storage layout of its machine keeps.
pub fn kept_disks(log: &mut SceneLog) {
    let layout = json!([{"disks": {"serial": "OS"}, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA"}, "keep": true, "volumes": [{"mount": "/data"}]}]);
    let erasing =
        |serials: &[&str]| json!({"params": {"install-storage": layout, "erase-disks": serials}});
    lab(log);
    log.send([
        declare_layouts(),
        task("wipe", json!({"destroys": true})),
        workflow("clean", json!([{"task": "wipe"}])),
        edit(1, erasing(&["OS"])),
        edit(2, erasing(&["OS", "DATA"])),
        claim("ci", 2, json!({})),
        release(None, &[1]),
        release(None, &[2]),
    ]);
    log.send([1, 2].into_iter().flat_map(succeeds));
}
