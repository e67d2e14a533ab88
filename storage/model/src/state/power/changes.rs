//! The rules for BIOS settings, firmware updates and virtual media (ADR 35).
//!
//! From the turn that starts an update until a node or a person has seen its end, nothing else restarts the machine.

use serde_json::Value;
use uuid::Uuid;

use super::new_order;
use crate::command::{Claimant, Rejection};
use crate::journal::Act;
use crate::rules::{check_name, invalid};
use crate::state::objects::params::{Kept, resolve};
use crate::state::table::{Context, State};
use crate::{
    BIOS_PARAM, Batch, BiosSettings, BmcChange, ChangeNote, FirmwareUpdate, Machine, ObjectKind,
    Power, PowerAction, PowerOrder, is_bios_password, printable,
};

/// The most bytes in the names and values of wanted BIOS settings. Each order keeps a copy.
const BIOS_BYTES_MAX: usize = 8 << 10;

impl State {
    /// The BIOS settings that a machine should have. They outlast a claim, so its params do not count.
    pub fn wanted_bios(&self, machine: &Machine) -> Result<BiosSettings, Rejection> {
        let if_secure = "is a secure param, and Muster sets no secret BIOS values; move its secrets into another param";
        let settings = match self.hardware_param(machine, BIOS_PARAM, if_secure)? {
            None => BiosSettings::new(),
            Some(Value::Object(settings)) => settings.clone().into_iter().collect(),
            Some(_) => {
                return Err(invalid(
                    BIOS_PARAM,
                    "must be a map from names of BIOS settings to values",
                ));
            }
        };
        check_bios(&settings).map(|()| settings)
    }

    /// The value of a param in a machine or its profiles, unless it is null.
    pub(super) fn hardware_param<'a>(
        &'a self,
        machine: &'a Machine,
        name: &str,
        if_secure: &str,
    ) -> Result<Option<&'a Value>, Rejection> {
        let params = resolve(
            Some(machine),
            |name| self.profile(name),
            self.param(name).into_iter(),
        );
        match params.get(name).map(|found| found.value) {
            None | Some(Kept::Plain(Value::Null)) => Ok(None),
            Some(Kept::Plain(value)) => Ok(Some(value)),
            Some(Kept::Sealed(_)) => Err(invalid(name, if_secure)),
        }
    }

    pub(in crate::state) fn may_flash(&self, machine: Uuid) -> bool {
        self.power(machine).is_some_and(|power| power.may_flash)
    }

    /// Whether a machine is getting firmware, BIOS settings, a BMC password or volumes, so that no claim should get it.
    pub fn is_being_serviced(&self, machine: Uuid) -> bool {
        self.may_flash(machine) || self.open_service(machine).is_some()
    }

    fn open_service(&self, machine: Uuid) -> Option<&'static str> {
        self.power(machine)?.open_order()?.action.service()
    }

    /// Whether a firmware update is pending or followed, and so ends without a person.
    pub(in crate::state) fn has_open_update(&self, machine: Uuid) -> bool {
        let open = self.power(machine).and_then(Power::open_order);
        open.is_some_and(|order| order.action == PowerAction::Firmware)
    }

    /// Refuses what could restart a machine while a firmware update is pending or may run.
    pub(in crate::state) fn check_no_flash(&self, machine: Uuid) -> Result<(), Rejection> {
        let is_pending = self.has_open_update(machine);
        if !is_pending && !self.may_flash(machine) {
            return Ok(());
        }
        let name = &self.named_machine(machine)?.name;
        Err(Rejection::Conflict(match is_pending {
            true => format!(
                "machine `{name}` has a firmware update that must not be interrupted; wait until `muster machines power status {name}` shows its end"
            ),
            false => format!(
                "machine `{name}` may still be flashing firmware; when its BMC shows no running update, run `muster machines power cancel {name} --flash-ended`"
            ),
        }))
    }

    /// As [`State::check_no_flash`], also for BIOS settings and volumes: their restart must not hit an install or a job step.
    pub(in crate::state) fn check_not_being_serviced(
        &self,
        machine: Uuid,
    ) -> Result<(), Rejection> {
        self.check_no_flash(machine)?;
        let Some(service) = self.open_service(machine) else {
            return Ok(());
        };
        let name = &self.named_machine(machine)?.name;
        Err(Rejection::Conflict(format!(
            "machine `{name}` is getting {service}; wait for that, or run `muster machines power cancel {name}`"
        )))
    }

    /// Checks what can be known of an update without its BMC.
    pub(in crate::state) fn check_update(&self, update: &FirmwareUpdate) -> Result<(), Rejection> {
        for (field, text) in [
            ("component", &update.component),
            ("version", &update.version),
        ] {
            if text.is_empty() || printable(text) != *text {
                return Err(invalid(
                    field,
                    "must be written as `muster machines firmware list` shows it",
                ));
            }
        }
        check_name("artifact", &update.artifact)?;
        match self.artifact(&update.artifact) {
            Some(_) => Ok(()),
            None => Err(invalid(
                "artifact",
                &format!(
                    "`{}` does not exist; see `muster artifacts list`",
                    update.artifact
                ),
            )),
        }
    }

    /// Orders a change that is no step of a job.
    pub(super) fn request_change(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        change: &BmcChange,
        batch: Option<&Batch>,
    ) -> Result<(), Rejection> {
        if *change != BmcChange::VirtualMedia {
            self.check_in_no_job(self.named_machine(machine)?)?;
        }
        self.order_change(context, machine, change.clone(), batch)
    }

    pub(in crate::state) fn order_change(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        change: BmcChange,
        batch: Option<&Batch>,
    ) -> Result<(), Rejection> {
        let name = &self.named_machine(machine)?.name;
        match &change {
            BmcChange::VirtualMedia => {}
            _ if self.active_install(machine).is_some() => {
                return Err(Rejection::Conflict(format!(
                    "machine `{name}` has a pending install; wait for it, or run `muster machines cancel {name}`"
                )));
            }
            BmcChange::Bios(settings) if settings.is_empty() => {
                return Err(Rejection::Conflict(format!(
                    "machine `{name}` has no wanted BIOS settings; set the param `{BIOS_PARAM}` in one of its profiles"
                )));
            }
            BmcChange::Bios(settings) => check_bios(settings)?,
            BmcChange::Firmware(update) => self.check_update(update)?,
            BmcChange::NewPassword | BmcChange::OwnPassword => {
                self.check_account_is_own(self.named_machine(machine)?)?
            }
            BmcChange::Raid(_) => {}
        }
        let mut order = new_order(context, change.action());
        order.change = Some(Box::new(change));
        self.place_order(context, machine, order, batch)
    }

    /// An order can wait for hours in its batch, and must not flash another file than the one that was meant.
    pub(super) fn check_image_unchanged(&self, order: &PowerOrder) -> Result<(), Rejection> {
        let Some(BmcChange::Firmware(FirmwareUpdate { artifact, .. })) = order.change.as_deref()
        else {
            return Err(invalid("step", "this power action updates no firmware"));
        };
        match self.object(ObjectKind::Artifact, artifact) {
            Some(record) if record.revision <= order.order => Ok(()),
            _ => Err(invalid(
                "artifact",
                &format!(
                    "artifact `{artifact}` was changed or deleted since the request, so nothing was sent"
                ),
            )),
        }
    }

    pub(super) fn note_bmc_change(
        &mut self,
        context: Context<'_>,
        by: &Claimant,
        note: &ChangeNote,
    ) -> Result<(), Rejection> {
        let (mut power, mut order) = self.claimed(context, by)?;
        match note {
            ChangeNote::Task(path) => {
                order.task = Some(path.clone());
                // The action may have been cancelled while the BMC answered.
                if let Some(cleanup) = power
                    .cleanup
                    .as_mut()
                    .filter(|cleanup| cleanup.order == order.order)
                {
                    cleanup.task = Some(path.clone());
                }
            }
            ChangeNote::FormerVersion(version) => order.former_version = Some(version.clone()),
            ChangeNote::FlashEnded => power.may_flash = false,
            ChangeNote::SendsPassword(new) => self.keep_generated(context, &mut power, new)?,
            ChangeNote::SendsVolumeChange(_) | ChangeNote::Erases(_) if order.ended.is_some() => {
                return Err(Rejection::Conflict("the power action has ended".to_owned()));
            }
            ChangeNote::SendsVolumeChange(left) => {
                (order.volume_changes_left, order.task) = (Some(*left), None);
                self.outdate_inventory(by.machine);
            }
            ChangeNote::Erases(volumes) => {
                self.start_volume_loss(by.machine, &mut order, volumes)?
            }
        }
        power.order = Some(order);
        self.write_power(context, power);
        Ok(())
    }

    pub(super) fn confirm_flash_ended(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
    ) -> Result<(), Rejection> {
        let machine = self.named_machine(uuid)?;
        if !self.may_flash(uuid) {
            return Err(Rejection::Conflict(format!(
                "machine `{}` has no firmware update that may be running",
                machine.name
            )));
        }
        let why = format!(
            "{} has confirmed that no firmware is being flashed",
            context.actor.0
        );
        let act = Act {
            detail: why.clone(),
            labels: machine.labels.clone(),
            ..context.act("updated", "power", &machine.name)
        };
        self.append_act(context, act);
        let mut power = Power {
            may_flash: false,
            ..self.power_or_blank(uuid)
        };
        self.plan_cleanup(&mut power);
        self.write_power(context, power);
        self.cancel_power(context, uuid, &why);
        Ok(())
    }

    /// Ejects the iPXE ISO of a machine, unless something else is going on with it.
    pub(super) fn order_eject(&mut self, context: Context<'_>, machine: Uuid) {
        let last = self
            .power(machine)
            .filter(|power| {
                power.has_media && power.cleanup.as_ref().is_none_or(|cleanup| !cleanup.media)
            })
            .and_then(|power| power.order.as_ref());
        let Some(last) = last.filter(|_| self.open_run(machine).is_none()) else {
            return;
        };
        let order = PowerOrder {
            ordered_by: last.ordered_by.clone(),
            ..new_order(context, PowerAction::Eject)
        };
        // An ISO that stays does no harm: it only asks what to boot.
        let _ = self.place_order(context, machine, order, None);
    }
}

fn check_bios(settings: &BiosSettings) -> Result<(), Rejection> {
    let bytes = settings
        .iter()
        .map(|(name, value)| name.len() + value.to_string().len());
    if bytes.sum::<usize>() > BIOS_BYTES_MAX {
        let why = format!(
            "can have at most {} KiB; list only the settings that matter",
            BIOS_BYTES_MAX >> 10
        );
        return Err(invalid(BIOS_PARAM, &why));
    }
    let problems = Vec::from_iter(settings.iter().filter_map(|(name, value)| {
        let problem = match value {
            _ if name.is_empty() || printable(name) != *name => "is not the name of a setting",
            _ if is_bios_password(name) => "may be a password, which Muster does not set",
            Value::String(_) | Value::Number(_) | Value::Bool(_) => return None,
            Value::Null | Value::Array(_) | Value::Object(_) => {
                "must be a text, a number or a boolean"
            }
        };
        Some(format!("`{}` {problem}", printable(name)))
    }));
    match problems.is_empty() {
        true => Ok(()),
        false => Err(invalid(BIOS_PARAM, &problems.join("; "))),
    }
}
