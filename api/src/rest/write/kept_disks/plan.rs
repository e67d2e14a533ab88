//! What one pending install does with kept disks, and whether a change has made that worse.

use muster_storage::State;
use muster_storage::model::{Bootenv, Machine};
use serde_json::Value;

/// What a pending install does with the disks that an earlier install has kept, and with those that its own layout keeps.
#[derive(Default)]
pub struct KeptDiskPlan {
    loss: Option<KeptDiskLoss>,
    /// None if its layout keeps no group.
    choice: Option<LayoutChoice>,
    /// The serials of the disks that its layout keeps and no earlier install has kept, if Muster can tell them.
    unrecorded: Option<Vec<String>>,
}

/// All that decides which disks a layout keeps. The other groups count too, because a group can keep the remaining disks.
struct LayoutChoice {
    takes_layout: Option<bool>,
    /// Each selector with its count, and whether its group is kept.
    selectors: Vec<(Value, usize, bool)>,
}

impl LayoutChoice {
    /// A content upgrade makes old installers say that they take a layout, which endangers nothing.
    fn keeps_same_disks(&self, before: &Self) -> bool {
        self.selectors == before.selectors
            && (self.takes_layout == before.takes_layout || self.takes_layout == Some(true))
    }
}

/// The disks that an earlier install has kept, and that the pending one erases.
#[derive(PartialEq)]
struct KeptDiskLoss {
    warning: String,
    /// If Muster cannot tell the disks of an install, the warning is always the same. Then only this field and the next
    /// two show a change.
    disk_params: Vec<Option<Value>>,
    takes_layout: Option<bool>,
    takes_install_disk: Option<bool>,
}

impl KeptDiskPlan {
    pub fn of(state: &State, machine: &Machine) -> Option<Self> {
        let install = PendingInstall::of(state, machine)?;
        let choice = install.choice();
        Some(Self {
            loss: install.loss(),
            unrecorded: choice.as_ref().and_then(|_| install.unrecorded_disks()),
            choice,
        })
    }

    /// A warning if the install, as it is in `state`, keeps less than in this plan.
    pub fn new_loss(&self, state: &State, machine: &Machine) -> Option<String> {
        let install = PendingInstall::of(state, machine)?;
        let loss = install
            .loss()
            .filter(|loss| Some(loss) != self.loss.as_ref());
        match (loss, self.may_lose_unrecorded(&install)) {
            (None, false) => None,
            (Some(loss), false) => Some(loss.warning),
            (Some(loss), true) => Some(format!(
                "{}. It may also no longer keep other disks",
                loss.warning
            )),
            (None, true) => Some(format!(
                "its pending install may no longer keep the disks that it kept before this change; check them with \
                 `muster machines storage {}`",
                machine.name
            )),
        }
    }

    /// A kept disk has no record if the pending install adopts it, if the machine has no inventory, or before schema 9.
    /// So only the write that takes it out of the layout can warn of it.
    fn may_lose_unrecorded(&self, install: &PendingInstall<'_>) -> bool {
        let Some(choice) = &self.choice else {
            return false;
        };
        if self.unrecorded.as_ref().is_some_and(Vec::is_empty) {
            return false;
        }
        match self.unrecorded.as_ref().zip(install.unrecorded_disks()) {
            Some((before, after)) => before.iter().any(|serial| !after.contains(serial)),
            None => !install
                .choice()
                .is_some_and(|now| now.keeps_same_disks(choice)),
        }
    }
}

struct PendingInstall<'a> {
    state: &'a State,
    machine: &'a Machine,
    bootenv: &'a Bootenv,
}

impl<'a> PendingInstall<'a> {
    fn of(state: &'a State, machine: &'a Machine) -> Option<Self> {
        let install = state
            .active_install(machine.uuid)
            .filter(|install| !install.is_suspended())?;
        Some(Self {
            state,
            machine,
            bootenv: state.bootenv(&install.bootenv)?,
        })
    }

    fn param(&self, name: &str) -> Option<&'a Value> {
        self.state.plain_param(Some(self.machine), name)
    }

    fn takes_layout(&self) -> Option<bool> {
        self.state.takes_layout(self.machine, self.bootenv)
    }

    fn unrecorded_disks(&self) -> Option<Vec<String>> {
        let disks = self
            .state
            .install_disks(self.machine, self.bootenv, |name| self.param(name))?;
        let recorded = &self.state.lifecycle(self.machine.uuid).disks;
        let is_recorded = |serial: &String| recorded.get(serial).is_some_and(|disk| disk.is_kept);
        let serials = disks.kept.iter().map(|disk| disk.serial.clone());
        Some(serials.filter(|serial| !is_recorded(serial)).collect())
    }

    fn choice(&self) -> Option<LayoutChoice> {
        let plan = self
            .state
            .storage_plan(None, |name| self.param(name), None)?
            .ok()?;
        let selectors = plan.groups.iter().flat_map(|group| {
            let selectors = group.selectors.iter();
            selectors.map(|chosen| (chosen.selector.clone(), chosen.count, group.keep))
        });
        plan.groups
            .iter()
            .any(|group| group.keep)
            .then(|| LayoutChoice {
                takes_layout: self.takes_layout(),
                selectors: selectors.collect(),
            })
    }

    fn loss(&self) -> Option<KeptDiskLoss> {
        let warning = self.state.pending_loss_of_kept_disks(self.machine)?;
        let names = self.state.plan_params().chain(self.state.disk_params());
        Some(KeptDiskLoss {
            warning,
            disk_params: names.map(|name| self.param(name).cloned()).collect(),
            takes_layout: self.takes_layout(),
            takes_install_disk: self.bootenv.takes_install_disk,
        })
    }
}
