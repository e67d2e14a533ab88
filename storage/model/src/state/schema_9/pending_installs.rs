//! Schema 9 has not stored which disks an install has shown at its request. So one that would lose data goes on only if
//! nothing that chooses its disks has been written since. An erase needs no such proof, because its run has the serials.

use crate::event::{ChangeAction, Subject};
use crate::state::table::State;
use crate::state::{DiskLoss, GLOBAL};
use crate::{Actor, DiskState, Machine, MachinePool, Object, ObjectKind, Revision, Timestamp};

/// Who has requested an install, and when. The request for a job has no revision.
#[derive(Clone, Copy)]
struct UngrantedRequest<'a> {
    by: &'a Actor,
    at: Timestamp,
    revision: Option<Revision>,
}

impl UngrantedRequest<'_> {
    fn is_before(self, at: Timestamp, revision: Revision) -> bool {
        self.revision.map_or(self.at < at, |own| own < revision)
    }
}

impl State {
    /// Whether the next install of a machine may lose data on disks that its request has not shown. Ask this only of
    /// installs and jobs without grants.
    pub fn has_unknown_install_disks(&self, machine: &Machine) -> bool {
        let found = self
            .next_install(machine)
            .zip(self.request_of_install(machine));
        found.is_some_and(|(next, request)| {
            self.has_newer_disk_inputs(machine, request)
                && self
                    .install_taking(&next.machine, next.bootenv, request.by)
                    .is_some_and(|taking| self.loses_older_data(machine, &taking.losses, request))
        })
    }

    /// None if its disks do not matter: it has begun to write, or a pool or a new claim owns them all.
    fn request_of_install(&self, machine: &Machine) -> Option<UngrantedRequest<'_>> {
        let uuid = machine.uuid;
        let request = match self.active_install(uuid) {
            Some(install) if self.has_begun_to_write(install) => return None,
            Some(install) if self.tenancy(uuid) == Some(install.order) => return None,
            Some(install) => UngrantedRequest {
                by: &install.ordered_by,
                at: install.ordered_at,
                revision: Some(install.order),
            },
            None => {
                let (job, _) = self.job(self.open_runs_of(uuid).next()?.job)?;
                UngrantedRequest {
                    by: &job.ordered_by,
                    at: job.ordered_at,
                    revision: None,
                }
            }
        };
        let pool = self
            .pooled(uuid)
            .map(|pooled| MachinePool::actor(&pooled.pool));
        (pool.as_ref() != Some(request.by)).then_some(request)
    }

    fn has_newer_disk_inputs(&self, machine: &Machine, request: UngrantedRequest<'_>) -> bool {
        // An upgrade of the packs writes their declarations, which have no defaults.
        let params = self.disk_params().filter(|name| {
            self.is_own_param(name) || self.param(name).is_some_and(|it| it.default.is_some())
        });
        let profiles = machine.profiles.iter().map(String::as_str).chain([GLOBAL]);
        let mut records = params
            .map(|name| self.object(ObjectKind::Param, name))
            .chain(profiles.map(|name| self.object(ObjectKind::Profile, name)))
            .chain([self.object(ObjectKind::Machine, &machine.name)])
            .flatten();
        let inventory = self.inventory(machine.uuid);
        records.any(|record| request.is_before(record.updated_at, record.revision))
            || inventory.is_some_and(|inventory| inventory.seen_at > request.at)
            || self.profile(GLOBAL).is_none() && self.has_deleted_global_since(request)
    }

    /// No other profile can be deleted while a machine has it.
    fn has_deleted_global_since(&self, request: UngrantedRequest<'_>) -> bool {
        let changes = self.events.iter().rev().map(|event| &event.change);
        let mut newer = changes.take_while(|change| request.is_before(change.at, change.revision));
        newer.any(|change| {
            change.action == ChangeAction::Deleted
                && matches!(&change.subject, Subject::Object(Object::Profile(profile)) if profile.name == GLOBAL)
        })
    }

    /// What an earlier attempt has left on a blank machine does not count.
    fn loses_older_data(
        &self,
        machine: &Machine,
        losses: &[DiskLoss],
        request: UngrantedRequest<'_>,
    ) -> bool {
        let lifecycle = self.known_disks(machine);
        let is_own = |disk: &DiskState| disk.since >= Some(request.at) && disk.last_os().is_none();
        let is_only_own = lifecycle.all_disks().any(DiskState::is_in_use)
            && lifecycle
                .all_disks()
                .all(|disk| !disk.is_in_use() || is_own(disk))
            && self
                .known_hardware(machine)
                .is_none_or(|hardware| hardware.disks.iter().all(|disk| disk.blank));
        losses.iter().any(|loss| !(is_only_own && loss.is_data()))
    }
}
