//! Calls to the leader that stay open, so that a lease does not pay for the headers and tasks of a call of its own.

use futures::FutureExt;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

use crate::peer::PeerClient;
use crate::wire::proto::{ProposeReply, ProposeRequest};

/// The calls that carry no request now. There are never more than were once needed together.
#[derive(Default)]
pub struct OpenCalls {
    idle: Mutex<Vec<OpenCall>>,
}

/// It carries one request at a time.
struct OpenCall {
    leader: u64,
    requests: mpsc::Sender<ProposeRequest>,
    replies: Streaming<ProposeReply>,
}

impl OpenCalls {
    /// Sends a request to the leader, and waits for the reply. If the caller gives up, the call ends, so a late reply is
    /// never taken for that of another request.
    pub async fn propose(
        &self,
        leader: u64,
        client: PeerClient,
        request: ProposeRequest,
    ) -> Result<ProposeReply, Status> {
        let mut call = match self.take(leader) {
            Some(call) => call,
            None => OpenCall::open(leader, client).await?,
        };
        call.requests.try_send(request).map_err(not_sent)?;
        let reply = call.replies.message().await?;
        let reply = reply.ok_or_else(|| Status::unavailable("the leader has ended the call"))?;
        self.idle.lock().push(call);
        Ok(reply)
    }

    fn take(&self, leader: u64) -> Option<OpenCall> {
        let mut idle = self.idle.lock();
        idle.retain_mut(|call| call.leader == leader && !call.has_ended());
        idle.pop()
    }
}

impl OpenCall {
    async fn open(leader: u64, mut client: PeerClient) -> Result<Self, Status> {
        let (requests, to_send) = mpsc::channel(1);
        let opened = client.propose_each(ReceiverStream::new(to_send)).await;
        Ok(Self {
            leader,
            requests,
            replies: opened.map_err(not_sent)?.into_inner(),
        })
    }

    /// While no request is on its way, only an error or the end can come.
    fn has_ended(&mut self) -> bool {
        self.replies.message().now_or_never().is_some()
    }
}

/// The status that says that the leader has certainly not got a request.
fn not_sent(cause: impl std::fmt::Display) -> Status {
    Status::failed_precondition(cause.to_string())
}
