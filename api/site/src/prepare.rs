//! Prepares objects for a write: merges them with what is stored, checks them, encrypts their secrets and warns.
//!
//! The checks here need a template engine, a schema validator or the keys. The state checks names, addresses and owners
//! when it applies the write.

mod applying;
mod bios_passwords;
mod bootenv;
mod check;
mod content;
mod dhcp;
mod digests;
mod impact;
mod install_params;
mod layouts;
mod newer_params;
mod param_typos;
mod ratcheting;
mod records;
mod seal;
mod sets;
mod shared_secrets;
mod size;
mod steps;
mod user_data;
mod warnings;

pub use applying::{ApplyStep, Applying, became, editable};
pub use bios_passwords::check_bios_passwords;
pub use check::check_all;
pub use content::{all_deleted, unpacked};
pub use digests::Digests;
pub use impact::{Proposed, hurts, subnet6_asks_nodes, told_of_hurts};
pub use newer_params::check_param_name;
pub use param_typos::misspelt_params;
pub use seal::{
    Sealing, open_headers, open_secret, open_value, reseal, reseal_bmc_password, resealed,
    seal_bmc_password, seal_secret, seal_user_data, sealed_for_key, sealing,
    with_uncompared_secrets,
};
pub use size::weight;
pub use steps::{check_outputs, step_warnings};
pub use user_data::read_user_data;
pub use warnings::{Warning, told, warnings, warnings_for, warnings_for_many};
