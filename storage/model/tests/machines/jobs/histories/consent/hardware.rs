//! What installers, erases and the RAID controller really do. They follow the params of the moment, and know of no grant.

use muster_model::command::{Admission, Claimant, DiscoveryCommand, JobCommand, PowerCommand};
use muster_model::state::{AgentAction, BootClient, BootTarget};
use muster_model::{
    ChangeNote, Command, Disk, InstallStatus, InstallVerdict, NodeId, PowerPhase, PowerStep, Sha256,
};
use serde_json::json;

use super::ledger::{DATA_DISK, LISTED, OS_DISK, Request};
use super::requests::Target;
use super::{History, NAME, OWN_INSTALLER};
use crate::machines::jobs::histories::OPERATOR;
use crate::machines::jobs::{FIRST, enroll, failure};
use crate::machines::{bmc, bmc_changes, disk, mac, power, put, server_with};

impl History {
    pub fn add_machine(&mut self) {
        assert!(self.commit(put(
            "machine",
            json!({"name": NAME, "macs": [mac(1)], "bmc": bmc("10.0.1.1")})
        )));
        self.take_inventory();
    }

    pub fn take_inventory(&mut self) {
        let ledger = &mut self.ledger;
        let sighting = server_with(1, |hardware| {
            let disks = LISTED
                .into_iter()
                .zip(["sda", "sdb"])
                .map(|(serial, name)| Disk {
                    blank: ledger.inspect(serial),
                    ..disk(name, 480, serial)
                });
            hardware.disks = disks.collect();
            hardware
                .driverless
                .extend(ledger.has_hidden_disk().then(|| "1000:10e2".to_owned()));
        });
        let machine = self.uuid();
        assert!(self.commit(DiscoveryCommand::Inventory { machine, sighting }));
    }

    pub fn give_agent(&mut self) {
        let (machine, token) = (self.uuid(), Sha256([1; 32]));
        if self
            .world
            .state
            .agents_of(machine)
            .is_none_or(|agents| agents.os.is_none())
        {
            self.commit(JobCommand::Invite { machine, token });
            self.commit(enroll(machine, Admission::Invitation(token), 1));
        }
    }

    fn destroy(&mut self, serials: &[&str], request: &Request) {
        let purpose = self.purpose();
        for serial in serials {
            self.ledger.destroy(serial, request, purpose.as_ref());
        }
        self.ledger.end_keeping(request);
    }

    /// The machine boots from the network, and runs the installer that it gets.
    pub fn boot(&mut self) {
        let machine = self.uuid();
        let BootTarget::Install { install, .. } = self
            .world
            .state
            .boot_plan(&BootClient { mac: mac(1) })
            .target
        else {
            return;
        };
        let (read, started, node) = (install.present(), install.started, NodeId(1));
        assert!(self.commit(Command::OpenAttempt {
            machine,
            read,
            started,
            node
        }));
        let Some(install) = self.world.state.active_install(machine).cloned() else {
            return self.note("lapsed");
        };
        assert!(self.commit(self.world.kernel_sent(machine)));
        let status = if self.one_in(6) {
            InstallStatus::Failed
        } else {
            InstallStatus::Done
        };
        self.run_installer(&install.bootenv, status);
        let verdict = Some(InstallVerdict {
            attempt: install.present(),
            status,
        });
        assert!(self.commit(Command::Report {
            machine,
            body: String::new(),
            verdict,
            node: None
        }));
    }

    fn run_installer(&mut self, bootenv: &str, status: InstallStatus) {
        let (erased, keeps_data) = match self.params.target {
            _ if bootenv == OWN_INSTALLER => (LISTED.to_vec(), false),
            Target::OsDisk => (vec![OS_DISK], false),
            Target::DataDisk => (vec![DATA_DISK], false),
            Target::Layout { keeps_data: true } => (vec![OS_DISK], true),
            Target::Layout { keeps_data: false } => (LISTED.to_vec(), false),
        };
        let request = self.install.clone();
        self.destroy(&erased, &request);
        for serial in erased {
            self.ledger.fill(serial, false);
        }
        if status == InstallStatus::Done && keeps_data {
            self.ledger.fill(DATA_DISK, true);
            self.note("kept a disk");
        }
        if status == InstallStatus::Done && self.one_in(2) {
            self.ledger.use_free_disks();
        }
        self.note("installed");
    }

    /// The agent runs the erase that it gets. Some fail, and leave the data readable.
    pub fn run_script(&mut self) {
        self.give_agent();
        if !matches!(self.world.call(NAME, FIRST), AgentAction::Script(_)) {
            return;
        }
        let mut report = self.world.script(NAME, FIRST);
        let listed = self
            .world
            .state
            .open_run(self.uuid())
            .unwrap()
            .disks
            .clone();
        let (serials, request) = (
            Vec::from_iter(listed.iter().map(String::as_str)),
            self.job.clone(),
        );
        self.destroy(&serials, &request);
        if self.one_in(8) {
            report = failure(report);
        } else {
            for serial in serials {
                self.ledger.erase(serial, self.params.only_clears);
            }
            self.note("erased");
        }
        assert!(self.commit(JobCommand::Report(Box::new(report))));
    }

    /// The volume of the data disk is deleted and made anew, and the machine is discovered again.
    pub fn change_raid(&mut self) {
        let (machine, before) = (self.uuid(), self.world.state.clone());
        let raid = json!({"raid": {"volumes": [], "may_erase": true, "disks_with_data": []}});
        let Some((mut request, _)) = self.request(OPERATOR, bmc_changes::change(machine, raid))
        else {
            return;
        };
        let by = self.world.node(1, machine);
        let has_turn = self.commit(power::take(by, PowerStep::Configure));
        let by = Claimant {
            turn: Some(self.world.state.revision()),
            ..by
        };
        let note = ChangeNote::Erases(vec![vec![DATA_DISK.to_owned()]]);
        if !(has_turn && self.commit(PowerCommand::Note { by, note })) {
            self.log
                .push("the RAID change is refused, and taken back".to_owned());
            self.world.state = before;
            return;
        }
        // `may_erase` is its consent.
        request.consent.reinstall = true;
        self.destroy(&[DATA_DISK], &request);
        self.ledger.erase(DATA_DISK, false);
        assert!(self.commit(power::report(by, PowerPhase::Done)));
        self.note("lost a volume");
        self.take_inventory();
    }
}
