//! A proposal that waits, and what becomes of it.

use bytes::Bytes;
use muster_storage::{Command, CommandEntry, Proposal, ProposalOutcome, Timestamp, schema};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::DEADLINE;
use crate::ClusterError;

/// Octets of one proposal: well below what one message of the peer link may hold.
pub const PROPOSAL_BYTES_MAX: usize = 32 << 20;

/// Why a proposal got no outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Why {
    /// There was no leader, or it refused. The proposal is certainly not committed.
    NotLeader,
    /// Too many are waiting. The proposal is certainly not committed.
    Overloaded,
    /// It is certainly not committed, and never will be.
    TooLarge,
    /// It may have been committed.
    Unknown,
}

/// A proposal that got no outcome, given back.
pub struct FailedProposal {
    pub proposal: Proposal,
    pub why: Why,
}

/// A waiting proposal.
pub struct Ticket {
    /// What the caller has asked for.
    pub proposal: Proposal,
    /// Octets of the proposal, encoded.
    pub bytes: usize,
    /// Where the caller waits for the outcome.
    pub reply: oneshot::Sender<Result<ProposalOutcome, FailedProposal>>,
    since: Instant,
}

impl Ticket {
    /// A ticket, and the receiver of its outcome.
    pub fn new(
        proposal: Proposal,
        bytes: usize,
    ) -> (
        Self,
        oneshot::Receiver<Result<ProposalOutcome, FailedProposal>>,
    ) {
        let (reply, receiver) = oneshot::channel();
        let ticket = Self {
            proposal,
            bytes,
            reply,
            since: Instant::now(),
        };
        (ticket, receiver)
    }

    /// Whether it has waited for too long, or the caller has given up. A write that comes much
    /// later than it was asked for may do harm, because things may have changed.
    fn is_over(&self) -> bool {
        self.reply.is_closed() || self.since.elapsed() > DEADLINE
    }

    /// Returns the proposal to its caller, with the reason why it failed.
    pub fn give_back(self, why: Why) {
        // The caller may have given up.
        let _ = self.reply.send(Err(FailedProposal {
            proposal: self.proposal,
            why,
        }));
    }
}

/// Gives back the tickets that need no answer any more.
pub fn give_up_late(tickets: &mut Vec<Ticket>) {
    for late in tickets.extract_if(.., |ticket| ticket.is_over()) {
        late.give_back(Why::NotLeader);
    }
}

/// Whether all tickets are for leases. Only these are so many that they get ways of their own.
pub fn are_leases(tickets: &[Ticket]) -> bool {
    let is_lease = |ticket: &Ticket| matches!(ticket.proposal.command, Command::Bind(_));
    tickets.iter().all(is_lease)
}

/// Octets of a proposal, encoded.
pub fn octets(proposal: &Proposal) -> Result<usize, ClusterError> {
    muster_storage::schema::encoded_size(proposal)
        .map_err(|error| ClusterError::Refused(format!("cannot encode the write: {error}")))
}

/// Tells each ticket its result. A ticket without one is told that its outcome is not known.
pub fn settle(tickets: Vec<Ticket>, results: Vec<Result<ProposalOutcome, Why>>) {
    let results = results
        .into_iter()
        .chain(std::iter::repeat(Err(Why::Unknown)));
    for (ticket, result) in tickets.into_iter().zip(results) {
        match result {
            Ok(outcome) => {
                let _ = ticket.reply.send(Ok(outcome));
            }
            Err(why) => ticket.give_back(why),
        }
    }
}

/// Encodes the proposals of all tickets as one entry. The tickets keep their proposals.
pub fn encode(at: Timestamp, tickets: &mut [Ticket]) -> Result<Bytes, schema::Corrupt> {
    let take = |ticket: &mut Ticket| {
        let spare = Proposal::new(
            ticket.proposal.request,
            ticket.proposal.actor.clone(),
            Command::Expire,
        );
        std::mem::replace(&mut ticket.proposal, spare)
    };
    let entry = CommandEntry {
        at,
        proposals: tickets.iter_mut().map(take).collect(),
    };
    let bytes = schema::encode_entry(&entry);
    for (ticket, proposal) in tickets.iter_mut().zip(entry.proposals) {
        ticket.proposal = proposal;
    }
    bytes.map(Bytes::from)
}
