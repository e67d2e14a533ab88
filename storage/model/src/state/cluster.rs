//! The cluster itself: its members, keys, time and schema.

pub(super) mod keyring;
pub(super) mod members;
pub(super) mod time;
pub(super) mod upgrade;
