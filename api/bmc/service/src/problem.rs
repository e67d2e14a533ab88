//! Problems of BMCs and power drivers.

use muster_storage::model::{BmcCause, BmcProblem};

/// A problem that has no cause of its own.
pub fn failed(detail: impl Into<String>) -> BmcProblem {
    BmcProblem {
        cause: BmcCause::Answer,
        detail: detail.into(),
    }
}
