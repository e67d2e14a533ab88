//! Why a request fails.

use muster_types::ProblemReason;
use muster_types::writes::ProblemBody;
use serde::Deserialize as _;
use serde_json::Value;

use crate::cause::Advice;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The server refused or failed, and said why.
    #[error("{detail}")]
    Problem {
        /// HTTP status.
        status: u16,
        /// Stable code.
        code: String,
        /// What happened and what to do.
        detail: String,
        /// The whole answer.
        body: Value,
    },
    /// No node could be reached.
    #[error("cannot reach {target}: {problem}; {}", .advice.text)]
    Unreachable {
        /// Where.
        target: String,
        /// Why.
        problem: String,
        /// What helps.
        advice: Advice,
    },
    /// The connection broke after the request was sent.
    #[error(
        "{target} did not answer ({problem}), so the write may or may not have been applied; check before you retry"
    )]
    Unknown {
        /// Where.
        target: String,
        /// Why.
        problem: String,
    },
    /// The nodes that answer are older than this program, and lack the endpoint or a parameter.
    #[error(
        "{0} runs an older version of Muster, which cannot do this; nothing was done. Use an upgraded node"
    )]
    OlderNode(String),
    /// The answer does not have the type of its endpoint.
    #[error("cannot read the answer of the node: {0}; use a client of the node's version")]
    Unreadable(serde_json::Error),
    /// The client cannot be set up.
    #[error("{0}")]
    Setup(String),
    /// A file cannot be read.
    #[error("cannot read {path}: {source}")]
    File {
        /// Which.
        path: String,
        /// Why.
        source: std::io::Error,
    },
}

impl ClientError {
    /// The members of the problem, if a node has sent one.
    pub fn problem(&self) -> Option<ProblemBody> {
        match self {
            Self::Problem { body, .. } => ProblemBody::deserialize(body).ok(),
            _ => None,
        }
    }

    /// What tells this problem from others with its code.
    pub fn reason(&self) -> Option<ProblemReason> {
        self.problem()?.reason
    }
}

/// An error with all its causes, on one line.
pub fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text = format!("{text}: {cause}");
        source = cause.source();
    }
    text
}
