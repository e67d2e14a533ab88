//! `muster agent`, and `muster machines enroll`.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use muster_client::{Call, Error as ClientError};
use muster_model::{Agents, Arch};
use muster_types::cluster::Nothing;
use muster_types::jobs::{DISMISS_AGENT, GET_AGENT, INVITE_AGENT};
use muster_types::limits::PAGE_MAX;
use muster_types::liveness::AGENT;
use muster_types::values::to_json;

use crate::requests::pages;
use crate::resource::{Selector, search, stored, upload};
use crate::{Context, Error, media, older_nodes};

/// What can be done with agents.
#[derive(Debug, Subcommand)]
pub enum AgentVerb {
    /// Give the cluster a build of the agent. All agents replace themselves with it, between jobs.
    Upload {
        /// The program [default: the one that came with this `muster`].
        file: Option<PathBuf>,
        /// The architecture that it is built for.
        #[arg(long, value_name = "NAME", default_value_t)]
        arch: Arch,
    },
    /// List the machines that have an agent: whether it lives, and when it was last heard.
    ///
    /// An agent is `silent` if no node has heard it for 75 s. It is `unknown` if a node may have missed its call: just
    /// after a node has started or failed, and while one runs 0.4.0.
    List(Selector),
    /// Show whether a machine has an agent, whether that lives, and the job that it is in.
    Get {
        /// Name, UUID, MAC or IP address of the machine.
        machine: String,
    },
    /// End the credential of the agent of a machine. It gets no further script.
    Dismiss {
        /// Name, UUID, MAC or IP address of the machine.
        machine: String,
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
            send(context, file.as_deref(), arch).await?;
            context
                .printer
                .done(&format!("the nodes serve this agent for {arch}"))
        }
        AgentVerb::List(selector) => list(context, &selector).await,
        AgentVerb::Get { machine } => context.printer.object(
            &context
                .client
                .json(Call::to(&GET_AGENT, &[&machine]).newer())
                .await?,
        ),
        AgentVerb::Dismiss { machine } => {
            context
                .client
                .send(Call::to(&DISMISS_AGENT, &[&machine]).newer())
                .await?;
            if let Some(job) = context
                .client
                .ask(Call::to(&GET_AGENT, &[&machine]))
                .await?
                .job
            {
                eprintln!(
                    "muster: warning: {machine} is in job {job}, which now gets no result from it; see `muster jobs get {job}`"
                );
            }
            context
                .printer
                .done(&format!("the agent of {machine} is dismissed"))
        }
    }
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
        Err(Error::Api(error)) if older_nodes::lacks_agent_field(&error) => {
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

/// Uploads the agent, if the cluster lacks it and the user may. Returns whether it did.
async fn provide(context: &Context) -> Result<bool, Error> {
    let path = Agents::program(Arch::X86_64);
    let sent = match stored::find(context, &["artifacts", &path]).await {
        Ok(None) if media::agent(None).is_some() => send(context, None, Arch::X86_64).await,
        Ok(_) => return Ok(false),
        Err(error) => Err(error),
    };
    match sent {
        Err(Error::Api(ClientError::Problem { status: 403, .. })) => Ok(false),
        sent => sent.map(|()| true),
    }
}

async fn send(context: &Context, file: Option<&Path>, arch: Arch) -> Result<(), Error> {
    let missing = || {
        Error::Usage("the agent is not there; run `make agent` in a clone of Muster, then `muster agent upload target/bin/muster-agent`".to_owned())
    };
    let (file, path) = (
        media::agent(file).ok_or_else(missing)?,
        Agents::program(arch),
    );
    // The magic number of ELF, and its field `e_machine`.
    let machine = if arch == Arch::Arm64 { 183 } else { 62 };
    if !std::fs::read(&file)
        .is_ok_and(|it| it.starts_with(b"\x7fELF") && it.get(18) == Some(&machine))
    {
        return Err(Error::Usage(format!(
            "{} is no Linux program for {arch}",
            file.display()
        )));
    }
    let (size, sha256) = upload::measure(&file, &path, None)?;
    upload::send(
        context,
        &muster_client::Upload {
            file: &file,
            path: &path,
            sha256,
            size,
        },
    )
    .await
}
