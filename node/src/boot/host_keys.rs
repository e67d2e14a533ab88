//! Takes the public SSH host keys that an OS sends at its first boot.

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::Response;
use muster_input::params::ssh_keys;
use muster_render::machine_token::{self, Grant};
use muster_storage::Rejection;
use muster_storage::command::LifecycleCommand;
use uuid::Uuid;

use super::http::refusal;
use super::report::{self, REPORT_MAX, REPORT_TIME};
use super::tree::Tree;

/// The path below that of a machine. A GET there still means a file of its bootenv.
pub(super) const PATH: &str = "host-keys";

pub(super) async fn store(
    tree: &Tree,
    machine: Uuid,
    token: &str,
    body: Body,
) -> Result<(), Response> {
    let body = report::read_body(body, REPORT_MAX, REPORT_TIME).await?;
    let cluster = tree.cluster();
    let keyring = cluster
        .keyring()
        .map_err(|error| refusal(StatusCode::SERVICE_UNAVAILABLE, &error.to_string()))?;
    let Some(Grant::Install(attempt)) = machine_token::read_now(cluster, &keyring, machine, token)
    else {
        return Err(refusal(
            StatusCode::FORBIDDEN,
            "send the token of the machine's install",
        ));
    };
    let keys = ssh_keys::host_keys(&String::from_utf8_lossy(&body));
    let refused = |rejection: Rejection| refusal(StatusCode::CONFLICT, &rejection.to_string());
    // A token stays readable on the disk, so a refused report must not cost a write.
    if !cluster
        .read(|state| state.takes_host_keys(machine, attempt, &keys))
        .map_err(refused)?
    {
        return Ok(());
    }
    let command = LifecycleCommand::ReportHostKeys {
        machine,
        attempt,
        keys,
    };
    report::propose(tree, machine, command.into())
        .await?
        .map(drop)
        .map_err(refused)
}
