//! The host that one life of a node runs on.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use muster_raft::test_support::{
    Defect, Gate, PeerCertificate, SimulatedHost, SimulatedLink, SyncWorker, Waiter,
};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::chance::Chance;
use crate::mutant::Mutant;
use crate::net::{Net, SimulatedLine};
use crate::oracle::Oracle;

/// When the simulated world begins, in milliseconds since 1970.
const BEGINNING: u64 = 1_700_000_000_000;

/// See the module.
pub struct VirtualHost {
    pub node: u64,
    /// What each sync of its disk takes at least.
    pub sync: Duration,
    pub net: Arc<Net>,
    pub chance: Arc<Chance>,
    pub oracle: Arc<Oracle>,
    /// Ends with this life.
    pub dead: CancellationToken,
    /// What the wall clock is wrong by, in milliseconds.
    pub skew: Arc<AtomicI64>,
    pub certificate: PeerCertificate,
    pub mutant: Option<Mutant>,
}

impl SimulatedHost for VirtualHost {
    /// Milliseconds since the beginning.
    fn boot(&self) -> u64 {
        u64::try_from(self.oracle.now().as_millis()).unwrap_or(u64::MAX)
    }

    /// The wall clock, as wrong as it is.
    fn wall(&self) -> u64 {
        let skew = self.skew.load(Ordering::Relaxed);
        BEGINNING
            .saturating_add(self.boot())
            .saturating_add_signed(skew)
    }

    fn delay_blocking_work(&self) -> BoxFuture<'_, io::Result<()>> {
        async {
            sleep(self.chance.millis(0..5)).await;
            if self.dead.is_cancelled() {
                return Err(io::Error::other("the host has lost its power"));
            }
            Ok(())
        }
        .boxed()
    }

    /// Syncs one batch after the other; each takes the time of a disk.
    fn spawn_syncer(&self, mut worker: SyncWorker, mut waiters: UnboundedReceiver<Waiter>) {
        let (chance, sync) = (Arc::clone(&self.chance), self.sync);
        tokio::spawn(async move {
            while let Some(first) = waiters.recv().await {
                let batch = SyncWorker::gather(first, &mut waiters);
                let slow = chance.once_in(100);
                let took = if slow { 20..200 } else { 0..4 };
                let began = Instant::now();
                sleep(sync + chance.millis(took)).await;
                worker.settle(batch, began);
            }
        });
    }

    fn link_to(&self, peer: u64, gate: &Arc<Gate>) -> Arc<dyn SimulatedLink> {
        Arc::new(SimulatedLine {
            net: Arc::clone(&self.net),
            from: self.node,
            to: peer,
            gate: Arc::clone(gate),
            dead: self.dead.clone(),
            oracle: Arc::clone(&self.oracle),
            certificate: self.certificate.clone(),
            connection: Arc::default(),
        })
    }

    fn defect(&self) -> Option<Defect> {
        self.mutant.and_then(Mutant::defect)
    }
}
