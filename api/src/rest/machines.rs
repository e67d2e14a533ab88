//! What only machines have: boots, installs, locks, secrets, power and hardware.

pub mod boot;
pub mod boots;
pub mod discovered;
pub mod hosts;
pub mod import;
pub mod installs;
pub mod power;
pub mod rename;
pub mod secrets;
