//! People order one job after the other, skip what is stuck, and now and then cancel. Nobody says `retry`, so no script
//! may run twice.

use std::sync::Arc;

use muster_storage::command::{JobCommand, Steering};
use muster_storage::model::{JobPhase, RunPhase};
use muster_storage::{Actor, State};
use tokio::time::sleep;

use super::{Cancel, Jobs, open_job};

/// Once in so many looks at a job somebody cancels it, or one of its machines.
const CANCEL_ONCE_IN: u64 = 60;

/// Looks at any node from time to time, and says what is to be said.
pub async fn steer(jobs: Arc<Jobs>) {
    loop {
        sleep(jobs.world.chance.millis(100..1000)).await;
        let Some(life) = jobs.world.any_life() else {
            continue;
        };
        let open = life.cluster.read(|state| {
            let job = open_job(state)?;
            Some((job, help_for(state, job)))
        });
        let command = match open {
            Some((job, help)) => cancel(&jobs, job).or(help),
            None => order(&jobs, &life.cluster.actor()),
        };
        if let Some(command) = command {
            let proposed = life
                .cluster
                .propose(life.cluster.own_proposal(command.into()));
            life.dead.run_until_cancelled(proposed).await;
        }
    }
}

/// What a job needs to go on.
fn help_for(state: &State, job: u64) -> Option<JobCommand> {
    let (_, status) = state.job(job)?;
    let how = if state.count_runs(job, RunPhase::is_stuck) > 0 {
        Steering::Skip
    } else if status.phase == JobPhase::Paused && status.is_held {
        Steering::Resume
    } else {
        return None;
    };
    Some(JobCommand::Steer {
        job,
        how,
        machines: Vec::new(),
    })
}

/// At most one for a job, because a second would end it without its steps of `always`.
fn cancel(jobs: &Jobs, job: u64) -> Option<JobCommand> {
    let chance = &jobs.world.chance;
    let mut history = jobs.history.lock();
    if history.cancels.contains_key(&job) || !chance.once_in(CANCEL_ONCE_IN) {
        return None;
    }
    // The machine that was busy last is likely to be in the middle of something.
    let busy = history.acts.last().map(|it| it.turn.machine);
    let machine = busy.filter(|_| chance.once_in(2));
    let asked = history.tick();
    history.cancels.insert(job, Cancel { machine, asked });
    let oracle = &jobs.world.oracle;
    oracle.note(format!("job {job} is to be cancelled, for {machine:?}"));
    oracle.count("jobs to be cancelled", 1);
    Some(JobCommand::Steer {
        job,
        how: Steering::Cancel,
        machines: Vec::from_iter(machine),
    })
}

/// The next order, after its dry run.
fn order(jobs: &Jobs, by: &Actor) -> Option<JobCommand> {
    let oracle = &jobs.world.oracle;
    if jobs.has_done_enough() || oracle.with_state(open_job).is_some() {
        return None;
    }
    let ordered = oracle.with_state(|state| state.all_jobs().count());
    let order = &jobs.drawn[ordered % jobs.drawn.len()].order;
    let plan = oracle.with_state(|state| state.plan(order, by, state.time()));
    if let Some(why) = plan.refusal() {
        oracle.violated(format!("a workflow that was drawn is refused: {why}"));
    }
    jobs.history.lock().plans.insert(order.name.clone(), plan);
    Some(JobCommand::Order(order.clone()))
}
