//! Reads from the messages of nodes up to 0.5.0 what newer nodes send as fields. Other modules must not depend on the
//! wording of a message. The texts here are the released ones, so never reword them.

use muster_client::Error as ClientError;
use muster_model::Content;
use muster_model::{HIDDEN, stored_texts};
use muster_types::fields::PARTIAL;
use muster_types::fields::{MAINTENANCE, STATUS};
use muster_types::jobs::AttemptResult;
use muster_types::writes::ObjectProblem;
use muster_types::{Code, ProblemReason};

use crate::files::problems_in;

/// The `reason` of a refusal.
pub fn reason(error: &ClientError) -> Option<ProblemReason> {
    let problem = error.problem()?;
    problem.reason.or_else(|| reason_in(&problem.detail))
}

/// The `reason` of one of the problems that a refusal lists.
pub fn listed_reason(problem: &ObjectProblem) -> Option<ProblemReason> {
    problem
        .reason
        .clone()
        .or_else(|| reason_in(&problem.detail))
}

fn reason_in(detail: &str) -> Option<ProblemReason> {
    if detail.starts_with("no task") {
        Some(ProblemReason::UnknownTask)
    } else if detail.contains("whose install is running") {
        Some(ProblemReason::InstallRunning)
    } else if detail.contains(HIDDEN) {
        Some(ProblemReason::MissingSecret)
    } else {
        detail
            .contains("is missing")
            .then_some(ProblemReason::MissingField)
    }
}

/// The `params` of a refusal: those whose new schemas do not fit their stored values.
pub fn unfit_params(error: &ClientError) -> Vec<String> {
    let problem = error.problem().unwrap_or_default();
    if !problem.params.is_empty() {
        return problem.params;
    }
    let names = problem.detail.lines().filter_map(|line| {
        let (before, _) = line.split_once("` does not fit the values")?;
        before.rsplit('`').next()
    });
    names.map(str::to_owned).collect()
}

/// The `exit_code` of a failed attempt.
pub fn exit_code(result: &AttemptResult) -> Option<u8> {
    result
        .exit_code
        .or_else(|| stored_texts::exit_code_in(&result.message))
}

/// Whether a list has failed because the node is too old to have its kind. Any other list exists, even if it is empty.
pub fn lacks_kind(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::OlderNode(_) | ClientError::Problem { status: 404, .. }
    )
}

/// Whether the node is too old to have the endpoint of a request.
pub fn lacks_request(error: &ClientError) -> bool {
    let ClientError::Problem { status, detail, .. } = error else {
        return false;
    };
    *status == 404 && detail.starts_with("the path /api/")
}

/// Sends content packs. For a node of 0.7.0 it takes out the fields that it refuses.
pub async fn send_content<T>(
    content: &mut [Content],
    send: impl AsyncFn(&[Content]) -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let answer = send(content).await;
    let lacks_fields = matches!(&answer, Err(ClientError::Problem { code, .. }) if code == Code::UnknownField.word());
    if lacks_fields
        && content
            .iter_mut()
            .map(Content::fit_schema_8)
            .filter(|had_any| *had_any)
            .count()
            > 0
    {
        return send(content).await;
    }
    answer
}

/// Whether a condition may ask for machines in maintenance. Nodes up to 0.7.0 cannot be asked that.
pub fn may_ask_for_maintenance(condition: &str) -> bool {
    let outside_quotes = condition
        .split(['"', '\''])
        .enumerate()
        .filter(|(position, part)| position % 2 == 0 || *part == MAINTENANCE);
    let spaced = String::from_iter(outside_quotes.map(|(_, part)| part))
        .replace(['(', ')', ','], " ")
        .replace('=', " = ");
    let words = Vec::from_iter(spaced.split_whitespace());
    let is_mark = |word: &&str| word.split(['.', '!']).next() == Some(MAINTENANCE);
    let mut comparisons = words.split(|word| ["and", "or"].contains(&word.to_lowercase().as_str()));
    comparisons.any(|comparison| match comparison {
        [STATUS, "=" | "in", values @ ..] => values.iter().any(is_mark),
        [field, ..] => is_mark(field),
        [] => false,
    })
}

/// Whether a node is too old to know this field of a request.
pub fn lacks_field(error: &ClientError, field: &str) -> bool {
    matches!(error, ClientError::Problem { code, body, .. } if code == Code::UnknownField.word() && body["field"] == field)
}

/// Whether the node is too old to search machines by their agents.
pub fn lacks_agent_field(error: &ClientError) -> bool {
    matches!(error, ClientError::Problem { detail, .. } if detail.contains("have no field `agent`"))
}

/// Whether the node is too old for the field `partial` in an apply.
pub fn lacks_partial(error: &ClientError) -> bool {
    let ClientError::Problem { code, body, .. } = error else {
        return false;
    };
    let problems = problems_in(body);
    let mut fields = problems
        .iter()
        .filter_map(|problem| problem.field.as_deref());
    code == "unknown_field" && fields.any(|field| field == PARTIAL)
}
