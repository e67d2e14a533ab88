//! The seeded simulation: a whole cluster in one thread, on virtual time.
//!
//! `State`, batching and forwarding, storage traits, peer protocol, membership and openraft are
//! those that ship; in the place of the host (`Host` of `muster-raft`) stand a [`disk`] that loses
//! what was not synced, [`net`] links that delay, lose and repeat, and clocks that are wrong.
//! [`faults`] breaks things, [`work`] does what clients do, and the [`oracle`] sees everything and
//! checks every step. [`liveness`] checks that writes resume, and that stuck nodes say so. All chance comes from one seed ([`chance`]): a seed that fails does so again.
//! Every fourth seed also has [`power`] orders, another fourth has [`jobs`], and a further one [`claims`].
//! Every eighth has [`reservations`], and every third a slow [`site`].
//! [`mutant`] lists what is broken on purpose to see that this is noticed.
//!
//! `make sim SEEDS=n` runs more seeds than the tests do; `SEED=s` one, with its trace.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod artifacts;
mod chance;
mod claims;
mod disk;
mod failover;
mod faults;
mod half_working;
mod host;
mod jobs;
mod keys;
mod liveness;
mod mutant;
mod net;
mod oracle;
mod power;
mod reservations;
mod run;
mod seeds;
mod site;
mod work;
mod world;
