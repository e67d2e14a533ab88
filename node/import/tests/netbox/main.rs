//! The import from NetBox, from the lists of its API to the state of a cluster.

#![allow(clippy::unwrap_used, clippy::indexing_slicing)] // A test fails by a panic.

mod cluster;
mod conventions;
mod cost;
mod drawn;
mod lists;
mod mistakes;
mod properties;
