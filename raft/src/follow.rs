//! Following the history on this node.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::state::Gone;
use muster_storage::{Revision, StateChange};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use crate::store::{ApplyProgress, NodeMemory};

/// Changes in one answer, more only when one write made more.
const MANY: usize = 512;

/// How long changes of leases are gathered. The history holds far more than can come in this time.
const GATHERING: Duration = Duration::from_millis(25);

/// A place in the history, from which changes are read as they come.
pub struct Follow {
    memory: Arc<NodeMemory>,
    progress: watch::Receiver<ApplyProgress>,
    urgent: watch::Receiver<()>,
    after: Revision,
    gathers_leases: bool,
    /// Until then, changes of leases alone do not end a wait.
    gathers_until: Option<Instant>,
}

impl Follow {
    pub(crate) fn new(memory: Arc<NodeMemory>, after: Revision) -> Self {
        Self {
            progress: memory.progress(),
            urgent: memory.urgent(),
            memory,
            after,
            gathers_leases: false,
            gathers_until: None,
        }
    }

    /// Lets changes of leases that follow others closely come a moment later, together. Then the follower does not
    /// wake for each lease. All other changes still come at once.
    #[must_use]
    pub fn gathering_leases(mut self) -> Self {
        self.gathers_leases = true;
        self
    }

    /// The next changes, at least one, those of one revision always together. Waits for them.
    ///
    /// # Errors
    /// When the history no longer reaches back to where this follower is.
    pub async fn next(&mut self) -> Result<Vec<Arc<StateChange>>, Gone> {
        if let Some(end) = self.gathers_until {
            let _ = timeout_at(end, self.urgent.changed()).await;
            self.gathers_until = None;
        }
        loop {
            let changes = self.waiting()?;
            if !changes.is_empty() {
                if self.gathers_leases && changes.len() < MANY {
                    self.gathers_until = Some(Instant::now() + GATHERING);
                }
                return Ok(changes);
            }
            if self.progress.changed().await.is_err() {
                // The node has stopped: there is nothing more to come.
                std::future::pending::<()>().await;
            }
        }
    }

    /// The next changes, if there are any now.
    ///
    /// # Errors
    /// When the history no longer reaches back to where this follower is.
    pub fn waiting(&mut self) -> Result<Vec<Arc<StateChange>>, Gone> {
        self.progress.mark_unchanged();
        self.urgent.mark_unchanged();
        let changes = self.memory.read(|state| {
            let mut changes: Vec<Arc<StateChange>> = Vec::new();
            for change in state.events_after(self.after)? {
                let last = changes.last().map(|last| last.revision);
                if changes.len() >= MANY && last != Some(change.revision) {
                    break;
                }
                changes.push(Arc::clone(change));
            }
            Ok::<_, Gone>(changes)
        })?;
        if let Some(last) = changes.last() {
            self.after = last.revision;
        }
        Ok(changes)
    }

    /// How far this follower has read.
    pub fn position(&self) -> Revision {
        self.after
    }
}
