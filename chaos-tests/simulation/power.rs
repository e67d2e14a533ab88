//! Power orders: people give them, and leaders carry them out as `muster serve` does.

mod bmc;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muster_bmc::ImageSource;
use muster_bmc::order::{Fence, Firmware, NoTurn, Notes, Patience, carry_out, update_firmware};
use muster_raft::Cluster;
use muster_storage::command::{Claimant, PowerCommand, PutMode};
use muster_storage::model::{
    BmcChange, BmcIdentity, ChangeNote, FirmwareUpdate, Mac, Object, Power, PowerAction, PowerStep,
    Turn,
};
use muster_storage::{Command, ProposalOutcome, State};
use parking_lot::Mutex;
use serde_json::json;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use self::bmc::{Rack, SimulatedBmcSession};
use crate::mutant::Mutant;
use crate::world::{Life, World};

const MACHINES: u8 = 24;
/// How often a leader looks for orders.
const TICK: Duration = Duration::from_millis(200);
/// The pause before a node tries again.
const AGAIN: Duration = Duration::from_secs(1);
/// After the mending each order must end within this. A machine that never obeys is watched for a minute.
const ENDING: Duration = Duration::from_secs(180);
/// A run in which fewer orders are done has not tried enough.
const DONE_MIN: u64 = 10;

/// The machines that get firmware updates. They get other orders only while a flash may run.
const UPDATED: u8 = 8;
/// The artifact of all updates.
const IMAGE: &str = "bios.bin";
/// A simulated flash takes seconds.
const PATIENCE: Patience = Patience {
    look: Duration::from_millis(500),
    quiet: Duration::from_secs(10),
    without_task: Duration::from_secs(30),
    most: Duration::from_secs(60),
};

/// Whether a seed has power orders. They make a run longer, so not all have.
pub fn is_in(seed: u64) -> bool {
    seed % 4 == 3
}

/// The writes that make the machines.
pub fn machines() -> Command {
    let put = |number: u8| {
        let machine = serde_json::from_value(json!({
            "name": format!("m{number}"),
            "uuid": uuid(number),
            "macs": [Mac([0x52, 0x54, 0, 1, 0, number])],
            "bmc": {
                "address": format!("bmc{number}.invalid"),
                "user": "root",
                "password_sealed": {"key": 1, "octets": "01"},
            },
        }));
        Command::Put {
            object: Object::Machine(machine.expect("a machine")),
            mode: PutMode::Apply,
        }
    };
    Command::Many((1..=MACHINES).map(put).collect())
}

fn uuid(number: u8) -> Uuid {
    Uuid::from_u128(number.into())
}

/// The orders of a run.
pub struct Orders {
    world: Arc<World>,
    rack: Arc<Rack>,
    /// The machines on which a node works, with this node.
    working: Mutex<BTreeSet<(u64, Uuid)>>,
    over: AtomicBool,
}

impl Orders {
    /// Starts people and leaders.
    pub fn start(world: &Arc<World>) -> Arc<Self> {
        let orders = Arc::new(Self {
            world: Arc::clone(world),
            rack: Arc::new(Rack::new(world)),
            working: Mutex::default(),
            over: AtomicBool::new(false),
        });
        // The stored seeds of other mutants do not depend on updates.
        let has_updates = matches!(world.mutant, None | Some(Mutant::FlashAgain));
        for number in 1..=MACHINES {
            tokio::spawn(Arc::clone(&orders).give(uuid(number), has_updates && number <= UPDATED));
        }
        tokio::spawn(Arc::clone(&orders).begin());
        orders
    }

    /// Nobody orders anything more.
    pub fn end(&self) {
        self.over.store(true, Ordering::Relaxed);
    }

    /// Each order must end, and what is said of it must be true.
    pub async fn check(&self) {
        let oracle = &self.world.oracle;
        let is_quiet = |_: &World| {
            self.working.lock().is_empty()
                && oracle
                    .power_orders()
                    .iter()
                    .all(|(_, it)| it.ended.is_some())
        };
        if !self.world.wait(ENDING, is_quiet).await {
            return oracle.violated("a power order does not end although everything is mended");
        }
        for (machine, order) in oracle.power_orders() {
            oracle.count(&format!("power orders {}", order.phase), 1);
            self.rack.check(machine, &order);
        }
        if oracle.counts().get("power orders done") < Some(&DONE_MIN) {
            oracle.violated("not enough power orders are done");
        }
    }

    /// Gives orders for one machine, at any node.
    async fn give(self: Arc<Self>, machine: Uuid, gets_updates: bool) {
        use PowerAction::{Cycle, Netboot, Off, On, Reset};
        let (world, chance) = (&self.world, &self.world.chance);
        loop {
            sleep(chance.millis(0..3000)).await;
            if self.over.load(Ordering::Relaxed) {
                return;
            }
            let life = world.any_life();
            let is_open =
                |state: &State| state.power(machine).and_then(Power::open_order).is_some();
            let may_flash =
                |state: &State| state.power(machine).is_some_and(|power| power.may_flash);
            let competes = world.mutant.is_none()
                && life
                    .as_ref()
                    .is_some_and(|life| life.cluster.read(may_flash));
            let life = life.filter(|life| competes || !life.cluster.read(is_open));
            if let Some((life, action)) =
                life.zip(chance.pick(&[On, Off, Cycle, Netboot, Reset, Reset]))
            {
                let order = PowerCommand::Order {
                    machine,
                    action,
                    batch: None,
                };
                if competes {
                    world.oracle.count("power orders during a flash", 1);
                }
                let order = match gets_updates && !competes {
                    true => life.cluster.read(|state| next_update(state, machine)),
                    false => order.into(),
                };
                life.dead
                    .run_until_cancelled(propose(&life.cluster, order))
                    .await;
            }
        }
    }

    /// Each node that believes that it leads begins the orders that are due.
    async fn begin(self: Arc<Self>) {
        loop {
            sleep(TICK).await;
            let lives = self
                .world
                .alive()
                .into_iter()
                .filter_map(|it| self.world.life(it));
            for life in lives.filter(|it| it.cluster.is_leader() && it.cluster.has_quorum()) {
                let (node, now) = (life.cluster.node_id().0, life.cluster.now());
                let due = life.cluster.read(|state| {
                    let open = state.open_power_orders().map(|(power, _)| power);
                    Vec::from_iter(
                        open.filter(|it| !it.turn.is_some_and(|it| it.is_kept(now)))
                            .cloned(),
                    )
                });
                for power in due {
                    if self.working.lock().insert((node, power.machine)) {
                        let (orders, life) = (Arc::clone(&self), life.clone());
                        tokio::spawn(async move {
                            life.dead
                                .run_until_cancelled(orders.work(&life, &power))
                                .await;
                            orders.working.lock().remove(&(node, power.machine));
                        });
                    }
                }
            }
        }
    }

    /// Goes on when the node leads no more.
    async fn work(&self, life: &Life, power: &Power) {
        let (Some(order), cluster) = (power.open_order(), &life.cluster) else {
            return;
        };
        let by = Claimant {
            machine: power.machine,
            order: order.order,
            node: cluster.node_id(),
            turn: None,
        };
        let mut session = SimulatedBmcSession {
            rack: Arc::clone(&self.rack),
            by,
        };
        let mut fence = Quorum {
            cluster,
            by,
            mutant: self.world.mutant,
        };
        let ending = match order.change.as_deref() {
            Some(BmcChange::Firmware(update)) => {
                let mut order = order.clone();
                order
                    .step
                    .take_if(|_| fence.mutant == Some(Mutant::FlashAgain));
                // The version stands for the URL of its image.
                let source = ImageSource {
                    url: update.version.clone(),
                    file: None,
                };
                let image = (update, &source);
                update_firmware(&mut session, &mut fence, (power, &order), image, PATIENCE).await
            }
            _ => carry_out(&mut session, &mut fence, (power, order), Firmware::Uefi).await,
        };
        let Some(ending) = ending else {
            self.world.oracle.count("turns not got", 1);
            return sleep(AGAIN).await;
        };
        let report = PowerCommand::Report {
            by: fence.by,
            phase: ending.phase,
            why: ending.why,
            reading: None,
        };
        for _ in 0..10 {
            if let Some(outcome) = propose(cluster, report.clone()).await {
                return cluster.applied(outcome.revision).await;
            }
            sleep(AGAIN).await;
        }
    }
}

/// The request for an update to a new version, or for its image if that is missing.
fn next_update(state: &State, machine: Uuid) -> Command {
    if state.artifact(IMAGE).is_none() {
        let image =
            serde_json::from_value(json!({"path": IMAGE, "sha256": "07".repeat(32), "size": 1}));
        return Command::Put {
            object: Object::Artifact(image.expect("an artifact")),
            mode: PutMode::Apply,
        };
    }
    let update = FirmwareUpdate {
        artifact: IMAGE.to_owned(),
        component: "bios".to_owned(),
        version: state.revision().to_string(),
    };
    PowerCommand::Change {
        machine,
        change: BmcChange::Firmware(update),
        batch: None,
    }
    .into()
}

async fn propose(cluster: &Cluster, command: impl Into<Command>) -> Option<ProposalOutcome> {
    cluster
        .propose(cluster.own_proposal(command.into()))
        .await
        .ok()
}

/// Takes turns by the log.
struct Quorum<'a> {
    cluster: &'a Cluster,
    by: Claimant,
    mutant: Option<Mutant>,
}

impl Notes for Quorum<'_> {
    async fn note(&mut self, note: ChangeNote) -> Result<(), NoTurn> {
        // The stored seeds of mutants do not depend on this note.
        if self.mutant.is_some() && matches!(note, ChangeNote::FormerVersion(_)) {
            return Ok(());
        }
        let outcome = propose(self.cluster, PowerCommand::Note { by: self.by, note }).await;
        outcome.ok_or(NoTurn::NotNow)?.result?;
        Ok(())
    }
}

impl Fence for Quorum<'_> {
    async fn take(&mut self, step: PowerStep, identity: &BmcIdentity) -> Result<(), NoTurn> {
        let take = PowerCommand::Take {
            by: self.by,
            step,
            identity: identity.clone(),
        };
        let flashes_again = self.mutant == Some(Mutant::FlashAgain) && step == PowerStep::Flash;
        let is_rash = self.mutant == Some(Mutant::SendWithoutQuorum);
        let patience = Duration::from_secs(if is_rash { 1 } else { Turn::SEND_SECS });
        match timeout(patience, propose(self.cluster, take)).await {
            Ok(Some(outcome)) if outcome.result.is_err() && flashes_again => Ok(()),
            Ok(Some(outcome)) => {
                outcome.result?;
                self.by.turn = Some(outcome.revision);
                Ok(())
            }
            Ok(None) | Err(_) if is_rash => Ok(()),
            Ok(None) | Err(_) => Err(NoTurn::NotNow),
        }
    }
}
