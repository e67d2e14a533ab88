//! `muster status`: the site at a glance, and the next step of a new one.

use std::collections::BTreeMap;

use muster_client::ApiCall;
use muster_input::params::ssh_keys;
use muster_model::state::GLOBAL;
use muster_model::{Bootenv, Medium, ObjectKind, Subnet, Subnet6};
use muster_types::cluster::{ClusterAnswer, DIAGNOSE, GET_CLUSTER, Probe, Severity};
use muster_types::fields::STATUS;
use serde::Serialize;

use crate::output::{aligned, shown};
use crate::requests::{if_allowed, list_of, pages};
use crate::resource::{search, stored};
use crate::{CliError, Context, confirm};

/// What the command shows. A part is `None` if the user may not read it.
#[derive(Serialize)]
struct SiteStatus {
    cluster: Option<ClusterStatus>,
    subnets: Option<Vec<SubnetStatus>>,
    media: Option<Vec<String>>,
    machines: Option<MachineCounts>,
    findings: Option<FindingCounts>,
    /// The next command, while the site has errors or no install yet.
    next: Option<String>,
}

#[derive(Serialize)]
struct ClusterStatus {
    quorum: bool,
    nodes: usize,
    healthy: usize,
    console: Option<String>,
}

#[derive(Serialize)]
struct SubnetStatus {
    name: String,
    cidr: String,
    mode: String,
}

#[derive(Serialize)]
struct MachineCounts {
    total: u64,
    installed: u64,
    installing: u64,
    failed: u64,
    /// How many have each status. The three counts above are about their last installs.
    by_status: BTreeMap<String, u64>,
}

impl MachineCounts {
    fn for_people(&self) -> String {
        let Self {
            total,
            installed,
            installing,
            failed,
            by_status,
        } = self;
        let counts: Vec<String> = by_status
            .iter()
            .map(|(status, count)| format!("{count} {status}"))
            .collect();
        match (total, counts.is_empty()) {
            (0, _) => "none".to_owned(),
            (_, true) => {
                format!("{total} ({installed} installed, {installing} installing, {failed} failed)")
            }
            (_, false) => format!("{total} ({})", counts.join(", ")),
        }
    }
}

#[derive(Serialize)]
struct FindingCounts {
    errors: usize,
    warnings: usize,
}

pub async fn run(context: &Context) -> Result<(), CliError> {
    let findings = if_allowed(findings(context).await)?;
    let next = match &findings {
        Some(FindingCounts { errors: 1.., .. }) => Some("muster doctor".to_owned()),
        _ => next_command(context).await?,
    };
    let status = SiteStatus {
        cluster: if_allowed(cluster(context).await)?,
        subnets: if_allowed(subnets(context).await)?,
        media: if_allowed(media(context).await)?
            .map(|media| media.into_iter().map(|medium| medium.name).collect()),
        machines: if_allowed(machines(context).await)?,
        findings,
        next,
    };
    if context.printer.for_programs() {
        context
            .printer
            .object(&muster_types::values::to_json(&status))?;
    } else {
        context.printer.text(&status.for_people())?;
    }
    match status.cluster {
        Some(ClusterStatus { quorum: false, .. }) => Err(CliError::NoQuorum),
        _ => Ok(()),
    }
}

async fn cluster(context: &Context) -> Result<ClusterStatus, CliError> {
    let ClusterAnswer {
        quorum,
        nodes,
        console_url,
        ..
    } = context.client.ask(ApiCall::to(&GET_CLUSTER, &[])).await?;
    let healthy = nodes
        .iter()
        .filter(|node| node.status.live && node.status.health_reason.is_none());
    Ok(ClusterStatus {
        quorum,
        nodes: nodes.len(),
        healthy: healthy.count(),
        console: console_url,
    })
}

async fn subnets(context: &Context) -> Result<Vec<SubnetStatus>, CliError> {
    let subnets: Vec<Subnet> = stored::all(context, list_of(ObjectKind::Subnet)).await?;
    let status = |subnet: Subnet| SubnetStatus {
        cidr: subnet.cidr.to_string(),
        mode: shown("mode", &subnet.mode),
        name: subnet.name,
    };
    let status6 = |subnet: Subnet6| SubnetStatus {
        cidr: subnet.cidr.to_string(),
        mode: shown("mode", &subnet.mode),
        name: subnet.name,
    };
    let subnets6 = subnets6(context).await?.into_iter().map(status6);
    Ok(subnets.into_iter().map(status).chain(subnets6).collect())
}

/// The IPv6 subnets that the user may read.
pub async fn subnets6(context: &Context) -> Result<Vec<Subnet6>, CliError> {
    let subnets = stored::all(context, list_of(ObjectKind::Subnet6)).await;
    Ok(if_allowed(subnets)?.unwrap_or_default())
}

async fn media(context: &Context) -> Result<Vec<Medium>, CliError> {
    stored::all(context, list_of(ObjectKind::Medium)).await
}

async fn count(
    context: &Context,
    resource: &str,
    condition: Option<&str>,
) -> Result<u64, CliError> {
    let call = search(resource, condition)
        .query("count", "true")
        .query("limit", "1");
    Ok(context.client.ask(call).await?.count.unwrap_or_default() as u64)
}

async fn machines(context: &Context) -> Result<MachineCounts, CliError> {
    let call = search("machines", None).query("fields", STATUS);
    let machines = pages(context, call, None).await?;
    let mut by_status = BTreeMap::new();
    for status in machines
        .iter()
        .filter_map(|machine| machine[STATUS].as_str())
    {
        *by_status.entry(status.to_owned()).or_default() += 1;
    }
    Ok(MachineCounts {
        by_status,
        total: count(context, "machines", None).await?,
        installed: count(context, "machines", Some("phase = installed")).await?,
        installing: count(context, "machines", Some("phase in (armed, open)")).await?,
        failed: count(context, "machines", Some("phase = failed")).await?,
    })
}

async fn findings(context: &Context) -> Result<FindingCounts, CliError> {
    let call = ApiCall::to(&DIAGNOSE, &[]).with(&Probe {
        probe: false,
        quick: true,
    });
    let findings = context.client.ask(call).await?.findings;
    let count = |severity: Severity| {
        findings
            .iter()
            .filter(|finding| finding.severity == severity)
            .count()
    };
    Ok(FindingCounts {
        errors: count(Severity::Error),
        warnings: count(Severity::Warning),
    })
}

/// The next command on the way to a site's first install. None once an install was requested.
pub async fn next_command(context: &Context) -> Result<Option<String>, CliError> {
    Ok(if_allowed(first_missing_step(context).await)?.flatten())
}

async fn first_missing_step(context: &Context) -> Result<Option<String>, CliError> {
    if count(context, "machines", Some("phase")).await? > 0 {
        return Ok(None);
    }
    if count(context, "subnets", None).await? == 0 && subnets6(context).await?.is_empty() {
        return Ok(Some("muster init".to_owned()));
    }
    if site_keys(context).await?.is_empty() {
        return Ok(Some(format!(
            "muster params set {} -f KEY.pub",
            ssh_keys::PARAM
        )));
    }
    let installers = search("bootenvs", Some("installs and available"));
    let installers: Vec<Bootenv> = stored::all(context, installers).await?;
    Ok(Some(match installers.first() {
        None => "muster media add image --root".to_owned(),
        Some(bootenv) if count(context, "machines", None).await? == 0 => {
            format!(
                "muster machines install NAME --mac MAC --bootenv {}",
                bootenv.name
            )
        }
        Some(bootenv) => format!("muster machines install NAME --bootenv {}", bootenv.name),
    }))
}

/// The SSH keys that the site gives to all machines.
pub async fn site_keys(context: &Context) -> Result<Vec<String>, CliError> {
    let global = stored::find(context, &["profiles", GLOBAL])
        .await?
        .unwrap_or_default();
    Ok(ssh_keys::keys_or_lines(&global["params"][ssh_keys::PARAM]))
}

impl SiteStatus {
    fn for_people(&self) -> String {
        let cluster = self.cluster.as_ref();
        let nodes = cluster.map(
            |ClusterStatus {
                 quorum,
                 nodes,
                 healthy,
                 ..
             }| {
                let quorum = if *quorum { "" } else { ", NO QUORUM" };
                format!("{healthy} of {nodes} healthy{quorum}")
            },
        );
        let subnets = self.subnets.as_ref().map(|subnets| {
            let texts = subnets
                .iter()
                .map(|SubnetStatus { name, cidr, mode }| format!("{name} ({cidr}, {mode})"));
            listed(&texts.collect::<Vec<_>>())
        });
        let machines = self.machines.as_ref().map(MachineCounts::for_people);
        let findings = self.findings.as_ref().map(|counts| match counts {
            FindingCounts {
                errors: 0,
                warnings: 0,
            } => "none".to_owned(),
            FindingCounts { errors, warnings } => {
                format!("errors: {errors}, warnings: {warnings}; see `muster doctor`")
            }
        });
        let lines = [
            ("Nodes:", nodes),
            (
                "Console:",
                cluster.and_then(|cluster| cluster.console.clone()),
            ),
            ("Subnets:", subnets),
            ("Media:", self.media.as_deref().map(listed)),
            ("Machines:", machines),
            ("Problems:", findings),
            ("Next:", self.next.clone()),
        ];
        aligned(
            lines
                .into_iter()
                .filter_map(|(title, text)| Some(vec![title.to_owned(), text?]))
                .collect(),
        )
    }
}

fn listed(names: &[String]) -> String {
    if names.is_empty() {
        "none".to_owned()
    } else {
        confirm::some_of(names)
    }
}
