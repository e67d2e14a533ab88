//! Moves the bootenvs of installs, jobs and pools from the rows of their machines to their own records.

use crate::state::table::{Context, State};
use crate::{LOCAL, Machine, Object, Run};

impl State {
    /// Each machine boots the same before and after this.
    pub(super) fn move_temporary_bootenvs(&mut self, context: Context<'_>) {
        for uuid in Vec::from_iter(self.machines_by_uuid.keys().copied()) {
            let Some(machine) = self.machine_with_uuid(uuid).cloned() else {
                continue;
            };
            let bootenv = self.move_temporary_bootenv(&machine);
            if bootenv != machine.bootenv {
                self.write_object(context, Object::Machine(Machine { bootenv, ..machine }));
            }
        }
    }

    /// Returns the configured bootenv.
    fn move_temporary_bootenv(&mut self, machine: &Machine) -> String {
        let (uuid, booted) = (machine.uuid, machine.bootenv.as_str());
        // Schema 9 has kept `left_in` when the machine got another bootenv.
        let left_in = self.pooled(uuid).and_then(|it| it.left_in.as_deref());
        if left_in != Some(booted) {
            self.put_left_in(uuid, None);
        }
        if self.active_install(uuid).is_some() {
            return LOCAL.to_owned();
        }
        if !self.row_has_bootenv_of_job(machine) {
            return booted.to_owned();
        }
        let run = self.open_runs_of(uuid).next();
        let Some(run) = run
            .filter(|run| self.row_has_bootenv_of_run(run, machine))
            .cloned()
        else {
            self.put_left_in(uuid, Some(booted).filter(|it| *it != LOCAL));
            return LOCAL.to_owned();
        };
        let configured = self.bootenv_before_job(machine).to_owned();
        self.put_run(Run {
            bootenv: Some(booted.to_owned()),
            diskless_bootenv: None,
            ..run
        });
        configured
    }
}
