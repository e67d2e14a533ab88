//! What an alert says, in a sentence for people.

use muster_storage::model::{AlertKind, Mac};
use serde_json::Value;

/// The cause of an alert, without the name of its machine. `shown` is its JSON form, which has the names of its node
/// and its artifacts.
pub fn detail(trouble: &AlertKind, shown: &Value) -> String {
    let node = shown["node"].as_str().unwrap_or_default();
    match trouble {
        AlertKind::ForeignServer {
            subnet,
            server,
            client,
        } => format!(
            "the unknown DHCP server {server} has answered {} in subnet {subnet}",
            host(*client)
        ),
        AlertKind::AddressInUse {
            subnet,
            address,
            by,
        } => format!(
            "{} uses {address} in subnet {subnet} without a lease",
            host(*by)
        ),
        AlertKind::AddressDeclined {
            subnet,
            address,
            client,
        } => format!(
            "{} has found its address {address} in use in subnet6 {subnet}",
            host(*client)
        ),
        AlertKind::Minority { since, until } => {
            format!("node {node} had no quorum from {since} to {until}")
        }
        AlertKind::ArtifactDamaged { sha256, problem } => {
            let digest = sha256.to_string();
            let file = shown["paths"][0].as_str().unwrap_or(&digest);
            format!("artifact {file} on node {node}: {problem}")
        }
        AlertKind::NodeCopied {
            member,
            address,
            copy,
        } => format!("a copy of node {member} ({address}) was started at {copy}, and was refused"),
        AlertKind::InstallFailed { bootenv, why, .. } => format!("bootenv {bootenv}: {why}"),
        AlertKind::BootStalled { bootenv, since, .. } => {
            format!("bootenv {bootenv}: no progress since {since}")
        }
        AlertKind::PowerFailed { action, why, .. } => format!("{action}: {why}"),
        AlertKind::JobPaused { job, .. } => {
            format!("job {job}: {}", shown["why"].as_str().unwrap_or_default())
        }
        AlertKind::WrongHost { why, .. } => why.clone(),
        AlertKind::HardwareFault { report, .. } if report.faults.is_empty() => {
            format!("health is {}; the BMC names no part", report.level)
        }
        AlertKind::HardwareFault { report, .. } => {
            format!("health is {}: {}", report.level, report.faults.join(", "))
        }
        AlertKind::ClaimExpiring {
            holder,
            pool,
            user,
            at,
            ..
        } => format!("pool {pool}, holder {holder}: the claim of user {user} expires at {at}"),
        AlertKind::ReleaseFailed { pool, .. } => {
            format!("pool {pool}: {}", shown["why"].as_str().unwrap_or_default())
        }
    }
}

fn host(mac: Option<Mac>) -> String {
    mac.map_or_else(|| "a host".to_owned(), |mac| mac.to_string())
}
