//! The link to each peer. It has two channels, so that large transfers never delay a heartbeat.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tonic::codegen::InterceptedService;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::service::Interceptor;
use tonic::{Request, Status};
use uuid::Uuid;

use super::commits::Commits;
use super::dial::{DialTarget, Gate, peer_channel};
use super::moved::MovedPeers;
use super::{MESSAGE_BYTES, header};
use crate::ClusterError;
use crate::host::NodeHost;
use crate::tls::{Dialler, peer_name};
use crate::wire::proto::peer_client::PeerClient as GeneratedClient;

/// Heartbeats, votes and hand-overs that may wait for the answer of one peer.
const RAFT_CALLS_MAX: usize = 32;

/// A client whose calls carry the ids that the peer checks.
pub type PeerClient = GeneratedClient<InterceptedService<Wire, Route>>;

/// What carries the calls.
#[cfg(not(feature = "test-support"))]
pub type Wire = tonic::transport::Channel;
#[cfg(feature = "test-support")]
pub type Wire = crate::test_support::Wire;

/// From which node to which, in which cluster.
#[derive(Clone)]
pub struct Route {
    cluster: MetadataValue<Ascii>,
    from: MetadataValue<Ascii>,
    to: MetadataValue<Ascii>,
    address: MetadataValue<Ascii>,
}

impl Route {
    fn new(
        cluster: Uuid,
        (from, address): (u64, SocketAddr),
        to: u64,
    ) -> Result<Self, ClusterError> {
        let value = |text: String| {
            MetadataValue::try_from(text).map_err(|error| ClusterError::Config(error.to_string()))
        };
        Ok(Self {
            cluster: value(cluster.to_string())?,
            from: value(from.to_string())?,
            to: value(to.to_string())?,
            address: value(address.to_string())?,
        })
    }
}

impl Interceptor for Route {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata_mut();
        metadata.insert(header::CLUSTER, self.cluster.clone());
        metadata.insert(header::FROM, self.from.clone());
        metadata.insert(header::TO, self.to.clone());
        metadata.insert(header::ADDRESS, self.address.clone());
        Ok(request)
    }
}

/// The link to one peer.
#[derive(Clone)]
pub struct PeerLink {
    /// Replication, snapshots, artifacts.
    pub bulk: PeerClient,
    /// Heartbeats, votes, proposals, reads, pulse.
    pub fast: PeerClient,
    /// Limits how often the peer is dialled.
    pub gate: Arc<Gate>,
    /// When the peer is told of commits, while this node leads.
    pub commits: Commits,
    /// Limits the calls that wait without a deadline, for a peer that answers pings while its Raft hangs.
    pub raft_calls: Arc<Semaphore>,
}

/// A connection to a peer that shares nothing with its link, so that its failures do not disturb replication.
pub struct SideChannel {
    pub client: PeerClient,
    pub gate: Arc<Gate>,
}

type Lookup = dyn Fn(u64) -> Option<DialTarget> + Send + Sync;

/// The links to all peers, made when they are first needed.
pub struct Links {
    cluster: Uuid,
    me: (u64, SocketAddr),
    tls: Dialler,
    host: NodeHost,
    lookup: Arc<Lookup>,
    moved: Arc<MovedPeers>,
    links: Mutex<BTreeMap<u64, PeerLink>>,
    is_leader_silent: AtomicBool,
}

impl Links {
    /// Links of the node with the id and the address `me`. `lookup` says where a peer listens, and is called for each attempt to connect.
    pub fn new(
        cluster: Uuid,
        me: (u64, SocketAddr),
        tls: Dialler,
        host: NodeHost,
        lookup: impl Fn(u64) -> Option<DialTarget> + Send + Sync + 'static,
    ) -> Self {
        Self {
            cluster,
            me,
            tls,
            host,
            lookup: Arc::new(lookup),
            moved: Arc::default(),
            links: Mutex::new(BTreeMap::new()),
            is_leader_silent: AtomicBool::new(false),
        }
    }

    /// The link to a peer.
    pub fn to(&self, peer: u64) -> Result<PeerLink, ClusterError> {
        let mut links = self.links.lock();
        if let Some(link) = links.get(&peer) {
            return Ok(link.clone());
        }
        let gate = Arc::new(Gate::default());
        let link = PeerLink {
            bulk: self.client(peer, &gate, None)?,
            fast: self.client(peer, &gate, None)?,
            gate,
            commits: Commits::default(),
            raft_calls: Arc::new(Semaphore::new(RAFT_CALLS_MAX)),
        };
        links.insert(peer, link.clone());
        Ok(link)
    }

    /// A new connection to a peer, at `address` if that is given.
    pub fn side_channel(
        &self,
        peer: u64,
        address: Option<String>,
    ) -> Result<SideChannel, ClusterError> {
        let gate = Arc::new(Gate::default());
        let client = self.client(peer, &gate, address)?;
        Ok(SideChannel { client, gate })
    }

    /// Where a peer is dialled.
    pub fn address_of(&self, peer: u64) -> Option<String> {
        let recorded = (self.lookup)(peer)?.address;
        Some(self.moved.address(peer, recorded))
    }

    /// Notes where a peer listens. It must have proved that to this node or to another member.
    pub fn note_address(&self, peer: u64, address: String) {
        let Some(recorded) = (self.lookup)(peer) else {
            return;
        };
        if self.moved.note(peer, recorded.address, address.clone()) {
            tracing::info!(peer, address, "a peer has a new address");
        }
    }

    fn client(
        &self,
        peer: u64,
        gate: &Arc<Gate>,
        address: Option<String>,
    ) -> Result<PeerClient, ClusterError> {
        let route = Route::new(self.cluster, self.me, peer)?;
        let wire = self.wire(peer, gate, address)?;
        Ok(GeneratedClient::with_interceptor(wire, route)
            .max_decoding_message_size(MESSAGE_BYTES)
            .max_encoding_message_size(MESSAGE_BYTES))
    }

    fn wire(
        &self,
        peer: u64,
        gate: &Arc<Gate>,
        address: Option<String>,
    ) -> Result<Wire, ClusterError> {
        match &self.host {
            NodeHost::Real => {
                let (lookup, moved) = (Arc::clone(&self.lookup), Arc::clone(&self.moved));
                let target = move || {
                    let known = lookup(peer);
                    let key_hash = known.as_ref().and_then(|known| known.key_hash);
                    let usual = known.map(|known| moved.address(peer, known.address));
                    let address = address.clone().or(usual)?;
                    Some(DialTarget { address, key_hash })
                };
                let channel = peer_channel(
                    &peer_name(self.cluster, peer),
                    target,
                    self.tls.clone(),
                    Arc::clone(gate),
                )?;
                // Only in tests there is anything to convert.
                #[allow(clippy::useless_conversion)]
                Ok(channel.into())
            }
            #[cfg(feature = "test-support")]
            NodeHost::Simulated(host) => Ok(Wire::Simulated(host.link_to(peer, gate))),
        }
    }

    /// Tells a follower of the latest commit at once, because somebody waits for it there.
    pub fn hurry(&self, peer: u64) {
        if let Some(link) = self.links.lock().get(&peer) {
            link.commits.hurry();
        }
    }

    /// Tells all followers of the latest commit at once.
    pub fn hurry_all(&self) {
        for link in self.links.lock().values() {
            link.commits.hurry();
        }
    }

    /// Holds back, or lets through again, the heartbeats and entries that this node sends as leader.
    pub fn silence_leader(&self, is_silent: bool) {
        self.is_leader_silent.store(is_silent, Ordering::Relaxed);
    }

    pub(super) fn is_leader_silent(&self) -> bool {
        self.is_leader_silent.load(Ordering::Relaxed)
    }

    /// The host that this node runs on.
    pub fn host(&self) -> &NodeHost {
        &self.host
    }

    /// Forgets the link to a peer that left.
    pub fn forget(&self, peer: u64) {
        self.links.lock().remove(&peer);
    }
}
