//! The agent of a machine in the pool. It runs the one script of a release, which fails now and then.

use std::sync::Arc;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::command::{Admission, JobCommand, StepReport};
use muster_storage::model::{AgentProcess, NextAction, Sha256};
use muster_storage::state::AgentAction;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::{Claims, ask};
use crate::jobs::{PATIENCE, report};
use crate::world::Life;

/// Calls any node for work, for the whole run.
pub async fn serve(claims: Arc<Claims>, machine: Uuid) {
    let is_enrolled = |state: &State| {
        let agents = state.agents_of(machine);
        agents.is_some_and(|it| it.os.is_some())
    };
    loop {
        sleep(claims.chance.millis(20..400)).await;
        let Some(life) = claims.any_life() else {
            continue;
        };
        // Its credential ends with each release.
        if !life.cluster.read(is_enrolled) {
            enroll(&life, machine).await;
            continue;
        }
        let asked = timeout(PATIENCE, next_script(&life.cluster, machine));
        if let Some(Ok(Some(script))) = life.dead.run_until_cancelled(asked).await {
            erase(&claims, script).await;
        }
    }
}

/// If this fails, the agent finds itself without a credential again.
async fn enroll(life: &Life, machine: Uuid) {
    let token = Sha256([machine.as_bytes()[15]; 32]);
    let enroll = JobCommand::Enroll {
        machine,
        by: Admission::Invitation(token),
        secret: token,
    };
    for command in [JobCommand::Invite { machine, token }, enroll] {
        let _ = ask(life, command.into()).await;
    }
}

/// The script that a node gives out, as the report of its failure.
async fn next_script(cluster: &Cluster, machine: Uuid) -> Option<StepReport> {
    let by = AgentProcess::default();
    let seen = cluster.read(|state| state.errand(machine, &by));
    let AgentAction::Script(start) = cluster.errand(machine, &by, seen).await.ok()? else {
        return None;
    };
    let job = cluster.read(|state| state.script_for(machine, start).map(|(job, _)| job.id))?;
    Some(StepReport {
        job,
        machine,
        start,
        ..StepReport::default()
    })
}

async fn erase(claims: &Claims, mut result: StepReport) {
    let (oracle, machine) = (&claims.world.oracle, result.machine);
    sleep(claims.chance.millis(10..1000)).await;
    let has_succeeded = !claims.chance.once_in(5);
    let ending = if has_succeeded { "done" } else { "failed" };
    oracle.note(format!("the erase of {machine} is {ending}"));
    oracle.count(&format!("erases {ending}"), 1);
    claims.judge(|ledger| ledger.erase(machine, has_succeeded));
    result.sequel = has_succeeded.then_some(NextAction::Next);
    report(&claims.world, machine, result).await;
}
