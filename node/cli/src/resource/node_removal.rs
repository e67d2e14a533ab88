//! `muster cluster remove`, which waits until no file is lost with the node.

use std::time::Duration;

use indicatif::HumanBytes;
use muster_client::{ApiCall, ClientError};
use muster_types::cluster::{DELETE_NODE, GET_CLUSTER, GET_NODE_IMPACT, LastCopy, NodeImpact};
use tokio::time::Instant;

use super::consent::Consent;
use super::impact::Said;
use crate::requests::warn;
use crate::{CliError, Context};

/// Between two lines of progress.
const POLL: Duration = Duration::from_secs(2);

/// What the site would lack without a node. None if the caller may not read that, or there is no such node.
pub async fn impact(context: &Context, node: &str) -> Result<Option<NodeImpact>, CliError> {
    match context
        .client
        .ask(ApiCall::to(&GET_NODE_IMPACT, &[node]))
        .await
    {
        Err(ClientError::Problem {
            status: 403 | 404, ..
        }) => Ok(None),
        answer => Ok(Some(answer?)),
    }
}

pub async fn remove(context: &Context, node: &str, wait: Duration) -> Result<(), CliError> {
    let impact = wait_for_copies(context, node, wait).await?;
    tell_impact(node, impact, Consent::default())?;
    context
        .client
        .send(ApiCall::to(&DELETE_NODE, &[node]))
        .await?;
    remind_of_confirmation(context).await;
    context.printer.done(&format!("node {node} is removed"))
}

/// Says what the site loses by the removal. The server itself refuses to lose the files of a live node.
pub fn tell_impact(
    node: &str,
    impact: Option<NodeImpact>,
    consent: Consent,
) -> Result<(), CliError> {
    match impact {
        Some(impact) if !impact.live => confirm_loss(node, &impact.last_copies, consent)?,
        Some(impact) if impact.last_copies.is_empty() => warn(&impact.warnings),
        _ => {}
    }
    Ok(())
}

/// Waits while other nodes can still copy files from the node. If the time runs out, the server refuses the removal.
async fn wait_for_copies(
    context: &Context,
    node: &str,
    wait: Duration,
) -> Result<Option<NodeImpact>, CliError> {
    let began = Instant::now();
    let mut has_waited = false;
    loop {
        let Some(impact) = impact(context, node).await? else {
            return Ok(None);
        };
        let files = &impact.last_copies;
        if has_waited && !impact.live && !files.is_empty() {
            return Err(CliError::Failed(format!(
                "node {node} went down before its files were copied, and was not removed; start it again, or repeat \
                 this command to give the files up"
            )));
        }
        if files.is_empty()
            || !impact.live
            || began.elapsed() >= wait
            || is_single_node(context).await?
        {
            return Ok(Some(impact));
        }
        eprintln!(
            "muster: waiting for the files that only node {node} has: {} left, {} of {} copied",
            files.len(),
            HumanBytes(files.iter().map(|file| file.copied).sum()),
            HumanBytes(files.iter().map(|file| file.size).sum()),
        );
        has_waited = true;
        tokio::time::sleep(POLL).await;
    }
}

/// Whether there is no other live node that could take a copy.
async fn is_single_node(context: &Context) -> Result<bool, CliError> {
    let cluster = context.client.ask(ApiCall::to(&GET_CLUSTER, &[])).await?;
    let servers = cluster
        .nodes
        .iter()
        .filter(|node| node.identity.witness != Some(true));
    Ok(servers.filter(|node| node.status.live).count() < 2)
}

/// Names the files that are lost with a dead node. Without a terminal the removal goes on, as scripts expect.
fn confirm_loss(node: &str, files: &[LastCopy], consent: Consent) -> Result<(), CliError> {
    if files.is_empty() {
        return Ok(());
    }
    let lost = files
        .iter()
        .map(|file| format!("no live node has `{}`", file.name));
    let advice = format!(
        "if node {node} has these files, they are lost with it, so keep its data directory"
    );
    Said::now(consent, lost.chain([advice]).collect()).map(drop)
}

/// Names the next step on a site with `reservations_without_quorum`.
pub async fn remind_of_confirmation(context: &Context) {
    // The removal is done, also if the node that was asked answers no more.
    let Ok(cluster) = context
        .client
        .ask(ApiCall::to(&GET_CLUSTER, &[]).once())
        .await
    else {
        return;
    };
    for node in cluster.unconfirmed_nodes {
        eprintln!(
            "muster: power the removed node {node} off for good or delete its data, and then run `muster cluster confirm-off {node}`"
        );
    }
}
