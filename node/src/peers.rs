//! Direct queries between the services of two nodes.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use muster_raft::{Answerer, Cluster, ClusterError};
use muster_site::node::Question;
use muster_storage::model::NodeId;
use serde_json::Value;

/// Asks a node, this one or another.
pub async fn ask(
    cluster: &Cluster,
    node: NodeId,
    question: &Question,
) -> Result<Value, ClusterError> {
    let unreadable = |error: serde_json::Error| ClusterError::Refused(error.to_string());
    let question = serde_json::to_vec(question).map_err(unreadable)?;
    let answer = cluster.ask(node, Bytes::from(question)).await?;
    serde_json::from_slice(&answer).map_err(unreadable)
}

/// Wraps a handler with the JSON encoding of questions and answers.
pub fn answerer<F>(answer: F) -> Answerer
where
    F: Fn(Question) -> BoxFuture<'static, Result<Value, String>> + Send + Sync + 'static,
{
    let answer = Arc::new(answer);
    Arc::new(move |question: Bytes| {
        let answer = Arc::clone(&answer);
        Box::pin(async move {
            let question: Question = serde_json::from_slice(&question)
                .map_err(|_| "it is of a version that does not know the question".to_owned())?;
            let answer = answer(question).await?;
            let answer = serde_json::to_vec(&answer).map_err(|error| error.to_string())?;
            Ok(Bytes::from(answer))
        })
    })
}
