//! What is broken on purpose, to see that the checks bite.

use bytes::Bytes;
use muster_raft::test_support::{Defect, proto};
use prost::Message;

/// A way in which the cluster could be wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// Nothing is ever synced.
    SkipSync,
    /// A sync reports success before the data is durable.
    SyncLies,
    /// A node that was rolled back votes as if nothing had happened.
    IgnoreRollback,
    /// A leader that cannot commit, or that peers cannot reach, stays.
    NeverStepDown,
    /// A node calls itself healthy as long as it runs.
    HealthyWhileLive,
    /// Followers take for committed what they have only received.
    ApplyBeforeCommit,
    /// A vote does not survive the loss of power.
    ForgetVote,
    /// A vote is told before it is durable: the next entry makes it so.
    VoteNotSynced,
    /// The leader answers with what an entry will do, before it is committed.
    AckBeforeCommit,
    /// A released address is free at once.
    ForgetQuarantine,
    /// A node vouches for what it has applied, whatever it has promised.
    ForgetPromises,
    /// A node that starts again takes it that it had promised nothing.
    ForgetEarlierLives,
    /// A lease ends with its time, without the margin.
    ForgetMargin,
    /// Linearizable reads are answered from whatever this node has.
    ReadWithoutIndex,
    /// A follower's linearizable read does not wait until it has applied what it was told.
    ReadBeforeApplied,
    /// A write whose outcome is unknown is made again, and nobody remembers the first.
    RepeatUnknown,
    /// A message with proposals is taken for two, and nobody remembers the first.
    ProposeTwice,
    /// A leader writes its wall clock into entries.
    TrustWallClock,
    /// A node sends to a BMC when no quorum answers whether it has the turn.
    SendWithoutQuorum,
    /// A node that was held up sends although its permit has run out.
    SendAfterPermit,
    /// A node that takes over a firmware update sends it again.
    FlashAgain,
    /// A node gives out a script when no quorum answers whether its start is committed.
    ScriptBeforeCommit,
    /// A node gives out a script again by what it has applied, without asking a quorum.
    ScriptFromOldState,
    /// An agent that has restarted gets the script that is running.
    ScriptToAnyAgent,
    /// A node without a quorum lets the next machine begin.
    PlaceWithoutQuorum,
    /// A step with `on` splits the place that it is in.
    OnSplitsPlace,
    /// A node searches free machines in what it has applied, writes the claim, and names those that it has found.
    SearchThenClaim,
    /// The answer to a heartbeat is thrown away after 60 ms, and that to a vote after 100 ms.
    DropLateAnswers,
    /// A live node is removed although it has the last copy of a file.
    RemoveLastCopy,
    /// The leader unblocks the address of a changed reservation, whether the other members have the change or not.
    UnblockAlone,
}

impl Mutant {
    /// Every one.
    pub const ALL: [Self; 30] = [
        Self::SkipSync,
        Self::SyncLies,
        Self::IgnoreRollback,
        Self::NeverStepDown,
        Self::HealthyWhileLive,
        Self::ApplyBeforeCommit,
        Self::ForgetVote,
        Self::VoteNotSynced,
        Self::AckBeforeCommit,
        Self::ForgetQuarantine,
        Self::ForgetPromises,
        Self::ForgetEarlierLives,
        Self::ForgetMargin,
        Self::ReadWithoutIndex,
        Self::ReadBeforeApplied,
        Self::RepeatUnknown,
        Self::ProposeTwice,
        Self::TrustWallClock,
        Self::SendWithoutQuorum,
        Self::SendAfterPermit,
        Self::FlashAgain,
        Self::ScriptBeforeCommit,
        Self::ScriptFromOldState,
        Self::ScriptToAnyAgent,
        Self::PlaceWithoutQuorum,
        Self::OnSplitsPlace,
        Self::SearchThenClaim,
        Self::DropLateAnswers,
        Self::RemoveLastCopy,
        Self::UnblockAlone,
    ];

    /// Whether only a seed with jobs can catch it.
    pub fn needs_jobs(self) -> bool {
        matches!(
            self,
            Self::ScriptBeforeCommit
                | Self::ScriptFromOldState
                | Self::ScriptToAnyAgent
                | Self::PlaceWithoutQuorum
                | Self::OnSplitsPlace
        )
    }

    /// Whether only a seed with claims can catch it.
    pub fn needs_claims(self) -> bool {
        self == Self::SearchThenClaim
    }

    /// The bug in the node's own code. The other mutants change disks, links or clients.
    pub fn defect(self) -> Option<Defect> {
        Some(match self {
            Self::IgnoreRollback => Defect::IgnoreRollback,
            Self::NeverStepDown => Defect::NeverStepDown,
            Self::HealthyWhileLive => Defect::HealthyWhileLive,
            Self::AckBeforeCommit => Defect::AckBeforeCommit,
            Self::ForgetPromises => Defect::ForgetPromises,
            Self::ForgetEarlierLives => Defect::ForgetEarlierLives,
            Self::TrustWallClock => Defect::TrustWallClock,
            Self::ScriptFromOldState => Defect::ScriptFromOldState,
            Self::DropLateAnswers => Defect::DropLateAnswers,
            Self::RemoveLastCopy => Defect::RemoveLastCopy,
            Self::UnblockAlone => Defect::UnblockAlone,
            _ => return None,
        })
    }

    /// By its name in this file.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|mutant| format!("{mutant:?}") == name)
    }
}

/// Changes a message on its way, framed as gRPC does: an octet for compression, the length (big
/// endian), the message.
pub fn tamper(mutant: Mutant, called: &str, bytes: Bytes) -> Bytes {
    change(bytes, |message| match (mutant, called) {
        (Mutant::ApplyBeforeCommit, "Append") => {
            let mut append = proto::AppendRequest::decode(message).ok()?;
            let last = append.entries.last().and_then(|entry| entry.id);
            append.commit = last.or(append.commit);
            Some(append.encode_to_vec())
        }
        _ => None,
    })
}

/// Changes a reply on its way.
pub fn tamper_reply(mutant: Mutant, called: &str, bytes: Bytes) -> Bytes {
    change(bytes, |_| match (mutant, called) {
        (Mutant::ReadBeforeApplied, "ReadIndex") => {
            Some(proto::ReadIndexReply { index: Some(0) }.encode_to_vec())
        }
        _ => None,
    })
}

/// Octets before a message.
pub const FRAME: usize = 5;

fn change(bytes: Bytes, to: impl FnOnce(&[u8]) -> Option<Vec<u8>>) -> Bytes {
    let Some((head, message)) = bytes.split_at_checked(FRAME) else {
        return bytes;
    };
    // Several messages may share a frame of HTTP; those are left alone.
    if head[1..] != u32::try_from(message.len()).unwrap_or(0).to_be_bytes() {
        return bytes;
    }
    let Some(changed) = to(message) else {
        return bytes;
    };
    let length = u32::try_from(changed.len()).unwrap_or(u32::MAX);
    [&[0], &length.to_be_bytes()[..], &changed].concat().into()
}
