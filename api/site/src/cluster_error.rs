//! Turns errors of the cluster into problems of the API.

use muster_raft::Error;
use muster_types::{Code, Problem};

/// The problem that a client is told for an error of the cluster.
pub fn problem(error: Error) -> Problem {
    let detail = error.to_string();
    let code = match error {
        Error::NoLeader | Error::Overloaded | Error::Stopped(_) | Error::NotYet(_) => {
            Code::Unavailable
        }
        Error::Timeout => Code::Timeout,
        Error::TokenRefused | Error::BadToken => Code::TokenRefused,
        Error::NoSuchNode(_) | Error::NoSuchArtifact(_) => Code::NotFound,
        Error::NoRoom => Code::NoSpace,
        Error::SingleCopy(_) => Code::SingleCopy,
        Error::Refused(_) | Error::NotAdmitted(_) => Code::Conflict,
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

impl<T> OrProblem<T> for Result<T, Error> {
    fn or_problem(self) -> Result<T, Problem> {
        self.map_err(problem)
    }
}
