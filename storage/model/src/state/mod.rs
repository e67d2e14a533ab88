//! The replicated state, and `State::apply`, the only function that changes it.

mod applied;
mod apply;
mod artifacts;
mod bind;
mod boot;
mod class;
mod fixed;
mod install;
mod keyring;
mod labels;
mod loaders;
mod members;
mod objects;
mod offer;
mod params;
mod pool;
mod read;
mod rehearse;
mod remember;
mod row;
mod sets;
mod table;
mod timeline;
mod upgrade;

pub use boot::{BootClient, BootPlan, BootTarget};
pub use fixed::{Fixed, addresses_in};
pub use offer::{Claim, Grant, Offer, PoolUsage};
pub use params::{GLOBAL, Kept, Owner, ParamValue, resolve, value_in};
pub use rehearse::Rehearsal;
pub use remember::{KEY_MILLIS, KEY_MILLIS_MIN, KEYS_MAX, RETRIES_MAX, RETRY_MILLIS, Remembered};
pub use row::{Digest, Row, RowKey, RowWrite};
pub use table::{ClusterIdentity, EVENTS_MAX, EVENTS_OCTETS_MAX, Gone, Meta, State};
