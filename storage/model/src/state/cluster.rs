//! The cluster itself: its members, keys, time and schema.

mod key_rotation;
pub(super) mod keyring;
pub(super) mod members;
pub(super) mod time;
pub(super) mod upgrade;
