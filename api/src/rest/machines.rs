//! What only machines have: boots, installs, locks and secrets.

pub mod boot;
pub mod boots;
pub mod installs;
pub mod secrets;
