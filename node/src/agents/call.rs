//! Answers an agent that asks what to do.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Request, State as Shared};
use muster_api::server::Linger;
use muster_render::template::nodes_for;
use muster_site::agents_with_ca::AgentId;
use muster_site::ca_rotation;
use muster_storage::command::JobCommand;
use muster_storage::model::{self, AgentProcess, Environment, RunPhase};
use muster_storage::state::AgentAction;
use muster_storage::{Revision, State};
use muster_types::agent::{
    AgentAnswer, AgentCall, Authorities, HOLD_SECS, PIECE_MAX, Program, ScriptProgress, Ticket,
};
use uuid::Uuid;

use super::{AgentRefusal, Agents, Claim, hosts, in_time, peer_of, read, script, secrets};

/// The most calls that are held for one machine. Those of a machine that has lost power stay until their time is up.
const HELD_FOR_ONE_MAX: usize = 16;

/// The calls that all running scripts of a site make in a second. With many scripts, live logs and cancels take longer.
const LOG_CALLS_MAX: u64 = 250;

pub(super) async fn answer(
    Shared(agents): Shared<Agents>,
    request: Request,
) -> Result<Json<AgentAnswer>, AgentRefusal> {
    let (cluster, claim) = (&agents.cluster, Claim::of(request.headers())?);
    let peer = peer_of(&request);
    let linger = request
        .extensions()
        .get::<Linger>()
        .cloned()
        .unwrap_or_default();
    let environment = cluster.read(|state| claim.check(state))?;
    let call: AgentCall = read(request, 2 * PIECE_MAX as usize).await?;
    let is_diskless = cluster.read(|state| {
        let known = state.agents_of(claim.machine);
        known.is_some_and(|known| known.is_diskless(&claim.secret))
    });
    if environment == Environment::Os && !is_diskless {
        agents.check_quorum()?;
        hosts::check(&agents, claim, &call.host, peer).await?;
    }
    note_call(&agents, claim, &call);
    if let Some(progress) = call.running {
        return follow(&agents, claim.machine, environment, &progress).map(Json);
    }
    let id = |text: &str| text.parse::<Uuid>().map_err(|_| AgentRefusal::malformed());
    let by = AgentProcess {
        environment,
        is_diskless,
        boot: id(&call.boot)?,
        id: id(&call.process)?,
    };
    let waker = Arc::clone(agents.held.lock().entry(claim.machine).or_default());
    let woken = Arc::clone(&waker).notified_owned();
    agents.check_quorum()?;
    let was_expected = agents.turns.was_expected(claim.machine);
    let seen = cluster.read(|state| state.errand(claim.machine, &by));
    let has_work = seen != AgentAction::Wait;
    let turn = match (has_work, was_expected) {
        (false, _) => None,
        (true, false) => agents.turns.try_to_start(),
        (true, true) => agents.turns.wait_to_start().await,
    };
    let is_put_off = has_work && turn.is_none();
    if let Some(_turn) = turn
        && let Some(answer) = find_work(&agents, claim, by, seen, peer).await?
    {
        return Ok(Json(answer));
    }
    let news = AgentAnswer {
        authorities: other_authorities(&agents, &call).await?,
        ..news(&agents, claim.machine, &call, peer)
    };
    if news.program.is_none() && news.authorities.is_none() {
        // The machine may lose power meanwhile. So a held call never gets work: the agent proves that it lives by
        // calling again.
        let room = Arc::clone(&agents.room)
            .try_acquire_owned()
            .ok()
            .filter(|_| Arc::strong_count(&waker) <= HELD_FOR_ONE_MAX);
        let room =
            room.ok_or_else(|| AgentRefusal::unavailable("too many agents wait at this node"))?;
        // Agents that have come at the same moment drift apart.
        let hold = Duration::from_secs(HOLD_SECS).mul_f32(rand::random_range(0.8..1.0));
        let (stopping, turns) = (agents.stopping.clone(), Arc::clone(&agents.turns));
        let cluster = cluster.clone();
        let due = async move {
            if !is_put_off {
                woken.await;
            }
            // Without a quorum no turn is of use, and the agent must go to another node.
            if cluster.has_quorum() {
                turns.queue(claim.machine).await;
            }
        };
        linger.until(async move {
            stopping
                .run_until_cancelled(tokio::time::timeout(hold, due))
                .await;
            drop(room);
        });
    }
    Ok(Json(news))
}

fn note_call(agents: &Agents, claim: Claim, call: &AgentCall) {
    let agent = AgentId {
        machine: claim.machine,
        credential: claim.secret,
    };
    agents.calls.note(claim.machine);
    agents.calls.note_next_ca(agent, call.authorities.as_ref());
}

/// Takes the log of a script that the agent of `worker` is running, perhaps for another machine.
fn follow(
    agents: &Agents,
    worker: Uuid,
    environment: Environment,
    progress: &ScriptProgress,
) -> Result<AgentAnswer, AgentRefusal> {
    // Only a node with a quorum hears of a cancel, and can be asked for the log.
    agents.check_quorum()?;
    let cluster = &agents.cluster;
    let Ticket { job, start } = progress.ticket;
    let keyring = cluster.keyring().map_err(AgentRefusal::unavailable)?;
    let (is_its, stop) = cluster.read(|state| {
        let Some(run) = state.run_with_start(worker, job, Revision(start)) else {
            return (false, false);
        };
        let is_its = run
            .start
            .is_some_and(|it| it.id.0 == start && it.by.environment == environment);
        if is_its && !agents.logs.is_open(start) && !secrets::are_gone(state, run) {
            agents
                .logs
                .open(start, secrets::of_job(state, &keyring, run, worker));
        }
        (
            is_its,
            state.is_called_off(job, run.machine, Revision(start)),
        )
    });
    let logged = is_its.then(|| agents.logs.add(progress)).flatten();
    Ok(AgentAnswer {
        stop,
        logged: logged.unwrap_or(u64::MAX),
        pause_millis: cluster.read(State::running_steps) as u64 * 1000 / LOG_CALLS_MAX,
        ..AgentAnswer::default()
    })
}

/// The CAs of the cluster, if the agent has saved others.
async fn other_authorities(
    agents: &Agents,
    call: &AgentCall,
) -> Result<Option<Authorities>, AgentRefusal> {
    let news = |state: &State| {
        let saved = call.authorities.as_ref()?;
        ca_rotation::authorities(state).filter(|present| present != saved)
    };
    if agents.cluster.read(news).is_none() {
        return Ok(None);
    }
    // A node that is behind would take the new CA away from the agent.
    in_time(agents.cluster.read_linear(news)).await
}

/// What an agent with nothing to do is told: the nodes, and another build if there is one.
fn news(agents: &Agents, machine: Uuid, call: &AgentCall, peer: Option<IpAddr>) -> AgentAnswer {
    let (node, _) = nodes_for(&agents.cluster, peer);
    agents.cluster.read(|state| {
        let arch = call.arch.parse().ok().filter(|_| !state.has_work(machine));
        let program = arch
            .and_then(|it| state.artifact(&model::Agents::program(it)))
            .filter(|it| !call.builds.contains(&it.sha256.to_string()));
        AgentAnswer {
            program: program.map(|it| Program {
                url: format!("{}/artifacts/{}?sha256={}", node.url(), it.path, it.sha256),
                sha256: it.sha256.to_string(),
            }),
            nodes: muster_render::agent::node_urls(state, peer),
            ..AgentAnswer::default()
        }
    })
}

/// Commits what is due. None if the agent has nothing to do then.
async fn find_work(
    agents: &Agents,
    claim: Claim,
    by: AgentProcess,
    seen: AgentAction,
    peer: Option<IpAddr>,
) -> Result<Option<AgentAnswer>, AgentRefusal> {
    let errand = in_time(agents.cluster.errand(claim.machine, &by, seen)).await?;
    // The credential may have ended meanwhile.
    agents.cluster.read(|state| claim.check(state))?;
    let mut answer = AgentAnswer::default();
    match errand {
        AgentAction::Wait | AgentAction::Propose(_) => return Ok(None),
        AgentAction::Reboot => {
            answer.reboot = true;
            answer.reboot_ticket = agents
                .cluster
                .read(|state| reboot_ticket(state, claim.machine));
        }
        AgentAction::Script(start) => {
            match script::render(agents, claim.machine, start, peer).await? {
                Ok(script) => answer.script = Some(script),
                Err(report) => drop(
                    agents
                        .write(claim.machine, JobCommand::Report(report))
                        .await?,
                ),
            }
        }
    }
    Ok(Some(answer))
}

/// Names the reboot that a machine has been told to do.
pub(super) fn reboot_ticket(state: &State, machine: Uuid) -> Option<Ticket> {
    let run = state.open_run(machine)?;
    let (job, _) = state.job(run.job)?;
    let is_reboot = run.phase == RunPhase::Running && job.running_script(run).is_none();
    let start = run.start.filter(|_| is_reboot)?;
    Some(Ticket {
        job: job.id,
        start: start.id.0,
    })
}
