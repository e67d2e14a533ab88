//! A machine no longer has the disks that were given up for another machine with the same hardware.
//!
//! Its record stays until they may have been written, so that it still protects them after an early cancel.

use std::collections::BTreeMap;

use uuid::Uuid;

use crate::state::LossKind;
use crate::state::table::{Context, State};
use crate::{DiskGrant, Install, InstallPhase, Job, Machine, Run};

impl State {
    /// An install with this grant has ended.
    pub(in crate::state) fn take_disks_by_install(
        &mut self,
        context: Context<'_>,
        install: &Install,
        grant: &DiskGrant,
    ) {
        let has_os = matches!(
            install.phase,
            InstallPhase::Installed | InstallPhase::Unconfirmed
        );
        // The hardware now boots the new OS, so the other machine also loses the disks that were not written.
        if has_os || self.has_begun_to_write(install) {
            self.take_given_up(context, install.machine, grant, |_| true);
        }
    }

    /// The script of a step has started.
    pub(in crate::state) fn take_disks_by_erase(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &Run,
    ) {
        let grant = run.grants.get(&run.step);
        if let Some(grant) = grant.filter(|_| job.erases_disks(run, run.step)) {
            self.take_given_up(context, run.machine, grant, |serial| {
                run.disks.contains(serial)
            });
        }
    }

    fn take_given_up(
        &mut self,
        context: Context<'_>,
        taker: Uuid,
        grant: &DiskGrant,
        is_taken: impl Fn(&String) -> bool,
    ) {
        let machine = self.machine_with_uuid(taker);
        let Some(machine) = machine.filter(|_| !grant.given_up.is_empty()) else {
            return;
        };
        let mut by_owner = BTreeMap::<Uuid, Vec<Option<String>>>::new();
        let taking = self.taking(machine, grant.disks.clone(), None, context.actor);
        for loss in taking.losses {
            if loss.kind == LossKind::OtherMachine
                && grant.given_up.contains(loss.key())
                && loss.disk.as_ref().is_none_or(&is_taken)
                && let Some(owner) = self.get::<Machine>(&loss.machine)
            {
                by_owner.entry(owner.uuid).or_default().push(loss.disk);
            }
        }
        for (owner, disks) in by_owner {
            let serials: Option<Vec<String>> = disks.into_iter().collect();
            let mut lifecycle = self.lifecycle(owner).into_owned();
            lifecycle.lose_to_other_machine(serials.as_deref(), self.hardware(owner));
            if lifecycle != *self.lifecycle(owner) {
                self.announce_lifecycle(context, lifecycle);
            }
        }
        // Without their entries, an old inventory would call them blank.
        self.doubt_shared_disks(context, taker);
    }
}
