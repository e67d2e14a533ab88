//! The leader moves old entries from the state into files, and deletes the files that are no longer kept. Entries leave
//! the state only when a quorum has their file on disk.

use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use metrics::{counter, describe_counter};
use muster_raft::Cluster;
use muster_site::commit;
use muster_storage::journal::{JournalFile, Stream, TailEntry};
use muster_storage::model::Sha256;
use muster_storage::{Command, State, Timestamp, journal_file};
use tokio::time::{sleep, timeout};

use super::files;

/// The most entries in a file. All other writes wait while the state deletes their rows.
const ENTRIES_MAX: u64 = 2048;
/// A file is full with this many bytes before it is packed. Readers unpack it whole.
const OCTETS_MAX: u64 = 1 << 20;
/// Only whole files are deleted. So under a small limit, a file has only this share of it.
const SHARE: u64 = 4;
/// Deleting a file adds an entry, which must not fill the next file.
const ENTRIES_MIN: u64 = 16;
const OCTETS_MIN: u64 = 16 << 10;
/// Entries of this age are sealed however few they are, so that they can be deleted on time.
const AGE_MAX_SECS: u64 = 86_400;

/// How often the leader looks for work.
const LOOK: Duration = Duration::from_millis(250);
/// How long the other nodes may take to store a file.
const SPREAD_WAIT: Duration = Duration::from_secs(30);
/// The pause after a failure doubles up to this.
const PAUSE_MAX: Duration = Duration::from_secs(30);

const FAILURES: &str = "muster_journal_seal_failures_total";

type SealFailure = Box<dyn std::error::Error + Send + Sync>;

/// Describes the metrics of the journal.
pub fn describe_metrics() {
    describe_counter!(
        FAILURES,
        "Times that this node, as the leader, could not seal or trim the journal"
    );
    counter!(FAILURES).increment(0);
}

/// Seals and trims the journal whenever this node leads. Never returns.
pub async fn keep(cluster: &Cluster) {
    let backoff = ExponentialBuilder::new()
        .with_min_delay(LOOK)
        .with_max_delay(PAUSE_MAX)
        .without_max_times();
    loop {
        for pause in backoff.build() {
            sleep(pause).await;
            let Err(error) = catch_up(cluster).await else {
                break;
            };
            counter!(FAILURES).increment(1);
            tracing::warn!(%error, "cannot seal or trim the journal; trying again");
        }
    }
}

/// Works until nothing is due.
async fn catch_up(cluster: &Cluster) -> Result<(), SealFailure> {
    while cluster.is_leader() && cluster.has_quorum() {
        let now = cluster.now();
        // Trimming comes first, because it makes room on a full disk.
        if !cluster
            .read(|state| state.outdated_journal_files(now))
            .is_empty()
        {
            write(cluster, Command::TrimJournal).await?;
        }
        let due = Stream::ALL.map(|stream| cluster.read(|state| due(state, stream, now)));
        if due.iter().all(Vec::is_empty) {
            break;
        }
        for entries in due {
            seal(cluster, entries).await?;
        }
    }
    Ok(())
}

/// The entries for the next file of a stream. None if it is too early for one.
fn due(state: &State, stream: Stream, now: Timestamp) -> Vec<Arc<TailEntry>> {
    let tail = || state.tail(stream, 0);
    let (Some(oldest), Some(newest)) = (tail().next(), tail().next_back()) else {
        return Vec::new();
    };
    let limits = &state.settings().journal;
    let (entries, octets) = match stream {
        Stream::Audit | Stream::Refusals | Stream::Machines => {
            (limits.audit_entries, limits.audit_bytes)
        }
        Stream::Leases => (u64::MAX, limits.lease_bytes),
        Stream::Alerts => (u64::MAX, u64::MAX),
    };
    let end = oldest.number + (entries / SHARE).clamp(ENTRIES_MIN, ENTRIES_MAX);
    let mut room = (octets / SHARE).clamp(OCTETS_MIN, OCTETS_MAX);
    let is_full = newest.number + 1 >= end || state.tail_octets(stream) as u64 >= room;
    if !is_full && now.secs_since(oldest.at) < AGE_MAX_SECS {
        return Vec::new();
    }
    let taken = tail().take_while(|entry| {
        let fits = room > 0 && entry.number < end && entry.at.secs_since(oldest.at) < AGE_MAX_SECS;
        room = room.saturating_sub(entry.stored.0.len() as u64);
        fits
    });
    taken.cloned().collect()
}

async fn seal(cluster: &Cluster, entries: Vec<Arc<TailEntry>>) -> Result<(), SealFailure> {
    let (Some(first), Some(last)) = (entries.first().cloned(), entries.last().cloned()) else {
        return Ok(());
    };
    let node = cluster.clone();
    let store = move || {
        files::store(
            &node,
            &journal_file::pack(entries.iter().map(|it| it.stored.0.as_slice()))?,
        )
    };
    let (sha256, size) = tokio::task::spawn_blocking(store).await??;
    let _kept = cluster.keep_blob(sha256);
    let spread = timeout(SPREAD_WAIT, cluster.spread(sha256, size)).await;
    spread.map_err(|_| "the other nodes did not store the file in time")??;
    let file = JournalFile {
        stream: first.stream,
        first: first.number,
        last: last.number,
        first_at: first.at,
        last_at: last.at,
        chain: Sha256::of(&last.stored.0),
        sha256,
        size,
    };
    write(cluster, Command::SealJournal(file)).await
}

async fn write(cluster: &Cluster, command: Command) -> Result<(), SealFailure> {
    commit::propose(cluster, command)
        .await
        .map_err(|problem| problem.detail)?;
    Ok(())
}
