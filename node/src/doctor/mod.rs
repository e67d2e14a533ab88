//! What is wrong with a site, and what to do about it.
//!
//! `access`, `alerts`, `dns`, `host`, `ipv6`, `machines` and `site` gather [`facts`]. [`judge`] turns them into findings;
//! it is a pure function.

pub mod access;
mod alerts;
pub mod dns;
pub mod facts;
pub mod host;
pub mod ipv6;
pub mod judge;
pub mod machines;
pub mod site;

pub use facts::{ExaminedNode, HostFacts, SiteFacts};
pub use judge::judge;
