//! Logs with the commands of schema 6. They use the site and the helpers of schema 5.

mod chance;
pub mod claims;
pub mod jobs;
mod limits;
mod network;
pub mod permissions;

pub use chance::mixed;
pub use limits::{BUDGETS, many_strangers};

use serde_json::json;

use super::cases::{RuleCase, delete, put};
use super::schema_5::jobs::{order, steer, workflow};
use super::schema_5::{self, Scene, SceneLog, agents, alone, sealed};

/// The scenes of [`tour`].
const TOUR: &[Scene] = &[
    journal,
    permissions::hosts,
    network::reservations,
    jobs::conditions,
    jobs::delegates,
    jobs::commands,
    claims::claims_and_releases,
];

/// Each command of schema 6, in one cluster.
pub fn tour() -> Vec<RuleCase> {
    let mut log = schema_5::founded();
    let hook = json!({"name": "chat", "url": "https://hooks.invalid/", "events": ["machine"],
        "secret_sealed": sealed(), "owner": "admin"});
    log.send([
        put("webhook", hook),
        permissions::user("ann", "admin"),
        workflow("twice", json!([{"task": "hello"}, {"task": "hello"}])),
    ]);
    log.by("ann", order("twice", &[1], json!({})));
    log.by("ann", agents::invite(2, 0x10));
    log.send([
        delete("user", "ann"),
        agents::accept(2, 0x10),
        steer("cancel", &[]),
    ]);
    for scene in TOUR {
        scene(&mut log);
    }
    log.0
}

/// Each scene in a new cluster.
pub fn scenes() -> impl Iterator<Item = Vec<RuleCase>> {
    let scenes: &[Scene] = &[
        claims::refusals,
        claims::failed_releases,
        claims::holders,
        claims::installs,
        claims::what_a_holder_leaves,
        claims::discovered_machines,
        claims::restore,
        jobs::places,
        jobs::silent_machines,
        jobs::failures_with_clean_up,
        jobs::cancels_with_clean_up,
        jobs::kept_outputs,
        jobs::refused_reboots,
        jobs::refusals,
        permissions::losses,
        permissions::delegates,
        permissions::roles,
        network::names,
        network::infiniband,
        limits::costly_values,
        limits::full_budget,
    ];
    TOUR.iter().chain(scenes).map(alone)
}

/// What machines do has a stream of its own.
fn journal(log: &mut SceneLog) {
    let fetch = json!({"actor": "machine:m1", "action": "read", "kind": "secret", "key": "pin",
        "outcome": "done"});
    log.send([
        json!({"note": [fetch]}),
        json!({"delivered": {"receiver": {"webhook": "chat"}, "through": {"machines": 2}, "problem": null}}),
        json!({"seal_journal": "machines"}),
        json!({"apply": {"object": {"profile": {"name": "filed"}}, "digested_by": 1, "fields": {},
            "file": "site.yaml"}}),
    ]);
}
