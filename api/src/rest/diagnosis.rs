//! Problems of the site, and what each node can tell to help with repairs.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use serde_json::{Value, json};

use super::DONE;
use super::body::Document;
use super::extract::{Key, On, Params};
use super::health::exposition;
use crate::node::{Failure, Question};
use crate::problem::Problem;
use crate::{Shared, input};

#[derive(Deserialize)]
pub struct Looking {
    #[serde(default)]
    probe: bool,
}

/// Findings about the site, with the facts behind them.
pub async fn diagnose(State(app): State<Shared>, Params(asked): Params<Looking>) -> Json<Value> {
    Json(app.node.diagnose(asked.probe).await)
}

/// Facts about a node.
pub async fn facts(
    State(app): State<Shared>,
    Key(key): Key,
    Params(asked): Params<Looking>,
) -> Result<Json<Value>, Problem> {
    let probe = asked.probe;
    Ok(Json(ask(&app, &key, Question::Facts { probe }).await?))
}

/// The metrics of a node, in the Prometheus text format.
pub async fn metrics(State(app): State<Shared>, Key(key): Key) -> Result<Response, Problem> {
    let text = ask(&app, &key, Question::Metrics).await?;
    Ok(exposition(text.as_str().unwrap_or_default().to_owned()))
}

/// The latest log lines of a node.
pub async fn log(State(app): State<Shared>, Key(key): Key) -> Result<Json<Value>, Problem> {
    let lines = ask(&app, &key, Question::Log).await?;
    Ok(Json(json!({"lines": lines})))
}

/// Makes a node fail, for a drill. The caller measures the effect.
pub async fn fail(
    State(app): State<Shared>,
    On(caller): On,
    Key(key): Key,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let how: Failure = input::parse(body.into())?;
    let actor = &caller.actor.0;
    tracing::warn!(node = key, actor, "making a node fail for a drill: {how:?}");
    ask(&app, &key, Question::Fail { how }).await?;
    Ok(DONE)
}

async fn ask(app: &Shared, key: &str, question: Question) -> Result<Value, Problem> {
    let node = app.cluster.find(key)?;
    Ok(app.node.ask(node, question).await?)
}
