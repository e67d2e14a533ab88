//! Who is a member, and who of them votes.
//!
//! The state says who is a member: joining and leaving are ordinary commands. The leader makes Raft
//! follow the state, one change at a time (`voters.rs`). If it crashes in between, the next leader goes
//! on from there.

mod admission;
mod announce;
pub(crate) mod lost_learners;
mod moved_peers;
pub(crate) mod replace;
pub(crate) mod voters;

pub use announce::announce;
pub use moved_peers::{learn_addresses, search_moved_peers};
pub use replace::{not_joined, removed};
pub use voters::follow_state;
#[cfg(feature = "test-support")]
pub use voters::members;

use std::sync::Arc;
use std::time::Duration;

use muster_storage::{Command, NodeId};
use tokio::sync::{Mutex, Notify};
use tokio::time::Instant;

use crate::artifacts::{Artifacts, LastCopy};
use crate::leadership::Leadership;
use crate::node::LocalNode;
use crate::proposals::{Author, Proposals};
use crate::secrets::Secrets;
use crate::wire::proto::{self, manage_request::Change};
use crate::{ClusterError, requests};

/// How long to wait for the leader to carry out a request.
const DEADLINE: Duration = Duration::from_secs(10);

/// The members of the cluster, as this node changes them.
pub struct Membership {
    node: Arc<LocalNode>,
    proposals: Arc<Proposals>,
    leadership: Arc<Leadership>,
    secrets: Arc<Secrets>,
    artifacts: Arc<Artifacts>,
    /// Held during a removal, so that two removals do not each count on the other node's files.
    removal: Mutex<()>,
    /// Wakes [`follow_state`] when the members have changed.
    wake: Notify,
}

impl Membership {
    /// The membership as this node knows it.
    pub fn new(
        node: &Arc<LocalNode>,
        proposals: &Arc<Proposals>,
        leadership: &Arc<Leadership>,
        secrets: &Arc<Secrets>,
        artifacts: &Arc<Artifacts>,
    ) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            proposals: Arc::clone(proposals),
            leadership: Arc::clone(leadership),
            secrets: Arc::clone(secrets),
            artifacts: Arc::clone(artifacts),
            removal: Mutex::default(),
            wake: Notify::new(),
        })
    }

    /// Sends a request to the leader, which may be this node.
    pub async fn request(&self, change: Change, author: Author) -> Result<(), ClusterError> {
        let deadline = Instant::now() + DEADLINE + self.node.latency().for_election();
        let author = serde_json::to_vec(&author)
            .map_err(|error| ClusterError::Refused(error.to_string()))?;
        let request = proto::ManageRequest {
            change: Some(change),
            author: author.into(),
        };
        loop {
            let request = request.clone();
            let (leading, leader) = self.node.leadership();
            let reply = match leader {
                _ if leading => self.serve(request).await,
                Some(leader) => {
                    let mut fast = self.node.links.to(leader)?.fast;
                    match tokio::time::timeout_at(deadline, fast.manage(request)).await {
                        Ok(Ok(reply)) => reply.into_inner(),
                        Ok(Err(_)) => not_leader(),
                        Err(_) => return Err(ClusterError::Timeout),
                    }
                }
                None => not_leader(),
            };
            if !reply.not_leader {
                return requests::decode(reply.cause, reply.problem);
            }
            if Instant::now() >= deadline {
                return Err(ClusterError::NoLeader);
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Answers a peer that took this node for the leader.
    pub async fn serve(&self, request: proto::ManageRequest) -> proto::ManageReply {
        match self.carry_out(request).await {
            Err(ClusterError::NoLeader) => not_leader(),
            result => {
                let (cause, problem) = requests::encode(result);
                proto::ManageReply {
                    problem,
                    not_leader: false,
                    cause,
                }
            }
        }
    }

    /// Carries out a request as leader.
    async fn carry_out(&self, request: proto::ManageRequest) -> Result<(), ClusterError> {
        if !self.node.view().leading {
            return Err(ClusterError::NoLeader);
        }
        let author: Author = serde_json::from_slice(&request.author).map_err(|error| {
            ClusterError::Refused(format!("the request has no valid author: {error}"))
        })?;
        match request.change {
            // A leader does not remove itself. It hands leadership over, and the next leader removes it.
            Some(Change::Remove(node)) if node == self.node.id.0 => {
                self.check_removable(node)?;
                self.check_files_stay(node).await?;
                self.leadership.transfer(None).await?;
                Err(ClusterError::NoLeader)
            }
            Some(Change::Remove(node)) => self.remove(node, author).await,
            Some(Change::Replace(proto::Replace { dead, new })) => {
                let is_member = self.node.members().contains(&NodeId(dead));
                if is_member && self.node.is_witness(new) && !self.node.is_witness(dead) {
                    return Err(ClusterError::Refused(
                        "a witness cannot replace a node that serves machines; remove it, and join a node without --witness".into(),
                    ));
                }
                self.replace(dead, new, author).await
            }
            Some(Change::TransferTo(node)) => {
                self.leadership.transfer((node != 0).then_some(node)).await
            }
            Some(Change::TransferToWitness(witness)) => {
                self.leadership.transfer_to_any(Some(witness)).await
            }
            None => Err(ClusterError::Refused("the request is empty".into())),
        }
    }

    /// Refuses when the others cannot go on without a node.
    fn check_removable(&self, node: u64) -> Result<(), ClusterError> {
        let view = self.node.view();
        let mut left = view.all_voters();
        left.remove(&node);
        if left.is_empty() {
            return Err(ClusterError::Refused(
                "the last voter cannot be removed".into(),
            ));
        }
        if left.iter().all(|voter| self.node.is_witness(*voter)) {
            return Err(ClusterError::Refused(
                "without this node only a witness would be left, which serves no machines; add another node first".into(),
            ));
        }
        // A voter that is catching up, or waits for a quorum, will help to commit. One that is stuck will not.
        let replicates = |id: &&u64| **id == self.node.id.0 || self.leadership.can_lead(**id);
        if left.iter().filter(replicates).count() <= left.len() / 2 {
            return Err(ClusterError::Refused(
                "without this node, the live and healthy voters would not be a majority; bring the others back first"
                    .into(),
            ));
        }
        Ok(())
    }

    /// Refuses while a live node has the last copy of a file. Of a dead node, returns the files that are lost with it.
    pub async fn check_files_stay(&self, node: u64) -> Result<Vec<LastCopy>, ClusterError> {
        #[cfg(feature = "test-support")]
        if crate::test_support::Defect::RemoveLastCopy.is_in(self.node.memory.host()) {
            return Ok(Vec::new());
        }
        let last = self.artifacts.last_copies(NodeId(node)).await;
        match last.summary() {
            Some(files) if last.is_live => Err(ClusterError::Refused(format!(
                "only node {} has {files}; keep it running until another node has a copy, and try again. If that does \
                 not happen, run `muster doctor`",
                self.node.name_of(node)
            ))),
            _ => Ok(last.files),
        }
    }

    /// Removes a node, and waits until Raft has removed it too.
    async fn remove(&self, node: u64, author: Author) -> Result<(), ClusterError> {
        self.propose_removal(node, author).await?;
        let mut view = self.node.view.clone();
        let gone = view.wait_for(|view| !view.nodes.contains_key(&node) || !view.leading);
        let gone = tokio::time::timeout(DEADLINE, gone).await.is_ok();
        gone.then_some(()).ok_or(ClusterError::Timeout)
    }

    /// Removes a node from the state, if the others can go on without it. [`follow_state`] then removes
    /// it from Raft.
    async fn propose_removal(&self, node: u64, author: Author) -> Result<(), ClusterError> {
        let _removal = self.removal.lock().await;
        self.check_removable(node)?;
        // A new leader may not have applied the last removal, or the last upload.
        if !voters::confirm(&self.node).await {
            return Err(ClusterError::NoLeader);
        }
        let lost = self.check_files_stay(node).await?;
        let command = Command::RemoveMember { node: NodeId(node) };
        let outcome = self.proposals.command(author, command).await?;
        outcome
            .result
            .map_err(|rejection| ClusterError::Refused(rejection.to_string()))?;
        for file in lost {
            tracing::warn!(
                node,
                file = file.name,
                "a removed node had the last copy of a file"
            );
        }
        self.wake.notify_one();
        Ok(())
    }
}

/// Another node leads, or will soon.
fn not_leader() -> proto::ManageReply {
    proto::ManageReply {
        not_leader: true,
        ..Default::default()
    }
}
