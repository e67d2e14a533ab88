//! The recorded consoles, in the memory of each node. A recording belongs to one tenancy of its machine.

use std::collections::{HashMap, HashSet};

use muster_storage::{Revision, State};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::terminal::{Terminal, TerminalCopy};

/// Beyond this, a recording is dropped for each new one.
pub const RECORDINGS_MAX: usize = 512;

/// The most recordings in one message between nodes.
pub const COPIES_MAX: usize = 8;

/// The console of a machine during one tenancy. Each claim, transfer and release makes another one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConsoleId {
    /// The machine.
    pub machine: Uuid,
    tenancy: Option<Revision>,
}

impl ConsoleId {
    /// The console that a machine has now.
    pub fn of(state: &State, machine: Uuid) -> Self {
        Self {
            machine,
            tenancy: state.tenancy(machine),
        }
    }

    /// Whether its machine or its tenancy is gone. This node may not know of a new tenancy yet.
    pub fn is_past(self, state: &State) -> bool {
        state.machine_with_uuid(self.machine).is_none()
            || self.tenancy < state.tenancy(self.machine)
    }
}

pub struct Recording {
    pub terminal: Terminal,
    /// Counts the changes of all recordings on this node.
    pub version: u64,
    /// Whether a node has the console open, or had when it died. Only then may the next leader evict its user.
    pub is_held: bool,
    /// Whether the last install of its machine has failed.
    pub has_failed: bool,
}

impl Recording {
    /// Open consoles matter most, then failed installs, then recent output.
    fn priority(&self) -> (bool, bool, u64) {
        (self.is_held, self.has_failed, self.version)
    }

    fn copy(&self, id: ConsoleId) -> RecordingCopy {
        RecordingCopy {
            version: self.version,
            id,
            terminal: self.terminal.copy(),
            is_held: self.is_held,
            has_failed: self.has_failed,
        }
    }
}

/// A recording as it is sent to another node.
#[derive(Serialize, Deserialize)]
pub struct RecordingCopy {
    pub version: u64,
    pub id: ConsoleId,
    terminal: TerminalCopy,
    is_held: bool,
    has_failed: bool,
}

#[derive(Default)]
pub struct Recordings {
    pub all: HashMap<ConsoleId, Recording>,
    version: u64,
}

impl Recordings {
    /// A recording, to change it. It is created if there is none.
    pub fn change(&mut self, id: ConsoleId) -> &mut Recording {
        if self.all.len() >= RECORDINGS_MAX && !self.all.contains_key(&id) {
            let lowest = self.all.values().map(Recording::priority).min();
            self.all
                .retain(|_, recording| Some(recording.priority()) != lowest);
        }
        let recording = self.all.entry(id).or_insert_with(|| Recording {
            terminal: Terminal::new(TerminalCopy::default()),
            version: 0,
            is_held: false,
            has_failed: false,
        });
        self.version += 1;
        recording.version = self.version;
        recording
    }

    pub fn is_held(&self, id: ConsoleId) -> bool {
        self.all.get(&id).is_some_and(|recording| recording.is_held)
    }

    pub fn release(&mut self, id: ConsoleId) {
        if self.is_held(id) {
            self.change(id).is_held = false;
        }
    }

    /// The first recordings that have changed after a version.
    pub fn copies(&self, after: u64) -> Vec<RecordingCopy> {
        let mut changed = Vec::from_iter(
            self.all
                .iter()
                .filter(|(_, recording)| recording.version > after),
        );
        changed.sort_by_key(|(_, recording)| recording.version);
        let copies = changed
            .into_iter()
            .take(COPIES_MAX)
            .map(|(id, recording)| recording.copy(*id));
        copies.collect()
    }

    /// The most important recordings that another node lacks.
    pub fn missing(&self, known: &HashSet<ConsoleId>) -> Vec<RecordingCopy> {
        let mut missing = Vec::from_iter(self.all.iter().filter(|(id, _)| !known.contains(*id)));
        missing.sort_by_key(|(_, recording)| recording.priority());
        let first = missing.into_iter().rev().take(COPIES_MAX);
        first.map(|(id, recording)| recording.copy(*id)).collect()
    }

    pub fn adopt(&mut self, copy: RecordingCopy) {
        let recording = self.change(copy.id);
        recording.terminal = Terminal::new(copy.terminal);
        recording.is_held = copy.is_held;
        recording.has_failed = copy.has_failed;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u128) -> ConsoleId {
        ConsoleId {
            machine: Uuid::from_u128(number),
            tenancy: None,
        }
    }

    #[test]
    fn a_failed_install_and_a_silent_one_outlast_2000_others_and_are_copied_first() {
        let mut leader = Recordings::default();
        leader.change(id(0)).terminal.print(b"no disk");
        leader.change(id(0)).has_failed = true;
        leader.change(id(1)).is_held = true;
        for number in 2..2002 {
            leader.change(id(number));
        }
        assert_eq!(leader.all.len(), RECORDINGS_MAX);

        let mut restarted = Recordings::default();
        for copy in leader.missing(&HashSet::from([id(2001)])) {
            restarted.adopt(copy);
        }
        assert_eq!(restarted.change(id(0)).terminal.log(), "no disk");
        assert!(restarted.is_held(id(1)));
        assert!(!restarted.all.contains_key(&id(2001)));
    }
}
