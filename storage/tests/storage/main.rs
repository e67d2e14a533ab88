//! Files that a node keeps beside its database.
#![allow(clippy::unwrap_used)]

mod blobs;
mod journal_file;
