//! Preparing a node for a stop: it hands leadership over, and tells the others that it is about to
//! stop.
//!
//! The request can go to any node, and be about any node. The node that is to be drained carries it
//! out itself, so this works without a leader.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use muster_storage::NodeId;
use tokio::sync::{Mutex, oneshot};
use tokio::time::Instant;

use crate::ClusterError;
use crate::health::{BrokenPath, Paths, health_of_peer};
use crate::leadership::Leadership;
use crate::node::{LocalNode, View};
use crate::outage::{Outages, can_write};
use crate::peer::PeerClient;
use crate::requests;
use crate::wire::proto;

/// How many running transfers would be lost if the node stopped. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Transfers(Arc<Counts>);

#[derive(Debug, Default)]
struct Counts {
    tftp: AtomicUsize,
    http: AtomicUsize,
}

impl Transfers {
    /// So many TFTP transfers run.
    pub fn set_tftp(&self, running: usize) {
        self.0.tftp.store(running, Ordering::Relaxed);
    }

    /// So many connections of the HTTP boot service are open.
    pub fn set_http(&self, open: usize) {
        self.0.http.store(open, Ordering::Relaxed);
    }

    /// All of them.
    pub fn running(&self) -> u64 {
        let Counts { tftp, http } = &*self.0;
        let running = tftp.load(Ordering::Relaxed) + http.load(Ordering::Relaxed);
        u64::try_from(running).unwrap_or(u64::MAX)
    }
}

/// For the answer of a node that is asked whether it drains.
const ASKING: Duration = Duration::from_secs(1);

/// How long it takes at most, after a node may fail, until its peers see that it is gone.
const FAILING: Duration = Duration::from_secs(2);

/// How long a drain waits for peers that are live, but not healthy. One that has just started needs a moment.
const RECOVERING: Duration = Duration::from_secs(2);

const NOT_LIVE: &str = ", so there is nothing to drain";

const NOT_LIVE_AT_END: &str = "; it is no longer drained when it has been started again";

/// Makes this node ready to be stopped, and knows what would be lost by that.
pub struct Drain {
    node: Arc<LocalNode>,
    leadership: Arc<Leadership>,
    paths: Arc<Paths>,
    outages: Arc<Outages>,
    /// What would be lost by a stop.
    pub transfers: Transfers,
    /// Held while this node is being drained. It is taken before the node asks whether another one
    /// is draining.
    claim: Mutex<()>,
    /// Whether this node has begun to stop. Such a drain cannot be ended.
    is_stopping: AtomicBool,
}

impl Drain {
    /// Nothing is drained yet.
    pub fn new(
        node: &Arc<LocalNode>,
        leadership: &Arc<Leadership>,
        paths: &Arc<Paths>,
        outages: &Arc<Outages>,
    ) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            leadership: Arc::clone(leadership),
            paths: Arc::clone(paths),
            outages: Arc::clone(outages),
            transfers: Transfers::default(),
            claim: Mutex::default(),
            is_stopping: AtomicBool::new(false),
        })
    }

    /// Drains a node, this one or another.
    pub async fn request(&self, to: NodeId) -> Result<(), ClusterError> {
        let ask = |mut peer: PeerClient| async move { peer.drain(proto::DrainRequest {}).await };
        requests::send(&self.node, to, NOT_LIVE, self.carry_out(), ask).await
    }

    /// Answers a peer that wants this node drained.
    pub async fn serve(&self) -> proto::ActionReply {
        requests::reply(self.carry_out()).await
    }

    /// Ends the drain of a node, this one or another.
    pub async fn request_end(&self, to: NodeId) -> Result<(), ClusterError> {
        let ask =
            |mut peer: PeerClient| async move { peer.end_drain(proto::EndDrainRequest {}).await };
        requests::send(&self.node, to, NOT_LIVE_AT_END, self.end(), ask).await
    }

    /// Answers a peer that wants the drain of this node ended.
    pub async fn serve_end(&self) -> proto::ActionReply {
        requests::reply(self.end()).await
    }

    async fn end(&self) -> Result<(), ClusterError> {
        self.node.check_running()?;
        let _claim = self.claim.lock().await;
        // Read under the lock of the channel, so that a stop which begins now is not undone.
        self.node
            .draining
            .send_modify(|draining| *draining = self.is_stopping.load(Ordering::SeqCst));
        if self.is_stopping.load(Ordering::SeqCst) {
            return Err(ClusterError::Refused(
                "the node is stopping; start it again when it has stopped".into(),
            ));
        }
        tracing::info!("this node takes work again");
        Ok(())
    }

    /// Whether this node is draining, or being drained.
    pub fn is_claimed(&self) -> bool {
        *self.node.draining.borrow() || self.claim.try_lock().is_err()
    }

    /// Drains this node, if the others can go on without it.
    async fn carry_out(&self) -> Result<(), ClusterError> {
        self.node.check_running()?;
        let _claim = self.claim.lock().await;
        self.leadership.settle().await?;
        self.check_majority().await?;
        if !*self.node.draining.borrow() {
            self.check_no_other_drains().await?;
        }
        self.leadership.hand_over().await?;
        self.node.draining.send_replace(true);
        tracing::info!("this node is drained");
        Ok(())
    }

    /// Whether this node could be stopped now; asked before a drill makes it fail. After a yes, no
    /// other node may drain or fail until the others see that this one is gone.
    pub async fn check_spare(self: &Arc<Self>) -> Result<(), ClusterError> {
        let (tell, told) = oneshot::channel();
        let holder = Arc::clone(self);
        self.node.spawn(async move {
            let _claim = holder.claim.lock().await;
            let spare = holder.is_spare().await;
            let fails = spare.is_ok();
            // The caller may have given up.
            if tell.send(spare).is_ok() && fails {
                tokio::time::sleep(FAILING).await;
            }
        });
        told.await
            .unwrap_or_else(|_| Err(ClusterError::Stopped("it is shutting down".into())))
    }

    async fn is_spare(&self) -> Result<(), ClusterError> {
        self.check_majority().await?;
        self.check_no_other_drains().await?;
        match *self.node.draining.borrow() {
            true => Err(ClusterError::Refused(format!(
                "node {} is draining; wait until it has been restarted",
                self.node.id
            ))),
            false => Ok(()),
        }
    }

    /// Says that this node is about to stop, and hands leadership over if it leads. Unlike a request to
    /// drain, this never refuses.
    pub async fn prepare_to_stop(&self) {
        self.is_stopping.store(true, Ordering::SeqCst);
        self.node.draining.send_replace(true);
        if let Err(error) = self.leadership.settle().await {
            tracing::warn!(%error, "stopping anyway");
        }
        if let Err(error) = self.leadership.hand_over().await {
            tracing::warn!(%error, "cannot hand leadership over");
        }
    }

    /// Refuses when the other healthy voters would be no majority without this node.
    async fn check_majority(&self) -> Result<(), ClusterError> {
        let node = &self.node;
        let deadline = Instant::now() + RECOVERING + node.latency().for_read();
        loop {
            let view = node.view();
            let is_live = |peer| node.peers.is_live(peer);
            if is_unneeded(&view, node.id.0, node.has_quorum(), is_live)
                || self.outages.without(&[node.id]).has_quorum()
            {
                return Ok(());
            }
            let may_recover = can_write(&view, &[], |peer| peer != node.id.0 && is_live(peer));
            if Instant::now() >= deadline || !may_recover {
                return Err(self.majority_refusal(&view, &self.paths.broken(&view)));
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    fn majority_refusal(&self, view: &View, broken: &[BrokenPath]) -> ClusterError {
        let node = &self.node;
        let voters = view.all_voters();
        let others = voters.iter().filter(|voter| **voter != node.id.0);
        let unhealthy: Vec<String> = others
            .filter_map(|voter| {
                let health = health_of_peer(node, *voter);
                (!health.is_healthy())
                    .then(|| format!("node {}: {}", node.name_of(*voter), health.reason))
            })
            .collect();
        let between_others = broken.iter().find(|path| !path.touches(node.id.0));
        if let Some(path) = between_others.filter(|_| unhealthy.is_empty()) {
            let reason = path.health(node).reason;
            return ClusterError::Refused(format!(
                "without this node nothing could be written: {reason}"
            ));
        }
        ClusterError::Refused(format!(
            "without this node only {} of {} voters would be live and healthy, so nothing could be written; bring \
             others back or add nodes first ({})",
            voters.len().saturating_sub(unhealthy.len() + 1),
            voters.len(),
            unhealthy.join("; ")
        ))
    }

    /// Refuses when another node is draining.
    ///
    /// Each node marks itself as draining before it asks the others. So if two nodes are drained at the
    /// same time, at least one of them sees the other.
    async fn check_no_other_drains(&self) -> Result<(), ClusterError> {
        let node = &self.node;
        let others: Vec<(u64, String)> = node.memory.read(|state| {
            let others = state.members().filter(|member| member.id != node.id);
            others
                .map(|member| (member.id.0, member.name.clone()))
                .collect()
        });
        let live = others.into_iter().filter(|(id, _)| node.peers.is_live(*id));
        let asked = live.map(|(id, name)| async move {
            let mut fast = node.links.to(id)?.fast;
            let call = fast.is_draining(proto::IsDrainingRequest {});
            match tokio::time::timeout(ASKING + node.latency().for_retransmission(), call).await {
                Ok(Ok(reply)) if reply.get_ref().draining => Err(ClusterError::Refused(format!(
                    "node `{name}` is draining, and two nodes must not drain at the same time; wait until it has \
                     been restarted, or run `muster cluster drain {name} --end`"
                ))),
                Ok(Ok(_)) => Ok(()),
                // It is gone by now.
                _ if !node.peers.is_live(id) => Ok(()),
                _ => Err(ClusterError::Refused(format!(
                    "node `{name}` does not say whether it is draining; try again"
                ))),
            }
        });
        futures::future::try_join_all(asked).await.map(drop)
    }
}

/// Whether a node's stop cannot cost the quorum: it does not vote, it is the only voter, or there is no quorum anyway.
pub fn is_unneeded(
    view: &View,
    node: u64,
    has_quorum: bool,
    is_live: impl Fn(u64) -> bool,
) -> bool {
    let voters = view.all_voters();
    let is_lost_anyway = !has_quorum && !view.is_quorum(|id| id == node || is_live(id));
    !voters.contains(&node) || voters.len() == 1 || is_lost_anyway
}
