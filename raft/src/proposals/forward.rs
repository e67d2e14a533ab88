//! Both ends of forwarding: a follower sends what its services propose to the leader, and the
//! leader answers.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::{ProposalOutcome, Timestamp, schema};
use tokio::sync::mpsc;
use tonic::{Code, Response, Status};

use super::batch::{BATCH_BYTES, Batches, Limits};
use super::ticket::{
    PROPOSAL_BYTES_MAX, Ticket, Why, are_leases, encode, give_up_late, octets, settle,
};
use super::window::SendWindow;
use super::{DEADLINE, Proposals};
use crate::node::LocalNode;
use crate::wire::proto;

/// Proposals in one message to the leader.
const FORWARD_MAX: usize = 1024;

/// Sends what this node's services propose on its way: to the queue for the log if this node leads, or
/// else to the leader.
pub async fn dispatch(proposals: Arc<Proposals>, queue: mpsc::Receiver<Ticket>) {
    let node = &proposals.node;
    let window = SendWindow::for_forwarding();
    let mut batches = Batches::new(
        queue,
        Limits {
            proposals: FORWARD_MAX,
            commands: usize::MAX,
            bytes: BATCH_BYTES,
        },
    );
    while let Some((place, mut tickets)) = window.next(&mut batches, node.latency()).await {
        give_up_late(&mut tickets);
        let (leading, leader) = node.leadership();
        if leading {
            place.land();
            for ticket in tickets {
                if let Err(error) = proposals.log_queue.send(ticket).await {
                    error.0.give_back(Why::NotLeader);
                }
            }
            continue;
        }
        match leader {
            Some(leader) => {
                let forwarder = Arc::clone(&proposals);
                node.spawn(async move {
                    forward(&forwarder, leader, tickets).await;
                    place.land();
                });
            }
            _ => {
                for ticket in tickets {
                    ticket.give_back(Why::NotLeader);
                }
            }
        }
    }
}

async fn forward(proposals: &Proposals, leader: u64, mut tickets: Vec<Ticket>) {
    let node = &proposals.node;
    metrics::histogram!("muster_raft_forward_proposals").record(tickets.len() as f64);
    let bytes = match encode(Timestamp(0), &mut tickets) {
        Ok(bytes) => bytes,
        Err(error) => {
            tracing::error!(%error, "cannot encode proposals");
            return settle(tickets, Vec::new());
        }
    };
    let Ok(link) = node.links.to(leader) else {
        let results = tickets.iter().map(|_| Err(Why::NotLeader)).collect();
        return settle(tickets, results);
    };
    let mut client = link.fast;
    let request = proto::ProposeRequest { proposals: bytes };
    let stays_open = are_leases(&tickets);
    let call = async {
        match stays_open {
            true => proposals.open_calls.propose(leader, client, request).await,
            false => client.propose(request).await.map(Response::into_inner),
        }
    };
    let results = tokio::select! {
        reply = tokio::time::timeout(DEADLINE, call) => match reply {
            Ok(Ok(reply)) => reply.results.into_iter().map(decode_result).collect(),
            Ok(Err(status)) => {
                let why = if certainly_not_done(&status) { Why::NotLeader } else { Why::Unknown };
                tickets.iter().map(|_| Err(why)).collect()
            }
            Err(_) => Vec::new(),
        },
        () = leader_lost(node, leader) => Vec::new(),
    };
    settle(tickets, results);
}

/// Resolves a moment after another leader is known. In this moment the old one may still answer.
async fn leader_lost(node: &LocalNode, leader: u64) {
    let mut view = node.view.clone();
    let changed = view
        .wait_for(|view| view.leader.is_some_and(|now| now != leader))
        .await
        .is_ok();
    if !changed {
        std::future::pending::<()>().await;
    }
    tokio::time::sleep(Duration::from_millis(100) + node.latency().round_trip).await;
}

/// Whether this error proves that the leader has not taken the proposal.
pub fn certainly_not_done(status: &Status) -> bool {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = std::error::Error::source(status);
    while let Some(error) = cause {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    matches!(
        status.code(),
        Code::Unauthenticated
            | Code::PermissionDenied
            | Code::InvalidArgument
            | Code::FailedPrecondition
            | Code::Unimplemented
    )
}

impl Proposals {
    /// Answers a peer that took this node for the leader.
    pub async fn serve(
        &self,
        request: proto::ProposeRequest,
    ) -> Result<proto::ProposeReply, Status> {
        let entry = schema::decode_entry(&request.proposals)
            .map_err(|error| Status::invalid_argument(error.to_string()))?;
        let count = entry.proposals.len();
        let all = |why| proto::ProposeReply {
            results: (0..count).map(|_| encode_result(Err(why))).collect(),
        };
        if !self.node.view().leading || self.node.check_running().is_err() {
            return Ok(all(Why::NotLeader));
        }
        let Ok(places) = self.log_queue.try_reserve_many(count) else {
            return Ok(all(Why::Overloaded));
        };
        let mut replies = Vec::with_capacity(count);
        for (place, proposal) in places.zip(entry.proposals) {
            let bytes = octets(&proposal).unwrap_or(usize::MAX);
            if bytes > PROPOSAL_BYTES_MAX {
                replies.push(Err(Why::TooLarge));
                continue;
            }
            let (ticket, reply) = Ticket::new(proposal, bytes);
            place.send(ticket);
            replies.push(Ok(reply));
        }
        let mut results = Vec::with_capacity(count);
        for reply in replies {
            let result = match reply {
                Ok(reply) => match reply.await {
                    Ok(Ok(outcome)) => Ok(outcome),
                    Ok(Err(setback)) => Err(setback.why),
                    Err(_) => Err(Why::Unknown),
                },
                Err(why) => Err(why),
            };
            results.push(encode_result(result));
        }
        Ok(proto::ProposeReply { results })
    }
}

fn decode_result(proposed: proto::Proposed) -> Result<ProposalOutcome, Why> {
    use proto::proposed::Result as R;
    match proposed.result {
        Some(R::Outcome(bytes)) => rmp_serde::from_slice(&bytes).map_err(|_| Why::Unknown),
        Some(R::Failure(failure)) => Err(match proto::Failure::try_from(failure) {
            Ok(proto::Failure::NotLeader) => Why::NotLeader,
            Ok(proto::Failure::Overloaded) => Why::Overloaded,
            Ok(proto::Failure::TooLarge) => Why::TooLarge,
            _ => Why::Unknown,
        }),
        None => Err(Why::Unknown),
    }
}

fn encode_result(result: Result<ProposalOutcome, Why>) -> proto::Proposed {
    use proto::proposed::Result as R;
    let failure = |failure: proto::Failure| R::Failure(failure.into());
    let result = match result {
        Ok(outcome) => match rmp_serde::to_vec_named(&outcome) {
            Ok(bytes) => R::Outcome(bytes.into()),
            Err(_) => failure(proto::Failure::Unknown),
        },
        Err(Why::NotLeader) => failure(proto::Failure::NotLeader),
        Err(Why::Overloaded) => failure(proto::Failure::Overloaded),
        Err(Why::TooLarge) => failure(proto::Failure::TooLarge),
        Err(Why::Unknown) => failure(proto::Failure::Unknown),
    };
    proto::Proposed {
        result: Some(result),
    }
}
