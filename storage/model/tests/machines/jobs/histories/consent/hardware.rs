//! What installers, erases, diskless OSes and the RAID controller really do. They follow the params of the moment, and know
//! of no grant.

use muster_model::command::{DiscoveryCommand, JobCommand, LifecycleCommand, PowerCommand};
use muster_model::{ChangeNote, DiscoveryReport, Disk, InstallStatus, Mac, PowerPhase, PowerStep};
use serde_json::json;
use uuid::Uuid;

use super::ledger::{DATA_BAY, NEW_NIC, SecretOwner, Server, Target};
use super::secrets::text_of;
use super::{History, OWN_INSTALLER, SIGN_UP};
use crate::machines::jobs::histories::OPERATOR;
use crate::machines::jobs::histories::generator::Generator;
use crate::machines::jobs::lifecycle::diskless::DISKLESS;
use crate::machines::jobs::{FIRST, REBOOTED, failure};
use crate::machines::{bmc_changes, disk, mac, nic, power, server_with};

fn nic_number(server: usize, own: usize) -> u16 {
    (0x10 * (server + 1) + own) as u16
}

pub fn mac_of(server: usize, own: usize) -> Mac {
    mac(nic_number(server, own))
}

impl History {
    /// What discovery says of a server that has booted from this NIC.
    pub fn sighting(&self, server: usize, boot_nic: usize) -> DiscoveryReport {
        let Server { disks, hidden_disk } = self.ledger.servers[server];
        let nics = match boot_nic {
            NEW_NIC => NEW_NIC..NEW_NIC + 1,
            _ => 0..NEW_NIC,
        };
        let mut sighting = server_with(server as u16 + 1, |hardware| {
            let bays = disks.into_iter().zip([("sda", 480), ("sdb", 960)]);
            let disks = bays.map(|(serial, (name, size_gb))| Disk {
                blank: !self.ledger.has_file_system(serial),
                ..disk(name, size_gb, serial)
            });
            hardware.disks = disks.collect();
            hardware.nics = nics.map(|own| nic(nic_number(server, own))).collect();
            hardware.driverless = Vec::from_iter(hidden_disk.map(|_| "1000:10e2".to_owned()));
        });
        sighting.mac = mac_of(server, boot_nic);
        sighting
    }

    pub fn take_inventory(&mut self, machine: Uuid) -> bool {
        let record = self.ledger.record(machine);
        let sighting = self.sighting(record.server, record.nic);
        self.must(DiscoveryCommand::Inventory { machine, sighting });
        self.ledger.inspect(machine);
        true
    }

    /// The machine boots from the network, and runs the installer that it gets. Some fail or are cut off.
    pub fn boot_installer(&mut self, machine: Uuid) -> bool {
        let is_pending = self.boots_installer(machine);
        let Some(install) = self.open_attempt(machine) else {
            self.note_if(is_pending, "an install is stopped at its boot");
            return false;
        };
        self.must(self.world.kernel_sent(machine));
        self.confirm_install(machine);
        let (params, now) = (self.ledger.site.params, self.world.now);
        let passphrase = self.world.state.present_passphrase(machine);
        // The rules without grants keep none.
        let passphrase = passphrase.filter(|_| self.has_grants());
        let passphrase = passphrase.as_ref().map(|given| text_of(&given.sealed));
        let bays = params.bays_of(&install.bootenv);
        self.ledger.install(machine, bays, passphrase, now);

        let is_own = install.bootenv == OWN_INSTALLER;
        self.note_if(is_own, "an own installer runs");
        self.note_if(self.is_in_job(machine), "a job installs");
        self.note_if(self.has_twin(machine), "a twin is installed");
        match self.chance.below(8) {
            0 => {}
            1 => self.report_install(&install, InstallStatus::Failed),
            _ => {
                self.report_install(&install, InstallStatus::Done);
                let keeps = params.target == Target::OsDiskBesideKept && !is_own;
                self.start_new_os(machine, keeps);
            }
        }
        true
    }

    fn start_new_os(&mut self, machine: Uuid, keeps_data_disk: bool) {
        self.note_if(keeps_data_disk, "a disk is kept");
        if keeps_data_disk {
            self.ledger.keep_data_disk(machine);
        }
        if self.one_in(2) {
            self.log.write(|| "  its OS uses all disks".to_owned());
            self.ledger.run_installed_os(machine);
        }
    }

    /// The agent runs the script that it gets. Some fail or are cut off, and leave the data as it is.
    pub fn run_script(&mut self, machine: Uuid) -> bool {
        self.give_agent(machine);
        if !self.call(machine, FIRST) {
            return false;
        }
        let mut report = self.world.script(&self.ledger.record(machine).name, FIRST);
        let erases = self.world.state.job(report.job).unwrap().0.name != SIGN_UP;
        let bays = self.listed_bays(machine);
        if erases {
            self.ledger
                .begin_erase(machine, bays.as_deref().unwrap_or_default());
        }
        if self.one_in(12) {
            self.call(machine, REBOOTED);
            return true;
        }
        match bays.filter(|_| !self.one_in(10)) {
            None => report = failure(report),
            Some(bays) if erases => {
                for bay in bays {
                    self.ledger.finish_erase(machine, bay);
                }
                self.note_if(true, "an erase succeeds");
            }
            Some(_) => {
                let owner = SecretOwner::User(self.ledger.record(machine).owner());
                report.sealed = [("api-key".to_owned(), self.new_secret(owner))].into();
            }
        }
        self.must(JobCommand::Report(Box::new(report)));
        true
    }

    /// The bays of the disks that the script gets. None if one of them is missing, so that it stops.
    fn listed_bays(&self, machine: Uuid) -> Option<Vec<usize>> {
        let disks = self.ledger.server_of(machine).disks;
        let listed = self.world.state.open_run(machine)?.disks.iter();
        listed
            .map(|serial| disks.iter().position(|it| *it == serial.as_str()))
            .collect()
    }

    pub fn boot_diskless(&mut self, machine: Uuid) -> bool {
        let record = self.ledger.record(machine);
        let (name, owner) = (record.name.clone(), record.owner());
        let key = self.new_secret(SecretOwner::User(owner));
        self.must(LifecycleCommand::KeepHostKey { name, key });
        self.must(self.world.script_sent(machine, DISKLESS));
        let report = self.world.diskless_report(machine);
        self.must(self.world.reporting(machine, report));
        self.ledger.run_diskless_os(machine);
        true
    }

    /// The volume of the data disk is deleted and made anew, which erases nothing. Then the machine is discovered again.
    pub fn change_raid(&mut self, machine: Uuid) -> bool {
        let raid = json!({"raid": {"volumes": [], "may_erase": true, "disks_with_data": []}});
        let Some(accepted) = self.ask(OPERATOR, bmc_changes::change(machine, raid)) else {
            return false;
        };
        let by = self.take_turn(machine, PowerStep::Configure);
        let serial = self.ledger.server_of(machine).disks[DATA_BAY];
        let note = ChangeNote::Erases(vec![vec![serial.to_owned()]]);
        if by.turn.is_none() || !self.commit(PowerCommand::Note { by, note }) {
            self.must(PowerCommand::Cancel { machine });
            return false;
        }
        self.assign(machine, &accepted.request, &accepted.takings);
        // `may_erase` is its consent.
        self.ledger.record_mut(machine).work.consent.reinstall = true;
        self.ledger.check_loss(machine, DATA_BAY);
        self.ledger.clear(machine, DATA_BAY);
        self.must(power::report(by, PowerPhase::Done));
        self.take_inventory(machine)
    }

    /// The servers swap their data disks. This one is discovered and used while the other's inventory still has the disk.
    pub fn swap_data_disks(&mut self, machine: Uuid) -> bool {
        // The ledger does not follow the outdated inventories that a restore would bring back.
        self.backup = None;
        self.ledger.swap_data_disks();
        for twin in self.ledger.machines_on(self.ledger.record(machine).server) {
            self.take_inventory(twin);
        }
        match self.one_in(2) {
            true => self.order_install(machine),
            false => self.order_job(machine),
        };
        self.run_script(machine);
        self.boot_installer(machine);
        for other in self.machines() {
            self.take_inventory(other);
        }
        true
    }
}
