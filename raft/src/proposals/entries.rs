//! Making log entries, at the leader: all proposals that wait there go into one entry, with the time.

use std::sync::Arc;

use muster_storage::CommandEntry;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::batch::{BATCH_BYTES, Batches, Limits};
use super::ticket::{Ticket, Why, are_leases, encode, give_up_late, settle};
use super::window::SendWindow;
use crate::cluster_time;
use crate::node::LocalNode;
use crate::types::EntryBytes;

/// Commands in one log entry. Commands inside of bundles count too.
const ENTRY_COMMANDS_MAX: usize = 1024;

/// Makes entries of the proposals in the queue.
pub async fn run(node: Arc<LocalNode>, queue: mpsc::Receiver<Ticket>) {
    let window = SendWindow::for_entries();
    let mut batches = Batches::new(
        queue,
        Limits {
            proposals: CommandEntry::PROPOSALS_MAX,
            commands: ENTRY_COMMANDS_MAX,
            bytes: BATCH_BYTES,
        },
    );
    while let Some((place, tickets)) = window.next(&mut batches, node.latency()).await {
        let writer = Arc::clone(&node);
        node.spawn(async move {
            write(&writer, tickets).await;
            place.land();
        });
    }
}

async fn write(node: &LocalNode, mut tickets: Vec<Ticket>) {
    let at = cluster_time::stamp(node).await;
    give_up_late(&mut tickets);
    if tickets.is_empty() {
        return;
    }
    metrics::histogram!("muster_raft_entry_proposals").record(tickets.len() as f64);
    let bytes = match encode(at, &mut tickets) {
        Ok(bytes) => bytes,
        Err(error) => {
            tracing::error!(%error, "cannot encode a log entry");
            return settle(tickets, Vec::new());
        }
    };
    #[cfg(feature = "test-support")]
    if let Some(outcomes) = crate::test_support::outcomes_before_commit(node, &bytes) {
        return settle(tickets, outcomes.into_iter().map(Ok).collect());
    }
    // The news that leases are committed waits for the next entry.
    let is_urgent = !are_leases(&tickets);
    let start = Instant::now();
    let why = match node.raft.client_write(EntryBytes(bytes)).await {
        Ok(response) => {
            if is_urgent {
                node.links.hurry_all();
            }
            metrics::histogram!("muster_raft_commit_seconds").record(start.elapsed());
            return settle(tickets, response.data.0.into_iter().map(Ok).collect());
        }
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => Why::NotLeader,
        Err(error) => {
            tracing::warn!(%error, "it is not known whether these writes were made");
            Why::Unknown
        }
    };
    let results = tickets.iter().map(|_| Err(why)).collect();
    settle(tickets, results);
}
