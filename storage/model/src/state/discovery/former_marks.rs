//! Keeps the marks that machines once had (invariant 16), and lets no single writer fill their budget.
//!
//! A mark is never dropped to make room. The write that would remove it from its machine is refused instead.

use crate::command::Rejection;
use crate::records::HardwareMarks as _;
use crate::state::table::State;
use crate::state::{Budget, RowKey, StateRow};
use crate::{FormerMark, Mac, Machine, Mark, MarkSelection};

/// How many marks one writer may have once the budget is half full: those of about 2,000 servers.
const SHARE_MAX: usize = 20_000;

impl State {
    /// All former marks.
    pub fn former_marks(&self) -> impl Iterator<Item = &FormerMark> {
        self.discovery.former.values()
    }

    /// Whether a machine has lost this MAC at some time.
    pub(in crate::state) fn is_former_mac(&self, mac: Mac) -> bool {
        self.discovery.former.contains_key(&Mark::of_mac(mac))
    }

    /// The former marks of a selection.
    pub fn selected_marks(&self, selection: &MarkSelection) -> impl Iterator<Item = &FormerMark> {
        self.former_marks()
            .filter(|former| selection.includes(former))
    }

    /// The discovered machines that have a former mark of a selection.
    pub fn discovered_with_marks(&self, selection: &MarkSelection) -> Vec<Mac> {
        let is_selected = |mark: &Mark| {
            let former = self.discovery.former.get(mark);
            former.is_some_and(|former| selection.includes(former))
        };
        self.all_discovered()
            .filter(|found| {
                Self::marks_of_report(&found.sighting)
                    .iter()
                    .any(is_selected)
            })
            .map(|found| found.sighting.mac)
            .collect()
    }

    /// Keeps all marks of a deleted machine, and drops its hardware.
    pub(super) fn remember_deleted(
        &mut self,
        machine: &Machine,
        user: &str,
    ) -> Result<(), Rejection> {
        let macs = machine.macs.iter().map(|mac| Mark::of_mac(*mac));
        let serials = [
            Mark::of_label(machine),
            self.power(machine.uuid).and_then(Mark::of_bmc),
        ];
        self.remember_marks(
            &machine.name,
            user,
            macs.chain(serials.into_iter().flatten()),
        )?;
        if let Some(inventory) = self.inventory(machine.uuid).cloned() {
            self.remember_marks(&machine.name, user, inventory.sighting.hardware.marks())?;
            self.put(RowKey::Inventory(machine.uuid), None);
        }
        Ok(())
    }

    pub(super) fn remember_marks(
        &mut self,
        machine: &str,
        writer: &str,
        marks: impl Iterator<Item = Mark>,
    ) -> Result<(), Rejection> {
        for mark in marks {
            // From now on no rule accepts a machine, so invariant 16 still holds.
            if self.is_overspent(Budget::Marks) {
                break;
            }
            let known = self.discovery.former.get(&mark);
            // Otherwise a writer could mix the marks of others into those that an administrator will forget.
            let is_shared = known.is_some_and(|known| {
                let is_of_other = known.removed_by.as_ref().is_some_and(|user| user != writer);
                known.is_shared || known.machine != machine || is_of_other
            });
            let removed_by = match known {
                Some(known) => known.removed_by.clone(),
                None => {
                    self.check_share(writer)?;
                    Some(writer.to_owned())
                }
            };
            let former = FormerMark {
                mark: mark.clone(),
                machine: machine.to_owned(),
                removed_by,
                is_shared,
            };
            self.put(RowKey::FormerMark(mark), Some(StateRow::FormerMark(former)));
        }
        Ok(())
    }

    /// Refuses a further mark of a writer who has many, if the rest of the budget is needed for the others.
    fn check_share(&self, writer: &str) -> Result<(), Rejection> {
        let removed = self.discovery.removed.get(writer).copied().unwrap_or(0);
        if removed < SHARE_MAX || self.spent(Budget::Marks) < Budget::Marks.size() / 2 {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "half of the memory for `marks` is used, so `{writer}` cannot remove more than {SHARE_MAX} MACs and serials \
             from machines; an administrator can make room with `muster machines forget-marks`"
        )))
    }

    /// Forgets up to [`MarkSelection::FORGET_MAX`] marks.
    pub(super) fn forget_marks(
        &mut self,
        selection: &MarkSelection,
        resume_rules: bool,
    ) -> Result<(), Rejection> {
        if self.is_overspent(Budget::Marks) && !resume_rules {
            return Err(Rejection::Conflict(
                "the memory for `marks` is used up, so machines that were deleted since then are not remembered; with room \
                 again, discovery rules may install those. Add them back or check your rules, then choose to resume the rules"
                    .to_owned(),
            ));
        }
        let selected = self
            .selected_marks(selection)
            .take(MarkSelection::FORGET_MAX);
        for mark in Vec::from_iter(selected.map(|former| former.mark.clone())) {
            self.put(RowKey::FormerMark(mark), None);
        }
        Ok(())
    }
}
