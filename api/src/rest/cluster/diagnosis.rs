//! Problems of the site, and what each node can tell to help with repairs.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use muster_storage::access::{Denied, Rights, Scope, Target, Verb};
use muster_storage::journal::Act;
use muster_storage::model::ObjectKind;
use muster_types::Problem;
use serde::Deserialize;
use serde_json::{Value, json};

use super::health::exposition;
use super::orders;
use crate::access::{Access, visible};
use crate::cluster_error::OrProblem as _;
use crate::node::{Failure, Question};
use crate::rest::DONE;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{Key, Params};
use crate::{Shared, audit};

#[derive(Deserialize)]
pub struct Looking {
    #[serde(default)]
    probe: bool,
}

/// Findings about the site, with the facts behind them.
pub async fn diagnose(
    State(app): State<Shared>,
    access: Access,
    Params(asked): Params<Looking>,
) -> Result<Json<Value>, Problem> {
    require_site(&access.rights)?;
    let mut diagnosis = app.node.diagnose(asked.probe).await;
    for list in ["/findings", "/cluster/unavailable", "/cluster/doubtful"] {
        if let Some(Value::Array(items)) = diagnosis.pointer_mut(list) {
            items.retain(|item| subject(item).is_none_or(|it| access.rights.may(Verb::Read, &it)));
        }
    }
    Ok(Json(diagnosis))
}

/// The object that a finding is about. It may be one that viewers do not see, such as a user.
fn subject(item: &Value) -> Option<Target<'_>> {
    let kind: ObjectKind = item.get("kind")?.as_str()?.parse().ok()?;
    Some(Target::named(kind, item.get("key")?.as_str()?))
}

/// Findings and logs are free text that can name anything in the site.
fn require_site(rights: &Rights) -> Result<(), Denied> {
    let cluster = Target::all(Scope::Cluster);
    rights.require(Verb::Read, &cluster)?;
    let why = "the answer can name anything in the site, so you need the right `read` on all of it; ask an \
               administrator for the role `viewer`";
    match visible::site(rights) {
        true => Ok(()),
        false => Err(Denied::because(Verb::Read, &cluster, why)),
    }
}

/// Facts about a node.
pub async fn facts(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
    Params(asked): Params<Looking>,
) -> Result<Json<Value>, Problem> {
    require_site(&access.rights)?;
    let probe = asked.probe;
    Ok(Json(ask(&app, &key, Question::Facts { probe }).await?))
}

/// The metrics of a node, in the Prometheus text format.
pub async fn metrics(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Response, Problem> {
    access
        .rights
        .require(Verb::Read, &Target::all(Scope::Metrics))?;
    let text = ask(&app, &key, Question::Metrics).await?;
    Ok(exposition(text.as_str().unwrap_or_default().to_owned()))
}

/// The latest log lines of a node. They tell who did what, as the audit record does.
pub async fn log(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Json<Value>, Problem> {
    require_site(&access.rights)?;
    access
        .rights
        .require(Verb::Read, &Target::all(Scope::Audit))?;
    let act = orders::on_node(&app, &access, "read", app.cluster.find(&key).or_problem()?);
    audit::record(
        &app,
        Act {
            detail: "log".to_owned(),
            ..act
        },
    )
    .await?;
    let lines = ask(&app, &key, Question::Log).await?;
    Ok(Json(json!({"lines": lines})))
}

/// Makes a node fail, for a drill. The caller measures the effect.
pub async fn fail(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let how: Failure = muster_input::parse(body.into())?;
    let order = match how {
        Failure::Kill { .. } => "kill for a drill".to_owned(),
        Failure::Pause { millis } => format!("pause {millis} ms for a drill"),
    };
    orders::record(
        &app,
        &access,
        Some(app.cluster.find(&key).or_problem()?),
        &order,
    )
    .await?;
    let actor = &access.actor.0;
    tracing::warn!(node = key, actor, "making a node fail for a drill: {how:?}");
    ask(&app, &key, Question::Fail { how }).await?;
    Ok(DONE)
}

async fn ask(app: &Shared, key: &str, question: Question) -> Result<Value, Problem> {
    let node = app.cluster.find(key).or_problem()?;
    Ok(app.node.ask(node, question).await.or_problem()?)
}
