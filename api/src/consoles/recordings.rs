//! The recorded consoles, in the memory of each node. A recording belongs to one tenancy of its machine.

use std::collections::HashMap;

use muster_storage::{Revision, State};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::terminal::{Terminal, TerminalCopy};

/// Beyond this, the recording that has not changed for the longest time is dropped.
const RECORDINGS_MAX: usize = 512;

/// The most recordings in one message between nodes.
pub const COPIES_MAX: usize = 8;

/// The console of a machine during one tenancy. Each claim, transfer and release makes another one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConsoleId {
    pub machine: Uuid,
    tenancy: Option<Revision>,
}

impl ConsoleId {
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
}

/// A recording as it is sent to another node.
#[derive(Serialize, Deserialize)]
pub struct RecordingCopy {
    pub version: u64,
    id: ConsoleId,
    terminal: TerminalCopy,
    is_held: bool,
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
            let oldest = self.all.values().map(|recording| recording.version).min();
            self.all
                .retain(|_, recording| Some(recording.version) != oldest);
        }
        let recording = self.all.entry(id).or_insert_with(|| Recording {
            terminal: Terminal::new(TerminalCopy::default()),
            version: 0,
            is_held: false,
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
            .map(|(id, recording)| RecordingCopy {
                version: recording.version,
                id: *id,
                terminal: recording.terminal.copy(),
                is_held: recording.is_held,
            });
        copies.collect()
    }

    pub fn adopt(&mut self, copy: RecordingCopy) {
        let recording = self.change(copy.id);
        recording.terminal = Terminal::new(copy.terminal);
        recording.is_held = copy.is_held;
    }
}
