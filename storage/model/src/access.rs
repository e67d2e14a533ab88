//! Who may do what. [`Permissions::may`] is the one function that decides it. Rules only allow, so their order never matters.
//!
//! [`Permissions::check`] asks it for each part of a write.

mod dependents;
mod holdings;
mod permissions;
mod rule;
mod target;
mod texts;
mod writes;

pub use permissions::Permissions;
pub use rule::{AccessRule, Verb};
pub use target::{AccessTarget, Labels, Scope, TargetPart};
pub use writes::Denied;

/// The first user of a cluster, and the role that may do everything. Root is this user on the socket of a node.
pub const ADMIN: &str = "admin";

/// The field in rules that stands for the jobs and the agents of a machine.
pub const JOBS: &str = "job";

/// The field in rules that stands for the pool and the holder of a machine.
pub const CLAIM: &str = "claim";
