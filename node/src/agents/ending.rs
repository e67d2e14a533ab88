//! Commits how a script has ended. All that it has said is masked, and its log goes to the disks of the nodes first.

use std::time::Duration;

use axum::Json;
use axum::body::HttpBody as _;
use axum::extract::{Request, State as Shared};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_raft::{Cluster, Keyring};
use muster_storage::command::{JobCommand, StepReport};
use muster_storage::model::{Environment, NextAction, ReturnedFile, ScriptLog, Sha256};
use muster_storage::{Revision, State};
use muster_types::agent::{AgentAnswer, MESSAGE_MAX, ScriptEnding, Ticket};
use muster_types::mask::Mask;
use uuid::Uuid;

use super::call::reboot_ticket;
use super::files::{self, FilesVerdict};
use super::{AgentRefusal, Agents, Claim, outputs, read, secrets};

/// The most characters of a message that are proposed. The state keeps fewer.
const SAID_MAX: usize = 1000;

/// How long a result waits until other nodes have its log.
const SPREAD_WAIT: Duration = Duration::from_secs(3);

pub(super) async fn answer(
    Shared(agents): Shared<Agents>,
    request: Request,
) -> Result<Json<AgentAnswer>, AgentRefusal> {
    let (cluster, claim) = (&agents.cluster, Claim::of(request.headers())?);
    let environment = cluster.read(|state| claim.check(state))?;
    let size = request
        .body()
        .size_hint()
        .upper()
        .and_then(|it| usize::try_from(it).ok());
    let size = size.unwrap_or(MESSAGE_MAX).min(MESSAGE_MAX);
    let _memory = agents
        .turns
        .wait_for_memory(size)
        .await
        .ok_or_else(AgentRefusal::busy)?;
    let ending: ScriptEnding = read(request, MESSAGE_MAX).await?;
    agents.check_quorum()?;
    let _turn = agents
        .turns
        .wait_to_end()
        .await
        .ok_or_else(AgentRefusal::busy)?;
    let ticket = ending.ticket;
    let awaited = |state: &State| awaited_for(state, claim.machine, environment, ticket);
    let mut machine = cluster.read(awaited);
    if machine.is_none() {
        machine = cluster
            .read_linear(awaited)
            .await
            .map_err(AgentRefusal::unavailable)?;
    }
    if let Some(machine) = machine {
        let mut ending = maskable(&agents, machine, ending);
        let verdict = files::judge(&agents, claim.machine, &ending).await?;
        let returned = match verdict {
            FilesVerdict::Wanted(name) => {
                return Ok(Json(AgentAnswer {
                    wanted_file: Some(name),
                    ..AgentAnswer::default()
                }));
            }
            FilesVerdict::Safe(returned) => returned,
            FilesVerdict::Lost(why) => {
                ending.lose_files(&why);
                Vec::new()
            }
        };
        commit(&agents, claim.machine, machine, ending, returned).await?;
    }
    Ok(Json(AgentAnswer::default()))
}

/// Takes the log and the message out of an ending if this node does not know the secrets that may be in them.
fn maskable(agents: &Agents, machine: Uuid, ending: ScriptEnding) -> ScriptEnding {
    let Ticket { job, start } = ending.ticket;
    let are_gone = agents.cluster.read(|state| {
        let run = state.run_of(job, machine);
        run.is_some_and(|run| secrets::are_gone(state, run))
    });
    if !are_gone || agents.logs.is_open(start) {
        return ending;
    }
    ScriptEnding {
        message:
            "its log is not kept, because the secrets to mask were deleted with the end of the job"
                .to_owned(),
        log: String::new(),
        left_out: 0,
        ..ending
    }
}

/// The machine whose step waits for this ending from the agent of `worker`.
fn awaited_for(
    state: &State,
    worker: Uuid,
    environment: Environment,
    ticket: Ticket,
) -> Option<Uuid> {
    let start = Revision(ticket.start);
    let machine = state.run_with_start(worker, ticket.job, start)?.machine;
    let is_awaited = state.awaits_report(ticket.job, machine, start)
        || reboot_ticket(state, worker) == Some(ticket);
    let is_foreign = state.is_foreign_script(ticket.job, machine, start, environment);
    (is_awaited && !is_foreign).then_some(machine)
}

async fn commit(
    agents: &Agents,
    worker: Uuid,
    machine: Uuid,
    ending: ScriptEnding,
    returned: Vec<ReturnedFile>,
) -> Result<(), AgentRefusal> {
    let cluster = &agents.cluster;
    let Ticket { job, start } = ending.ticket;
    let keyring = cluster.keyring().map_err(AgentRefusal::unavailable)?;
    let mut hidden = cluster.read(|state| {
        let run = state.run_of(job, machine);
        run.map(|run| secrets::of_job(state, &keyring, run, worker))
            .unwrap_or_default()
    });
    hidden.extend(agents.logs.secrets(start).iter().map(ToString::to_string));
    // The script may have printed these before it wrote them down.
    hidden.extend(secrets::of_script(ending.secrets.values()));
    let (ending, bytes) = tokio::task::spawn_blocking(move || masked(ending, &Mask::of(&hidden)))
        .await
        .map_err(AgentRefusal::unavailable)??;

    let mut report = report_of(cluster, &keyring, machine, &ending);
    report.files = returned;
    let sha256 = Sha256::of(&bytes);
    let size = bytes.len() as u64;
    // Nothing has run for a reboot that was refused.
    if cluster.read(|state| reboot_ticket(state, worker)) != Some(ending.ticket) {
        report.log = Some(ScriptLog {
            sha256,
            size,
            left_out: ending.left_out,
        });
    }
    let _kept = cluster.keep_blob(sha256);
    let is_known =
        cluster.read(|state| state.is_log(&sha256)) && cluster.blobs().size(&sha256).is_some();
    // A failure pauses its job, so these logs are few.
    if size > 0 && !is_known && (!ending.done || cluster.read(State::has_room_for_logs)) {
        store(cluster, bytes).await;
    }
    agents
        .write(worker, JobCommand::Report(report.into()))
        .await?
        .map_err(AgentRefusal::unavailable)?;
    agents.logs.remove(start);
    agents.files.remove(start);
    Ok(())
}

/// The ending and the bytes of its log, without secrets. An output that has one becomes a secret.
fn masked(mut ending: ScriptEnding, mask: &Mask) -> Result<(ScriptEnding, Vec<u8>), AgentRefusal> {
    let mut bytes = BASE64_STANDARD
        .decode(std::mem::take(&mut ending.log))
        .map_err(|_| AgentRefusal::malformed())?;
    let size = bytes.len() as u64;
    if size > ScriptLog::HEAD + ScriptLog::TAIL || ending.left_out > 0 && size < ScriptLog::HEAD {
        return Err(AgentRefusal::malformed());
    }
    let mut in_doubt = 0..0;
    if let Some((head, tail)) = bytes.split_at_checked(ScriptLog::HEAD as usize)
        && ending.left_out > 0
    {
        in_doubt =
            head.len() - mask.in_doubt_at_end(head)..head.len() + mask.in_doubt_at_start(tail);
    }
    mask.cover(&mut bytes);
    bytes.get_mut(in_doubt).unwrap_or_default().fill(0);

    ending.message = mask.text(&ending.message).chars().take(SAID_MAX).collect();
    for (name, text) in std::mem::take(&mut ending.outputs) {
        if mask.finds_surely(&text) {
            ending.secrets.entry(name).or_insert(text);
        } else {
            ending.outputs.insert(name, text);
        }
    }
    Ok((ending, bytes))
}

/// A script whose outputs cannot be taken has failed.
fn report_of(
    cluster: &Cluster,
    keyring: &Keyring,
    machine: Uuid,
    ending: &ScriptEnding,
) -> StepReport {
    let failure = |message: String| StepReport {
        job: ending.ticket.job,
        machine,
        start: Revision(ending.ticket.start),
        message,
        ..StepReport::default()
    };
    let mut report = failure(ending.message.clone());
    if !ending.done {
        return report;
    }
    report.sequel = Some(if ending.again {
        NextAction::Again
    } else {
        NextAction::Next
    });
    report.reboot = ending.reboot;
    match outputs::add(cluster, keyring, ending, &mut report) {
        Ok(()) => report,
        Err(why) => failure(why),
    }
}

/// A log that cannot be stored never holds up its result. Readers are told that it is missing.
async fn store(cluster: &Cluster, bytes: Vec<u8>) {
    let node = cluster.clone();
    let stored = async {
        let (sha256, size) =
            tokio::task::spawn_blocking(move || muster_journal::store_blob(&node, &bytes))
                .await??;
        let patience = SPREAD_WAIT + cluster.latency().for_write();
        tokio::time::timeout(patience, cluster.spread(sha256, size)).await??;
        Ok::<_, Box<dyn std::error::Error + Send + Sync>>(())
    };
    if let Err(error) = stored.await {
        tracing::warn!(%error, "the log of a step is not on a quorum of the nodes");
    }
}
