//! Jobs: people order one after the other, and agents call any node for their steps. Agents and machines die, and answers
//! are lost. The machines count what runs on them (invariant 17).

mod agent;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muster_storage::command::{Admission, JobCommand, JobOrder, PutMode, Steering};
use muster_storage::model::{Mac, Object, RunPhase, Sha256, StepOutcome};
use muster_storage::{Command, State};
use parking_lot::Mutex;
use serde_json::{from_value, json};
use tokio::time::sleep;
use uuid::Uuid;

use super::mutant::Mutant;
use super::world::World;

const MACHINES: u8 = 8;
const AT_ONCE: usize = 3;
/// After the mending each job must end within this.
const ENDING: Duration = Duration::from_secs(180);
/// A run in which fewer scripts have ended has not tried enough.
const ENDED_MIN: usize = 10;

/// Whether a seed has jobs. They make a run longer, so not all have.
pub fn is_in(seed: u64) -> bool {
    seed.is_multiple_of(4)
}

/// The writes that make the workflow, and the machines with their agents.
pub fn site() -> Vec<Command> {
    let put = |object: Result<Object, _>| Command::Put {
        object: object.expect("an object"),
        mode: PutMode::Apply,
    };
    let steps = json!([{"task": "work"}, {"task": "work"}, {"reboot": true}, {"task": "work"}]);
    let mut writes = vec![
        put(from_value(json!({"name": "work", "script": "true"})).map(Object::Task)),
        put(from_value(json!({"name": "rolling", "steps": steps})).map(Object::Workflow)),
    ];
    for (number, machine) in (1..).zip(machines()) {
        let (token, macs) = (Sha256([number; 32]), [Mac([0x52, 0x54, 0, 2, 0, number])]);
        writes.extend([
            put(
                from_value(json!({"name": format!("m{number}"), "uuid": machine, "macs": macs}))
                    .map(Object::Machine),
            ),
            JobCommand::Invite { machine, token }.into(),
            JobCommand::Enroll {
                machine,
                by: Admission::Invitation(token),
                secret: token,
            }
            .into(),
        ]);
    }
    writes
}

fn machines() -> impl Iterator<Item = Uuid> {
    (1..=MACHINES).map(|it| Uuid::from_u128(it.into()))
}

/// One step of one job on one machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Script {
    job: u64,
    machine: Uuid,
    step: usize,
}

/// What has really happened on the machines.
#[derive(Default)]
struct Scripts {
    begun: BTreeSet<Script>,
    running: BTreeSet<Script>,
    ended: BTreeSet<Script>,
}

/// The jobs of a run.
pub struct Jobs {
    world: Arc<World>,
    scripts: Mutex<Scripts>,
    over: AtomicBool,
}

impl Jobs {
    /// Starts people and agents.
    pub fn start(world: &Arc<World>) -> Arc<Self> {
        let jobs = Arc::new(Self {
            world: Arc::clone(world),
            scripts: Mutex::default(),
            over: AtomicBool::new(false),
        });
        for machine in machines() {
            tokio::spawn(agent::serve(Arc::clone(&jobs), machine));
        }
        tokio::spawn(Arc::clone(&jobs).order_and_skip());
        jobs
    }

    /// Nobody orders anything more.
    pub fn end(&self) {
        self.over.store(true, Ordering::Relaxed);
    }

    /// Each job must end, and a script that is said to be done must have run to its end.
    pub async fn check(&self) {
        let oracle = &self.world.oracle;
        if !self
            .world
            .wait(ENDING, |_| oracle.with_state(open_job).is_none())
            .await
        {
            return oracle.violated("a job does not end although everything is mended");
        }
        let results = oracle.with_state(|state| {
            let runs = state
                .all_jobs()
                .flat_map(|(job, _)| state.runs(job.id).map(move |run| (job, run)));
            Vec::from_iter(runs.flat_map(|(job, run)| {
                let of_scripts = run.results.iter().filter(|it| job.task(it.step).is_some());
                of_scripts.map(|it| {
                    (
                        Script {
                            job: job.id,
                            machine: run.machine,
                            step: it.step,
                        },
                        it.outcome,
                    )
                })
            }))
        });
        let scripts = self.scripts.lock();
        for (script, outcome) in results {
            oracle.count(&format!("scripts {outcome:?}").to_lowercase(), 1);
            if outcome == StepOutcome::Done && !scripts.ended.contains(&script) {
                oracle.violated(format!(
                    "{script:?} is said to be done, but has not run to its end"
                ));
            }
        }
        if scripts.ended.len() < ENDED_MIN {
            oracle.violated("not enough scripts have run");
        }
    }

    /// Nobody says `retry`, so no script may run twice.
    async fn order_and_skip(self: Arc<Self>) {
        loop {
            sleep(self.world.chance.millis(100..1000)).await;
            let Some(life) = self.world.any_life() else {
                continue;
            };
            let command = life.cluster.read(|state| match open_job(state) {
                Some(job) => {
                    (state.count_runs(job, RunPhase::is_stuck) > 0).then(|| JobCommand::Steer {
                        job,
                        how: Steering::Skip,
                        machines: Vec::new(),
                    })
                }
                None => (!self.over.load(Ordering::Relaxed)).then(|| {
                    JobCommand::Order(JobOrder {
                        name: "rolling".to_owned(),
                        machines: machines().collect(),
                        at_once: AT_ONCE.try_into().ok(),
                        ..JobOrder::default()
                    })
                }),
            });
            if let Some(command) = command {
                let proposed = life
                    .cluster
                    .propose(life.cluster.own_proposal(command.into()));
                life.dead.run_until_cancelled(proposed).await;
            }
        }
    }

    /// Runs a script on its machine. False if the machine loses its power meanwhile.
    async fn run(&self, script: Script) -> bool {
        let World { oracle, chance, .. } = &*self.world;
        oracle.note(format!("{script:?} begins"));
        {
            let mut scripts = self.scripts.lock();
            // That mutant shows that the limit is checked, so nothing else may catch it.
            if !scripts.begun.insert(script)
                && self.world.mutant != Some(Mutant::PlaceWithoutQuorum)
            {
                oracle.violated(format!("{script:?} runs a second time"));
            }
            scripts.running.insert(script);
            if scripts.running.len() > AT_ONCE {
                oracle.violated(format!("too many machines are busy: {:?}", scripts.running));
            }
        }
        sleep(chance.millis(10..if chance.once_in(4) { 5000 } else { 500 })).await;
        let (mut scripts, ends) = (self.scripts.lock(), !chance.once_in(15));
        scripts.running.remove(&script);
        scripts.ended.extend(ends.then_some(script));
        ends
    }
}

fn open_job(state: &State) -> Option<u64> {
    let (job, status) = state.all_jobs().next_back()?;
    status.phase.is_open().then_some(job.id)
}
