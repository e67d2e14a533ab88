//! Notices an installer that is older than its mirror: it would find no modules for its kernel there.

use std::time::Duration;

use clap::Args;
use futures::future::join_all;
use muster_client::{ApiCall, ClientError};
use muster_input::outdated_advice;
use muster_model::Medium;
use muster_types::objects::{GET_OBJECT, PATCH_OBJECT, PatchBody};
use serde_json::json;
use tokio::time::timeout;

use super::apt::Release;
use super::cache::Cache;
use super::mirror::{FetchError, Mirror};
use super::rules::{Apt, Fetch};
use super::{call, host, site};
use crate::resource::Mode;
use crate::{CliError, Context};

/// How long `media check` waits for a mirror, and how long the order of an install does.
const CHECK_WAIT: Duration = Duration::from_secs(60);
const ORDER_WAIT: Duration = Duration::from_secs(5);

/// What `check` takes.
#[derive(Debug, Args)]
pub struct CheckOptions {
    /// Check only this installer image.
    #[arg(value_name = "NAME")]
    key: Option<String>,
    /// Reach the mirrors through this proxy, or `DIRECT` [default: that of apt or the environment].
    #[arg(long, value_name = "URL")]
    proxy: Option<String>,
    #[command(flatten)]
    mode: Mode,
}

/// Whether a medium fits its mirror.
pub enum Fit {
    Current,
    /// It needs no particular build on a mirror.
    Independent,
    Outdated(String),
    Unknown(String),
}

pub async fn run(context: &Context, options: &CheckOptions) -> Result<(), CliError> {
    let media = match &options.key {
        Some(name) => vec![site::medium(context, name).await?],
        None => site::media(context).await?,
    };
    let fits = fits(context, &media, options.proxy.as_deref(), CHECK_WAIT).await?;
    let (mut rows, mut problems) = (Vec::new(), Vec::new());
    for (medium, fit) in media.iter().zip(fits) {
        if !options.mode.dry_run {
            fit.record(context, medium).await?;
        }
        rows.push(
            json!({"name": medium.name, "result": fit.word(), "problem": fit.problem(medium)}),
        );
        problems.extend(fit.problem(medium));
    }
    context.printer.list(rows, &["name", "result"])?;
    options.mode.remind();
    match problems.is_empty() {
        true => Ok(()),
        false => Err(CliError::Failed(problems.join("\nmuster: "))),
    }
}

/// Marks the outdated media of a bootenv, so that the node refuses the order that follows. A mirror that does not
/// answer stops nothing: machines may reach it although this host does not.
pub async fn before_install(context: &Context, bootenv: &str, mode: Mode) -> Result<(), CliError> {
    // The order itself says what is wrong with the bootenv or the cluster.
    let asked = ApiCall::to(&GET_OBJECT, &["bootenvs", bootenv]).once();
    let bootenv = context.client.json(asked).await.unwrap_or_default();
    let Some(os) = bootenv["system"].as_str() else {
        return Ok(());
    };
    match mark_outdated(context, os, mode).await {
        // The user may not read the media or their mirrors. The node still knows what the last check has found.
        Err(CliError::Api(ClientError::Problem { status: 403, .. })) => Ok(()),
        done => done,
    }
}

async fn mark_outdated(context: &Context, os: &str, mode: Mode) -> Result<(), CliError> {
    let mut media = site::media(context).await?;
    media.retain(|it| it.os.as_deref() == Some(os));
    for (medium, fit) in media
        .iter()
        .zip(fits(context, &media, None, ORDER_WAIT).await?)
    {
        match fit {
            Fit::Unknown(_) => eprintln!(
                "muster: medium `{0}` could not be compared with its mirror; `muster media check {0}` says why",
                medium.name
            ),
            _ if mode.dry_run => fit
                .problem(medium)
                .iter()
                .for_each(|it| eprintln!("muster: {it}")),
            _ => fit.record(context, medium).await?,
        }
    }
    Ok(())
}

/// Compares each medium with the mirror that the site's machines use.
async fn fits(
    context: &Context,
    media: &[Medium],
    proxy: Option<&str>,
    wait: Duration,
) -> Result<Vec<Fit>, CliError> {
    let oses = super::oses(context).await?;
    let mirrors = site::mirrors(context, &oses).await?;
    let fit = async |medium: &Medium| {
        let os = medium.os.as_ref()?;
        let Fetch::Apt(apt) = oses.rules_on(os, medium.arch).ok()?.fetch? else {
            return None;
        };
        let mirror = match host::reach(&apt, mirrors.get(os).or(medium.mirror.as_ref())?, proxy) {
            Ok(mirror) => mirror,
            Err(error) => return Some(Fit::Unknown(error.to_string())),
        };
        let fit = timeout(wait, against(&mirror, &apt, medium)).await;
        Some(fit.unwrap_or_else(|_| {
            Fit::Unknown(format!("{} does not answer in time", mirror.address))
        }))
    };
    let fits = join_all(media.iter().map(fit)).await;
    Ok(fits
        .into_iter()
        .map(|it| it.unwrap_or(Fit::Independent))
        .collect())
}

/// Looks whether a mirror has the package that the installer will ask for.
pub async fn against(mirror: &Mirror, apt: &Apt, medium: &Medium) -> Fit {
    let needs = apt.needs.as_ref();
    let Some((needs, fact)) = needs.and_then(|it| Some((it, medium.facts.get(&it.fact)?))) else {
        return Fit::Independent;
    };
    let name = needs.name.replace('*', fact);
    let found: Result<_, FetchError> = async {
        let release = Release::unchecked(mirror, &apt.suite).await?;
        release.package(&Cache::open()?, &needs.index, &name).await
    }
    .await;
    match found {
        Ok(Some(_)) => Fit::Current,
        Ok(None) => Fit::Outdated(format!(
            "{} has no package {name}, which the installer needs",
            mirror.address
        )),
        Err(error) => Fit::Unknown(error.to_string()),
    }
}

impl Fit {
    fn word(&self) -> &'static str {
        match self {
            Self::Current => "current",
            Self::Independent => "independent",
            Self::Outdated(_) => "outdated",
            Self::Unknown(_) => "unknown",
        }
    }

    fn problem(&self, medium: &Medium) -> Option<String> {
        let name = &medium.name;
        match self {
            Self::Current | Self::Independent => None,
            Self::Outdated(why) => {
                Some(format!("medium `{name}` {}", outdated_advice(medium, why)))
            }
            Self::Unknown(why) => Some(format!("cannot check medium `{name}`: {why}")),
        }
    }

    /// Writes the result to the medium, unless somebody has replaced its files meanwhile.
    async fn record(&self, context: &Context, medium: &Medium) -> Result<(), CliError> {
        let outdated = match self {
            Self::Current => None,
            Self::Outdated(why) => Some(why),
            Self::Independent | Self::Unknown(_) => return Ok(()),
        };
        if outdated != medium.outdated.as_ref()
            && site::medium(context, &medium.name).await? == *medium
        {
            let patch = PatchBody(json!({"outdated": outdated}));
            match context
                .client
                .json(call(&PATCH_OBJECT, &medium.name).body(&patch))
                .await
            {
                Err(ClientError::Problem { status: 403, .. }) => eprintln!(
                    "muster: medium `{0}` is {1}, but you may not mark it so; ask an administrator to run `muster media check {0}`",
                    medium.name,
                    self.word()
                ),
                answer => drop(answer?),
            }
        }
        Ok(())
    }
}
