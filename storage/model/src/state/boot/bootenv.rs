//! Which bootenv a machine boots (ADR 56).
//!
//! [`Machine::bootenv`] is configuration. An install, the step `boot` of a job and a pool keep a temporary bootenv in
//! their own records, which takes precedence. So a write of the machine's other fields cannot disturb them.

use std::borrow::Cow;

use uuid::Uuid;

use crate::command::{PutMode, Rejection};
use crate::state::table::{Context, State};
use crate::{Bootenv, Feature, Install, LOCAL, Machine, Object, PoolPhase, Run, RunPhase};

/// Who gives a machine a bootenv.
pub(in crate::state) enum BootenvSource<'a> {
    /// An install that has just been requested, or has just ended.
    Install(&'a Install),
    /// A step `boot`, or the end of the run that had one.
    Run(&'a mut Run),
    /// A diskless claim.
    Claim,
    /// A pool that hands the machine on as it is.
    HandedOn,
}

impl State {
    /// The bootenv that a machine boots now. This is its field `bootenv` in the API.
    pub fn bootenv_of<'a>(&'a self, machine: &'a Machine) -> &'a str {
        self.temporary_bootenv(machine.uuid)
            .unwrap_or(&machine.bootenv)
    }

    /// The bootenv of a machine's install, else that of its job, else that of its pool.
    pub fn temporary_bootenv(&self, machine: Uuid) -> Option<&str> {
        if !self.supports(Feature::TemporaryBootenvs) {
            return None;
        }
        let of_run = || {
            self.open_runs_of(machine)
                .find_map(|run| run.bootenv.as_deref())
        };
        self.active_install(machine)
            .map(|install| install.bootenv.as_str())
            .or_else(of_run)
            .or_else(|| self.pooled(machine)?.left_in.as_deref())
    }

    /// An object as the API, events and the audit log show it: a machine has the bootenv that it boots.
    pub fn as_booted<'a>(&self, object: &'a Object) -> Cow<'a, Object> {
        match object {
            Object::Machine(machine) => with_bootenv(object, self.temporary_bootenv(machine.uuid)),
            _ => Cow::Borrowed(object),
        }
    }

    /// The same for the version of an object that the present proposal has replaced or deleted.
    pub(in crate::state) fn as_booted_before<'a>(&self, object: &'a Object) -> Cow<'a, Object> {
        if let Object::Machine(machine) = object
            && let Some(before) = self.temporary_bootenvs_before.get(&machine.uuid)
        {
            return with_bootenv(object, before.as_deref());
        }
        self.as_booted(object)
    }

    /// Call this before the temporary bootenv of a machine changes, so that the audit entry has the former one.
    pub(in crate::state) fn note_temporary_bootenv(&mut self, machine: Uuid) {
        let present = self.temporary_bootenv(machine).map(str::to_owned);
        self.temporary_bootenvs_before
            .entry(machine)
            .or_insert(present);
    }

    /// Whether a machine has its bootenv from a job, a release or a diskless claim.
    pub fn has_bootenv_by_job(&self, machine: &Machine) -> bool {
        if !self.supports(Feature::TemporaryBootenvs) {
            return self.row_has_bootenv_of_job(machine);
        }
        let uuid = machine.uuid;
        self.temporary_bootenv(uuid).is_some() && self.active_install(uuid).is_none()
            || self.is_diskless_by_claim(machine)
    }

    /// The bootenv that belongs in an export. That is `local` if an install or a release is about to replace the
    /// machine's own, because the export may be applied afterwards.
    pub fn configured_bootenv<'a>(&'a self, machine: &'a Machine) -> &'a str {
        if self.active_install(machine.uuid).is_some() {
            return LOCAL;
        }
        if !self.has_bootenv_by_job(machine) {
            return &machine.bootenv;
        }
        if !self.supports(Feature::TemporaryBootenvs) {
            return self.bootenv_before_job(machine);
        }
        let stays = !self.is_being_released(machine.uuid)
            && !self.is_diskless_by_claim(machine)
            && self.boots_without_install(&machine.bootenv);
        if stays { &machine.bootenv } else { LOCAL }
    }

    pub(super) fn is_being_released(&self, machine: Uuid) -> bool {
        self.pooled(machine)
            .is_some_and(|pooled| matches!(pooled.phase, PoolPhase::Releasing | PoolPhase::Failed))
    }

    /// Whether a bootenv exists and is no installer, which must not come back without its order.
    pub(in crate::state) fn boots_without_install(&self, bootenv: &str) -> bool {
        Bootenv::is_built_in(bootenv) || self.bootenv(bootenv).is_some_and(|it| !it.installs)
    }

    /// Whether this write makes a stored machine boot something else.
    pub fn switches_bootenv(&self, new: &Machine, mode: PutMode) -> bool {
        self.get::<Machine>(&new.name).is_some_and(|known| {
            (mode == PutMode::SwitchBootenv || new.bootenv != known.bootenv)
                && new.bootenv != self.bootenv_of(known)
        })
    }

    /// The bootenv that a machine would boot if this version of it were written.
    pub fn bootenv_after_write<'a>(&'a self, new: &'a Machine) -> &'a str {
        match self.get::<Machine>(&new.name) {
            Some(known) if known.bootenv == new.bootenv => self.bootenv_of(known),
            _ => &new.bootenv,
        }
    }

    /// Refuses to let a stored machine boot something else while an install or a job depends on its bootenv.
    ///
    /// Such a write is not deferred: whoever sets `local` to stop an install must not get a success while the installer
    /// goes on to erase the disks.
    pub fn check_bootenv_change(&self, machine: &Machine, bootenv: &str) -> Result<(), Rejection> {
        self.check_install_goes_on(machine, bootenv)?;
        let present = self.bootenv_of(machine);
        match self.run_that_needs_bootenv(machine) {
            Some(Run { job, name, .. }) if bootenv != present => Err(Rejection::Conflict(format!(
                "job {job} has set machine `{name}` to bootenv `{present}`, and a change to `{bootenv}` would undo \
                 that step; wait until the job has ended, or run `muster jobs cancel {job} {name}` first"
            ))),
            _ => Ok(()),
        }
    }

    /// Refuses a bootenv that would end the install of a machine.
    pub fn check_install_goes_on(&self, machine: &Machine, bootenv: &str) -> Result<(), Rejection> {
        match self.active_install(machine.uuid) {
            Some(install) if install.bootenv != bootenv => Err(Rejection::Conflict(format!(
                "machine `{0}` is being installed by bootenv `{1}`, and a change to bootenv `{bootenv}` \
                 would end the install; wait until it has ended, or run `muster machines cancel {0}` first",
                machine.name, install.bootenv
            ))),
            _ => Ok(()),
        }
    }

    /// The open run that has given a machine its bootenv. Not one that is stuck, because a person may have to boot
    /// something else to repair the machine.
    fn run_that_needs_bootenv(&self, machine: &Machine) -> Option<&Run> {
        let run = self.open_runs_of(machine.uuid).next()?;
        let has_set_it = match self.supports(Feature::TemporaryBootenvs) {
            true => run.bootenv.is_some(),
            false => self.row_has_bootenv_of_run(run, machine),
        };
        (has_set_it && !run.phase.is_stuck()).then_some(run)
    }

    /// Lets the bootenv of a machine that is about to be written take effect, or refuses it.
    pub(in crate::state) fn make_way_for_bootenv(
        &mut self,
        new: &Machine,
    ) -> Result<(), Rejection> {
        self.check_bootenv_change(self.named_machine(new.uuid)?, &new.bootenv)?;
        self.note_temporary_bootenv(new.uuid);
        self.end_temporary_bootenvs(new.uuid);
        Ok(())
    }

    /// Gives a machine a bootenv.
    ///
    /// The machine gets a new revision and an event even if only a temporary bootenv has changed, because programs
    /// watch its field `bootenv`, and write on the condition that they have read the present one.
    pub(in crate::state) fn set_bootenv(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        bootenv: &str,
        source: BootenvSource<'_>,
    ) {
        let Some(mut machine) = self.machine_with_uuid(uuid).cloned() else {
            return;
        };
        let booted = self.bootenv_of(&machine).to_owned();
        let configured = match self.supports(Feature::TemporaryBootenvs) {
            true => self.record_bootenv(&machine, bootenv, source),
            false => Some(bootenv),
        };
        if let Some(configured) = configured.filter(|it| *it != machine.bootenv) {
            configured.clone_into(&mut machine.bootenv);
        } else if self.bootenv_of(&machine) == booted {
            return;
        }
        self.write_object(context, Object::Machine(machine));
    }

    /// Writes the record of a source. Returns the machine's configured bootenv, if that changes too.
    fn record_bootenv<'b>(
        &mut self,
        machine: &Machine,
        bootenv: &'b str,
        source: BootenvSource<'_>,
    ) -> Option<&'b str> {
        self.note_temporary_bootenv(machine.uuid);
        match source {
            BootenvSource::Install(install) => {
                self.put_install(install.clone());
                let is_left = !install.is_active() && self.bootenv_of(machine) != bootenv;
                is_left.then(|| self.leave_as_configured(machine.uuid, bootenv))
            }
            BootenvSource::Run(run) if run.phase.is_open() => {
                run.bootenv = Some(bootenv.to_owned());
                self.put_run(run.clone());
                None
            }
            BootenvSource::Run(run) => {
                self.put_run(run.clone());
                let is_left = self.bootenv_of(machine) != bootenv;
                let of_pool = self.pooled(machine.uuid).and_then(|it| it.job) == Some(run.job);
                if of_pool && (is_left || run.phase == RunPhase::Done) {
                    return Some(self.leave_with_pool(machine.uuid, bootenv));
                }
                is_left.then(|| self.leave_as_configured(machine.uuid, bootenv))
            }
            BootenvSource::Claim => Some(self.leave_with_pool(machine.uuid, bootenv)),
            BootenvSource::HandedOn => {
                self.put_left_in(machine.uuid, None);
                Some(bootenv)
            }
        }
    }

    /// The bootenv in which an install or a job has ended becomes configuration.
    fn leave_as_configured<'b>(&mut self, machine: Uuid, bootenv: &'b str) -> &'b str {
        self.end_temporary_bootenvs(machine);
        bootenv
    }

    /// That of a pool does not. What the machine was configured with ends too, because a holder may have chosen it.
    fn leave_with_pool(&mut self, machine: Uuid, bootenv: &str) -> &'static str {
        self.put_left_in(machine, Some(bootenv).filter(|it| *it != LOCAL));
        LOCAL
    }

    fn end_temporary_bootenvs(&mut self, machine: Uuid) {
        let runs = self.open_runs_of(machine);
        for run in Vec::from_iter(runs.filter(|run| run.bootenv.is_some()).cloned()) {
            self.put_run(Run {
                bootenv: None,
                ..run
            });
        }
        self.put_left_in(machine, None);
    }

    /// Makes the bootenv in which its pool has left a machine its own, because no job of the pool will replace it.
    pub(in crate::state) fn keep_bootenv_of_pool(&mut self, context: Context<'_>, machine: Uuid) {
        let left_in = self.pooled(machine).and_then(|it| it.left_in.clone());
        if let Some(bootenv) = left_in.filter(|_| self.supports(Feature::TemporaryBootenvs)) {
            self.set_bootenv(context, machine, &bootenv, BootenvSource::HandedOn);
        }
    }
}

fn with_bootenv<'a>(object: &'a Object, bootenv: Option<&str>) -> Cow<'a, Object> {
    match (object, bootenv) {
        (Object::Machine(machine), Some(bootenv)) => Cow::Owned(Object::Machine(Machine {
            bootenv: bootenv.to_owned(),
            ..machine.clone()
        })),
        _ => Cow::Borrowed(object),
    }
}
