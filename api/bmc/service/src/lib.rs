//! A node's work with BMCs. The protocols are in `muster-bmc`, which knows no cluster.

pub mod consoles;
mod derived_passwords;
pub mod drivers;
pub mod login;
pub mod power;
mod problem;
pub mod readings;
