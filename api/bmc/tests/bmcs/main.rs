//! Orders and readings against simulated Redfish BMCs. The clock is paused, so their minutes take no time.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod answers;
mod boot;
mod changes;
mod hardware;
mod messages;
mod orders;
mod reading;
mod vendors;

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use muster_bmc::order::{Fence, Firmware, NoTurn, Notes, OrderEnding};
use muster_bmc::{BmcSession, BmcTarget, ImageSource, Logins};
use muster_bmc_simulated as simulated;
use muster_model::{
    Bmc, BmcIdentity, ChangeNote, Power, PowerAction, PowerOrder, PowerPhase, PowerStep,
};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use simulated::Simulated;
use simulated::https::{self, SharedSimulation};

fn order(action: &str, change: Value) -> PowerOrder {
    let order = json!({"order": 1, "action": action, "change": change, "phase": "waiting", "ordered_at": 0, "ordered_by": "admin"});
    serde_json::from_value(order).unwrap()
}

fn source(url: &str) -> ImageSource {
    ImageSource {
        url: url.to_owned(),
        file: None,
    }
}

/// A simulated BMC on a port of this host.
struct Bench {
    shared: SharedSimulation,
    bmc: Bmc,
    /// The password that it had at first.
    password: String,
    /// What the cluster has recorded of it.
    power: Power,
    site_quirks: Vec<Value>,
    _tasks: JoinSet<()>,
}

impl Bench {
    async fn start(simulated: Simulated) -> Self {
        let (acceptor, certificate) = https::acceptor();
        let password = simulated.account.password.clone();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let bmc = Bmc {
            address: format!("https://{}", listener.local_addr().unwrap()),
            user: simulated.account.user.clone(),
            certificate: Some(certificate),
            ..Bmc::default()
        };
        let shared = Arc::new(Mutex::new(simulated));
        let mut tasks = JoinSet::new();
        let served = Arc::clone(&shared);
        tasks.spawn(https::serve(listener, acceptor, move |_| {
            Some(Arc::clone(&served))
        }));
        tasks.spawn(keep_clock_in_step(Arc::clone(&shared)));
        Self {
            shared,
            bmc,
            password,
            power: Power::default(),
            site_quirks: Vec::new(),
            _tasks: tasks,
        }
    }

    fn bmc(&self) -> MutexGuard<'_, Simulated> {
        self.shared.lock().unwrap()
    }

    fn session(&self) -> BmcSession {
        self.session_with(self.password.clone().into())
    }

    fn session_with(&self, logins: Logins) -> BmcSession {
        let mut target = BmcTarget::new(&self.bmc, logins, |_| None).unwrap();
        target.recall(&self.power);
        target.set_site_quirks(&self.site_quirks);
        BmcSession::new(target)
    }

    async fn order(&self, action: PowerAction) -> OrderEnding {
        self.order_for(action, Firmware::Unknown).await
    }

    async fn order_for(&self, action: PowerAction, firmware: Firmware) -> OrderEnding {
        let mut turns = self.turns(PowerOrder {
            action,
            ..order("on", Value::Null)
        });
        let ending = self
            .work_for(&mut turns, &ImageSource::default(), firmware)
            .await;
        ending.expect("the order has lost its turn")
    }

    async fn run(&self, order: &PowerOrder, source: &ImageSource) -> OrderEnding {
        let ending = self.work(&mut self.turns(order.clone()), source).await;
        ending.expect("the order has lost its turn")
    }

    fn turns(&self, order: PowerOrder) -> Turns {
        Turns {
            shared: Arc::clone(&self.shared),
            may_flash: order.step == Some(PowerStep::Flash),
            order,
            lost_at: None,
            has_new_password: false,
            erased: Vec::new(),
        }
    }

    async fn work(&self, turns: &mut Turns, source: &ImageSource) -> Option<OrderEnding> {
        self.work_for(turns, source, Firmware::Uefi).await
    }

    /// Carries out an order, and checks that it has done no harm, and has sent nothing without a turn.
    async fn work_for(
        &self,
        turns: &mut Turns,
        source: &ImageSource,
        firmware: Firmware,
    ) -> Option<OrderEnding> {
        let order = turns.order.clone();
        let mut session = self.session();
        let ending =
            Box::pin(session.carry_out(turns, (&self.power, &order), firmware, source)).await;
        session.close().await;
        self.bmc().assert_unharmed();
        let is_settled = ending
            .as_ref()
            .is_some_and(|ending| ending.phase != PowerPhase::Unknown);
        assert!(
            !(is_settled && turns.may_flash),
            "the machine stays blocked: {ending:?}"
        );
        ending
    }

    #[track_caller]
    fn has_done(&self, ending: &OrderEnding, expected: &[&str]) {
        assert_eq!(ending.phase, PowerPhase::Done, "{ending:?}");
        assert_eq!(self.bmc().done, expected, "{ending:?}");
    }
}

/// Gives turns as the state does: never for an earlier step, and one for a reset.
struct Turns {
    shared: SharedSimulation,
    /// With its last step and its notes.
    order: PowerOrder,
    may_flash: bool,
    /// The step for which this node gets no turn.
    lost_at: Option<PowerStep>,
    /// Whether the cluster keeps the new password.
    has_new_password: bool,
    /// The volumes and drives whose loss was announced.
    erased: Vec<Vec<String>>,
}

impl Fence for Turns {
    async fn take(&mut self, step: PowerStep, _: &BmcIdentity) -> Result<(), NoTurn> {
        let last = self.order.step;
        if self.lost_at == Some(step)
            || last > Some(step)
            || last == Some(step) && !step.is_repeatable()
        {
            return Err(NoTurn::NotNow);
        }
        self.order.step = Some(step);
        self.may_flash |= step == PowerStep::Flash;
        self.shared.lock().unwrap().turn = Some(Instant::now());
        Ok(())
    }
}

impl Notes for Turns {
    async fn note(&mut self, note: ChangeNote) -> Result<(), NoTurn> {
        match note {
            ChangeNote::Task(path) => self.order.task = Some(path),
            ChangeNote::FormerVersion(version) => self.order.former_version = Some(version),
            ChangeNote::FlashEnded => self.may_flash = false,
            ChangeNote::SendsPassword(_) => self.has_new_password = true,
            ChangeNote::SendsVolumeChange(left) => {
                (self.order.volume_changes_left, self.order.task) = (Some(left), None)
            }
            ChangeNote::Erases(volumes) => self.erased.extend(volumes),
        }
        Ok(())
    }
}

/// A paused clock jumps to the next timer while a packet is on its way. With this it moves in small steps, and leaves
/// the kernel time for the packet. The steps are longer between the requests to a profile, whose updates take long.
async fn keep_clock_in_step(shared: SharedSimulation) {
    loop {
        let is_idle = shared.lock().is_ok_and(|bmc| {
            bmc.server.is_some()
                && bmc
                    .contacted_at
                    .is_some_and(|at| at.elapsed() > Duration::from_millis(200))
        });
        sleep(Duration::from_millis(if is_idle { 500 } else { 20 })).await;
        std::thread::sleep(Duration::from_micros(50));
    }
}
