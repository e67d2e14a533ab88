//! `muster doctor`.

use clap::Args;
use muster_client::{ApiCall, ClientError};
use serde_json::{Value, json};

use super::{CliConnection, CliError, Context};
use muster_config::ServeOptions;
use muster_types::cluster::{DIAGNOSE, Diagnosis, Finding, Probe, Severity};

/// `muster doctor`.
#[derive(Clone, Debug, Args)]
pub struct DoctorOptions {
    /// Also look for other DHCP servers: every node sends a DISCOVER on its links, from a MAC that
    /// no machine has. Nodes also solicit the IPv6 routers again.
    #[arg(long)]
    pub probe: bool,
    /// How the node on this host is started; used when it does not answer.
    #[command(flatten)]
    pub serve: ServeOptions,
}

pub async fn run(
    context: &Context,
    connection: &CliConnection,
    options: &DoctorOptions,
) -> Result<(), CliError> {
    let Diagnosis { findings, .. } =
        crate::requests::read(&diagnosis(context, connection, options).await?)?;
    if context.printer.for_programs() {
        context.printer.object(&json!(findings))?;
    } else {
        context.printer.text(&for_people(&findings))?;
    }
    let errors = findings.iter().filter(|it| it.severity == Severity::Error);
    match errors.count() {
        0 => Ok(()),
        errors => Err(CliError::Failed(format!("errors found: {errors}"))),
    }
}

/// The diagnosis of the site by a node that answers. If none answers, the `findings` on this host,
/// and the facts behind them.
pub(super) async fn diagnosis(
    context: &Context,
    connection: &CliConnection,
    options: &DoctorOptions,
) -> Result<Value, CliError> {
    let call = ApiCall::to(&DIAGNOSE, &[]).with(&Probe {
        probe: options.probe,
        quick: false,
    });
    let host = context.host.filter(|_| connection.is_local());
    let (host, refusal) = match (context.client.json(call).await, host) {
        // The node runs, and says why it does not serve.
        (
            Err(ClientError::Problem {
                status: 503,
                detail,
                ..
            }),
            Some(host),
        ) => (host, Some(detail)),
        (Err(ClientError::Unreachable { .. }), Some(host)) => (host, None),
        (answer, _) => return Ok(answer?),
    };
    Ok(host.diagnose(&connection.data_dir, &options.serve, refusal))
}

/// The findings as text.
pub(super) fn for_people(findings: &[Finding]) -> String {
    if findings.is_empty() {
        return "nothing is wrong\n".to_owned();
    }
    let lines = findings.iter().map(|it| {
        let severity = match it.severity {
            Severity::Error => "ERROR",
            _ => it.severity.as_str(),
        };
        let node = it.node.iter().map(|node| format!(" on {node}"));
        format!(
            "{severity}  {}{}: {}\n    means: {}\n    next:  {}\n",
            it.check,
            node.collect::<String>(),
            it.finding,
            it.meaning,
            it.next
        )
    });
    lines.collect::<Vec<_>>().join("\n")
}
