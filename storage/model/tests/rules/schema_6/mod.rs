//! Logs with the commands of schema 6. They use the site and the helpers of schema 5.
//!
//! The scenes also hold what is surprising or wrong in 0.5.0: a correction must leave schema 6 as it is.

mod chance;
pub mod claims;
pub mod jobs;
mod limits;
mod network;
pub mod rights;

pub use chance::mixed;
pub use limits::{BUDGETS, many_strangers};

use serde_json::json;

use super::cases::{Case, delete, put};
use super::founded_with;
use super::schema_5::jobs::{order, steer, workflow};
use super::schema_5::{self, Log, Scene, agents, node, sealed, with};

/// The scenes of [`upgrade`].
pub const AFTER_THE_UPGRADE: &[Scene] = &[
    journal,
    rights::hosts,
    network::reservations,
    jobs::conditions,
    jobs::delegates,
    jobs::commands,
    claims::claims_and_releases,
];

/// A cluster of schema 5 that is raised to 6, and is then sent every new command.
pub fn upgrade() -> Vec<Case> {
    let mut log = schema_5::founded();
    let raise = json!({"raise_schema": {"to": 6}});
    let binary = json!({"version": "0.5.0", "max_schema": 6});
    let hook = json!({"name": "chat", "url": "https://hooks.invalid/", "events": ["machine"],
        "secret_sealed": sealed(), "owner": "admin"});
    log.send([
        put("webhook", hook),
        rights::user("ann", "admin"),
        workflow("twice", json!([{"task": "hello"}, {"task": "hello"}])),
    ]);
    log.by("ann", order("twice", &[1], json!({})));
    log.by("ann", agents::invite(2, 0x10));
    // Schema 5 refuses new kinds, and new forms of old fields. The job of a deleted user goes on.
    log.send([
        claims::pool("lab", "twice"),
        workflow("early", json!([{"task": "hello", "on": "role!=db"}])),
        workflow("early", json!([{"task": "hello", "at_once": "all"}])),
        delete("user", "ann"),
        order("twice", &[3], json!({})),
    ]);
    log.send(agents::succeeds(1));
    // The switch pauses her job, but leaves her invitation. The other job goes on by the new rules.
    log.send([
        agents::Agent::First.starts(3),
        raise.clone(),
        json!({"update_member": with(node("n1", "10.77.0.11"), binary)}),
        raise,
        agents::Agent::First.starts(1),
        agents::accept(2, 0x10),
        steer("resume", &[]),
        agents::report(3, json!({})),
    ]);
    log.send([1, 3].into_iter().flat_map(agents::succeeds));
    for scene in AFTER_THE_UPGRADE {
        scene(&mut log);
    }
    log.0
}

/// Further scenes, each in a new cluster. The record has room only for their results.
pub fn scenes() -> impl Iterator<Item = Vec<Case>> {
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
        rights::losses,
        rights::delegates,
        rights::roles,
        network::names,
        network::infiniband,
        limits::costly_values,
        limits::full_budget,
    ];
    scenes.iter().map(alone)
}

/// The scenes of schema 5, each in a new cluster of schema 6. Many of them end otherwise there.
pub fn scenes_of_schema_5() -> impl Iterator<Item = Vec<Case>> {
    let scenes = schema_5::AFTER_THE_UPGRADE.iter().chain(schema_5::FURTHER);
    scenes.map(alone)
}

/// A scene in a new cluster of schema 6.
pub fn alone(scene: &Scene) -> Vec<Case> {
    let mut log = schema_5::founded();
    scene(&mut log);
    founded_with(6, log.0)
}

/// What machines do has a stream of its own. A receiver from before the upgrade gets it too.
fn journal(log: &mut Log) {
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
