//! `muster cluster drill`: makes a node fail on purpose. Meanwhile a synthetic client measures what
//! machines and people would notice. No real machine is involved.

mod client;
mod measure;
pub(crate) mod report;
pub(crate) mod site;
mod stored_reports;

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use clap::{Args, Subcommand};
use muster_client::{ApiCall, ClientError};
use muster_model::Timestamp;
use muster_types::cluster::{DRILL_VOTERS_MIN, DrillFailure, FAIL_NODE, GET_NODE};
use serde_json::json;

use super::{CliConnection, CliError, Context};
use crate::requests::warn;
use crate::resource::node_removal;
use measure::Leaders;
use report::{DrillReport, Span, service};
use site::DrillSite;

/// How long the drill measures before and after the failure, unless the failure is shorter.
const QUIET: Duration = Duration::from_secs(10);

/// `muster cluster drill`.
#[derive(Debug, Subcommand)]
pub enum DrillCommand {
    /// Kill the leader's process, which its service manager then restarts.
    LeaderKill {
        /// How to run the drill.
        #[command(flatten)]
        options: DrillOptions,
        /// Kill the process even if no service manager is known to restart it.
        #[arg(long)]
        force: bool,
    },
    /// Pause a node for a while, as if it hung or its cable were cut.
    ///
    /// The node continues by itself.
    NodeLoss {
        /// Pause the node with this name or id [default: a node that is neither the leader nor a witness].
        #[arg(long)]
        node: Option<String>,
        /// How to run the drill.
        #[command(flatten)]
        options: DrillOptions,
    },
    /// List the reports of past drills.
    List,
    /// Print the report of a drill.
    Get {
        /// Name of the report.
        name: String,
    },
}

/// How to run a drill.
#[derive(Clone, Debug, Args)]
pub struct DrillOptions {
    /// Set how many minutes a node is paused, or the cluster is watched after a kill: 0.1 to 10.
    #[arg(long, default_value_t = 1.0, value_parser = drill_minutes)]
    pub minutes: f64,
    /// Let the test client take an address from the pool of this subnet [default: the first subnet
    /// that serves all clients from a pool].
    #[arg(long)]
    pub subnet: Option<String>,
    /// Do not ask for confirmation.
    #[arg(long)]
    pub yes: bool,
}

fn drill_minutes(text: &str) -> Result<f64, String> {
    let minutes: f64 = text.parse().map_err(|_| "write a number".to_owned())?;
    match (0.1..=10.0).contains(&minutes) {
        true => Ok(minutes),
        false => Err("write 0.1 to 10 minutes".to_owned()),
    }
}

pub async fn run(
    context: &Context,
    connection: &CliConnection,
    command: DrillCommand,
) -> Result<(), CliError> {
    match command {
        DrillCommand::LeaderKill { options, force } => {
            let site = DrillSite::look(context, &options).await?;
            let leader = site.leader.clone();
            let leader = leader.ok_or_else(|| {
                CliError::Failed("there is no leader; see `muster cluster status`".to_owned())
            })?;
            let drill = Drill {
                kind: "leader-kill",
                node: leader,
                failure: DrillFailure::Kill { force },
                options,
            };
            drill.run(context, connection, site).await
        }
        DrillCommand::NodeLoss { node, options } => {
            let site = DrillSite::look(context, &options).await?;
            let follower = || {
                site.names
                    .iter()
                    .find(|it| Some(*it) != site.leader.as_ref())
            };
            let node = node.or_else(|| follower().cloned());
            let node = node.ok_or_else(|| {
                CliError::Failed(
                    "only the leader serves machines; this drill needs a second node".to_owned(),
                )
            })?;
            // People may give a name or an id, and learn at once if there is no such node.
            let node = context.client.ask(ApiCall::to(&GET_NODE, &[&node])).await?;
            let drill = Drill {
                kind: "node-loss",
                node: node.member.identity.name,
                failure: DrillFailure::Pause {
                    millis: millis(length(&options)),
                },
                options,
            };
            drill.run(context, connection, site).await
        }
        DrillCommand::List => stored_reports::list(context).await,
        DrillCommand::Get { name } => {
            let report = stored_reports::fetch(context, &name).await?;
            show(context, &report)
        }
    }
}

fn length(options: &DrillOptions) -> Duration {
    Duration::from_secs_f64(options.minutes * 60.0)
}

fn millis(length: Duration) -> u64 {
    u64::try_from(length.as_millis()).unwrap_or(u64::MAX)
}

fn show(context: &Context, report: &DrillReport) -> Result<(), CliError> {
    match context.printer.for_programs() {
        true => context.printer.object(&json!(report)),
        false => context.printer.text(&report.text()),
    }
}

/// A drill: which node fails, and how.
struct Drill {
    kind: &'static str,
    node: String,
    failure: DrillFailure,
    options: DrillOptions,
}

impl Drill {
    /// Refuses what the node would certainly refuse, and asks the user. The health of the nodes is left to the node that
    /// is to fail: one that is restarting after an earlier drill may be back by then.
    fn check_and_confirm(&self, site: &DrillSite) -> Result<(), CliError> {
        if site.member_count < DRILL_VOTERS_MIN {
            return Err(CliError::Conflict(format!(
                "a drill needs {DRILL_VOTERS_MIN} voters, and this cluster has only {}; add nodes or a witness first",
                site.member_count
            )));
        }
        let question = format!(
            "drill {}: node {} will fail. Continue?",
            self.kind, self.node
        );
        if !self.options.yes && !super::confirm::ask(&question)? {
            return Err(CliError::Failed(
                "cancelled; nothing was changed".to_owned(),
            ));
        }
        Ok(())
    }

    async fn run(
        self,
        context: &Context,
        connection: &CliConnection,
        site: DrillSite,
    ) -> Result<(), CliError> {
        let impact = node_removal::impact(context, &self.node).await?;
        warn(&impact.map(|impact| impact.warnings).unwrap_or_default());
        self.check_and_confirm(&site)?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(0));
        let at = Timestamp(now).to_string();
        let name = format!("{}-{}", at.replace(':', ""), self.kind);
        stored_reports::announce(context, &name).await?;
        let begun = Instant::now();
        let https = measure::https(connection)?;
        let (measured, not_measured) = measure::begin(&site, &https, begun).await;

        let lasts = length(&self.options);
        let quiet = QUIET.min(lasts);
        tokio::time::sleep(quiet).await;
        let led = site.leader.as_ref() == Some(&self.node);
        let watch = Leaders {
            http: https,
            nodes: site.at(|it| Some(it.api)),
            old: self.node.clone(),
        };
        let order = ApiCall::to(&FAIL_NODE, &[&self.node])
            .body(&self.failure)
            .once();
        let from = millis(begun.elapsed());
        let ordered = context.client.send(order).await;
        // A missing answer is no error yet: the node that passes the order on may be the one that
        // fails.
        let ordered = match ordered {
            Err(error @ ClientError::Problem { .. }) => {
                measured.end().await;
                return Err(error.into());
            }
            other => other,
        };
        let new_leader = tokio::time::timeout(lasts, watch.next(begun));
        let new_leader = match led {
            true => new_leader.await.ok(),
            false => None,
        };
        let failed_for = Duration::from_millis(millis(begun.elapsed()).saturating_sub(from));
        tokio::time::sleep(lasts.saturating_sub(failed_for)).await;
        let until = millis(begun.elapsed());
        tokio::time::sleep(quiet).await;
        let (services, length_ms) = measured.end().await;
        let failure_ms = Span { from, until };
        let report = DrillReport {
            name,
            drill: self.kind.to_owned(),
            node: self.node,
            led,
            at,
            failure_ms,
            length_ms,
            leader: watch.last().await,
            new_leader_ms: new_leader.map(|at| at.saturating_sub(from)),
            services: services
                .into_iter()
                .map(|(name, attempts)| (name, service(&attempts, failure_ms, length_ms)))
                .collect(),
            not_measured,
        };
        show(context, &report)?;
        if ordered.is_err() && report.new_leader_ms.is_none() {
            return Err(CliError::Failed(
                "no node answered the request, so the node may not have failed; the report above is \
                 not saved"
                    .to_owned(),
            ));
        }
        stored_reports::save(context, &report).await
    }
}
