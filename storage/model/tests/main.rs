//! The rules of the model, and its stored form.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod lease_world;
mod site;

mod access;
mod applied;
mod artifacts;
mod bonds;
mod boots;
mod deduplication;
mod fixed;
mod golden;
mod identified;
mod identity;
mod infiniband;
mod installs;
mod labels;
mod layouts;
mod lease_import;
mod lease_times;
mod leases;
mod machines;
mod members;
mod names;
mod netplan;
mod objects;
mod params;
mod promises;
mod reserved_nics;
mod rules;
mod stored_texts;
mod upgrade;
mod values;
mod without_quorum;

/// Whether `RECORD` asks for the records of this version. Only a checkout of the version may write them.
fn is_recorded_now(version: &str) -> bool {
    let is_asked = std::env::var("RECORD").is_ok_and(|asked| asked == version);
    let own = env!("CARGO_PKG_VERSION");
    assert!(!is_asked || own == version, "this is {own}, not {version}");
    is_asked
}
