//! Claims that have an identity, that expire, and that change hands.

use serde_json::{Value, json};

use super::machines::{attempt, edit, install};
use crate::rules::cases::{delete, put, uuid};
use crate::rules::schema_5::agents::{accept, fails, invite, succeeds};
use crate::rules::schema_5::blanks::{AN_HOUR_AGO, CLAIM};
use crate::rules::schema_5::jobs::{order, steer, workflow};
use crate::rules::schema_5::{HOUR, SceneLog, lock, sealed, unlock};
use crate::rules::schema_6::claims::{claim, lab, offer, release};
use crate::rules::schema_6::permissions::{role, user};

pub fn extend(holder: &str, ttl_secs: Option<u64>) -> Value {
    json!({"claim": {"extend": {"holder": holder, "pool": "lab", "ttl_secs": ttl_secs}}})
}

pub fn expire(holder: &str, led_secs: u64) -> Value {
    json!({"claim": {"expire": {"holder": holder, "pool": "lab", "node": 1, "led_secs": led_secs}}})
}

pub fn transfer(holder: &str, user: &str) -> Value {
    json!({"claim": {"transfer": {"holder": holder, "user": user, "ssh_keys": ["key"]}}})
}

fn create(creation: u8, inputs: u8) -> Value {
    let creation = json!({"id": uuid(creation), "inputs": inputs});
    claim(
        "ci",
        1,
        json!({"creation": creation, "params": {"pin": "1234"}}),
    )
}

fn finish(id: Value) -> Value {
    json!({"claim": {"finish": {"holder": "ci", "pool": "lab", "id": id}}})
}

/// A claim from its creation to its expiry.
pub fn lifetime(log: &mut SceneLog) {
    lab(log);
    log.send([
        user("bob", "admin"),
        create(1, 1),
        finish(CLAIM.into()),
        put("param", json!({"name": "pin", "secure": true})),
        json!({"claim": {"seal": {"holder": "ci", "pool": "lab", "id": CLAIM, "sealed": {"pin": sealed()}}}}),
        transfer("ci", "bob"),
        extend("ci", Some(HOUR)),
    ]);
    log.after(2700, expire("ci", HOUR));
    log.after(900, expire("ci", HOUR));
}

/// Only an unfinished claim with the same inputs is taken over, and only its id finishes or releases it.
pub fn creations(log: &mut SceneLog) {
    let release =
        |id: Value| json!({"claim": {"release": {"holder": "ci", "machines": [], "claim": id}}});
    lab(log);
    log.send([
        create(1, 1),
        create(1, 1),
        create(2, 2),
        create(2, 1),
        finish(1.into()),
        finish(CLAIM.into()),
        create(3, 1),
        release(1.into()),
        release(CLAIM.into()),
    ]);
}

/// In any doubt whether the holder could act on the warning, there is a new one.
pub fn expiries(log: &mut SceneLog) {
    let pool = |secs: u64| {
        put(
            "machine_pool",
            json!({"name": "lab", "release_workflow": "clean", "claim_ttl_secs": secs}),
        )
    };
    lab(log);
    log.send([
        pool(599),
        pool(HOUR),
        claim("ci", 1, json!({"ttl_secs": HOUR + 1})),
        claim("ci", 1, json!({})),
        extend("none", None),
        extend("ci", Some(599)),
        extend("ci", None),
        extend("ci", Some(HOUR)),
    ]);
    // Too early, the warning, a leader that is too new, and too late.
    for (secs, led_secs) in [(2699, HOUR), (1, HOUR), (900, 899), (1201, HOUR)] {
        log.after(secs, expire("ci", led_secs));
    }
    log.send([claim("ci", 2, json!({}))]);
    log.after(900, expire("ci", HOUR));
    log.send([lock(1)]);
    log.after(900, expire("ci", HOUR));
    log.send([unlock(1), expire("ci", 900), claim("next", 1, json!({}))]);
    log.skip_an_hour();
    log.send([json!({"set_time_back": {"to": AN_HOUR_AGO}})]);
}

/// The new user must be able to claim the machines, and what the former one has requested ends.
pub fn transfers(log: &mut SceneLog) {
    let limit = |limit: u8| {
        role(
            "lab",
            json!({"verbs": ["claim"], "kinds": ["pools"], "limit": limit}),
        )
    };
    lab(log);
    log.send([
        limit(1),
        user("ann", "admin"),
        user("bob", "lab"),
        user("eve", "viewer"),
    ]);
    log.by("ann", claim("ci", 2, json!({"power": true})));
    log.by("ann", invite(1, 0x10));
    log.by("ann", install(2, "deb"));
    log.by("bob", extend("ci", Some(HOUR)));
    log.send([
        transfer("none", "bob"),
        transfer("ci", "nobody"),
        transfer("ci", "eve"),
        transfer("ci", "bob"),
        limit(2),
        order("hello", &[1], json!({})),
        transfer("ci", "bob"),
        steer("cancel", &[]),
        transfer("ci", "bob"),
        accept(1, 0x10),
    ]);
    log.by("bob", extend("ci", Some(HOUR)));
}

/// A pool limits the params of its claims, and these steer only the jobs of their own user.
pub fn params(log: &mut SceneLog) {
    lab(log);
    log.send([
        user("ann", "admin"),
        put(
            "machine_pool",
            json!({"name": "lab", "claim_params": ["dirty"]}),
        ),
        workflow("maybe", json!([{"task": "hello", "when": "params.dirty"}])),
    ]);
    log.by("ann", claim("ci", 1, json!({"params": {"dirty": true}})));
    log.by("ann", claim("more", 1, json!({"params": {"other": true}})));
    for user in ["admin", "ann"] {
        log.by(user, order("maybe", &[1], json!({})));
        log.send(succeeds(1));
    }
}

/// A machine whose install has failed is chosen last.
pub fn failed_installs(log: &mut SceneLog) {
    lab(log);
    log.send([
        workflow("clean", json!([{"approve": "Is it clean?"}])),
        put("settings", json!({"install_attempts": 1})),
        claim("ci", 1, json!({"bootenv": "deb"})),
    ]);
    log.send(attempt(1, "failed"));
    log.send([
        release(Some("ci"), &[]),
        steer("approve", &[]),
        claim("next", 3, json!({})),
        claim("next", 4, json!({})),
    ]);
}

/// A machine that was deleted before it was erased is known again by its UUID, or by a MAC.
pub fn deleted_machines(log: &mut SceneLog) {
    lab(log);
    log.send([claim("ci", 2, json!({}))]);
    for (number, new) in [(1, 1), (2, 9)] {
        log.send([release(None, &[number])]);
        log.send(fails(number));
        log.send([
            steer("cancel", &[]),
            delete("machine", &format!("m{number}")),
            edit(number, json!({"uuid": uuid(new)})),
            offer("lab", &[new]),
            claim("next", 3, json!({})),
        ]);
    }
}
