//! A node fetches by itself the artifacts and the files of the journal that the state names and that it lacks.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use muster_storage::model::{Object, ObjectKind, Sha256};
use tokio::sync::Semaphore;

use super::Artifacts;

/// Artifacts pulled at a time while nobody waits for them.
const PULLS: usize = 2;
/// Until what could not be pulled is tried again.
const RETRY: Duration = Duration::from_secs(5);
/// Files also disappear while nothing is written.
const LOOK: Duration = Duration::from_secs(600);

/// Digests and sizes of all artifacts that the state names and this node lacks. A witness lacks none. Updates the metric.
fn missing(artifacts: &Artifacts) -> BTreeMap<Sha256, u64> {
    let named: BTreeMap<Sha256, u64> = artifacts.node.memory.read(|state| {
        state
            .objects_after(ObjectKind::Artifact, None)
            .filter_map(|record| match &record.object {
                Object::Artifact(artifact) => Some((artifact.sha256, artifact.size)),
                _ => None,
            })
            .collect()
    });
    artifacts
        .former
        .note(named.keys().copied(), &artifacts.blobs.held());
    let lacking: BTreeMap<Sha256, u64> = named
        .into_iter()
        .filter(|_| !artifacts.node.options.witness)
        .filter(|(sha, size)| match artifacts.blobs.size(sha) {
            None => true,
            Some(found) if found == *size => false,
            Some(_) => {
                tracing::error!(sha256 = %sha, "an artifact has the wrong length on the disk; moving it aside");
                if let Err(error) = artifacts.blobs.set_aside(sha) {
                    tracing::error!(sha256 = %sha, %error, "cannot move a damaged artifact aside");
                }
                true
            }
        })
        .collect();
    metrics::gauge!("muster_raft_artifacts_missing").set(lacking.len() as f64);
    lacking
}

/// The same for the journal. It has thousands of files, so the disk is not asked for each.
fn missing_of_journal(artifacts: &Artifacts) -> Vec<(Sha256, u64)> {
    let held = artifacts.blobs.held();
    let mut named: Vec<_> = artifacts.node.memory.read(|state| {
        state
            .all_journal_files()
            .map(|it| (it.sha256, it.size))
            .collect()
    });
    named.retain(|(sha, _)| !held.contains(sha));
    named
}

/// Keeps fetching the artifacts that this node lacks. If there is no room for one, it is tried
/// again later.
pub async fn pull(artifacts: Arc<Artifacts>) {
    let mut progress = artifacts.node.progress.clone();
    let permits = Arc::new(Semaphore::new(PULLS));
    let mut told = None;
    loop {
        let lacking = missing(&artifacts);
        // The journal comes first: it is small, and nobody can upload it again.
        let mut pulls: FuturesUnordered<_> = missing_of_journal(&artifacts)
            .into_iter()
            .chain(lacking)
            .map(|(sha, size)| {
                let (artifacts, permits) = (&artifacts, &permits);
                async move {
                    let _permit = permits.acquire().await;
                    artifacts.hold(sha, size, None).await
                }
            })
            .collect();
        let mut failed = None;
        while let Some(held) = pulls.next().await {
            failed = held.err().or(failed);
        }
        drop(pulls);
        // It may be long until something changes.
        missing(&artifacts);
        let kind = failed.as_ref().map(io::Error::kind);
        if let Some(error) = failed.filter(|_| kind != told) {
            tracing::warn!(%error, "cannot fetch all artifacts yet; trying again");
        }
        told = kind;
        // Changes come in bursts; looking once a second is enough.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let wait = if told.is_some() { RETRY } else { LOOK };
        if let Ok(Err(_)) = tokio::time::timeout(wait, progress.changed()).await {
            return;
        }
    }
}
