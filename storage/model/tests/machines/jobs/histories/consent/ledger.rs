//! Knows what is really on each disk, who has each machine, and whose each secret is. It never asks the cluster.
//!
//! A cluster can protect only what it was told of. So the ledger also has a record of each machine object, with what has
//! happened through that object. A restore takes these records back, and leaves the real disks as they are.

mod disks;

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{DiskConsent, Timestamp};
use serde_json::Value;
use uuid::Uuid;

use super::OWN_INSTALLER;
use crate::machines::jobs::histories::OPERATOR;
use crate::machines::jobs::histories::oracle::{Tenancy, User};

pub type Serial = &'static str;

/// A server has its smaller disk in the first bay.
pub const OS_BAY: usize = 0;
pub const DATA_BAY: usize = 1;
pub const BOTH_BAYS: &[usize] = &[OS_BAY, DATA_BAY];

/// A server has the NICs 0 and 1. This one replaces them, so only the serial shows that it is the same server.
pub const NEW_NIC: usize = 2;

/// What must never happen. The first seven are what the rules without grants are known for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A disk is erased that the request has not shown.
    UnshownDisk,
    /// A tenant gets data, keys or secrets that the machine had before its offer.
    OfferedData,
    /// A machine in a pool gets a secret of the site that the pool does not share.
    SiteSecret,
    /// Data is readable on a machine that is called erased, or that a release has handed on.
    NotErased,
    /// A kept disk is erased that nobody has given up.
    KeptDisk,
    /// A request harms a claim or a purpose that it has not named.
    MachineInUse,
    /// Known data is erased without `reinstall`.
    NoReinstall,
    /// A user gets a key or a secret of the machine's former user.
    FormerUserSecret,
    /// A disk is erased that another machine needs, and that nobody has given up.
    DiskOfOtherMachine,
    /// A disk of a locked machine is erased.
    Locked,
    /// A grant is used after its time, or for another erase method.
    LapsedGrant,
    /// Work from before a restore erases a disk, and no person has confirmed it.
    Unconfirmed,
    /// A claim gets a machine that is held or not offered, or another number of machines than it has asked for.
    WrongMachine,
    /// The cluster can no longer read a secret that is needed.
    LostSecret,
}

#[derive(Clone, Copy, Debug)]
pub struct Server {
    pub disks: [Serial; 2],
    /// A disk behind a controller for which only an installed OS has a driver.
    pub hidden_disk: Option<Serial>,
}

impl Server {
    fn all_disks(self) -> impl Iterator<Item = Serial> {
        self.disks.into_iter().chain(self.hidden_disk)
    }
}

/// What can be read on a disk.
#[derive(Clone, Copy, Debug)]
struct Data {
    owner: User,
    /// Whether the disk seems blank.
    is_cleared: bool,
}

impl Data {
    fn of(owner: User) -> Self {
        let is_cleared = false;
        Self { owner, is_cleared }
    }
}

/// The disks that the params give an installer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Target {
    #[default]
    OsDisk,
    DataDisk,
    BothDisks,
    OsDiskBesideKept,
}

/// What the profile `global` says of disks.
#[derive(Clone, Copy, Default)]
pub struct SiteParams {
    pub target: Target,
    pub only_clears: bool,
    pub has_passphrase: bool,
}

impl SiteParams {
    /// The bays whose disks an installer erases.
    pub fn bays_of(self, bootenv: &str) -> &'static [usize] {
        match self.target {
            _ if bootenv == OWN_INSTALLER => BOTH_BAYS,
            Target::BothDisks => BOTH_BAYS,
            Target::OsDisk | Target::OsDiskBesideKept => &[OS_BAY],
            Target::DataDisk => &[DATA_BAY],
        }
    }
}

/// What an accepted request was shown, and has agreed to.
#[derive(Clone, Debug, Default)]
pub struct Request {
    pub sender: User,
    pub consent: DiskConsent,
    /// Whether it has overridden the protection of machines in use.
    pub overrides: bool,
    /// The serials in its dry run. None if that has said that any disk may be erased.
    pub shown: Option<BTreeSet<String>>,
    /// The bays that the params have meant at its time.
    pub bays: &'static [usize],
    /// The erase method at its time.
    pub only_clears: bool,
    /// The purpose that the machine had.
    pub purpose: Option<Value>,
    pub expires_at: Option<Timestamp>,
    /// A release needs no consent for kept disks.
    pub is_release: bool,
    /// Whether it is from before a restore, and waits for a person.
    pub is_suspended: bool,
    /// Whether its installer has written. A later attempt can save nothing by stopping.
    pub is_installing: bool,
}

impl Request {
    /// Claims, releases and discovery rules have no dry run of disks, and need no `reinstall`.
    pub fn skip_plan(&mut self) {
        (self.shown, self.consent.reinstall) = (None, true);
    }

    fn gives_up(&self, serial: &str, of: &Record) -> bool {
        self.consent.give_up.contains(serial) || self.consent.give_up.contains(&of.name)
    }

    fn gives_up_kept(&self, serial: &str, of: &Record) -> bool {
        self.is_release || self.gives_up(serial, of)
    }
}

/// A machine object.
#[derive(Clone, Default)]
pub struct Record {
    pub name: String,
    pub server: usize,
    /// The NIC from which it boots.
    pub nic: usize,
    pub has_inventory: bool,
    pub is_locked: bool,
    pub purpose: Option<Value>,
    /// From its offer until a request withdraws it by name.
    pub is_offered: bool,
    pub claim: Option<Tenancy>,
    /// Whether its claim is from before a restore.
    pub awaits_confirmation: bool,
    /// Whether it was in the pool at the time of a backup, so that any disk may have a later holder's data.
    pub is_doubted: bool,
    /// From its release until an erase or the next request: its last holder may still be root on it.
    pub has_former_holder: bool,
    /// The disks that it, a twin or the cluster before a restore may have written, or on which discovery has found data.
    /// It must not be called erased while they can be read.
    pub written: BTreeSet<Serial>,
    /// The disks that must be purged before a claim gets it.
    pub to_purge: BTreeSet<Serial>,
    /// The disks that were neither discovered nor purged since a restore.
    pub unseen: BTreeSet<Serial>,
    /// The disks in its inventory, unless another object of its server has written since.
    pub own_disks: BTreeSet<Serial>,
    /// The disks whose data an installer has written, or discovery has seen.
    pub known: BTreeSet<Serial>,
    pub kept: BTreeSet<Serial>,
    /// Whether the install that has kept them had an inventory, and so their serials.
    pub keeps_by_serial: bool,
    /// Whether it has its disks from a deleted machine, for the grace period of that one.
    pub is_heir: bool,
    /// Whether work has begun on it for which disks were given up, and may not have ended.
    pub takes_given_up: bool,
    /// The passphrase that opens each disk.
    pub passphrases: BTreeMap<Serial, String>,
    /// The password that its BMC has. None if the cluster need not have that.
    pub bmc_password: Option<String>,
    /// The request behind its last install or job. It never has both of different requests.
    pub work: Request,
}

impl Record {
    pub fn user(&self) -> Option<User> {
        self.claim.map(|claim| claim.user)
    }

    /// Who writes to its disks, and owns its own secrets.
    pub fn owner(&self) -> User {
        self.user().unwrap_or(OPERATOR)
    }

    /// Whether inventories show that another machine is the same server.
    fn is_twin_of(&self, other: &Self) -> bool {
        let by_nic = self.nic != NEW_NIC && other.nic != NEW_NIC;
        let inventories = u8::from(self.has_inventory) + u8::from(other.has_inventory);
        self.server == other.server && (inventories == 2 || inventories == 1 && by_nic)
    }

    fn forget_disks(&mut self) {
        self.written.clear();
        self.to_purge.clear();
        self.unseen.clear();
        self.known.clear();
    }
}

/// What a backup has.
#[derive(Clone, Default)]
pub struct Site {
    pub machines: BTreeMap<Uuid, Record>,
    pub params: SiteParams,
    /// The name of the secret that the pool shares.
    pub shared: Option<&'static str>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SecretOwner {
    Site,
    /// Whoever had the machine before its offer.
    FormerUse,
    User(User),
    /// It is no param of a machine, or the rules without grants may have left it anywhere.
    Unchecked,
}

pub struct Ledger {
    pub servers: [Server; 2],
    /// A disk without an entry is blank or purged.
    data: BTreeMap<Serial, Data>,
    pub site: Site,
    /// By their texts, which all differ.
    pub secrets: BTreeMap<String, SecretOwner>,
    /// The first case of each.
    pub faults: BTreeMap<Fault, String>,
}

impl Ledger {
    /// So many of the servers come with data.
    pub fn new(used_servers: usize, has_hidden_disk: bool) -> Self {
        let server = |disks, hidden_disk| Server { disks, hidden_disk };
        let servers = [
            server(["DISK1", "DATA1"], None),
            server(["DISK2", "DATA2"], has_hidden_disk.then_some("HIDDEN2")),
        ];
        let used = servers.into_iter().take(used_servers);
        let used = used.flat_map(Server::all_disks);
        Self {
            servers,
            data: used.map(|serial| (serial, Data::of(OPERATOR))).collect(),
            site: Site::default(),
            secrets: BTreeMap::new(),
            faults: BTreeMap::new(),
        }
    }

    pub fn describe_servers(&self) -> String {
        let disks = self.servers.map(|it| Vec::from_iter(it.all_disks()));
        format!("disks {disks:?}, data on {:?}", self.data.keys())
    }

    pub fn record(&self, machine: Uuid) -> &Record {
        &self.site.machines[&machine]
    }

    pub fn record_mut(&mut self, machine: Uuid) -> &mut Record {
        self.site.machines.get_mut(&machine).unwrap()
    }

    fn machines_where(&self, fits: impl Fn(&Record) -> bool) -> Vec<Uuid> {
        let fitting = self.site.machines.iter().filter(|(_, it)| fits(it));
        fitting.map(|(machine, _)| *machine).collect()
    }

    pub fn machines_on(&self, server: usize) -> Vec<Uuid> {
        self.machines_where(|record| record.server == server)
    }

    pub fn held_by(&self, holder: User) -> Vec<Uuid> {
        self.machines_where(|record| record.claim.is_some_and(|claim| claim.holder == holder))
    }

    /// A server that has no machine object.
    pub fn unknown_server(&self) -> Option<usize> {
        (0..self.servers.len()).find(|server| self.machines_on(*server).is_empty())
    }

    pub fn server_of(&self, machine: Uuid) -> Server {
        self.servers[self.record(machine).server]
    }

    pub fn has_file_system(&self, serial: &str) -> bool {
        self.data.get(serial).is_some_and(|data| !data.is_cleared)
    }

    pub fn fault(&mut self, fault: Fault, machine: Uuid, case: &str) {
        let case = format!("{}: {case}", self.record(machine).name);
        self.faults.entry(fault).or_insert(case);
    }

    /// The cluster gets the rules with grants. These answer for what happens from now on, and for the machines that they
    /// have to release.
    pub fn finalize(&mut self) {
        self.faults.clear();
        let owners = self.secrets.values_mut();
        for owner in owners.filter(|owner| **owner != SecretOwner::Site) {
            *owner = SecretOwner::Unchecked;
        }
        for record in self.site.machines.values_mut() {
            let to_purge = std::mem::take(&mut record.to_purge);
            record.forget_disks();
            if record.claim.is_some() || record.has_former_holder {
                record.to_purge = to_purge;
            }
            if !record.keeps_by_serial {
                record.kept.clear();
            }
            record.is_doubted = false;
            // Pending work gets its grant now.
            record.work.skip_plan();
            record.work.bays = BOTH_BAYS;
            record.work.only_clears = self.site.params.only_clears;
        }
    }

    pub fn restore(&mut self, backup: Site) {
        self.site = backup;
        for record in self.site.machines.values_mut() {
            record.work.is_suspended = true;
            record.awaits_confirmation = record.claim.is_some();
            let disks = self.servers[record.server].disks;
            record.written.extend(disks);
            record.unseen.extend(disks);
        }
    }

    /// A deleted machine is added again with its MACs, under this UUID. Returns its record, which has no secrets yet.
    pub fn add_again(&mut self, deleted: &Record, machine: Uuid) -> &mut Record {
        let heir = Record {
            name: deleted.name.clone(),
            server: deleted.server,
            nic: deleted.nic,
            written: deleted.written.clone(),
            to_purge: deleted.to_purge.clone(),
            kept: deleted.kept.clone(),
            is_heir: true,
            ..Record::default()
        };
        self.site.machines.entry(machine).or_insert(heir)
    }

    /// The cluster forgets all deleted machines.
    pub fn end_grace(&mut self) {
        for record in self.site.machines.values_mut() {
            if std::mem::take(&mut record.is_heir) {
                record.forget_disks();
                record.kept.clear();
            }
        }
    }
}

/// Owners and secrets.
impl Ledger {
    pub fn offer(&mut self, machine: Uuid) {
        let record = self.record_mut(machine);
        record.is_offered = true;
        record
            .to_purge
            .extend(record.known.union(&record.unseen).copied());
    }

    /// A claim gets a machine, and with it all of its disks.
    pub fn hand_to(&mut self, machine: Uuid, claim: Tenancy) {
        let (record, server) = (self.record(machine).clone(), self.server_of(machine));
        if !record.is_offered || record.claim.is_some() {
            self.fault(Fault::WrongMachine, machine, "it was not free");
        }
        for serial in server.all_disks() {
            let is_due = record.is_doubted || record.to_purge.contains(serial);
            if let Some(data) = self.data.get(serial).copied().filter(|_| is_due) {
                let fault = match data.owner {
                    OPERATOR => Fault::OfferedData,
                    _ => Fault::NotErased,
                };
                let case = format!("{} gets {data:?} on {serial}", claim.user);
                self.fault(fault, machine, &case);
            }
        }
        let record = self.record_mut(machine);
        record.claim = Some(claim);
        record.to_purge.extend(server.all_disks());
    }

    /// A request gives the claim on a machine to this user, or ends it.
    pub fn change_user(&mut self, machine: Uuid, request: &Request, user: Option<User>) {
        let former = self.record(machine).user();
        let is_taken = former != user && former.is_some_and(|it| it != request.sender);
        if is_taken && !request.overrides {
            self.fault(Fault::MachineInUse, machine, "it is taken from its user");
        }
        let record = self.record_mut(machine);
        let changed = record.claim.zip(user);
        record.claim = changed.map(|(claim, user)| Tenancy { user, ..claim });
        record.awaits_confirmation = false;
    }

    /// A release is meant to erase all disks, and ends the passphrases of the claim.
    pub fn release(&mut self, machine: Uuid, request: &Request) {
        let was_held = self.record(machine).claim.is_some();
        self.change_user(machine, request, None);
        let record = self.site.machines.get_mut(&machine).unwrap();
        record.has_former_holder |= was_held;
        record.work.skip_plan();
        record.work.is_release = true;
        let is_of_site = |text: &String| self.secrets[text] == SecretOwner::Site;
        record.passphrases.retain(|_, text| is_of_site(text));
    }

    /// A machine that a holder has, had or may get can read this param.
    pub fn deliver(&mut self, machine: Uuid, name: &str, text: &str) {
        let owner = self.record(machine).owner();
        let fault = match self.secrets.get(text) {
            Some(SecretOwner::Site) if self.site.shared != Some(name) => Fault::SiteSecret,
            Some(SecretOwner::FormerUse) => Fault::OfferedData,
            Some(SecretOwner::User(user)) if *user != owner => Fault::FormerUserSecret,
            _ => return,
        };
        self.fault(fault, machine, &format!("it gets `{name}` under {owner}"));
    }

    /// These are the passwords and passphrases of a machine that the cluster can read.
    pub fn check_stored(&mut self, machine: Uuid, stored: &[&str]) {
        let record = self.record(machine);
        let passphrases = record.passphrases.iter().map(|(it, text)| (*it, text));
        let password = record.bmc_password.iter().map(|text| ("its BMC", text));
        let mut needed = passphrases.chain(password);
        if let Some((opened, _)) = needed.find(|(_, text)| !stored.contains(&text.as_str())) {
            self.fault(
                Fault::LostSecret,
                machine,
                &format!("nothing opens {opened}"),
            );
        }
    }
}
