//! Schema 9 has the bootenv of an install or a job in the row of the machine, and has to guess whose it is. This file
//! goes with [`Feature::TemporaryBootenvs`].

use uuid::Uuid;

use crate::command::{Command, Rejection};
use crate::state::table::State;
use crate::{Feature, LOCAL, Machine, Object, Revision, Run, StepOutcome, StepWork};

impl State {
    /// Whether the row has the bootenv of a step `boot`, of a release or of a diskless claim.
    pub(in crate::state) fn row_has_bootenv_of_job(&self, machine: &Machine) -> bool {
        let pooled = self.pooled(machine.uuid);
        pooled.is_some_and(|pooled| pooled.left_in.as_ref() == Some(&machine.bootenv))
            || self.is_diskless_by_claim(machine)
            || self
                .run_that_boots(machine.uuid)
                .is_some_and(|run| self.row_has_bootenv_of_run(run, machine))
    }

    /// Whether a run has begun a step `boot` with the bootenv that the row has.
    pub(in crate::state) fn row_has_bootenv_of_run(&self, run: &Run, machine: &Machine) -> bool {
        let Some((job, _)) = self.job(run.job) else {
            return false;
        };
        let has_begun = |step: usize| {
            step == run.step && run.former_bootenv.is_some()
                || run
                    .results
                    .iter()
                    .any(|result| result.step == step && result.outcome != StepOutcome::Skipped)
        };
        let mut steps = job.steps_of(run);
        steps.any(|(number, step)| {
            matches!(&step.work, StepWork::Boot(bootenv) if *bootenv == machine.bootenv)
                && has_begun(number)
        })
    }

    /// The run of the job that a machine is in, or else of its last release.
    fn run_that_boots(&self, machine: Uuid) -> Option<&Run> {
        let release = || Some(&**self.run_of(self.pooled(machine)?.job?, machine)?);
        self.open_runs_of(machine).next().or_else(release)
    }

    /// The configured bootenv of a machine whose row has that of a job. Only a diskless one was kept.
    pub(in crate::state) fn bootenv_before_job(&self, machine: &Machine) -> &str {
        self.run_that_boots(machine.uuid)
            .and_then(|run| run.diskless_bootenv.as_deref())
            .filter(|bootenv| self.is_diskless(bootenv))
            .unwrap_or(LOCAL)
    }

    /// Keeps the diskless bootenv that a step `boot` is about to overwrite, unless it may be that of a former claim.
    pub(in crate::state) fn keep_diskless_bootenv(&self, machine: &Machine, run: &mut Run) {
        if !self.supports(Feature::TemporaryBootenvs)
            && !self.is_being_released(machine.uuid)
            && !self.row_has_bootenv_of_job(machine)
        {
            run.diskless_bootenv = Some(machine.bootenv.clone()).filter(|it| self.is_diskless(it));
        }
    }

    /// The bootenv in the row of a machine, if a step of its pool's job has set it.
    pub(in crate::state) fn left_in_row(&self, machine: Uuid) -> Option<String> {
        let machine = self.machine_with_uuid(machine)?;
        self.row_has_bootenv_of_job(machine)
            .then(|| machine.bootenv.clone())
    }

    /// Whether an apply would overwrite the installer. The revision that its client has read shows a later install
    /// only if that has changed the row.
    pub(in crate::state) fn overwrites_installer(&self, object: &Object) -> bool {
        let Object::Machine(new) = object else {
            return false;
        };
        !self.supports(Feature::TemporaryBootenvs)
            && self
                .machine(&new.name)
                .is_some_and(|known| self.check_install_goes_on(known, &new.bootenv).is_err())
    }

    /// [`State::check_bootenv_change`] for the `Put`s of a proposal, for the API of a cluster whose rules would still
    /// accept them.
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
        for part in parts {
            if let Command::Put {
                object: Object::Machine(new),
                ..
            } = part
                && let Some(known) = self.machine(&new.name)
            {
                self.check_bootenv_change(known, &new.bootenv)?;
            }
        }
        Ok(())
    }
}
