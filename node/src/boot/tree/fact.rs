//! Maps a file that was sent to a step of a machine's boot.

use muster_render::kernel::in_medium;
use muster_storage::State;
use muster_storage::model::{CONFIRM_INSTALL, Machine, Medium, TimelineStep};

use super::{Requester, Tree};
use crate::boot::recorder::OnceSent;
use crate::boot::target::BootPathTarget;

impl Tree {
    /// The fact to record when the client has received all of `target`.
    pub(super) fn fact(&self, target: &BootPathTarget, client: Requester) -> Option<OnceSent> {
        let of = |machine, step: &dyn Fn(&State, &Machine) -> Option<TimelineStep>| {
            let step = self
                .cluster
                .read(|state| step(state, state.machine_with_uuid(machine)?))?;
            Some(OnceSent::new(&self.recorder, machine, step, client.visit))
        };
        let asker = || self.recorder.machine_at(client.address);
        match target {
            BootPathTarget::Artifact { path, .. } => of(asker()?, &|state, machine| {
                Some(of_artifact(state, machine, path))
            }),
            BootPathTarget::Medium { name, path, .. } => {
                // This runs for each package, so the cheap test comes first.
                let step = self
                    .cluster
                    .read(|state| of_medium(state.get(name)?, path))?;
                of(asker()?, &|state, machine| {
                    let booted = state.medium_of(state.bootenv_of(machine), Some(machine))?;
                    (booted.name == *name).then(|| step.clone())
                })
            }
            BootPathTarget::File {
                machine,
                path,
                confirms_install,
                ..
            } => {
                let path = if *confirms_install {
                    CONFIRM_INSTALL
                } else {
                    path
                };
                of(*machine, &|_, _| {
                    Some(TimelineStep::File {
                        path: path.to_owned(),
                    })
                })
            }
            BootPathTarget::Loader { name } => of(asker()?, &|_, _| {
                Some(TimelineStep::Loader { name: name.clone() })
            }),
            BootPathTarget::Script { .. }
            | BootPathTarget::Autoexec { .. }
            | BootPathTarget::Config(_)
            | BootPathTarget::Media { .. }
            | BootPathTarget::VirtualMedia { .. }
            | BootPathTarget::Report { .. } => None,
        }
    }
}

fn of_artifact(state: &State, machine: &Machine, path: &str) -> TimelineStep {
    let path = path.to_owned();
    match state.bootenv(state.bootenv_of(machine)) {
        Some(it) if it.kernel.as_ref() == Some(&path) => TimelineStep::Kernel { path },
        Some(it) if it.initrds.contains(&path) => TimelineStep::Initrd { path },
        _ => TimelineStep::File { path },
    }
}

/// Only kernels and initrds are steps.
fn of_medium(medium: &Medium, file: &str) -> Option<TimelineStep> {
    let boot = medium.boot.as_ref()?;
    let path = || in_medium(&medium.name, file);
    if boot.kernel == file || boot.bios_kernel.as_deref() == Some(file) {
        return Some(TimelineStep::Kernel { path: path() });
    }
    boot.initrds
        .iter()
        .any(|it| it == file)
        .then(|| TimelineStep::Initrd { path: path() })
}
