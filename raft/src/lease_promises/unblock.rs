//! Unblocks the addresses of changed reservations, once no node can have given them to their former clients (ADR 40).
//!
//! It is not enough that every member has applied a change: after a power cut, a lone node starts from the rows that
//! it had synced. Every node keeps the time, so that a new leader need not begin to wait again.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use muster_storage::listing::some_of;
use muster_storage::state::LEASE_WITHOUT_QUORUM_SECS;
use muster_storage::{Command, NodeId, Revision, State};
use tokio::time::{Instant, sleep};

use super::LeasePromises;
use crate::proposals::Proposals;

/// Between two looks for blocked addresses.
const LOOK: Duration = Duration::from_secs(1);

/// How many addresses a warning names.
const NAMED_MAX: usize = 20;

impl LeasePromises {
    /// A revision that this node's state has even after a power cut. It is kept up only for `reservations_without_quorum`.
    pub fn synced_revision(&self) -> Revision {
        Revision(self.synced_revision.load(Ordering::Relaxed))
    }

    /// Syncs the rows, and as leader unblocks addresses. Runs as long as the node.
    pub async fn unblock_addresses(self: Arc<Self>, proposals: Arc<Proposals>) {
        let node = &self.node;
        // Revisions that all members have on disk, and since when that is known.
        let mut on_all_disks = VecDeque::<(Revision, Instant)>::new();
        loop {
            sleep(LOOK).await;
            // A node can serve only the reservations that a power cut leaves it.
            let is_enabled = node
                .memory
                .read(|state| state.settings().reservations_without_quorum);
            if is_enabled && self.synced_revision() < node.progress.borrow().revision {
                self.sync_rows().await;
            }
            let changes = |state: &State| {
                state
                    .blocking_changes()
                    .min()
                    .zip(state.blocking_changes().max())
            };
            let Some((first, last)) = node.memory.read(changes) else {
                continue;
            };
            if self.synced_revision() < last {
                self.sync_rows().await;
            }
            let (synced, wait) = node
                .memory
                .read(|state| (self.synced_by_all(state), lease_with_margin(state)));
            if on_all_disks.back().is_none_or(|(known, _)| *known < synced) {
                on_all_disks.push_back((synced, Instant::now()));
            }
            on_all_disks.retain(|(revision, _)| *revision >= first);
            let due = on_all_disks
                .iter()
                .rfind(|(_, since)| since.elapsed() > wait);
            if let Some(&(through, _)) = due
                && node.view().leads_quorum(node.id.0)
                && let Err(error) = proposals
                    .command(node.actor(), Command::UnblockAddresses { through })
                    .await
            {
                tracing::debug!(%error, "cannot unblock addresses yet");
            }
        }
    }

    async fn sync_rows(&self) {
        let memory = &self.node.memory;
        // The rows of this revision are written.
        let revision = self.node.progress.borrow().revision;
        let rows = Arc::clone(memory.rows());
        match memory
            .host()
            .blocking(Some(memory.jobs()), move || rows.sync())
            .await
        {
            Ok(()) => self.synced_revision.store(revision.0, Ordering::Relaxed),
            Err(error) => tracing::warn!(%error, "cannot sync the reservations"),
        }
    }

    fn synced_by(&self, member: NodeId) -> Revision {
        #[cfg(feature = "test-support")]
        if crate::test_support::Defect::UnblockAlone.is_in(self.node.memory.host()) {
            return self.synced_revision();
        }
        if member == self.node.id {
            return self.synced_revision();
        }
        let contact = self.node.peers.contact(member.0);
        Revision(contact.map_or(0, |contact| contact.status.synced_revision))
    }

    /// The revision before which no node can serve reservations any more. The nodes from before a restore may do so until
    /// a person resumes the cluster.
    fn synced_by_all(&self, state: &State) -> Revision {
        if state.is_paused() || !state.unconfirmed_nodes().is_empty() {
            return Revision(0);
        }
        let synced = state.servers().map(|member| self.synced_by(member.id));
        synced.fold(state.revision(), Revision::min)
    }

    /// Which addresses are blocked and until when, and which removed nodes need a confirmation.
    pub fn reservation_warnings(&self, state: &State) -> Vec<String> {
        let unconfirmed = state.unconfirmed_nodes().iter().map(|removed| {
            format!(
                "the removed node `{0}` (id {1}) may still serve reservations; power it off for good or delete its data, \
                 and run `muster cluster confirm-off {0}`",
                removed.name, removed.id
            )
        });
        unconfirmed.chain(self.explain_blocked(state)).collect()
    }

    fn explain_blocked(&self, state: &State) -> Option<String> {
        let last = state
            .blocked_addresses()
            .max_by_key(|blocked| blocked.revision)?;
        let lacks_it = |id: NodeId| {
            id != self.node.id
                && !self.node.peers.is_healthy(id.0)
                && self.synced_by(id) < last.revision
        };
        let until = if state.is_paused() {
            "until after `muster cluster resume`".to_owned()
        } else if let Some(removed) = state.unconfirmed_nodes().first() {
            format!(
                "until you confirm that the removed node `{}` is off",
                removed.name
            )
        } else if let Some(member) = state.servers().find(|member| lacks_it(member.id)) {
            format!("until node `{}` is back or removed", member.name)
        } else {
            format!("for up to {} s", lease_with_margin(state).as_secs())
        };
        let addresses = state.blocked_addresses().map(|blocked| blocked.address);
        let addresses = some_of(addresses, NAMED_MAX);
        Some(format!(
            "addresses whose reservation has changed are blocked for other clients {until}: {addresses}"
        ))
    }
}

fn lease_with_margin(state: &State) -> Duration {
    Duration::from_secs(
        u64::from(LEASE_WITHOUT_QUORUM_SECS) + u64::from(state.settings().lease_margin_secs),
    )
}
