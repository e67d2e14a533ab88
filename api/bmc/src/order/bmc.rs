//! What an order needs of a BMC and of a cluster. Nothing is sent without a [`Permit`] (invariant 15).

use std::time::Duration;

use muster_model::command::Rejection;
use muster_model::{BmcCause, BmcIdentity, BmcProblem, ChangeNote, PowerState, PowerStep, Turn};
use tokio::time::Instant;

/// What a BMC says of its machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BmcStatus {
    /// A machine that is on its way to a state still has the other one.
    pub state: PowerState,
    /// Whether it is on its way. Then it is neither on nor off for an order.
    pub is_changing: bool,
    /// Who it is.
    pub identity: BmcIdentity,
}

/// What a machine is known to boot with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Firmware {
    /// UEFI.
    Uefi,
    /// BIOS, which Redfish calls `Legacy`.
    Bios,
    /// It was never seen to boot. Nearly all servers have UEFI.
    Unknown,
}

/// The time until which a step may be sent.
#[derive(Clone, Copy, Debug)]
pub struct Permit(Instant);

impl Permit {
    /// Takes a turn. Do all that may take long before this.
    pub(crate) async fn take(
        fence: &mut impl Fence,
        step: PowerStep,
        identity: &BmcIdentity,
    ) -> Result<Self, NoTurn> {
        // The turn is given at some moment after this one.
        let permit = Self(Instant::now() + Duration::from_secs(Turn::SEND_SECS));
        fence.take(step, identity).await?;
        Ok(permit)
    }

    /// Whether it may be sent now. Ask this just before.
    pub fn holds(self) -> bool {
        Instant::now() < self.0
    }
}

/// The turns for a change that needs several requests.
pub(crate) struct Turns<'a, F> {
    pub fence: &'a mut F,
    pub step: PowerStep,
    pub identity: &'a BmcIdentity,
}

impl<F: Fence> Turns<'_, F> {
    pub async fn take(&mut self) -> Result<Permit, NoTurn> {
        Permit::take(&mut *self.fence, self.step, self.identity).await
    }
}

/// Why a step is not known to be accepted.
#[derive(Debug)]
pub enum Unsent {
    /// The permit had run out. Nothing was sent.
    Late,
    /// The BMC has turned the request away unread, for a reason that may pass.
    TurnedAway(String),
    /// The BMC has said that it cannot do it now.
    Busy(String),
    /// It has said that it does not do it.
    Refused(BmcProblem),
    /// It has answered with an error, and may do it all the same.
    Error(String),
    /// It has not answered.
    Silent(String),
}

/// Why a change is not known to be made.
#[derive(Debug)]
pub enum NotSet {
    /// This node did not get the turn.
    NoTurn(NoTurn),
    /// For a reason that passes.
    NotYet(String),
    /// It was sent, and may still take effect.
    Unanswered(String),
    /// The BMC has refused it, or has not kept it.
    Failed(String),
}

impl From<NoTurn> for NotSet {
    fn from(why: NoTurn) -> Self {
        Self::NoTurn(why)
    }
}

impl From<Unsent> for NotSet {
    fn from(unsent: Unsent) -> Self {
        match unsent {
            Unsent::Late => Self::NoTurn(NoTurn::NotNow),
            Unsent::TurnedAway(why) | Unsent::Busy(why) => Self::NotYet(why),
            Unsent::Silent(why) => Self::Unanswered(why),
            Unsent::Refused(problem) => Self::Failed(problem.detail),
            Unsent::Error(why) => Self::Failed(why),
        }
    }
}

impl From<BmcProblem> for NotSet {
    fn from(problem: BmcProblem) -> Self {
        match problem.cause {
            BmcCause::Unreachable | BmcCause::Answer => Self::NotYet(problem.detail),
            BmcCause::Certificate | BmcCause::Login | BmcCause::Identity => {
                Self::Failed(problem.detail)
            }
        }
    }
}

/// What an order needs of a BMC.
pub trait BmcControl: Send {
    /// Reads the state and the identity.
    fn status(&mut self) -> impl Future<Output = Result<BmcStatus, BmcProblem>> + Send;

    /// If its last answer was that it is busy: for how long it has asked to be left alone, which may be zero.
    fn busy_for(&self) -> Option<Duration>;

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

    /// Asks for one boot from the network. This may need several requests, and each takes a turn for the step `on`.
    fn boot_from_network(
        &mut self,
        firmware: Firmware,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> impl Future<Output = Result<(), NotSet>> + Send;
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

/// A fence that also keeps what the next leader must know.
pub trait Notes: Fence {
    /// Succeeds when a quorum has committed the note.
    fn note(&mut self, note: ChangeNote) -> impl Future<Output = Result<(), NoTurn>> + Send;
}

/// Why a node has not got the turn.
#[derive(Debug)]
pub enum NoTurn {
    /// The order is still open, for this node or another.
    NotNow,
    /// No node gets it, for example because the BMC is that of another machine.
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
