//! Explains what a machine boots, and gives it a bootenv, which may be one of the built-in content.

mod restart;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_model::state::no_medium;
use muster_model::{Bootenv, Content, Medium, ObjectKind};
use muster_types::bulk::Outcome;
use muster_types::machines::{BootQuery, EXPLAIN_BOOT, Phase};
use muster_types::objects::{GET_OBJECT, PATCH_OBJECT, PatchBody};
use serde_json::json;

use self::restart::AwaitedBoots;
use super::power::{self, Pace};
use crate::duration::Timeout;
use crate::requests::{forced, list_of, matching};
use crate::resource::bulk::Many;
use crate::resource::consent::Consent;
use crate::resource::outcomes::Outcomes;
use crate::resource::{Machines, Mode, each, stored};
use crate::{CliError, Context, confirm, content};
use muster_content::Catalog;

/// The fields that `boot explain` shows on a terminal only with `-o wide`.
const DETAILS: [&str; 6] = [
    "loaders",
    "install",
    "kernel",
    "initrds",
    "files",
    "reason_code",
];

/// Installs the built-in content that has this bootenv, if the cluster lacks the bootenv. Only then can the cluster say
/// all that a machine still needs. A dry run returns what it would install.
pub async fn provide(
    context: &Context,
    bootenv: &str,
    mode: Mode,
) -> Result<Option<Foreseen>, CliError> {
    if stored::find(context, &["bootenvs", bootenv])
        .await?
        .is_some()
    {
        return Ok(None);
    }
    let catalog = Catalog::built_in()?;
    let Some(name) = catalog
        .iter()
        .find(|it| it.has(ObjectKind::Bootenv, bootenv))
        .map(|it| &it.name)
    else {
        return check_is_no_family(&catalog, bootenv).map(|()| None);
    };
    let content = content::ensure_in(context, name, mode).await?;
    let mut bootenvs = content.iter().flat_map(|it| &it.bootenvs);
    let found = bootenvs
        .find(|it| mode.dry_run && it.name == bootenv)
        .cloned();
    Ok(found.map(|bootenv| Foreseen { bootenv, content }))
}

/// Names the built-in bootenvs that somebody may mean by a name without a version, such as `ubuntu`.
fn check_is_no_family(catalog: &Catalog, bootenv: &str) -> Result<(), CliError> {
    let start = format!("{}-", bootenv.to_lowercase());
    let all = catalog
        .iter()
        .flat_map(|pack| &pack.bootenvs)
        .map(|built_in| built_in.name.as_str());
    match Vec::from_iter(all.filter(|name| name.starts_with(&start))).as_slice() {
        [] => Ok(()),
        versions => Err(CliError::NotFound(format!(
            "bootenv `{bootenv}` does not exist; choose one of {}",
            versions.join(", ")
        ))),
    }
}

/// A bootenv that a real run would install first. The cluster cannot try out a write that needs it.
pub struct Foreseen {
    pub bootenv: Bootenv,
    content: Vec<Content>,
}

impl Foreseen {
    /// Fails as the real run would, if the OS of the bootenv has no medium.
    pub async fn check_medium(&self, context: &Context) -> Result<(), CliError> {
        let Some(os) = &self.bootenv.os else {
            return Ok(());
        };
        let media: Vec<Medium> = match stored::all(context, list_of(ObjectKind::Medium)).await {
            Err(CliError::Api(ClientError::Problem { status: 403, .. })) => return Ok(()),
            media => media?,
        };
        match media.iter().any(|it| it.os.as_ref() == Some(os)) {
            true => Ok(()),
            false => Err(CliError::Failed(no_medium(os, None))),
        }
    }

    /// Ends the dry run: the content would be installed, and these machines would get the bootenv.
    pub fn print(
        &self,
        context: &Context,
        machines: &[String],
        mode: Mode,
    ) -> Result<(), CliError> {
        let name = &self.bootenv.name;
        if context.printer.for_programs() {
            let content = self.content.iter().map(
                |it| json!({"kind": "content", "key": it.name, "result": "created", "fields": []}),
            );
            let machines = machines.iter().map(
                |it| json!({"kind": "machine", "key": it, "result": "changed", "fields": ["bootenv"]}),
            );
            context
                .printer
                .list(content.chain(machines).collect(), &[])?;
        } else {
            let verb = if self.bootenv.installs {
                "be installed with"
            } else {
                "boot"
            };
            let lines = machines
                .iter()
                .map(|it| format!("{it} would {verb} {name}\n"));
            context.printer.text(&lines.collect::<String>())?;
        }
        eprintln!(
            "muster: the params and templates of `{name}` can be checked only when its content pack is installed"
        );
        mode.remind();
        Ok(())
    }
}

/// `muster boot explain`. People get the summary first, and the whole output is still YAML.
pub async fn explain(context: &Context, machine: String) -> Result<(), CliError> {
    let query = BootQuery {
        mac: None,
        machine: Some(machine),
    };
    let mut plan = context
        .client
        .json(ApiCall::to(&EXPLAIN_BOOT, &[]).with(&query))
        .await?;
    if !context.printer.for_programs()
        && let Some(summary) = plan
            .as_object_mut()
            .and_then(|fields| fields.remove("summary"))
    {
        context.printer.object(&json!({"summary": summary}))?;
    }
    if context.printer.is_brief()
        && let Some(fields) = plan.as_object_mut()
    {
        fields.retain(|name, _| !DETAILS.contains(&name.as_str()));
    }
    context.printer.object(&plan)
}

/// What `boot` takes.
#[derive(Debug, Args)]
pub struct BootOptions {
    #[command(flatten)]
    machines: Machines,
    /// Boot this bootenv. It must not be one that installs.
    #[arg(long, value_name = "NAME")]
    bootenv: String,
    /// Even if the templates of this bootenv do not render for a machine.
    #[arg(long)]
    force: bool,
    /// Also restart the machines now, through their BMCs. Those that run this diskless OS in this version stay as they are.
    #[arg(long)]
    power: bool,
    /// Wait until each machine runs the diskless OS, or until --timeout. The command fails if one cannot start it.
    #[arg(long, conflicts_with = "no_wait")]
    wait: bool,
    #[command(flatten)]
    pace: Pace,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    timeout: Timeout,
}

/// `muster machines boot`.
pub async fn run(context: &Context, options: &BootOptions) -> Result<(), CliError> {
    let BootOptions {
        machines,
        bootenv,
        consent,
        ..
    } = options;
    let names = machines.resolve(context, "machines").await?;
    let only = match machines.only() {
        Some(machine) => Some((machine, options.request(context, machine).await?)),
        None => None,
    };
    if let Some(foreseen) = options.check_bootenv(context).await? {
        return foreseen.print(context, &names, consent.mode);
    }
    let Some((machine, call)) = only else {
        return options.boot_many(context).await;
    };
    let mut effects = Vec::new();
    if options.power && consent.asks() {
        effects.extend(power::effect_of_cut(context, machine).await?);
    }
    consent.review_write(context, call.clone(), effects).await?;
    let done = format!("{machine} boots {bootenv} from its next start on");
    consent.mode.write_briefly(context, call, &done).await?;
    options.restart_and_wait(context, &names).await
}

impl BootOptions {
    async fn boot_many(&self, context: &Context) -> Result<(), CliError> {
        let verb = match self.power {
            true => format!("boot {} now, without a shutdown, on", self.bootenv),
            false => format!("set the bootenv {} on", self.bootenv),
        };
        let many = Many {
            is_disruptive: self.power,
            ..Many::machines(&self.machines, &verb, self.consent)
        };
        let spared = self.machines.skipped(context).await?;
        let request = async |machine: &str| self.request(context, machine).await;
        let outcomes = each::ask_and_send(context, &many, &spared, request).await?;
        let names = outcomes.keys_with(&Outcome::Done);
        let written = outcomes.report(context, self.consent.mode);
        self.restart_and_wait(context, &names).await.and(written)
    }

    /// Does what --power and --wait ask for. A person has agreed already.
    async fn restart_and_wait(&self, context: &Context, names: &[String]) -> Result<(), CliError> {
        if !self.power && !self.wait {
            return Ok(());
        }
        let mut awaited = AwaitedBoots::among(context, names, &self.bootenv).await?;
        let running = Vec::from_iter(names.iter().filter(|name| !awaited.has(name)).cloned());
        if !running.is_empty() {
            eprintln!(
                "muster: these run this version already, and are not restarted: {}",
                confirm::some_of(&running)
            );
        }
        let mut restarted = Ok(());
        if self.power {
            let consent = Consent {
                yes: true,
                ..self.consent
            };
            let outcomes = awaited
                .restart(context, &self.bootenv, &self.pace, consent)
                .await?;
            restarted = outcomes.map_or(Ok(()), |outcomes| {
                report_restarts(context, outcomes, consent.mode)
            });
        }
        if self.wait && !self.consent.mode.dry_run {
            self.timeout
                .limit(awaited.wait(context), restart::GOES_ON)
                .await?;
        }
        restarted
    }

    fn check_wait(&self, is_diskless: bool) -> Result<(), CliError> {
        match self.wait && !is_diskless {
            true => Err(CliError::Usage(format!(
                "--wait needs a diskless OS, which reports that it is up, and `{}` is none; follow its boot with `muster machines boots`",
                self.bootenv
            ))),
            false => Ok(()),
        }
    }

    async fn request(&self, context: &Context, machine: &str) -> Result<ApiCall, CliError> {
        let known = context
            .client
            .ask(ApiCall::to(&GET_OBJECT, &["machines", machine]))
            .await?;
        if known
            .machine
            .install
            .is_some_and(|install| matches!(install.phase, Phase::Armed | Phase::Open))
        {
            return Err(CliError::Conflict(format!(
                "machine `{machine}` is being installed; run `muster machines cancel {machine}` first"
            )));
        }
        let call = ApiCall::to(&PATCH_OBJECT, &["machines", machine])
            .body(&PatchBody(json!({"bootenv": self.bootenv})));
        Ok(matching(forced(call, self.force), Some(known.stored.revision)).cast())
    }

    /// Refuses a bootenv that installs or cannot boot. See [`provide`] for the result.
    async fn check_bootenv(&self, context: &Context) -> Result<Option<Foreseen>, CliError> {
        let (machine, bootenv) = (self.machines.only().unwrap_or("MACHINE"), &self.bootenv);
        if Bootenv::is_built_in(bootenv) {
            return self.check_wait(false).map(|()| None);
        }
        let overwrites = || {
            CliError::Usage(format!(
                "bootenv `{bootenv}` overwrites disks; run `muster machines install {machine} --bootenv {bootenv}`"
            ))
        };
        if let Some(foreseen) = provide(context, bootenv, self.consent.mode).await? {
            if foreseen.bootenv.installs {
                return Err(overwrites());
            }
            self.check_wait(foreseen.bootenv.diskless)?;
            foreseen.check_medium(context).await?;
            return Ok(Some(foreseen));
        }
        let wanted = context
            .client
            .ask(ApiCall::to(&GET_OBJECT, &["bootenvs", bootenv]))
            .await?;
        if wanted.fields.get("installs") == Some(&true.into()) {
            return Err(overwrites());
        }
        self.check_wait(wanted.fields.get("diskless") == Some(&true.into()))?;
        wanted
            .usable
            .problems
            .into_iter()
            .flatten()
            .next()
            .map_or(Ok(None), |problem| Err(CliError::Failed(problem)))
    }
}

/// Programs have got their one answer already, so they get only the exit code and its reason.
fn report_restarts(context: &Context, outcomes: Outcomes, mode: Mode) -> Result<(), CliError> {
    match context.printer.for_programs() {
        true => outcomes.verdict(mode),
        false => outcomes.report(context, mode),
    }
}
