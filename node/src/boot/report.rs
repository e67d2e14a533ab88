//! The reports that machines send. They are stored as they are. A report with the token of an
//! install ends that install.

use std::borrow::Cow;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use muster_render::machine_token::{self, Grant};
use muster_storage::command::TokenUse;
use muster_storage::model::{InstallStatus, InstallVerdict, TimelineStep};
use muster_storage::{Actor, Command, Effect, Proposal, Rejection, RequestId};
use tokio::time::timeout;
use uuid::Uuid;

use super::http::{refusal, refused};
use super::target::{TOKEN, parameter};
use super::tree::{Requester, Tree};

/// Longest body of a report.
pub(super) const REPORT_MAX: usize = 64 * 1024;

/// How long a machine may take to send a report.
pub(super) const REPORT_TIME: Duration = Duration::from_secs(15);

/// Takes a machine's callback: its body, or its query.
pub(super) async fn report(
    tree: &Tree,
    machine: Uuid,
    token: Option<&str>,
    client: Requester,
    (head, body): (&Parts, Body),
) -> Response {
    match take(tree, machine, token, head, body).await {
        Ok(text) => {
            let recorder = tree.recorder();
            recorder.confirm_address6(machine, client);
            recorder.log(machine, TimelineStep::Reported, client.visit);
            (StatusCode::OK, text).into_response()
        }
        Err(refusal) => refusal,
    }
}

async fn take(
    tree: &Tree,
    machine: Uuid,
    token: Option<&str>,
    head: &Parts,
    body: Body,
) -> Result<&'static str, Response> {
    let body = read(head, body).await?;
    match tree.knows_machine(machine).await {
        Ok(true) => {}
        Ok(false) => {
            return Err(refusal(
                StatusCode::NOT_FOUND,
                "there is no machine with this UUID",
            ));
        }
        Err(problem) => return Err(refused(&problem)),
    }
    let verdict = verdict(tree, machine, token, head.uri.query());
    let verdict = verdict.map_err(|(status, why)| refusal(status, why))?;
    let command = Command::Report {
        machine,
        body: text(&body),
        verdict,
        node: Some(tree.cluster().node_id()),
    };
    match propose(tree, machine, command).await? {
        Ok(Effect::Reported(TokenUse::Spent)) => Err(refusal(
            StatusCode::CONFLICT,
            "the report is stored, but changes nothing: the install attempt of this token has ended",
        )),
        Ok(_) => Ok("committed\n"),
        Err(rejection @ Rejection::NotFound { .. }) => {
            Err(refusal(StatusCode::NOT_FOUND, &rejection.to_string()))
        }
        Err(rejection) => Err(refusal(StatusCode::CONFLICT, &rejection.to_string())),
    }
}

/// Writes in the name of a machine.
pub(super) async fn propose(
    tree: &Tree,
    machine: Uuid,
    command: Command,
) -> Result<Result<Effect, Rejection>, Response> {
    let proposal = Proposal::new(
        RequestId(Uuid::new_v4()),
        Actor(format!("machine:{machine}")),
        command,
    );
    let outcome = tree.cluster().propose(proposal).await.map_err(|error| {
        refusal(
            StatusCode::SERVICE_UNAVAILABLE,
            &format!("cannot store the report: {error}"),
        )
    })?;
    Ok(outcome.result)
}

fn too_long(most: usize) -> Response {
    let problem = format!("a report can have at most {most} bytes");
    refusal(StatusCode::PAYLOAD_TOO_LARGE, &problem)
}

/// The body of a machine's report, or the refusal that says why it cannot be read.
pub(super) async fn read_body(
    body: Body,
    most: usize,
    patience: Duration,
) -> Result<Bytes, Response> {
    match timeout(patience, muster_api::server::read_limited(body, most)).await {
        Ok(Ok(body)) => Ok(body),
        Ok(Err(_)) => Err(too_long(most)),
        Err(_) => Err(refusal(
            StatusCode::REQUEST_TIMEOUT,
            "the report took too long to arrive",
        )),
    }
}

async fn read(head: &Parts, body: Body) -> Result<Bytes, Response> {
    let body = match head.method {
        Method::GET => {
            let query = head.uri.query().unwrap_or_default();
            Bytes::copy_from_slice(without_token(query).as_bytes())
        }
        Method::POST => read_body(body, REPORT_MAX, REPORT_TIME).await?,
        _ => {
            let refusal = refusal(
                StatusCode::METHOD_NOT_ALLOWED,
                "send reports with GET or POST",
            );
            return Err(([(header::ALLOW, "GET, POST")], refusal).into_response());
        }
    };
    if body.len() > REPORT_MAX {
        return Err(too_long(REPORT_MAX));
    }
    Ok(body)
}

/// What the report says about an install, if it has a token: `?status=done`, the default, or
/// `?status=failed`.
fn verdict(
    tree: &Tree,
    machine: Uuid,
    token: Option<&str>,
    query: Option<&str>,
) -> Result<Option<InstallVerdict>, (StatusCode, &'static str)> {
    let Some(token) = token else {
        return Ok(None);
    };
    let refused = |why| Err((StatusCode::FORBIDDEN, why));
    let Ok(keyring) = tree.cluster().keyring() else {
        return Err((
            StatusCode::SERVICE_UNAVAILABLE,
            "this node cannot check tokens right now; try again",
        ));
    };
    let attempt = match machine_token::read_now(tree.cluster(), &keyring, machine, token) {
        Some(Grant::Install(attempt)) => attempt,
        Some(Grant::Boot(until) | Grant::Diskless(until))
            if !machine_token::has_ended(tree.cluster(), until) =>
        {
            return Ok(None);
        }
        Some(Grant::Boot(_) | Grant::Diskless(_)) => return refused("the token has expired"),
        None => return refused("the token is not valid for this machine"),
    };
    let status = match parameter(query, "status").as_deref() {
        None | Some("done") => InstallStatus::Done,
        Some("failed") => InstallStatus::Failed,
        Some(_) => {
            return Err((
                StatusCode::BAD_REQUEST,
                "with a token, `status` must be `done` or `failed`",
            ));
        }
    };
    Ok(Some(InstallVerdict { attempt, status }))
}

/// The query without its token, as it is stored. Readers of reports must not get the token.
fn without_token(query: &str) -> Cow<'_, str> {
    let is_token = |pair: &&str| pair.split('=').next() == Some(TOKEN);
    match query.split('&').any(|pair| is_token(&pair)) {
        false => Cow::Borrowed(query),
        true => {
            let kept: Vec<&str> = query.split('&').filter(|pair| !is_token(pair)).collect();
            Cow::Owned(kept.join("&"))
        }
    }
}

/// What a machine sent, as text of at most [`REPORT_MAX`] octets.
fn text(body: &[u8]) -> String {
    let mut text = String::from_utf8_lossy(body).into_owned();
    // An invalid byte is replaced by three.
    let mut end = text.len().min(REPORT_MAX);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text.truncate(end);
    text
}
