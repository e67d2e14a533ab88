//! `muster content install` and `muster content upgrade`.

use std::time::Duration;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_model::Content;
use muster_types::ProblemReason;
use muster_types::apply::{ContentOrder, ContentResult, INSTALL_CONTENT};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::clashes::{self, Choices};
use super::{Catalogs, PackSource};
use crate::duration::duration;
use crate::requests::{forced, tell, tell_of_trial};
use crate::resource::consent::Consent;
use crate::resource::{Mode, diff};
use crate::{CliError, Context, confirm};

/// How long to wait before an upgrade is tried again that running installs hold up.
const PAUSE: Duration = Duration::from_secs(2);

/// What `install` takes.
#[derive(Debug, Default, Args)]
pub struct InstallOptions {
    /// Names of the content packs [default: all of --file; for an upgrade, all that are installed].
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    source: PackSource,
    #[command(flatten)]
    choices: Choices,
    /// Go on even if templates no longer render for some machines, or values do not fit their params.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    mode: Mode,
}

/// What `upgrade` takes.
#[derive(Debug, Default, Args)]
pub struct UpgradeOptions {
    #[command(flatten)]
    install: InstallOptions,
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
    /// Allow an older version than the installed one.
    #[arg(long)]
    downgrade: bool,
    /// Wait this long for running installs that use the content pack.
    #[arg(long, value_name = "TIME", value_parser = duration)]
    wait: Option<Duration>,
}

impl InstallOptions {
    /// The command as it can be typed again.
    fn command(&self, verb: &str) -> String {
        let file = self
            .source
            .file
            .iter()
            .map(|it| format!("-f {}", it.display()));
        let words = self
            .names
            .iter()
            .cloned()
            .chain(file)
            .chain(self.choices.flags());
        words.fold(format!("muster content {verb}"), |line, word| {
            line + " " + &word
        })
    }

    fn call(&self, content: &[Content]) -> ApiCall<ContentResult, ContentOrder> {
        let content = content.to_vec();
        let call = ApiCall::to(&INSTALL_CONTENT, &[]);
        forced(call, self.force).body(&ContentOrder { content })
    }

    /// Installs what is missing of this content, and returns it.
    async fn add(
        &self,
        context: &Context,
        catalogs: &Catalogs,
        names: &[String],
    ) -> Result<Vec<Content>, CliError> {
        let missing = catalogs.to_install(names)?;
        if missing.is_empty() {
            return Ok(Vec::new());
        }
        let chosen = self.choices.names(&catalogs.installed);
        let content = clashes::settle(
            context,
            &catalogs.installed,
            &missing,
            chosen,
            &self.command("install"),
        )
        .await?;
        let answer = context.client.ask(self.mode.of(self.call(&content))).await;
        let answer =
            answer.map_err(|error| clashes::with_offer(error, &self.command("install")))?;
        tell(&answer.told);
        tell_of_trial(&answer.told);
        Ok(content)
    }
}

/// None if the pack is not installed, or if the user cannot read it.
pub async fn installed_version(context: &Context, name: &str) -> Option<String> {
    let catalogs = super::catalogs(context, &PackSource::default())
        .await
        .ok()?;
    Some(catalogs.installed.get(name)?.version.clone())
}

/// Offers to upgrade the built-in packs that the pack of this name needs in a newer version. Without a terminal it names
/// the command.
pub async fn offer_upgrade(context: &Context, name: &str) -> Result<(), CliError> {
    let Ok(catalogs) = super::catalogs(context, &PackSource::default()).await else {
        // The install of the pack says why.
        return Ok(());
    };
    let mut options = UpgradeOptions::default();
    options.install.names = catalogs.outdated_for(name);
    if options.install.names.is_empty() {
        return Ok(());
    }
    let need = format!(
        "muster: `{name}` uses content packs of an older Muster: {}",
        options.install.names.join(", ")
    );
    let can_ask = confirm::can_ask() && !context.printer.for_programs();
    let is_missing = catalogs.installed.get(name).is_none();
    if can_ask && is_missing && confirm::ask(&format!("{need}\nShow their upgrade now?"))? {
        return upgrade(context, &options).await;
    }
    let then = is_missing.then(|| format!(", and then `muster content install {name}`"));
    let then = then.unwrap_or_default();
    eprintln!("{need}; run `{}`{then}", options.install.command("upgrade"));
    Ok(())
}

/// Installs the built-in content of this name, if there is such content and the cluster lacks it.
pub async fn ensure(context: &Context, name: &str) -> Result<(), CliError> {
    ensure_in(context, name, Mode::default()).await.map(drop)
}

/// As [`ensure`], or its dry run. Returns the content that was missing.
pub async fn ensure_in(
    context: &Context,
    name: &str,
    mode: Mode,
) -> Result<Vec<Content>, CliError> {
    let mut done = add_built_in(context, name, mode).await;
    if let Err(CliError::Api(ClientError::Problem {
        status: 403,
        detail,
        ..
    })) = &mut done
    {
        *detail = format!(
            "this needs the content pack `{name}`, which you may not install; ask an administrator to run `muster content install {name}`"
        );
    }
    done
}

async fn add_built_in(context: &Context, name: &str, mode: Mode) -> Result<Vec<Content>, CliError> {
    let options = InstallOptions {
        names: vec![name.to_owned()],
        mode,
        ..InstallOptions::default()
    };
    let catalogs = super::catalogs(context, &options.source).await?;
    if catalogs.installed.get(name).is_some() || catalogs.offered(name).is_none() {
        return Ok(Vec::new());
    }
    let added = options.add(context, &catalogs, &options.names).await?;
    let names: Vec<_> = added
        .iter()
        .map(|it| format!("{} {}", it.name, it.version))
        .collect();
    let verb = if mode.dry_run {
        "this would install"
    } else {
        "installed"
    };
    eprintln!("muster: {verb} the content pack {}", names.join(", "));
    Ok(added)
}

pub async fn install(context: &Context, options: &InstallOptions) -> Result<(), CliError> {
    let catalogs = super::catalogs(context, &options.source).await?;
    let names: Vec<String> = match options.names.as_slice() {
        [] => catalogs.own.iter().map(|it| it.name.clone()).collect(),
        names => names.to_vec(),
    };
    if names.is_empty() {
        return Err(CliError::Usage(
            "give a name from `muster content list`, or a folder with -f".to_owned(),
        ));
    }
    let there: Vec<_> = names
        .iter()
        .filter_map(|name| catalogs.installed.get(name))
        .collect();
    let chosen = options.choices.names(&catalogs.installed);
    let differs = |old: &Content| {
        catalogs
            .own
            .get(&old.name)
            .is_some_and(|new| chosen.applied_to(new) != *old)
    };
    if let Some(Content { name, version, .. }) = there.iter().find(|it| differs(it)) {
        let upgrade = options.command("upgrade");
        return Err(CliError::Conflict(format!(
            "content pack `{name}` {version} is installed, and differs from this one; run `{upgrade}`"
        )));
    }
    let added = options.add(context, &catalogs, &names).await?;
    let rows = there.into_iter().chain(&added).map(|it| row(&catalogs, it));
    context.printer.list(rows.collect(), COLUMNS)?;
    options.mode.remind();
    Ok(())
}

const COLUMNS: &[&str] = &["name", "before", "version", "result"];

fn row(catalogs: &Catalogs, content: &Content) -> Value {
    let before = catalogs.installed.get(&content.name);
    let result = match before {
        None => "installed",
        Some(before) if before == content => "unchanged",
        Some(_) => "changed",
    };
    json!({"name": content.name, "before": before.map(|it| &it.version), "version": content.version, "result": result})
}

pub async fn upgrade(context: &Context, options: &UpgradeOptions) -> Result<(), CliError> {
    let (install, printer) = (&options.install, context.printer);
    let catalogs = super::catalogs(context, &install.source).await?;
    let mut chosen = install.choices.names(&catalogs.installed);
    let changed = catalogs.to_upgrade(&install.names, &chosen, options.downgrade)?;
    if changed.is_empty() {
        return match printer.for_programs() {
            true => printer.object(&json!({"items": [], "texts": []})),
            false => printer.done("the installed content packs are up to date"),
        };
    }
    if install.source.file.is_none() {
        clashes::avoid_site_names(context, &catalogs, &changed, &mut chosen).await?;
    }
    let content = clashes::settle(
        context,
        &catalogs.installed,
        &changed,
        chosen,
        &install.command("upgrade"),
    )
    .await?;
    let call = install.call(&content);
    let (preview, json) = context.client.ask_with_json(call.clone().dry_run()).await?;
    tell_of_trial(&preview.told);
    tell(&preview.told);
    if !printer.for_programs() {
        printer.text(&difference(&preview))?;
    }
    if !install.mode.dry_run {
        let consent = Consent {
            yes: options.yes,
            mode: install.mode,
        };
        let names: Vec<String> = content.iter().map(|pack| pack.name.to_string()).collect();
        consent.require(format!("this will upgrade {}", confirm::some_of(&names)))?;
        let send = async || {
            super::check_unchanged(context, &catalogs, &content).await?;
            Ok(context.client.ask(call.clone()).await?)
        };
        let mut told = between_installs(send, options.wait).await?.told;
        let said = preview.told.warnings.as_deref().unwrap_or_default();
        told.warnings
            .get_or_insert_default()
            .retain(|warning| !said.contains(warning));
        tell(&told);
    }
    let rows: Vec<_> = content.iter().map(|it| row(&catalogs, it)).collect();
    match printer.for_programs() {
        true => printer.object(&json!({"items": rows, "texts": json["texts"]}))?,
        false => printer.list(rows, COLUMNS)?,
    }
    install.mode.remind();
    Ok(())
}

/// Sends the upgrade, again and again while running installs hold it up.
async fn between_installs(
    send: impl AsyncFn() -> Result<ContentResult, CliError>,
    wait: Option<Duration>,
) -> Result<ContentResult, CliError> {
    let began = Instant::now();
    loop {
        match send().await {
            Err(CliError::Api(error)) if error.reason() == Some(ProblemReason::InstallRunning) => {
                let detail = error.to_string();
                match wait {
                    Some(wait) if began.elapsed() < wait => sleep(PAUSE).await,
                    Some(_) => return Err(CliError::TimedOut(detail)),
                    None => {
                        return Err(CliError::Conflict(format!(
                            "{detail}; with `--wait 1h` this command waits"
                        )));
                    }
                }
            }
            answer => return answer,
        }
    }
}

/// The objects that change, and then what machines would get.
fn difference(preview: &ContentResult) -> String {
    let objects = preview
        .items
        .iter()
        .flatten()
        .filter(|it| it.kind != "content")
        .map(diff::lines);
    let texts = preview.texts.as_deref().unwrap_or_default();
    let count = texts.len();
    let texts = texts.iter().map(|it| {
        let name = format!("machine {}, {}", it.machine, it.place);
        diff::of_texts(&name, "", &it.before, &it.after)
    });
    let [compared, machines] = [preview.compared, preview.machines].map(Option::unwrap_or_default);
    let summary =
        format!("machines compared: {compared} of {machines}; texts that differ: {count}\n");
    objects.chain(texts).chain([summary]).collect()
}
