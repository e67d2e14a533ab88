//! `muster history`, `muster revert` and `muster undelete`.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::Args;
use muster_client::ApiCall;
use muster_model::ObjectKind;
use muster_types::audit::{
    GET_HISTORY, ObjectVersion, REVERT, Revert, UNDELETE, Undelete, VersionAction,
};
use muster_types::endpoint::Endpoint;
use muster_types::nearest::advice;
use muster_types::objects::Item;
use muster_types::writes::{Difference, Sides};
use serde_json::Value;

use super::output::{shown, table};
use super::resource::diff;
use super::{CliError, Context, files};
use crate::requests::{forced, items, matching, read, tell_of_trial};
use crate::resource::consent::{Consent, Review};

/// An object that exists or was deleted.
#[derive(Debug, Args)]
struct Named {
    /// Its kind, for example `machine` or `profile`.
    #[arg(value_parser = kind)]
    kind: ObjectKind,
    /// Its key. For a machine also a MAC or its UUID.
    key: String,
}

impl Named {
    fn call<A, B, Q>(&self, endpoint: &Endpoint<A, B, Q>) -> ApiCall<A, B, Q> {
        ApiCall::to(endpoint, &[self.kind.plural(), &self.key])
    }
}

fn kind(text: &str) -> Result<ObjectKind, String> {
    text.to_lowercase().parse().map_err(|_| match text {
        "lease" | "leases" => {
            "leases have no versions; run `muster leases at TIME ADDRESS`".to_owned()
        }
        "node" | "nodes" => {
            "nodes have no versions; run `muster audit list --kind node`".to_owned()
        }
        _ => advice(text, &ObjectKind::ALL.map(ObjectKind::singular)),
    })
}

/// What `history` takes.
#[derive(Debug, Args)]
pub struct HistoryOptions {
    #[command(flatten)]
    object: Named,
    /// Show the lines that each version changed.
    #[arg(long)]
    diff: bool,
    /// Show only this many of the newest versions.
    #[arg(long, value_name = "COUNT")]
    limit: Option<NonZeroUsize>,
}

/// What `revert` takes.
#[derive(Debug, Args)]
pub struct RevertOptions {
    /// The revision of the version, as `muster history` shows it.
    #[arg(long, value_name = "REVISION")]
    to: u64,
    /// Only if the revision of the object is still this one.
    #[arg(long, value_name = "REVISION")]
    if_match: Option<u64>,
    #[command(flatten)]
    common: RestoreOptions,
}

/// What `undelete` takes.
#[derive(Debug, Args)]
pub struct UndeleteOptions {
    #[command(flatten)]
    common: RestoreOptions,
    /// Also bring back the BMC password and the secure params of a machine, which are kept for 30 days by default. If it
    /// exists again, it gets those that it lacks, and with --force all of them.
    #[arg(long)]
    with_secrets: bool,
}

/// What `undelete` and `revert` both take.
#[derive(Debug, Args)]
struct RestoreOptions {
    #[command(flatten)]
    object: Named,
    /// Read the secret of a webhook or a zone, or the private key of a certificate from this file; `-` for
    /// standard input.
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// Even if templates no longer render for some machines.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    consent: Consent,
}

/// Prints the versions of an object, oldest first.
pub async fn list(context: &Context, options: HistoryOptions) -> Result<(), CliError> {
    let mut versions = newest_versions(context, &options).await?;
    versions.reverse();
    if context.printer.for_programs() {
        return context.printer.list(versions, &[]);
    }
    crate::actors::name_machines(context, &mut versions).await;
    let mut versions: Vec<ObjectVersion> = read(&versions.into())?;
    for version in &mut versions {
        let login = version
            .origin
            .as_ref()
            .and_then(|it| it.arrival.login.as_ref());
        if let Some((actor, login)) = version.actor.as_mut().zip(login) {
            *actor += &format!(" ({login})");
        }
    }
    context.printer.text(&match options.diff {
        true => versions.into_iter().map(difference).collect(),
        false => table(&versions, &["revision", "at", "actor", "action", "fields"]),
    })
}

async fn newest_versions(
    context: &Context,
    options: &HistoryOptions,
) -> Result<Vec<Value>, CliError> {
    let mut first = options.object.call(&GET_HISTORY);
    if let Some(limit) = options.limit {
        first = first.query("limit", limit.to_string());
    }
    let limit = options.limit.map_or(usize::MAX, NonZeroUsize::get);
    let (mut versions, mut next) = (Vec::new(), Some(first.clone()));
    while let Some(call) = next.take_if(|_| versions.len() < limit) {
        let (page, json) = context.client.ask_with_json(call).await?;
        for lost in page.lost {
            eprintln!("muster: versions may be missing: {lost}");
        }
        next = page.next.map(|after| first.clone().query("after", after));
        versions.extend(items(json));
    }
    versions.truncate(limit);
    Ok(versions)
}

fn difference(version: ObjectVersion) -> String {
    let written = match &version.actor {
        None => "from before the audit log".to_owned(),
        Some(actor) => format!(
            "at {} by {}",
            shown("at", &version.at),
            shown("actor", actor)
        ),
    };
    let (before, after) = match version.action {
        VersionAction::Deleted => (Some(version.object), None),
        _ => (version.before, Some(version.object)),
    };
    let change = Difference {
        kind: version.kind,
        key: version.key,
        result: version.action.as_str().into(),
        fields: version.fields,
        sides: Some(Sides { before, after }),
    };
    format!(
        "Revision {}, {written}\n{}\n",
        version.revision,
        diff::lines(&change)
    )
}

/// Writes an earlier version again.
pub async fn revert(context: &Context, options: RevertOptions) -> Result<(), CliError> {
    let RevertOptions {
        to,
        mut if_match,
        common,
    } = options;
    if common.consent.asks() && if_match.is_none() {
        // What others write while the question is open must not be undone unseen.
        let newest = common.object.call(&GET_HISTORY).query("limit", "1");
        let page = context.client.ask(newest).await?;
        if_match = page.items.first().map(|version| version.revision);
    }
    let secret = common.secret()?;
    let call = common.object.call(&REVERT).body(&Revert { to, secret });
    let done = format!("is reverted to revision {to}");
    common.write(context, matching(call, if_match), &done).await
}

/// Creates a deleted object again.
pub async fn undelete(context: &Context, options: UndeleteOptions) -> Result<(), CliError> {
    let UndeleteOptions {
        common,
        with_secrets,
    } = options;
    let secret = common.secret()?;
    let call = common.object.call(&UNDELETE).body(&Undelete {
        secret,
        with_secrets,
    });
    common.write(context, call, "exists again").await
}

impl RestoreOptions {
    fn secret(&self) -> Result<Option<String>, CliError> {
        self.secret_file.as_deref().map(files::secret).transpose()
    }

    async fn write<B: Clone>(
        &self,
        context: &Context,
        call: ApiCall<Item, B>,
        done: &str,
    ) -> Result<(), CliError> {
        let call = forced(call, self.force);
        self.consent
            .review(context, call.clone().rehearsed(), |preview| {
                tell_of_trial(&preview.told);
                let lines: String = preview.items.iter().map(diff::lines).collect();
                if lines.is_empty() {
                    return Review::default();
                }
                Review {
                    warnings: preview.told.warnings.clone().unwrap_or_default(),
                    ..Review::of(format!("this will change:\n{}", lines.trim_end()))
                }
            })
            .await?;
        let Named { kind, key } = &self.object;
        self.consent
            .mode
            .write_briefly(context, call, &format!("{kind} {key} {done}"))
            .await
    }
}
