//! Commits how a script has ended. Its log goes to the disks of the nodes first, and its secrets are encrypted.

use std::time::Duration;

use axum::Json;
use axum::body::HttpBody as _;
use axum::extract::{Request, State as Shared};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_api::param_schemas::Declared;
use muster_raft::{Cluster, Keyring, Purpose};
use muster_storage::command::{JobCommand, StepReport};
use muster_storage::journal::digest;
use muster_storage::model::{Bmc, Log, ObjectKind, Output, OutputValue, Sequel, Task};
use muster_storage::state::Owner;
use muster_storage::{Revision, State};
use muster_types::agent::{Answer, Ending, MESSAGE_MAX};
use serde_json::Value;

use super::{Agents, Claim, Refusal, read};

/// How long a result waits until other nodes have its log.
const SPREAD_WAIT: Duration = Duration::from_secs(3);

pub(super) async fn answer(
    Shared(agents): Shared<Agents>,
    request: Request,
) -> Result<Json<Answer>, Refusal> {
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
        .ok_or_else(Refusal::busy)?;
    let ending: Ending = read(request, MESSAGE_MAX).await?;
    agents.check_quorum()?;
    let _turn = agents.turns.wait_to_end().await.ok_or_else(Refusal::busy)?;
    let (job, machine, start) = (
        ending.ticket.job,
        claim.machine,
        Revision(ending.ticket.start),
    );
    let awaited = |state: &State| {
        state.awaits_report(job, machine, start)
            && !state.is_foreign_script(job, machine, start, environment)
    };
    if !cluster.read(awaited)
        && !cluster
            .read_linear(awaited)
            .await
            .map_err(Refusal::unavailable)?
    {
        return Ok(Json(Answer::default()));
    }
    let mut report = StepReport {
        job,
        machine,
        start,
        sequel: ending.done.then_some(if ending.again {
            Sequel::Again
        } else {
            Sequel::Next
        }),
        reboot: ending.reboot,
        message: ending.message.chars().take(1000).collect(),
        ..StepReport::default()
    };
    let keyring = cluster.keyring().map_err(Refusal::unavailable)?;
    if ending.done
        && let Err(message) = add_outputs(cluster, &keyring, &ending, &mut report)
    {
        report = StepReport {
            job,
            machine,
            start,
            message,
            ..StepReport::default()
        };
    }
    let bytes = BASE64_STANDARD
        .decode(&ending.log)
        .map_err(|_| Refusal::malformed())?;
    let (sha256, size) = (digest(&bytes), bytes.len() as u64);
    if size > Log::HEAD + Log::TAIL || ending.left_out > 0 && size < Log::HEAD {
        return Err(Refusal::malformed());
    }
    report.log = Some(Log {
        sha256,
        size,
        left_out: ending.left_out,
    });
    let _kept = cluster.keep_blob(sha256);
    let is_known =
        cluster.read(|state| state.is_log(&sha256)) && cluster.blobs().size(&sha256).is_some();
    // A failure pauses its job, so these logs are few.
    if size > 0 && !is_known && (!ending.done || cluster.read(State::has_room_for_logs)) {
        store(cluster, bytes).await;
    }
    agents
        .write(machine, JobCommand::Report(report.into()))
        .await?
        .map_err(Refusal::unavailable)?;
    agents.logs.remove(start.0);
    Ok(Json(Answer::default()))
}

/// A log that cannot be stored never holds up its result. Readers are told that it is missing.
async fn store(cluster: &Cluster, bytes: Vec<u8>) {
    let node = cluster.clone();
    let stored = async {
        let (sha256, size) =
            tokio::task::spawn_blocking(move || muster_api::journal::store_blob(&node, &bytes))
                .await??;
        tokio::time::timeout(SPREAD_WAIT, cluster.spread(sha256, size)).await??;
        Ok::<_, Box<dyn std::error::Error + Send + Sync>>(())
    };
    if let Err(error) = stored.await {
        tracing::warn!(%error, "the log of a step is not on a quorum of the nodes");
    }
}

/// The error is why the step has failed.
fn add_outputs(
    cluster: &Cluster,
    keyring: &Keyring,
    ending: &Ending,
    report: &mut StepReport,
) -> Result<(), String> {
    let all = || ending.outputs.iter().chain(&ending.secrets);
    if all().count() > Output::COUNT_MAX
        || all().map(|(_, text)| text.len()).sum::<usize>() > Output::OCTETS_MAX
    {
        return Err(format!(
            "a step can have {} outputs, with {} bytes in all",
            Output::COUNT_MAX,
            Output::OCTETS_MAX
        ));
    }
    if let Some((name, _)) = all().find(|(name, _)| !Output::is_name(name)) {
        return Err(format!(
            "`{}` is no name of an output; {}",
            muster_storage::model::printable(name),
            Output::NAMES
        ));
    }
    let seal = |bytes: &[u8], place: String| {
        keyring
            .seal(Purpose::Params, bytes, &place)
            .map_err(|it| it.to_string())
    };
    for (name, text) in &ending.outputs {
        report
            .outputs
            .insert(name.clone(), OutputValue::Plain(text.clone()));
    }
    for (name, text) in &ending.secrets {
        report.outputs.insert(
            name.clone(),
            OutputValue::Sealed(seal(text.as_bytes(), Output::place(report.job, name))?),
        );
    }
    let keeping = cluster.read(|state| {
        let run = state.open_run(report.machine)?;
        let keeps = &state
            .job(run.job)?
            .0
            .task(run.step)
            .filter(|it| !it.keeps.is_empty())?
            .keeps;
        Some((
            run.name.clone(),
            Vec::from_iter(keeps.iter().map(|it| (it.clone(), state.is_secure(it)))),
            Declared::of(state),
        ))
    });
    let Some((machine, keeps, declared)) = keeping else {
        return Ok(());
    };
    let owner = Owner {
        kind: ObjectKind::Machine,
        key: &machine,
    };
    for (name, is_secure) in keeps {
        let Some((_, text)) = all().find(|(own, _)| **own == name) else {
            continue;
        };
        if name == Task::BMC {
            let wrong = || {
                "the output `bmc` must be a secret with JSON that has `address`, `user` and `password`".to_owned()
            };
            let mut bmc: Bmc = ending
                .secrets
                .get(&name)
                .and_then(|it| serde_json::from_str(it).ok())
                .ok_or_else(wrong)?;
            let password = Value::from(bmc.password.take().ok_or_else(wrong)?);
            bmc.password_sealed = Some(seal(
                password.to_string().as_bytes(),
                owner.place(Bmc::SEALED_NAME),
            )?);
            report.bmc = Some(bmc);
            // No other machine needs this password.
            report.outputs.remove(&name);
            continue;
        }
        if !is_secure && ending.secrets.contains_key(&name) {
            return Err(format!(
                "the output `{name}` is a secret, but its param is not secure; declare it with `secure: true`"
            ));
        }
        let value = declared
            .schemas()
            .typed(&name, text.as_str().into())
            .map_err(|(field, why)| format!("{field}: {why}"))?;
        if is_secure {
            report.sealed.insert(
                name.clone(),
                seal(value.to_string().as_bytes(), owner.place(&name))?,
            );
        } else {
            report.params.insert(name, value);
        }
    }
    Ok(())
}
