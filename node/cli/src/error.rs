//! Why commands fail, and the exit code for each reason.

use std::io;

use muster_client::ClientError;

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// The flags or the input are wrong.
    #[error("{0}")]
    Usage(String),
    /// The API refused, failed, or could not be reached.
    #[error(transparent)]
    Api(#[from] ClientError),
    /// The command ran, and the result is an error.
    #[error("{0}")]
    Failed(String),
    /// The cluster answers, but has no quorum.
    #[error(
        "the cluster has no quorum and accepts no writes; start the nodes that are not live. If all are live, ask \
         another node: this one may have been removed"
    )]
    NoQuorum,
    /// The result of `diff` if something differs, and of `users can` for no. It prints nothing.
    #[error("the cluster differs from the file")]
    Differs,
    /// What the command names does not exist.
    #[error("{0}")]
    NotFound(String),
    /// Others have changed the same fields.
    #[error("{0}")]
    Conflict(String),
    /// Some of the work is done, and some is not.
    #[error("{0}")]
    PartlyDone(String),
    /// The condition of `wait` was not met in time.
    #[error("{0}")]
    TimedOut(String),
    /// Somebody has pressed Ctrl-C during a wait.
    #[error("{0}")]
    Interrupted(String),
    /// Nothing has failed, but a job runs without some of its machines.
    #[error("{0}")]
    Skipped(String),
    /// Output cannot be written.
    #[error("cannot write the output: {0}")]
    Output(#[from] io::Error),
}

impl CliError {
    /// The result of a command that has done its work for some objects, and not for others.
    pub(crate) fn unless_all_done(
        done: usize,
        not_done: usize,
        summary: String,
    ) -> Result<(), Self> {
        match (done, not_done) {
            (_, 0) => Ok(()),
            (0, _) => Err(Self::Failed(summary)),
            _ => Err(Self::PartlyDone(summary)),
        }
    }

    /// Whether no node answers, or the cluster takes no writes.
    pub(crate) fn is_outage(&self) -> bool {
        self.exit_code() == Self::NoQuorum.exit_code()
    }

    /// As in the table of `docs/reference/command-line.md`.
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::Usage(_) | Self::Api(ClientError::Setup(_) | ClientError::File { .. }) => 2,
            Self::Api(ClientError::Problem {
                status: 404 | 410, ..
            })
            | Self::NotFound(_) => 3,
            Self::Api(ClientError::Problem {
                status: 409 | 412 | 423,
                ..
            })
            | Self::Conflict(_) => 4,
            Self::Api(ClientError::Problem {
                status: 503 | 504, ..
            })
            | Self::Api(ClientError::Unreachable { .. } | ClientError::Unknown { .. })
            | Self::NoQuorum => 5,
            Self::PartlyDone(_) => 6,
            Self::TimedOut(_) => 7,
            Self::Skipped(_) => 8,
            // As a shell reports a program that SIGINT has ended.
            Self::Interrupted(_) => 130,
            Self::Api(ClientError::Problem { .. } | ClientError::OlderNode(_))
            | Self::Api(ClientError::Unreadable(_))
            | Self::Failed(_)
            | Self::Differs
            | Self::Output(_) => 1,
        }
    }
}
