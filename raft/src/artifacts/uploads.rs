//! Uploads that can be continued after an interruption, even after a restart of the node. Their number,
//! size and age are limited, and each has one writer at a time.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use muster_storage::blobs::{Blobs, Partial};
use muster_storage::model::{Sha256, Timestamp};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use tokio::sync::OwnedMutexGuard;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::writer::check_room;

/// Unfinished uploads at a time.
pub const UPLOADS_MAX: usize = 64;
/// An upload that nobody has continued for as long as this is removed.
pub const UPLOAD_KEPT: Duration = Duration::from_secs(24 * 3600);

/// What is being uploaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UploadNote {
    /// The path that it will have.
    pub path: String,
    /// The digest that it must have.
    pub sha256: Sha256,
    /// Its size in octets.
    pub size: u64,
    /// Who began it.
    pub actor: String,
}

/// The unfinished uploads.
pub struct Uploads {
    blobs: Blobs,
    data_dir: PathBuf,
    open: Mutex<BTreeMap<Uuid, Arc<UploadSession>>>,
}

struct UploadSession {
    note: UploadNote,
    /// Octets so far.
    length: AtomicU64,
    /// Held by the writer. After a restart it is empty until somebody writes.
    writing: Arc<tokio::sync::Mutex<Option<Partial>>>,
    /// Cancelled when another writer takes over.
    writer: Mutex<CancellationToken>,
}

impl UploadSession {
    fn new(note: UploadNote, length: u64, partial: Option<Partial>) -> Arc<Self> {
        Arc::new(Self {
            note,
            length: AtomicU64::new(length),
            writing: Arc::new(tokio::sync::Mutex::new(partial)),
            writer: Mutex::default(),
        })
    }

    fn left(&self) -> u64 {
        let length = self.length.load(Ordering::Relaxed);
        self.note.size.saturating_sub(length)
    }
}

impl Uploads {
    /// The uploads that an earlier process has left unfinished.
    pub fn open(blobs: Blobs, data_dir: PathBuf) -> io::Result<Self> {
        let mut open = BTreeMap::new();
        for (id, note) in blobs.partials()? {
            let Ok(note) = serde_json::from_slice::<UploadNote>(&note) else {
                tracing::warn!(upload = %id, "removing an unfinished upload, because its note cannot be read");
                blobs.remove_partial(id)?;
                continue;
            };
            // If its file is gone, the upload was complete, and its bytes are among the artifacts.
            let length = match blobs.resume_partial(id) {
                Ok(partial) => partial.length(),
                Err(error) if error.kind() == ErrorKind::NotFound => note.size,
                Err(error) => return Err(error),
            };
            open.insert(id, UploadSession::new(note, length, None));
        }
        Ok(Self {
            blobs,
            data_dir,
            open: Mutex::new(open),
        })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Uuid, Arc<UploadSession>>> {
        self.open.lock()
    }

    /// The path that an upload will have.
    pub fn path(&self, id: Uuid) -> Option<String> {
        let open = self.lock();
        open.get(&id).map(|session| session.note.path.clone())
    }

    /// The longest upload of this kind that nobody is writing, and how many bytes it has.
    pub fn interrupted(&self, fits: impl Fn(&UploadNote) -> bool) -> Option<(Uuid, u64)> {
        let open = self.lock();
        open.iter()
            .filter(|(_, session)| fits(&session.note) && session.writing.try_lock().is_ok())
            .map(|(id, session)| (*id, session.length.load(Ordering::Relaxed)))
            .max_by_key(|(_, length)| *length)
    }

    fn session(&self, id: Uuid, actor: &str) -> Option<Arc<UploadSession>> {
        let session = self.lock().get(&id).cloned();
        session.filter(|session| session.note.actor == actor)
    }

    /// Begins an upload. Blocks.
    ///
    /// # Errors
    /// Returns `ResourceBusy` if too many uploads are unfinished, `StorageFull` if the disk has no room for this upload
    /// and the rest of the unfinished ones, or the I/O error if the disk fails.
    pub fn begin(&self, note: UploadNote, now: Timestamp) -> io::Result<Uuid> {
        self.clear(now);
        let mut open = self.lock();
        if open.len() >= UPLOADS_MAX {
            return Err(io::Error::new(
                ErrorKind::ResourceBusy,
                format!(
                    "{UPLOADS_MAX} uploads are unfinished already; finish some, or remove them with DELETE"
                ),
            ));
        }
        let promised: u64 = open.values().map(|session| session.left()).sum();
        check_room(&self.data_dir, promised.saturating_add(note.size))?;
        let id = Uuid::new_v4();
        let told = serde_json::to_vec(&note).map_err(io::Error::other)?;
        let partial = self.blobs.begin_partial(id, &told)?;
        open.insert(id, UploadSession::new(note, 0, Some(partial)));
        Ok(id)
    }

    /// Takes an upload over from its present writer; absent when this actor has no such upload.
    pub async fn take(&self, id: Uuid, actor: &str) -> Option<Upload> {
        let session = self.session(id, actor)?;
        let own = CancellationToken::new();
        let before = {
            let mut writer = session.writer.lock();
            std::mem::replace(&mut *writer, own.clone())
        };
        before.cancel();
        let partial = Arc::clone(&session.writing).lock_owned().await;
        // It may have been finished or removed meanwhile.
        self.session(id, actor)?;
        Some(Upload {
            id,
            blobs: self.blobs.clone(),
            data_dir: self.data_dir.clone(),
            session,
            partial,
            taken_over: own,
        })
    }

    /// Removes an upload that is finished or given up.
    pub fn remove(&self, id: Uuid) -> io::Result<()> {
        self.lock().remove(&id);
        self.blobs.remove_partial(id)
    }

    /// Removes uploads that nobody has continued for a long time.
    pub fn clear(&self, now: Timestamp) {
        let old = |id: &Uuid, session: &UploadSession| {
            let written = self.blobs.partial_written(*id).unwrap_or(now);
            let idle = session.writing.try_lock().is_ok();
            idle && now.secs_since(written) > UPLOAD_KEPT.as_secs()
        };
        let old: Vec<Uuid> = {
            let open = self.lock();
            let old = open.iter().filter(|(id, session)| old(id, session));
            old.map(|(id, _)| *id).collect()
        };
        for id in old {
            tracing::info!(upload = %id, "removing an unfinished upload that nobody has continued");
            if let Err(error) = self.remove(id) {
                tracing::warn!(upload = %id, %error, "cannot remove an unfinished upload");
            }
        }
    }
}

/// An upload that its one writer holds.
pub struct Upload {
    id: Uuid,
    blobs: Blobs,
    data_dir: PathBuf,
    session: Arc<UploadSession>,
    partial: OwnedMutexGuard<Option<Partial>>,
    taken_over: CancellationToken,
}

impl Upload {
    /// Its id.
    pub fn id(&self) -> Uuid {
        self.id
    }

    /// What is being uploaded.
    pub fn note(&self) -> &UploadNote {
        &self.session.note
    }

    /// Octets that this node has.
    pub fn length(&self) -> u64 {
        self.session.length.load(Ordering::Relaxed)
    }

    /// Octets that are still to come.
    pub fn left(&self) -> u64 {
        self.session.left()
    }

    /// Cancelled when another writer wants it.
    pub fn taken_over(&self) -> CancellationToken {
        self.taken_over.clone()
    }

    /// Adds bytes. Blocks.
    ///
    /// # Errors
    /// Returns `InvalidInput` if the upload would exceed its announced size, `StorageFull` if the disk has no room for
    /// the bytes, or the I/O error if the disk fails.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        if bytes.len() as u64 > self.left() {
            return Err(io::Error::new(
                ErrorKind::InvalidInput,
                "the upload has more bytes than were announced",
            ));
        }
        check_room(&self.data_dir, bytes.len() as u64)?;
        let partial = match &mut *self.partial {
            Some(partial) => partial,
            empty => empty.insert(self.blobs.resume_partial(self.id)?),
        };
        let written = partial.write(bytes);
        let length = partial.length();
        self.session.length.store(length, Ordering::Relaxed);
        written
    }

    /// Puts the complete upload among the artifacts. Blocks.
    ///
    /// # Errors
    /// Returns `InvalidData` if the digest differs from the announced one, or the I/O error if the disk fails.
    pub fn finish(&mut self) -> io::Result<()> {
        let UploadNote { sha256, size, .. } = self.session.note;
        let partial = match self.partial.take() {
            Some(partial) => partial,
            None => match self.blobs.resume_partial(self.id) {
                // It is among the artifacts already.
                Err(error)
                    if error.kind() == ErrorKind::NotFound
                        && self.blobs.size(&sha256) == Some(size) =>
                {
                    return Ok(());
                }
                partial => partial?,
            },
        };
        partial.finish(sha256)
    }
}
