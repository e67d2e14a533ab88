//! `muster apply` and `muster diff`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use muster_client::{Call, Error as ClientError, Payload};
use muster_storage::Command;
use muster_storage::model::SetName;
use muster_types::limits::DELETIONS_DEFAULT;
use reqwest::Method;
use serde_json::Value;

use super::super::files::{self, FileArgument, Written};
use super::super::output::plain;
use super::super::{Context, Error, confirm};
use super::requests::{forced, items, show, singular, tell, tell_of_trial};
use super::write::Mode;
use super::{applied, diff, secrets};

/// How long a node may take to plan and write the largest apply with deletions.
const PRUNE_WAIT: Duration = Duration::from_secs(60);

/// What `apply` and `diff` take.
#[derive(Debug, Args)]
pub struct SiteOptions {
    #[command(flatten)]
    file: FileArgument,
    /// The name under which the cluster remembers these files. Give each repository or team its own set [default:
    /// default].
    #[arg(long, value_name = "NAME", value_parser = SetName::new)]
    set: Option<SetName>,
    /// Delete the objects that the set had and the files no longer have. Machines that are in use stay.
    #[arg(long)]
    prune: bool,
    /// Take the secrets and files that an export leaves out from this file.
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
}

/// What `apply` takes.
#[derive(Debug, Args)]
pub struct ApplyOptions {
    #[command(flatten)]
    site: SiteOptions,
    #[command(flatten)]
    mode: Mode,
    /// Prune without asking, even more than ten objects.
    #[arg(short, long)]
    yes: bool,
}

/// `muster apply`: writes all objects or none, and prints the results or the errors.
pub async fn apply_bundle(context: &Context, options: &ApplyOptions) -> Result<(), Error> {
    let (items, missing) = options.read_and_send(context).await?;
    let deletions = items
        .iter()
        .filter(|item| item["result"] == "deleted")
        .count();
    applied::print(context.printer, items)?;
    if deletions > DELETIONS_DEFAULT && !options.yes {
        eprintln!("muster: to delete these {deletions} objects, the apply will need --yes");
    }
    options.mode.remind();
    match missing.is_empty() {
        true => Ok(()),
        false => Err(Error::PartlyDone(files::lines(&missing))),
    }
}

/// `muster diff`: prints the changes. Returns whether there are any.
pub async fn compare(context: &Context, site: SiteOptions) -> Result<bool, Error> {
    let options = ApplyOptions {
        site,
        mode: Mode { dry_run: true },
        yes: false,
    };
    let (mut items, missing) = options.read_and_send(context).await?;
    let kept = items.iter().filter(|item| item["result"] == "kept");
    let kept = kept.map(|item| format!("{} would be kept: {}", name(item), plain(&item["reason"])));
    for note in kept.chain(missing.iter().cloned()) {
        eprintln!("muster: {note}");
    }
    items.retain(|item| item["result"] != "unchanged" && item["result"] != "kept");
    let differs = !items.is_empty() || !missing.is_empty();
    diff::print(context.printer, items).map(|()| differs)
}

/// `muster RESOURCE apply`: as `muster apply` for objects of one kind, but prints the objects.
pub async fn apply_kind(
    context: &Context,
    resource: &str,
    file: FileArgument,
    mode: Mode,
) -> Result<(), Error> {
    let mut written = files::objects(&file.file, resource.parse().ok())?;
    for fields in written.objects.iter_mut().filter_map(Value::as_object_mut) {
        if fields
            .entry("kind")
            .or_insert_with(|| singular(resource).into())
            != singular(resource)
        {
            return Err(Error::Usage(format!(
                "this command writes only {resource}; use `muster apply` for other kinds"
            )));
        }
    }
    let site = SiteOptions {
        file,
        set: None,
        prune: false,
        secrets: None,
    };
    let results = ApplyOptions {
        site,
        mode,
        yes: false,
    }
    .send(context, &written)
    .await?;
    if mode.dry_run {
        return applied::print(context.printer, results).map(|()| mode.remind());
    }
    let mut now = Vec::new();
    for item in results {
        let call = Call::new(
            Method::GET,
            &[resource, item["key"].as_str().unwrap_or_default()],
        );
        now.push(context.client.json(call).await?);
    }
    show(context, resource, now)
}

fn name(item: &Value) -> String {
    format!("{} {}", plain(&item["kind"]), plain(&item["key"]))
}

impl ApplyOptions {
    /// The result for each object, and a line for each file that the cluster lacks.
    async fn read_and_send(&self, context: &Context) -> Result<(Vec<Value>, Vec<String>), Error> {
        let site = &self.site.file.file;
        if self.site.prune {
            files::check_complete(site)?;
        }
        let secrets = self
            .site
            .secrets
            .as_ref()
            .and_then(|it| it.canonicalize().ok());
        if secrets
            .zip(site.canonicalize().ok())
            .is_some_and(|(file, dir)| file.parent() == Some(&dir) && files::is_ours(&file))
        {
            return Err(Error::Usage(
                "the file of --secrets is among the site files; move it out of their directory"
                    .to_owned(),
            ));
        }
        let mut written = files::objects(site, None)?;
        let sources = match &self.site.secrets {
            Some(path) => secrets::fill_in(&mut written, path)?,
            None => secrets::Sources::new(),
        };
        let lacking = secrets::supply_files(context, &mut written, &sources, self.mode).await?;
        if self.site.prune && !lacking.missing.is_empty() {
            // The cluster may have the only copy, under a path that would be pruned.
            return Err(Error::Failed(
                files::lines(&lacking.missing)
                    + "\nmuster: nothing is applied or pruned while files are missing",
            ));
        }
        match self.send(context, &written).await {
            Ok(items) => Ok(([lacking.uploads, items].concat(), lacking.missing)),
            Err(error) => Err(secrets::with_advice(error, &lacking.missing)),
        }
    }

    async fn send(&self, context: &Context, written: &Written) -> Result<Vec<Value>, Error> {
        let mut allowed = match (self.yes, confirm::can_ask()) {
            (true, _) => Command::MANY_MAX,
            (false, true) => 0,
            (false, false) => DELETIONS_DEFAULT,
        };
        let answer = loop {
            let objects = Payload::Json(Value::Array(written.objects.clone()));
            match context
                .client
                .json(self.call(allowed).payload(objects))
                .await
            {
                Err(ClientError::Problem { code, body, .. }) if code == "too_many_deletions" => {
                    allowed = confirm_deletions(&body)?;
                }
                answer => break answer.map_err(|error| written.explain(None, error))?,
            }
        };
        tell_of_trial(&answer);
        if !self.mode.dry_run {
            applied::tell_of_others(&answer);
        }
        tell(&answer);
        Ok(items(answer))
    }

    fn call(&self, deletions: usize) -> Call {
        let set = self.site.set.clone().unwrap_or_default();
        let of_set = Call::new(Method::POST, &["sets", &set.to_string(), "apply"]).newer();
        let call = match (self.site.prune, set.is_default()) {
            (true, _) => of_set
                .query("prune", "true")
                .query("max_deletions", deletions.to_string())
                .patience(PRUNE_WAIT),
            (false, false) => of_set,
            (false, true) => Call::new(Method::POST, &["apply"]),
        };
        self.mode.of(forced(call, self.site.file.force))
    }
}

/// Asks about the deletions that a node has refused. Returns how many are allowed now.
fn confirm_deletions(problem: &Value) -> Result<usize, Error> {
    let names: Vec<String> = problem["deletions"]
        .as_array()
        .into_iter()
        .flatten()
        .map(name)
        .collect();
    let (count, some) = (names.len(), confirm::some_of(&names));
    if count > DELETIONS_DEFAULT {
        return Err(Error::Usage(format!(
            "this would delete {count} objects: {some}. Nothing was done; add --yes to delete more than {DELETIONS_DEFAULT}"
        )));
    }
    confirm::require(&format!("This will delete {some}. Continue?")).map(|()| count)
}
