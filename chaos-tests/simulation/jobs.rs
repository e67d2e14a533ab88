//! Jobs: [`people`] order workflows that are [`draw`]n from the seed, and each [`agent`] calls any node for its steps.
//! Scripts fail, agents and machines die, and answers are lost. The machines note what happens on them, and the
//! [`judge`] holds that against the workflow and the dry run (invariant 17).

mod agent;
mod draw;
mod judge;
mod people;

pub use agent::{PATIENCE, report};
pub use draw::{put, site};

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muster_storage::model::{Run, StepOutcome};
use muster_storage::state::JobPlan;
use muster_storage::{Revision, State};
use parking_lot::Mutex;
use tokio::time::sleep;
use uuid::Uuid;

use self::draw::Drawn;
use self::judge::EndedJob;
use crate::mutant::Mutant;
use crate::world::World;

/// After the mending each job must end within this.
const ENDING: Duration = Duration::from_secs(180);
/// A run in which fewer scripts have succeeded has not tried enough.
const SUCCEEDED_MIN: usize = 10;

/// Whether a seed has jobs. They make a run longer, so not all have.
pub fn is_in(seed: u64) -> bool {
    seed.is_multiple_of(4)
}

/// One step of one job for one machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    job: u64,
    machine: Uuid,
    step: usize,
}

/// How a script or a reboot has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SimulatedEnding {
    Succeeded,
    Failed,
    /// The machine has lost its power while the script ran.
    PowerLost,
    Rebooted,
}

/// A script or a reboot that has really happened.
#[derive(Debug)]
struct Act {
    turn: Turn,
    /// The machine on which it has happened.
    worker: Uuid,
    /// When, by [`History::tick`].
    began: u64,
    ended: u64,
    ending: SimulatedEnding,
    /// Whether a cancel was committed before its end.
    is_called_off: bool,
}

/// A cancel that a person has asked for. It may not have been committed.
#[derive(Clone, Copy)]
struct Cancel {
    /// None for the whole job.
    machine: Option<Uuid>,
    /// When, by [`History::tick`].
    asked: u64,
}

/// What people were told and have said, and what has really happened on the machines.
#[derive(Default)]
struct History {
    moment: u64,
    /// The dry run of each workflow.
    plans: BTreeMap<String, JobPlan>,
    /// By the number of their job.
    cancels: BTreeMap<u64, Cancel>,
    scripts_begun: BTreeSet<Turn>,
    /// In the order in which they have ended.
    acts: Vec<Act>,
}

impl History {
    /// A moment after all earlier ones. Two things can happen at the same virtual time.
    fn tick(&mut self) -> u64 {
        self.moment += 1;
        self.moment
    }
}

/// The jobs of a run.
pub struct Jobs {
    world: Arc<World>,
    drawn: Vec<Drawn>,
    history: Mutex<History>,
    over: AtomicBool,
}

impl Jobs {
    /// Starts people and agents.
    pub fn start(world: &Arc<World>, seed: u64) -> Arc<Self> {
        let jobs = Arc::new(Self {
            world: Arc::clone(world),
            drawn: draw::orders(seed),
            history: Mutex::default(),
            over: AtomicBool::new(false),
        });
        for machine in draw::machines() {
            tokio::spawn(agent::serve(Arc::clone(&jobs), machine));
        }
        tokio::spawn(people::steer(Arc::clone(&jobs)));
        jobs
    }

    /// Nobody orders anything more, once enough scripts have run.
    pub fn end(&self) {
        self.over.store(true, Ordering::Relaxed);
    }

    fn is_over(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }

    fn has_done_enough(&self) -> bool {
        let history = self.history.lock();
        let acts = history.acts.iter();
        let succeeded = acts
            .filter(|it| it.ending == SimulatedEnding::Succeeded)
            .count();
        self.is_over() && succeeded >= SUCCEEDED_MIN
    }

    /// Each job must end, and must have done what its workflow and its dry run say.
    pub async fn check(&self) {
        let oracle = &self.world.oracle;
        let is_quiet = |_: &World| self.has_done_enough() && oracle.with_state(open_job).is_none();
        if !self.world.wait(ENDING, is_quiet).await {
            return oracle.violated(match oracle.with_state(open_job) {
                Some(job) => format!(
                    "job {job} does not end although everything is mended: {}",
                    oracle.with_state(|state| described(state, job))
                ),
                None => "not enough scripts have run".to_owned(),
            });
        }
        for job in oracle.with_state(|it| Vec::from_iter(it.all_jobs().map(|(job, _)| job.id))) {
            oracle.count("jobs", 1);
            if let Err(wrong) = self.judge(job) {
                let job = oracle.with_state(|state| described(state, job));
                oracle.violated(format!("{wrong}; {job}"));
            }
        }
    }

    fn judge(&self, job: u64) -> Result<(), String> {
        let oracle = &self.world.oracle;
        let name = oracle.with_state(|state| state.job(job).map(|(it, _)| it.name.clone()));
        let runs =
            oracle.with_state(|state| Vec::from_iter(state.runs(job).map(|it| Run::clone(it))));
        for result in runs.iter().flat_map(|it| &it.results) {
            oracle.count(&format!("steps {:?}", result.outcome).to_lowercase(), 1);
        }
        let name = name.ok_or("a job is gone")?;
        let drawn = self.drawn.iter().find(|it| it.order.name == name);
        let history = self.history.lock();
        let case = EndedJob {
            drawn: drawn.ok_or("nobody has drawn a job")?,
            plan: history.plans.get(&name).ok_or("nobody has ordered a job")?,
            runs: &runs,
            acts: Vec::from_iter(history.acts.iter().filter(|it| it.turn.job == job)),
            cancel: history.cancels.get(&job).copied(),
        };
        case.judge()
    }

    /// Runs a script on the machine `worker`.
    async fn run(&self, turn: Turn, worker: Uuid, start: Revision) -> SimulatedEnding {
        let World { oracle, chance, .. } = &*self.world;
        let is_first = self.history.lock().scripts_begun.insert(turn);
        // That mutant shows that the limit is checked, so this must not catch it.
        if !is_first && self.world.mutant != Some(Mutant::PlaceWithoutQuorum) {
            oracle.violated(format!("{turn:?} runs a second time"));
        }
        // Without faults a long script shows nothing new, and makes the run longer.
        let is_long = chance.once_in(5) && !self.is_over();
        let takes = chance.millis(10..if is_long { 5000 } else { 500 });
        let ending = match chance.range(0..15) {
            0 => SimulatedEnding::PowerLost,
            1 => SimulatedEnding::Failed,
            _ => SimulatedEnding::Succeeded,
        };
        self.act((turn, start), worker, takes, ending).await;
        ending
    }

    /// Takes a machine down until it has booted again.
    async fn reboot(&self, turn: Turn, start: Revision) {
        let takes = self.world.chance.millis(100..1000);
        self.act(
            (turn, start),
            turn.machine,
            takes,
            SimulatedEnding::Rebooted,
        )
        .await;
    }

    async fn act(
        &self,
        (turn, start): (Turn, Revision),
        worker: Uuid,
        takes: Duration,
        ending: SimulatedEnding,
    ) {
        let oracle = &self.world.oracle;
        oracle.note(format!(
            "{turn:?} begins on {worker}: {ending:?} in {takes:?}"
        ));
        let began = self.history.lock().tick();
        sleep(takes).await;
        let is_called_off = oracle.with_state(|state| {
            let run = state.run_of(turn.job, turn.machine);
            let mut results = run.into_iter().flat_map(|it| &it.results);
            results.any(|it| it.start == Some(start) && it.outcome == StepOutcome::Cancelled)
        });
        let mut history = self.history.lock();
        let ended = history.tick();
        history.acts.push(Act {
            turn,
            worker,
            began,
            ended,
            ending,
            is_called_off,
        });
    }
}

fn open_job(state: &State) -> Option<u64> {
    let (job, status) = state.all_jobs().next_back()?;
    status.phase.is_open().then_some(job.id)
}

/// What somebody needs to understand why a job has broken a rule.
fn described(state: &State, id: u64) -> String {
    let Some((job, status)) = state.job(id) else {
        return String::new();
    };
    let mut lines = vec![format!("{status:?}"), format!("{:?}", job.blocks)];
    for (number, step) in job.steps.iter().enumerate() {
        lines.push(format!(
            "step {number}: {} in group {}",
            step.work, step.group
        ));
    }
    for run in state.runs(id) {
        let results = Vec::from_iter(run.results.iter().map(|it| (it.step, it.outcome)));
        let (name, phase, step) = (&run.name, run.phase, run.step);
        lines.push(format!(
            "{name} is {phase} at step {step}, after {results:?}"
        ));
    }
    lines.join("\n  ")
}
