//! How a text is told that it needs a secret which a machine in a pool does not get.

use super::context::PARAMS;
use super::tags::fields_of;
use super::{Problem, RenderJob};

/// Follows the name of a param or an output.
pub(super) const NOT_SHARED: &str = "is a secret, and the pool of the machine does not share it; add its name to the \
                                     pool's `shared_secrets` if holders may read it";

/// The sentence for one param.
pub(super) fn not_shared(param: &str) -> String {
    format!("param `{param}` {NOT_SHARED}")
}

/// Adds the reason if a hook, which is a template that a param names, reads a withheld param. Its failure has no place.
pub(super) fn explain_hook(job: &RenderJob, mut problem: Problem) -> Problem {
    let params = job.seen.variables[PARAMS].as_object().into_iter().flatten();
    let lacking = params
        .filter_map(|(_, value)| job.sources.text(value.as_str()?))
        .flat_map(|text| fields_of(PARAMS, text))
        .find(|name| job.seen.withheld.contains(*name));
    if let Some(name) = lacking.filter(|_| !problem.quotes_nothing) {
        problem.message = format!("{}; {}", problem.message, not_shared(name));
    }
    problem
}
