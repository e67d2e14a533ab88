//! `muster agent`, and `muster machines enroll`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muster_client::{ApiCall, ClientError};
use muster_model::{Agents, Arch};
use muster_types::cluster::Nothing;
use muster_types::jobs::{DISMISS_AGENT, GET_AGENT, INVITE_AGENT, Invitation};
use muster_types::limits::PAGE_MAX;
use muster_types::liveness::AGENT;
use muster_types::values::to_json;

use crate::media::AgentFile;
use crate::requests::pages;
use crate::resource::bulk::Many;
use crate::resource::consent::Consent;
use crate::resource::{Machines, Selector, each, search, stored, upload};
use crate::{CliError, Context};

const HOW_TO_NAME: &str = "run: muster agent upload";

/// What can be done with agents.
#[derive(Debug, Subcommand)]
pub enum AgentVerb {
    /// Give the cluster a build of the agent. All agents of its architecture replace themselves with it, between jobs.
    Upload {
        /// The program [default: the one that came with this `muster`].
        file: Option<PathBuf>,
        /// The architecture that it is built for: x86_64 or arm64 [default: that of the file, or x86_64].
        #[arg(long, value_name = "NAME")]
        arch: Option<Arch>,
    },
    /// List the machines that have an agent: whether it lives, and when it was last heard.
    ///
    /// An agent is `silent` if no node has heard it for 75 s. It is `unknown` if a node may have missed its call: just
    /// after a node has started or failed.
    List(Selector),
    /// Show whether a machine has an agent, whether that lives, and the job that it is in.
    Get(Machines),
    /// End the credential of the agent of a machine. It gets no further script.
    Dismiss(AgentTargets),
}

/// The machines of `agent dismiss` and `machines enroll`, which have no dry run.
#[derive(Debug, Args)]
pub struct AgentTargets {
    #[command(flatten)]
    machines: Machines,
    /// With -l or --where: do not ask first.
    #[arg(short, long)]
    yes: bool,
}

impl AgentTargets {
    fn many<'a>(&'a self, verb: &'a str) -> Many<'a> {
        let consent = Consent {
            yes: self.yes,
            ..Consent::default()
        };
        Many::machines(&self.machines, verb, consent)
    }
}

pub async fn run(context: &Context, verb: AgentVerb) -> Result<(), CliError> {
    match verb {
        AgentVerb::Upload { file, arch } => {
            let agent = AgentFile::find(file.as_deref(), arch, HOW_TO_NAME)?;
            send(context, &agent).await?;
            context
                .printer
                .done(&format!("the nodes serve this agent for {}", agent.arch))
        }
        AgentVerb::List(selector) => list(context, &selector).await,
        AgentVerb::Get(machines) => {
            let agent = async |machine: &str| {
                Ok(context
                    .client
                    .json(ApiCall::to(&GET_AGENT, &[machine]))
                    .await?)
            };
            each::show(context, &machines, agent, |agent| {
                context.printer.object(agent)
            })
            .await
        }
        AgentVerb::Dismiss(targets) => dismiss(context, targets).await,
    }
}

/// Skips no machine, because its credential would stay valid.
async fn dismiss(context: &Context, mut targets: AgentTargets) -> Result<(), CliError> {
    targets.machines.selection.narrow(AGENT);
    let many = targets.many("dismiss the agent of");
    let mut names = many.keys(context).await?;
    many.ask(&mut names, Vec::new())?;
    for machine in &names {
        context
            .client
            .send(ApiCall::to(&DISMISS_AGENT, &[machine]))
            .await?;
        if let Some(job) = context
            .client
            .ask(ApiCall::to(&GET_AGENT, &[machine]))
            .await?
            .job
        {
            eprintln!(
                "muster: warning: {machine} is in job {job}, which now gets no result from it; see `muster jobs get {job}`"
            );
        }
        context
            .printer
            .done(&format!("the agent of {machine} is dismissed"))?;
    }
    Ok(())
}

async fn list(context: &Context, selector: &Selector) -> Result<(), CliError> {
    let condition = match selector.condition()? {
        Some(condition) => format!("{AGENT} and ({condition})"),
        None => AGENT.to_owned(),
    };
    let call = search("machines", Some(&condition))
        .query("fields", AGENT)
        .query("limit", PAGE_MAX.to_string());
    let found = pages(context, call, None).await?;
    let agents = found.iter().map(|it| it[AGENT].clone());
    context.printer.list(
        agents.filter(|it| !it.is_null()).collect(),
        &["machine", "state", "last_heard_at", "job"],
    )
}

/// Prints the command for each machine.
pub async fn enroll(context: &Context, targets: AgentTargets) -> Result<(), CliError> {
    let Some(machine) = targets.machines.only() else {
        let many = targets.many("enroll");
        let mut names = many.keys(context).await?;
        targets.machines.drop_skipped(context, &mut names).await?;
        many.ask(&mut names, Vec::new())?;
        return enroll_many(context, &names).await;
    };
    let invitation = invite(context, machine).await?;
    if context.printer.for_programs() {
        return context.printer.object(&to_json(&invitation));
    }
    print_invitation(context, machine, &invitation)
}

/// Takes one machine after the other, because the first may upload the agent.
async fn enroll_many(context: &Context, names: &[String]) -> Result<(), CliError> {
    let (mut invited, mut failures) = (Vec::new(), Vec::new());
    for machine in names {
        match invite(context, machine).await {
            Ok(invitation) => {
                if !context.printer.for_programs() {
                    context.printer.done(&format!("# {machine}"))?;
                    print_invitation(context, machine, &invitation)?;
                }
                invited.push(each::with_machine(machine, &to_json(&invitation)));
            }
            Err(error) if error.is_outage() => return Err(error),
            Err(error) => failures.push(format!("{machine}: {error}")),
        }
    }
    if context.printer.for_programs() {
        context.printer.object(&to_json(&invited))?;
    }
    CliError::unless_all_done(invited.len(), failures.len(), failures.join("\nmuster: "))
}

fn print_invitation(
    context: &Context,
    machine: &str,
    invitation: &Invitation,
) -> Result<(), CliError> {
    eprintln!(
        "muster: run this on {machine}, as root; it works once, until {}",
        invitation.expires_at
    );
    context.printer.text(&format!("{}\n", invitation.command))
}

/// A cluster that has no agent yet gets the one that came with this program.
async fn invite(context: &Context, machine: &str) -> Result<Invitation, CliError> {
    context
        .client
        .send(ApiCall::to(&GET_AGENT, &[machine]))
        .await?;
    let call = || ApiCall::to(&INVITE_AGENT, &[machine]).body(&Nothing {});
    let mut invited = context.client.ask(call()).await;
    // Only now, because to enroll a machine nobody needs a permission on artifacts.
    if matches!(invited, Err(ClientError::Problem { status: 409, .. })) && provide(context).await? {
        invited = context.client.ask(call()).await;
    }
    Ok(invited?)
}

/// Uploads the agents of this host that the cluster lacks, if the user may. Returns whether there was one.
async fn provide(context: &Context) -> Result<bool, CliError> {
    let mut is_provided = false;
    for arch in Arch::ALL {
        let Ok(agent) = AgentFile::find(None, Some(arch), HOW_TO_NAME) else {
            continue;
        };
        let sent = match stored::find(context, &["artifacts", &Agents::program(arch)]).await {
            Ok(None) => send(context, &agent).await,
            Ok(Some(_)) => continue,
            Err(error) => Err(error),
        };
        match sent {
            Err(CliError::Api(ClientError::Problem { status: 403, .. })) => continue,
            sent => sent?,
        }
        is_provided = true;
    }
    Ok(is_provided)
}

async fn send(context: &Context, agent: &AgentFile) -> Result<(), CliError> {
    let path = Agents::program(agent.arch);
    let (size, sha256) = upload::measure(&agent.path, &path, None)?;
    upload::send(
        context,
        &muster_client::Upload {
            file: &agent.path,
            path: &path,
            sha256,
            size,
        },
    )
    .await
}
