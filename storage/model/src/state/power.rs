//! The rules for switching machines (invariant 15).
//!
//! A node sends a step only within [`Turn::SEND_SECS`] after it has asked for the turn and got it. No other node gets
//! a turn for [`Turn::KEPT_SECS`], so two never send at once. An order never goes back to an earlier step, and a
//! reset gets one turn.

mod changes;
mod cleanup;
mod derived_passwords;
mod drivers;
mod health;
mod identity;
mod macs;
mod passwords;
mod raid;
mod table;

pub(super) use table::PowerTable;

use std::sync::Arc;

use uuid::Uuid;

use super::row::{RowKey, StateRow};
use super::table::{Context, Meta, State};
use crate::command::{Claimant, Effect, PowerCommand, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::rules::{check_name, invalid};
use crate::{
    Alert, AlertKind, Batch, Bmc, BmcChange, BmcIdentity, BmcProtocol, Ended, Feature,
    ISO_ARTIFACT, Machine, NodeId, Power, PowerAction, PowerOrder, PowerPhase, PowerStep, Reading,
    Timestamp, Turn,
};

const BMC_IN_USE: &str = "another node or another power action is using the BMC";

/// Why a cluster that was restored does not act.
pub const PAUSED: &str = "this cluster was restored, and acts on no machine yet; make sure that the old cluster is \
    gone, then run `muster cluster resume`";

impl State {
    /// What is known of the power of a machine.
    pub fn power(&self, machine: Uuid) -> Option<&Power> {
        self.power.rows.get(&machine).map(Arc::as_ref)
    }

    /// All machines of whose power something is known.
    pub fn powers(&self) -> impl Iterator<Item = &Power> {
        self.power.rows.values().map(Arc::as_ref)
    }

    /// The machines with an order that has not ended, the oldest order first.
    pub fn open_power_orders(&self) -> impl Iterator<Item = (&Power, &PowerOrder)> {
        let powers = self
            .power
            .open
            .iter()
            .filter_map(|(_, machine)| self.power(*machine));
        powers.filter_map(|power| Some((power, power.open_order()?)))
    }

    /// How many more orders of a batch may run now.
    pub fn room_in(&self, batch: &Batch) -> u32 {
        batch
            .at_once
            .saturating_sub(self.power.running.get(&batch.name).copied().unwrap_or(0))
    }

    /// Whether the cluster was restored, and nobody has said yet that it may act on machines.
    pub fn is_paused(&self) -> bool {
        self.meta.paused
    }

    /// Whether a reading says something new. Only then is it written.
    pub fn is_news(&self, reading: &Reading) -> bool {
        let summary = |it: &Power| {
            (
                it.state,
                it.identity.clone(),
                it.problem.as_ref().map(|it| it.cause),
                it.passwords.clone(),
                it.refused_logins,
            )
        };
        let known = self.power_or_blank(reading.machine);
        summary(&self.power_after(known.clone(), reading)) != summary(&known)
    }

    pub(super) fn execute_power(
        &mut self,
        context: Context<'_>,
        command: &PowerCommand,
    ) -> Result<Effect, Rejection> {
        match command {
            PowerCommand::Order {
                machine,
                action,
                batch,
            } => self.order_power(context, *machine, *action, batch.as_ref())?,
            PowerCommand::Cancel { machine } => self.cancel_on_request(context, *machine)?,
            PowerCommand::Take { by, step, identity } => {
                self.take_turn(context, by, *step, identity)?
            }
            PowerCommand::Report {
                by,
                phase,
                why,
                reading,
            } => self.report_power(context, by, (*phase, why), reading.as_ref())?,
            PowerCommand::Saw(readings) => {
                for reading in readings {
                    let power = self.power_after(self.power_or_blank(reading.machine), reading);
                    self.write_power(context, power);
                }
            }
            PowerCommand::SawHealth { node, readings } => {
                for reading in readings {
                    self.store_health(context, *node, reading);
                }
            }
            PowerCommand::Forget { machine } => {
                self.forget_bmc(context, *machine);
                self.try_given_password(context, *machine);
            }
            PowerCommand::Resume => self.set_paused(false),
            PowerCommand::Change {
                machine,
                change,
                batch,
            } => self.request_change(context, *machine, change, batch.as_ref())?,
            PowerCommand::Note { by, note } => self.note_bmc_change(context, by, note)?,
            PowerCommand::TakeForCleanup { by, step } => {
                self.take_cleanup_turn(context, by, *step)?
            }
            PowerCommand::EndCleanup { by, failure } => {
                self.end_cleanup(context, by, failure.as_deref())?
            }
            PowerCommand::ConfirmFlashEnded { machine } => {
                self.confirm_flash_ended(context, *machine)?
            }
            PowerCommand::ReserveLogins { machine, known } => {
                self.reserve_logins(context, *machine, *known)?
            }
            PowerCommand::ResealPassword {
                machine,
                id,
                sealed,
            } => self.reseal_password(context, *machine, *id, sealed)?,
            PowerCommand::SawMacs {
                machine,
                address,
                macs,
            } => self.take_macs(context, *machine, address, macs)?,
        }
        Ok(Effect::Done)
    }

    fn order_power(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        action: PowerAction,
        batch: Option<&Batch>,
    ) -> Result<(), Rejection> {
        if !action.is_plain() {
            return Err(invalid(
                "action",
                "must be on, off, shutdown, cycle, reset or netboot",
            ));
        }
        if action == PowerAction::Netboot && self.boots_by_virtual_media(uuid) {
            return self.order_change(context, uuid, BmcChange::VirtualMedia, batch);
        }
        self.place_order(context, uuid, new_order(context, action), batch)
    }

    /// Whether every netboot of a machine is by virtual media.
    pub fn boots_by_virtual_media(&self, machine: Uuid) -> bool {
        let bmc = self
            .machine_with_uuid(machine)
            .and_then(|machine| machine.bmc.as_ref());
        bmc.is_some_and(|bmc| bmc.virtual_media)
    }

    /// As [`State::order_power`], for a job or a claim. These have no flag for virtual media.
    pub(super) fn order_unattended_power(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        action: PowerAction,
    ) -> Result<(), Rejection> {
        if action == PowerAction::Netboot && self.jobs_boot_by_virtual_media(uuid) {
            return self.order_change(context, uuid, BmcChange::VirtualMedia, None);
        }
        self.order_power(context, uuid, action, None)
    }

    /// Whether jobs, claims and releases boot a machine by virtual media. One that was installed so may have no PXE.
    pub fn jobs_boot_by_virtual_media(&self, machine: Uuid) -> bool {
        self.boots_by_virtual_media(machine)
            || self.supports(Feature::BootAsInstalled)
                && self.lifecycle(machine).is_installed_by_virtual_media
                && self
                    .machine_with_uuid(machine)
                    .is_some_and(|machine| self.can_boot_iso(machine))
    }

    /// False if virtual media are known to fail, so that only PXE has a chance.
    fn can_boot_iso(&self, machine: &Machine) -> bool {
        let has_redfish = machine.bmc.as_ref().is_some_and(|bmc| {
            bmc.place().is_ok_and(|place| {
                BmcProtocol::in_use(place.protocol, bmc.certificate) == BmcProtocol::Redfish
            })
        });
        has_redfish
            && self.artifact(ISO_ARTIFACT).is_some()
            && !self.wants_secure_boot(Some(machine))
    }

    fn place_order(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        order: PowerOrder,
        batch: Option<&Batch>,
    ) -> Result<(), Rejection> {
        let machine = self.named_machine(uuid)?;
        let (name, mut known) = (&machine.name, self.power_or_blank(uuid));
        if let Some(batch) = batch {
            check_name("batch", &batch.name)?;
            if !(1..=Batch::AT_ONCE_MAX).contains(&batch.at_once) {
                return Err(invalid(
                    "at_once",
                    &format!("must be 1 to {}", Batch::AT_ONCE_MAX),
                ));
            }
            if known.had(batch) {
                return Ok(());
            }
        }
        self.check_unlocked(machine)?;
        self.check_no_flash(uuid)?;
        let unfit = match order.change {
            Some(_) => machine.driver().map(|_| Bmc::ONLY_POWER.to_owned()),
            None => self.driver_refusal(machine, order.action),
        };
        if let Some(why) = unfit.or_else(|| self.foreign_bmc(machine)) {
            return Err(Rejection::Conflict(format!("machine `{name}`: {why}")));
        }
        // Nobody has asked for an eject, so it gives way.
        let open = known
            .open_order()
            .filter(|open| open.action != PowerAction::Eject);
        let refusal = match open {
            _ if machine.bmc.is_none() => machine.lacks_bmc(),
            _ if self.is_paused() => PAUSED.to_owned(),
            Some(open) => format!(
                "machine `{name}` has a pending power action ({}); wait for it, or run `muster machines power cancel {name}`",
                open.action
            ),
            None => {
                let install = self
                    .active_install(uuid)
                    .filter(|_| order.action == PowerAction::Netboot);
                let mut order = PowerOrder {
                    batch: batch.cloned(),
                    install: install.map(|it| (it.order, 1)),
                    ..order
                };
                cleanup::hand_over_start(&mut known, &mut order);
                self.abandon_power(context, uuid, "another power action has replaced it");
                self.write_power(
                    context,
                    Power {
                        order: Some(order),
                        ..known
                    },
                );
                return Ok(());
            }
        };
        Err(Rejection::Conflict(refusal))
    }

    /// The power of a machine whose order a node may work on now.
    fn claimed(
        &self,
        context: Context<'_>,
        by: &Claimant,
    ) -> Result<(Power, PowerOrder), Rejection> {
        let power = self.power_or_blank(by.machine);
        let order = power.order.clone().filter(|it| it.order == by.order);
        match order {
            Some(order) if !is_turn_of_other(&power, by, context.at) => Ok((power, order)),
            _ => Err(Rejection::Conflict(BMC_IN_USE.to_owned())),
        }
    }

    fn take_turn(
        &mut self,
        context: Context<'_>,
        by: &Claimant,
        step: PowerStep,
        identity: &BmcIdentity,
    ) -> Result<(), Rejection> {
        let (mut power, mut order) = self.claimed(context, by)?;
        let refuse = |why: &str| Err(Rejection::Conflict(why.to_owned()));
        if order.ended.is_some() {
            return refuse("the power action has ended");
        }
        if order.step > Some(step)
            || order.step == Some(step) && !step.is_repeatable()
            || order.step.is_some() && step == PowerStep::Reset
        {
            return refuse("the power action is past this step");
        }
        if order.step.is_none() && order.batch.as_ref().is_some_and(|it| self.room_in(it) == 0) {
            return refuse("as many power actions of the batch are running as its limit allows");
        }
        if order.step.is_none()
            && let Some(problem) = self.foreign_bmc_as(by.machine, identity)
        {
            // Unlike a conflict, this does not pass.
            let field = "bmc".to_owned();
            return Err(Rejection::Invalid { field, problem });
        }
        power
            .check_identity(identity)
            .or_else(|problem| refuse(&problem.detail))?;
        if power.identity == BmcIdentity::default() {
            power.identity = identity.clone();
        }
        if step == PowerStep::Flash {
            self.check_image_unchanged(&order)?;
        }
        power.may_flash |= order.action == PowerAction::Firmware;
        power.has_media |= order.change.as_deref() == Some(&BmcChange::VirtualMedia);
        order.has_powered_off |=
            matches!(step, PowerStep::Off | PowerStep::Shutdown) && !order.action.ends_off();
        (order.phase, order.step) = (PowerPhase::Running, Some(step));
        power.turn = Some(Turn {
            id: context.revision,
            node: by.node,
            at: context.at,
        });
        self.write_power(
            context,
            Power {
                order: Some(order),
                ..power
            },
        );
        Ok(())
    }

    fn report_power(
        &mut self,
        context: Context<'_>,
        by: &Claimant,
        (phase, why): (PowerPhase, &str),
        reading: Option<&Reading>,
    ) -> Result<(), Rejection> {
        let (mut power, order) = self.claimed(context, by)?;
        // A former leader may not know that the update was sent.
        if power.may_flash && phase != PowerPhase::Unknown {
            self.check_no_flash(by.machine)?;
        }
        power.has_media &= (order.action, phase) != (PowerAction::Eject, PowerPhase::Done);
        let had_the_turn = power.turn.take().is_some_and(|it| Some(it.id) == by.turn);
        if let Some(reading) = reading {
            power = self.power_after(power, reading);
        }
        match order.step {
            _ if order.ended.is_some() => self.write_power(context, power),
            Some(PowerStep::Reset) if !had_the_turn => {
                let why = "the node that sent the reset did not report; look at the machine before you order another";
                self.end_power(context, power, PowerPhase::Unknown, why, by.node);
            }
            _ => self.end_power(context, power, phase, why, by.node),
        }
        Ok(())
    }

    fn end_power(
        &mut self,
        context: Context<'_>,
        mut power: Power,
        phase: PowerPhase,
        why: &str,
        node: NodeId,
    ) {
        let machine = power.machine;
        let Some(order) = &mut power.order else {
            return;
        };
        let (action, why) = (order.action, why.to_owned());
        (order.phase, order.ended) = (
            phase,
            Some(Ended {
                at: context.at,
                why: why.clone(),
            }),
        );
        if phase == PowerPhase::Done {
            self.finish_volume_loss(machine, &order.lost_disks);
        }
        self.plan_cleanup(&mut power);
        self.write_power(context, power);
        match phase {
            PowerPhase::Failed | PowerPhase::Unknown => {
                self.alert_power_failure(context, node, machine, action, why)
            }
            PowerPhase::Done if action == PowerAction::Netboot => self.await_boot(context, machine),
            _ => {}
        }
        self.follow_order(context, machine);
    }

    fn alert_power_failure(
        &mut self,
        context: Context<'_>,
        node: NodeId,
        machine: Uuid,
        action: PowerAction,
        why: String,
    ) {
        let trouble = AlertKind::PowerFailed {
            machine,
            action,
            why,
        };
        self.changed(
            context,
            ChangeAction::Created,
            Subject::Alert(Alert { node, trouble }),
        );
    }

    /// Cancels the open order, or else a clean-up that has failed, or the start that one owes.
    fn cancel_on_request(&mut self, context: Context<'_>, machine: Uuid) -> Result<(), Rejection> {
        let (name, mut power) = (
            &self.named_machine(machine)?.name,
            self.power_or_blank(machine),
        );
        if power.open_order().is_none() {
            let failed = power.cleanup.take_if(|cleanup| cleanup.has_failed);
            if failed.is_none() && !cleanup::drop_start(&mut power) {
                return Err(Rejection::Conflict(format!(
                    "machine `{name}` has no pending power action"
                )));
            }
            self.write_power(context, power);
            return Ok(());
        }
        if power.may_flash {
            self.check_no_flash(machine)?;
        }
        self.cancel_power(
            context,
            machine,
            &format!("{} cancelled it", context.actor.0),
        );
        Ok(())
    }

    /// Cancels the order of a machine, if it has an open one. A firmware update that was sent is followed to its end.
    pub(super) fn cancel_power(&mut self, context: Context<'_>, machine: Uuid, why: &str) {
        if !self.may_flash(machine) {
            self.abandon_power(context, machine, why);
        }
    }

    /// As [`State::cancel_power`], also for a firmware update that was sent.
    fn abandon_power(&mut self, context: Context<'_>, machine: Uuid, why: &str) {
        if let Some(power) = self.power(machine).filter(|it| it.open_order().is_some()) {
            self.end_power(
                context,
                power.clone(),
                PowerPhase::Cancelled,
                why,
                NodeId::default(),
            );
        }
    }

    /// Cancels the netboot of an install that has ended, and ejects its virtual media.
    pub(super) fn cancel_netboot(&mut self, context: Context<'_>, machine: Uuid) {
        if self
            .power(machine)
            .and_then(Power::open_order)
            .is_some_and(|it| it.install.is_some())
        {
            self.cancel_power(context, machine, "its install has ended");
        }
        self.order_eject(context, machine);
    }

    /// Cycles a machine again whose boot has stalled before its kernel, if it was ordered with power and has attempts
    /// left. After any other order, a person has taken over.
    pub(super) fn netboot_again(&mut self, context: Context<'_>, machine: Uuid) {
        let again = self.power(machine).and_then(|power| {
            self.machine_with_uuid(machine)?.bmc.as_ref()?;
            let (last, install) = (power.order.as_ref()?, self.active_install(machine)?);
            let (_, cycles) = last.install.filter(|(order, _)| *order == install.order)?;
            let has_attempts = cycles.max(install.attempt) < install.attempts;
            let order = PowerOrder {
                batch: last.batch.clone(),
                change: last.change.clone(),
                install: Some((install.order, cycles + 1)),
                ordered_by: last.ordered_by.clone(),
                ..new_order(context, PowerAction::Netboot)
            };
            // An installer may work for long without a word, and must not lose power while it writes.
            (has_attempts && !install.started && last.phase == PowerPhase::Done).then(|| Power {
                order: Some(order),
                ..power.clone()
            })
        });
        if let Some(power) = again {
            self.write_power(context, power);
        }
    }

    /// Follows a change of a machine's BMC. Each machine that has one has a row, by which it is polled.
    pub(super) fn follow_bmc(
        &mut self,
        context: Context<'_>,
        old: Option<&Machine>,
        new: Option<&Machine>,
    ) {
        let Some(machine) = new.or(old).map(|it| it.uuid) else {
            return;
        };
        let [before, after] = [old, new].map(|it| it?.bmc.as_deref());
        let [old_place, new_place] =
            [before, after].map(|bmc| bmc.map(|bmc| (&bmc.driver, &bmc.address)));
        match self.power(machine).cloned() {
            None if after.is_some() => self.put(
                RowKey::Power(machine),
                Some(StateRow::Power(Arc::new(self.power_or_blank(machine)))),
            ),
            Some(_) if new.is_none() => {
                self.forget_health(machine);
                self.put(RowKey::Power(machine), None);
            }
            Some(_) if old_place != new_place => {
                self.forget_bmc(context, machine);
                // The clean-up was for the former BMC.
                self.write_power(
                    context,
                    Power {
                        cleanup: None,
                        ..self.power_or_blank(machine)
                    },
                );
            }
            Some(known) if after != before => self.write_power(
                context,
                Power {
                    problem: None,
                    ..known
                },
            ),
            _ => {}
        }
    }

    fn forget_bmc(&mut self, context: Context<'_>, machine: Uuid) {
        self.forget_health(machine);
        self.abandon_power(context, machine, "the BMC of the machine was changed");
        let power = Power {
            state: None,
            seen_at: None,
            identity: BmcIdentity::default(),
            problem: None,
            ..self.power_or_blank(machine)
        };
        self.write_power(context, power);
    }

    /// Keeps a restored cluster from acting. What its backup says about machines may be old.
    pub(super) fn pause(&mut self, context: Context<'_>) {
        self.set_paused(true);
        self.pause_jobs(context);
        self.doubt_pools(context);
        for mut power in Vec::from_iter(self.powers().cloned()) {
            let machine = power.machine;
            power.cleanup = None;
            power.order.iter_mut().for_each(|it| it.install = None);
            self.write_power(context, power);
            self.abandon_power(context, machine, "the cluster was restored");
        }
    }

    fn set_paused(&mut self, paused: bool) {
        let meta = Meta {
            paused,
            ..self.meta.clone()
        };
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
    }

    /// What is known of the power of a machine, which may be nothing.
    pub fn power_or_blank(&self, machine: Uuid) -> Power {
        self.power(machine).cloned().unwrap_or(Power {
            machine,
            ..Power::default()
        })
    }

    /// What is known after a reading. One of another address or BMC, or an older one, says nothing.
    pub fn power_after(&self, mut power: Power, reading: &Reading) -> Power {
        let bmc = self
            .machine_with_uuid(power.machine)
            .and_then(|it| it.bmc.as_ref());
        if bmc.is_none_or(|it| it.address != reading.address) {
            return power;
        }
        if let Some(outcome) = &reading.login {
            self.note_logins(&mut power, outcome);
        }
        let stranger = reading
            .state
            .and_then(|_| power.check_identity(&reading.identity).err());
        let seen = reading
            .state
            .filter(|(_, at)| stranger.is_none() && Some(*at) >= power.seen_at);
        if let Some((state, at)) = seen {
            (power.state, power.seen_at) = (Some(state), Some(at));
            power.identity.guid = power.identity.guid.or(reading.identity.guid.clone());
            power.identity.serial = power.identity.serial.or(reading.identity.serial.clone());
        }
        power.problem = stranger.or(reading.problem.clone());
        power
    }

    fn write_power(&mut self, context: Context<'_>, power: Power) {
        let known = self.power_or_blank(power.machine);
        if known == power {
            return;
        }
        let told = |it: &Power| {
            (
                it.state,
                it.problem.clone(),
                it.may_flash,
                it.cleanup.as_ref().map(|cleanup| cleanup.has_failed),
                it.order.as_ref().map(|it| (it.order, it.phase)),
            )
        };
        if told(&known) != told(&power) {
            self.changed(
                context,
                ChangeAction::Updated,
                Subject::Power(Box::new(power.clone())),
            );
        }
        self.put(
            RowKey::Power(power.machine),
            Some(StateRow::Power(Arc::new(power))),
        );
    }
}

fn is_turn_of_other(power: &Power, by: &Claimant, now: Timestamp) -> bool {
    power
        .turn
        .is_some_and(|turn| Some(turn.id) != by.turn && turn.is_kept(now))
}

fn new_order(context: Context<'_>, action: PowerAction) -> PowerOrder {
    PowerOrder {
        order: context.revision,
        action,
        phase: PowerPhase::Waiting,
        step: None,
        batch: None,
        install: None,
        ordered_at: context.at,
        ordered_by: context.actor.clone(),
        ended: None,
        change: None,
        task: None,
        former_version: None,
        has_powered_off: false,
        volume_changes_left: None,
        lost_disks: Vec::new(),
    }
}
