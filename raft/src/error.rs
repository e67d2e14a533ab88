//! What can go wrong, with what to do about it.

use std::io;
use std::path::PathBuf;

use tokio::sync::mpsc::error::TrySendError;

/// Why the cluster could not carry out a request.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClusterError {
    /// No leader could be reached in time; nothing was done.
    #[error("no leader can be reached, so nothing was written; see `muster cluster status`")]
    NoLeader,
    /// The deadline passed, or the leader was lost, after the proposal was sent.
    #[error(
        "no answer came in time; the write may already have been made: read the object before you try again"
    )]
    Timeout,
    /// Too many proposals are waiting; nothing was done.
    #[error("too many writes are waiting; try again in a moment")]
    Overloaded,
    /// The join token is unknown, expired or revoked.
    #[error(
        "the cluster refused the join token; create a new one with `muster cluster join-token`"
    )]
    TokenRefused,
    /// The text is not a join token.
    #[error(
        "this is not a join token; copy the whole line that `muster cluster join-token` prints"
    )]
    BadToken,
    /// The cluster did not admit this node, for a reason other than the token.
    #[error("the cluster did not let this node join: {0}")]
    NotAdmitted(String),
    /// Another service has answered a joining node, such as the API.
    #[error(
        "{0} is not the peer port of a node; give --join the port 8093, or the --peer-port of that node"
    )]
    NotPeerPort(String),
    /// The directory does not belong to a cluster, and the options do not say to found or join one.
    #[error("{} does not belong to a cluster; start with --found to create one, or with --join to join \
             one", .0.display())]
    NoCluster(PathBuf),
    /// There is a log, but no identity.
    #[error("{} has a log, but node.json is missing. Without this file the node must not vote: restore the file, \
             or move the data aside and join again", .0.display())]
    IdentityMissing(PathBuf),
    /// A file of the node's identity belongs to another user, as after a restore by root.
    #[error("this user may not read {}; give the data directory to the user that runs the node, with `chown -R`", .0.display())]
    NotOwner(PathBuf),
    /// A file of the node's identity is damaged.
    #[error("{file}: {problem}; restore it from a copy, or move the data aside and join again")]
    BadIdentity {
        /// Which file.
        file: String,
        /// What is wrong with it.
        problem: String,
    },
    /// Stored data cannot be used.
    #[error("stored data cannot be used: {0}")]
    Corrupt(String),
    /// A backup cannot be read.
    #[error(transparent)]
    Backup(#[from] muster_storage::backup::BackupFileError),
    /// The disk or the network failed.
    #[error("{doing}: {source}")]
    Io {
        /// What the node could not do.
        doing: String,
        /// What the system said.
        source: io::Error,
    },
    /// A setting makes no sense.
    #[error("{0}")]
    Config(String),
    /// There is no such node.
    #[error("there is no node `{0}`; see `muster cluster status`")]
    NoSuchNode(String),
    /// The request would harm the cluster, or makes no sense now.
    #[error("{0}")]
    Refused(String),
    /// Stored data is too old, and a person must choose how to go on. Another start would not help.
    #[error("{0}")]
    NeedsDecision(String),
    /// The request needs more time. If it is sent again, it goes on from there.
    #[error("{0}")]
    NotYet(String),
    /// No peer has the artifact.
    #[error("no live node has the artifact {0}")]
    NoSuchArtifact(String),
    /// Too few disks have room for the artifact.
    #[error(
        "fewer than a quorum of nodes have room for the artifact; make room on the disks of their data \
         directories, or delete artifacts that are no longer used"
    )]
    NoRoom,
    /// Only one node or one room can store an artifact.
    #[error("the file would be only {0}; bring that back")]
    SingleCopy(String),
    /// This node took itself out of service before.
    #[error("this node is out of service: {0}")]
    Diverged(String),
    /// This node has stopped taking part.
    #[error("this node has stopped taking part in the cluster: {0}")]
    Stopped(String),
}

impl ClusterError {
    /// Why a queue of this node has refused a request. Its worker ends only when the node stops.
    pub(crate) fn of_queue<T>(error: TrySendError<T>) -> Self {
        match error {
            TrySendError::Full(_) => Self::Overloaded,
            TrySendError::Closed(_) => Self::Stopped("it is shutting down".into()),
        }
    }

    /// Wraps an error of the system with what the node could not do.
    pub fn io(doing: impl Into<String>) -> impl FnOnce(io::Error) -> Self {
        let doing = doing.into();
        move |source| match source.kind() {
            io::ErrorKind::InvalidData => Self::Corrupt(format!("{doing}: {source}")),
            _ => Self::Io { doing, source },
        }
    }

    /// Whether the write certainly was not made.
    pub fn is_certain(&self) -> bool {
        !matches!(self, Self::Timeout)
    }
}
