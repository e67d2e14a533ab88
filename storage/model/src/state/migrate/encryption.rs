//! Schema 9 has not recorded what installers have got to encrypt disks. Only the present params tell.

use crate::state::table::State;
use crate::{DiskContents, DiskState, Install, KeptPassphrase, Machine};

impl State {
    pub(super) fn keep_present_passphrases(&mut self) {
        for machine in Vec::from_iter(self.all::<Machine>().map(|machine| machine.uuid)) {
            let lifecycle = self.lifecycle(machine).into_owned();
            let running = self
                .active_install(machine)
                .filter(|install| install.attempt > 0);
            let order = running.map(|install| install.order);
            if order.is_none()
                && !lifecycle
                    .all_disks()
                    .any(|disk| self.may_be_encrypted(disk))
            {
                continue;
            }
            // Schema 9 has given the site's passphrase to machines in pools too.
            let params = self.params(self.machine_with_uuid(machine));
            let Some(present) = self
                .passphrase_in(machine, &params)
                .filter(KeptPassphrase::is_small)
            else {
                continue;
            };
            let written = lifecycle.disks.keys();
            let written = written.filter(|serial| !lifecycle.is_erased(serial));
            let are_known = order.is_none() && !lifecycle.disk.is_in_use();
            let kept = KeptPassphrase {
                disks: are_known.then(|| written.cloned().collect()),
                order,
                ..present
            };
            self.change_disks(machine, |lifecycle, _| lifecycle.add_passphrase(kept));
        }
    }

    /// Only a built-in installer that has succeeded from a recorded medium is known to have encrypted nothing.
    fn may_be_encrypted(&self, disk: &DiskState) -> bool {
        let installer = disk.bootenv.as_ref().and_then(|name| self.bootenv(name));
        let is_recorded = disk.contents != DiskContents::PartlyWritten
            && disk.medium.is_some()
            && installer.is_some_and(|installer| self.has_built_in_checks(installer));
        disk.unlock.is_some() || disk.is_in_use() && !is_recorded
    }

    pub(super) fn note_present_unlocks(&mut self) {
        let active = self.installs.values().filter(|install| install.is_active());
        for mut install in Vec::from_iter(active.map(|install| Install::clone(install))) {
            let unlock = self.present_unlock(&install);
            if let Some(served) = &mut install.served {
                served.unlock = unlock;
                self.put_install(install);
            }
        }
    }
}
