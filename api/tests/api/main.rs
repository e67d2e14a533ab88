//! The API as its clients see it.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod common;
#[path = "../../../raft/tests/common/mod.rs"]
mod nodes;

mod access;
mod addresses;
mod apply;
mod artifacts;
mod backup;
mod bulk;
mod bundle;
mod certificates;
mod conditions;
mod connections;
mod descriptions;
mod diverged;
mod drain;
mod dry_run;
mod events;
mod formats;
mod garbage;
mod idempotency;
mod installs;
mod leases;
mod named;
mod objects;
mod openapi;
mod preview;
mod query;
mod reapplied;
mod replace;
mod rights;
mod search;
mod secrets;
mod roles_write;
mod roles_read;
mod tokens;
mod sign_on;
mod journal;
mod audit;
mod history;
mod webhooks;
mod syslog;
mod site_names;
mod sets;
mod size;
mod stored;
mod trial;
mod uploads;
mod warnings;
mod watch;
mod wire;
mod written;
