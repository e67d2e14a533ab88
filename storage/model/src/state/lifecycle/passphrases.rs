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
    DeletedMachine, DiskContents, Feature, GrantLapse, Install, InstallDisks, InstallPhase,
    InstallStatus, KeptPassphrase, Lifecycle, Machine, MachineClaim, ObjectKind, Revision, Sealed,
};

/// The most passphrases with which an attempt begins. Its end may add one, if the param has changed meanwhile.
const PASSPHRASES_MAX: usize = 32;

impl State {
    /// The passphrase that an install of a machine would get now.
    pub fn present_passphrase(&self, machine: Uuid) -> Option<KeptPassphrase> {
        self.passphrase_in(
            machine,
            &self.granted_params(self.machine_with_uuid(machine)?),
        )
    }

    pub(in crate::state) fn passphrase_in(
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

    /// The passphrases that the former users of a claim know, each with its machine.
    pub fn passphrases_before_transfer(
        &self,
        claim: &MachineClaim,
    ) -> Vec<(&Machine, KeptPassphrase)> {
        let is_former = |kept: &&KeptPassphrase| {
            claim.needs_passphrase && kept.is_of_holder && kept.order < Some(claim.id)
        };
        let mut found = Vec::new();
        for machine in self.machines_of_claim(&claim.holder, &claim.pool) {
            let lifecycle = self.lifecycle(machine.uuid);
            let former = lifecycle.passphrases.iter().filter(is_former);
            found.extend(former.map(|kept| (machine, kept.clone())));
        }
        found
    }

    /// Why the passphrase that an installer would get now could not be kept, or why it would get none.
    pub(in crate::state) fn lapse_of_passphrase(&self, machine: Uuid) -> Option<GrantLapse> {
        if !self.supports(Feature::DiskGrants) {
            return None;
        }
        if self.why_claim_needs_passphrase(machine).is_some() {
            return Some(GrantLapse::NoPassphraseSinceTransfer);
        }
        let (lifecycle, present) = (self.lifecycle(machine), self.present_passphrase(machine));
        if present.as_ref().is_some_and(|present| !present.is_small()) {
            return Some(GrantLapse::LongPassphrase);
        }
        let is_new = present.is_some_and(|present| !lifecycle.has_passphrase(&present));
        (lifecycle.passphrases.len() + usize::from(is_new) > PASSPHRASES_MAX)
            .then_some(GrantLapse::TooManyPassphrases)
    }

    /// Refuses the request for such an install.
    pub(in crate::state) fn check_passphrase_fits(&self, machine: Uuid) -> Result<(), Rejection> {
        match self.lapse_of_passphrase(machine) {
            None => Ok(()),
            Some(GrantLapse::NoPassphraseSinceTransfer) => {
                let why = self.why_claim_needs_passphrase(machine);
                Err(Rejection::Conflict(why.unwrap_or_default()))
            }
            Some(GrantLapse::LongPassphrase) => {
                let field = format!("params.{}", self.install_param(INSTALL_PASSPHRASE));
                Err(invalid(&field, "is too long; set a shorter passphrase"))
            }
            Some(_) => Err(too_many(&self.named_machine(machine)?.name)),
        }
    }

    /// Keeps what the installer of an attempt can fetch now. An installer does not say when it reads the param, so this
    /// is called at each script and at the end of the install.
    pub(in crate::state) fn keep_passphrase(&mut self, install: &Install) {
        if !self.supports(Feature::DiskGrants) || install.attempt == 0 {
            return;
        }
        let present = self
            .present_passphrase(install.machine)
            .filter(KeptPassphrase::is_small);
        // Most installs have none, and come here for each of their files.
        if present.is_none() && self.lifecycle(install.machine).passphrases.is_empty() {
            return;
        }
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
            install.phase == InstallPhase::Open && self.lapse_of_passphrase(machine).is_none()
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
}

fn too_many(machine: &str) -> Rejection {
    Rejection::Conflict(format!(
        "machine `{machine}` has too many passphrases that may still open its disks; see `muster machines passphrases \
         {machine}`, and erase these disks, or delete the machine and add it again"
    ))
}
