//! Carries out one order to switch a machine. Only the state that the BMC says afterwards counts: a success
//! proves nothing, and an error disproves nothing. What passes is waited for.

mod bios;
mod bmc;
mod changes;
mod cleanup;
mod flasher;
mod media;
mod password;
mod progress;
mod raid;
mod shutdown;
mod tasks;
mod update;

use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use muster_model::{
    BmcCause, BmcProblem, Power, PowerAction, PowerOrder, PowerPhase, PowerState, PowerStep, Turn,
};
use tokio::time::{Instant, sleep};

pub(crate) use bmc::Turns;
pub use bmc::{BmcControl, BmcStatus, Fence, Firmware, NoTurn, NotSet, Notes, Permit, Unsent};
pub(crate) use changes::{Bios, Configurable, Setting, configure};
pub(crate) use cleanup::clean_up;
pub use cleanup::power_on_again;
pub use flasher::{BootProgress, BootStage, Component, ComponentKind, Flasher, Patience};
pub use password::NewPassword;
pub(crate) use password::{Accounts, change_password};
pub(crate) use raid::Volumes;
pub use tasks::TaskState;
pub use update::update_firmware;

/// How long a machine may take to reach a state.
const SETTLE: Duration = Duration::from_secs(60);

/// How long it may take after an error or no answer. Then the step has arrived, or never will (ADR 27).
const SETTLE_IN_DOUBT: Duration = Duration::from_secs(Turn::KEPT_SECS);

/// The first and the longest pause between two looks at it.
const LOOKS: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(2));

/// For how long a BMC may be busy or away. Many need that long to restart.
const PASSING: Duration = Duration::from_secs(120);

/// For how long a change that got no answer may still take effect. Until then it is not repeated or cleaned up.
const LATE: Duration = Duration::from_secs(120);

/// For how long one is tried that has not answered at all yet. Most of these are dead.
const FIRST_CONTACT: Duration = Duration::from_secs(2);

/// The first and the longest pause before another try, unless the BMC asks for more.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(10));

/// How an order has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderEnding {
    /// `Done`, `Failed` or `Unknown`.
    pub phase: PowerPhase,
    /// Why, for people.
    pub why: String,
    /// What the BMC said last.
    pub status: Option<BmcStatus>,
    /// Why the BMC cannot be used.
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
    bmc: &mut impl BmcControl,
    fence: &mut impl Fence,
    (power, order): (&Power, &PowerOrder),
    firmware: Firmware,
) -> Option<OrderEnding> {
    let mut work = OrderWork::new(bmc, fence, (power, order));
    let result = work.run(order, firmware).await;
    work.ending(result)
}

fn step_to(state: PowerState) -> PowerStep {
    match state {
        PowerState::On => PowerStep::On,
        PowerState::Off => PowerStep::Off,
    }
}

fn failed(why: impl Into<String>) -> Stop {
    Stop::Ended(PowerPhase::Failed, why.into())
}

/// Why an order ends at once, if the BMC asks for a longer wait than an order has. `said` is its answer.
fn busy_too_long(asked: Option<Duration>, said: &str) -> Option<String> {
    let minutes = asked.filter(|it| *it > PASSING)?.as_secs().div_ceil(60);
    Some(format!(
        "the BMC is busy, and asks to be left alone for {minutes} minutes, so request it again then: {said}"
    ))
}

/// Endless pauses that double from the first length to the second.
fn doubling((first, longest): (Duration, Duration)) -> ExponentialBackoff {
    ExponentialBuilder::new()
        .with_min_delay(first)
        .with_max_delay(longest)
        .without_max_times()
        .build()
}

/// The growing pauses between the tries of one thing.
struct Pauses {
    began: Instant,
    lengths: ExponentialBackoff,
}

impl Pauses {
    fn begin() -> Self {
        Self {
            began: Instant::now(),
            lengths: doubling(PAUSES),
        }
    }

    /// Waits before another try, at least as long as the BMC has asked. False if the patience is used up.
    async fn wait(&mut self, patience: Duration, asked: Option<Duration>) -> bool {
        if self.began.elapsed() >= patience {
            return false;
        }
        let least = self.lengths.next().unwrap_or(PAUSES.1);
        sleep(asked.unwrap_or_default().clamp(least, PASSING)).await;
        true
    }
}

struct OrderWork<'a, C, F> {
    bmc: &'a mut C,
    fence: &'a mut F,
    /// With the identity that the BMC must have.
    power: Power,
    /// Whether a step may have been sent before this work began.
    is_resumed: bool,
    /// Where the BMC reports the progress of a change.
    task: Option<String>,
    status: Option<BmcStatus>,
}

impl<'a, C: BmcControl, F: Fence> OrderWork<'a, C, F> {
    fn new(bmc: &'a mut C, fence: &'a mut F, (power, order): (&Power, &PowerOrder)) -> Self {
        Self {
            bmc,
            fence,
            power: power.clone(),
            is_resumed: order.step.is_some(),
            task: order.task.clone(),
            status: None,
        }
    }

    fn ending(self, result: Result<String, Stop>) -> Option<OrderEnding> {
        let (phase, why, problem) = match result {
            Ok(why) => (PowerPhase::Done, why, None),
            Err(Stop::Lost) => return None,
            Err(Stop::Ended(phase, why)) => (phase, why, None),
            Err(Stop::Problem(problem)) => {
                (PowerPhase::Failed, problem.detail.clone(), Some(problem))
            }
        };
        Some(OrderEnding {
            phase,
            why,
            status: self.status,
            problem,
        })
    }

    async fn run(&mut self, order: &PowerOrder, firmware: Firmware) -> Result<String, Stop> {
        if order.step == Some(PowerStep::Reset) {
            // The state ends such an order by itself, whatever is reported.
            return Err(Stop::Ended(PowerPhase::Unknown, String::new()));
        }
        self.settle().await?;
        let mut off_for = Duration::ZERO;
        match (order.action, self.steady_state(), order.step) {
            (PowerAction::On, Some(state @ PowerState::On), None)
            | (PowerAction::Off | PowerAction::Shutdown, Some(state @ PowerState::Off), None) => {
                return Ok(format!("it was {state} already"));
            }
            (PowerAction::Shutdown, ..) => {
                self.shut_down(order.step).await?;
                return Ok("it has shut down".to_owned());
            }
            (PowerAction::Off, ..) => {
                self.reach(PowerState::Off).await?;
                return Ok("it is off".to_owned());
            }
            (PowerAction::Reset, Some(PowerState::Off), None) => {
                return Err(failed("the machine is off; power it on instead"));
            }
            (PowerAction::Reset, None, None) => {
                let state = self.passing_state().unwrap_or_default();
                return Err(failed(format!(
                    "the machine stays between on and off, in {state}; cycle it instead"
                )));
            }
            (PowerAction::Reset, ..) => match self.reset_by_cycle().await? {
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
        if order.action == PowerAction::Netboot
            && !self.is(PowerState::On)
            && let Some(problem) = self.set_next_boot(firmware).await?
        {
            why += &format!(", but its boot order decides what it boots: {problem}");
        }
        self.reach(PowerState::On).await.map(|()| why)
    }

    /// The state that the BMC said last, unless the machine was on its way.
    fn steady_state(&self) -> Option<PowerState> {
        let status = self.status.as_ref()?;
        (!status.is_changing).then_some(status.state)
    }

    /// What Redfish calls the state of a machine that is on its way.
    fn passing_state(&self) -> Option<&'static str> {
        let status = self.status.as_ref().filter(|it| it.is_changing)?;
        Some(match status.state {
            PowerState::Off => "PoweringOn",
            PowerState::On => "PoweringOff",
        })
    }

    fn is(&self, state: PowerState) -> bool {
        self.steady_state() == Some(state)
    }

    /// Waits before another try if the problem may pass. Otherwise it returns the problem.
    async fn wait_out(
        &mut self,
        problem: BmcProblem,
        pauses: &mut Pauses,
    ) -> Result<(), BmcProblem> {
        let busy_for = self.bmc.busy_for();
        if let Some(detail) = busy_too_long(busy_for, &problem.detail) {
            return Err(BmcProblem { detail, ..problem });
        }
        let is_there = self.status.is_some() || self.is_resumed || busy_for.is_some();
        let patience = match problem.cause {
            BmcCause::Unreachable | BmcCause::Answer if is_there => PASSING,
            BmcCause::Unreachable => FIRST_CONTACT,
            _ => Duration::ZERO,
        };
        match pauses.wait(patience, busy_for).await {
            true => Ok(()),
            false => Err(problem),
        }
    }

    /// Reads the state. Some BMCs do not answer while it changes.
    async fn look(&mut self) -> Result<(), BmcProblem> {
        let mut pauses = Pauses::begin();
        let status = loop {
            match self.bmc.status().await {
                Ok(status) => break status,
                Err(problem) => self.wait_out(problem, &mut pauses).await?,
            }
        };
        self.power.check_identity(&status.identity)?;
        self.power.identity = status.identity.clone();
        self.status = Some(status);
        Ok(())
    }

    /// Looks until the machine is on or off. One that is stuck on its way is then switched as it is.
    async fn settle(&mut self) -> Result<(), BmcProblem> {
        self.look().await?;
        let end = Instant::now() + SETTLE;
        while self.steady_state().is_none() && Instant::now() < end {
            sleep(LOOKS.1).await;
            self.look().await?;
        }
        Ok(())
    }

    async fn reset_by_cycle(&mut self) -> Result<Option<Duration>, BmcProblem> {
        let mut pauses = Pauses::begin();
        loop {
            match self.bmc.reset_by_cycle().await {
                Ok(off_for) => return Ok(off_for),
                Err(problem) => self.wait_out(problem, &mut pauses).await?,
            }
        }
    }

    async fn permit(&mut self, step: PowerStep) -> Result<Permit, Stop> {
        let mut pauses = Pauses::begin();
        while let Err(problem) = self.bmc.get_ready().await {
            self.wait_out(problem, &mut pauses).await?;
        }
        let taken = Permit::take(&mut *self.fence, step, &self.power.identity).await;
        taken.map_err(|why| self.without_turn(why))
    }

    fn without_turn(&mut self, why: NoTurn) -> Stop {
        match why {
            NoTurn::NotNow => Stop::Lost,
            NoTurn::Never(why) => {
                // What it said is about another machine.
                self.status = None;
                failed(why)
            }
        }
    }

    /// A reset gets one turn, whatever the answer.
    async fn reset(&mut self) -> Result<String, Stop> {
        let permit = self.permit(PowerStep::Reset).await?;
        match self.bmc.send(PowerStep::Reset, permit).await {
            Ok(()) => Ok("the BMC has accepted the reset".to_owned()),
            Err(Unsent::Refused(problem)) => Err(problem.into()),
            Err(Unsent::Late) => Err(failed(
                "the cluster was too slow, and nothing was sent; request it again",
            )),
            Err(Unsent::TurnedAway(why)) => Err(failed(format!(
                "{why}, and has not done the reset; request it again"
            ))),
            Err(Unsent::Busy(why) | Unsent::Error(why) | Unsent::Silent(why)) => Err(Stop::Ended(
                PowerPhase::Unknown,
                format!(
                    "{why}; it may have done the reset, so look at the machine before you request another"
                ),
            )),
        }
    }

    /// Asks for one boot from the network. If that fails, it returns why; the machine is switched on all the same.
    async fn set_next_boot(&mut self, firmware: Firmware) -> Result<Option<String>, Stop> {
        let identity = self.power.identity.clone();
        let mut pauses = Pauses::begin();
        let mut has_failed = false;
        loop {
            let set = self
                .bmc
                .boot_from_network(firmware, &mut *self.fence, &identity)
                .await;
            let why = match set {
                Ok(()) => return Ok(None),
                Err(NotSet::NoTurn(why)) => return Err(self.without_turn(why)),
                Err(NotSet::NotYet(why) | NotSet::Unanswered(why)) => why,
                Err(NotSet::Failed(why)) if has_failed => return Ok(Some(why)),
                Err(NotSet::Failed(why)) => {
                    has_failed = true;
                    why
                }
            };
            let may_try_again = self.pause(&why, &mut pauses).await?;
            self.look().await?;
            if !may_try_again || !self.is(PowerState::Off) {
                return Ok(Some(why));
            }
        }
    }

    /// Brings the machine into a state. A step in doubt is sent once more, but only when the first can no longer be on
    /// its way: it could otherwise arrive after the next step.
    async fn reach(&mut self, wanted: PowerState) -> Result<(), Stop> {
        self.reach_in(wanted, step_to(wanted)).await
    }

    /// The same, in turns for this step.
    async fn reach_in(&mut self, wanted: PowerState, turn: PowerStep) -> Result<(), Stop> {
        let step = step_to(wanted);
        let mut pauses = Pauses::begin();
        let mut was_in_doubt = false;
        while !self.is(wanted) {
            let permit = self.permit(turn).await?;
            let (patience, phase, said) = match self.bmc.send(step, permit).await {
                Ok(()) => (
                    SETTLE,
                    PowerPhase::Failed,
                    "the BMC has accepted the request".to_owned(),
                ),
                Err(Unsent::Refused(problem)) => return Err(problem.into()),
                Err(Unsent::Late) => return Err(Stop::Lost),
                Err(Unsent::Busy(why) | Unsent::TurnedAway(why)) => {
                    self.wait_while_busy(wanted, &why, &mut pauses).await?;
                    continue;
                }
                Err(Unsent::Error(why) | Unsent::Silent(why)) if !was_in_doubt => {
                    was_in_doubt = true;
                    self.watch(wanted, SETTLE_IN_DOUBT, &why).await?;
                    continue;
                }
                Err(Unsent::Error(why)) => (SETTLE_IN_DOUBT, PowerPhase::Failed, why),
                Err(Unsent::Silent(why)) => (SETTLE, PowerPhase::Unknown, why),
            };
            self.watch(wanted, patience, &said).await?;
            if !self.is(wanted) {
                let secs = patience.as_secs();
                let mut why = format!("{said}, and the machine is not {wanted} after {secs} s");
                if let Some(state) = self.passing_state() {
                    why += &format!("; it stays in {state}");
                }
                return Err(Stop::Ended(phase, why));
            }
        }
        Ok(())
    }

    /// Waits before a change is sent again. False if the patience is used up.
    async fn pause(&mut self, said: &str, pauses: &mut Pauses) -> Result<bool, Stop> {
        let busy_for = self.bmc.busy_for();
        if let Some(why) = busy_too_long(busy_for, said) {
            return Err(failed(why));
        }
        Ok(pauses.wait(PASSING, busy_for).await)
    }

    async fn wait_while_busy(
        &mut self,
        wanted: PowerState,
        said: &str,
        pauses: &mut Pauses,
    ) -> Result<(), Stop> {
        let may_try_again = self.pause(said, pauses).await?;
        self.settle().await?;
        match may_try_again || self.is(wanted) {
            true => Ok(()),
            false => Err(failed(format!("the BMC stays busy: {said}"))),
        }
    }

    /// Looks until the machine has a state, or the patience is used up. `said` is the answer to the step.
    async fn watch(
        &mut self,
        wanted: PowerState,
        patience: Duration,
        said: &str,
    ) -> Result<(), Stop> {
        let end = Instant::now() + patience;
        for pause in doubling(LOOKS) {
            sleep(pause).await;
            if let Err(problem) = self.look().await {
                return Err(Stop::Ended(
                    PowerPhase::Unknown,
                    format!("{said}; then: {problem}"),
                ));
            }
            if self.is(wanted) || Instant::now() >= end {
                break;
            }
        }
        Ok(())
    }
}
