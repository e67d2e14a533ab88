//! What one pending install does with kept disks, and whether a change has made that worse.

use muster_storage::State;
use muster_storage::model::{Bootenv, InstallDisks, Machine};
use serde_json::Value;

/// What a pending install does with the disks that an earlier install has kept, and with those that its own layout keeps.
#[derive(Default)]
pub struct KeptDiskPlan {
    loss: Option<KeptDiskLoss>,
    /// Those of the groups that its layout keeps.
    selectors: Vec<Value>,
    /// The serials of the disks of these groups, if Muster can tell them.
    serials: Option<Vec<String>>,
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
        let selectors = install.kept_selectors();
        let disks = selectors.first().and_then(|_| install.disks());
        Some(Self {
            loss: install.loss(),
            selectors,
            serials: disks.map(|disks| disks.kept.iter().map(|disk| disk.serial.clone()).collect()),
        })
    }

    /// A warning if the install, as it is in `state`, erases more than in this plan.
    pub fn new_loss(&self, state: &State, machine: &Machine) -> Option<String> {
        let install = PendingInstall::of(state, machine)?;
        match install.loss() {
            Some(loss) if Some(&loss) != self.loss.as_ref() => Some(loss.warning),
            _ => self.is_dropped_by(&install).then(|| {
                format!(
                    "its pending install may now erase disks that its storage layout kept before this change; check \
                     them with `muster machines storage {}`",
                    machine.name
                )
            }),
        }
    }

    /// This needs no record of an earlier install. There is none for a disk that the pending install adopts, for a
    /// machine without an inventory, and before schema 9.
    fn is_dropped_by(&self, install: &PendingInstall<'_>) -> bool {
        if self.selectors.is_empty() {
            return false;
        }
        if let Some((kept, disks)) = self.serials.as_ref().zip(install.disks()) {
            return disks.erased().any(|disk| kept.contains(&disk.serial));
        }
        let still_kept = install.kept_selectors();
        let mut selectors = self.selectors.iter();
        selectors.any(|selector| !still_kept.contains(selector))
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

    fn disks(&self) -> Option<InstallDisks<'a>> {
        self.state
            .install_disks(self.machine, self.bootenv, |name| self.param(name))
    }

    fn kept_selectors(&self) -> Vec<Value> {
        let plan = self.state.storage_plan(None, |name| self.param(name), None);
        let plan = plan
            .and_then(Result::ok)
            .filter(|_| self.takes_layout() != Some(false));
        let groups = plan.into_iter().flat_map(|plan| plan.groups);
        let kept = groups.filter(|group| group.keep);
        kept.flat_map(|group| group.selectors)
            .map(|chosen| chosen.selector)
            .collect()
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
