//! The agents of machines: who has one, how to get one, and how to end it.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_render::agent;
use muster_render::template::nodes_for;
use muster_site::liveness::AgentLiveness;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::command::JobCommand;
use muster_storage::model::{Agents, Sha256};
use muster_types::agent::INVITATION;
use muster_types::cluster::Nothing;
use muster_types::jobs::{self as api, Agent, Invitation};
use muster_types::{Code, Problem};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::KeyInPath;
use crate::rest::write::{AuthenticatedCaller, write};
use crate::rest::{DONE, lookup};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_AGENT, show);
    handlers.on(&api::INVITE_AGENT, invite);
    handlers.on(&api::DISMISS_AGENT, dismiss);
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Agent>, Problem> {
    let machine = app.cluster.read(|state| {
        let machine = lookup::machine(&access.permissions, state, &key)?;
        access.permissions.require(
            Verb::Read,
            &AccessTarget::machine(machine).field(muster_storage::access::JOBS),
        )?;
        Ok::<_, Problem>(machine.clone())
    })?;
    let hearing = AgentLiveness::gather(&app.cluster, Some(machine.uuid)).await;
    Ok(Json(
        app.cluster.read(|state| hearing.agent(state, &machine)),
    ))
}

async fn invite(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    body: Document<Nothing>,
) -> Result<Json<Invitation>, Problem> {
    body.read()?;
    let token = format!("{INVITATION}{}", hex::encode(rand::random::<[u8; 24]>()));
    let (_, nodes) = nodes_for(&app.cluster, None);
    let (machine, command) = app.cluster.read(|state| {
        let machine = lookup::machine(caller.permissions(), state, &key)?;
        caller
            .permissions()
            .require(Verb::Run, &AccessTarget::machine(machine))?;
        let arch = state.arch_of(Some(machine));
        let nodes: Vec<_> = nodes.iter().map(|node| node.seen_by(state, machine)).collect();
        let command = agent::command(state, (machine, arch), &nodes, "$MUSTER_TOKEN", "install");
        let lacking = || {
            Problem::new(
                Code::Conflict,
                format!(
                    "the cluster has no agent for this machine yet; run `{}`, or ask an administrator to",
                    agent::upload_command(arch.unwrap_or_default())
                ),
            )
        };
        Ok::<_, Problem>((machine.uuid, command.ok_or_else(lacking)?))
    })?;
    let invite = JobCommand::Invite {
        machine,
        token: Sha256::of(token.as_bytes()),
    };
    write(&app, caller.without_key(), None, invite.into()).await?;
    Ok(Json(Invitation {
        // Every user of the machine can read the arguments of a process, but not its environment.
        command: format!("env MUSTER_TOKEN={token} sh -c '{command}'"),
        expires_at: app.cluster.now().plus_secs(Agents::TOKEN_SECS).into(),
    }))
}

async fn dismiss(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
) -> Result<StatusCode, Problem> {
    let machine = app
        .cluster
        .read(|state| lookup::machine(caller.permissions(), state, &key).map(|it| it.uuid))?;
    write(&app, caller, None, JobCommand::Dismiss { machine }.into()).await?;
    Ok(DONE)
}
