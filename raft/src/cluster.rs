//! The one handle on the cluster, which puts the parts of a node together.

mod files;
mod health;
mod keys;
mod rooms;
mod transfer;
mod without_quorum;

pub use rooms::Room;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use muster_storage::backup::Header;
use muster_storage::model::Lease;
use muster_storage::{
    Actor, Command, NodeId, Proposal, ProposalOutcome, RequestId, Revision, State, Timestamp,
};
use tokio::sync::{OnceCell, broadcast, watch};
use uuid::Uuid;

use crate::artifacts::Artifacts;
use crate::credentials::Credentials;
use crate::drain::{Drain, Transfers};
use crate::follow::Follow;
use crate::fork::ForkGuard;
use crate::health::HealthMonitor;
use crate::heartbeat::Heartbeats;
use crate::leadership::Leadership;
use crate::lease_promises::{LeasePromises, VouchedByAll};
use crate::listen_addresses::ListenAddresses;
use crate::membership::{self, Membership};
use crate::node::LocalNode;
use crate::outage::Outages;
use crate::proposals::{Author, Proposals};
use crate::questions::{Answerer, Questions};
use crate::reads::Reads;
use crate::rollback::Rollback;
use crate::secrets::Secrets;
use crate::status::{self, Peer, RaftStatus, UnreachableAddresses};
use crate::upgrade::{self, Schemas, Upgrade};
use crate::wire::proto::{self, manage_request::Change};
use crate::{ClusterError, backup, cluster_time, time_correction, tls};

/// The parts of a node. Each has its own subject, and knows only the parts that it needs.
#[allow(missing_docs, reason = "public only for tests")]
pub struct Parts {
    pub node: Arc<LocalNode>,
    pub proposals: Arc<Proposals>,
    pub reads: Arc<Reads>,
    pub leadership: Arc<Leadership>,
    pub drain: Arc<Drain>,
    pub outages: Arc<Outages>,
    pub membership: Arc<Membership>,
    pub secrets: Arc<Secrets>,
    pub credentials: Arc<Credentials>,
    pub artifacts: Arc<Artifacts>,
    pub promises: Arc<LeasePromises>,
    pub questions: Questions,
    pub copies: crate::copies::Copies,
    pub pulse: Arc<Heartbeats>,
    pub health: Arc<HealthMonitor>,
    pub rollback: Arc<Rollback>,
    pub fork_guard: Arc<ForkGuard>,
    pub unreachable: UnreachableAddresses,
    /// The stop, once it has begun. All callers wait for the same one.
    pub stopped: OnceCell<()>,
}

/// A node's membership in its cluster: read, propose, follow, and know the others.
///
/// Cheap to clone; all clones are the same node.
#[derive(Clone)]
pub struct Cluster {
    pub(crate) parts: Arc<Parts>,
}

impl Cluster {
    /// Reads this node's state as it is. `f` must be short: entries wait for it.
    pub fn read<T>(&self, f: impl FnOnce(&State) -> T) -> T {
        self.parts.node.memory.read(f)
    }

    /// Reads this node's state when it has everything that was committed before the call.
    pub async fn read_linear<T>(&self, f: impl FnOnce(&State) -> T) -> Result<T, ClusterError> {
        self.parts.reads.barrier().await?;
        Ok(self.read(f))
    }

    /// Proposes a write. Returns what became of it once it is committed by a quorum; this node may
    /// apply it a moment later, see [`Cluster::applied`].
    ///
    /// # Errors
    /// [`ClusterError::Timeout`] leaves open whether the write was made; after all others it was not.
    pub async fn propose(&self, proposal: Proposal) -> Result<ProposalOutcome, ClusterError> {
        self.parts.proposals.propose(proposal).await
    }

    /// A proposal in the name of this node itself, with no condition.
    pub fn own_proposal(&self, command: Command) -> Proposal {
        Proposal::new(RequestId(Uuid::new_v4()), self.actor(), command)
    }

    /// The author of what this node writes by itself.
    pub fn actor(&self) -> Actor {
        self.parts.node.actor()
    }

    /// Resolves when this node has applied a revision.
    pub async fn applied(&self, revision: Revision) {
        self.parts.node.wait_applied(revision.log_index()).await;
    }

    /// Follows what changes after a revision.
    pub fn follow(&self, after: Revision) -> Follow {
        Follow::new(Arc::clone(&self.parts.node.memory), after)
    }

    /// This node's number.
    pub fn node_id(&self) -> NodeId {
        self.parts.node.id
    }

    /// This node's name.
    pub fn node_name(&self) -> &str {
        &self.parts.node.options.node_name
    }

    /// The cluster's id.
    pub fn cluster_id(&self) -> Uuid {
        self.parts.node.cluster_id
    }

    /// What peers and machines reach of this node.
    pub fn advertise(&self) -> IpAddr {
        self.parts.node.options.advertise
    }

    /// The addresses of its host at which this node serves.
    pub fn listen_addresses(&self) -> &ListenAddresses {
        &self.parts.node.options.listen
    }

    /// Where this node's peer link listens.
    pub fn peer_port(&self) -> u16 {
        self.parts.node.options.peer_port
    }

    /// Whether this node has caught up with the leader at least once since it was started or rolled back.
    pub fn caught_up_once(&self) -> bool {
        self.parts.node.has_caught_up()
    }

    /// Why this node has stopped taking part, if it has: a failed disk, for example.
    pub fn fault(&self) -> Option<String> {
        self.parts.node.fault()
    }

    /// Whether this node knows that it does not belong to the cluster any more: from a peer, or from its own log.
    pub fn is_removed(&self) -> bool {
        let node = &self.parts.node;
        // The id of a member is the revision at which it joined.
        let has_left =
            |state: &State| state.member(node.id).is_none() && state.revision().0 > node.id.0;
        node.removed.get().is_some() || self.read(has_left)
    }

    /// Why the answers of this node cannot be trusted: its state differs from that of the others.
    pub fn diverged(&self) -> Option<String> {
        self.parts.node.diverged.borrow().clone()
    }

    /// Resolves with the reason when this node finds that its state differs from that of the others.
    pub async fn diverges(&self) -> String {
        let mut diverged = self.parts.node.diverged.subscribe();
        loop {
            if let Some(why) = diverged.borrow_and_update().clone() {
                return why;
            }
            if diverged.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Whether Raft answers within this time, or else the node says why it does not. If not, a restart may
    /// help. A node without a quorum or with a full disk answers.
    pub async fn answers(&self, within: Duration) -> bool {
        self.parts.node.answers(within).await
    }

    /// Stops. Does not hand leadership over: see [`Cluster::prepare_to_stop`].
    pub async fn stop(&self) {
        // Goes on even if the caller stops waiting for it.
        let parts = Arc::clone(&self.parts);
        let stopping = tokio::spawn(async move {
            let stop = async {
                // The services know this node in turn.
                parts.questions.answer_with(None);
                parts.node.shut_down().await;
            };
            parts.stopped.get_or_init(|| stop).await;
        });
        if let Err(error) = stopping.await {
            tracing::warn!(%error, "this node did not stop cleanly");
        }
    }

    /// The leader, as far as this node knows.
    pub fn leader(&self) -> Option<NodeId> {
        self.parts.node.leader()
    }

    /// Whether this node leads.
    pub fn is_leader(&self) -> bool {
        self.parts.node.view().leading
    }

    /// Whether this node is a witness, which only votes.
    pub fn is_witness(&self) -> bool {
        self.parts.node.options.witness
    }

    /// Whether this node is to do the leader's work on BMCs and other servers. A witness may not reach them.
    pub fn acts_for_site(&self) -> bool {
        self.is_leader() && self.has_quorum() && !self.is_witness()
    }

    /// Whether this node leads with a quorum, or has lately heard from a leader that has one.
    pub fn has_quorum(&self) -> bool {
        self.parts.node.has_quorum()
    }

    /// Waits through an election: true when there is a quorum, false when there has been none for
    /// longer than an election takes.
    pub async fn outlast_election(&self) -> bool {
        self.parts.node.outlast_election().await
    }

    /// The state of the cluster as this node sees it.
    pub fn status(&self) -> RaftStatus {
        status::of(&self.parts.node, &self.parts.health, self.transfers())
    }

    /// All members with what is needed to reach them; this node is flagged.
    pub fn peers(&self) -> Vec<Peer> {
        status::peers(&self.parts.node)
    }

    /// Finds a member by name or number.
    pub fn find(&self, node: &str) -> Result<NodeId, ClusterError> {
        let number = node.parse().ok().map(NodeId);
        self.read(|state| {
            let named = state.member_named(node);
            let numbered = || number.and_then(|id| state.member(id));
            named.or_else(numbered).map(|member| member.id)
        })
        .ok_or_else(|| ClusterError::NoSuchNode(node.to_owned()))
    }

    /// The ids of the live peers that are neither about to stop nor left behind, and a way to wait for changes.
    pub fn serving(&self) -> watch::Receiver<Vec<u64>> {
        self.parts.node.peers.serving()
    }

    /// Makes a join token that lets nodes in for `ttl`.
    pub async fn join_token(
        &self,
        ttl: Duration,
        author: impl Into<Author>,
    ) -> Result<String, ClusterError> {
        let Parts {
            membership,
            credentials,
            ..
        } = &*self.parts;
        let pin = tls::pin(&credentials.trust.pem())?;
        membership.join_token(pin, ttl, author.into()).await
    }

    /// Removes a node, by name or number, for good.
    pub async fn remove(&self, node: &str, author: impl Into<Author>) -> Result<(), ClusterError> {
        let id = self.find(node)?;
        let change = Change::Remove(id.0);
        self.parts.membership.request(change, author.into()).await
    }

    /// Puts a node that has joined in the place of one that does not answer any more: waits until
    /// the new one votes, then removes the dead one for good. Nodes are given by name or number. The
    /// same request again goes on from where the last one ended, and does nothing when all is done.
    ///
    /// # Errors
    /// [`ClusterError::NotYet`] while the new node is catching up; nothing was removed then. Refused when
    /// there is no such dead node, when it answers, when the new one has not joined or is not live,
    /// or when the rest would have no majority.
    pub async fn replace(
        &self,
        dead: &str,
        new: &str,
        author: impl Into<Author>,
    ) -> Result<(), ClusterError> {
        self.parts.reads.barrier().await?;
        let new = self.find(new).map_err(|_| membership::not_joined(new))?;
        let dead = match self.find(dead) {
            Ok(dead) => dead,
            Err(unknown) => self
                .read(|state| membership::removed(state, dead))
                .ok_or(unknown)?,
        };
        let (dead, new) = (dead.0, new.0);
        let change = Change::Replace(proto::Replace { dead, new });
        self.parts.membership.request(change, author.into()).await
    }

    /// The transfers that run on this node, which its services count.
    pub fn transfers(&self) -> &Transfers {
        &self.parts.drain.transfers
    }

    /// Makes a node, this one or another, ready to be stopped: it hands leadership over if it has
    /// it, and is draining from then on, until it is started again or the drain is ended.
    pub async fn drain(&self, node: NodeId) -> Result<(), ClusterError> {
        self.parts.drain.request(node).await
    }

    /// Lets a node that is draining take work again, unless it has begun to stop.
    pub async fn end_drain(&self, node: NodeId) -> Result<(), ClusterError> {
        self.parts.drain.request_end(node).await
    }

    /// Whether this node is about to stop, and wants no new work.
    pub fn is_draining(&self) -> bool {
        *self.parts.node.draining.borrow()
    }

    /// Checks that the cluster can still write without this node, as before draining it.
    pub async fn check_spare(&self) -> Result<(), ClusterError> {
        self.parts.drain.check_spare().await
    }

    /// Makes this node ready to be stopped, as far as that is possible.
    pub async fn prepare_to_stop(&self) {
        self.parts.drain.prepare_to_stop().await;
    }

    /// How far an upgrade to this version is, or to the newest that any node has.
    pub fn upgrade(&self, to: Option<String>) -> Upgrade {
        upgrade::judge(&self.status(), self.read(Schemas::of), to)
    }

    /// Raises the schema to the newest one that all nodes support, and returns it. Versions that do not
    /// know this schema cannot be started again.
    pub async fn finalize(&self, author: impl Into<Author>) -> Result<u16, ClusterError> {
        let Parts {
            node,
            proposals,
            reads,
            ..
        } = &*self.parts;
        reads.barrier().await?;
        upgrade::finalize(node, proposals, &self.status(), author.into()).await
    }

    /// Why it is not certain which versions the members run, if it is not.
    pub fn binaries_unsure(&self) -> Option<String> {
        upgrade::unsure(&self.status())
    }

    /// The cluster's time, by which leases and tokens end; this node's own clock until it has heard
    /// what the time is.
    pub fn now(&self) -> Timestamp {
        self.parts.node.memory.now()
    }

    /// The right time, if a majority of the nodes' clocks agree that the cluster's time is behind.
    pub fn time_behind(&self) -> Option<Timestamp> {
        cluster_time::behind(&self.parts.node)
    }

    /// Sets the cluster's time to that of the nodes' clocks, forward or back. Returns the time before and after.
    pub async fn correct_time(
        &self,
        author: impl Into<Author>,
    ) -> Result<[Timestamp; 2], ClusterError> {
        let Parts {
            node,
            proposals,
            reads,
            ..
        } = &*self.parts;
        reads.barrier().await?;
        time_correction::correct(node, proposals, author.into()).await
    }

    /// Notes that this node confirms `lease` to its client for `secs` more, without a write. To be
    /// called in the very [`Cluster::read`] that said so: no entry must come between.
    pub fn promise(&self, lease: &Lease, secs: u32) {
        self.parts.promises.give(lease, secs);
    }

    /// Notes that the client of `lease` told this node, so long ago, that it no longer uses it.
    pub fn end_promise(&self, lease: &Lease, ago: Duration) {
        self.parts.promises.end(lease, ago);
    }

    /// Which returned addresses each member vouches for: as far as it knows, no client uses them any more.
    pub fn vouched_by_all(&self) -> VouchedByAll {
        self.parts.promises.vouched_by_all()
    }

    /// The certificate of the cluster's authority. During a rotation, the next one follows it.
    pub fn ca_pem(&self) -> String {
        self.parts.credentials.trust.pem()
    }

    /// The server side of the API's TLS: this node's certificate, no client certificates.
    pub fn api_tls(&self) -> Arc<rustls::ServerConfig> {
        Arc::clone(self.parts.credentials.api_tls())
    }

    /// When this node's certificate expires, if this process made it. It is renewed well before.
    pub async fn certificate_end(&self) -> Option<Timestamp> {
        self.parts.credentials.end().await
    }

    /// Has a node, or all of them one after the other, take a new key with a new certificate.
    /// Connections go on, or are made anew at once.
    ///
    /// # Errors
    /// When a node is no member or not live, or without a quorum; [`ClusterError::NotYet`] when it has the
    /// new key but the others are yet to take note of it, which they will.
    pub async fn renew_certificates(&self, node: Option<NodeId>) -> Result<(), ClusterError> {
        match node {
            Some(node) => self.parts.credentials.request(node).await,
            None => self.parts.credentials.request_all().await,
        }
    }

    /// Tells all reachable peers something small, at once and without any promise.
    pub fn gossip(&self, message: Bytes) {
        self.parts.pulse.gossip(message);
    }

    /// What peers gossip from now on.
    pub fn gossips(&self) -> broadcast::Receiver<(NodeId, Bytes)> {
        self.parts.pulse.gossips()
    }

    /// Asks the services of a node, this one or another. Only they know what question and answer mean. The
    /// answer must fit into one message between peers.
    ///
    /// # Errors
    /// Refused when the node is not live, is of a version that cannot answer, or says why it does not;
    /// [`ClusterError::Timeout`] when it does not answer in time.
    pub async fn ask(&self, node: NodeId, question: Bytes) -> Result<Bytes, ClusterError> {
        self.parts.questions.ask(node, question).await
    }

    /// Has `answerer` answer the questions that services of peers ask this node from now on.
    pub fn answer_with(&self, answerer: Answerer) {
        self.parts.questions.answer_with(Some(answerer));
    }

    /// Writes a backup of what this node has applied; with `artifacts` also their bytes. Blocks for as long
    /// as `out` does.
    ///
    /// # Errors
    /// When something cannot be read or written, or the passphrase is too short. The output is then not a
    /// backup.
    pub fn backup(
        &self,
        passphrase: &str,
        artifacts: bool,
        out: impl io::Write,
    ) -> Result<Header, ClusterError> {
        let Parts { node, secrets, .. } = &*self.parts;
        backup::write(
            node,
            secrets,
            &self.parts.artifacts,
            passphrase,
            artifacts,
            out,
        )
    }
}
