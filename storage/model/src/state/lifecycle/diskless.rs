//! Machines whose OS runs from memory (ADR 53). A bootenv says that it is such an OS, and the OS reports each boot.

use uuid::Uuid;

use super::host_keys::check_size;
use crate::command::Rejection;
use crate::state::boot::bootenv::BootenvSource;
use crate::state::table::{Context, State};
use crate::{
    Content, DISKLESS_HOST_KEY, DisklessBoot, DisklessReport, Feature, InstalledMedium, LOCAL,
    Machine, Medium, NodeId, Object, Sealed, TimelineStep, Timestamp,
};

impl State {
    /// Whether a bootenv is an OS that runs from memory.
    pub fn is_diskless(&self, bootenv: &str) -> bool {
        self.bootenv(bootenv).is_some_and(|known| known.diskless)
    }

    /// Whether a bootenv starts the OS in which a machine does its work, and not a tool such as `rescue`.
    pub fn is_own_os(&self, bootenv: &str) -> bool {
        bootenv == LOCAL || self.is_diskless(bootenv)
    }

    /// The last diskless boot of a machine, also if it has failed.
    pub fn diskless_boot(&self, machine: Uuid) -> Option<&DisklessBoot> {
        self.lifecycles.present.get(&machine)?.diskless.as_deref()
    }

    /// The diskless OS that a machine may still run.
    pub fn last_diskless_os(&self, machine: Uuid) -> Option<&DisklessBoot> {
        self.diskless_boot(machine)
            .filter(|boot| boot.report.failure.is_none())
    }

    /// The diskless OS that a machine runs. One that is to boot its disk may have done so without asking a node.
    pub fn running_diskless(&self, machine: Uuid) -> Option<&DisklessBoot> {
        let boots_disk = self.bootenv_of(self.machine_with_uuid(machine)?) == LOCAL;
        self.last_diskless_os(machine).filter(|_| !boots_disk)
    }

    /// Whether the users of a diskless OS can read the token of a machine's boot, on its kernel's line.
    pub fn has_public_boot_token(&self, machine: &Machine) -> bool {
        self.is_diskless(self.bootenv_of(machine))
            || self.bootenv_of(machine) == LOCAL && self.last_diskless_os(machine.uuid).is_some()
    }

    /// Whether a claim has given a machine its diskless bootenv. After a rebuild of some machines, the claim names another.
    pub fn is_diskless_by_claim(&self, machine: &Machine) -> bool {
        let claim = self.claim_of(machine.uuid);
        claim.is_some_and(|claim| claim.bootenv.is_some())
            && self.is_diskless(self.bootenv_of(machine))
    }

    /// Why a machine does not get its diskless OS. After a restore, that could give a former holder's keys and user data to
    /// the present one, and the former one a login beside the present one's disks.
    pub fn why_diskless_waits(&self, machine: &Machine) -> Option<String> {
        let pooled = self.pooled(machine.uuid)?;
        self.why_holder_waits(pooled)
            .filter(|_| pooled.needs_confirmation && self.is_diskless(self.bootenv_of(machine)))
    }

    /// Whether a machine runs a diskless OS, or has or may still have one that was installed.
    pub fn has_os(&self, machine: Uuid) -> bool {
        let lifecycle = self.lifecycle(machine);
        lifecycle.all_disks().any(|disk| disk.last_os().is_some())
            || self.last_diskless_os(machine).is_some()
    }

    /// Whether a reboot would give a machine the OS of this boot again.
    pub fn is_current_boot(&self, machine: &Machine, boot: &DisklessBoot) -> bool {
        let next = self.medium_of(self.bootenv_of(machine), Some(machine));
        !boot.is_outdated
            && boot.report.bootenv == self.bootenv_of(machine)
            && next.is_none_or(|medium| self.has_image_of(medium, &boot.report))
    }

    fn has_image_of(&self, medium: &Medium, report: &DisklessReport) -> bool {
        let mut artifacts = medium.artifacts().filter_map(|path| self.artifact(path));
        match report.sha256 {
            Some(sha256) => artifacts.any(|artifact| artifact.sha256 == sha256),
            None => report.medium.as_ref() == Some(&medium.name),
        }
    }

    /// Whether a report would be stored, or why it is refused. One of the same boot or an earlier one is neither.
    pub fn takes_diskless_report(
        &self,
        machine: Uuid,
        report: &DisklessReport,
    ) -> Result<bool, Rejection> {
        self.named_machine(machine)?;
        check_size(&report.host_keys)?;
        if !self.is_diskless(&report.bootenv) {
            return Err(Rejection::Conflict(
                "`bootenv` must name a bootenv with `diskless: true`".to_owned(),
            ));
        }
        let known = self.diskless_boot(machine);
        Ok(known.is_none_or(|known| known.report.token_end < report.token_end))
    }

    pub(super) fn store_diskless_report(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        report: &DisklessReport,
        node: NodeId,
    ) -> Result<(), Rejection> {
        if !self.takes_diskless_report(uuid, report)? {
            return Ok(());
        }
        let medium = report.medium.as_ref().and_then(|name| self.get(name));
        let boot = DisklessBoot {
            report: report.clone(),
            at: context.at,
            medium: medium
                .filter(|medium| self.has_image_of(medium, report))
                .map(InstalledMedium::of),
            has_static_addresses: self.installs_static_addresses(self.named_machine(uuid)?),
            is_outdated: false,
        };
        self.write_diskless_boot(context, uuid, Some(boot));
        self.note(context, uuid, Some(node), TimelineStep::Reported);
        if let Some(why) = &report.failure {
            self.fail_restart(context, uuid, why);
        }
        self.open_disks_to_holder(uuid);
        self.note_diskless_writes(context, uuid, &report.bootenv);
        Ok(())
    }

    /// Counts the disks of a diskless machine as its user's. A claim cannot wait for the report of a boot, which the
    /// holder could hold back.
    pub(in crate::state) fn open_disks_to_holder(&mut self, uuid: Uuid) {
        let has_grants = self.supports(Feature::DiskGrants);
        let machine = self.machine_with_uuid(uuid).filter(|known| {
            (has_grants || self.claim_of(uuid).is_some())
                && self.is_diskless(self.bootenv_of(known))
        });
        let Some((machine, hardware)) = machine.zip(self.hardware(uuid)) else {
            return;
        };
        // A record of its own would hide that of the deleted machine with its MAC, and so the disks that were kept.
        let known = match has_grants {
            true => self.known_disks(machine),
            false => self.lifecycle(uuid),
        };
        let mut lifecycle = known.into_owned();
        lifecycle.open_to_os(Some(hardware));
        self.put_disks(lifecycle);
    }

    /// A machine has got the script of this bootenv at the time `at`, so it has restarted.
    pub(in crate::state) fn end_diskless_boot(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        bootenv: &str,
        at: Timestamp,
    ) {
        // A machine also gets `hold` while its bootenv cannot be served, and then comes back by itself.
        let is_other = !self.is_diskless(bootenv) && bootenv != crate::Settings::hold();
        if is_other
            && self
                .diskless_boot(machine)
                .is_some_and(|boot| boot.at <= at)
        {
            self.write_diskless_boot(context, machine, None);
        }
    }

    /// Gives a claimed machine a diskless bootenv. Its holder waits for the next boot.
    pub(in crate::state) fn order_diskless(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        bootenv: &str,
    ) -> Result<(), Rejection> {
        let machine = self.named_machine(uuid)?;
        self.check_in_no_job(machine)?;
        self.check_unlocked(machine)?;
        self.check_not_being_serviced(uuid)?;
        self.check_install_goes_on(machine, bootenv)?;
        self.check_user_data_stays_secret(machine, bootenv)?;
        self.set_bootenv(context, uuid, bootenv, BootenvSource::Claim);
        if let Some(boot) = self.diskless_boot(uuid).cloned() {
            let outdated = DisklessBoot {
                is_outdated: true,
                ..boot
            };
            self.write_diskless_boot(context, uuid, Some(outdated));
        }
        Ok(())
    }

    /// The param with the host key, if a content pack uses one. It has another name if the site used this one before.
    pub fn host_key_param(&self) -> Option<&str> {
        let renamed = self
            .all::<Content>()
            .find_map(|pack| pack.renamed_param(DISKLESS_HOST_KEY));
        let name = renamed.unwrap_or(DISKLESS_HOST_KEY);
        (self.is_secure(name) && !self.is_own_param(name)).then_some(name)
    }

    /// Whether a node has to make the host key of a diskless machine, because the pack wants one and no param has it.
    pub fn lacks_host_key(&self, machine: &Machine) -> bool {
        self.is_diskless(self.bootenv_of(machine))
            && self
                .host_key_param()
                .is_some_and(|name| !self.params(Some(machine)).contains_key(name))
    }

    /// Of two nodes that make a key at once, the first wins. A lock does not count: the machine could not boot otherwise.
    pub(super) fn store_host_key(
        &mut self,
        context: Context<'_>,
        name: &str,
        key: &Sealed,
    ) -> Result<(), Rejection> {
        let mut keyring = self
            .cluster()
            .into_iter()
            .flat_map(|cluster| &cluster.keyring);
        if keyring.any(|newer| newer.id > key.key) {
            let why = "the key was encrypted before a rotation; try again";
            return Err(Rejection::Conflict(why.to_owned()));
        }
        let machine = self.get::<Machine>(name);
        let lacking = machine.filter(|known| self.lacks_host_key(known)).cloned();
        if let Some((mut machine, param)) = lacking.zip(self.host_key_param()) {
            machine.sealed.insert(param.to_owned(), key.clone());
            self.write_object(context, Object::Machine(machine));
        }
        Ok(())
    }

    /// Whoever has had a machine knows its host key, so it gets a new one when it changes hands.
    pub(in crate::state) fn delete_host_key(&mut self, context: Context<'_>, uuid: Uuid) {
        let Some(param) = self.host_key_param() else {
            return;
        };
        let has_key = |known: &&Machine| known.sealed.contains_key(param);
        if let Some(mut machine) = self.machine_with_uuid(uuid).filter(has_key).cloned() {
            machine.sealed.remove(param);
            self.write_object(context, Object::Machine(machine));
        }
    }

    fn write_diskless_boot(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        boot: Option<DisklessBoot>,
    ) {
        let mut lifecycle = self.lifecycle(machine).into_owned();
        lifecycle.diskless = boot.map(Box::new);
        self.announce_lifecycle(context, lifecycle);
    }
}
