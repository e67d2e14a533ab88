//! Backups: a node's rows at one revision, with the key to the cluster's secrets, encrypted with a
//! passphrase. `docs/operate/backup.md` says how they are used.

mod check;
mod restore;
pub(crate) mod seal;

use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use muster_storage::backup::{self, ArtifactNote, DataKey, Encrypting, Header, Writer};
use muster_storage::blobs::Blobs;
use muster_storage::engine::Rows;
use muster_storage::journal::JournalFile;
use muster_storage::journal_file::{self, OnDisk};
use muster_storage::model::{Object, Sha256};
use muster_storage::state::{ClusterIdentity, Digest, StateRow};
use prost::Message;
use tempfile::TempDir;

pub use check::Backup;
pub use restore::{Restored, restore};
pub use seal::check_passphrase;

use crate::ClusterError;
use crate::artifacts::{Artifacts, fetch_journal_file};
use crate::node::LocalNode;
use crate::secrets::Secrets;
use crate::store::note;
use crate::wire::proto;

/// How long a backup waits for rows that are being written, and the pause between two looks.
const ROWS_WAIT: (Duration, Duration) = (Duration::from_secs(60), Duration::from_millis(5));

/// Writes a backup of what this node has applied. Blocks.
pub fn write(
    node: &LocalNode,
    secrets: &Secrets,
    store: &Arc<Artifacts>,
    passphrase: &str,
    artifacts: bool,
    out: impl Write,
) -> Result<Header, ClusterError> {
    let blobs = &store.blobs;
    check_passphrase(passphrase)?;
    let writing = || ClusterError::io("cannot write the backup");
    // The rows go on changing, so the backup is made from a copy. After a crash, the next start
    // removes the copy.
    let parent = node.memory.snapshots();
    let dir = TempDir::with_prefix_in("backup-", parent).map_err(writing())?;
    let files = dir.path().join("rows");
    wait_for_rows(node).map_err(writing())?;
    let rows = node.memory.rows();
    rows.checkpoint(&files).map_err(writing())?;
    let rows = rows.open_checkpoint(&files).map_err(writing())?;
    let (header, cluster) = header(&*rows, &node.options.version)?;
    // The key of the copy, because a rotation may be under way.
    let keyring = secrets.sealer(&cluster)?;
    let key: DataKey = rand::random();
    let keys = seal::seal(&keyring, &key, passphrase, node.cluster_id)?;

    // Also before an upgrade is finalized: a restore keeps the schema, so the older version can run what it makes.
    let encrypting = Encrypting::new(out, &header, &keys, &key).map_err(writing())?;
    let mut writer = Writer::new(encrypting);
    let mut sections = || -> io::Result<()> {
        let (mut notes, mut journal) = (Vec::new(), Vec::new());
        writer.rows(&*rows, |key, value| {
            match StateRow::decode(key, value).map_err(io::Error::other)?.1 {
                StateRow::Object(record) => {
                    if let Object::Artifact(it) = record.object {
                        notes.push(ArtifactNote {
                            path: it.path,
                            sha256: it.sha256,
                            size: it.size,
                            included: artifacts,
                            unavailable: false,
                        });
                    }
                }
                StateRow::JournalFile(file) => journal.push(file),
                _ => {}
            }
            Ok(())
        })?;
        for note in notes.iter_mut().filter(|note| note.included) {
            fetch_or_leave_out(node, store, note)?;
        }
        writer.section(backup::ARTIFACTS, &serde_json::to_vec_pretty(&notes)?)?;
        for file in &journal {
            if let Some(packed) = journal_bytes(node, blobs, file) {
                writer.section(&section(file.sha256), &packed)?;
            }
        }
        // Two paths may name the same bytes.
        notes.sort_by_key(|note| note.sha256);
        notes.dedup_by_key(|note| note.sha256);
        for note in notes.iter().filter(|note| note.included) {
            let file = File::open(blobs.path(&note.sha256))?;
            if writer.stream(&section(note.sha256), note.size, file)? != note.sha256 {
                return Err(io::Error::other(format!(
                    "artifact {} is damaged on this node",
                    note.path
                )));
            }
        }
        Ok(())
    };
    sections().map_err(writing())?;
    let mut out = writer
        .finish()
        .and_then(Encrypting::finish)
        .map_err(writing())?;
    out.flush().map_err(writing())?;
    Ok(header)
}

/// The state in memory is ahead of the rows for a moment. A backup must have each change that its caller has seen.
fn wait_for_rows(node: &LocalNode) -> io::Result<()> {
    let seen = node.memory.read(|state| state.revision());
    let (written, end) = (node.memory.progress(), Instant::now() + ROWS_WAIT.0);
    while written.borrow().revision < seen {
        if Instant::now() >= end {
            return Err(io::Error::new(
                io::ErrorKind::TimedOut,
                "the data disk has not taken the latest changes",
            ));
        }
        std::thread::sleep(ROWS_WAIT.1);
    }
    Ok(())
}

/// What a copy of rows is of, and its cluster record.
fn header(rows: &dyn Rows, version: &str) -> Result<(Header, ClusterIdentity), ClusterError> {
    let reading = || ClusterError::io("cannot read the stored state");
    let corrupt = |what: &str| ClusterError::Corrupt(format!("the stored state has no {what}"));
    let (mut meta, mut cluster) = (None, None);
    // They sort before all others.
    for (key, value) in rows.page(None, 2).map_err(reading())? {
        match StateRow::decode(&key, &value)
            .map_err(|error| ClusterError::Corrupt(error.to_string()))?
        {
            (_, StateRow::Meta(found)) => meta = Some(found),
            (_, StateRow::Cluster(found)) => cluster = Some(found),
            _ => {}
        }
    }
    let meta = meta.ok_or_else(|| corrupt("position"))?;
    let note = |name| {
        let found = rows.note(name).map_err(reading())?;
        found.ok_or_else(|| corrupt(name))
    };
    let digest = <[u8; 16]>::try_from(note(note::DIGEST)?).map_err(|_| corrupt("digest"))?;
    let cluster = cluster.ok_or_else(|| corrupt("cluster"))?;
    let header = Header {
        format: backup::FORMAT,
        version: version.to_owned(),
        cluster_id: cluster.id,
        revision: meta.revision,
        applied: proto::LogId::decode(&*note(note::APPLIED)?)
            .map_err(|error| ClusterError::Corrupt(error.to_string()))?
            .index,
        at: meta.time,
        digest: Digest(digest),
    };
    Ok((header, cluster))
}

/// The name of the section with a blob.
fn section(sha256: Sha256) -> String {
    format!("{}{sha256}", backup::BLOBS)
}

/// Fetches an artifact that this node lacks. If no live node has it, a backup without it is better than none. Blocks.
fn fetch_or_leave_out(
    node: &LocalNode,
    store: &Arc<Artifacts>,
    note: &mut ArtifactNote,
) -> io::Result<()> {
    if store.blobs.size(&note.sha256) == Some(note.size) {
        return Ok(());
    }
    let runtime = tokio::runtime::Handle::try_current().map_err(io::Error::other)?;
    let Err(error) = runtime.block_on(store.hold(note.sha256, note.size, None)) else {
        return Ok(());
    };
    if node.stop.is_cancelled() || store.is_on_live_peer(&note.sha256) {
        return Err(io::Error::other(format!(
            "cannot fetch the artifact `{}` from another node: {error}",
            note.path
        )));
    }
    tracing::warn!(
        path = note.path,
        "a backup lacks an artifact, because no live node has it"
    );
    note.included = false;
    note.unavailable = true;
    Ok(())
}

/// A file of the journal, from the disk or from a peer. A backup without it is better than none. Blocks.
fn journal_bytes(node: &LocalNode, blobs: &Blobs, file: &JournalFile) -> Option<Vec<u8>> {
    if let Ok(OnDisk::Whole(packed)) = journal_file::read(blobs, file) {
        return Some(packed);
    }
    let runtime = tokio::runtime::Handle::try_current().ok()?;
    let fetched = runtime
        .block_on(fetch_journal_file(node, file))
        .ok()
        .flatten();
    if fetched.is_none() {
        let entries = journal_file::describe(file);
        tracing::warn!(
            entries,
            "a backup lacks a file of the journal, because no live node has it"
        );
    }
    fetched
}
