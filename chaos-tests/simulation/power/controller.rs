//! Controllers that are slow, busy, silent and deaf. Every node reaches them, also during a split. They check what
//! arrives (invariant 15).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use muster_bmc::order::{Controller, Fence, Firmware, NotSet, Permit, Status, Unsent};
use muster_storage::command::Claimant;
use muster_storage::model::{
    BmcCause, BmcIdentity, BmcProblem, PowerAction, PowerOrder, PowerPhase, PowerState, PowerStep,
    Turn,
};
use muster_storage::{NodeId, Revision};
use parking_lot::Mutex;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use crate::mutant::Mutant;
use crate::world::World;

/// The least time between steps of two nodes for one order. One second is for the clocks of the nodes.
const APART: Duration = Duration::from_secs(Turn::KEPT_SECS - Turn::SEND_SECS - 1);
/// The longest way of a step to its machine, in milliseconds. It is shorter than [`APART`].
const WAY_MILLIS: u64 = 6000;

/// A step that has left a node.
#[derive(Clone)]
struct Sent {
    node: NodeId,
    order: Revision,
    at: Duration,
    /// Of all nodes that were alive then.
    lives: Vec<CancellationToken>,
}

impl Sent {
    /// Whether the cluster has counted the time since. After the end of all nodes it reads wall clocks, which may be
    /// ahead (ADR 8).
    fn is_timed(&self) -> bool {
        self.lives.iter().any(|it| !it.is_cancelled())
    }
}

/// What one order has done to its machine.
#[derive(Clone, Copy, Debug, Default)]
struct Effects {
    resets_sent: u32,
    resets: u32,
    /// How often the machine went from off to on.
    starts: u32,
    got_on: bool,
    /// The last state that a node has read for this order, before a later order has sent a step.
    read: Option<PowerState>,
}

#[derive(Default)]
struct Machine {
    is_off: bool,
    last: Option<Sent>,
    orders: BTreeMap<Revision, Effects>,
}

/// The machines, as they really are.
pub struct Rack {
    world: Arc<World>,
    machines: Mutex<BTreeMap<Uuid, Machine>>,
}

impl Rack {
    /// All machines are on.
    pub fn new(world: &Arc<World>) -> Self {
        Self {
            world: Arc::clone(world),
            machines: Mutex::default(),
        }
    }

    fn with<T>(&self, machine: Uuid, change: impl FnOnce(&mut Machine) -> T) -> T {
        change(self.machines.lock().entry(machine).or_default())
    }

    /// An order that is reported as done must have been done, once.
    pub fn check(&self, machine: Uuid, order: &PowerOrder) {
        let did = self.with(machine, |it| *it.orders.entry(order.order).or_default());
        let is_true = match order.action {
            PowerAction::On => did.got_on || did.read == Some(PowerState::On),
            PowerAction::Off => did.starts == 0 && did.read == Some(PowerState::Off),
            PowerAction::Cycle | PowerAction::Netboot => did.starts == 1,
            PowerAction::Reset => did.resets == 1,
        };
        if order.phase == PowerPhase::Done && !is_true {
            self.world
                .oracle
                .violated(format!("{order:?} is not true: {did:?}"));
        }
    }

    fn read(&self, by: Claimant) -> PowerState {
        self.with(by.machine, |it| {
            let state = if it.is_off {
                PowerState::Off
            } else {
                PowerState::On
            };
            // A former leader may still look after the order has ended, and see what the next order has done.
            let is_over = it.last.as_ref().is_some_and(|last| last.order > by.order);
            if !is_over {
                it.orders.entry(by.order).or_default().read = Some(state);
            }
            state
        })
    }

    fn leaves(&self, by: Claimant, step: PowerStep) -> Sent {
        let (world, Claimant { node, order, .. }) = (&self.world, by);
        let lives = world
            .alive()
            .into_iter()
            .filter_map(|it| Some(world.life(it)?.dead));
        let sent = Sent {
            node,
            order,
            at: world.oracle.now(),
            lives: lives.collect(),
        };
        let what = format!("node {node} sends {step:?} of order {order}");
        world.oracle.note(what.clone());
        let (last, resets) = self.with(by.machine, |it| {
            let did = it.orders.entry(order).or_default();
            did.resets_sent += u32::from(step == PowerStep::Reset);
            (it.last.replace(sent.clone()), did.resets_sent)
        });
        if resets > 1 {
            world.oracle.violated(format!("{what} a second time"));
        }
        match last {
            Some(last) if last.order > order => {
                world
                    .oracle
                    .violated(format!("{what} after a step of order {}", last.order));
            }
            Some(last) if last.order == order && last.node != node => {
                world.oracle.count("orders taken over", 1);
                if last.is_timed() && sent.at < last.at + APART {
                    world
                        .oracle
                        .violated(format!("{what} in the turn of node {}", last.node));
                }
            }
            _ => {}
        }
        sent
    }

    fn lands(&self, by: Claimant, step: PowerStep) {
        let is_late = self.with(by.machine, |it| {
            let did = it.orders.entry(by.order).or_default();
            match step {
                PowerStep::Off => it.is_off = true,
                PowerStep::On => {
                    did.starts += u32::from(std::mem::take(&mut it.is_off));
                    did.got_on = true;
                }
                PowerStep::Reset => did.resets += 1,
            }
            step == PowerStep::Off && did.got_on
        });
        if is_late {
            self.world
                .oracle
                .violated(format!("an off of order {} lands after its on", by.order));
        }
    }
}

/// The dealings of one node with a controller, for one order.
pub struct Session {
    pub rack: Arc<Rack>,
    pub by: Claimant,
}

impl Controller for Session {
    async fn status(&mut self) -> Result<Status, BmcProblem> {
        let chance = &self.rack.world.chance;
        sleep(chance.millis(10..1500)).await;
        if chance.once_in(30) {
            return Err(BmcProblem {
                cause: BmcCause::Unreachable,
                detail: "no answer".into(),
            });
        }
        let state = self.rack.read(self.by);
        let identity = BmcIdentity {
            guid: Some(self.by.machine.to_string()),
            serial: None,
        };
        Ok(Status {
            state,
            is_changing: false,
            identity,
        })
    }

    fn busy_for(&self) -> Option<Duration> {
        None
    }

    async fn reset_by_cycle(&mut self) -> Result<Option<Duration>, BmcProblem> {
        Ok(None)
    }

    async fn get_ready(&mut self) -> Result<(), BmcProblem> {
        Ok(())
    }

    async fn send(&mut self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        let (rack, by) = (Arc::clone(&self.rack), self.by);
        let (chance, mutant) = (Arc::clone(&rack.world.chance), rack.world.mutant);
        if chance.once_in(8) {
            // The node is held up.
            sleep(chance.millis(2000..30_000)).await;
        }
        if !permit.holds() && mutant != Some(Mutant::SendAfterPermit) {
            return Err(Unsent::Late);
        }
        let sent = rack.leaves(by, step);
        if chance.once_in(10) {
            return Err(Unsent::Busy("busy".into()));
        }
        let is_lost = chance.once_in(40);
        let way = chance.millis(0..if chance.once_in(4) { WAY_MILLIS } else { 500 });
        // It arrives also if its node dies, but not if the whole site loses its power.
        tokio::spawn(async move {
            sleep(way).await;
            if !is_lost && sent.is_timed() {
                rack.lands(by, step);
            }
        });
        // The answer comes a moment after it has arrived.
        sleep(way + Duration::from_millis(10)).await;
        match is_lost || chance.once_in(10) {
            true => Err(Unsent::Silent("no answer".into())),
            false => Ok(()),
        }
    }

    async fn boot_from_network(
        &mut self,
        _: Firmware,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        fence
            .take(PowerStep::On, identity)
            .await
            .map_err(NotSet::from)
    }
}
