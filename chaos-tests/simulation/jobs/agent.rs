//! An agent, and how a node answers it. The nodes alone must keep a script from running twice, so this agent does not
//! remember what it has run.

use std::sync::Arc;
use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::command::{JobCommand, StepReport};
use muster_storage::model::{AgentProcess, NextAction, Run, RunPhase};
use muster_storage::state::AgentAction;
use muster_storage::{Revision, State};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::{Jobs, SimulatedEnding, Turn};
use crate::mutant::Mutant;
use crate::world::World;

/// How long an agent waits for an answer.
pub const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Clone, Copy)]
enum AgentWork {
    Script(Turn, Revision),
    Reboot(Turn, Revision),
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
            Some(AgentWork::Script(turn, start)) => {
                let ending = jobs.run(turn, machine, start).await;
                if ending == SimulatedEnding::PowerLost {
                    sleep(chance.millis(100..1000)).await;
                    start_again(&mut by, true);
                    continue;
                }
                // The result is on the disk, so it outlives the agent and a loss of power.
                if chance.once_in(5) {
                    start_again(&mut by, chance.once_in(2));
                }
                let has_succeeded = ending == SimulatedEnding::Succeeded;
                let result = StepReport {
                    job: turn.job,
                    machine: turn.machine,
                    start,
                    sequel: has_succeeded.then_some(NextAction::Next),
                    // Whether its task has `reboots` or not.
                    reboot: has_succeeded && asks_for_reboot(world, turn),
                    ..StepReport::default()
                };
                report(world, machine, result).await;
            }
            Some(AgentWork::Reboot(turn, start)) => {
                jobs.reboot(turn, start).await;
                start_again(&mut by, true);
            }
        }
    }
}

/// Whether a script asks for a reboot. As with an update, most machines do so at some steps, and none at the others.
fn asks_for_reboot(world: &World, turn: Turn) -> bool {
    let is_update = (turn.job + turn.step as u64).is_multiple_of(4);
    let is_delegated = world.oracle.with_state(|state| {
        let run = state.run_of(turn.job, turn.machine);
        run.is_some_and(|it| it.delegates.contains_key(&turn.step))
    });
    is_update && !is_delegated && !world.chance.once_in(4)
}

/// Repeats a result until the agent of this machine has heard that it is committed.
pub async fn report(world: &World, machine: Uuid, report: StepReport) {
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

/// The present step of a machine, with its start if it has one.
fn turn_of(run: &Run) -> (Turn, Revision) {
    let turn = Turn {
        job: run.job,
        machine: run.machine,
        step: run.step,
    };
    (turn, run.start.map_or(Revision(0), |it| it.id))
}

/// The script that a machine runs itself, now or next. A mutant gives it out without a start.
fn own_script(state: &State, machine: Uuid) -> Option<(RunPhase, AgentWork)> {
    let run = state.open_run(machine)?;
    state.job(run.job)?.0.task(run.step)?;
    let is_own = run.after_reboot.is_none() && !run.delegates.contains_key(&run.step);
    let (turn, start) = turn_of(run);
    is_own.then_some((run.phase, AgentWork::Script(turn, start)))
}

fn work_in(state: &State, machine: Uuid, errand: &AgentAction) -> Option<AgentWork> {
    match errand {
        AgentAction::Script(start) => {
            let (turn, start) = turn_of(state.script_for(machine, *start)?.1);
            Some(AgentWork::Script(turn, start))
        }
        AgentAction::Reboot => {
            let (turn, start) = turn_of(state.open_run(machine)?);
            Some(AgentWork::Reboot(turn, start))
        }
        AgentAction::Wait | AgentAction::Propose(_) => None,
    }
}

/// The answer of a node. Three of the mutants are added here.
async fn answer(
    cluster: &Cluster,
    mutant: Option<Mutant>,
    machine: Uuid,
    by: AgentProcess,
) -> Option<AgentWork> {
    let before = cluster.read(|state| own_script(state, machine));
    let has_quorum = cluster.has_quorum();
    match (mutant, before) {
        (Some(Mutant::PlaceWithoutQuorum), Some((RunPhase::Queued, script))) if !has_quorum => {
            return Some(script);
        }
        (Some(Mutant::ScriptToAnyAgent), Some((RunPhase::Running, script))) => return Some(script),
        _ if !has_quorum => return None,
        _ => {}
    }
    let is_rash = mutant == Some(Mutant::ScriptBeforeCommit);
    let patience = if is_rash { PATIENCE / 5 } else { PATIENCE };
    let seen = cluster.read(|state| state.errand(machine, &by));
    match timeout(patience, cluster.errand(machine, &by, seen)).await {
        Ok(Ok(errand)) => cluster.read(|state| work_in(state, machine, &errand)),
        Ok(Err(_)) | Err(_) => {
            let (phase, script) = before?;
            (is_rash && phase == RunPhase::Ready).then_some(script)
        }
    }
}
