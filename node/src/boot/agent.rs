//! Hears the agents of machines in the discovery system, on the TLS port. They have no login, so only the NIC that
//! holds the address of the request counts as proved.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use axum::Json;
use axum::extract::{ConnectInfo, Request, State as Shared};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use muster_raft::Cluster;
use muster_render::machine_token;
use muster_storage::command::DiscoveryCommand;
use muster_storage::model::{DiscoveryReport, Mac, Machine, Sha256};
use muster_storage::state::{BootClient, BootTarget, DISCOVERY, Judgement};
use muster_storage::{Actor, Proposal, State, Timestamp};
use muster_types::agent::{AgentReply, AgentReport, REPORT_MAX, report_pause_secs};
use tokio::time::timeout;

use super::http::refusal;
use super::report::read_body;
use super::tree::leased_to;

/// How long a report may take to arrive, and to be stored.
const PATIENCE: Duration = Duration::from_secs(10);

/// The least time between two writes for one agent, and the longest while it waits, in seconds.
const WRITE_SECS: (u64, u64) = (2, 24 * 3600);

/// After a write the agent asks again soon, because the write may change what it is to do.
const PAUSE_AFTER_WRITE_SECS: u64 = 1;

pub(super) async fn answer(Shared(cluster): Shared<Cluster>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let report = match read_body(body, REPORT_MAX, PATIENCE).await {
        Ok(body) => serde_json::from_slice::<AgentReport>(&body).ok(),
        Err(refused) => return refused,
    };
    let peer = head
        .extensions
        .get::<ConnectInfo<SocketAddr>>()
        .map(|it| it.ip().to_canonical());
    let (Some(report), Some(address)) = (report, peer) else {
        return refusal(StatusCode::BAD_REQUEST, "send the report of an agent");
    };
    if !cluster.has_quorum() {
        return refusal(
            StatusCode::SERVICE_UNAVAILABLE,
            "this node has no quorum; ask another one",
        );
    }
    let Ok(mac) = report.mac.parse::<Mac>() else {
        return refusal(StatusCode::BAD_REQUEST, "the report names no NIC");
    };
    let agent = Sha256::of(report.secret.as_bytes());
    let sighting = DiscoveryReport::new(mac, address, agent, report.hardware.tidied());
    let machine = cluster.read(|state| {
        let known = state.machine_with_mac(mac)?;
        (!state.has_public_boot_token(known)).then_some(known.uuid)
    });
    let has_token = machine.is_some_and(|it| machine_token::is_good(&cluster, it, &report.token));
    let now = cluster.now();
    let (mut reply, write) = match cluster.read(|state| decide(state, sighting, has_token, now)) {
        Ok(decision) => decision,
        Err(why) => return refusal(StatusCode::FORBIDDEN, why),
    };
    // A node that is behind would take the new CA away from the agent.
    if cluster.caught_up_once() && !cluster.is_left_behind() {
        reply.authorities = cluster.read(muster_site::ca_rotation::authorities);
    }
    if let Some((actor, command)) = write {
        let proposal = Proposal {
            actor,
            ..cluster.own_proposal(command.into())
        };
        match timeout(PATIENCE, cluster.propose(proposal)).await {
            Ok(Ok(outcome)) => cluster.applied(outcome.revision).await,
            _ => {
                return refusal(
                    StatusCode::SERVICE_UNAVAILABLE,
                    "the report cannot be stored now; try again",
                );
            }
        }
    }
    Json(reply).into_response()
}

/// What to write, and in whose name.
type ReportWrite = (Actor, DiscoveryCommand);

/// What the agent is to do, and what to write.
type Decision = (AgentInstruction, Option<ReportWrite>);

/// The part of a [`AgentReply`] that depends on the agent's machine.
struct AgentInstruction {
    restart: bool,
    say: String,
    /// When to report again, if the usual pause of the site does not fit.
    pause_secs: Option<u64>,
}

fn decide(
    state: &State,
    sighting: DiscoveryReport,
    has_token: bool,
    now: Timestamp,
) -> Result<(AgentReply, Option<ReportWrite>), &'static str> {
    let source = sighting.source();
    let (mac, subnet) = (sighting.mac, state.boot_subnet(source));
    let is_its = holds(state, mac, source);
    let (instruction, write) = match state.machine_with_mac(mac) {
        Some(machine) => {
            let known = state
                .inventory(machine.uuid)
                .is_some_and(|it| it.sighting.agent == sighting.agent);
            if !(has_token || known || is_its) {
                return Err("this address does not belong to the NIC of the report");
            }
            // It has booted as a stranger, so without a token, and its BMC has told its MACs since.
            let is_first = machine.has_real_bmc()
                && state.bootenv_of(machine) == DISCOVERY
                && state.inventory(machine.uuid).is_none();
            of_known(
                state,
                machine,
                (has_token || known || is_first).then_some(sighting),
                now,
            )
        }
        None if !is_its => return Err("this address does not belong to the NIC of the report"),
        None if subnet.is_some_and(|it| it.discovery) => of_unknown(state, sighting, now),
        None => (restart("discovery is off on this subnet"), None),
    };
    let again_secs = match (&write, instruction.pause_secs) {
        (Some(_), _) => PAUSE_AFTER_WRITE_SECS,
        (None, Some(secs)) => secs,
        (None, None) => report_pause_secs(state.agents()),
    };
    let reply = AgentReply {
        restart: instruction.restart,
        again_secs,
        say: instruction.say,
        authorities: None,
    };
    Ok((reply, write))
}

/// Whether a NIC has an address: by its lease, or because another DHCP server gives out the addresses there.
fn holds(state: &State, mac: Mac, address: IpAddr) -> bool {
    match leased_to(state, address) {
        Some(holder) => holder == mac,
        None => matches!(address, IpAddr::V4(address) if state.is_proxied(address)),
    }
}

fn restart(why: &str) -> AgentInstruction {
    AgentInstruction {
        restart: true,
        ..wait(why)
    }
}

fn wait(why: &str) -> AgentInstruction {
    AgentInstruction {
        restart: false,
        say: why.to_owned(),
        pause_secs: None,
    }
}

/// `sighting` is there if the agent has proved that it runs on this machine.
fn of_known(
    state: &State,
    machine: &Machine,
    sighting: Option<DiscoveryReport>,
    now: Timestamp,
) -> Decision {
    let stored = state.inventory(machine.uuid);
    let news = sighting.filter(|new| {
        stored.is_none_or(|it| {
            (!it.says(new) || state.is_inventory_outdated(it, now))
                && it.seen_at.plus_secs(WRITE_SECS.0) <= now
        })
    });
    let write = news.map(|sighting| {
        (
            Actor(format!("machine:{}", machine.uuid)),
            DiscoveryCommand::Inventory {
                machine: machine.uuid,
                sighting,
            },
        )
    });
    let is_switched = state
        .power(machine.uuid)
        .is_some_and(|it| it.open_order().is_some());
    let plan = machine
        .macs
        .first()
        .map(|mac| state.boot_plan(&BootClient { mac: *mac }).target);
    let instruction = match plan {
        _ if state.bootenv_of(machine) == DISCOVERY || is_switched => wait(&format!(
            "this is machine {}; it waits for an install",
            machine.name
        )),
        // It could only wait for longer after a restart.
        Some(BootTarget::Hold { .. }) => wait(&format!(
            "this is machine {0}; it waits, see: muster boot explain {0}",
            machine.name
        )),
        _ => restart(&format!(
            "this is machine {}; it boots {}",
            machine.name,
            state.bootenv_of(machine)
        )),
    };
    (instruction, write)
}

fn of_unknown(state: &State, sighting: DiscoveryReport, now: Timestamp) -> Decision {
    let (mac, agent) = (sighting.mac, sighting.agent);
    let own = Actor(format!("discovered:{mac}"));
    let found = match state.discovered_as(&sighting) {
        Some(found) if found.ignored => {
            return (restart("this machine is ignored, and boots its disk"), None);
        }
        Some(found)
            if found.sighting == sighting && now < found.seen_at.plus_secs(WRITE_SECS.1) =>
        {
            found
        }
        Some(found) if now < found.seen_at.plus_secs(WRITE_SECS.0) => {
            // The pause of a large site would keep its news from the rules for minutes.
            let soon = AgentInstruction {
                pause_secs: Some(WRITE_SECS.0),
                ..wait("reporting")
            };
            return (soon, None);
        }
        None if state.check_room_to_discover(now).is_err() => {
            return (
                wait("too many machines are being discovered; this one waits"),
                None,
            );
        }
        _ => {
            return (
                wait("reporting"),
                Some((own, DiscoveryCommand::Found(sighting))),
            );
        }
    };
    let actor = match state.judge(found, now) {
        // The reason names objects of the site, and this machine is a stranger.
        Judgement::Wait(_) => {
            return (
                wait(&format!(
                    "this machine is discovered; to accept it, run: muster machines accept {mac}"
                )),
                None,
            );
        }
        Judgement::Accept {
            rule: Some(rule), ..
        }
        | Judgement::OverLimit(rule) => Actor(format!("rule:{}", rule.name)),
        Judgement::Accept { machine, .. } => Actor(format!("expected:{}", machine.name)),
    };
    (
        wait("reporting"),
        Some((actor, DiscoveryCommand::Judge { mac, agent })),
    )
}
