//! What the simulation provides in place of the real host.

use std::io;
use std::sync::Arc;

use futures::future::BoxFuture;
use tokio::sync::mpsc::UnboundedReceiver;

use super::{Defect, SimulatedLink};
use crate::peer::Gate;
use crate::store::{SyncWorker, Waiter};

/// A host on virtual time, with a disk and a network that fail as they are told.
pub trait SimulatedHost: Send + Sync {
    /// Milliseconds since 1970 by the wall clock, which may be wrong.
    fn wall(&self) -> u64;

    /// Milliseconds by the clock that nobody sets.
    fn boot(&self) -> u64;

    /// Takes the time of blocking work. Fails if the host has lost its power meanwhile.
    fn delay_blocking_work(&self) -> BoxFuture<'_, io::Result<()>>;

    /// Starts the task that syncs the log.
    fn spawn_syncer(&self, worker: SyncWorker, waiters: UnboundedReceiver<Waiter>);

    /// The link to a peer.
    fn link_to(&self, peer: u64, gate: &Arc<Gate>) -> Arc<dyn SimulatedLink>;

    /// The bug that this node is to have.
    fn defect(&self) -> Option<Defect>;
}
