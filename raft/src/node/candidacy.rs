//! Whether this node stands for election.

use super::Node;

/// The reasons for which a node does not stand for election.
#[derive(Clone, Copy, Debug, Default)]
pub struct Abstentions {
    /// It was rolled back, and has not caught up yet.
    pub rolled_back: bool,
    /// It has just stepped down, because it could not do the work of a leader.
    pub stepped_down: bool,
}

impl Abstentions {
    /// Whether there is any reason.
    pub fn any(self) -> bool {
        self.rolled_back || self.stepped_down
    }
}

impl Node {
    /// Why this node does not stand for election.
    pub fn abstentions(&self) -> Abstentions {
        *self.abstentions.lock()
    }

    /// Changes these reasons, and tells Raft.
    pub fn change_abstentions(&self, change: impl FnOnce(&mut Abstentions)) {
        let mut abstentions = self.abstentions.lock();
        change(&mut abstentions);
        self.raft.runtime_config().elect(!abstentions.any());
    }
}
