//! Sets: which ones exist, and which objects they have. [`super::bundle`] applies them.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::{FromRequestParts, Path, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use muster_storage::Command;
use muster_storage::model::SetName;
use serde_json::{Value, json};

use super::DONE;
use super::extract::On;
use super::write::write;
use crate::nearest::nearest;
use crate::problem::Problem;
use crate::{App, Shared};

/// The set in the path, or the default one.
pub struct Set(pub SetName);

impl<S: Send + Sync> FromRequestParts<S> for Set {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        match Option::<Path<String>>::from_request_parts(parts, state).await {
            Ok(Some(Path(name))) => Ok(Self(SetName::new(&name)?)),
            Ok(None) => Ok(Self(SetName::default())),
            Err(error) => Err(Problem::new("malformed", error.body_text())),
        }
    }
}

/// The number of objects in each set.
fn sizes(state: &muster_storage::State) -> BTreeMap<&SetName, usize> {
    let mut sizes = BTreeMap::new();
    for applied in state.all_applied() {
        *sizes.entry(&applied.set).or_default() += 1;
    }
    sizes
}

fn missing(app: &App, set: &SetName) -> Problem {
    let name = set.to_string();
    let mut problem = Problem::not_found("set", &name);
    if let Some(near) = app
        .cluster
        .read(|state| nearest(&name, sizes(state).keys().map(ToString::to_string)))
    {
        problem.detail += &format!("; did you mean `{near}`?");
    }
    problem
}

pub async fn list(State(app): State<Shared>) -> Json<Value> {
    app.cluster.read(|state| {
        let sets = sizes(state).into_iter();
        let items: Value = sets
            .map(|(name, size)| json!({"name": name, "objects": size}))
            .collect();
        Json(json!({"items": items, "next": null, "revision": state.revision().0}))
    })
}

pub async fn get(State(app): State<Shared>, Set(set): Set) -> Result<Json<Value>, Problem> {
    let members: Vec<_> = app.cluster.read(|state| {
        state
            .all_applied()
            .filter(|it| it.set == set)
            .cloned()
            .collect()
    });
    if members.is_empty() {
        return Err(missing(&app, &set));
    }
    let items: Value = members
        .iter()
        .map(|it| json!({"kind": it.kind, "key": it.key}))
        .collect();
    Ok(Json(json!({"name": set, "items": items})))
}

pub async fn forget(
    State(app): State<Shared>,
    On(caller): On,
    Set(set): Set,
) -> Result<StatusCode, Problem> {
    match write(&app, caller, None, Command::ForgetSet { set: set.clone() }).await {
        Err(problem) if problem.code == "not_found" => Err(missing(&app, &set)),
        done => done.map(|_| DONE),
    }
}
