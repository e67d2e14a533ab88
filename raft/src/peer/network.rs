//! openraft's network traits on the peer link.

use std::fs::File;
use std::future::Future;
use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt};
use openraft::OptionalSend;
use openraft::RaftNetworkFactory;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{
    Backoff, NetBackoff, NetSnapshot, NetStreamAppend, NetTransferLeader, NetVote, RPCOption,
};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use tokio::sync::mpsc;
use tonic::{Code, Response, Status};

use super::{CHUNK_BYTES, Links, PeerLink, root_cause};
use crate::host::NodeHost;
use crate::store::{RaftSnapshot, Snapshot};
use crate::types::{Address, TypeConfig, Vote};
use crate::wire::{Malformed, proto, required_vote};

type Rpc<T> = Result<T, RPCError<TypeConfig>>;

/// Makes openraft's clients.
pub struct PeerNetwork {
    links: Arc<Links>,
}

impl PeerNetwork {
    /// A factory over the node's links.
    pub fn new(links: Arc<Links>) -> Self {
        Self { links }
    }

    fn client(&self, target: u64, heartbeat: bool) -> RaftClient {
        // Without a link every call fails as if the peer were away, which is then true.
        RaftClient {
            link: self.links.to(target).ok(),
            links: Arc::clone(&self.links),
            heartbeat,
            acknowledged: AtomicU64::new(0),
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for PeerNetwork {
    type Network = RaftClient;

    async fn new_client(&mut self, target: u64, _node: &Address) -> RaftClient {
        self.client(target, false)
    }

    async fn new_heartbeat_client(&mut self, target: u64, _node: &Address) -> RaftClient {
        self.client(target, true)
    }
}

/// openraft's client for one peer. A leader makes new ones for each term.
pub struct RaftClient {
    link: Option<PeerLink>,
    links: Arc<Links>,
    heartbeat: bool,
    /// The last entry that the peer has acknowledged. By this, a follower finds out that it was rolled back.
    acknowledged: AtomicU64,
}

fn failed(status: &Status) -> RPCError<TypeConfig> {
    match status.code() {
        // The peer answered, but could not do it. openraft tries again soon.
        Code::Internal | Code::Cancelled | Code::DeadlineExceeded => {
            RPCError::Network(NetworkError::from_string(status))
        }
        _ => RPCError::Unreachable(Unreachable::from_string(root_cause(status))),
    }
}

fn malformed(error: Malformed) -> RPCError<TypeConfig> {
    RPCError::Network(NetworkError::from_string(error))
}

impl RaftClient {
    fn link(&self) -> Rpc<PeerLink> {
        self.link
            .clone()
            .ok_or_else(|| RPCError::Unreachable(Unreachable::from_string("no link to the peer")))
    }

    /// The link for what this node sends as leader.
    fn leader_link(&self) -> Rpc<PeerLink> {
        if self.links.is_leader_silent() {
            let why = "this leader has no quorum, and lets the others elect";
            return Err(RPCError::Unreachable(Unreachable::from_string(why)));
        }
        self.link()
    }

    /// Waits for an answer until the connection fails. openraft counts late answers, although `RPCOption` suggests a
    /// deadline, and an HTTP/2 server closes a connection on which many calls are cancelled.
    async fn answer<T>(&self, call: impl Future<Output = Result<Response<T>, Status>>) -> Rpc<T> {
        let _permit = self.link()?.raft_calls.try_acquire_owned().map_err(|_| {
            RPCError::Unreachable(Unreachable::from_string(
                "the peer has not answered earlier calls",
            ))
        })?;
        #[cfg(feature = "test-support")]
        let call = crate::test_support::drop_late_answer(self.links.host(), self.heartbeat, call);
        call.await
            .map(Response::into_inner)
            .map_err(|status| failed(&status))
    }

    async fn send_heartbeat(
        &self,
        request: AppendEntriesRequest<TypeConfig>,
    ) -> Rpc<AppendResult<TypeConfig>> {
        let mut fast = self.leader_link()?.fast;
        let mut request = proto::AppendRequest::from(request);
        // openraft's heartbeats follow the last acknowledged entry.
        request.acknowledged = request.previous.map_or(0, |id| id.index);
        let call = fast.heartbeat(request);
        self.answer(call).await?.try_into().map_err(malformed)
    }

    async fn ask_vote(
        &self,
        request: VoteRequest<TypeConfig>,
        pre: bool,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        let mut fast = self.link()?.fast;
        let call = fast.vote(proto::VoteRequest::from((request, pre)));
        self.answer(call).await?.try_into().map_err(malformed)
    }
}

impl NetBackoff<TypeConfig> for RaftClient {
    fn backoff(&self) -> Option<Backoff> {
        None
    }
}

impl NetStreamAppend<TypeConfig> for RaftClient {
    fn stream_append<'s, S>(
        &'s mut self,
        mut input: S,
        _option: RPCOption,
    ) -> BoxFuture<'s, Rpc<BoxStream<'s, Rpc<AppendResult<TypeConfig>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        async move {
            let Some(first) = input.next().await else {
                return Ok(futures::stream::empty().boxed());
            };
            if self.heartbeat {
                let reply = self.send_heartbeat(first).await;
                return Ok(futures::stream::once(async { reply }).boxed());
            }
            let link = self.leader_link()?;
            // The first request may be a probe without entries, which must not wait.
            let mut first = proto::AppendRequest::from(first);
            let acknowledged = &self.acknowledged;
            first.acknowledged = acknowledged.load(Ordering::Relaxed);
            let later = link.commits.thin_out(input.map(proto::AppendRequest::from));
            let requests = futures::stream::iter([first]).chain(later);
            let mut bulk = link.bulk;
            let replies = bulk
                .append(requests)
                .await
                .map_err(|status| failed(&status))?
                .into_inner();
            let results = replies.map(move |reply| {
                let reply = reply.map_err(|status| failed(&status))?;
                let result: AppendResult<TypeConfig> = reply.try_into().map_err(malformed)?;
                if let Ok(Some(stored)) = &result {
                    acknowledged.store(stored.index(), Ordering::Relaxed);
                }
                Ok(result)
            });
            Ok(results.boxed())
        }
        .boxed()
    }
}

impl NetVote<TypeConfig> for RaftClient {
    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        self.ask_vote(request, false).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        self.ask_vote(request, true).await
    }
}

impl NetTransferLeader<TypeConfig> for RaftClient {
    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Rpc<TransferLeaderResponse<TypeConfig>> {
        let mut fast = self.link()?.fast;
        let call = fast.transfer_leader(proto::TransferRequest::from(&request));
        let reply = self.answer(call).await?;
        if reply.refused.is_empty() {
            Ok(Ok(()))
        } else {
            Err(RPCError::Network(NetworkError::from_string(reply.refused)))
        }
    }
}

impl NetSnapshot<TypeConfig> for RaftClient {
    type SnapshotData = Arc<Snapshot>;

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let mut bulk = self.leader_link()?.bulk;
        let (sender, receiver) = mpsc::channel(4);
        let data = Arc::clone(&snapshot.snapshot);
        // The reader ends by itself when the receiver is dropped.
        let host = self.links.host().clone();
        let reader = tokio::spawn(async move { send_pieces(&host, &vote, data, &sender).await });
        let call = bulk.snapshot(tokio_stream::wrappers::ReceiverStream::new(receiver));
        tokio::pin!(cancel);
        let reply = tokio::select! {
            closed = &mut cancel => return Err(closed.into()),
            reply = tokio::time::timeout(option.hard_ttl(), call) => reply,
        };
        let reply = reply
            .map_err(|_| RPCError::Network(NetworkError::from_string("the snapshot timed out")))?
            .map_err(|status| failed(&status));
        let read = reader.await;
        if let Ok(Err(error)) = &read
            && is_damage(error)
        {
            tracing::error!(%error, "the snapshot on the disk is damaged");
            snapshot.snapshot.doubt();
        }
        if let Ok(Err(error)) = read
            && reply.is_err()
        {
            return Err(RPCError::Network(NetworkError::from_string(format!(
                "cannot read the snapshot: {error}"
            )))
            .into());
        }
        let vote = required_vote(reply?.into_inner().vote).map_err(malformed)?;
        Ok(SnapshotResponse::new(vote))
    }
}

/// Whether a file of a snapshot has changed or is missing.
fn is_damage(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::InvalidData | io::ErrorKind::NotFound
    )
}

async fn send_pieces(
    host: &NodeHost,
    vote: &Vote,
    snapshot: Arc<Snapshot>,
    sender: &mpsc::Sender<proto::SnapshotPiece>,
) -> io::Result<()> {
    use proto::snapshot_piece::Piece;
    let send = async |piece| {
        let gone = |_| {
            io::Error::new(
                io::ErrorKind::BrokenPipe,
                "the peer has closed the connection",
            )
        };
        let piece = proto::SnapshotPiece { piece: Some(piece) };
        sender.send(piece).await.map_err(gone)
    };
    send(Piece::Header(proto::SnapshotHeader {
        vote: Some(vote.into()),
        manifest: Some(snapshot.manifest().clone()),
    }))
    .await?;
    for (announced, path) in snapshot.files() {
        let mut file = host.blocking(None, move || File::open(path)).await?;
        let mut hasher = crc32fast::Hasher::new();
        loop {
            let read = host.blocking(None, move || -> io::Result<_> {
                let mut chunk = vec![0; CHUNK_BYTES];
                let count = file.read(&mut chunk)?;
                chunk.truncate(count);
                Ok((file, chunk))
            });
            let (rest, chunk) = read.await?;
            if chunk.is_empty() {
                break;
            }
            hasher.update(&chunk);
            send(Piece::Bytes(Bytes::from(chunk))).await?;
            file = rest;
        }
        if hasher.finalize() != announced.crc {
            let problem = format!("{} has changed since it was written", announced.name);
            return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
        }
    }
    Ok(())
}
