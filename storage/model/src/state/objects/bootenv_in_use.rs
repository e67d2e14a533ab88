//! Keeps the write of a machine from aborting its install or its job. Only a cancel does that.
//!
//! Such a write is refused rather than ignored or deferred: whoever sets `local` to stop an install must not get a
//! success while the installer goes on to erase the disks.

use crate::command::{Command, Rejection};
use crate::state::table::State;
use crate::{Machine, Object, Revision, Run};

impl State {
    /// Refuses to give a stored machine another bootenv while an install or a job depends on the present one.
    pub fn check_bootenv_change(&self, machine: &Machine, bootenv: &str) -> Result<(), Rejection> {
        self.check_install_goes_on(machine, bootenv)?;
        match self.run_that_needs_bootenv(machine) {
            Some(Run { job, name, .. }) if bootenv != machine.bootenv => {
                Err(Rejection::Conflict(format!(
                    "job {job} has set machine `{name}` to bootenv `{}`, and a change to `{bootenv}` would undo that \
                     step; wait until the job has ended, or run `muster jobs cancel {job} {name}` first",
                    machine.bootenv
                )))
            }
            _ => Ok(()),
        }
    }

    /// The same for a new version of an object, which need not be a machine or have its UUID.
    pub(super) fn check_bootenv_of(&self, object: &Object) -> Result<(), Rejection> {
        if let Object::Machine(new) = object
            && let Some(known) = self.machine(&new.name)
        {
            return self.check_bootenv_change(known, &new.bootenv);
        }
        Ok(())
    }

    /// The same for the `Put`s of a proposal, for the API of a cluster whose rules would still accept them.
    ///
    /// A stale proposal passes. The cluster refuses it as stale, so that its sender reads the machine again.
    pub fn check_bootenvs_in(
        &self,
        if_match: Option<Revision>,
        command: &Command,
    ) -> Result<(), Rejection> {
        let parts: &[Command] = match command {
            Command::Many(parts) => parts,
            single => std::slice::from_ref(single),
        };
        let is_stale = |part: &Command| match part {
            Command::Expect {
                kind,
                key,
                revision,
            } => self.expect(*kind, key, *revision).is_err(),
            _ => false,
        };
        if self.check_revision(if_match, command).is_err() || parts.iter().any(is_stale) {
            return Ok(());
        }
        parts.iter().try_for_each(|part| match part {
            Command::Put { object, .. } => self.check_bootenv_of(object),
            _ => Ok(()),
        })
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
}
