//! Removes files that the state no longer names. It waits for a grace period first, because boot
//! scripts from before may still ask for a file by its digest.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::{Duration, Instant};

use metrics::counter;
use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::{Artifact, Sha256};
use tokio::time::sleep;

use super::REMOVED;

/// The time between two scans is a fraction of the grace period, within these bounds.
const SCAN_MAX: Duration = Duration::from_secs(60);
const SCAN_MIN: Duration = Duration::from_millis(500);
const SCANS_IN_GRACE: u32 = 4;

/// How long damaged files are kept, so that people can look into them.
const ASIDE: Duration = Duration::from_secs(7 * 24 * 3600);

/// Since when each file has been unreferenced.
#[derive(Debug, Default)]
struct Unreferenced(BTreeMap<Sha256, Instant>);

impl Unreferenced {
    /// The files to remove: those that were unreferenced at every scan of the grace period.
    fn due(
        &mut self,
        held: &BTreeSet<Sha256>,
        is_referenced: impl Fn(&Sha256) -> bool,
        now: Instant,
        grace: Duration,
    ) -> Vec<Sha256> {
        let unreferenced = held.iter().filter(|sha| !is_referenced(sha));
        let since = |sha: &Sha256| self.0.get(sha).copied().unwrap_or(now);
        self.0 = unreferenced.map(|sha| (*sha, since(sha))).collect();
        let old = |since: &Instant| *since < now && now.duration_since(*since) >= grace;
        let due = self.0.iter().filter(|(_, since)| old(since));
        due.map(|(sha, _)| *sha).collect()
    }
}

/// Removes unused files periodically. Never ends.
pub(super) async fn run(cluster: Cluster) {
    let mut unreferenced = Unreferenced::default();
    loop {
        let grace = cluster.read(|state| state.settings().artifacts.grace_secs);
        let grace = Duration::from_secs(u64::from(grace));
        sleep((grace / SCANS_IN_GRACE).clamp(SCAN_MIN, SCAN_MAX)).await;
        // Another node may know an artifact that uses the file.
        if !(cluster.caught_up_once() && cluster.has_quorum()) {
            unreferenced = Unreferenced::default();
            continue;
        }
        let referenced = cluster.read(referenced);
        let is_referenced = |sha: &Sha256| referenced.contains(sha) || cluster.keeps_blob(sha);
        let held = cluster.blobs().held();
        let due = unreferenced.due(&held, is_referenced, Instant::now(), grace);
        if let Err(error) = remove(&cluster, due).await {
            tracing::warn!(%error, "cannot remove unused artifact files");
        }
    }
}

/// The digests of the artifacts, of the files of the journal, and of the logs of jobs.
fn referenced(state: &State) -> BTreeSet<Sha256> {
    let artifacts = state.all::<Artifact>();
    let journal = state.all_journal_files().map(|file| file.sha256);
    artifacts
        .map(|artifact| artifact.sha256)
        .chain(journal)
        .chain(state.logs())
        .collect()
}

async fn remove(cluster: &Cluster, due: Vec<Sha256>) -> io::Result<()> {
    let cluster = cluster.clone();
    let work = move || {
        cluster.clear_uploads();
        cluster.clear_aside_blobs(ASIDE)?;
        for sha256 in due {
            cluster.blobs().remove(&sha256)?;
            counter!(REMOVED).increment(1);
            tracing::info!(%sha256, "removed a file that no artifact uses any more");
        }
        Ok(())
    };
    tokio::task::spawn_blocking(work)
        .await
        .map_err(io::Error::other)?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_due_after_a_whole_grace_period_without_a_reference() {
        let sha = |n: u8| Sha256([n; 32]);
        let held = BTreeSet::from([sha(1), sha(2)]);
        let begin = Instant::now();
        let grace = Duration::from_secs(60);
        let mut unreferenced = Unreferenced::default();
        // Seconds since the start, the referenced files, and the files that are due.
        let scans: [(u64, &[u8], &[u8]); 9] = [
            (0, &[1, 2], &[]),
            (10, &[1], &[]),
            (69, &[1], &[]),
            (70, &[1], &[2]),
            // A file that was not removed stays due.
            (71, &[1], &[2]),
            (80, &[1, 2], &[]),
            (90, &[], &[]),
            (149, &[], &[]),
            (150, &[], &[1, 2]),
        ];
        for (secs, referenced, due) in scans {
            let is_referenced = |found: &Sha256| referenced.iter().any(|n| sha(*n) == *found);
            let now = begin + Duration::from_secs(secs);
            let found = unreferenced.due(&held, is_referenced, now, grace);
            let due: Vec<Sha256> = due.iter().map(|n| sha(*n)).collect();
            assert_eq!(found, due, "after {secs} s");
        }
    }

    #[test]
    fn nothing_is_due_when_it_is_first_seen() {
        let held = BTreeSet::from([Sha256([1; 32])]);
        let mut unreferenced = Unreferenced::default();
        let now = Instant::now();
        assert!(
            unreferenced
                .due(&held, |_| false, now, Duration::ZERO)
                .is_empty()
        );
        let later = now + SCAN_MIN;
        assert_eq!(
            unreferenced
                .due(&held, |_| false, later, Duration::ZERO)
                .len(),
            1
        );
    }
}
