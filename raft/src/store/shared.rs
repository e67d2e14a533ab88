//! The lock around the state. A large entry or a large read may hold it for a second. Whoever has to wait for that
//! does it aside, because otherwise readers would soon block all workers, and Raft with them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muster_storage::State;
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::roster::Roster;
use crate::threads::aside;

/// For how long a worker waits for the lock. An entry full of leases takes less.
const PATIENCE: Duration = Duration::from_millis(10);

/// The state, for many readers and one writer.
pub struct SharedState {
    state: RwLock<State>,
    roster: RwLock<Roster>,
    /// Set when a reader has waited in vain, until the write ends. A thousand readers must not each wait in turn.
    is_busy: AtomicBool,
}

impl SharedState {
    pub fn new(state: State) -> Self {
        let mut roster = Roster::default();
        roster.follow(&state);
        Self {
            state: RwLock::new(state),
            roster: RwLock::new(roster),
            is_busy: AtomicBool::new(false),
        }
    }

    pub fn read(&self) -> RwLockReadGuard<'_, State> {
        self.read_unless_busy()
            .unwrap_or_else(|| aside(|| self.state.read()))
    }

    pub fn read_unless_busy(&self) -> Option<RwLockReadGuard<'_, State>> {
        if self.is_busy.load(Ordering::Relaxed) {
            return self.state.try_read();
        }
        let state = self.state.try_read_for(PATIENCE);
        if state.is_none() {
            self.is_busy.store(true, Ordering::Relaxed);
        }
        state
    }

    pub fn roster(&self) -> RwLockReadGuard<'_, Roster> {
        self.roster.read()
    }

    /// Changes the state. The roster follows before any reader sees the change.
    pub fn write<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let at_once = self.state.try_write_for(PATIENCE);
        let mut state = at_once.unwrap_or_else(|| aside(|| self.state.write()));
        let result = change(&mut state);
        self.roster.write().follow(&state);
        self.is_busy.store(false, Ordering::Relaxed);
        // A node that catches up writes again at once. Without a fair unlock, waiting readers could starve.
        RwLockWriteGuard::unlock_fair(state);
        result
    }
}
