//! The rules for installing machines. A machine gets an install script only after a quorum has committed that an
//! attempt is open (invariant 10).
//!
//! An attempt is used up when a node has sent its kernel, or when its script was not served for [`RESUME_MILLIS`]. The
//! next script then begins the next attempt. Until then, the machine can read the script as often as it wants, from any
//! node, within the same attempt. So retries of iPXE and a node that dies during a download cost no attempt.

use std::sync::Arc;

use uuid::Uuid;

use super::bootenv::BootenvSource;
use crate::command::{Effect, Rejection, TokenUse};
use crate::event::{ChangeAction, Subject};
use crate::rules::{check_attempts, check_reason, invalid, not_found};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Alert, AlertKind, Attempt, Bootenv, Content, Ended, Feature, GrantLapse, Install, InstallPhase,
    InstallStatus, InstallVerdict, LOCAL, Lock, Machine, MachineClaim, NodeId, ObjectKind, Served,
    TimelineStep, Timestamp,
};

/// How long after its last script an attempt can continue, if no node reported that it sent the kernel. After this time
/// the attempt counts as used up, because a node may have sent the kernel and died before it could report that.
const RESUME_MILLIS: u64 = 10 * 60 * 1000;

/// How long a machine can fetch its final file again, in seconds. The answer that ended its install may have been lost.
const REFETCH_SECS: u64 = 10 * 60;

/// How far the clock of a node may be behind that of the leader.
pub(in crate::state) const SKEW_SECS: u64 = 2;

impl State {
    /// The present or last install of a machine.
    pub fn install(&self, machine: Uuid) -> Option<&Install> {
        self.installs.get(&machine).map(Arc::as_ref)
    }

    /// The install of a machine, if it has not ended.
    pub fn active_install(&self, machine: Uuid) -> Option<&Install> {
        self.install(machine).filter(|install| install.is_active())
    }

    /// The same, unless a restore has suspended it.
    pub(in crate::state) fn runnable_install(&self, machine: Uuid) -> Option<&Install> {
        self.active_install(machine)
            .filter(|install| !install.is_suspended())
    }

    /// Whether the machine can use the token of this attempt now.
    pub fn admits(&self, machine: Uuid, attempt: Attempt) -> bool {
        self.install(machine)
            .is_some_and(|install| install.admits(attempt))
    }

    /// The install whose final file is at this path, if the token of this attempt may fetch that now.
    pub fn install_ending_with(
        &self,
        machine: Uuid,
        attempt: Attempt,
        path: &str,
        now: Timestamp,
    ) -> Option<&Install> {
        let install = self
            .install(machine)
            .filter(|install| install.is(attempt))?;
        let is_allowed = match &install.ended {
            None => install.admits(attempt),
            Some(ended) => {
                install.phase == InstallPhase::Unconfirmed
                    && now < ended.at.plus_secs(REFETCH_SECS)
                    // After a later claim, the file would have the secrets of the new holder.
                    && self.tenancy(machine).is_none_or(|since| since <= install.order)
            }
        };
        (is_allowed && self.bootenv(&install.bootenv)?.ends_with_file(path)).then_some(install)
    }

    /// Whether a param is a secret for a final file: a secure param of a content pack that has one, or the user data of
    /// a claim that installs with one. It stays so after the install, when the machine boots something else.
    pub fn is_final_file_secret(&self, machine: Uuid, param: &str) -> bool {
        let has_final_file = |bootenv: &Bootenv| bootenv.final_file.is_some();
        if param == MachineClaim::USER_DATA
            && let Some(claim) = self.claim_of(machine)
        {
            let install = self
                .install(machine)
                .filter(|install| install.order >= claim.id);
            let names = claim
                .bootenv
                .iter()
                .chain(install.map(|install| &install.bootenv));
            return names
                .filter_map(|name| self.bootenv(name))
                .any(has_final_file);
        }
        if param == MachineClaim::USER_DATA && self.has_secret_user_data(machine) {
            let bootenv = self
                .install(machine)
                .and_then(|install| self.bootenv(&install.bootenv));
            return bootenv.is_some_and(has_final_file);
        }
        self.is_secure(param)
            && self
                .all::<Content>()
                .any(|pack| pack.bootenvs.iter().any(has_final_file) && pack.uses_param(param))
    }

    /// Whether a machine has user data that came with the request of an install. That is a secret without a declaration.
    pub fn has_secret_user_data(&self, machine: Uuid) -> bool {
        let machine = self.machine_with_uuid(machine);
        machine.is_some_and(|machine| machine.sealed.contains_key(MachineClaim::USER_DATA))
            && !self.is_secure(MachineClaim::USER_DATA)
    }

    /// Refuses to install a bootenv that would serve the user data which a machine has for a final file. That of Talos has
    /// the secrets of its cluster.
    pub fn check_user_data_stays_secret(
        &self,
        machine: &Machine,
        bootenv: &str,
    ) -> Result<(), Rejection> {
        let would_be_served = self.has_secret_user_data(machine.uuid)
            && self.is_final_file_secret(machine.uuid, MachineClaim::USER_DATA)
            && self
                .bootenv(bootenv)
                .is_some_and(|bootenv| bootenv.final_file.is_none());
        if !would_be_served {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "machine `{0}` has user data for another kind of OS; give new user data, or first run \
             `muster params unset user-data --machine {0}`",
            machine.name
        )))
    }

    /// The lock of a machine, if it is locked.
    pub fn lock(&self, machine: Uuid) -> Option<&Lock> {
        self.locks.get(&machine).map(Arc::as_ref)
    }

    /// Refuses a change if the machine is locked.
    pub(in crate::state) fn check_unlocked(&self, machine: &Machine) -> Result<(), Rejection> {
        match self.lock(machine.uuid) {
            None => Ok(()),
            Some(lock) => Err(Rejection::Locked {
                machine: machine.name.clone(),
                reason: lock.reason.clone(),
            }),
        }
    }

    /// The machine with this UUID. It is an error if there is none.
    pub(in crate::state) fn named_machine(&self, machine: Uuid) -> Result<&Machine, Rejection> {
        self.machine_with_uuid(machine)
            .ok_or_else(|| not_found(ObjectKind::Machine, &machine.to_string()))
    }

    pub(in crate::state) fn order_install(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        bootenv: &str,
        attempts: Option<u32>,
    ) -> Result<Effect, Rejection> {
        self.check_in_no_job(self.named_machine(uuid)?)?;
        self.arm_install(context, uuid, bootenv, attempts)
    }

    /// Orders an install, also as a step of a job.
    pub(in crate::state) fn arm_install(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        bootenv: &str,
        attempts: Option<u32>,
    ) -> Result<Effect, Rejection> {
        let machine = self.named_machine(uuid)?;
        self.check_unlocked(machine)?;
        self.check_not_being_serviced(uuid)?;
        // A new order takes the place of one that a restore has suspended.
        if self
            .active_install(uuid)
            .is_some_and(|install| !install.is_suspended())
        {
            return Err(Rejection::Conflict(format!(
                "machine `{0}` is already being installed; to cancel this, run `muster machines cancel {0}`",
                machine.name
            )));
        }
        self.check_installs(bootenv, &machine.name)?;
        self.check_passphrase_fits(uuid)?;
        // A request that has just written the machine may have replaced its user data. The API checks that one.
        if self
            .machine_record(&machine.name)
            .is_some_and(|record| record.revision != context.revision)
        {
            self.check_user_data_stays_secret(machine, bootenv)?;
        }
        let attempts = attempts.unwrap_or_else(|| self.settings().install_attempts);
        check_attempts("attempts", attempts)?;
        let has_grants = self.supports(Feature::DiskGrants);
        let taking = has_grants.then(|| self.install_taking(machine, bootenv, context.actor));
        let grant = taking
            .flatten()
            .map(|taking| self.grant(machine, taking, context.consent));
        // Otherwise a cancel would take a machine that has left its diskless OS back to it.
        if self.bootenv_of(machine) == LOCAL {
            self.end_diskless_boot(context, uuid, LOCAL, context.at);
        }
        let install = Install {
            machine: uuid,
            order: context.revision,
            bootenv: bootenv.to_owned(),
            medium: None,
            attempts,
            attempt: 0,
            phase: InstallPhase::Armed,
            started: false,
            ordered_at: context.at,
            ordered_by: context.actor.clone(),
            served: None,
            ended: None,
            grant: grant.map(Box::new),
            lapse: None,
        };
        self.note_temporary_bootenv(uuid);
        if has_grants {
            self.withdraw_for_install(context, uuid);
        }
        self.note_reuse(uuid);
        self.set_bootenv(context, uuid, bootenv, BootenvSource::Install(&install));
        self.write_install(context, ChangeAction::Created, install.clone());
        Ok(Effect::Install(Box::new(install)))
    }

    /// Refuses a bootenv that cannot install the machine with this name.
    pub(in crate::state) fn check_installs(
        &self,
        bootenv: &str,
        machine: &str,
    ) -> Result<(), Rejection> {
        let advice = match self.bootenv(bootenv) {
            None => return Err(not_found(ObjectKind::Bootenv, bootenv)),
            Some(known) if known.installs => return Ok(()),
            Some(known) if known.os.is_some() => format!(
                "`{bootenv}` installs nothing; run `muster machines boot {machine} --bootenv {bootenv}`"
            ),
            Some(_) => format!(
                "`{bootenv}` does not install machines; set `installs: true` in it, \
                 or set it as the bootenv of the machine instead of ordering an install"
            ),
        };
        Err(invalid("bootenv", &advice))
    }

    /// Refuses a bootenv that a claim cannot give the machine with this name.
    pub(in crate::state) fn check_provides_os(
        &self,
        bootenv: &str,
        machine: &str,
    ) -> Result<(), Rejection> {
        match self.is_diskless(bootenv) {
            true => Ok(()),
            false => self.check_installs(bootenv, machine),
        }
    }

    pub(in crate::state) fn open_attempt(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        read: Attempt,
        started: bool,
        node: NodeId,
    ) -> Result<Effect, Rejection> {
        let name = &self.named_machine(uuid)?.name;
        let mut install = self
            .active_install(uuid)
            .filter(|install| install.is(read) && install.started == started)
            .ok_or_else(|| {
                Rejection::Conflict(format!(
                    "the install of machine `{name}` has changed in the meantime; read it again"
                ))
            })?
            .clone();
        let lapse = self.lapse_of_install(&install, context.at);
        let lapse = lapse.filter(|_| self.supports(Feature::DiskGrants));
        if let Some(lapse) = lapse.or_else(|| self.lapse_of_passphrase(uuid)) {
            let install = self.cancel_lapsed_install(context, install, lapse, Some(node));
            return Ok(Effect::Install(Box::new(install)));
        }
        let goes_on = install.served.as_ref().is_some_and(|served| {
            !install.started && context.at.0 < served.at.0.saturating_add(RESUME_MILLIS)
        });
        if !goes_on && install.attempt >= install.attempts {
            let why = format!(
                "it came to boot once more after {} of {} attempts, and never said that it was \
                 installed",
                install.attempt, install.attempts
            );
            let install =
                self.end_install(context, install, InstallPhase::Failed, &why, Some(node));
            return Ok(Effect::Install(Box::new(install)));
        }
        let action = if goes_on {
            None
        } else {
            install.attempt += 1;
            install.started = false;
            install.phase = InstallPhase::Open;
            self.dismiss(uuid);
            Some(ChangeAction::Updated)
        };
        install.medium = self
            .next_medium(self.named_machine(uuid)?)
            .or(install.medium);
        let first = install.served.take().filter(|_| goes_on);
        install.served = Some(Served {
            first_at: first.map_or(context.at, |served| served.first_at),
            at: context.at,
            node,
            unlock: self.present_unlock(&install),
            stage: None,
        });
        self.keep_passphrase(&install);
        let step = TimelineStep::Script {
            boots: install.bootenv.clone(),
            revision: context.revision,
            attempt: Some(install.attempt),
            why: String::new(),
        };
        match action {
            Some(action) => self.write_install(context, action, install.clone()),
            // The machine read the same script again. That needs no event.
            None => self.put_install(install.clone()),
        }
        self.note(context, uuid, Some(node), step);
        Ok(Effect::Install(Box::new(install)))
    }

    /// Notes that a node sent the kernel of the open attempt at the time `at`. If the report comes late and the
    /// attempt was opened after `at`, it is about an earlier boot and is ignored.
    pub(in crate::state) fn start_attempt(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        at: Timestamp,
    ) {
        let open = |install: &&Install| {
            let first_at = install.served.as_ref().map(|served| served.first_at);
            install.phase == InstallPhase::Open
                && !install.started
                && first_at.is_some_and(|first| at.plus_secs(SKEW_SECS) >= first)
        };
        if let Some(mut install) = self.install(machine).filter(open).cloned() {
            install.started = true;
            self.note_install_start(context, &install);
            self.put_install(install);
        }
    }

    pub(in crate::state) fn settle_install(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        verdict: InstallVerdict,
        node: Option<NodeId>,
    ) -> Result<Effect, Rejection> {
        let (phase, reason) = match verdict.status {
            InstallStatus::Done => (InstallPhase::Installed, "the machine said so"),
            InstallStatus::Failed => (InstallPhase::Failed, "the machine said so"),
            InstallStatus::Unconfirmed => (
                InstallPhase::Unconfirmed,
                "the installer cannot report its result; it fetched its final file",
            ),
        };
        let token = match self.install(machine).cloned() {
            Some(install) if install.admits(verdict.attempt) => {
                let why = format!("{reason} in attempt {}", install.attempt);
                self.note_install_end(context, &install, verdict.status);
                self.end_install(context, install, phase, &why, node);
                TokenUse::Used
            }
            Some(install) if install.is(verdict.attempt) && install.phase == phase => {
                TokenUse::Repeated
            }
            _ => TokenUse::Spent,
        };
        Ok(Effect::Reported(token))
    }

    pub(in crate::state) fn cancel_install(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
    ) -> Result<Effect, Rejection> {
        let name = &self.named_machine(uuid)?.name;
        let install = self.active_install(uuid).cloned().ok_or_else(|| {
            Rejection::Conflict(format!("machine `{name}` is not being installed"))
        })?;
        let phase = InstallPhase::Cancelled;
        let why = format!("{} cancelled it", context.actor.0);
        let install = self.end_install(context, install, phase, &why, None);
        Ok(Effect::Install(Box::new(install)))
    }

    pub(in crate::state) fn cancel_lapsed_install(
        &mut self,
        context: Context<'_>,
        mut install: Install,
        lapse: GrantLapse,
        node: Option<NodeId>,
    ) -> Install {
        install.lapse = Some(Box::new(lapse));
        self.end_install(context, install, InstallPhase::Cancelled, "", node)
    }

    /// Cancels the install of a machine if somebody gives the machine another bootenv, as schema 9 does.
    pub(in crate::state) fn supersede_install(&mut self, context: Context<'_>, machine: &Machine) {
        let other = |install: &&Install| install.bootenv != machine.bootenv;
        if let Some(install) = self.active_install(machine.uuid).filter(other).cloned() {
            let why = format!(
                "{} gave the machine bootenv `{}`",
                context.actor.0, machine.bootenv
            );
            self.conclude(context, install, InstallPhase::Cancelled, &why, None);
        }
    }

    pub(in crate::state) fn lock_machine(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
        reason: &str,
    ) -> Result<Effect, Rejection> {
        let machine = self.named_machine(uuid)?;
        check_reason(reason)?;
        if self.active_install(uuid).is_some() {
            return Err(Rejection::Conflict(format!(
                "machine `{0}` is being installed; wait until the install has ended, or \
                 run `muster machines cancel {0}` first",
                machine.name
            )));
        }
        self.check_in_no_job(machine)?;
        let known = self.lock(uuid);
        if known.is_some_and(|lock| lock.reason == reason) {
            return Ok(Effect::Done);
        }
        let action = match known {
            Some(_) => ChangeAction::Updated,
            None => ChangeAction::Created,
        };
        let lock = Lock {
            machine: uuid,
            reason: reason.to_owned(),
            at: context.at,
            by: context.actor.clone(),
        };
        self.put(
            RowKey::Lock(uuid),
            Some(StateRow::Lock(Arc::new(lock.clone()))),
        );
        self.changed(context, action, Subject::Lock(lock));
        self.cancel_power(context, uuid, "the machine was locked");
        Ok(Effect::Done)
    }

    /// Refuses a command if a machine was locked or unlocked since the client read it.
    pub(in crate::state) fn expect_lock(
        &self,
        machine: Uuid,
        lock: Option<&Lock>,
    ) -> Result<Effect, Rejection> {
        let name = &self.named_machine(machine)?.name;
        match self.lock(machine) == lock {
            true => Ok(Effect::Done),
            false => Err(Rejection::Stale {
                current: self.revision_of(ObjectKind::Machine, name),
            }),
        }
    }

    /// Unlocks a machine. If it is not locked, nothing changes.
    pub(in crate::state) fn unlock_machine(
        &mut self,
        context: Context<'_>,
        uuid: Uuid,
    ) -> Result<Effect, Rejection> {
        self.named_machine(uuid)?;
        if let Some(lock) = self.lock(uuid).cloned() {
            self.put(RowKey::Lock(uuid), None);
            self.changed(context, ChangeAction::Deleted, Subject::Lock(lock));
        }
        Ok(Effect::Done)
    }

    /// Deletes the callback, the install and the timeline of a machine that is deleted.
    pub(in crate::state) fn forget_boots(&mut self, machine: Uuid) {
        let rows = [
            (self.reports.contains_key(&machine), RowKey::Report(machine)),
            (
                self.installs.contains_key(&machine),
                RowKey::Install(machine),
            ),
            (
                self.timelines.contains_key(&machine),
                RowKey::Timeline(machine),
            ),
        ];
        for (_, key) in rows.into_iter().filter(|(there, _)| *there) {
            self.put(key, None);
        }
    }

    /// Ends an install. Its machine boots the disk from now on, unless it still runs a diskless OS.
    pub(in crate::state) fn end_install(
        &mut self,
        context: Context<'_>,
        install: Install,
        phase: InstallPhase,
        why: &str,
        node: Option<NodeId>,
    ) -> Install {
        let running = self.running_diskless(install.machine);
        let bootenv = running
            .map(|boot| boot.report.bootenv.clone())
            .filter(|bootenv| phase == InstallPhase::Cancelled && self.is_diskless(bootenv));
        let install = Install { phase, ..install };
        self.set_bootenv(
            context,
            install.machine,
            bootenv.as_deref().unwrap_or(LOCAL),
            BootenvSource::Install(&install),
        );
        self.conclude(context, install, phase, why, node)
    }

    /// Ends an install and records that in the events and in the timeline. If it failed, this also raises an alert.
    fn conclude(
        &mut self,
        context: Context<'_>,
        install: Install,
        phase: InstallPhase,
        why: &str,
        node: Option<NodeId>,
    ) -> Install {
        let grant = install.grant.clone();
        let install = Install {
            phase,
            ended: Some(Ended {
                at: context.at,
                why: why.to_owned(),
            }),
            grant: None,
            ..install
        };
        self.write_install(context, ChangeAction::Updated, install.clone());
        self.keep_passphrase(&install);
        self.cancel_netboot(context, install.machine);
        let (why, lapse) = (why.to_owned(), install.lapse.clone());
        let step = TimelineStep::Install { phase, why, lapse };
        self.note(context, install.machine, node, step);
        if phase == InstallPhase::Failed {
            self.note_install_failure(&install);
            let alert = Alert {
                node: node.unwrap_or_default(),
                trouble: AlertKind::InstallFailed {
                    machine: install.machine,
                    bootenv: install.bootenv.clone(),
                    attempts: install.attempt,
                    why: install.ended.clone().map_or_else(String::new, |it| it.why),
                },
            };
            self.changed(context, ChangeAction::Created, Subject::Alert(alert));
        }
        if let Some(grant) = grant {
            self.take_disks_by_install(context, &install, &grant);
        }
        self.follow_order(context, install.machine);
        install
    }

    fn write_install(&mut self, context: Context<'_>, action: ChangeAction, install: Install) {
        self.put_install(install.clone());
        self.changed(context, action, Subject::Install(install));
    }

    pub(in crate::state) fn put_install(&mut self, install: Install) {
        self.put(
            RowKey::Install(install.machine),
            Some(StateRow::Install(Arc::new(install))),
        );
    }
}
