//! Logs with the commands of schema 8. They use the site and the helpers of schemas 5 to 7.

mod chance;
mod claims;
mod cluster;
mod discovery;
mod jobs;
mod machines;
mod network;
mod power;

pub use chance::mixed;

use super::cases::RuleCase;
use super::schema_5::{self, Scene, alone};
use super::schema_6::claims::{lab, withdraw};

/// Each command of schema 8, in one cluster.
pub fn tour() -> Vec<RuleCase> {
    let mut log = schema_5::founded();
    lab(&mut log);
    log.send([withdraw(&[1, 2, 3, 4])]);
    let scenes = [
        power::cleanups,
        power::former_versions,
        jobs::new_fields,
        claims::rebuilds,
        machines::service,
        machines::prunes,
        machines::deleted_secrets,
        cluster::keys,
        network::without_quorum,
    ];
    for scene in scenes {
        scene(&mut log);
    }
    log.0
}

/// Each scene in a new cluster.
pub fn scenes() -> impl Iterator<Item = Vec<RuleCase>> {
    let scenes: &[Scene] = &[
        claims::choices,
        claims::former_holders,
        claims::restored,
        claims::refused_rebuilds,
        claims::handovers,
        claims::refused_handovers,
        claims::deferred_releases,
        claims::kept_disks,
        cluster::rooms,
        cluster::restore_during_a_rotation,
        discovery::acceptances,
        discovery::unusable_disks,
        discovery::layouts,
        jobs::outer_cleanups,
        jobs::second_cancels,
        jobs::bios_steps,
        machines::disks,
        machines::grace_periods,
        machines::mac_swaps,
        network::bonds,
        network::replaced_nics,
        network::static_addresses,
        network::unserved_reservations,
        network::firmware_addresses,
        network::new_fields,
        power::failed_cleanups,
        power::owed_starts,
        power::drivers,
        power::new_fields,
    ];
    scenes.iter().map(alone)
}
