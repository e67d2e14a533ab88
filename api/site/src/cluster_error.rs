//! Turns errors of the cluster into problems of the API.

use muster_raft::ClusterError;
use muster_types::{Code, Problem};

/// The problem that a client is told for an error of the cluster.
pub fn problem(error: ClusterError) -> Problem {
    let detail = error.to_string();
    let code = match error {
        ClusterError::NoLeader
        | ClusterError::Overloaded
        | ClusterError::Stopped(_)
        | ClusterError::NotYet(_) => Code::Unavailable,
        ClusterError::Timeout => Code::Timeout,
        ClusterError::TokenRefused | ClusterError::BadToken => Code::TokenRefused,
        ClusterError::NoSuchNode(_) | ClusterError::NoSuchArtifact(_) => Code::NotFound,
        ClusterError::NoRoom => Code::NoSpace,
        ClusterError::SingleCopy(_) => {
            return Problem::new(Code::SingleCopy, detail).advising(
                ", or run the command with --accept-single-copy (API: the header Muster-Accept-Single-Copy)",
            );
        }
        ClusterError::Refused(_) | ClusterError::NotAdmitted(_) => Code::Conflict,
        other => {
            tracing::error!(error = %other, "request failed");
            Code::Internal
        }
    };
    Problem::new(code, detail)
}

/// Lets `?` pass an error of the cluster on as a problem.
pub trait OrProblem<T> {
    /// The value, or the problem for the error.
    fn or_problem(self) -> Result<T, Problem>;
}

impl<T> OrProblem<T> for Result<T, ClusterError> {
    fn or_problem(self) -> Result<T, Problem> {
        self.map_err(problem)
    }
}
