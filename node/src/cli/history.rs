//! `muster history`, `muster revert` and `muster undelete`.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::Args;
use muster_client::{Call, Payload};
use muster_storage::model::ObjectKind;
use muster_types::nearest::advice;
use reqwest::Method;
use serde_json::{Value, json};

use super::output::{cell, plain};
use super::resource::{Mode, diff, forced, items, matching, tell, tell_of_trial};
use super::{Context, Error, confirm, files};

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
    fn call(&self, method: Method, verb: &str) -> Call {
        Call::new(method, &[verb, self.kind.plural(), &self.key]).newer()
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
    common: UndeleteOptions,
}

/// What `undelete` takes, and `revert` too.
#[derive(Debug, Args)]
pub struct UndeleteOptions {
    #[command(flatten)]
    object: Named,
    /// Read the secret of a webhook or the private key of a certificate from this file; `-` for
    /// standard input.
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// Even if templates no longer render for some machines.
    #[arg(long)]
    force: bool,
    /// Do not ask on a terminal.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    mode: Mode,
}

/// Prints the versions of an object, oldest first.
pub async fn list(context: &Context, options: HistoryOptions) -> Result<(), Error> {
    let mut versions = newest_versions(context, &options).await?;
    versions.reverse();
    if context.printer.for_programs() {
        return context.printer.list(versions, &[]);
    }
    for version in &mut versions {
        if let Some(login) = version.pointer("/origin/login") {
            version["actor"] = format!("{} ({})", plain(&version["actor"]), plain(login)).into();
        }
    }
    match options.diff {
        true => context
            .printer
            .text(&versions.iter().map(difference).collect::<String>()),
        false => context
            .printer
            .list(versions, &["revision", "at", "actor", "action", "fields"]),
    }
}

async fn newest_versions(context: &Context, options: &HistoryOptions) -> Result<Vec<Value>, Error> {
    let mut first = options.object.call(Method::GET, "history");
    if let Some(limit) = options.limit {
        first = first.query("limit", limit.to_string());
    }
    let limit = options.limit.map_or(usize::MAX, NonZeroUsize::get);
    let (mut versions, mut next) = (Vec::new(), Some(first.clone()));
    while let Some(call) = next.take_if(|_| versions.len() < limit) {
        let page = context.client.json(call).await?;
        for lost in page["lost"].as_array().into_iter().flatten() {
            eprintln!("muster: versions may be missing: {}", plain(lost));
        }
        next = page["next"]
            .as_str()
            .map(|after| first.clone().query("after", after));
        versions.extend(items(page));
    }
    versions.truncate(limit);
    Ok(versions)
}

fn difference(version: &Value) -> String {
    let mut change = version.clone();
    let side = if version["action"] == "deleted" {
        "before"
    } else {
        "after"
    };
    change[side] = change["object"].take();
    change["result"] = change["action"].take();
    let [revision, at, actor] = ["revision", "at", "actor"].map(|name| cell(version, name));
    let written = match version["actor"].is_null() {
        true => "from before the record".to_owned(),
        false => format!("at {at} by {actor}"),
    };
    format!("Revision {revision}, {written}\n{}\n", diff::lines(&change))
}

/// Writes an earlier version again.
pub async fn revert(context: &Context, options: RevertOptions) -> Result<(), Error> {
    let RevertOptions {
        to,
        mut if_match,
        common,
    } = options;
    if common.asks() && if_match.is_none() {
        // What others write while the question is open must not be undone unseen.
        let newest = common
            .object
            .call(Method::GET, "history")
            .query("limit", "1");
        let page = context.client.json(newest).await?;
        if_match = page.pointer("/items/0/revision").and_then(Value::as_u64);
    }
    let call = matching(common.object.call(Method::POST, "revert"), if_match);
    let done = format!("is reverted to revision {to}");
    common.write(context, call, json!({"to": to}), &done).await
}

/// Creates a deleted object again.
pub async fn undelete(context: &Context, options: UndeleteOptions) -> Result<(), Error> {
    let call = options.object.call(Method::POST, "undelete");
    options
        .write(context, call, json!({}), "exists again")
        .await
}

impl UndeleteOptions {
    fn asks(&self) -> bool {
        !self.yes && !self.mode.dry_run && confirm::can_ask()
    }

    async fn write(
        &self,
        context: &Context,
        call: Call,
        mut body: Value,
        done: &str,
    ) -> Result<(), Error> {
        if let Some(file) = &self.secret_file {
            body["secret"] = files::secret(file)?.into();
        }
        let call = forced(call.payload(Payload::Json(body)), self.force);
        if self.asks() {
            let preview = context.client.json(call.clone().dry_run()).await?;
            let changes = preview["items"].as_array().into_iter().flatten();
            let lines: String = changes.map(diff::lines).collect();
            if !lines.is_empty() {
                eprint!("{lines}");
                tell(&preview);
                tell_of_trial(&preview);
                confirm::require("Continue?")?;
            }
        }
        let Named { kind, key } = &self.object;
        self.mode
            .write_briefly(context, call, &format!("{kind} {key} {done}"))
            .await
    }
}
