//! The MACs and serials that machines once had, and making room in their budget.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_storage::command::DiscoveryCommand;
use muster_storage::model::{Mac, MarkSelection};
use muster_types::discovery::{self as api, ForgottenMarks, MarkCount, MarkCounts, MarksToForget};
use muster_types::{Code, Problem};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::write::{AuthenticatedCaller, write};

/// How many machines and users an answer names. It is for finding those that have filled the budget.
const NAMED_MAX: usize = 20;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::COUNT_MARKS, count);
    handlers.on(&api::FORGET_MARKS, forget);
}

async fn count(State(app): State<SharedApp>, access: Access) -> Result<Json<MarkCounts>, Problem> {
    access
        .permissions
        .require(Verb::Admin, &AccessTarget::all(Scope::Cluster))?;
    Ok(Json(app.cluster.read(|state| MarkCounts {
        total: state.former_marks().count() as u64,
        machines: most_frequent(state.former_marks().map(|former| &former.machine)),
        users: most_frequent(state.former_marks().flat_map(|former| &former.removed_by)),
    })))
}

fn most_frequent<'a>(names: impl Iterator<Item = &'a String>) -> Vec<MarkCount> {
    let mut counts = BTreeMap::<&String, u64>::new();
    for name in names {
        *counts.entry(name).or_default() += 1;
    }
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, marks)| Reverse(*marks));
    let largest = counts.into_iter().take(NAMED_MAX);
    largest
        .map(|(name, marks)| MarkCount {
            name: name.clone(),
            marks,
        })
        .collect()
}

async fn forget(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<MarksToForget>,
) -> Result<Json<ForgottenMarks>, Problem> {
    let MarksToForget {
        machine,
        removed_by,
        resume_rules,
    } = body.read()?;
    let selection = MarkSelection {
        machine,
        removed_by,
    };
    let (selected, discovered) = app.cluster.read(|state| {
        (
            state.selected_marks(&selection).count(),
            state.discovered_with_marks(&selection),
        )
    });
    // A repeated request writes nothing.
    let limit = if caller.repeats(&app) {
        0
    } else {
        MarkSelection::FORGET_MAX
    };
    let forgotten = selected.min(limit);
    let command = DiscoveryCommand::ForgetMarks {
        selection,
        resume_rules,
    };
    let advised = |problem: Problem| match problem.code == Code::Conflict && !resume_rules {
        true => problem.advising(", with --resume-rules (`resume_rules` in the API)"),
        false => problem,
    };
    let written = write(&app, caller, None, command.into()).await;
    written.map_err(advised)?;
    Ok(Json(ForgottenMarks {
        forgotten: forgotten as u64,
        remaining: (selected - forgotten) as u64,
        discovered: discovered.iter().map(Mac::to_string).collect(),
    }))
}
