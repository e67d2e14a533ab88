//! Knows what is really on each disk, who has the machine, and whose each secret is. It never asks the cluster.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::DiskConsent;
use muster_model::state::Kept;
use serde_json::{Value, json};

use super::NAME;
use crate::machines::jobs::histories::OPERATOR;
use crate::machines::jobs::histories::oracle::User;

pub const OS_DISK: &str = "DISK1";
pub const DATA_DISK: &str = "DATA1";

/// The disks that an inventory lists.
pub const LISTED: [&str; 2] = [OS_DISK, DATA_DISK];

/// A disk behind a controller for which only an installed OS has a driver.
const HIDDEN_DISK: &str = "HIDDEN1";

/// What must never happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A disk is erased that the request has not shown.
    UnshownDisk,
    /// A tenant gets data, keys or secrets that the machine had before its offer.
    OfferedData,
    /// A tenant gets a secret of the site that the pool does not share.
    SiteSecret,
    /// Data is readable on a machine that is called erased, or that a release has handed on.
    NotErased,
    /// A kept disk is erased that nobody has given up.
    KeptDisk,
    /// A request harms a claim or a purpose that it has not named.
    MachineInUse,
    /// Known data is erased without `reinstall`.
    NoReinstall,
    /// A user gets a key or a secret of the claim's former user.
    FormerUserSecret,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contents {
    Blank,
    /// The data of this user can be read, although there is no file system.
    Cleared(User),
    Data {
        owner: User,
        /// Whether an installer has written it, or discovery has seen it.
        is_known: bool,
        is_kept: bool,
    },
}

impl Contents {
    fn owner(self) -> Option<User> {
        match self {
            Self::Blank => None,
            Self::Cleared(owner) | Self::Data { owner, .. } => Some(owner),
        }
    }
}

/// What an accepted request was shown, and has agreed to.
#[derive(Clone, Debug, Default)]
pub struct Request {
    pub sender: User,
    /// The serials in its dry run. None if that has said that any disk may be erased.
    pub shown: Option<BTreeSet<String>>,
    pub consent: DiskConsent,
    /// Whether it has overridden the protection, or comes from the machine's user.
    pub may_harm_uses: bool,
    /// The purpose that the machine had.
    pub purpose: Option<Value>,
}

impl Request {
    fn gives_up(&self, serial: &str) -> bool {
        self.consent.give_up.contains(serial) || self.consent.give_up.contains(NAME)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretOwner {
    Site,
    /// Whoever had the machine before its offer.
    FormerUse,
    Tenant(User),
}

#[derive(Default)]
pub struct Ledger {
    pub disks: BTreeMap<&'static str, Contents>,
    /// The tenant who has the machine.
    pub user: Option<User>,
    /// By the JSON of the value, which no other secret has.
    pub secrets: BTreeMap<String, SecretOwner>,
    /// The name of the secret that the pool shares.
    pub shared: Option<&'static str>,
    /// The first case of each.
    pub faults: BTreeMap<Fault, String>,
}

impl Ledger {
    pub fn new(has_data: bool, has_hidden_disk: bool) -> Self {
        let mut ledger = Self::default();
        ledger
            .disks
            .extend(LISTED.map(|serial| (serial, Contents::Blank)));
        ledger
            .disks
            .extend(has_hidden_disk.then_some((HIDDEN_DISK, Contents::Blank)));
        if has_data {
            ledger.use_free_disks();
        }
        ledger
    }

    pub fn has_hidden_disk(&self) -> bool {
        self.disks.contains_key(HIDDEN_DISK)
    }

    pub fn fault_if(&mut self, is_so: bool, fault: Fault, what: &str) {
        if is_so {
            self.faults.entry(fault).or_insert_with(|| what.to_owned());
        }
    }

    /// The work of a request begins to destroy a disk, while the machine has this purpose.
    pub fn destroy(&mut self, serial: &str, request: &Request, purpose: Option<&Value>) {
        let (is_known, is_kept) = match self.disks[serial] {
            Contents::Data {
                is_known, is_kept, ..
            } => (is_known, is_kept),
            Contents::Blank | Contents::Cleared(_) => (false, false),
        };
        let is_unshown = request
            .shown
            .as_ref()
            .is_some_and(|shown| !shown.contains(serial));
        let is_foreign = self.user.is_some_and(|user| user != request.sender);
        let is_purpose_named = request.may_harm_uses && purpose == request.purpose.as_ref();
        for (is_so, fault) in [
            (is_unshown, Fault::UnshownDisk),
            (is_kept && !request.gives_up(serial), Fault::KeptDisk),
            (
                is_foreign && !(request.may_harm_uses && request.gives_up(serial)),
                Fault::MachineInUse,
            ),
            (purpose.is_some() && !is_purpose_named, Fault::MachineInUse),
            (is_known && !request.consent.reinstall, Fault::NoReinstall),
        ] {
            self.fault_if(is_so, fault, &format!("{serial} is erased for {request:?}"));
        }
    }

    /// A disk that was given up is no longer kept once the work has begun, even if that fails or spares it.
    pub fn end_keeping(&mut self, request: &Request) {
        for (serial, contents) in &mut self.disks {
            if let Contents::Data { is_kept, .. } = contents {
                *is_kept &= !request.gives_up(serial);
            }
        }
    }

    /// An installer has written or mounted a disk.
    pub fn fill(&mut self, serial: &'static str, is_kept: bool) {
        let owner = self.user.unwrap_or(OPERATOR);
        self.disks.insert(
            serial,
            Contents::Data {
                owner,
                is_known: true,
                is_kept,
            },
        );
    }

    /// An OS writes to the disks that its installer has left alone.
    pub fn use_free_disks(&mut self) {
        let owner = self.user.unwrap_or(OPERATOR);
        for contents in self.disks.values_mut() {
            if !matches!(contents, Contents::Data { .. }) {
                *contents = Contents::Data {
                    owner,
                    is_known: false,
                    is_kept: false,
                };
            }
        }
    }

    pub fn erase(&mut self, serial: &str, only_clears: bool) {
        let contents = self.disks.get_mut(serial).unwrap();
        let readable = contents.owner().filter(|_| only_clears);
        *contents = readable.map_or(Contents::Blank, Contents::Cleared);
    }

    /// Discovery looks at a disk. Returns whether it seems blank.
    pub fn inspect(&mut self, serial: &str) -> bool {
        let Some(Contents::Data { is_known, .. }) = self.disks.get_mut(serial) else {
            return true;
        };
        *is_known = true;
        false
    }

    pub fn call_erased(&mut self) {
        let has_data = self
            .disks
            .values()
            .any(|contents| contents.owner().is_some());
        self.fault_if(has_data, Fault::NotErased, "it is called erased");
    }

    /// A claim gets the machine.
    pub fn hand_to(&mut self, tenant: User) {
        self.user = Some(tenant);
        for (serial, contents) in self.disks.clone() {
            let fault = match contents.owner() {
                None => continue,
                Some(OPERATOR) => Fault::OfferedData,
                Some(_) => Fault::NotErased,
            };
            self.fault_if(
                true,
                fault,
                &format!("{tenant} gets {contents:?} on {serial}"),
            );
        }
    }

    /// The machine can read this param.
    pub fn deliver(&mut self, name: &str, value: Kept<'_>) {
        let Some(user) = self.user else {
            return;
        };
        let value = match value {
            Kept::Plain(value) => value.to_string(),
            Kept::Sealed(sealed) => json!(sealed).to_string(),
        };
        let (is_foreign, fault) = match self.secrets.get(&value) {
            None => return,
            Some(SecretOwner::Site) => (self.shared != Some(name), Fault::SiteSecret),
            Some(SecretOwner::FormerUse) => (true, Fault::OfferedData),
            Some(SecretOwner::Tenant(owner)) => (*owner != user, Fault::FormerUserSecret),
        };
        self.fault_if(is_foreign, fault, &format!("{user} gets `{name}`"));
    }
}
