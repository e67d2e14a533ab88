//! BMCs that are slow, busy, silent and deaf. Every node reaches them, also during a split. They check what
//! arrives (invariant 15).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use muster_bmc::ImageSource;
use muster_bmc::order::{
    BmcControl, BmcStatus, BootProgress, BootStage, Component, ComponentKind, Fence, Firmware,
    Flasher, NotSet, Permit, TaskState, Unsent,
};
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

/// How long a flash takes. It outlasts a turn, so that the next leader finds it running.
const FLASH: Duration = Duration::from_secs(22);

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
    /// How many steps were sent that must not be repeated.
    unrepeatable_sent: u32,
    flashes: u32,
    /// Whether a node has read the version of the firmware while no flash ran.
    read_version: bool,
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
    /// The version that each order sends.
    images: BTreeMap<Revision, String>,
    /// The version of the last flash, and when that ends.
    firmware: (String, Duration),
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
            PowerAction::Firmware => did.read_version && did.flashes == did.unrepeatable_sent,
            PowerAction::Shutdown
            | PowerAction::Bios
            | PowerAction::Eject
            | PowerAction::Password
            | PowerAction::Raid => false,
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
        let (last, unrepeatable) = self.with(by.machine, |it| {
            let did = it.orders.entry(order).or_default();
            did.unrepeatable_sent += u32::from(!step.is_repeatable());
            (it.last.replace(sent.clone()), did.unrepeatable_sent)
        });
        if unrepeatable > 1 {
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

    fn is_flashing(&self, machine: Uuid) -> bool {
        self.world.oracle.now() < self.with(machine, |machine| machine.firmware.1)
    }

    /// Every second machine restarts by itself, stays on, and flashes after its task has completed.
    fn is_in_post(&self, machine: Uuid) -> bool {
        machine.as_u128() & 1 == 1
            && self.is_flashing(machine)
            && self.with(machine, |machine| !machine.is_off)
    }

    fn lands(&self, by: Claimant, step: PowerStep) {
        let now = self.world.oracle.now();
        if self.is_flashing(by.machine) {
            self.world.oracle.violated(format!(
                "{step:?} of order {} lands during a flash",
                by.order
            ));
        }
        let is_late = self.with(by.machine, |it| {
            let did = it.orders.entry(by.order).or_default();
            match step {
                PowerStep::Off | PowerStep::Shutdown => it.is_off = true,
                PowerStep::Configure => {}
                PowerStep::Flash => {
                    (did.flashes, did.read_version) = (did.flashes + 1, false);
                    it.firmware = (it.images[&by.order].clone(), now + FLASH);
                }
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

/// The dealings of one node with a BMC, for one order.
pub struct SimulatedBmcSession {
    pub rack: Arc<Rack>,
    pub by: Claimant,
}

impl Flasher for SimulatedBmcSession {
    type Request = String;

    async fn component(&mut self, name: &str) -> Result<Option<Component>, BmcProblem> {
        let with_version = |version| Component {
            id: name.to_owned(),
            kind: ComponentKind::Bios,
            versions: [version].into(),
        };
        if self.rack.is_flashing(self.by.machine) {
            return Ok(Some(with_version("old".to_owned())));
        }
        Ok(Some(self.rack.with(self.by.machine, |machine| {
            machine
                .orders
                .entry(self.by.order)
                .or_default()
                .read_version = true;
            with_version(machine.firmware.0.clone())
        })))
    }

    async fn prepare_flash(
        &mut self,
        _: &Component,
        source: &ImageSource,
    ) -> Result<String, BmcProblem> {
        Ok(source.url.clone())
    }

    async fn flash(&mut self, version: String, permit: Permit) -> Result<Option<String>, Unsent> {
        self.rack.with(self.by.machine, |machine| {
            machine.images.insert(self.by.order, version)
        });
        self.rack.world.oracle.count("firmware updates begun", 1);
        self.send(PowerStep::Flash, permit).await?;
        Ok(Some("/task".to_owned()))
    }

    fn boot_progress(&self) -> BootProgress {
        let stage = match self.rack.is_in_post(self.by.machine) {
            true => BootStage::Post,
            false => BootStage::Booted,
        };
        BootProgress {
            stage,
            last_reset: None,
        }
    }

    fn allow_one_login(&mut self) {}

    async fn task(&mut self, _: &mut String) -> Result<TaskState, BmcProblem> {
        Ok(match self.rack.is_flashing(self.by.machine) {
            true if self.rack.is_in_post(self.by.machine) => TaskState::Completed,
            true => TaskState::Running,
            false => TaskState::Completed,
        })
    }
}

impl BmcControl for SimulatedBmcSession {
    async fn status(&mut self) -> Result<BmcStatus, BmcProblem> {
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
        Ok(BmcStatus {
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
