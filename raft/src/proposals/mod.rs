//! The way of a proposal: gathered on its node, forwarded to the leader in one message, and put into
//! one log entry with all others that are waiting there.
//!
//! A proposal that is alone does not wait for others: a batch is what has queued up while earlier ones
//! are on their way.

mod author;
pub(crate) mod batch;
mod entries;
pub(crate) mod forward;
mod open_calls;
mod propose;
pub(crate) mod ticket;
mod window;

pub use author::Author;
#[cfg(feature = "test-support")]
pub use ticket::PROPOSAL_BYTES_MAX;

use std::sync::Arc;
use std::time::Duration;

use muster_storage::{Command, Proposal, ProposalOutcome, RequestId};
use tokio::sync::mpsc;
use uuid::Uuid;

use crate::ClusterError;
use crate::node::LocalNode;
use open_calls::OpenCalls;
use ticket::Ticket;

/// Proposals that may wait on a node.
const WAITING_MAX: usize = 16_384;
/// From the call to the answer.
const DEADLINE: Duration = Duration::from_secs(10);

/// The proposals that wait on this node.
pub struct Proposals {
    node: Arc<LocalNode>,
    /// Those that this node's services make.
    local: mpsc::Sender<Ticket>,
    /// Those that go into the log if this node leads.
    log_queue: mpsc::Sender<Ticket>,
    /// They take leases to the leader if this node follows.
    open_calls: OpenCalls,
}

impl Proposals {
    /// Starts the workers.
    pub fn start(node: &Arc<LocalNode>) -> Arc<Self> {
        let (local, made_here) = mpsc::channel(WAITING_MAX);
        let (log_queue, for_the_log) = mpsc::channel(WAITING_MAX);
        let proposals = Arc::new(Self {
            node: Arc::clone(node),
            local,
            log_queue,
            open_calls: OpenCalls::default(),
        });
        node.spawn(forward::dispatch(Arc::clone(&proposals), made_here));
        node.spawn(entries::run(Arc::clone(node), for_the_log));
        proposals
    }

    /// Proposes a command under a new request id and without conditions, and waits for the outcome.
    pub async fn command(
        &self,
        author: impl Into<Author>,
        command: Command,
    ) -> Result<ProposalOutcome, ClusterError> {
        let Author { actor, origin } = author.into();
        self.propose(Proposal {
            request: RequestId(Uuid::new_v4()),
            actor,
            origin,
            if_match: None,
            overridden: Vec::new(),
            tenant_network: false,
            consent: Default::default(),
            remember: None,
            command,
        })
        .await
    }
}
