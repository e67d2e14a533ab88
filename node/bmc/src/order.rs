//! Carries out one order to switch a machine. Only the state that the controller says afterwards counts: a success
//! proves nothing, and an error disproves nothing.

use std::time::Duration;

use muster_model::command::Rejection;
use muster_model::{
    BmcCause, BmcIdentity, BmcProblem, Power, PowerAction, PowerOrder, PowerPhase, PowerState,
    PowerStep, Turn,
};
use tokio::time::{Instant, sleep};

/// How long a machine may take to reach a state.
const SETTLE: Duration = Duration::from_secs(60);

/// How long it may take after the controller has answered with an error.
const SETTLE_AFTER_ERROR: Duration = Duration::from_secs(15);

/// The first and the longest pause between two looks at it.
const LOOKS: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(2));

/// How often a step is sent to a controller that is busy, and the longest pause between.
const BUSY: (u32, Duration) = (8, Duration::from_secs(10));

/// What a controller says of its machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// A machine that is on its way to a state still has the other one.
    pub state: PowerState,
    /// Who it is.
    pub identity: BmcIdentity,
}

/// The time until which a step may be sent.
#[derive(Clone, Copy, Debug)]
pub struct Permit(Instant);

impl Permit {
    /// Whether it may be sent now. Ask this just before.
    pub fn holds(self) -> bool {
        Instant::now() < self.0
    }
}

/// Why a step is not known to be accepted.
#[derive(Debug)]
pub enum Unsent {
    /// The permit had run out. Nothing was sent.
    Late,
    /// The controller has said that it cannot do it now.
    Busy(String),
    /// It has said that it does not do it.
    Refused(BmcProblem),
    /// It has answered with an error, and may do it all the same.
    Error(String),
    /// It has not answered.
    Silent(String),
}

/// What an order needs of a controller.
pub trait Controller: Send {
    /// Reads the state and the identity.
    fn status(&mut self) -> impl Future<Output = Result<Status, BmcProblem>> + Send;

    /// If the machine cannot be reset: how long it must stay off instead.
    fn reset_by_cycle(
        &mut self,
    ) -> impl Future<Output = Result<Option<Duration>, BmcProblem>> + Send;

    /// Does all that may take long before a step, so that the step itself leaves at once.
    fn get_ready(&mut self) -> impl Future<Output = Result<(), BmcProblem>> + Send;

    /// Sends a step, once.
    fn send(
        &mut self,
        step: PowerStep,
        permit: Permit,
    ) -> impl Future<Output = Result<(), Unsent>> + Send;

    /// Asks for one boot from the network.
    fn boot_from_network(
        &mut self,
        is_uefi: bool,
        permit: Permit,
    ) -> impl Future<Output = Result<(), String>> + Send;
}

/// Gives a node the turn to send.
pub trait Fence: Send {
    /// Succeeds when a quorum has committed that this node may send this step.
    fn take(
        &mut self,
        step: PowerStep,
        identity: &BmcIdentity,
    ) -> impl Future<Output = Result<(), NoTurn>> + Send;
}

/// Why a node has not got the turn.
#[derive(Debug)]
pub enum NoTurn {
    /// The order is still open, for this node or another.
    NotNow,
    /// No node gets it, because the controller is that of another machine.
    Never(String),
}

impl From<Rejection> for NoTurn {
    fn from(rejection: Rejection) -> Self {
        match rejection {
            Rejection::Invalid { problem, .. } => Self::Never(problem),
            _ => Self::NotNow,
        }
    }
}

/// How an order has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ending {
    /// `Done`, `Failed` or `Unknown`.
    pub phase: PowerPhase,
    /// Why, for people.
    pub why: String,
    /// What the controller said last.
    pub status: Option<Status>,
    /// Why the controller cannot be used.
    pub problem: Option<BmcProblem>,
}

/// Why the work on an order stops early.
enum Stop {
    /// This node did not get the turn.
    Lost,
    Problem(BmcProblem),
    Ended(PowerPhase, String),
}

impl From<BmcProblem> for Stop {
    fn from(problem: BmcProblem) -> Self {
        Self::Problem(problem)
    }
}

/// Does an order from its present step on. None if this node did not get the turn; then the order is still open.
pub async fn carry_out(
    controller: &mut impl Controller,
    fence: &mut impl Fence,
    (power, order): (&Power, &PowerOrder),
    is_uefi: bool,
) -> Option<Ending> {
    let mut work = Work {
        controller,
        fence,
        power: power.clone(),
        status: None,
    };
    let (phase, why, problem) = match work.run(order, is_uefi).await {
        Ok(why) => (PowerPhase::Done, why, None),
        Err(Stop::Lost) => return None,
        Err(Stop::Ended(phase, why)) => (phase, why, None),
        Err(Stop::Problem(problem)) => (PowerPhase::Failed, problem.detail.clone(), Some(problem)),
    };
    Some(Ending {
        phase,
        why,
        status: work.status,
        problem,
    })
}

struct Work<'a, C, F> {
    controller: &'a mut C,
    fence: &'a mut F,
    /// With the identity that the controller must have.
    power: Power,
    status: Option<Status>,
}

impl<C: Controller, F: Fence> Work<'_, C, F> {
    async fn run(&mut self, order: &PowerOrder, is_uefi: bool) -> Result<String, Stop> {
        if order.step == Some(PowerStep::Reset) {
            // The state ends such an order by itself, whatever is reported.
            return Err(Stop::Ended(PowerPhase::Unknown, String::new()));
        }
        let state = self.look().await?;
        let mut off_for = Duration::ZERO;
        match (order.action, state, order.step) {
            (PowerAction::On, PowerState::On, None) | (PowerAction::Off, PowerState::Off, None) => {
                return Ok(format!("it was {state} already"));
            }
            (PowerAction::Off, ..) => {
                return self
                    .reach(PowerState::Off)
                    .await
                    .map(|()| "it is off".to_owned());
            }
            (PowerAction::Reset, PowerState::Off, None) => {
                return Err(Stop::Ended(
                    PowerPhase::Failed,
                    "the machine is off; switch it on instead".to_owned(),
                ));
            }
            (PowerAction::Reset, ..) => match self.controller.reset_by_cycle().await? {
                None if order.step.is_none() => return self.reset().await,
                pause => off_for = pause.unwrap_or_default(),
            },
            _ => {}
        }
        if order.action != PowerAction::On && order.step != Some(PowerStep::On) {
            self.reach(PowerState::Off).await?;
            sleep(off_for).await;
        }
        let mut why = "it is on".to_owned();
        if order.action == PowerAction::Netboot && !self.is(PowerState::On) {
            let permit = self.permit(PowerStep::On).await?;
            if let Err(problem) = self.controller.boot_from_network(is_uefi, permit).await {
                why += &format!(", but its boot order decides what it boots: {problem}");
            }
        }
        self.reach(PowerState::On).await.map(|()| why)
    }

    fn is(&self, state: PowerState) -> bool {
        self.status.as_ref().is_some_and(|it| it.state == state)
    }

    async fn look(&mut self) -> Result<PowerState, BmcProblem> {
        let status = self.controller.status().await?;
        self.power.check_identity(&status.identity)?;
        self.power.identity = status.identity.clone();
        Ok(self.status.insert(status).state)
    }

    async fn permit(&mut self, step: PowerStep) -> Result<Permit, Stop> {
        self.controller.get_ready().await?;
        // The turn was given at some moment after this one.
        let permit = Permit(Instant::now() + Duration::from_secs(Turn::SEND_SECS));
        match self.fence.take(step, &self.power.identity).await {
            Ok(()) => Ok(permit),
            Err(NoTurn::NotNow) => Err(Stop::Lost),
            Err(NoTurn::Never(why)) => {
                // What it said is about another machine.
                self.status = None;
                Err(Stop::Ended(PowerPhase::Failed, why))
            }
        }
    }

    async fn reset(&mut self) -> Result<String, Stop> {
        let permit = self.permit(PowerStep::Reset).await?;
        let (phase, why) = match self.controller.send(PowerStep::Reset, permit).await {
            Ok(()) => return Ok("the controller has accepted the reset".to_owned()),
            Err(Unsent::Refused(problem)) => return Err(problem.into()),
            Err(Unsent::Late) => (
                PowerPhase::Failed,
                "the cluster was too slow, and nothing was sent; order it again".to_owned(),
            ),
            Err(Unsent::Busy(why) | Unsent::Error(why) | Unsent::Silent(why)) => (
                PowerPhase::Unknown,
                format!(
                    "{why}; it may have done the reset, so look at the machine before you order another"
                ),
            ),
        };
        Err(Stop::Ended(phase, why))
    }

    /// Brings the machine into a state. A step is sent again only if the controller was busy: one that is on its way
    /// could otherwise arrive after the next step.
    async fn reach(&mut self, wanted: PowerState) -> Result<(), Stop> {
        let step = match wanted {
            PowerState::On => PowerStep::On,
            PowerState::Off => PowerStep::Off,
        };
        let (mut pause, mut last) = (Duration::from_secs(1), String::new());
        for _ in 0..BUSY.0 {
            if self.is(wanted) {
                return Ok(());
            }
            let permit = self.permit(step).await?;
            let (patience, phase, said) = match self.controller.send(step, permit).await {
                Ok(()) => (
                    SETTLE,
                    PowerPhase::Failed,
                    "the controller has accepted the order".to_owned(),
                ),
                Err(Unsent::Error(why)) => (SETTLE_AFTER_ERROR, PowerPhase::Failed, why),
                Err(Unsent::Silent(why)) => (SETTLE, PowerPhase::Unknown, why),
                Err(Unsent::Refused(problem)) => return Err(problem.into()),
                Err(Unsent::Late) => return Err(Stop::Lost),
                Err(Unsent::Busy(why)) => {
                    sleep(pause).await;
                    (pause, last) = ((pause * 2).min(BUSY.1), why);
                    self.look().await?;
                    continue;
                }
            };
            return match self.watch(wanted, patience).await {
                Ok(true) => Ok(()),
                Ok(false) => Err(Stop::Ended(
                    phase,
                    format!(
                        "{said}, and the machine is not {wanted} after {} s",
                        patience.as_secs()
                    ),
                )),
                Err(problem) => Err(Stop::Ended(
                    PowerPhase::Unknown,
                    format!("{said}; then: {problem}"),
                )),
            };
        }
        match self.is(wanted) {
            true => Ok(()),
            false => Err(Stop::Ended(
                PowerPhase::Failed,
                format!("the controller stays busy: {last}"),
            )),
        }
    }

    /// Whether the machine gets into a state in time. Some controllers do not answer while it changes.
    async fn watch(&mut self, wanted: PowerState, patience: Duration) -> Result<bool, BmcProblem> {
        let (end, mut pause) = (Instant::now() + patience, LOOKS.0);
        loop {
            sleep(pause).await;
            pause = (pause * 2).min(LOOKS.1);
            let seen = self.look().await.map(|state| state == wanted);
            let may_pass = match &seen {
                Ok(is_there) => !is_there,
                Err(problem) => matches!(problem.cause, BmcCause::Unreachable | BmcCause::Answer),
            };
            if !may_pass || Instant::now() >= end {
                return seen;
            }
        }
    }
}
