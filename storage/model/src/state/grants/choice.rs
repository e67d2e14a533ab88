//! Which disks an install takes. One whose disks are not certain may take all.

use serde_json::Value;
use uuid::Uuid;

use crate::layout::{GroupPlan, StoragePlan};
use crate::records::ChooseDisks as _;
use crate::state::table::State;
use crate::{
    Bootenv, DiskChoice, Feature, Hardware, INSTALL_DISK, InstallDisks, Lifecycle, Machine,
    ObjectKind, Sha256,
};

impl State {
    /// The disks that an install with these params takes. None if only the installer can tell, or if it would stop.
    pub fn install_disks<'a>(
        &'a self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Option<InstallDisks<'a>> {
        if self.supports(Feature::DiskGrants) {
            return self.certain_install_disks(machine, bootenv, param);
        }
        self.install_disks_in(self.hardware(machine.uuid)?, machine, bootenv, param)
    }

    /// The same, where a site's own installer that declares nothing may take any disk.
    pub(super) fn certain_install_disks<'a>(
        &'a self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Option<InstallDisks<'a>> {
        let hardware = self.known_hardware(machine)?;
        let disks = self.install_disks_in(hardware, machine, bootenv, param)?;
        let has_no_other = hardware.driverless.is_empty()
            && hardware
                .disks
                .iter()
                .all(|disk| disk.removable || disks.os.contains(&disk));
        (has_no_other || self.follows_choice(machine, bootenv, param)).then_some(disks)
    }

    /// Whether an installer is known to take only the disks that these params choose.
    pub fn follows_choice<'a>(
        &self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value>,
    ) -> bool {
        match self.storage_plan(None, param, None) {
            Some(_) => self.follows_layout(machine, bootenv),
            None => bootenv
                .takes_install_disk
                .unwrap_or_else(|| self.is_like_built_in(bootenv)),
        }
    }

    fn install_disks_in<'a>(
        &'a self,
        hardware: &'a Hardware,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Option<InstallDisks<'a>> {
        if self.is_own_param(INSTALL_DISK) {
            return None;
        }
        let medium = self.medium_of(&bootenv.name, Some(machine));
        let plan = self.storage_plan(None, param, medium).transpose().ok()?;
        let takes_layout = bootenv
            .takes_layout
            .unwrap_or_else(|| self.is_like_built_in(bootenv));
        let disks = match &plan {
            Some(plan) if takes_layout => plan.install_disks(hardware)?,
            Some(_) => return None,
            None if bootenv.takes_install_disk == Some(false) && param(INSTALL_DISK).is_some() => {
                return None;
            }
            None => match self.disks_without_layout(param, hardware) {
                DiskChoice::Erases(os) => InstallDisks {
                    os,
                    ..InstallDisks::default()
                },
                DiskChoice::Stops(_) | DiskChoice::Unknown => return None,
            },
        };
        let chosen = Vec::from_iter(disks.erased().chain(disks.kept.iter().copied()));
        let are_named = chosen.iter().all(|disk| hardware.is_named_by_serial(disk));
        let may_be_others = disk_selectors(plan.as_ref(), param(INSTALL_DISK))
            .into_iter()
            .any(|selector| hardware.may_mean_another_disk(selector, &chosen));
        (are_named && !may_be_others).then_some(disks)
    }

    /// The plan of the layout in these params, if they have one without a fault.
    pub(in crate::state) fn valid_plan<'a>(
        &self,
        param: impl Fn(&str) -> Option<&'a Value>,
    ) -> Option<StoragePlan> {
        self.storage_plan(None, param, None)?.ok()
    }

    /// Whether the layout in these params keeps a disk.
    pub fn layout_keeps_disks<'a>(&self, param: impl Fn(&str) -> Option<&'a Value>) -> bool {
        let plan = self.valid_plan(param);
        plan.is_some_and(|plan| !plan.kept_groups.is_empty())
    }

    /// Whether a bootenv is that of a built-in OS, or of a copy of its pack.
    pub(in crate::state) fn is_like_built_in(&self, bootenv: &Bootenv) -> bool {
        self.builds_on_common(ObjectKind::Bootenv, &bootenv.name)
            && self.has_built_in_checks(bootenv)
    }

    /// The digest of how an install chooses its disks now, if it keeps some.
    pub(in crate::state) fn keeping_choice(
        &self,
        machine: &Machine,
        bootenv: &Bootenv,
    ) -> Option<Sha256> {
        let param = |name: &str| self.plain_param(Some(machine), name);
        (self.layout_keeps_disks(param) && self.follows_layout(machine, bootenv))
            .then(|| self.choice_of_disks(machine, bootenv, param))
    }

    /// The disks that fit the selectors in these params. A serial counts also if the inventory lacks it.
    pub(super) fn selected_disks<'a>(
        &self,
        machine: Uuid,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Vec<String> {
        let plan = self.valid_plan(param);
        let (hardware, mut selected) = (self.hardware(machine), Vec::new());
        for selector in disk_selectors(plan.as_ref(), param(INSTALL_DISK)) {
            let fitting = hardware.and_then(|hardware| hardware.fitting(selector));
            let fitting = fitting.unwrap_or_default();
            let unseen = selector["serial"].as_str().filter(|_| fitting.is_empty());
            selected.extend(fitting.iter().map(|disk| disk.key().to_owned()));
            selected.extend(unseen.map(str::to_owned));
        }
        selected
    }

    /// All that an installer can take: each built-in and SAN disk, and a USB disk only if the params name it.
    pub(super) fn disks_in_reach<'a>(
        &self,
        machine: Uuid,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Vec<String> {
        let disks = self
            .hardware(machine)
            .into_iter()
            .flat_map(|known| &known.disks);
        let fixed = disks.filter(|disk| !disk.removable);
        let fixed = fixed.map(|disk| disk.key().to_owned());
        fixed.chain(self.selected_disks(machine, param)).collect()
    }

    /// Marks all disks if an install has written some that Muster cannot tell.
    pub(in crate::state) fn mark_uncertain_disks(&self, lifecycle: &mut Lifecycle) {
        if lifecycle.disk.is_in_use() {
            self.mark_all_disks(lifecycle);
        }
    }

    /// Marks all disks of the machines that a bootenv has installed, if it now says that it ignores the chosen ones.
    pub(in crate::state) fn mark_disks_of_installer(&mut self, bootenv: &Bootenv) {
        if bootenv.takes_install_disk != Some(false) || !self.supports(Feature::DiskGrants) {
            return;
        }
        let installed = self.lifecycles.present.values().filter(|lifecycle| {
            let mut disks = lifecycle.disks.values();
            disks.any(|disk| disk.is_for_os && disk.bootenv.as_ref() == Some(&bootenv.name))
        });
        for mut lifecycle in Vec::from_iter(installed.map(|known| Lifecycle::clone(known))) {
            lifecycle.disks.retain(|_, disk| !disk.is_wiped());
            self.mark_all_disks(&mut lifecycle);
            self.put_disks(lifecycle);
        }
    }

    fn mark_all_disks(&self, lifecycle: &mut Lifecycle) {
        let (uuid, machine) = (lifecycle.machine, self.machine_with_uuid(lifecycle.machine));
        let serials = self.disks_in_reach(uuid, |name| self.plain_param(machine, name));
        lifecycle.mark(&serials, self.hardware(uuid));
    }
}

/// What chooses the disks of an install: the groups of its plan, or else the param `install-disk`. Null fits any disk.
pub(in crate::state) fn disk_selectors<'a>(
    plan: Option<&'a StoragePlan>,
    install_disk: Option<&'a Value>,
) -> Vec<&'a Value> {
    match (plan, install_disk) {
        (Some(plan), _) => {
            let of_group = |group: &'a GroupPlan| {
                group
                    .selectors
                    .iter()
                    .map(move |chosen| match group.takes_remaining {
                        true => &Value::Null,
                        false => &chosen.selector,
                    })
            };
            plan.groups.iter().flat_map(of_group).collect()
        }
        (None, Some(Value::Array(selectors))) => selectors.iter().collect(),
        (None, selector) => Vec::from_iter(selector),
    }
}
