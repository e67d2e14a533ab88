//! Which disks count as used, although no install is known to have written them.

use std::collections::BTreeSet;

use serde_json::Value;
use uuid::Uuid;

use crate::records::ChooseDisks as _;
use crate::state::grants::disk_selectors;
use crate::state::table::State;
use crate::{Disk, DiskState, Hardware, INSTALL_DISK, InstallDisks, Lifecycle, Timestamp};

impl State {
    /// Counts the disks as used that these params name by serial or WWN, for an install whose disks Muster cannot tell. The
    /// inventory need not have them.
    fn doubt_selected_disks<'a>(
        &self,
        lifecycle: &mut Lifecycle,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) {
        let hardware = self.hardware(lifecycle.machine);
        let plan = self.valid_plan(param);
        let serial_of = |selector: &Value| {
            selector.get("serial").or(selector.get("wwn"))?;
            let found = hardware.and_then(|hardware| hardware.fitting(selector)?.pop());
            found
                .map(Disk::key)
                .or(selector["serial"].as_str())
                .map(str::to_owned)
        };
        let selectors = disk_selectors(plan.as_ref(), param(INSTALL_DISK));
        let serials = Vec::from_iter(selectors.into_iter().filter_map(serial_of));
        lifecycle.mark(&serials, hardware);
    }

    /// Adds the doubts of an installer that has just started.
    pub(in crate::state) fn doubt_started_install<'a>(
        &self,
        lifecycle: &mut Lifecycle,
        targets: Option<&InstallDisks<'_>>,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) {
        if targets.is_none() {
            self.doubt_selected_disks(lifecycle, param);
        } else if lifecycle.disk.is_in_use() {
            let hardware = self.hardware(lifecycle.machine);
            lifecycle.doubt_disks(hardware);
        }
    }

    /// Gives the disks of a machine the states that an install with these params leaves when it succeeds.
    pub(in crate::state) fn finish_install_on<'a>(
        &self,
        lifecycle: &mut Lifecycle,
        targets: Option<&InstallDisks<'_>>,
        os: &DiskState,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) {
        let hardware = self.hardware(lifecycle.machine);
        if targets.is_some() && lifecycle.disk.is_in_use() {
            lifecycle.doubt_disks(hardware);
        }
        lifecycle.finish_install(targets, os);
        if targets.is_none() {
            // A later inventory may lack them.
            for disk in lifecycle
                .unnamed_candidates(hardware)
                .filter(|disk| disk.remote)
            {
                lifecycle.entry_of(disk);
            }
            self.doubt_selected_disks(lifecycle, param);
        }
    }

    /// The lifecycle of a machine, with the doubts of [`State::doubt_disks_beside_os`].
    pub(in crate::state) fn lifecycle_with_doubts(&self, machine: Uuid) -> Lifecycle {
        let mut lifecycle = self.lifecycle(machine).into_owned();
        self.doubt_disks_beside_os(&mut lifecycle);
        lifecycle
    }

    /// A site may say only after an install that its installer ignores the chosen disks. Then any disk may have that OS.
    pub(super) fn doubt_disks_beside_os(&self, lifecycle: &mut Lifecycle) {
        let ignores_choice = |disk: &&DiskState| {
            let installer = disk.bootenv.as_ref().and_then(|name| self.bootenv(name));
            installer.is_some_and(|installer| installer.takes_install_disk == Some(false))
        };
        let mut os = lifecycle.disks.values().filter(|disk| disk.is_for_os);
        if let Some(installed_at) = os.find(ignores_choice).map(|disk| disk.since) {
            lifecycle.doubt_fixed_disks(self.hardware(lifecycle.machine), installed_at);
        }
    }

    /// Stores these doubts, because the disks of the OS are about to lose the name of their installer.
    pub(in crate::state) fn keep_doubts(&mut self, machine: Uuid) {
        self.put_disks(self.lifecycle_with_doubts(machine));
    }
}

impl Lifecycle {
    /// The disks that may have the data of the machine's last user. A user has its OS disks even without an install.
    /// `planned` are those that the params name, which count until an install is on record.
    pub(super) fn used_disks<'a>(
        &'a self,
        hardware: Option<&'a Hardware>,
        planned: &[&'a Disk],
    ) -> BTreeSet<&'a str> {
        let mut used = if self.has_install() || planned.is_empty() {
            self.os_disks(hardware)
        } else {
            planned.iter().map(|disk| disk.key()).collect()
        };
        used.extend(self.unerased_disks());
        used
    }

    /// An install at this time may have written to each disk that is not removable.
    fn doubt_fixed_disks(&mut self, hardware: Option<&Hardware>, at: Option<Timestamp>) {
        let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
        for disk in disks.filter(|disk| !disk.removable) {
            if let Some(entry) = self.entry_of(disk).filter(|entry| !entry.is_in_use()) {
                entry.replace(DiskState {
                    since: at,
                    ..DiskState::default()
                });
            }
        }
    }

    /// Gives each disk that may be the unnamed one an entry, so that it counts as used until it is erased.
    fn doubt_disks(&mut self, hardware: Option<&Hardware>) {
        for disk in self.unnamed_candidates(hardware) {
            self.entry_of(disk);
        }
    }
}
