//! An agent, and how a node answers it. The nodes alone must keep a script from running twice, so this agent does not
//! remember what it has run.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::Revision;
use muster_storage::command::{JobCommand, StepReport};
use muster_storage::model::{AgentProcess, RunPhase, Sequel};
use muster_storage::state::Errand;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::{Jobs, Script};
use crate::Cluster;
use crate::sim::mutant::Mutant;
use crate::sim::world::World;

/// How long an agent waits for an answer.
const PATIENCE: Duration = Duration::from_secs(5);

enum Work {
    Script(Script, Revision),
    Reboot,
}

/// The agent of one machine, through all of its boots.
pub async fn serve(jobs: Arc<Jobs>, machine: Uuid) {
    let (world, chance) = (&*jobs.world, &jobs.world.chance);
    let (mut by, mut lives) = (AgentProcess::default(), 0);
    let mut start_again = |by: &mut AgentProcess, boots: bool| {
        lives += 1;
        by.id = Uuid::from_u128(lives);
        by.boot = if boots { by.id } else { by.boot };
    };
    loop {
        let mut work = None;
        if let Some(life) = world.any_life() {
            work = life
                .dead
                .run_until_cancelled(answer(&life.cluster, world.mutant, machine, by))
                .await
                .flatten();
        }
        match work {
            None => sleep(chance.millis(20..400)).await,
            // The answer is lost, or the agent dies before it has read it.
            Some(_) if chance.once_in(10) => {
                if chance.once_in(2) {
                    start_again(&mut by, false);
                }
            }
            Some(Work::Script(script, start)) if jobs.run(script).await => {
                // The result is on the disk, so it outlives the agent and a loss of power.
                if chance.once_in(5) {
                    start_again(&mut by, chance.once_in(2));
                }
                report(world, script, start).await;
            }
            Some(_) => {
                sleep(chance.millis(100..1000)).await;
                start_again(&mut by, true);
            }
        }
    }
}

/// Repeats a result until the agent has heard that it is committed.
async fn report(world: &World, Script { job, machine, .. }: Script, start: Revision) {
    let report = StepReport {
        job,
        machine,
        start,
        sequel: Some(Sequel::Next),
        ..StepReport::default()
    };
    loop {
        if let Some(life) = world.any_life() {
            let written = timeout(
                PATIENCE,
                life.cluster
                    .write_for(machine, JobCommand::Report(report.clone().into())),
            );
            if matches!(
                life.dead.run_until_cancelled(written).await,
                Some(Ok(Ok(_)))
            ) && !world.chance.once_in(10)
            {
                return;
            }
        }
        sleep(world.chance.millis(20..400)).await;
    }
}

/// The answer of a node. Three of the mutants are added here.
async fn answer(
    cluster: &Cluster,
    mutant: Option<Mutant>,
    machine: Uuid,
    by: AgentProcess,
) -> Option<Work> {
    let present = || {
        cluster.read(|state| {
            let run = state.open_run(machine)?;
            state.job(run.job)?.0.task(run.step)?;
            let script = Script {
                job: run.job,
                machine,
                step: run.step,
            };
            Some((script, run.phase, run.start.map_or(Revision(0), |it| it.id)))
        })
    };
    let (before, has_quorum) = (present(), cluster.has_quorum());
    match (mutant, before) {
        (Some(Mutant::PlaceWithoutQuorum), Some((script, RunPhase::Queued, start)))
            if !has_quorum =>
        {
            return Some(Work::Script(script, start));
        }
        (Some(Mutant::ScriptToAnyAgent), Some((script, RunPhase::Running, start))) => {
            return Some(Work::Script(script, start));
        }
        _ if !has_quorum => return None,
        _ => {}
    }
    let is_rash = mutant == Some(Mutant::ScriptBeforeCommit);
    let patience = if is_rash { PATIENCE / 5 } else { PATIENCE };
    let seen = cluster.read(|state| state.errand(machine, &by));
    let (script, _, start) = match timeout(patience, cluster.errand(machine, &by, seen)).await {
        Ok(Ok(Errand::Reboot)) => return Some(Work::Reboot),
        Ok(Ok(Errand::Script(_))) => present()?,
        Ok(Ok(_)) => return None,
        Ok(Err(_)) | Err(_) => {
            before.filter(|(_, phase, _)| is_rash && *phase == RunPhase::Ready)?
        }
    };
    Some(Work::Script(script, start))
}
