//! Reports of drills, which are stored as artifacts.

use std::net::SocketAddr;
use std::time::Duration;

use backon::{ConstantBuilder, Retryable as _};
use muster_client::{ApiCall, ClientError, Payload, outbound};
use muster_types::cluster::{LIST_NODES, NodeAnswer};
use muster_types::objects::{GET_OBJECT, LIST_OBJECTS};
use muster_types::uploads::UPLOAD_ARTIFACT;
use serde_json::{Value, json};

use super::report::DrillReport;
use crate::requests::pages_up_to;
use crate::{CliError, Context};

/// The path below which reports are stored.
const PLACE: &str = "drills/";

/// How many reports are listed.
const REPORTS_MAX: usize = 1000;

/// How often the command tries to save a report: the node that it asks may be the one that failed.
const KEEPING: ConstantBuilder = ConstantBuilder::new()
    .with_delay(Duration::from_secs(1))
    .with_max_times(30);

fn path_of(name: &str) -> String {
    format!("{PLACE}{name}.json")
}

/// Announces the upload of a report. It is then accepted even if the login expires during the
/// drill.
pub async fn announce(context: &Context, name: &str) -> Result<(), CliError> {
    Ok(context.client.announce(&[(path_of(name), 0)]).await?)
}

/// Stores a report as an artifact.
pub async fn save(context: &Context, report: &DrillReport) -> Result<(), CliError> {
    let path = path_of(&report.name);
    let call: ApiCall = ApiCall::to(&UPLOAD_ARTIFACT, &[&path]).cast();
    let call = call.payload(Payload::Json(json!(report).to_string()));
    let saved = (|| context.client.send(call.clone()))
        .retry(KEEPING)
        .when(|error| !matches!(error, ClientError::Problem { status: ..500, .. }))
        .await;
    saved.map_err(|_| {
        CliError::Failed("the report could not be saved; copy it from the output above".to_owned())
    })?;
    context.printer.done(&format!("saved as {}", report.name))
}

fn name_of(artifact: &Value) -> Option<&str> {
    let path = artifact.get("path")?.as_str()?;
    path.strip_prefix(PLACE)?.strip_suffix(".json")
}

/// Prints a line for each report.
pub async fn list(context: &Context) -> Result<(), CliError> {
    let call = ApiCall::to(&LIST_OBJECTS, &["artifacts"]);
    // All reports come after `drills.` in the order of the paths.
    let found = pages_up_to(context, call, Some("drills.".to_owned()), REPORTS_MAX).await?;
    let names: Vec<&str> = found.iter().filter_map(name_of).collect();
    let mut rows = Vec::new();
    for name in names {
        let report = fetch(context, name).await?;
        let gap = |of: &str| report.services.get(of).and_then(|it| it.longest_gap_ms);
        rows.push(json!({
            "name": report.name,
            "drill": report.drill,
            "node": report.node,
            "at": report.at,
            "new_leader_ms": report.new_leader_ms,
            "dhcp_gap_ms": gap("dhcp"),
            "tftp_gap_ms": gap("tftp"),
            "http_gap_ms": gap("http"),
            "api_gap_ms": gap("api"),
        }));
    }
    let columns = [
        "name",
        "node",
        "new_leader_ms",
        "dhcp_gap_ms",
        "tftp_gap_ms",
        "http_gap_ms",
        "api_gap_ms",
    ];
    context.printer.list(rows, &columns)
}

/// Reads a report from the first node that gives it. Artifacts are served on the port for boot
/// files.
pub async fn fetch(context: &Context, name: &str) -> Result<DrillReport, CliError> {
    let path = path_of(name);
    context
        .client
        .json(ApiCall::to(&GET_OBJECT, &["artifacts", &path]))
        .await?;
    let nodes = context
        .client
        .ask(ApiCall::to(&LIST_NODES, &[]))
        .await?
        .items;
    let failed = |why: String| CliError::Failed(format!("the report {name} cannot be read: {why}"));
    let mut last = failed("no node has an address to ask".to_owned());
    // This is plain HTTP. It needs no certificate authorities, and this host may have none.
    let http = outbound::http().no_proxy().tls_certs_only([]);
    let http = http.build();
    let http = http.map_err(|error| failed(error.to_string()))?;
    for NodeAnswer { member, .. } in nodes {
        let Ok(address) = member.identity.address.parse() else {
            continue;
        };
        let url = format!(
            "http://{}/artifacts/{path}",
            SocketAddr::new(address, member.boot_port)
        );
        let asked = http.get(url).timeout(Duration::from_secs(3)).send().await;
        let answer = match asked.and_then(reqwest::Response::error_for_status) {
            Ok(answer) => answer.json::<DrillReport>().await,
            Err(error) => Err(error),
        };
        match answer {
            Ok(report) => return Ok(report),
            Err(error) => last = failed(error.to_string()),
        }
    }
    Err(last)
}
