//! Clusters of one and of three, seen from outside.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../common/mod.rs"]
mod common;

mod artifacts;
mod ask;
mod backup;
mod busy;
mod certificates;
mod copies;
mod damage;
mod dead_follower;
mod directory;
mod diverged;
mod drain;
mod failing_disk;
mod histories;
mod key_rotation;
mod leases;
mod membership;
mod recover;
mod removed;
mod replace;
mod replication;
mod reseed;
mod solo;
mod stopping;
mod stores;
mod voters;
