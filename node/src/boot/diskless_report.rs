//! Takes the report that a diskless OS sends when it is up, or its initrd when the OS cannot start.

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::Response;
use muster_input::params::ssh_keys;
use muster_render::machine_token;
use muster_storage::command::LifecycleCommand;
use muster_storage::model::DisklessReport;
use muster_storage::{Rejection, Timestamp};
use uuid::Uuid;

use super::http::refusal;
use super::report::{self, REPORT_MAX, REPORT_TIME};
use super::target::parameter;
use super::tree::Tree;

/// The path below that of a machine.
pub(super) const PATH: &str = "diskless-boot";

/// The most characters of a reason or a name.
const TEXT_CHARS_MAX: usize = 300;

pub(super) async fn store(
    tree: &Tree,
    machine: Uuid,
    token: &str,
    query: Option<&str>,
    body: Body,
) -> Result<(), Response> {
    let body = report::read_body(body, REPORT_MAX, REPORT_TIME).await?;
    let cluster = tree.cluster();
    let token_end = machine_token::end_of_diskless(cluster, machine, token).ok_or_else(|| {
        let advice = "send the token that is in the private files of this boot";
        refusal(StatusCode::FORBIDDEN, advice)
    })?;
    let report = read(token_end, query, &String::from_utf8_lossy(&body))
        .map_err(|problem| refusal(StatusCode::BAD_REQUEST, problem))?;
    let refused = |rejection: Rejection| refusal(StatusCode::CONFLICT, &rejection.to_string());
    let is_new = cluster.read(|state| state.takes_diskless_report(machine, &report));
    if !is_new.map_err(refused)? {
        return Ok(());
    }
    let command = LifecycleCommand::ReportDisklessBoot {
        machine,
        report: Box::new(report),
        node: cluster.node_id(),
    };
    let outcome = report::propose(tree, machine, command.into()).await?;
    outcome.map(drop).map_err(refused)
}

fn read(
    token_end: Timestamp,
    query: Option<&str>,
    body: &str,
) -> Result<DisklessReport, &'static str> {
    let text = |name| parameter(query, name).map(|value| first_line(&value));
    let given = |name| text(name).filter(|value| !value.is_empty());
    let (host_keys, failure) = match text("status").as_deref() {
        None | Some("done") => (ssh_keys::host_keys(body), None),
        Some("failed") => (Vec::new(), Some(first_line(body))),
        Some(_) => return Err("`status` must be `done` or `failed`"),
    };
    let sha256 = given("sha256").map(|digest| digest.parse()).transpose();
    Ok(DisklessReport {
        token_end,
        bootenv: given("bootenv").ok_or("`bootenv` is missing")?,
        medium: given("medium"),
        sha256: sha256.map_err(|_| "`sha256` must have 64 hexadecimal digits")?,
        host_keys,
        failure,
    })
}

fn first_line(text: &str) -> String {
    let line = text.trim().lines().next().unwrap_or_default();
    let visible = line.chars().filter(|sign| !sign.is_control());
    visible.take(TEXT_CHARS_MAX).collect()
}
