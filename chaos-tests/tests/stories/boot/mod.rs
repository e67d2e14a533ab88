//! What machines fetch when they boot, without an emulator.

mod artifacts;
mod cloud_init;
mod fairness;
mod fleet;
mod installs;
mod iso_from_peers;
pub mod reachability;
mod sharing;
mod small_mtu;
mod split;
