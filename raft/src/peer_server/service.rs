//! The calls of the peer protocol. Each caller is checked before its call reaches a part of the node.

use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Once, OnceLock};

use bytes::Bytes;
use futures::{Stream, StreamExt};
use muster_storage::model::Sha256;
use muster_storage::{NodeId, Revision, State, schema};
use openraft::raft::{AppendEntriesRequest, VoteRequest};
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Response, Status, Streaming};
use uuid::Uuid;

use super::listen::Origin;
use crate::cluster::{Cluster, Parts};
use crate::leadership::ended_leader;
use crate::node::ForeignCaller;
use crate::peer::{PeerRefusal, header};
use crate::store::{RaftSnapshot, Receiver, founds_older_cluster};
use crate::tls::{PeerCertificate, cluster_in, peer_name};
use crate::types::{TypeConfig, Vote};
use crate::wire::{ballot_of, proto, required_vote};
use crate::{artifacts, recoveries, requests};

type PeerReply<T> = Result<Response<T>, Status>;
type Replies<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// Answers peers on behalf of a node.
#[derive(Clone)]
pub struct PeerService {
    parts: Arc<Parts>,
}

impl PeerService {
    /// A service for this node.
    pub fn new(cluster: &Cluster) -> Self {
        Self {
            parts: Arc::clone(&cluster.parts),
        }
    }

    /// Whether a member is known at this address.
    pub fn is_members_address(&self, address: IpAddr) -> bool {
        self.parts.node.memory.roster(|roster| {
            roster
                .members()
                .any(|member| member.address.to_canonical() == address)
        })
    }

    /// Whether the holder of a certificate gets as far as the check of each call.
    pub fn is_of_peer(&self, certificate: &PeerCertificate) -> bool {
        self.parts.credentials.trust.accepts(certificate)
    }

    /// A node with a certificate of a former CA has joined before the rotation, which this node has applied. So if it
    /// is no member, it was removed. Its id does not count, because that would tell the revision to a stolen disk.
    pub fn is_of_removed(&self, certificate: &PeerCertificate) -> bool {
        let node = &self.parts.node;
        let is_named = |member: &NodeId| certificate.is_for(node.cluster_id, member.0);
        !node.members().iter().any(is_named)
            && self.parts.credentials.trust.is_of_former_ca(certificate)
    }

    /// Notes a connection that is meant for a node of another cluster, by the TLS server name that it asks for.
    pub fn note_server_name(&self, name: &str, address: IpAddr) {
        let node = &self.parts.node;
        if let Some(cluster) = cluster_in(name).filter(|cluster| *cluster != node.cluster_id) {
            node.peers
                .note_foreign_caller(ForeignCaller { cluster, address });
        }
    }

    /// Identifies the caller. It must be a present member of this cluster, and must mean this very node.
    fn check(
        &self,
        metadata: &MetadataMap,
        extensions: &Extensions,
        for_raft: bool,
    ) -> Result<Caller, Status> {
        let field = |name: &str| metadata.get(name).and_then(|value| value.to_str().ok());
        let node = &self.parts.node;
        if field(header::CLUSTER) != Some(&node.cluster_id.to_string()) {
            return Err(Status::permission_denied(
                "this node belongs to another cluster",
            ));
        }
        if field(header::TO) != Some(&node.id.0.to_string()) {
            return Err(Status::permission_denied(
                "this node has another number than the one that was asked for",
            ));
        }
        let from: u64 = field(header::FROM)
            .and_then(|text| text.parse().ok())
            .ok_or_else(|| Status::permission_denied("the caller does not say who it is"))?;
        let certificate = extensions
            .get::<Origin>()
            .and_then(|origin| origin.certificate.as_ref())
            .ok_or_else(|| Status::unauthenticated("a client certificate is required"))?;
        if !certificate.is_for(node.cluster_id, from) {
            return Err(Status::permission_denied(
                "the certificate belongs to another node",
            ));
        }
        let caller = Caller {
            id: from,
            certificate: certificate.clone(),
            address: field(header::ADDRESS).and_then(|text| text.parse().ok()),
        };
        self.admit(&caller, for_raft)?;
        if let Some(address) = caller.address {
            node.links.note_address(from, address.to_string());
        }
        Ok(caller)
    }

    /// Whether a node may call. A member may, with the key in its record or one that has replaced it. A
    /// node that the state does not know yet may only make the calls of Raft, which does not ask who is a
    /// member (Ongaro, "Consensus", §4.1): a node with an old snapshot can learn about a leader that has
    /// joined since then only from that leader. The certificate proves that the caller is of this cluster.
    fn admit(&self, caller: &Caller, for_raft: bool) -> Result<(), Status> {
        let from = caller.id;
        self.parts.copies.check(from, caller.address)?;
        let node = &self.parts.node;
        let memory = &node.memory;
        let known = memory.roster(|roster| match roster.member(NodeId(from)) {
            Some(member) => KnownCaller::Member(member.key_hash),
            None if !roster.has_cluster() => KnownCaller::Nothing,
            // The id of a member is the revision at which it joined. If this node has applied that revision
            // and does not know the member, it was removed. Otherwise it has joined since.
            None if roster.revision().0 > from => KnownCaller::Removed,
            None => KnownCaller::NotYet,
        });
        let not_yet = || {
            Err(Status::failed_precondition(
                "the caller is not a member of this cluster",
            ))
        };
        let trust = &self.parts.credentials.trust;
        match known {
            KnownCaller::Member(key) if caller.has_key(node.cluster_id, key) => Ok(()),
            KnownCaller::Member(_) => Err(Status::permission_denied(
                "the certificate does not have the member's key",
            )),
            KnownCaller::Removed => Err(PeerRefusal::removed()),
            // The connection may be older than a rotation of the CA.
            KnownCaller::Nothing | KnownCaller::NotYet
                if for_raft && trust.has_issued(&caller.certificate) =>
            {
                Ok(())
            }
            KnownCaller::Nothing | KnownCaller::NotYet => not_yet(),
        }
    }

    /// Reads entries or a heartbeat, unless Raft must not get them because this node or the leader was rolled back.
    fn admit_append(
        &self,
        request: proto::AppendRequest,
    ) -> Result<AppendEntriesRequest<TypeConfig>, Status> {
        let (leader, acknowledged) = (ballot_of(request.vote), request.acknowledged);
        let request: AppendEntriesRequest<TypeConfig> = request.try_into()?;
        let is_empty = self.parts.node.progress.borrow().revision == Revision::default();
        if is_empty && request.entries.iter().any(founds_older_cluster) {
            return Err(self.too_old());
        }
        self.parts.fork_guard.check_append(&request)?;
        self.parts.rollback.admit_leader(leader, acknowledged)?;
        Ok(request)
    }

    /// The answer to a leader that sends data from before the oldest rules of this version.
    fn too_old(&self) -> Status {
        static TOLD: Once = Once::new();
        let problem = format!(
            "the leader sends data of a schema before {}, for which this node has no rules; upgrade the leader to {}",
            schema::OLDEST,
            self.parts.node.options.version
        );
        TOLD.call_once(|| tracing::error!("{problem}"));
        Status::failed_precondition(problem)
    }

    /// Answers one request of a call that stays open, and so may outlive the membership.
    async fn serve_leases(
        &self,
        caller: &Caller,
        request: proto::ProposeRequest,
    ) -> Result<proto::ProposeReply, Status> {
        self.admit(caller, false)?;
        let reply = self.parts.proposals.serve(request).await?;
        // A lease can bring a name. The node that acknowledges it tells that name to the client, and must not deny it.
        let node = &self.parts.node;
        if node.memory.read_unless_busy(State::serves_dns) != Some(false) {
            node.links.hurry(caller.id);
        }
        Ok(reply)
    }

    /// A call that only members make.
    fn guard<T>(&self, request: Request<T>) -> Result<(u64, T), Status> {
        let caller = self.check(request.metadata(), request.extensions(), false)?;
        Ok((caller.id, request.into_inner()))
    }

    /// A call of Raft's own.
    fn guard_raft<T>(&self, request: Request<T>) -> Result<(Caller, T), Status> {
        let caller = self.check(request.metadata(), request.extensions(), true)?;
        Ok((caller, request.into_inner()))
    }
}

/// Who calls.
#[derive(Clone)]
struct Caller {
    id: u64,
    certificate: PeerCertificate,
    /// Where it listens.
    address: Option<SocketAddr>,
}

impl Caller {
    fn has_key(&self, cluster: Uuid, key: Sha256) -> bool {
        let name = peer_name(cluster, self.id);
        self.certificate.has_key(&name, key.0)
    }
}

/// What the state says of a caller.
enum KnownCaller {
    /// It is a member with this key.
    Member(Sha256),
    /// This node has no state yet.
    Nothing,
    Removed,
    NotYet,
}

fn fatal(error: impl std::fmt::Display) -> Status {
    Status::internal(error.to_string())
}

fn digest(bytes: &[u8]) -> Result<Sha256, Status> {
    bytes
        .try_into()
        .map(Sha256)
        .map_err(|_| Status::invalid_argument("not a SHA-256 digest"))
}

#[tonic::async_trait]
impl proto::peer_server::Peer for PeerService {
    async fn join(&self, request: Request<proto::JoinRequest>) -> PeerReply<proto::JoinReply> {
        let reply = self.parts.membership.admit(request.into_inner()).await?;
        Ok(Response::new(reply))
    }

    async fn prove_recovery(
        &self,
        request: Request<proto::ProveRecoveryRequest>,
    ) -> PeerReply<proto::RecoveryProof> {
        let cluster = request.get_ref().cluster.parse();
        let cluster = cluster.map_err(|_| Status::invalid_argument("not the id of a cluster"))?;
        let proof = recoveries::proof_for(&self.parts.node, &self.parts.credentials, cluster).await;
        proof
            .map(Response::new)
            .ok_or_else(|| Status::not_found("this node has not taken over from that cluster"))
    }

    type AppendStream = Replies<proto::AppendReply>;

    async fn append(
        &self,
        request: Request<Streaming<proto::AppendRequest>>,
    ) -> PeerReply<Self::AppendStream> {
        let (caller, requests) = self.guard_raft(request)?;
        let ended = Arc::new(OnceLock::new());
        let (service, why) = (self.clone(), Arc::clone(&ended));
        // A message that cannot be read ends the stream. The leader then starts another one.
        let requests = futures::stream::unfold(requests, move |mut requests| {
            let (service, caller, why) = (service.clone(), caller.clone(), Arc::clone(&why));
            async move {
                let request = requests.message().await.ok()??;
                // The stream may outlive the membership.
                let admitted = service.admit(&caller, true);
                match admitted.and_then(|()| service.admit_append(request)) {
                    Ok(request) => Some((request, requests)),
                    Err(status) => {
                        let _ = why.set(status);
                        None
                    }
                }
            }
        });
        let node = Arc::clone(&self.parts.node);
        let results = node.raft.stream_append(requests);
        let replies = results.map(move |result| {
            let _alive = &node;
            match result {
                Ok(result) => Ok(result.into()),
                Err(error) => Err(fatal(error)),
            }
        });
        let last = futures::stream::iter(std::iter::from_fn(move || ended.get().cloned().map(Err)));
        Ok(Response::new(Box::pin(replies.chain(last.take(1)))))
    }

    async fn heartbeat(
        &self,
        request: Request<proto::AppendRequest>,
    ) -> PeerReply<proto::AppendReply> {
        let (_, request) = self.guard_raft(request)?;
        let request = self.admit_append(request)?;
        let raft = &self.parts.node.raft;
        let result = raft.append_entries(request).await.map_err(fatal)?;
        Ok(Response::new(result.into()))
    }

    async fn vote(&self, request: Request<proto::VoteRequest>) -> PeerReply<proto::VoteReply> {
        let (_, request) = self.guard_raft(request)?;
        self.parts.rollback.admit_candidate(&request)?;
        let node = &self.parts.node;
        let pre = request.pre;
        let mut request: VoteRequest<TypeConfig> = request.try_into()?;
        // The lease of a leader that has ended needs no protection.
        if ended_leader(node).is_some() {
            request.leadership_transfer_from = node.log.position().vote;
        }
        let raft = &node.raft;
        let response = if pre {
            raft.pre_vote(request).await
        } else {
            raft.vote(request).await
        };
        Ok(Response::new(response.map_err(fatal)?.into()))
    }

    async fn transfer_leader(
        &self,
        request: Request<proto::TransferRequest>,
    ) -> PeerReply<proto::TransferReply> {
        let (_, request) = self.guard_raft(request)?;
        self.parts.rollback.admit_handover()?;
        let result = self
            .parts
            .node
            .raft
            .handle_transfer_leader(request.try_into()?)
            .await
            .map_err(fatal)?;
        Ok(Response::new(proto::TransferReply {
            refused: result
                .err()
                .map(|error| error.to_string())
                .unwrap_or_default(),
        }))
    }

    async fn snapshot(
        &self,
        request: Request<Streaming<proto::SnapshotPiece>>,
    ) -> PeerReply<proto::SnapshotReply> {
        use proto::snapshot_piece::Piece;
        let (_, mut pieces) = self.guard_raft(request)?;
        let Some(Piece::Header(header)) = pieces.message().await?.and_then(|piece| piece.piece)
        else {
            return Err(Status::invalid_argument("a snapshot without its header"));
        };
        let vote: Vote = required_vote(header.vote)?;
        let manifest = header
            .manifest
            .ok_or_else(|| Status::invalid_argument("a snapshot without its manifest"))?;
        self.parts
            .fork_guard
            .check_snapshot(manifest.last.map(Into::into))?;
        self.parts
            .rollback
            .admit_leader(ballot_of(header.vote), 0)?;
        let _receiving = self.parts.health.receive_snapshot();
        let memory = Arc::clone(&self.parts.node.memory);
        let host = memory.host();
        let parent = memory.snapshots().clone();
        let mut receiver = host
            .blocking(None, move || Receiver::start(&parent, manifest))
            .await
            .map_err(fatal)?;
        while let Some(piece) = pieces.message().await? {
            let Some(Piece::Bytes(bytes)) = piece.piece else {
                return Err(Status::invalid_argument("a second header in a snapshot"));
            };
            receiver = host
                .blocking(None, move || receiver.write(&bytes).map(|()| receiver))
                .await
                .map_err(fatal)?;
        }
        let rows = Arc::clone(memory.rows());
        let snapshot = host
            .blocking(Some(memory.jobs()), move || receiver.finish(&*rows))
            .await
            .map_err(fatal)?;
        if snapshot.needs_migration() {
            snapshot.retire();
            return Err(self.too_old());
        }
        let snapshot = RaftSnapshot {
            meta: snapshot.meta().map_err(fatal)?,
            snapshot: Arc::new(snapshot),
        };
        let response = self
            .parts
            .node
            .raft
            .install_full_snapshot(vote, snapshot)
            .await
            .map_err(fatal)?;
        Ok(Response::new(proto::SnapshotReply {
            vote: Some((&response.vote).into()),
        }))
    }

    async fn propose(
        &self,
        request: Request<proto::ProposeRequest>,
    ) -> PeerReply<proto::ProposeReply> {
        let (from, request) = self.guard(request)?;
        let reply = self.parts.proposals.serve(request).await?;
        // The caller answers only when it has applied the write itself.
        self.parts.node.links.hurry(from);
        Ok(Response::new(reply))
    }

    type ProposeEachStream = Replies<proto::ProposeReply>;

    async fn propose_each(
        &self,
        request: Request<Streaming<proto::ProposeRequest>>,
    ) -> PeerReply<Self::ProposeEachStream> {
        let caller = self.check(request.metadata(), request.extensions(), false)?;
        let service = self.clone();
        let replies = request.into_inner().then(move |request| {
            let (service, caller) = (service.clone(), caller.clone());
            async move { service.serve_leases(&caller, request?).await }
        });
        Ok(Response::new(Box::pin(replies)))
    }

    async fn read_index(
        &self,
        request: Request<proto::ReadIndexRequest>,
    ) -> PeerReply<proto::ReadIndexReply> {
        let (from, _) = self.guard(request)?;
        let index = self.parts.node.own_read_index().await;
        self.parts.node.links.hurry(from);
        Ok(Response::new(proto::ReadIndexReply { index }))
    }

    async fn manage(
        &self,
        request: Request<proto::ManageRequest>,
    ) -> PeerReply<proto::ManageReply> {
        let (_, request) = self.guard(request)?;
        Ok(Response::new(self.parts.membership.serve(request).await))
    }

    async fn drain(&self, request: Request<proto::DrainRequest>) -> PeerReply<proto::ActionReply> {
        self.guard(request)?;
        Ok(Response::new(self.parts.drain.serve().await))
    }

    async fn end_drain(
        &self,
        request: Request<proto::EndDrainRequest>,
    ) -> PeerReply<proto::ActionReply> {
        self.guard(request)?;
        Ok(Response::new(self.parts.drain.serve_end().await))
    }

    async fn renew(&self, request: Request<proto::RenewRequest>) -> PeerReply<proto::ActionReply> {
        self.guard(request)?;
        Ok(Response::new(self.parts.credentials.serve().await))
    }

    async fn store_key(
        &self,
        request: Request<proto::MembersKey>,
    ) -> PeerReply<proto::ActionReply> {
        let (_, key) = self.guard(request)?;
        let stored = async { self.parts.credentials.store_key(&key) };
        Ok(Response::new(requests::reply(stored).await))
    }

    async fn get_key(
        &self,
        request: Request<proto::GetKeyRequest>,
    ) -> PeerReply<proto::MembersKey> {
        // The caller is checked last: if the state has a key from after its removal, it has the removal too.
        let key = self.parts.credentials.key_in_use();
        self.guard(request)?;
        key.map(Response::new)
            .map_err(|error| Status::unavailable(error.to_string()))
    }

    async fn sync_keys(
        &self,
        request: Request<proto::SyncKeysRequest>,
    ) -> PeerReply<proto::ActionReply> {
        let (_, request) = self.guard(request)?;
        let synced = self.parts.credentials.sync(Revision(request.revision));
        Ok(Response::new(requests::reply(synced).await))
    }

    async fn is_draining(
        &self,
        request: Request<proto::IsDrainingRequest>,
    ) -> PeerReply<proto::IsDrainingReply> {
        self.guard(request)?;
        let draining = self.parts.drain.is_claimed();
        Ok(Response::new(proto::IsDrainingReply { draining }))
    }

    async fn ask(&self, request: Request<proto::AskRequest>) -> PeerReply<proto::AskReply> {
        let (_, request) = self.guard(request)?;
        Ok(Response::new(self.parts.questions.serve(request).await))
    }

    type PulseStream = Replies<proto::Beat>;

    async fn pulse(
        &self,
        request: Request<Streaming<proto::Beat>>,
    ) -> PeerReply<Self::PulseStream> {
        let caller = self.check(request.metadata(), request.extensions(), false)?;
        let (service, from) = (self.clone(), caller.id);
        let still = move || service.admit(&caller, false);
        let pulse = &self.parts.pulse;
        let beats = pulse.answer(from, request.into_inner(), still);
        Ok(Response::new(beats))
    }

    async fn probe(&self, request: Request<proto::ProbeRequest>) -> PeerReply<proto::ProbeReply> {
        self.guard(request)?;
        Ok(Response::new(proto::ProbeReply {}))
    }

    async fn hold(&self, request: Request<proto::HoldRequest>) -> PeerReply<proto::HoldReply> {
        let (from, request) = self.guard(request)?;
        let sha = digest(&request.sha256)?;
        let held = self
            .parts
            .artifacts
            .hold(sha, request.size, Some(from))
            .await;
        Ok(Response::new(proto::HoldReply {
            held: held.is_ok(),
            full: held.is_err_and(|error| error.kind() == std::io::ErrorKind::StorageFull),
        }))
    }

    async fn holdings(
        &self,
        request: Request<proto::HoldingsRequest>,
    ) -> PeerReply<proto::HoldingsReply> {
        self.guard(request)?;
        Ok(Response::new(self.parts.artifacts.serve_holdings()))
    }

    type FetchStream = Replies<proto::FetchPiece>;

    async fn fetch(&self, request: Request<proto::FetchRequest>) -> PeerReply<Self::FetchStream> {
        let (_, request) = self.guard(request)?;
        let sha = digest(&request.sha256)?;
        let length = match request.length {
            0 => u64::MAX,
            length => length,
        };
        let (host, blobs) = (self.parts.node.memory.host(), &self.parts.artifacts.blobs);
        let pieces = artifacts::read(host, blobs, sha, request.offset, length)
            .await
            .map_err(|error| match error.kind() {
                std::io::ErrorKind::NotFound => {
                    Status::not_found("this node does not have the artifact")
                }
                _ => fatal(error),
            })?;
        let pieces = pieces.map(|piece: std::io::Result<Bytes>| match piece {
            Ok(bytes) => Ok(proto::FetchPiece { bytes }),
            Err(error) => Err(fatal(error)),
        });
        Ok(Response::new(Box::pin(pieces)))
    }
}
