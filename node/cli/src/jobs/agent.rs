//! `muster agent`, and `muster machines enroll`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muster_client::{Call, Error as ClientError};
use muster_model::{Agents, Arch};
use muster_types::cluster::Nothing;
use muster_types::jobs::{DISMISS_AGENT, GET_AGENT, INVITE_AGENT};
use muster_types::limits::PAGE_MAX;
use muster_types::liveness::AGENT;
use muster_types::values::to_json;

use crate::media::AgentFile;
use crate::requests::pages;
use crate::resource::bulk::Many;
use crate::resource::consent::Consent;
use crate::resource::{Machines, Selector, each, search, stored, upload};
use crate::{Context, Error, compat};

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
    #[command(alias = "ls")]
    List(Selector),
    /// Show whether a machine has an agent, whether that lives, and the job that it is in.
    Get(Machines),
    /// End the credential of the agent of a machine. It gets no further script.
    Dismiss {
        #[command(flatten)]
        machines: Machines,
        /// With -l or --where: do not ask first.
        #[arg(short, long)]
        yes: bool,
    },
}

/// What `machines enroll` takes.
#[derive(Debug, Args)]
pub struct EnrollOptions {
    /// Name, UUID, MAC or IP address of the machine.
    machine: String,
}

pub async fn run(context: &Context, verb: AgentVerb) -> Result<(), Error> {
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
                    .json(Call::to(&GET_AGENT, &[machine]).newer())
                    .await?)
            };
            each::show(context, &machines, agent, |agent| {
                context.printer.object(agent)
            })
            .await
        }
        AgentVerb::Dismiss { machines, yes } => {
            dismiss(context, &machines.narrowed(AGENT), yes).await
        }
    }
}

async fn dismiss(context: &Context, machines: &Machines, yes: bool) -> Result<(), Error> {
    let many = Many::machines(
        machines,
        "dismiss the agent of",
        Consent {
            yes,
            ..Consent::default()
        },
    );
    let mut names = many.keys(context).await?;
    many.ask(&mut names, Vec::new())?;
    for machine in &names {
        context
            .client
            .send(Call::to(&DISMISS_AGENT, &[machine]).newer())
            .await?;
        if let Some(job) = context
            .client
            .ask(Call::to(&GET_AGENT, &[machine]))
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

async fn list(context: &Context, selector: &Selector) -> Result<(), Error> {
    let condition = match selector.condition()? {
        Some(condition) => format!("{AGENT} and ({condition})"),
        None => AGENT.to_owned(),
    };
    let call = search("machines", Some(&condition))
        .query("fields", AGENT)
        .query("limit", PAGE_MAX.to_string());
    let found = match pages(context, call, None).await {
        Err(Error::Api(error)) if compat::lacks_agent_field(&error) => {
            return Err(ClientError::OlderNode("the node".to_owned()).into());
        }
        found => found?,
    };
    let agents = found.iter().map(|it| it[AGENT].clone());
    context.printer.list(
        agents.filter(|it| !it.is_null()).collect(),
        &["machine", "state", "last_heard_at", "job"],
    )
}

/// Prints the command. A cluster that has no agent yet gets the one that came with this program.
pub async fn enroll(
    context: &Context,
    EnrollOptions { machine }: EnrollOptions,
) -> Result<(), Error> {
    context
        .client
        .send(Call::to(&GET_AGENT, &[&machine]).newer())
        .await?;
    let invite = || {
        Call::to(&INVITE_AGENT, &[&machine])
            .body(&Nothing {})
            .newer()
    };
    let mut invited = context.client.ask(invite()).await;
    // Only now, because to enroll a machine nobody needs a right on artifacts.
    if matches!(invited, Err(ClientError::Problem { status: 409, .. })) && provide(context).await? {
        invited = context.client.ask(invite()).await;
    }
    let invitation = invited?;
    if context.printer.for_programs() {
        return context.printer.object(&to_json(&invitation));
    }
    eprintln!(
        "muster: run this on {machine}, as root; it works once, until {}",
        invitation.expires_at
    );
    context.printer.text(&format!("{}\n", invitation.command))
}

/// Uploads the agents of this host that the cluster lacks, if the user may. Returns whether there was one.
async fn provide(context: &Context) -> Result<bool, Error> {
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
            Err(Error::Api(ClientError::Problem { status: 403, .. })) => continue,
            sent => sent?,
        }
        is_provided = true;
    }
    Ok(is_provided)
}

async fn send(context: &Context, agent: &AgentFile) -> Result<(), Error> {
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
