//! Finds errors of an object without asking the cluster. So if one file cannot be read, people
//! still see at once what else they have to correct.

use muster_input::Draft;
use muster_model::ObjectKind;
use muster_model::State;
use muster_types::Problem;
use serde_json::Value;

/// The errors that the cluster would find in an object, except those that depend on other objects.
pub fn problems(kind: ObjectKind, object: Value) -> Vec<Problem> {
    if kind == ObjectKind::User {
        // Its password would have to be hashed.
        return Vec::new();
    }
    let object = Draft::new(Some(kind), object).map(Draft::parse_all);
    let problems = match object {
        Err(problem) => vec![problem],
        Ok(Err(problems)) => problems,
        Ok(Ok(object)) => {
            let refusals = State::default().dry_run().write(object).into_iter();
            refusals.map(Problem::from).collect()
        }
    };
    // The cluster may have the missing fields of the object, and what it names.
    let certain = |problem: &Problem| {
        !matches!(problem.field(), Some("machine" | "if"))
            && !problem.detail.ends_with("is missing")
            && !problem.detail.contains("does not exist")
    };
    problems.into_iter().filter(certain).collect()
}
