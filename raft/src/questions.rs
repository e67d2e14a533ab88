//! Questions from a service of one node to the same service of another node. This crate only
//! delivers them, and only to members. It does not know what they mean.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use muster_storage::NodeId;
use parking_lot::Mutex;

use crate::ClusterError;
use crate::node::LocalNode;
use crate::peer::PeerLink;
use crate::requests::reach;
use crate::wire::proto::{AskReply, AskRequest};

const NOT_LIVE: &str = "; see `muster cluster status`";

/// Answers questions of peers; else says why not, in words for people.
pub type Answerer =
    Arc<dyn Fn(Bytes) -> BoxFuture<'static, Result<Bytes, String>> + Send + Sync + 'static>;

/// Asks services of other nodes, and lets those of this node answer.
pub struct Questions {
    node: Arc<LocalNode>,
    /// Absent until the services of this node have started.
    answerer: Mutex<Option<Answerer>>,
}

impl Questions {
    /// Nobody answers yet.
    pub fn new(node: &Arc<LocalNode>) -> Self {
        Self {
            node: Arc::clone(node),
            answerer: Mutex::default(),
        }
    }

    /// Has `answerer` answer from now on; nobody when there is none.
    pub fn answer_with(&self, answerer: Option<Answerer>) {
        *self.answerer.lock() = answerer;
    }

    /// Asks a node, this one or another.
    pub async fn ask(&self, to: NodeId, question: Bytes) -> Result<Bytes, ClusterError> {
        if to == self.node.id {
            return self.answer(question).await.map_err(ClusterError::Refused);
        }
        let ask = |mut link: PeerLink| async move { link.bulk.ask(AskRequest { question }).await };
        let (name, AskReply { answer, problem }) = reach(&self.node, to, NOT_LIVE, ask).await?;
        match problem.is_empty() {
            true => Ok(answer),
            false => Err(ClusterError::Refused(format!(
                "node `{name}` refused: {problem}"
            ))),
        }
    }

    async fn answer(&self, question: Bytes) -> Result<Bytes, String> {
        let answerer = self.answerer.lock().clone();
        match answerer {
            Some(answerer) => answerer(question).await,
            None => Err("it is still starting; try again in a moment".to_owned()),
        }
    }

    /// Answers a peer.
    pub async fn serve(&self, request: AskRequest) -> AskReply {
        match self.answer(request.question).await {
            Ok(answer) => AskReply {
                answer,
                problem: String::new(),
            },
            Err(problem) => AskReply {
                answer: Bytes::new(),
                problem,
            },
        }
    }
}
