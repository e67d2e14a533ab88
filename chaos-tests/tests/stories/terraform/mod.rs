//! Real OpenTofu, with `muster` as its provider, against three nodes and a hall of simulated servers.

mod changes;
mod erased_disks;
mod example;
mod faults;
mod identity;
mod rebuilds;
mod site;
mod user_data;
mod workstation;

use std::time::Duration;

/// How long any one wait may take.
const PATIENCE: Duration = Duration::from_secs(120);
