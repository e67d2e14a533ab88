//! Logs with the commands of schema 7. They use the site and the helpers of schemas 5 and 6.

pub mod bmc;
mod chance;
pub mod claims;
mod jobs;
pub mod machines;
pub mod network;
pub mod uses;

pub use chance::mixed;

use serde_json::{Value, json};

use super::cases::{RuleCase, member, uuid};
use super::schema_5::{self, Scene, alone};

/// The scenes of [`tour`].
const TOUR: &[Scene] = &[
    network::proxy_mode,
    network::ipv6,
    machines::renames,
    machines::former_marks,
    bmc::health,
    bmc::firmware,
    uses::overrides,
    claims::lifetime,
];

/// Each command of schema 7, in one cluster.
pub fn tour() -> Vec<RuleCase> {
    let mut log = schema_5::founded();
    for scene in TOUR {
        scene(&mut log);
    }
    log.0
}

/// Each scene in a new cluster.
pub fn scenes() -> impl Iterator<Item = Vec<RuleCase>> {
    let scenes: &[Scene] = &[
        bmc::bios,
        bmc::virtual_media,
        bmc::steps,
        claims::creations,
        claims::expiries,
        claims::transfers,
        claims::params,
        claims::failed_installs,
        claims::deleted_machines,
        jobs::recovery,
        jobs::declined_steps,
        jobs::locked_profiles,
        jobs::selectors,
        machines::unconfirmed_installs,
        network::refused_subnets,
        network::new_fields,
        uses::harms,
        uses::purposes_in_pools,
        uses::prunes,
        uses::restored,
    ];
    TOUR.iter().chain(scenes).map(alone)
}

/// A backup is restored.
pub fn restore() -> Value {
    json!({"refound": {"cluster_id": uuid(0xc2), "ca_key_sealed": "04",
        "keyring": [{"id": 1, "key": "0809"}], "member": member("n1", "10.77.0.11")}})
}
