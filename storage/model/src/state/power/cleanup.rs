//! The clean-up after a failed or cancelled power action (ADR 35). It takes turns like an action, but is none: the
//! machine's last action still says why it has ended.

use crate::command::{Claimant, Rejection};
use crate::state::table::{Context, State};
use crate::{
    BmcChange, Cleanup, Power, PowerAction, PowerOrder, PowerPhase, PowerState, PowerStep, Turn,
};

impl State {
    /// The machines whose clean-up may run now.
    pub fn due_cleanups(&self) -> impl Iterator<Item = (&Power, &Cleanup)> {
        let powers = self
            .power
            .with_cleanup
            .iter()
            .filter_map(|machine| self.power(*machine));
        powers.filter_map(|power| Some((power, power.due_cleanup()?)))
    }

    /// Adds what the action that has just ended may have left behind.
    pub(super) fn plan_cleanup(&self, power: &mut Power) {
        let Some(order) = power.order.as_ref().filter(|order| order.ended.is_some()) else {
            return;
        };
        if power.may_flash || self.is_paused() {
            return;
        }
        power.cleanup.take_if(|cleanup| {
            cleanup.has_failed && order.phase == PowerPhase::Done && cleanup.is_overruled_by(order)
        });
        let mut cleanup = Cleanup {
            order: order.order,
            ..power.cleanup.take().unwrap_or_default()
        };
        match order
            .change
            .as_deref()
            .filter(|_| order.step.is_some() && order.phase != PowerPhase::Done)
        {
            Some(BmcChange::Bios(settings)) => {
                cleanup.bios.extend(settings.clone());
                cleanup.task.clone_from(&order.task);
                cleanup.has_failed = false;
            }
            Some(BmcChange::VirtualMedia) => cleanup.media = true,
            Some(BmcChange::Raid(_)) if order.volume_changes_left.is_some() => {
                cleanup.raid = true;
                cleanup.task.clone_from(&order.task);
                cleanup.has_failed = false;
            }
            _ => {}
        }
        cleanup.is_in_doubt |= matches!(order.action, PowerAction::Bios | PowerAction::Raid)
            && order.may_be_unanswered();
        // Whoever cancels the boot into an install does not want the installer to start.
        let stops_install =
            order.phase == PowerPhase::Cancelled && self.active_install(power.machine).is_some();
        if may_be_left_off(order, power.state) && !stops_install {
            cleanup.power_on = true;
            cleanup.awaits_off = may_be_shutting_down(order);
        }
        power.cleanup = cleanup.is_needed().then_some(cleanup);
    }

    pub(super) fn take_cleanup_turn(
        &mut self,
        context: Context<'_>,
        by: &Claimant,
        step: PowerStep,
    ) -> Result<(), Rejection> {
        let mut power = self.claimed_cleanup(context, by)?;
        let has_step = |cleanup: &Cleanup| {
            step == PowerStep::Configure || step == PowerStep::On && cleanup.power_on
        };
        if !power.due_cleanup().is_some_and(has_step) {
            return Err(Rejection::Conflict(
                "the clean-up may not send this step now".to_owned(),
            ));
        }
        power.turn = Some(Turn {
            id: context.revision,
            node: by.node,
            at: context.at,
        });
        self.write_power(context, power);
        Ok(())
    }

    pub(super) fn end_cleanup(
        &mut self,
        context: Context<'_>,
        by: &Claimant,
        failure: Option<&str>,
    ) -> Result<(), Rejection> {
        let mut power = self.claimed_cleanup(context, by)?;
        let cleanup = power.cleanup.take().unwrap_or_default();
        match failure {
            None => {
                power.has_media &= !cleanup.media;
                power.turn = None;
            }
            Some(why) if !cleanup.has_failed => {
                let why =
                    format!("Muster could not clean up after an unfinished power action: {why}");
                self.alert_power_failure(context, by.node, by.machine, main_action(&cleanup), why);
                // The BMC may give the path of the task to another one before the next try.
                let retry = Cleanup {
                    order: cleanup.order,
                    bios: cleanup.bios,
                    raid: cleanup.raid,
                    has_failed: true,
                    ..Cleanup::default()
                };
                power.cleanup = retry.is_needed().then_some(retry);
            }
            Some(why) => {
                let is_about_raid = cleanup.raid;
                power.cleanup = Some(cleanup);
                if power.due_cleanup().is_some() {
                    let name = &self.named_machine(by.machine)?.name;
                    let what = if is_about_raid {
                        "changes of RAID volumes"
                    } else {
                        "BIOS settings"
                    };
                    let why = format!(
                        "{what} of an unfinished action may still be pending ({why}); to accept them, run `muster machines power cancel {name}`, and try again"
                    );
                    self.end_power(context, power, PowerPhase::Failed, &why, by.node);
                    return Ok(());
                }
            }
        }
        self.write_power(context, power);
        Ok(())
    }

    fn claimed_cleanup(&self, context: Context<'_>, by: &Claimant) -> Result<Power, Rejection> {
        let power = self.power_or_blank(by.machine);
        match &power.cleanup {
            Some(cleanup)
                if cleanup.order == by.order
                    && !super::is_turn_of_other(&power, by, context.at) =>
            {
                Ok(power)
            }
            _ => Err(Rejection::Conflict(super::BMC_IN_USE.to_owned())),
        }
    }
}

/// A new action decides whether the machine runs. If it does not get as far as that, it owes the start.
pub(super) fn hand_over_start(power: &mut Power, order: &mut PowerOrder) {
    if !matches!(order.action, PowerAction::Eject | PowerAction::Password) {
        order.has_powered_off = drop_start(power) && !order.action.ends_off();
    }
}

/// Keeps the clean-up from starting the machine. Returns whether it would have.
pub(super) fn drop_start(power: &mut Power) -> bool {
    let had_start = power
        .cleanup
        .as_mut()
        .is_some_and(|cleanup| std::mem::take(&mut cleanup.power_on));
    power.cleanup.take_if(|cleanup| !cleanup.is_needed());
    had_start
}

/// `seen` is the last state that the BMC has reported.
fn may_be_left_off(order: &PowerOrder, seen: Option<PowerState>) -> bool {
    // A plain action has tried what a clean-up would. With a change, the step `on` also sets the next boot.
    let has_tried = order.step == Some(PowerStep::On) && order.change.is_none();
    order.has_powered_off
        && match order.phase {
            PowerPhase::Cancelled => true,
            PowerPhase::Done => order.step < Some(PowerStep::Shutdown),
            PowerPhase::Failed => {
                may_be_shutting_down(order) || !has_tried && seen == Some(PowerState::Off)
            }
            _ => !has_tried,
        }
}

/// Before its own shutdown, an action owes a start only for an earlier one, which may have sent a shutdown.
fn may_be_shutting_down(order: &PowerOrder) -> bool {
    order.step <= Some(PowerStep::Shutdown)
}

/// The action that the alert about a failed clean-up names.
fn main_action(cleanup: &Cleanup) -> PowerAction {
    if !cleanup.bios.is_empty() {
        PowerAction::Bios
    } else if cleanup.raid {
        PowerAction::Raid
    } else if cleanup.power_on {
        PowerAction::On
    } else {
        PowerAction::Eject
    }
}
