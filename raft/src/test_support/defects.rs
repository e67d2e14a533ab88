//! Bugs that the simulation switches on in a node, to prove that its checks find them.

use std::time::Duration;

use bytes::Bytes;
use muster_storage::{ProposalOutcome, Revision, State, schema};
use tonic::Status;

use crate::host::NodeHost;
use crate::node::LocalNode;
use crate::types::EntryBytes;

/// A deliberate bug in this crate. Only a node on a simulated host can have one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// A node that was rolled back votes as if nothing had happened.
    IgnoreRollback,
    /// A leader that cannot commit, or that peers cannot reach, stays.
    NeverStepDown,
    /// A node calls itself healthy as long as it runs.
    HealthyWhileLive,
    /// The leader answers with what an entry will do, before it is committed.
    AckBeforeCommit,
    /// A node vouches for what it has applied, whatever it has promised.
    ForgetPromises,
    /// A node that starts again takes it that it had promised nothing.
    ForgetEarlierLives,
    /// A leader writes its wall clock into entries.
    TrustWallClock,
    /// A node gives out a script again by what it has applied, without asking a quorum.
    ScriptFromOldState,
    /// The answer to a heartbeat is thrown away after 60 ms, and that to a vote after 100 ms.
    DropLateAnswers,
    /// A live node is removed although it has the last copy of a file.
    RemoveLastCopy,
    /// The leader unblocks the address of a changed reservation, whether the other members have the change or not.
    UnblockAlone,
}

impl Defect {
    /// Whether the node on this host has the bug.
    pub(crate) fn is_in(self, host: &NodeHost) -> bool {
        match host {
            NodeHost::Simulated(host) => host.defect() == Some(self),
            NodeHost::Real => false,
        }
    }
}

/// With [`Defect::TrustWallClock`]: the time for an entry.
pub fn trusted_wall(node: &LocalNode) -> Option<u64> {
    let host = node.memory.host();
    Defect::TrustWallClock.is_in(host).then(|| host.wall())
}

/// With [`Defect::AckBeforeCommit`]: what an entry would do if it were committed next. It is still proposed.
pub fn outcomes_before_commit(node: &LocalNode, entry: &Bytes) -> Option<Vec<ProposalOutcome>> {
    if !Defect::AckBeforeCommit.is_in(node.memory.host()) {
        return None;
    }
    let decoded = schema::decode_entry(entry).ok()?;
    let next = node.exact_view().last_log.saturating_add(1);
    let mut state = node.memory.read(State::clone);
    let outcomes = state.apply(Revision::new(next, 0), &decoded);
    let (raft, bytes) = (node.raft.clone(), EntryBytes(entry.clone()));
    tokio::spawn(async move { raft.client_write(bytes).await });
    Some(outcomes.into_iter().map(|(outcome, _)| outcome).collect())
}

/// The call, which has a deadline with [`Defect::DropLateAnswers`].
pub async fn drop_late_answer<T>(
    host: &NodeHost,
    is_heartbeat: bool,
    call: impl Future<Output = Result<T, Status>>,
) -> Result<T, Status> {
    if !Defect::DropLateAnswers.is_in(host) {
        return call.await;
    }
    let deadline = Duration::from_millis(if is_heartbeat { 60 } else { 100 });
    let answer = tokio::time::timeout(deadline, call).await;
    answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("the answer is late")))
}
