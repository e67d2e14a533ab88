//! Whether this node stands for election.

use super::LocalNode;

/// The reasons for which a node does not stand for election.
#[derive(Clone, Copy, Debug, Default)]
pub struct Abstentions {
    /// It was rolled back, and has not caught up yet.
    pub rolled_back: bool,
    /// It has just stepped down, because it could not do the work of a leader.
    pub stepped_down: bool,
    /// It has the proof that a member was recovered, and listens whether that member is still live.
    pub superseded: bool,
}

impl Abstentions {
    /// Whether there is any reason.
    pub fn any(self) -> bool {
        self.rolled_back || self.stepped_down || self.superseded
    }
}

impl LocalNode {
    /// Why this node does not stand for election.
    pub fn abstentions(&self) -> Abstentions {
        *self.abstentions.lock()
    }

    /// Changes these reasons, and tells Raft.
    pub fn change_abstentions(&self, change: impl FnOnce(&mut Abstentions)) {
        let mut abstentions = self.abstentions.lock();
        change(&mut abstentions);
        if abstentions.any() {
            self.raft.runtime_config().elect(false);
        }
    }

    /// Sets whether openraft's own timer may start an election. It never may while this node abstains.
    pub fn use_raft_timer(&self, is_wanted: bool) {
        let abstentions = self.abstentions.lock();
        let is_enabled = is_wanted && !abstentions.any();
        let config = self.raft.runtime_config();
        // Each call wakes Raft.
        if config.is_elect_enabled() != is_enabled {
            config.elect(is_enabled);
        }
    }
}
