//! Maps a file that was sent to a step of a machine's boot.

use muster_render::kernel::in_medium;
use muster_storage::State;
use muster_storage::model::{CONFIRM_INSTALL, Machine, Medium, Step};

use super::{Requester, Tree};
use crate::boot::recorder::OnceSent;
use crate::boot::target::Target;

impl Tree {
    /// The fact to record when the client has received all of `target`.
    pub(super) fn fact(&self, target: &Target, client: Requester) -> Option<OnceSent> {
        let of = |machine, step: &dyn Fn(&State, &Machine) -> Option<Step>| {
            let step = self
                .cluster
                .read(|state| step(state, state.machine_with_uuid(machine)?))?;
            Some(OnceSent::new(&self.recorder, machine, step, client.visit))
        };
        let asker = || self.recorder.machine_at(client.address);
        match target {
            Target::Artifact { path, .. } => of(asker()?, &|state, machine| {
                Some(of_artifact(state, machine, path))
            }),
            Target::Medium { name, path, .. } => {
                // This runs for each package, so the cheap test comes first.
                let step = self
                    .cluster
                    .read(|state| of_medium(state.get(name)?, path))?;
                of(asker()?, &|state, machine| {
                    let booted = state.medium_of(&machine.bootenv, Some(machine))?;
                    (booted.name == *name).then(|| step.clone())
                })
            }
            Target::File {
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
                    Some(Step::File {
                        path: path.to_owned(),
                    })
                })
            }
            Target::Loader { name } => {
                of(asker()?, &|_, _| Some(Step::Loader { name: name.clone() }))
            }
            Target::Script { .. }
            | Target::Autoexec { .. }
            | Target::Config(_)
            | Target::Media { .. }
            | Target::VirtualMedia { .. }
            | Target::Report { .. } => None,
        }
    }
}

fn of_artifact(state: &State, machine: &Machine, path: &str) -> Step {
    let path = path.to_owned();
    match state.bootenv(&machine.bootenv) {
        Some(it) if it.kernel.as_ref() == Some(&path) => Step::Kernel { path },
        Some(it) if it.initrds.contains(&path) => Step::Initrd { path },
        _ => Step::File { path },
    }
}

/// Only kernels and initrds are steps.
fn of_medium(medium: &Medium, file: &str) -> Option<Step> {
    let boot = medium.boot.as_ref()?;
    let path = || in_medium(&medium.name, file);
    if boot.kernel == file || boot.bios_kernel.as_deref() == Some(file) {
        return Some(Step::Kernel { path: path() });
    }
    boot.initrds
        .iter()
        .any(|it| it == file)
        .then(|| Step::Initrd { path: path() })
}
