//! Budgets of memory, and the most that one value may cost.

use muster_model::state::Budget;
use serde_json::{Value, json};

use super::claims::{claim, lab};
use super::{alone, permissions};
use crate::rules::cases::{RuleCase, bind, client, delete, put};
use crate::rules::schema_5::discovery::found;
use crate::rules::schema_5::jobs::{order, steer, workflow};
use crate::rules::schema_5::{Scene, SceneLog, sealed, with};

/// The budgets of schema 6. Most are too large to be filled in a test, so the record has their sizes.
pub const BUDGETS: [Budget; 14] = [
    Budget::Objects,
    Budget::Access,
    Budget::Applied,
    Budget::Tokens,
    Budget::FormerSecrets,
    Budget::Events,
    Budget::Jobs,
    Budget::Outputs,
    Budget::Reports,
    Budget::Discovered,
    Budget::Hardware,
    Budget::Marks,
    Budget::LongLeases,
    Budget::Claims,
];

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;

/// The field `params`, with a text of so many bytes.
fn params(octets: usize) -> Value {
    json!({"params": {"x": "x".repeat(octets)}})
}

/// Each kind of value just above its limit, and a little below.
pub fn costly_values(log: &mut SceneLog) {
    lab(log);
    for less in [0, 2 * KIB] {
        let profile = with(json!({"name": "large"}), params(16 * MIB - less));
        let step = with(json!({"task": "hello"}), params(64 * KIB - less));
        log.send([
            put("profile", profile),
            claim("ci", 1, params(MIB - less)),
            order("hello", &[2], params(4 * MIB - less)),
            workflow("heavy", json!([step])),
            order("heavy", &[3], json!({})),
        ]);
    }
    let talkative = with(client(0x50), json!({"hostname": "x".repeat(800)}));
    log.send([steer("cancel", &[]), bind(&talkative, "10.77.0.50")]);
}

/// A full budget refuses only what grows, and takes no room from the others.
pub fn full_budget(log: &mut SceneLog) {
    let certificate = |name: &str, octets: usize| {
        let certificate =
            json!({"name": name, "chain": "x".repeat(octets), "private_key_sealed": sealed()});
        put("certificate", certificate)
    };
    log.send(["a", "b", "c", "d"].map(|name| certificate(name, 16 * MIB - 64 * KIB)));
    log.send([
        certificate("e", 256 * KIB),
        certificate("e", 128 * KIB),
        certificate("e", 256 * KIB),
        permissions::user("ann", "admin"),
        put("profile", with(json!({"name": "other"}), params(MIB))),
        delete("certificate", "a"),
        certificate("e", 256 * KIB),
    ]);
}

/// One machine more than a minute has room for.
pub fn many_strangers() -> Vec<RuleCase> {
    let scene: Scene = |log| {
        for number in 0..=600_u16 {
            let [high, low] = number.to_be_bytes();
            let mut report = found(low, json!({}));
            report["discovery"]["found"]["mac"] =
                format!("52:54:00:01:{high:02x}:{low:02x}").into();
            log.after(0, report);
        }
    };
    alone(&scene)
}
