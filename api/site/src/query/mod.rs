//! Selects and sorts objects, leases and nodes by their fields. Searches, bulk writes, watches and waits all use this.
//!
//! A query sees only what the API shows to its user. So no condition or order can reveal a secret or a hidden field.

mod condition;
mod field;
mod order;
mod parse;
mod pattern;
mod permissions;
mod row;
mod scan;
mod skips;

pub use condition::Condition;
pub use field::Field;
pub use order::{Order, Rank};
pub use permissions::require;
pub use row::{Item, ItemReader};
pub use scan::Scan;
pub use skips::OutOfService;
