//! Linearizable reads: one confirmation by a quorum serves all who asked before it began.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::ClusterError;
use crate::node::LocalNode;
use crate::wire::proto;

/// Reads that may wait on a node.
const WAITING_MAX: usize = 16_384;
/// For one confirmation and for applying up to it.
const ROUND: Duration = Duration::from_secs(2);
/// Between two attempts.
const RETRY: Duration = Duration::from_millis(25);
/// From the call to giving up.
const DEADLINE: Duration = Duration::from_secs(10);

/// Someone who waits for a confirmation.
type Waiter = oneshot::Sender<bool>;

/// The reads that wait on this node.
pub struct Reads {
    node: Arc<LocalNode>,
    queue: mpsc::Sender<Waiter>,
}

impl Reads {
    /// Starts the worker.
    pub fn start(node: &Arc<LocalNode>) -> Arc<Self> {
        let (queue, waiting) = mpsc::channel(WAITING_MAX);
        node.spawn(run(Arc::clone(node), waiting));
        Arc::new(Self {
            node: Arc::clone(node),
            queue,
        })
    }

    /// Resolves when this node has applied everything that was committed when it was called.
    pub async fn barrier(&self) -> Result<(), ClusterError> {
        let deadline = Instant::now() + DEADLINE;
        loop {
            self.node.check_running()?;
            let (sender, receiver) = oneshot::channel();
            self.queue
                .try_send(sender)
                .map_err(ClusterError::of_queue)?;
            match tokio::time::timeout_at(deadline, receiver).await {
                Ok(Ok(true)) => return Ok(()),
                Ok(_) => tokio::time::sleep(RETRY).await,
                Err(_) => return Err(ClusterError::NoLeader),
            }
            if Instant::now() >= deadline {
                return Err(ClusterError::NoLeader);
            }
        }
    }
}

/// Confirms, round after round.
async fn run(node: Arc<LocalNode>, mut queue: mpsc::Receiver<Waiter>) {
    let mut waiting = Vec::new();
    while queue.recv_many(&mut waiting, WAITING_MAX).await > 0 {
        let start = Instant::now();
        let patience = ROUND + node.latency().for_read();
        let confirmed = tokio::time::timeout(patience, round(&node)).await == Ok(true);
        if confirmed {
            metrics::histogram!("muster_raft_read_index_seconds").record(start.elapsed());
        } else {
            metrics::counter!("muster_raft_read_index_failed_total").increment(1);
        }
        for waiter in waiting.drain(..) {
            let _ = waiter.send(confirmed);
        }
    }
}

async fn round(node: &LocalNode) -> bool {
    let index = match node.leadership() {
        (true, _) => node.own_read_index().await,
        (false, Some(leader)) => ask(node, leader).await,
        (false, None) => None,
    };
    match index {
        Some(index) => node.wait_applied(index).await,
        None => false,
    }
}

async fn ask(node: &LocalNode, leader: u64) -> Option<u64> {
    let mut fast = node.links.to(leader).ok()?.fast;
    let reply = fast.read_index(proto::ReadIndexRequest {}).await.ok()?;
    reply.into_inner().index
}
