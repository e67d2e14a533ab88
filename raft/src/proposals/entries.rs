//! Making log entries, at the leader: all proposals that wait there go into one entry, with the time.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::Entry;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::time::Instant;

use super::batch::{BATCH_BYTES, Batches, Limits};
use super::ticket::{Ticket, Why, are_leases, encode, give_up_late, settle};
use crate::cluster_time;
use crate::node::Node;
use crate::types::EntryBytes;

/// Log entries on their way.
const ENTRIES_IN_FLIGHT: usize = 8;
/// While other entries are on their way, a new one is made as soon as this many proposals wait.
/// Fewer wait until one of those entries is done. An entry costs the nodes as much as about ten
/// proposals, so larger entries save time on a busy node.
const GATHERED: usize = 128;
/// How long fewer wait at most. If commits are slow they wait longer, so that the entries in flight are spread over the
/// time of a commit.
const GATHERING_MAX: Duration = Duration::from_millis(10);
/// Commands in one log entry. Commands inside of bundles count too.
const ENTRY_COMMANDS_MAX: usize = 1024;

/// Makes entries of the proposals in the queue.
pub async fn run(node: Arc<Node>, queue: mpsc::Receiver<Ticket>) {
    let in_flight = Arc::new(Semaphore::new(ENTRIES_IN_FLIGHT));
    let mut batches = Batches::new(
        queue,
        Limits {
            proposals: Entry::PROPOSALS_MAX,
            commands: ENTRY_COMMANDS_MAX,
            bytes: BATCH_BYTES,
        },
    );
    let landed = Arc::new(Notify::new());
    loop {
        let Ok(permit) = Arc::clone(&in_flight).acquire_owned().await else {
            return;
        };
        let alone = || in_flight.available_permits() + 1 == ENTRIES_IN_FLIGHT;
        let on_its_way = async {
            while !alone() {
                landed.notified().await;
            }
        };
        let spacing = node.latency().for_commit() / ENTRIES_IN_FLIGHT as u32;
        tokio::select! {
            biased;
            () = on_its_way => {}
            () = batches.gather(GATHERED) => {}
            // An entry that is stuck does not delay the others.
            () = tokio::time::sleep(GATHERING_MAX.max(spacing)) => {}
        }
        let Some(tickets) = batches.next().await else {
            return;
        };
        let writer = Arc::clone(&node);
        let landed = Arc::clone(&landed);
        node.spawn(async move {
            write(&writer, tickets).await;
            drop(permit);
            landed.notify_one();
        });
    }
}

async fn write(node: &Node, mut tickets: Vec<Ticket>) {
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
