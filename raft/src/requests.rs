//! Requests and questions from one node to another. If a request fails, the answer says why: by a number for
//! the node, and in words for people.

use std::time::Duration;

use muster_storage::NodeId;
use tonic::{Code, Response, Status};

use crate::ClusterError;
use crate::node::LocalNode;
use crate::peer::{PeerClient, PeerLink, root_cause};
use crate::wire::proto::{ActionReply, Cause};

/// How long to wait for the answer. This has to be longer than it takes to hand leadership over, to
/// commit a write, or to look at a disk and listen on links.
const DEADLINE: Duration = Duration::from_secs(10);

/// Has a node carry out a request about itself: this node does it, another node is asked to.
pub async fn send<F: Future<Output = Result<Response<ActionReply>, Status>>>(
    node: &LocalNode,
    to: NodeId,
    if_not_live: &str,
    carry_out: impl Future<Output = Result<(), ClusterError>>,
    ask: impl FnOnce(PeerClient) -> F,
) -> Result<(), ClusterError> {
    node.check_running()?;
    if to == node.id {
        return carry_out.await;
    }
    let (_, ActionReply { problem, cause }) =
        reach(node, to, if_not_live, |link| ask(link.fast)).await?;
    decode(cause, problem)
}

/// Asks another node something: its name, and its answer. `if_not_live` ends the message for a node that is not live.
pub async fn reach<T, F: Future<Output = Result<Response<T>, Status>>>(
    node: &LocalNode,
    to: NodeId,
    if_not_live: &str,
    ask: impl FnOnce(PeerLink) -> F,
) -> Result<(String, T), ClusterError> {
    let name = node
        .memory
        .read(|state| state.member(to).map(|member| member.name.clone()))
        .ok_or_else(|| ClusterError::NoSuchNode(to.to_string()))?;
    if !node.peers.is_live(to.0) {
        return Err(ClusterError::Refused(format!(
            "node `{name}` is not live{if_not_live}"
        )));
    }
    let asked = ask(node.links.to(to.0)?);
    match tokio::time::timeout(DEADLINE + node.latency().for_election(), asked).await {
        Ok(Ok(answer)) => Ok((name, answer.into_inner())),
        Ok(Err(status)) => Err(ClusterError::Refused(no_answer(&name, &status))),
        Err(_) => Err(ClusterError::Timeout),
    }
}

/// Tells the user why a node has not answered.
pub fn no_answer(name: &str, status: &Status) -> String {
    match status.code() {
        Code::Unimplemented => format!("node `{name}` is too old for this; upgrade it first"),
        _ => format!("node `{name}` did not answer: {}", root_cause(status)),
    }
}

/// The answer to a peer that sent this node a request.
pub async fn reply(carry_out: impl Future<Output = Result<(), ClusterError>>) -> ActionReply {
    let (cause, problem) = encode(carry_out.await);
    ActionReply { problem, cause }
}

/// The cause and the words; no words when the request was carried out.
pub fn encode(result: Result<(), ClusterError>) -> (i32, String) {
    let Err(error) = result else {
        return (Cause::Refused.into(), String::new());
    };
    let cause = match error {
        ClusterError::Timeout => Cause::Timeout,
        ClusterError::NoLeader => Cause::NoLeader,
        ClusterError::Overloaded => Cause::Overloaded,
        ClusterError::NotYet(_) => Cause::NotYet,
        _ => Cause::Refused,
    };
    (cause.into(), error.to_string())
}

/// What the other node said. A cause that this version does not know is a refusal.
pub fn decode(cause: i32, problem: String) -> Result<(), ClusterError> {
    if problem.is_empty() {
        return Ok(());
    }
    Err(match Cause::try_from(cause) {
        Ok(Cause::Timeout) => ClusterError::Timeout,
        Ok(Cause::NoLeader) => ClusterError::NoLeader,
        Ok(Cause::Overloaded) => ClusterError::Overloaded,
        Ok(Cause::NotYet) => ClusterError::NotYet(problem),
        Ok(Cause::Refused) | Err(_) => ClusterError::Refused(problem),
    })
}
