//! Claims: each [`holder`] asks any node for machines of one small pool, and gives them back. The [`agent`] of a machine
//! erases it for the next one. The [`ledger`] holds what holders were told against each other, and against what has
//! happened on the machines.

mod agent;
mod holder;
mod ledger;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muster_storage::command::ClaimCommand;
use muster_storage::model::{Mac, Object, PoolPhase, Pooled};
use muster_storage::{Actor, Command, Effect, Proposal, Rejection, State};
use parking_lot::Mutex;
use serde_json::{from_value, json};
use uuid::Uuid;

use self::ledger::Ledger;
use crate::chance::Chance;
use crate::jobs::put;
use crate::mutant::Mutant;
use crate::world::{Life, World};

const POOL: &str = "lab";
/// Fewer than the holders want together.
const MACHINES: u8 = 6;
/// Holders at a time.
const HOLDERS: u64 = 4;
/// After the mending each machine must be free within this.
const ENDING: Duration = Duration::from_secs(180);
/// A run with fewer claims has not tried enough. So many need some machine twice.
const GRANTED_MIN: usize = 10;

/// Whether a run has claims. The mutants of other parts run without, so that their stored seeds do not depend on claims.
pub fn is_in(seed: u64, mutant: Option<Mutant>) -> bool {
    seed % 4 == 2 && mutant.is_none_or(Mutant::needs_claims)
}

/// The writes that make the pool with its workflow, and offer its machines.
pub fn site() -> Vec<Command> {
    let task = json!({"name": "wipe", "script": "true"});
    let workflow = json!({"name": "give-back", "steps": [{"task": "wipe"}]});
    let pool = json!({"name": POOL, "release_workflow": "give-back", "allow_unerased_disks": true});
    let mut writes = vec![
        put(from_value(task).map(Object::Task)),
        put(from_value(workflow).map(Object::Workflow)),
        put(from_value(pool).map(Object::MachinePool)),
    ];
    for (number, uuid) in (1..=MACHINES).zip(machines()) {
        let machine = json!({
            "name": format!("m{number}"),
            "uuid": uuid,
            "macs": [Mac([0x52, 0x54, 0, 3, 0, number])],
            "labels": {"rack": format!("r{}", number % 3)},
        });
        writes.push(put(from_value(machine).map(Object::Machine)));
    }
    let offer = ClaimCommand::Offer {
        pool: POOL.to_owned(),
        machines: machines().collect(),
    };
    writes.push(offer.into());
    writes
}

fn machines() -> impl Iterator<Item = Uuid> {
    (1..=MACHINES).map(|number| Uuid::from_u128(number.into()))
}

/// The claims of a run.
pub struct Claims {
    world: Arc<World>,
    /// Not that of the world, from which the faults are drawn.
    chance: Chance,
    ledger: Mutex<Ledger>,
    over: AtomicBool,
}

impl Claims {
    /// Starts holders and agents.
    pub fn start(world: &Arc<World>, seed: u64) -> Arc<Self> {
        let claims = Arc::new(Self {
            world: Arc::clone(world),
            chance: Chance::new(!seed),
            ledger: Mutex::default(),
            over: AtomicBool::new(false),
        });
        for machine in machines() {
            tokio::spawn(agent::serve(Arc::clone(&claims), machine));
        }
        for client in 0..HOLDERS {
            tokio::spawn(holder::come_and_go(Arc::clone(&claims), client));
        }
        tokio::spawn(holder::tidy_up(Arc::clone(&claims)));
        claims
    }

    /// Nobody claims anything more, once enough claims were granted.
    pub fn end(&self) {
        self.over.store(true, Ordering::Relaxed);
    }

    fn has_done_enough(&self) -> bool {
        self.over.load(Ordering::Relaxed) && self.ledger.lock().granted() >= GRANTED_MIN
    }

    /// Each machine must be free again, and have been erased.
    pub async fn check(&self) {
        let oracle = &self.world.oracle;
        let is_quiet = |_: &World| self.has_done_enough() && oracle.with_state(not_free).is_none();
        if !self.world.wait(ENDING, is_quiet).await {
            return oracle.violated(match oracle.with_state(not_free) {
                Some(pooled) => format!("{pooled:?} is not free although everything is mended"),
                None => "not enough claims were granted".to_owned(),
            });
        }
        self.judge(|ledger| ledger.check_all_erased());
    }

    /// Writes into the ledger. What it refuses is a violation.
    fn judge(&self, write: impl FnOnce(&mut Ledger) -> Result<(), String>) {
        let verdict = write(&mut self.ledger.lock());
        if let Err(wrong) = verdict {
            self.world.oracle.violated(wrong);
        }
    }

    fn any_life(&self) -> Option<Life> {
        self.world.life(self.chance.pick(&self.world.alive())?)
    }
}

fn not_free(state: &State) -> Option<Pooled> {
    let mut all = state.all_pooled();
    all.find(|it| it.phase != PoolPhase::Free).cloned()
}

/// All holders have one user, so that only their names keep them apart.
fn user() -> Actor {
    Actor("builder".into())
}

/// What a node answers to a write; nothing when that is not known.
async fn ask(life: &Life, command: Command) -> Option<Result<Effect, Rejection>> {
    let proposal = Proposal {
        actor: user(),
        ..life.cluster.own_proposal(command)
    };
    let proposed = life.cluster.propose(proposal);
    let outcome = life.dead.run_until_cancelled(proposed).await?.ok()?;
    Some(outcome.result)
}
