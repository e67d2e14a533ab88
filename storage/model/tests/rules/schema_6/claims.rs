//! Pools: how machines are offered, claimed and released.

use serde_json::{Value, json};

use super::permissions::{role, user};
use crate::rules::cases::{delete, member, put, uuid};
use crate::rules::schema_5::agents::Agent::{First, InMemory};
use crate::rules::schema_5::agents::{self, fails, runs, succeeds};
use crate::rules::schema_5::blanks::CLAIM;
use crate::rules::schema_5::discovery::{arrives, disk, inventory, rule};
use crate::rules::schema_5::jobs::{order, steer, uuids, workflow};
use crate::rules::schema_5::{MACHINES, SceneLog, lock, machine, power, sealed, unlock, with};

pub fn pool(name: &str, workflow: &str) -> Value {
    let pool = json!({"name": name, "release_workflow": workflow});
    put("machine_pool", pool)
}

pub fn offer(pool: &str, machines: &[u8]) -> Value {
    json!({"claim": {"offer": {"pool": pool, "machines": uuids(machines)}}})
}

pub fn withdraw(machines: &[u8]) -> Value {
    json!({"claim": {"withdraw": {"machines": uuids(machines)}}})
}

pub fn claim(holder: &str, count: u64, more: Value) -> Value {
    let plain = json!({"pool": "lab", "holder": holder, "count": count, "power": false,
        "params": {}, "sealed": {}});
    json!({"claim": {"claim": with(plain, more)}})
}

pub fn release(holder: Option<&str>, machines: &[u8]) -> Value {
    json!({"claim": {"release": {"holder": holder, "machines": uuids(machines)}}})
}

pub fn reseal(holder: &str, key: u32) -> Value {
    let secrets = json!({"pin": with(sealed(), json!({"key": key}))});
    json!({"claim": {"reseal": {"holder": holder, "pool": "lab", "id": CLAIM, "sealed": secrets}}})
}

/// The pool `lab` with all machines. Its release is one script.
pub fn lab(log: &mut SceneLog) {
    log.send([
        workflow("clean", json!([{"task": "hello"}])),
        pool("lab", "clean"),
        offer("lab", &MACHINES),
    ]);
}

/// A claim that comes again changes nothing, and a machine is free only after the job of its release.
pub fn claims_and_releases(log: &mut SceneLog) {
    let brings = json!({"spread": "role", "params": {"a": 1}, "sealed": {"pin": sealed()}});
    lab(log);
    log.send([
        put("param", json!({"name": "pin", "secure": true})),
        claim("ci", 2, brings.clone()),
        claim("ci", 2, brings),
        claim("ci", 3, json!({"among": uuids(&[4]), "limit": 3})),
        reseal("ci", 0),
        reseal("ci", 2),
        delete("param", "pin"),
        withdraw(&[2]),
        release(Some("ci"), &[]),
        release(Some("ci"), &[]),
        claim("next", 1, json!({})),
    ]);
    log.send([1, 3, 4].into_iter().flat_map(succeeds));
    log.send([claim("next", 1, json!({}))]);
}

/// What cannot be offered or claimed, and what a held machine is kept from.
pub fn refusals(log: &mut SceneLog) {
    lab(log);
    log.send([
        offer("none", &[1]),
        offer("lab", &[9]),
        claim("ci", 0, json!({})),
        claim("ci", 1001, json!({})),
        claim("c i", 1, json!({})),
        claim("ci", 5, json!({})),
        claim("ci", 1, json!({"bootenv": "none"})),
        claim("ci", 1, json!({"spread": "rack"})),
        claim("ci", 2, json!({"limit": 1})),
        // Machines that are busy are left out.
        lock(1),
        order("hello", &[2], json!({})),
        json!({"order_install": {"machine": uuid(3), "bootenv": "deb"}}),
        claim("ci", 2, json!({})),
        claim("ci", 1, json!({})),
        claim("ci", 1, json!({"params": {"a": 1}})),
        unlock(1),
        claim("ci", 2, json!({})),
        claim("ci", 1, json!({})),
        pool("other", "clean"),
        offer("other", &[4]),
        withdraw(&[4]),
        delete("machine", "m4"),
        delete("machine_pool", "lab"),
        delete("workflow", "clean"),
        release(Some("other"), &[4]),
        lock(4),
        release(Some("ci"), &[]),
        withdraw(&[2]),
        release(None, &[2]),
        delete("machine_pool", "other"),
    ]);
}

/// No offer makes a machine free whose release has not succeeded.
pub fn failed_releases(log: &mut SceneLog) {
    lab(log);
    log.send([claim("ci", 3, json!({})), release(None, &[1])]);
    log.send(fails(1));
    log.send([
        steer("retry", &[]),
        steer("skip", &[]),
        steer("cancel", &[]),
        withdraw(&[1]),
        offer("lab", &[1]),
        claim("next", 2, json!({})),
        release(None, &[1]),
        withdraw(&[1]),
    ]);
    log.send(succeeds(1));
    // The claim ends also if the workflow does not exist.
    log.send([
        put("machine_pool", json!({"name": "lab"})),
        release(None, &[2]),
        workflow(
            "release",
            json!([{"task": "hello", "when": "params.dirty"}]),
        ),
        release(Some("ci"), &[]),
    ]);
}

/// A user has a limit and holders of her own, and her permissions on a machine end with its release.
pub fn holders(log: &mut SceneLog) {
    let rule = json!({"verbs": ["claim", "run"], "kinds": ["pools"], "names": ["lab"], "limit": 2});
    lab(log);
    log.send([role("lab", rule), user("ann", "lab"), user("bob", "lab")]);
    log.by("ann", claim("ci", 3, json!({})));
    log.by("ann", claim("ci", 2, json!({})));
    log.by("ann", claim("more", 1, json!({})));
    log.by("bob", claim("ci", 2, json!({})));
    log.by("bob", release(None, &[1]));
    log.by("ann", order("hello", &[1, 2], json!({})));
    log.by("ann", agents::invite(1, 0x10));
    log.by("ann", release(None, &[1]));
    log.send([agents::accept(1, 0x10), First.starts(2)]);
    // A later user with her name gets nothing of hers.
    log.send([delete("user", "ann"), user("ann", "lab")]);
    log.by("ann", release(Some("ci"), &[]));
    log.send([release(Some("ci"), &[])]);
}

/// A claim orders the install and the power. A release ends both, and the holder's agent.
pub fn installs(log: &mut SceneLog) {
    let steps = json!([{"boot": "live"}, {"task": "hello"}, {"power": "off"}]);
    lab(log);
    log.send([
        workflow("purge", steps),
        pool("lab", "purge"),
        put("machine", with(machine(2), json!({"bmc": null}))),
        claim("ci", 2, json!({"bootenv": "deb", "power": true})),
        claim("on", 1, json!({"power": true})),
    ]);
    log.send(agents::is_installed(2, 0x20));
    log.send([release(Some("ci"), &[]), power::report(1, "done")]);
    log.send(agents::boots_live(1, 0x21));
    log.send([
        InMemory.appears(1),
        InMemory.starts(1),
        agents::report(1, json!({})),
        power::report(1, "done"),
    ]);
}

/// Params that jobs keep go with the claim, and no report hides a disk from the release.
pub fn what_a_holder_leaves(log: &mut SceneLog) {
    let own = json!({"params": {"spare": "own"}});
    let cleans_up =
        json!({"name": "tidy", "steps": [{"task": "hello"}], "always": [{"task": "hello"}]});
    lab(log);
    log.send([
        user("ann", "admin"),
        put("workflow", cleans_up),
        put("machine", with(machine(2), own)),
        inventory(1, disk("FIRST", json!({}))),
    ]);
    log.by("ann", claim("ci", 2, json!({})));
    log.by("ann", order("probe", &[1, 2], json!({"tolerate": 1})));
    for machine in [1, 2] {
        log.send(runs(machine, json!({"params": {"spare": "left"}})));
    }
    log.send([
        inventory(1, disk("SECOND", json!({}))),
        order("tidy", &[1], json!({})),
        First.starts(1),
        release(Some("ci"), &[]),
        withdraw(&[1]),
        inventory(1, disk("SECOND", json!({}))),
    ]);
}

/// A rule offers only what it could also install.
pub fn discovered_machines(log: &mut SceneLog) {
    let offers = json!({"machine_name": "n{n}", "pool": "lab", "installs_per_hour": 2});
    lab(log);
    log.send([rule("all", offers)]);
    log.send(arrives(0x20, disk("USED", json!({"blank": false}))));
    for number in 0x21..=0x23 {
        log.send(arrives(number, disk(&format!("NEW{number}"), json!({}))));
    }
    log.send([delete("machine", "n1"), claim("ci", 5, json!({}))]);
}

/// A restored cluster withdraws the free machines, and releases nothing until somebody says so.
pub fn restore(log: &mut SceneLog) {
    let member = member("n1", "10.77.0.11");
    lab(log);
    log.send([
        claim("ci", 2, json!({})),
        release(None, &[2]),
        json!({"refound": {"cluster_id": uuid(0xc2), "ca_key_sealed": "04",
            "keyring": [{"id": 1, "key": "0809"}], "member": member}}),
        offer("lab", &[3]),
        claim("ci", 2, json!({})),
        release(None, &[1]),
        json!({"power": "resume"}),
        claim("ci", 3, json!({})),
        claim("ci", 2, json!({})),
    ]);
}
