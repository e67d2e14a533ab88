//! What only machines have: boots, installs, locks, secrets, power and hardware.

pub mod bios;
pub mod bmc_check;
pub mod bmc_passwords;
pub mod boot;
pub mod boot_iso;
pub mod boots;
pub mod consoles;
pub mod discovered;
pub mod health;
pub mod hosts;
pub mod import;
pub mod install_inputs;
pub mod installs;
pub mod interfaces;
pub mod marks;
mod new_machine;
pub mod passphrases;
pub mod power;
pub mod raid;
pub mod redfish;
pub mod rename;
pub mod secrets;
pub mod skipped;
pub mod storage;
pub mod unknown;
