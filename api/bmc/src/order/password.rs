//! Gives a BMC a new password (ADR 52). The cluster has it before the BMC does, and only a login tells which one works.

use std::time::Duration;

use muster_model::{
    BmcChange, BmcProblem, ChangeNote, KeptPassword, Power, PowerOrder, PowerPhase, PowerStep,
};
use tokio::time::{Instant, sleep};

use super::{
    Fence, Flasher, LATE, NotSet, Notes, OrderEnding, OrderWork, Patience, Pauses, Stop, Turns,
    failed,
};
use crate::Password;

/// How long a BMC may take to use a password that it has accepted.
const TAKES_EFFECT: Duration = Duration::from_secs(3);

const KEEPS_BOTH: &str =
    "Muster keeps the old and the new password, and its next login tells which one works";

/// The password that a BMC is to get.
pub struct NewPassword {
    /// In plain text.
    pub password: Password,
    /// As the cluster keeps it.
    pub kept: KeptPassword,
}

/// What a change of the password needs of a BMC.
pub(crate) trait Accounts: Flasher {
    /// Where the password is sent.
    type Account: Send + Sync;

    /// Whether the BMC has accepted the login, and allows nothing but a new password.
    fn demands_new_password(&self) -> bool;

    /// The password with which the last login has succeeded.
    fn accepted_password(&self) -> Option<&Password>;

    /// Whether a restored cluster has just found that it is another one than it had first.
    fn has_found_other_password(&self) -> bool;

    fn find_account(&mut self) -> impl Future<Output = Result<Self::Account, BmcProblem>> + Send;

    /// Lets later logins try this password after the one in use, and keeps it out of messages.
    fn expect_password(&mut self, new: &Password);

    fn send_password(
        &mut self,
        account: &Self::Account,
        new: &Password,
        turns: &mut Turns<'_, impl Fence>,
    ) -> impl Future<Output = Result<(), NotSet>> + Send;

    /// Makes the next request log in anew.
    fn log_out(&mut self, tries_new_first: bool) -> impl Future<Output = ()> + Send;
}

/// As [`super::carry_out`], for a new password. `new` says why there is none, if so.
pub(crate) async fn change_password(
    bmc: &mut impl Accounts,
    fence: &mut impl Notes,
    (power, order): (&Power, &PowerOrder),
    new: Result<&NewPassword, &BmcProblem>,
) -> Option<OrderEnding> {
    let mut work = OrderWork::new(bmc, fence, (power, order));
    let result = work.change_password(order, new).await;
    work.ending(result)
}

impl<C: Accounts, F: Notes> OrderWork<'_, C, F> {
    async fn change_password(
        &mut self,
        order: &PowerOrder,
        new: Result<&NewPassword, &BmcProblem>,
    ) -> Result<String, Stop> {
        self.log_in().await?;
        if self.bmc.has_found_other_password() {
            // The BMC may have had `new` already. The order begins again when the cluster has stored this login.
            return Err(Stop::Lost);
        }
        let has_own = self
            .bmc
            .accepted_password()
            .is_some_and(|password| password.is_generated);
        let is_enough =
            order.change.as_deref() == Some(&BmcChange::OwnPassword) && order.step.is_none();
        if has_own && is_enough && !self.bmc.demands_new_password() {
            return Ok("the BMC had a password of its own already".to_owned());
        }
        let new = new.map_err(|problem| failed(problem.detail.as_str()))?;
        if !self.uses(&new.password) {
            let account = self.bmc.find_account().await;
            let account = account.map_err(|problem| failed(problem.detail))?;
            // The turn comes first, because it checks that this BMC is the machine's, and that its batch has room.
            self.permit(PowerStep::Configure).await?;
            self.note(ChangeNote::SendsPassword(Box::new(new.kept.clone())))
                .await?;
            self.set_password(&account, &new.password).await?;
        }
        // After a forced change, this is the first look at the machine.
        self.look().await?;
        Ok("the BMC has a new password".to_owned())
    }

    async fn log_in(&mut self) -> Result<(), BmcProblem> {
        match self.look().await {
            Err(_) if self.bmc.demands_new_password() => Ok(()),
            looked => looked,
        }
    }

    fn uses(&self, new: &Password) -> bool {
        self.bmc
            .accepted_password()
            .is_some_and(|password| password.id == new.id)
    }

    /// No answer proves anything, so a login follows each.
    async fn set_password(&mut self, account: &C::Account, new: &Password) -> Result<(), Stop> {
        let mut pauses = Pauses::begin();
        loop {
            self.bmc.expect_password(new);
            let mut turns = Turns {
                fence: &mut *self.fence,
                step: PowerStep::Configure,
                identity: &self.power.identity,
            };
            let sent = self.bmc.send_password(account, new, &mut turns).await;
            if let Err(NotSet::NoTurn(why)) = sent {
                return Err(self.without_turn(why));
            }
            sleep(TAKES_EFFECT).await;
            if self.logs_in_with(new, sent.is_ok()).await? {
                return Ok(());
            }
            match sent {
                Err(NotSet::NotYet(why)) if self.pause(&why, &mut pauses).await? => {}
                Err(NotSet::NotYet(why) | NotSet::Failed(why)) => {
                    return Err(failed(format!("the BMC keeps its old password: {why}")));
                }
                _ => return self.await_password(new).await,
            }
        }
    }

    /// The old password is tried first, so that the wait costs at most one refusal.
    async fn await_password(&mut self, new: &Password) -> Result<(), Stop> {
        let end = Instant::now() + LATE;
        while Instant::now() < end {
            sleep(Patience::USUAL.look).await;
            if self.logs_in_with(new, false).await? {
                return Ok(());
            }
        }
        let why = format!("the BMC still takes its old password; {KEEPS_BOTH}");
        Err(Stop::Ended(PowerPhase::Unknown, why))
    }

    /// Whether a new login ends up with the new password.
    async fn logs_in_with(&mut self, new: &Password, tries_it_first: bool) -> Result<bool, Stop> {
        self.bmc.expect_password(new);
        self.bmc.log_out(tries_it_first).await;
        self.is_resumed = true;
        match self.log_in().await {
            Ok(()) => Ok(self.uses(new)),
            Err(problem) => Err(Stop::Ended(
                PowerPhase::Unknown,
                format!("after the new password was sent: {problem}; {KEEPS_BOTH}"),
            )),
        }
    }
}
