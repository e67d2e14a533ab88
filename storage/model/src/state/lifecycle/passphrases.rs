//! A passphrase that an installer has got stays until no disk is left that it may open, whatever happens to its param.
//!
//! Only an erase and a successful install end what a disk has. A disk that has left its machine may be read elsewhere.
//! No passphrase is dropped for room: a machine that has too many is not installed.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::encryption::INSTALL_PASSPHRASE;
use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::table::State;
use crate::state::{Kept, ParamValue};
use crate::{
    DeletedMachine, DiskContents, DiskState, Feature, FormerMachine, Hardware, Install,
    InstallDisks, InstallPhase, InstallStatus, KeptPassphrase, Lifecycle, Machine, ObjectKind,
    Revision, Sealed,
};

/// The most passphrases with which an attempt begins. Its end may add one, if the param has changed meanwhile.
const PASSPHRASES_MAX: usize = 32;

/// The most bytes of an encrypted passphrase. Each machine has a copy, and a site's own param may have no schema.
const OCTETS_MAX: usize = 4 << 10;

impl State {
    /// The passphrase that an install of a machine would get now.
    pub fn present_passphrase(&self, machine: Uuid) -> Option<KeptPassphrase> {
        self.passphrase_in(
            machine,
            &self.granted_params(self.machine_with_uuid(machine)?),
        )
    }

    fn passphrase_in(
        &self,
        machine: Uuid,
        params: &BTreeMap<&str, ParamValue<'_>>,
    ) -> Option<KeptPassphrase> {
        let param = self.install_param(INSTALL_PASSPHRASE);
        let ParamValue { value, from } = *params.get(param)?;
        // The history has the earlier values of a param that is not secure.
        let Kept::Sealed(sealed) = value else {
            return None;
        };
        let is_added_by_job = self
            .pooled(machine)
            .is_some_and(|pooled| pooled.kept.contains(param));
        (!sealed.is_empty_text()).then(|| KeptPassphrase {
            kind: from.kind,
            key: from.key.to_owned(),
            param: param.to_owned(),
            sealed: sealed.clone(),
            disks: Some(BTreeSet::new()),
            order: None,
            since: self.time(),
            is_of_holder: from.kind == ObjectKind::MachinePool
                || from.kind == ObjectKind::Machine && is_added_by_job,
            former_machine: None,
        })
    }

    /// The kept passphrases that are encrypted with a key older than this one, also those of deleted machines.
    pub fn passphrases_below(&self, key: u32) -> impl Iterator<Item = (Uuid, &KeptPassphrase)> {
        let present = self.lifecycles.present.values().map(|row| &**row);
        let deleted = self.deleted_machines().map(|deleted| &deleted.lifecycle);
        present.chain(deleted).flat_map(move |lifecycle| {
            let all = lifecycle.passphrases.iter();
            all.filter(move |kept| kept.sealed.key < key)
                .map(move |kept| (lifecycle.machine, kept))
        })
    }

    /// Refuses an install whose passphrase could not be kept.
    pub(in crate::state) fn check_passphrase_fits(&self, machine: Uuid) -> Result<(), Rejection> {
        if !self.supports(Feature::DiskGrants) {
            return Ok(());
        }
        let (lifecycle, present) = (self.lifecycle(machine), self.present_passphrase(machine));
        if let Some(long) = present.as_ref().filter(|present| !is_small(present)) {
            let field = format!("params.{}", long.param);
            return Err(invalid(&field, "is too long; set a shorter passphrase"));
        }
        let is_new = present.is_some_and(|present| !lifecycle.has_passphrase(&present));
        if lifecycle.passphrases.len() + usize::from(is_new) > PASSPHRASES_MAX {
            return Err(too_many(&self.named_machine(machine)?.name));
        }
        Ok(())
    }

    /// Keeps what the installer of an attempt can fetch now. An installer does not say when it reads the param, so this
    /// is called at each script and at the end of the install.
    pub(in crate::state) fn keep_passphrase(&mut self, install: &Install) {
        if !self.supports(Feature::DiskGrants) || install.attempt == 0 {
            return;
        }
        let present = self.present_passphrase(install.machine).filter(is_small);
        let disks = self.disks_of_install(install).map(|targets| {
            // An installer formats a kept disk that is blank.
            let all = targets.erased().chain(targets.kept.iter().copied());
            BTreeSet::from_iter(all.map(|disk| disk.key().to_owned()))
        });
        let order = Some(install.order);
        self.change_disks(install.machine, |lifecycle, _| {
            if let Some(present) = present {
                lifecycle.add_passphrase(KeptPassphrase { order, ..present });
            }
            let all = lifecycle.passphrases.iter_mut();
            all.filter(|kept| kept.order == order)
                .for_each(|kept| kept.add_disks(disks.as_ref()));
        });
    }

    /// The same for a machine that has fetched a file.
    pub(super) fn keep_fetched_passphrase(&mut self, machine: Uuid) {
        let open = self.install(machine).filter(|install| {
            install.phase == InstallPhase::Open && self.check_passphrase_fits(machine).is_ok()
        });
        if let Some(install) = open.cloned() {
            self.keep_passphrase(&install);
        }
    }

    /// Ends the passphrases of earlier installs on the disks that this one has overwritten. `lifecycle` is from before its end.
    pub(super) fn end_overwritten_passphrases(
        &self,
        lifecycle: &mut Lifecycle,
        install: &Install,
        status: InstallStatus,
        targets: Option<&InstallDisks<'_>>,
    ) {
        let Some(targets) = targets.filter(|_| status == InstallStatus::Done) else {
            return;
        };
        // A disk that the params have chosen only after the start may be untouched.
        let overwritten = BTreeSet::from_iter(targets.erased().filter_map(|disk| {
            let state = lifecycle.disks.get(disk.key())?;
            (state.contents == DiskContents::PartlyWritten).then(|| disk.key().to_owned())
        }));
        let hardware = self.hardware(install.machine);
        lifecycle.end_passphrases_on(&overwritten, hardware, Some(install.order));
    }

    /// A holder's passphrases go when the release begins, as all other secrets of its claim.
    pub(in crate::state) fn drop_passphrases_of_holder(&mut self, machine: Uuid) {
        self.change_disks(machine, |lifecycle, _| {
            lifecycle.passphrases.retain(|kept| !kept.is_of_holder);
        });
    }

    /// Moves the passphrases of a deleted machine to the machine that has its disks.
    pub(super) fn take_back_passphrases(
        &mut self,
        machine: Uuid,
        deleted: &DeletedMachine,
    ) -> Result<(), Rejection> {
        let returning = &deleted.lifecycle.passphrases;
        if returning.is_empty() {
            return Ok(());
        }
        let mut lifecycle = self.lifecycle(machine).into_owned();
        for kept in deleted.passphrases_to_take_back() {
            lifecycle.add_passphrase(kept);
        }
        if lifecycle.passphrases.len() > PASSPHRASES_MAX + 1 {
            return Err(too_many(&self.named_machine(machine)?.name));
        }
        self.put_lifecycle(lifecycle);
        self.put_deleted(DeletedMachine {
            lifecycle: deleted.lifecycle.without_passphrases(),
            ..deleted.clone()
        });
        Ok(())
    }

    /// Nothing changes if the passphrase is gone.
    pub(super) fn reseal_passphrase(
        &mut self,
        machine: Uuid,
        former: &Sealed,
        sealed: &Sealed,
    ) -> Result<(), Rejection> {
        if sealed.key <= former.key {
            return Err(invalid("sealed", "must be encrypted with a newer key"));
        }
        let reseal = |lifecycle: &mut Lifecycle| {
            let all = lifecycle.passphrases.iter_mut();
            all.filter(|kept| kept.sealed == *former)
                .for_each(|kept| kept.sealed.clone_from(sealed));
        };
        self.change_disks(machine, |lifecycle, _| reseal(lifecycle));
        let deletions = (machine, Revision(0))..=(machine, Revision(u64::MAX));
        let rows = self.lifecycles.deleted.range(deletions);
        for mut deleted in Vec::from_iter(rows.map(|(_, row)| DeletedMachine::clone(row))) {
            reseal(&mut deleted.lifecycle);
            self.put_deleted(deleted);
        }
        Ok(())
    }

    /// Of the disks from before schema 10, only the present params tell.
    pub(in crate::state) fn keep_present_passphrases(&mut self) {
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
            let Some(present) = self.passphrase_in(machine, &params).filter(is_small) else {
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
}

impl Lifecycle {
    fn has_passphrase(&self, other: &KeptPassphrase) -> bool {
        let mut all = self.passphrases.iter();
        all.any(|kept| kept.sealed == other.sealed)
    }

    /// A value that is kept already stays one entry, with the disks of both.
    fn add_passphrase(&mut self, mut new: KeptPassphrase) {
        let mut all = self.passphrases.iter_mut();
        let Some(known) = all.find(|kept| kept.sealed == new.sealed) else {
            return self.passphrases.push(new);
        };
        if new.order > known.order {
            std::mem::swap(known, &mut new);
        }
        known.add_disks(new.disks.as_ref());
    }

    /// Ends the passphrases on those of these disks that an erase has just made unreadable.
    pub(super) fn end_erased_passphrases(
        &mut self,
        serials: &[String],
        hardware: Option<&Hardware>,
    ) {
        let erased = serials.iter().filter(|serial| self.is_erased(serial));
        let erased = BTreeSet::from_iter(erased.cloned());
        self.end_passphrases_on(&erased, hardware, None);
    }

    /// No passphrase opens these disks any more, except those of the install that has written them.
    fn end_passphrases_on(
        &mut self,
        serials: &BTreeSet<String>,
        hardware: Option<&Hardware>,
        written_by: Option<Revision>,
    ) {
        let candidates = self.disks_of_any_install(hardware);
        self.passphrases.retain_mut(|kept| {
            if serials.is_empty() || written_by.is_some() && kept.order == written_by {
                return true;
            }
            let before = kept.disks.as_ref().or(candidates.as_ref());
            kept.disks = before.map(|before| before - serials);
            kept.disks.as_ref().is_none_or(|left| !left.is_empty())
        });
    }

    /// The disks that an install can have taken. None unless the inventory shows them all.
    fn disks_of_any_install(&self, hardware: Option<&Hardware>) -> Option<BTreeSet<String>> {
        let hardware = hardware
            .filter(|hardware| !hardware.disks.is_empty() && hardware.driverless.is_empty())?;
        let fixed = hardware.disks.iter().filter(|disk| !disk.removable);
        let fixed = fixed.map(|disk| disk.key().to_owned());
        Some(fixed.chain(self.disks.keys().cloned()).collect())
    }
}

impl DeletedMachine {
    /// Its passphrases as a machine gets them that comes back.
    pub(super) fn passphrases_to_take_back(&self) -> Vec<KeptPassphrase> {
        let mut passphrases = self.lifecycle.passphrases.clone();
        for kept in &mut passphrases {
            kept.former_machine.get_or_insert_with(|| {
                Box::new(FormerMachine {
                    name: self.name.clone(),
                    labels: self.labels.clone(),
                })
            });
        }
        passphrases
    }
}

fn is_small(passphrase: &KeptPassphrase) -> bool {
    passphrase.sealed.octets.0.len() <= OCTETS_MAX
}

fn too_many(machine: &str) -> Rejection {
    Rejection::Conflict(format!(
        "machine `{machine}` has too many passphrases that may still open its disks; see `muster machines passphrases \
         {machine}`, and erase these disks, or delete the machine and add it again"
    ))
}
