//! Reads what people write: YAML and JSON files, and the objects and requests in them.
//!
//! Nodes and the command line read with the same code, so both accept the same spellings and name the same mistakes.

mod coercion;
mod compat;
mod draft;
pub mod file;
mod findings;
mod kept;
pub mod macs;
pub mod merge;
pub mod options;
pub mod options6;
pub mod params;
pub mod read;
mod rules;
pub mod secrets;
mod shape;
mod steps;
pub mod user_data;
pub mod yaml;

pub use coercion::{Empty, fit_object, required, shapes, typed};
pub use compat::{keep_nothing, retain_known};
pub use draft::{Draft, PASSWORD, PASSWORD_HASH, SOURCE_ID_LABEL, parse, read_as, secret_field};
pub use findings::{Finding, Repeated, listed, outdated_advice, refusal, repeated};
pub use kept::{RestoredSecrets, check_new_secret, lacking, missing_secret, no_value};
pub use shape::Form;
