//! `muster apply` and `muster diff`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use muster_client::{ApiCall, ClientError, Payload};
use muster_model::SetName;
use muster_types::apply::{APPLY, APPLY_SET, Applied, AppliedObject, Became, Bundle, Pruning};
use muster_types::headers::{EXPORT_HEADER, FILES_HEADER, Files, ORIGINS_HEADER};
use muster_types::limits::{BUNDLE_OBJECTS_MAX, DELETIONS_DEFAULT};
use muster_types::objects::GET_OBJECT;
use muster_types::values::to_json_text;
use muster_types::writes::{ObjectKey, ProblemBody};
use serde_json::Value;

use super::impact::{self, Said};
use super::write::Mode;
use super::{applied, diff, export, secrets};
use crate::files::{self, FileArgument, ObjectsInFiles};
use crate::requests::{Sent, forced, items, read, show, singular, tell_of_trial};
use crate::resource::consent::Consent;
use crate::{CliError, Context, confirm};

/// How long a node may take for an apply that may write or delete more than a few objects.
const LARGE_WAIT: Duration = Duration::from_secs(30 * 60);
const FEW_OBJECTS: usize = 2000;

/// More objects than any cluster has.
const DELETIONS_ANY: usize = 1_000_000_000;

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
    /// Leave out the machines whose change is refused because they are in use, and what depends on it. An apply then exits with 8.
    #[arg(long)]
    skip_protected: bool,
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
    /// Do not ask on a terminal, and prune even more than ten objects.
    #[arg(short, long)]
    yes: bool,
    /// Whether this is the dry run of `diff`, which also shows what is refused for machines in use.
    #[arg(skip)]
    is_diff: bool,
}

/// `muster apply`: writes the objects, and prints the results or the errors.
pub async fn apply_bundle(context: &Context, options: &ApplyOptions) -> Result<(), CliError> {
    let (items, missing) = options.read_and_send(context).await?;
    let deletions = items
        .iter()
        .filter(|item| item.result == Became::Deleted)
        .count();
    let verdict = applied::check_none_skipped(&items);
    applied::print(context.printer, items)?;
    if deletions > DELETIONS_DEFAULT && !options.yes {
        eprintln!("muster: to delete these {deletions} objects, the apply will need --yes");
    }
    options.mode.remind();
    match missing.is_empty() {
        true => verdict,
        false => Err(CliError::PartlyDone(files::lines(&missing))),
    }
}

/// `muster diff`: prints the changes. Returns whether there are any.
pub async fn compare(
    context: &Context,
    site: SiteOptions,
    hide_secrets: bool,
) -> Result<bool, CliError> {
    let options = ApplyOptions {
        site,
        mode: Mode { dry_run: true },
        yes: false,
        is_diff: true,
    };
    let (mut items, missing) = options.read_and_send(context).await?;
    let kept = items.iter().filter(|item| item.result == Became::Kept);
    let kept = kept.map(|item| {
        let reason = item.reason.as_deref().unwrap_or("-");
        format!("{} {} would be kept: {reason}", item.kind, item.key)
    });
    for note in kept.chain(missing.iter().cloned()) {
        eprintln!("muster: {note}");
    }
    items.retain(|item| item.result != Became::Unchanged && item.result != Became::Kept);
    let differs = !items.is_empty() || !missing.is_empty();
    let mut changes = Sent::json_of(items);
    if hide_secrets {
        changes.iter_mut().for_each(diff::hide_secrets);
    }
    diff::print(context.printer, changes).map(|()| differs)
}

/// `muster RESOURCE apply`: as `muster apply` for objects of one kind, but prints the objects.
pub async fn apply_kind(
    context: &Context,
    resource: &str,
    file: FileArgument,
    mode: Mode,
    yes: bool,
) -> Result<(), CliError> {
    let mut written = files::objects(context, &file.choice, resource.parse().ok()).await?;
    for fields in written.objects.iter_mut().filter_map(Value::as_object_mut) {
        if fields
            .entry("kind")
            .or_insert_with(|| singular(resource).into())
            != singular(resource)
        {
            return Err(CliError::Usage(format!(
                "this command writes only {resource}; use `muster apply` for other kinds"
            )));
        }
    }
    let options = ApplyOptions::of_default_set(file, mode, yes);
    let results = options.send(context, &written).await?;
    // Each object would take a request.
    if mode.dry_run || results.len() > muster_model::Command::MANY_MAX {
        return applied::print(context.printer, results).map(|()| mode.remind());
    }
    let mut now = Vec::new();
    for item in results {
        let call = ApiCall::to(&GET_OBJECT, &[resource, &item.key]);
        now.push(context.client.json(call).await?);
    }
    show(context, resource, now)
}

impl ApplyOptions {
    /// As for `muster apply -f FILE`.
    pub fn of_file(path: &Path, yes: bool) -> Self {
        let file = FileArgument {
            choice: files::FileChoice::of(path),
            force: false,
        };
        Self::of_default_set(file, Mode::default(), yes)
    }

    fn of_default_set(file: FileArgument, mode: Mode, yes: bool) -> Self {
        let site = SiteOptions {
            file,
            set: None,
            prune: false,
            skip_protected: false,
            secrets: None,
        };
        Self {
            site,
            mode,
            yes,
            is_diff: false,
        }
    }

    /// The result for each object, and a line for each file that the cluster lacks.
    async fn read_and_send(
        &self,
        context: &Context,
    ) -> Result<(Vec<Sent<AppliedObject>>, Vec<String>), CliError> {
        let choice = &self.site.file.choice;
        let listing = choice.list(None)?;
        if self.site.secrets.as_ref().is_some_and(|it| listing.has(it)) {
            return Err(CliError::Usage(
                "the file of --secrets is among the site files; move it out of their directory, or add --exclude"
                    .to_owned(),
            ));
        }
        let contents = match self.site.prune {
            true => listing.complete_contents()?,
            false => listing.contents()?,
        };
        let is_export = contents.iter().all(|(_, bytes)| export::has_mark(bytes));
        let mut written = files::objects_of(context, choice, contents, None).await?;
        written.is_export = is_export;
        let sources = match &self.site.secrets {
            Some(path) => secrets::fill_in(context, &mut written, path).await?,
            None => secrets::Sources::new(),
        };
        let lacking = secrets::supply_files(context, &mut written, &sources, self.mode).await?;
        if self.site.prune && !lacking.missing.is_empty() {
            // The cluster may have the only copy, under a path that would be pruned.
            return Err(CliError::Failed(
                files::lines(&lacking.missing)
                    + "\nmuster: nothing is applied or pruned while files are missing",
            ));
        }
        match self.send(context, &written).await {
            Ok(items) => {
                let uploads = Sent::all(lacking.uploads)?.into_iter();
                Ok((uploads.chain(items).collect(), lacking.missing))
            }
            Err(error) => Err(secrets::with_advice(error, &lacking.missing)),
        }
    }

    async fn send(
        &self,
        context: &Context,
        written: &ObjectsInFiles,
    ) -> Result<Vec<Sent<AppliedObject>>, CliError> {
        let count = written.objects.len();
        if count > BUNDLE_OBJECTS_MAX {
            return Err(CliError::Usage(format!(
                "the files have {count} objects, and one apply takes {BUNDLE_OBJECTS_MAX}; apply them as several sets"
            )));
        }
        let mut allowed = match (self.yes, confirm::can_ask()) {
            (true, _) => DELETIONS_ANY,
            (false, true) => 0,
            (false, false) => DELETIONS_DEFAULT,
        };
        let said = self.ask_first(context, written).await?;
        let (answer, json) = loop {
            match self.ask(context, allowed, written).await {
                Err(ClientError::Problem { code, body, .. }) if code == "too_many_deletions" => {
                    allowed = confirm_deletions(&read(&body)?)?;
                }
                answer => break answer.map_err(|error| written.explain(None, error))?,
            }
        };
        tell_of_trial(&answer.told);
        if !self.mode.dry_run {
            applied::tell_of_others(&answer.items);
        }
        said.tell_rest(&answer.told);
        Sent::all(items(json))
    }

    /// Sends the objects. For a diff, a refusal for machines in use is only a warning.
    async fn ask(
        &self,
        context: &Context,
        deletions: usize,
        written: &ObjectsInFiles,
    ) -> Result<(Applied, Value), ClientError> {
        let call = || self.call(deletions, written);
        match context.client.ask_with_json(call()).await {
            Err(ClientError::Problem { code, .. }) if self.is_diff && code == "protected" => {
                eprintln!(
                    "muster: warning: the cluster would refuse this apply, because machines are in use; see --skip-protected and --override-in-use"
                );
                context
                    .client
                    .ask_with_json(call().query("override_in_use", "*"))
                    .await
            }
            answer => answer,
        }
    }

    /// On a terminal, says whom the apply would hurt and what it would remove of other files, and asks. Scripts get
    /// the same warnings with the answer, and do not wait for a dry run.
    async fn ask_first(
        &self,
        context: &Context,
        written: &ObjectsInFiles,
    ) -> Result<Said, CliError> {
        let mut consent = Consent {
            yes: self.yes,
            mode: self.mode,
        };
        if !consent.asks() {
            return Ok(Said::default());
        }
        let dry_run = self.call(0, written).dry_run();
        let Some(answer) = impact::preview(context, dry_run).await? else {
            return Ok(Said::default());
        };
        // Deletions have a question of their own, which follows.
        consent.yes = answer
            .items
            .iter()
            .any(|item| item.result == Became::Deleted);
        Said::now(consent, answer.hurts)
    }

    fn call(
        &self,
        deletions: usize,
        written: &ObjectsInFiles,
    ) -> ApiCall<Applied, Bundle, Pruning> {
        let objects = written.objects.len();
        let set = self.site.set.clone().unwrap_or_default();
        let call = match self.site.prune || !set.is_default() {
            true => ApiCall::to(&APPLY_SET, &[&set.to_string()]),
            false => ApiCall::to(&APPLY, &[]).cast(),
        };
        let call = call.with(&Pruning {
            prune: self.site.prune,
            max_deletions: self.site.prune.then_some(deletions),
            skip_protected: self.site.skip_protected,
        });
        let may_be_large =
            objects > FEW_OBJECTS || self.site.prune && (self.yes || self.mode.dry_run);
        let call = if may_be_large {
            call.patience(LARGE_WAIT)
        } else {
            call
        };
        let call = if written.is_export {
            call.header(EXPORT_HEADER, "true")
        } else {
            call
        };
        let call = call
            .header(FILES_HEADER, Files::header(&written.file_names()))
            .header(ORIGINS_HEADER, Files::header(&written.origins()))
            .payload(Payload::Json(to_json_text(&written.objects)));
        self.mode.of(forced(call, self.site.file.force))
    }
}

/// Asks about the deletions that a node has refused. Returns how many are allowed now.
fn confirm_deletions(problem: &ProblemBody) -> Result<usize, CliError> {
    let name = |it: &ObjectKey| format!("{} {}", it.kind, it.key);
    let names: Vec<String> = problem.deletions.iter().map(name).collect();
    let (count, some) = (names.len(), confirm::some_of(&names));
    if count > DELETIONS_DEFAULT {
        return Err(CliError::Usage(format!(
            "this would delete {count} objects: {some}. Nothing was done; add --yes to delete more than {DELETIONS_DEFAULT}"
        )));
    }
    Consent::default().require(format!("this will delete {some}"))?;
    Ok(count)
}
