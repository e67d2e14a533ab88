//! Knows whose data is really on each disk, also when the cluster has forgotten it in a restore.

use std::collections::BTreeSet;

use muster_model::state::MachineUse;
use muster_model::{Machine, Sealed, Timestamp};

use super::drives::Drives;

/// The user of the data of a machine that has joined a cluster.
pub const CLUSTER: &str = "cluster";

pub type User = &'static str;

/// What a request is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    Harmless,
    Erase,
    HandOn,
    /// The site is to forget the machine, and with it its purposes.
    Forget,
}

/// What is on a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Data {
    /// Changes with each write.
    pub version: u64,
    pub users: BTreeSet<User>,
    /// The users who have asked for that, or of whom somebody was told who then asked for it.
    may_erase: BTreeSet<User>,
    may_hand_on: BTreeSet<User>,
    /// Whether it was written after the backup that the cluster now runs on.
    pub is_forgotten: bool,
}

/// A real machine.
#[derive(Clone, Default)]
pub struct RealMachine {
    pub disk: Data,
    /// What the install that was ordered last will write.
    pub coming: Data,
    pub drives: Drives,
    /// The tenant whose diskless OS has used the second disk, of which the cluster knows nothing.
    pub scratch_of: Option<User>,
    /// Each host key that a tenant could read in a diskless OS, with the start of its claim.
    pub known_host_keys: Vec<(Sealed, Timestamp)>,
    /// Whether the cluster had it in a release after the last step.
    pub is_releasing: bool,
    pub tenancy: Option<Tenancy>,
    /// Why no claim may get it.
    pub bars: BTreeSet<Bar>,
    /// Who has last asked to erase it, for the message of a failure.
    pub requester: &'static str,
    /// The object as it was when it was deleted.
    pub deleted: Option<Machine>,
    /// The object as an old site file has it.
    pub exported: Option<Machine>,
}

/// Who really has a machine. The two names differ after a transfer.
#[derive(Clone, Copy)]
pub struct Tenancy {
    pub holder: User,
    pub user: User,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bar {
    Maintenance,
    Retired,
    Pruned,
}

impl RealMachine {
    /// The cluster no longer knows what it has stored about the machine.
    pub fn forget(&mut self) {
        self.drives.clear();
        self.scratch_of = None;
        self.bars.clear();
    }

    /// The cluster goes back to the time at which the machine was like this.
    pub fn restore(&mut self, then: Self) {
        self.disk.is_forgotten |= self.disk.version != then.disk.version;
        self.drives
            .retain(|serial, drive| then.drives.get(serial) == Some(drive));
        self.scratch_of = self
            .scratch_of
            .filter(|_| self.scratch_of == then.scratch_of);
        self.known_host_keys = then.known_host_keys;
        self.is_releasing = then.is_releasing;
        self.bars = then.bars;
        self.deleted = then.deleted;
    }
}

/// What the sender of a request knew.
pub struct Knowledge<'a> {
    /// Whose data is the sender's own. None for a tenant who does not have the machine.
    pub owner: Option<User>,
    /// The uses that the answer has named.
    pub told: &'a [MachineUse],
    /// Whether the cluster has the machine in a pool. If not, it cannot know who has got it since a backup.
    pub is_pooled: bool,
}

impl Data {
    pub fn of(user: User, version: u64) -> Self {
        Self {
            version,
            users: [user].into(),
            ..Self::default()
        }
    }

    /// Notes who has agreed to what, by an accepted request.
    pub fn hear(&mut self, intent: Intent, knowledge: &Knowledge<'_>) {
        let is_beyond_knowledge = self.is_forgotten && !knowledge.is_pooled;
        for user in self.users.clone() {
            let is_named = knowledge.told.iter().any(|used| names(used, user));
            match intent {
                _ if Some(user) != knowledge.owner && !is_named && !is_beyond_knowledge => {}
                Intent::Erase => self.allow_erase(user),
                Intent::HandOn => self.give_up(user),
                Intent::Forget if user == CLUSTER => self.give_up(user),
                Intent::Forget | Intent::Harmless => {}
            }
        }
    }

    pub fn allow_erase(&mut self, user: User) {
        self.may_erase.insert(user);
    }

    /// A cancelled request is no consent any more.
    pub fn revoke_erase(&mut self) {
        self.may_erase.clone_from(&self.may_hand_on);
    }

    pub fn give_up(&mut self, user: User) {
        self.may_erase.insert(user);
        self.may_hand_on.insert(user);
    }

    pub fn give_up_all(&mut self) {
        for user in self.users.clone() {
            self.give_up(user);
        }
    }

    pub fn join_cluster(&mut self, version: u64) {
        self.version = version;
        self.users.insert(CLUSTER);
        self.may_erase.remove(CLUSTER);
        self.may_hand_on.remove(CLUSTER);
    }

    pub fn check_erase(&self) -> Result<(), String> {
        match self.users.difference(&self.may_erase).next() {
            Some(user) => Err(format!("the data of {user} is erased unasked")),
            None => Ok(()),
        }
    }

    pub fn check_hand_on(&self, to: User) -> Result<(), String> {
        match self
            .users
            .difference(&self.may_hand_on)
            .find(|user| **user != to)
        {
            Some(user) => Err(format!("the data of {user} is handed to {to} unasked")),
            None => Ok(()),
        }
    }
}

/// Whether a use says that this user may have data on the machine. The data of a claim is its holder's.
fn names(used: &MachineUse, user: User) -> bool {
    match used {
        MachineUse::Claim { holder, .. } | MachineUse::Unerased { holder } => holder == user,
        MachineUse::Purpose { .. } => user == CLUSTER,
        MachineUse::Restored(_) => true,
        MachineUse::Reused => user == super::OPERATOR,
        MachineUse::Pool(_) | MachineUse::Job { .. } => false,
    }
}
