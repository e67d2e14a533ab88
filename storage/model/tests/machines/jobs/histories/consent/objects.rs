//! The steps that add, change and delete machines, and that change their params.

use std::collections::BTreeMap;

use muster_model::command::{DiscoveryCommand, LifecycleCommand, PowerCommand, PutMode};
use muster_model::{
    Bmc, Command, DiskConsent, LOCAL, Machine, MarkSelection, Object, ObjectKind, SetName,
};
use serde_json::json;
use uuid::Uuid;

use super::hardware::mac_of;
use super::ledger::{Fault, NEW_NIC, OS_BAY, Record, Request, SecretOwner, Target};
use super::secrets::{PASSPHRASE, SITE_SECRETS, text_of};
use super::{History, NODE, POOL, PURPOSE};
use crate::machines::jobs::claims::delete;
use crate::machines::jobs::histories::OPERATOR;
use crate::machines::jobs::histories::generator::{Generator, install_order};
use crate::machines::jobs::lifecycle::diskless::DISKLESS;
use crate::machines::{bmc, put};

impl History {
    pub fn change_params(&mut self, _: Uuid) -> bool {
        use Target::{BothDisks, DataDisk, OsDisk, OsDiskBesideKept};
        let (chance, params) = (&mut self.chance, &mut self.ledger.site.params);
        let targets = [
            OsDisk,
            DataDisk,
            BothDisks,
            OsDiskBesideKept,
            OsDiskBesideKept,
        ];
        match chance.below(6) {
            0 => params.only_clears = !params.only_clears && chance.below(2) == 0,
            1 => params.has_passphrase = !params.has_passphrase,
            _ => params.target = chance.of(&targets),
        }
        self.store_params();
        true
    }

    /// Each write gives all secrets of the site new values.
    pub fn store_params(&mut self) {
        let site = self.ledger.site.params;
        let (os, data) = (json!({"size": "smallest"}), json!({"size": "largest"}));
        let mut params = match site.target {
            Target::OsDisk => json!({"install-disk": os}),
            Target::DataDisk => json!({"install-disk": data}),
            Target::BothDisks | Target::OsDiskBesideKept => json!({"install-storage": [
                {"disks": os, "volumes": [{"mount": "/"}]},
                {"disks": data, "keep": site.target == Target::OsDiskBesideKept, "volumes": [{"mount": "/data"}]},
            ]}),
        };
        params["erase-method"] = json!(if site.only_clears { "clear" } else { "purge" });
        let mut sealed = BTreeMap::new();
        for name in SITE_SECRETS {
            if name != PASSPHRASE || site.has_passphrase {
                sealed.insert(name, self.new_secret(SecretOwner::Site));
            }
        }
        let global = json!({"name": "global", "params": params, "sealed": sealed});
        self.must(put("profile", global));
    }

    /// The operator writes a changed machine.
    pub fn edit(&mut self, machine: Uuid, change: impl FnOnce(&mut Machine)) -> bool {
        let mut object = self.object(machine);
        change(&mut object);
        let (object, mode) = (Object::Machine(object), PutMode::Replace);
        self.ask(OPERATOR, Command::Put { object, mode }).is_some()
    }

    /// Lets erases leave out the data disk, or ends that. Without an inventory, the cluster has to trust this param.
    pub fn change_erase_disks(&mut self, machine: Uuid) -> bool {
        let listed = json!([self.ledger.server_of(machine).disks[OS_BAY]]);
        self.ledger.record(machine).has_inventory
            && self.edit(machine, |object| {
                if object.params.remove("erase-disks").is_none() {
                    object.params.insert("erase-disks".to_owned(), listed);
                }
            })
    }

    pub fn change_purpose(&mut self, machine: Uuid) -> bool {
        let purpose = json!(format!("cluster-{}", self.world.index));
        self.edit(machine, |object| {
            if object.params.remove(PURPOSE).is_none() {
                object.params.insert(PURPOSE.to_owned(), purpose);
            }
        })
    }

    pub fn change_bootenv(&mut self, machine: Uuid) -> bool {
        let is_diskless = self.boots_diskless(machine);
        let bootenv = if is_diskless { LOCAL } else { DISKLESS };
        self.edit(machine, |object| bootenv.clone_into(&mut object.bootenv))
    }

    fn new_name(&mut self) -> String {
        self.names += 1;
        format!("m{}", self.names)
    }

    fn new_uuid(&self) -> Uuid {
        Uuid::from_u128(self.world.index.into())
    }

    pub fn rename(&mut self, machine: Uuid) -> bool {
        let name = self.new_name();
        let is_renamed = self.rename_to(machine, name.clone());
        if is_renamed {
            self.ledger.record_mut(machine).name = name;
        }
        is_renamed
    }

    pub fn lock(&mut self, machine: Uuid) -> bool {
        let reason = String::new();
        let is_locked = self.commit(Command::LockMachine { machine, reason });
        self.ledger.record_mut(machine).is_locked |= is_locked;
        is_locked
    }

    pub fn unlock(&mut self, machine: Uuid) -> bool {
        self.must(Command::UnlockMachine { machine });
        std::mem::take(&mut self.ledger.record_mut(machine).is_locked)
    }

    /// A machine with one NIC of a server and a BMC. The ledger has it at once, and the cluster not yet.
    fn new_machine(&mut self, server: usize, nic: usize) -> Machine {
        let (name, uuid) = (self.new_name(), self.new_uuid());
        let password = self.new_secret(SecretOwner::Unchecked);
        let record = Record {
            name: name.clone(),
            server,
            nic,
            bmc_password: Some(text_of(&password).to_owned()),
            ..Record::default()
        };
        self.ledger.site.machines.insert(uuid, record);
        let address = format!("10.0.1.{}", self.names);
        let mut login: Bmc = serde_json::from_value(bmc(&address)).unwrap();
        login.password_sealed = Some(password);
        Machine {
            uuid,
            name,
            macs: vec![mac_of(server, nic)],
            bmc: Some(Box::new(login)),
            ..Machine::default()
        }
    }

    pub fn add_machine_on(&mut self, server: usize) -> bool {
        let object = self.new_machine(server, 0);
        let machine = object.uuid;
        self.must(self.world.applying(object));
        self.take_inventory(machine)
    }

    pub fn add_server(&mut self, _: Uuid) -> bool {
        self.add_machine_on(self.ledger.unknown_server().unwrap())
    }

    /// Gives the server of a machine a second object: by a site file, with a request to install it, or by its BMC.
    pub fn add_twin(&mut self, machine: Uuid) -> bool {
        let server = self.ledger.record(machine).server;
        let nic = self.chance.of(&[0, 1, 1, NEW_NIC]);
        let owner = self.world.state.machine_with_mac(mac_of(server, nic));
        if owner.is_some() || self.has_twin(machine) {
            return false;
        }
        let mut object = self.new_machine(server, nic);
        let twin = object.uuid;
        match self.chance.below(3) {
            0 => self.must(self.world.applying(object)),
            1 => {
                let both = vec![self.world.applying(object), install_order(twin, "deb")];
                if self.order(OPERATOR, Command::Many(both)).is_none() {
                    self.ledger.site.machines.remove(&twin);
                    return false;
                }
            }
            _ => {
                let told = PowerCommand::SawMacs {
                    machine: twin,
                    address: object.bmc.as_ref().unwrap().address.clone(),
                    macs: std::mem::take(&mut object.macs),
                };
                self.must(self.world.applying(object));
                self.must(told);
            }
        }
        if nic == NEW_NIC || self.one_in(2) {
            self.take_inventory(twin);
        }
        true
    }

    /// A server without an object boots into discovery, where a rule installs it, offers it, or does both.
    pub fn discover(&mut self, _: Uuid) -> bool {
        let server = self.ledger.unknown_server().unwrap();
        let works = [(None, None), (Some("deb"), None), (None, Some("reinstall"))];
        let ((bootenv, workflow), overwrite) = (self.chance.of(&works), self.one_in(2));
        let offers = bootenv.or(workflow).is_none() || self.one_in(3);
        let rule = json!({"name": "all", "bootenv": bootenv, "workflow": workflow, "pool": offers.then_some(POOL), "overwrite": overwrite});
        self.must(put("rule", rule));
        let Some(Machine { uuid, name, .. }) = self.report_and_judge(server) else {
            return false;
        };
        let record = Record {
            name,
            server,
            ..Record::default()
        };
        self.ledger.site.machines.insert(uuid, record);
        self.ledger.inspect(uuid);
        if !overwrite && !self.ledger.record(uuid).known.is_empty() {
            let case = "a rule without `overwrite` takes its data";
            self.ledger.fault(Fault::NoReinstall, uuid, case);
        }
        if offers {
            self.ledger.offer(uuid);
        }
        let request = Request {
            sender: NODE,
            ..Request::default()
        };
        self.assign(uuid, &request, &[]);
        self.ledger.record_mut(uuid).work.skip_plan();
        true
    }

    /// The machine that the rule makes of a server. A server that the site has known waits, unless its marks are forgotten.
    fn report_and_judge(&mut self, server: usize) -> Option<Machine> {
        if self.one_in(2) {
            let selection = MarkSelection {
                machine: "*".to_owned(),
                removed_by: None,
            };
            self.must(DiscoveryCommand::ForgetMarks {
                selection,
                resume_rules: true,
            });
        }
        let sighting = self.sighting(server, 0);
        let (mac, agent) = (sighting.mac, sighting.agent);
        self.must(DiscoveryCommand::Found(sighting));
        let judge = DiscoveryCommand::Judge { mac, agent };
        self.send(NODE, judge.into(), &[], DiskConsent::NONE).ok();
        let accepted = self.world.state.machine_with_mac(mac).cloned();
        if accepted.is_none() {
            self.must(DiscoveryCommand::Forget { mac });
        }
        accepted
    }

    /// Returns the record of the machine, if the command has deleted it.
    fn delete_by(&mut self, machine: Uuid, command: Command) -> Option<Record> {
        self.ask(OPERATOR, command)?;
        self.ledger.site.machines.remove(&machine)
    }

    pub fn delete(&mut self, machine: Uuid) -> bool {
        let command = delete(ObjectKind::Machine, &self.ledger.record(machine).name);
        self.delete_by(machine, command).is_some()
    }

    /// A machine is deleted or pruned, and comes back with its MACs. It has its secrets again if the cluster knows it for
    /// the same machine: by its UUID, after a prune, or for passphrases also because somebody says so.
    pub fn delete_and_add(&mut self, machine: Uuid) -> bool {
        let (old, is_pruned) = (self.object(machine), self.one_in(3));
        let (kind, key, set) = (ObjectKind::Machine, old.name.clone(), SetName::default());
        let command = match is_pruned {
            true => Command::Prune { kind, key, set },
            false => Command::Delete { kind, key },
        };
        let Some(deleted) = self.delete_by(machine, command) else {
            return false;
        };
        let uuid = self.chance.of(&[machine, self.new_uuid()]);
        self.must(self.world.applying(Machine {
            uuid,
            name: old.name,
            macs: old.macs,
            bmc: old.bmc,
            ..Machine::default()
        }));
        let is_named = self.one_in(3);
        if is_named {
            self.must(LifecycleCommand::RestoreDisk { machine: uuid });
        }
        let is_recognised = is_pruned || uuid == machine;
        let record = self.ledger.add_again(&deleted, uuid);
        record.bmc_password = deleted.bmc_password.filter(|_| is_recognised);
        if is_recognised || is_named {
            record.passphrases = deleted.passphrases;
        }
        self.take_inventory(uuid)
    }
}
