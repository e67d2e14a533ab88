//! The steps that write disks: installs and jobs.

use muster_model::command::{JobCommand, Steering};
use muster_model::state::MachineUse;
use muster_model::{Actor, Command, InstallPhase, InstallStatus, Machine};
use serde_json::json;
use uuid::Uuid;

use super::drives::serial;
use super::generator::{Generator, install_order, steering};
use super::oracle::{CLUSTER, Data, Intent, User};
use super::{History, INSTALLERS, Mutant, OPERATOR};
use crate::machines::jobs::{FIRST, REBOOTED, failure};

impl History {
    pub fn install(&mut self, sender: User, machine: Uuid) -> Result<(), String> {
        let bootenv = self.chance.of(&INSTALLERS);
        self.send_repeatable(sender, install_order(machine, bootenv))
    }

    pub fn send_install(&mut self, sender: User, command: &Command, about: &[Uuid]) -> bool {
        let Some((_, told)) = self.request(sender, command.clone(), Intent::Erase, about) else {
            return false;
        };
        for &machine in about {
            let mut coming = Data::of(self.holder_of(machine).unwrap_or(OPERATOR), 0);
            // The warning has said that the next claim can overwrite the new OS. With grants, the install ends the offer.
            if !self.has_grants() && told.iter().any(|used| matches!(used, MachineUse::Pool(_))) {
                coming.give_up(OPERATOR);
            }
            self.server(machine).coming = coming;
        }
        true
    }

    /// The same request for all machines comes again and again, without `reinstall`. It must spare those that have its OS.
    pub fn install_in_bulk(&mut self) -> Result<(), String> {
        let mut machines = Vec::from_iter(
            self.world
                .state
                .all::<Machine>()
                .map(|machine| machine.uuid),
        );
        machines.retain(|machine| !self.bulk_skips(*machine, "deb"));
        for machine in machines {
            let last = self
                .world
                .state
                .install(machine)
                .map(|install| install.phase);
            let command = Command::Many(vec![install_order(machine, "deb")]);
            if self.send_install(OPERATOR, &command, &[machine])
                && self.has_os(self.number_of(machine).unwrap(), "deb")
            {
                return Err(format!(
                    "a bulk install erases a machine that has its OS, and whose last install is {last:?}"
                ));
            }
        }
        Ok(())
    }

    /// Whether the API skips a machine, or refuses it for lack of `reinstall`.
    fn bulk_skips(&self, machine: Uuid, bootenv: &str) -> bool {
        let state = &self.world.state;
        if self.mutant != Some(Mutant::BulkInstallAsksLastRequest) {
            let plan = state.disk_plan(
                &install_order(machine, bootenv),
                &Actor(OPERATOR.to_owned()),
            );
            let mut losses = plan.takings.iter().flat_map(|taking| &taking.losses);
            return state.why_install_skips(machine, bootenv, false).is_some()
                || losses.any(|loss| loss.is_data());
        }
        state.install(machine).is_some_and(|last| {
            last.bootenv == bootenv
                && !matches!(last.phase, InstallPhase::Failed | InstallPhase::Cancelled)
        })
    }

    pub fn cancel_install(&mut self, sender: User, machine: Uuid) {
        let answer = self.request(
            sender,
            Command::CancelInstall { machine },
            Intent::Harmless,
            &[],
        );
        // The consent to a release that has not succeeded stays.
        if answer.is_some()
            && self
                .world
                .state
                .pooled(machine)
                .is_none_or(|pooled| pooled.is_held())
        {
            self.server(machine).disk.revoke_erase();
        }
    }

    /// The machine boots from the network. If it gets an installer, it may be cut off before or after the kernel.
    pub fn boot(&mut self, machine: Uuid) -> Result<(), String> {
        let install = self.open_attempt(machine);
        let Some(install) = install.filter(|_| !self.one_in(8)) else {
            return Ok(());
        };
        self.commit(self.world.kernel_sent(machine));
        if self.one_in(4) {
            self.cancel_install(OPERATOR, machine);
        }
        if !self.confirm_install(machine) {
            return Ok(());
        }
        self.erase(machine, "an installer")?;
        self.write_drives(machine, &install.bootenv, false);
        let status = match self.chance.below(8) {
            0 => return Ok(()),
            1 => InstallStatus::Failed,
            2 => InstallStatus::Unconfirmed,
            _ => InstallStatus::Done,
        };
        self.report_install(&install, status);
        if self.chance.below(2) == 0 {
            self.commit(muster_model::command::LifecycleCommand::ReportHostKeys {
                machine,
                attempt: install.present(),
                keys: vec![format!("ssh-ed25519 {}", self.world.index)],
            });
        }
        if status != InstallStatus::Failed {
            let (version, server) = (self.world.index, self.server(machine));
            server.disk = std::mem::take(&mut server.coming);
            server.disk.version = version;
            self.write_drives(machine, &install.bootenv, true);
        }
        Ok(())
    }

    fn erase(&mut self, machine: Uuid, by: &str) -> Result<(), String> {
        let name = self.object(machine).name;
        self.log.write(|| format!("{by} erases {name}"));
        self.erased += 1;
        let server = self.server(machine);
        let tenant = server.tenancy.map_or("no tenant", |_| "a tenant");
        let checked = std::mem::take(&mut server.disk).check_erase();
        checked.map_err(|loss| {
            format!(
                "{loss} by {by}, for {}, while {tenant} has it",
                server.requester
            )
        })
    }

    pub fn order_job(&mut self, sender: User, machine: Uuid) {
        let task = self.chance.of(&["wipe", "join", "join", "leave"]);
        let intent = if task == "wipe" {
            Intent::Erase
        } else {
            Intent::Harmless
        };
        let order = self
            .world
            .order_with(task, |order| order.machines = vec![machine]);
        self.request(sender, order, intent, &[machine]);
    }

    pub fn steer(&mut self, sender: User, machine: Uuid) {
        use Steering::{Cancel, Pause, Resume, Retry, Skip};
        let Some(job) = self.world.state.open_run(machine).map(|run| run.job) else {
            return;
        };
        let how = self.chance.of(&[
            Retry, Retry, Resume, Resume, Cancel, Cancel, Cancel, Pause, Skip,
        ]);
        let erases =
            matches!(how, Retry | Resume) && self.world.state.job(job).unwrap().0.destroys(0);
        let intent = if erases {
            Intent::Erase
        } else {
            Intent::Harmless
        };
        self.request(sender, steering(job, how), intent, &[machine]);
    }

    /// The agent runs the script that it gets. Some fail or are cut off. Only a release erases whole disks.
    pub fn run_script(&mut self, machine: Uuid) -> Result<(), String> {
        if !self.call(machine, FIRST) {
            return Ok(());
        }
        let mut report = self.world.script(&self.object(machine).name, FIRST);
        let job = self.world.state.job(report.job).unwrap().0.name.clone();
        match job.as_str() {
            _ if self.one_in(16) => {
                self.call(machine, REBOOTED);
                return Ok(());
            }
            _ if self.one_in(5) => report = failure(report),
            "join" => report.params = [("member".to_owned(), json!("prod"))].into(),
            "leave" => report.params = [("member".to_owned(), json!(""))].into(),
            "wipe" => self.erase(machine, "a job")?,
            "release" => {
                self.erase(machine, "a job")?;
                let erased = self.world.state.open_run(machine).unwrap().disks.clone();
                let scratch = serial("DATA", self.number_of(machine).unwrap());
                let server = self.server(machine);
                server.drives.retain(|serial, _| !erased.contains(serial));
                server.scratch_of.take_if(|_| erased.contains(&scratch));
            }
            _ => {}
        }
        let membership = report.params.get("member").cloned();
        self.commit(JobCommand::Report(Box::new(report)));
        let (version, recorded) = (
            self.world.index,
            self.object(machine).params.remove("member"),
        );
        let disk = &mut self.server(machine).disk;
        match membership.filter(|value| Some(value) == recorded.as_ref()) {
            Some(value) if value == "prod" => disk.join_cluster(version),
            Some(_) => drop(disk.users.remove(CLUSTER)),
            None => {}
        }
        // The site is exported whenever its cluster has grown.
        if job == "join" {
            self.server(machine).exported = Some(self.object(machine));
        }
        Ok(())
    }
}
