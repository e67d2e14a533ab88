//! The rules about disks by which a cluster decides until it is finalized. The next release deletes this module.
//!
//! They must decide as 0.8.0 does, and store its sentences. Each caller asks for
//! [`Feature::DiskGrants`](crate::Feature::DiskGrants) first. Only `pending_installs` is no rule of 0.8.0: it says which
//! of its installs must not go on.

mod doubts;
mod kept_disks;
mod pending_installs;
mod spared_disks;

/// Ends the audit entry of a request that has harmed a protected machine.
pub(super) const OVERRIDDEN: &str = ", and has overridden `protect_in_use`";
