//! `muster cluster upgrade`, `finalize` and `drain`: one node at a time.

use std::time::Duration;

use clap::{Args, Subcommand};
use muster_client::{ApiCall, ClientError};
use muster_types::cluster::{
    DRAIN_NODE, FINALIZE_UPGRADE, GET_CLUSTER, GET_NODE, GET_UPGRADE, NodeChoice, Nothing, Upgrade,
    UpgradeQuery,
};
use serde_json::Value;
use tokio::time::Instant;

use super::duration::duration;
use super::output::{aligned, table};
use super::requests::warn;
use super::{CliError, Context};

/// Pause between two checks of the transfers that still run on a draining node.
const LOOK: Duration = Duration::from_millis(250);

/// `muster cluster upgrade`.
#[derive(Debug, Subcommand)]
pub enum UpgradeCommand {
    /// Show how far the upgrade is, and the command for each step that remains.
    Status(WantedVersion),
    /// Check whether a node may be taken down now, and print which one.
    ///
    /// If none may, the command says why and exits with 1.
    Check(WantedVersion),
    /// Drain the next node and print its name.
    ///
    /// The leader comes last. The command prints nothing when all nodes have the version. You can
    /// repeat it at any time: a node that is already draining stays the next one.
    Next {
        /// The target version.
        #[command(flatten)]
        wanted: WantedVersion,
        /// Wait for the node's running transfers to finish, but not longer than this.
        #[arg(long, value_name = "TIME", default_value = "60s", value_parser = duration)]
        wait: Duration,
    },
}

/// The target version.
#[derive(Debug, Args)]
pub struct WantedVersion {
    /// Set the target version for all nodes [default: the newest version that a node has].
    #[arg(long, value_name = "VERSION")]
    pub to: Option<String>,
}

pub async fn run(context: &Context, command: UpgradeCommand) -> Result<(), CliError> {
    match command {
        UpgradeCommand::Status(wanted) => status(context, wanted).await,
        UpgradeCommand::Check(wanted) => {
            let (upgrade, _) = look(context, wanted).await?;
            may_go_on(&upgrade)?;
            context.printer.done(&match upgrade.left.first() {
                Some(node) => format!("node {node} may be taken down now"),
                None => format!("all nodes have version {}", upgrade.to),
            })
        }
        UpgradeCommand::Next { wanted, wait } => {
            let (upgrade, _) = look(context, wanted).await?;
            let Some(node) = upgrade.left.first() else {
                return Ok(());
            };
            may_go_on(&upgrade)?;
            drain(context, node, wait).await?;
            context.printer.text(&format!("{node}\n"))
        }
    }
}

/// Raises the cluster to the newest schema that all nodes support.
pub async fn finalize(context: &Context) -> Result<(), CliError> {
    let call = ApiCall::to(&FINALIZE_UPGRADE, &[]).body(&Nothing {});
    let answer = context.client.ask(call).await?;
    context
        .printer
        .done(&format!("the cluster is at schema {}", answer.schema))
}

/// Drains a node, and waits for its running transfers, but not longer than `wait`.
pub async fn drain(context: &Context, node: &str, wait: Duration) -> Result<(), CliError> {
    let call = ApiCall::to(&DRAIN_NODE, &[]).body(&NodeChoice {
        node: Some(node.to_owned()),
    });
    context.client.send(call).await?;
    let end = Instant::now() + wait;
    while Instant::now() < end {
        let call = ApiCall::to(&GET_NODE, &[node]);
        let running = match context.client.ask(call).await {
            Err(ClientError::Problem { status: 401, .. }) => {
                return Err(CliError::Failed(format!(
                    "node {node} is drained, but your login expired while transfers were still running: \
                     log in again, and check `transfers` in `muster nodes get {node}`"
                )));
            }
            running => running?,
        };
        // If the node does not say how many transfers run, do not wait.
        if running.status.and_then(|it| it.transfers).unwrap_or(0) == 0 {
            break;
        }
        tokio::time::sleep(LOOK).await;
    }
    Ok(())
}

async fn look(
    context: &Context,
    WantedVersion { to }: WantedVersion,
) -> Result<(Upgrade, Value), CliError> {
    let call = ApiCall::to(&GET_UPGRADE, &[]).with(&UpgradeQuery { to });
    let (upgrade, json) = context.client.ask_with_json(call).await?;
    let mut warnings = upgrade.warnings.clone();
    warnings.retain(|warning| !upgrade.not_now.contains(warning));
    warn(&warnings);
    warn(&upgrade.impact);
    Ok((upgrade, json))
}

async fn status(context: &Context, wanted: WantedVersion) -> Result<(), CliError> {
    let (upgrade, json) = look(context, wanted).await?;
    if context.printer.for_programs() {
        return context.printer.object(&json);
    }
    let cluster = context.client.ask(ApiCall::to(&GET_CLUSTER, &[])).await?;
    let columns = [
        "name",
        "version",
        "role",
        "live",
        "health",
        "draining",
        "transfers",
        "lag",
        "fault",
    ];
    let table = table(&cluster.nodes, &columns);
    let (state, steps) = (for_people(&upgrade), steps(&upgrade));
    context.printer.text(&format!("{state}\n{table}{steps}"))
}

fn steps(upgrade: &Upgrade) -> String {
    if upgrade.steps.is_empty() {
        return String::new();
    }
    let rows = upgrade.steps.iter();
    let rows = rows.map(|step| vec![step.command.clone(), format!("# {}", step.reason)]);
    format!("\nsteps that remain:\n{}", aligned(rows.collect()))
}

/// The state of the upgrade, in words.
fn for_people(upgrade: &Upgrade) -> String {
    let left = &upgrade.left;
    let mut lines = vec![match left.as_slice() {
        [] => format!("all nodes have version {}", upgrade.to),
        left => format!("still to upgrade to {}: {}", upgrade.to, left.join(", ")),
    }];
    if let Some(node) = &upgrade.under_way {
        lines.push(format!("{node} is draining now"));
    }
    lines.push(match &upgrade.raisable_since {
        Some(_) => {
            let by_itself = match &upgrade.raise_due {
                Some(due) => format!("at {due}, or earlier "),
                None => String::new(),
            };
            format!(
                "schema {}; the cluster changes to schema {} {by_itself}with `muster cluster finalize`; \
                 until then every node can go back to the old version",
                upgrade.schema,
                upgrade.supported_schema,
            )
        }
        None => format!("schema {}", upgrade.schema),
    });
    let not_now = &upgrade.not_now;
    lines.extend(
        not_now
            .iter()
            .map(|reason| format!("cannot continue: {reason}")),
    );
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Fails with every reason why no node may be taken down now.
fn may_go_on(upgrade: &Upgrade) -> Result<(), CliError> {
    match upgrade.not_now.as_slice() {
        [] => Ok(()),
        reasons => Err(CliError::Failed(format!(
            "no node may be taken down now: {}",
            reasons.join("; ")
        ))),
    }
}
