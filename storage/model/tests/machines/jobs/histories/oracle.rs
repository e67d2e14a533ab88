//! Knows whose data is really on each disk, also when the cluster has forgotten it in a restore.

use std::collections::BTreeSet;

use muster_model::state::MachineUse;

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

/// What the sender of a request knew.
pub struct Knowledge<'a> {
    pub sender: User,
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
                _ if user != knowledge.sender && !is_named && !is_beyond_knowledge => {}
                Intent::Erase => drop(self.may_erase.insert(user)),
                Intent::HandOn => self.give_up(user),
                Intent::Forget if user == CLUSTER => self.give_up(user),
                Intent::Forget | Intent::Harmless => {}
            }
        }
    }

    pub fn give_up(&mut self, user: User) {
        self.may_erase.insert(user);
        self.may_hand_on.insert(user);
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

/// Whether a use says that this user may have data on the machine. Each tenant claims under its own name.
fn names(used: &MachineUse, user: User) -> bool {
    match used {
        MachineUse::Claim { holder, .. } | MachineUse::Unerased { holder } => holder == user,
        MachineUse::Purpose { .. } => user == CLUSTER,
        MachineUse::Restored(_) => true,
        MachineUse::Reused => user == super::OPERATOR,
        MachineUse::Pool(_) | MachineUse::Job { .. } => false,
    }
}
