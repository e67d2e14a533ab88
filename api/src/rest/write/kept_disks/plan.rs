//! What the pending installs of one machine do with kept disks, and whether a change has made that worse.

use muster_storage::State;
use muster_storage::model::Machine;
use muster_storage::state::PendingInstall;
use serde_json::Value;

/// The plans of a machine's pending installs, the last one first. They are compared in this order, because a job can
/// finish the first install during a write.
#[derive(Default)]
pub struct KeptDiskPlans(Vec<KeptDiskPlan>);

impl KeptDiskPlans {
    /// None if the machine has no pending install.
    pub fn of(state: &State, machine: &Machine) -> Option<Self> {
        let installs = state.pending_installs(machine);
        let last_first = installs.iter().rev();
        let plans = last_first.map(|install| KeptDiskPlan::of(state, install));
        (!installs.is_empty()).then(|| Self(plans.collect()))
    }

    /// Makes [`KeptDiskPlans::new_loss`] also report the losses that these plans have already.
    pub fn forget_losses(&mut self) {
        for plan in &mut self.0 {
            plan.loss = None;
        }
    }

    /// A warning if an install of the machine, as it is in `state`, keeps less than in these plans.
    pub fn new_loss(&self, state: &State, machine: &Machine) -> Option<String> {
        let (installs, unplanned) = (state.pending_installs(machine), KeptDiskPlan::default());
        let plans = self.0.iter().chain(std::iter::repeat(&unplanned));
        let pairs = installs.iter().rev().zip(plans);
        let mut warnings =
            Vec::from_iter(pairs.filter_map(|(install, plan)| plan.new_loss(state, install)));
        // The earliest install is the one that loses the data.
        warnings.pop()
    }
}

/// What a pending install does with the disks that an earlier install has kept, and with those that its own layout keeps.
#[derive(Default)]
struct KeptDiskPlan {
    loss: Option<KeptDiskLoss>,
    /// None if its layout keeps no group.
    choice: Option<LayoutChoice>,
    /// The serials of the disks that its layout keeps and no earlier install has kept, if Muster can tell them.
    unrecorded: Option<Vec<String>>,
}

impl KeptDiskPlan {
    fn of(state: &State, install: &PendingInstall<'_>) -> Self {
        let choice = LayoutChoice::of(state, install);
        Self {
            loss: KeptDiskLoss::of(state, install),
            unrecorded: choice.as_ref().and_then(|_| install.newly_kept_disks()),
            choice,
        }
    }

    fn new_loss(&self, state: &State, install: &PendingInstall<'_>) -> Option<String> {
        let loss = KeptDiskLoss::of(state, install).filter(|loss| Some(loss) != self.loss.as_ref());
        match (loss, self.may_lose_unrecorded(state, install)) {
            (None, false) => None,
            (Some(loss), false) => Some(loss.warning),
            (Some(loss), true) => Some(format!(
                "{}. It may also no longer keep other disks",
                loss.warning
            )),
            (None, true) => Some(
                install.warning("may no longer keep the disks that it kept before this change"),
            ),
        }
    }

    /// A kept disk has no record if the pending install adopts it, or if the machine has no inventory.
    /// So only the write that takes it out of the layout can warn of it.
    fn may_lose_unrecorded(&self, state: &State, install: &PendingInstall<'_>) -> bool {
        let Some(choice) = &self.choice else {
            return false;
        };
        if self.unrecorded.as_ref().is_some_and(Vec::is_empty) {
            return false;
        }
        match self.unrecorded.as_ref().zip(install.newly_kept_disks()) {
            Some((before, after)) => before.iter().any(|serial| !after.contains(serial)),
            None => {
                !LayoutChoice::of(state, install).is_some_and(|now| now.keeps_same_disks(choice))
            }
        }
    }
}

/// All that decides which disks a layout keeps. The other groups count too, because a group can keep the remaining disks.
struct LayoutChoice {
    takes_layout: Option<bool>,
    /// Each selector with its count, and whether its group is kept.
    selectors: Vec<(Value, usize, bool)>,
}

impl LayoutChoice {
    fn of(state: &State, install: &PendingInstall<'_>) -> Option<Self> {
        let plan = state
            .storage_plan(None, |name| install.param(name), None)?
            .ok()?;
        let selectors = plan.groups.iter().flat_map(|group| {
            let selectors = group.selectors.iter();
            selectors.map(|chosen| (chosen.selector.clone(), chosen.count, group.keep))
        });
        plan.groups.iter().any(|group| group.keep).then(|| Self {
            takes_layout: install.takes_layout(),
            selectors: selectors.collect(),
        })
    }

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

impl KeptDiskLoss {
    fn of(state: &State, install: &PendingInstall<'_>) -> Option<Self> {
        let warning = install.loss_of_kept_disks()?;
        let names = state.plan_params().chain(state.disk_params());
        Some(Self {
            warning,
            disk_params: names.map(|name| install.param(name).cloned()).collect(),
            takes_layout: install.takes_layout(),
            takes_install_disk: install.takes_install_disk(),
        })
    }
}
