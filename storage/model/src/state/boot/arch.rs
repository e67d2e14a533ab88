//! Decides which processor architecture a machine has.

use std::sync::Arc;

use uuid::Uuid;

use super::plan::{BootPlan, BootTarget};
use super::timeline::empty;
use crate::command::{Command, Effect};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::State;
use crate::{Arch, Machine};

/// The param that says the architecture of a machine.
const ARCHITECTURE: &str = "architecture";

impl State {
    /// The architecture of a machine: that of its param, or else what its firmware said last, or else that of its
    /// hardware report.
    pub fn arch_of(&self, machine: Option<&Machine>) -> Option<Arch> {
        self.arch_by_param(machine)
            .or_else(|| self.seen_arch(machine?))
            .or_else(|| self.reported_arch(machine?))
    }

    /// The architecture that the param `architecture` gives a machine, or an unknown one.
    pub fn arch_by_param(&self, machine: Option<&Machine>) -> Option<Arch> {
        let said = self.plain_param(machine, ARCHITECTURE)?;
        said.as_str()?.parse().ok()
    }

    /// A machine that was just discovered has booted before it was known, so nothing of its firmware is stored.
    fn reported_arch(&self, machine: &Machine) -> Option<Arch> {
        let inventory = self.inventory(machine.uuid)?;
        inventory.sighting.hardware.arch.parse().ok()
    }

    /// Why a machine cannot follow its plan if it turns out to have this architecture: its bootenv has no medium for it.
    pub fn lacking_on(&self, plan: &BootPlan<'_>, arch: Arch) -> Option<String> {
        let BootTarget::Bootenv(bootenv) = plan.target else {
            return None;
        };
        let os = bootenv.os.as_ref()?;
        self.medium_for_arch(os, plan.machine, Some(arch)).err()
    }

    /// What the firmware of a machine said last.
    pub fn seen_arch(&self, machine: &Machine) -> Option<Arch> {
        self.timeline(machine.uuid)?.arch
    }

    /// The write that stores what the firmware of a machine says. None if that is known already.
    pub fn arch_news(&self, machine: &Machine, arch: Arch) -> Option<Command> {
        let is_new = self.seen_arch(machine) != Some(arch);
        let machine = machine.uuid;
        is_new.then_some(Command::SawArch { machine, arch })
    }

    pub(in crate::state) fn saw_arch(&mut self, machine: Uuid, arch: Arch) -> Effect {
        if self.machine_with_uuid(machine).is_some() {
            let known = self.timeline(machine).cloned();
            let mut timeline = known.unwrap_or_else(|| empty(machine));
            timeline.arch = Some(arch);
            self.put(
                RowKey::Timeline(machine),
                Some(StateRow::Timeline(Arc::new(timeline))),
            );
        }
        Effect::Done
    }
}
