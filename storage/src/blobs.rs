//! Blobs: the bytes of artifacts. They are stored as files named by their SHA-256, and are never in the log.
//!
//! New bytes are written to a temporary file, which is checked, synced and then renamed. So a file
//! with a SHA-256 as its name is always complete.

mod partial;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use sha2::Digest as _;

use muster_model::{Sha256, Timestamp};

pub use partial::Partial;

/// A directory of files named by their digests. Clones share it.
#[derive(Clone, Debug)]
pub struct Blobs {
    shared: Arc<SharedBlobs>,
}

#[derive(Debug)]
struct SharedBlobs {
    root: PathBuf,
    /// The number for the next temporary file. Only one process at a time uses a data directory.
    next_temporary: AtomicU64,
    /// Locked while files are added, removed or listed. This can take as long as the disk needs.
    changing: Mutex<()>,
    /// The digests of all files here, as far as this process knows. Never locked while the disk works.
    held: Mutex<Arc<BTreeSet<Sha256>>>,
    /// The files that are kept open. Never locked while the disk works.
    open: Mutex<BTreeMap<Sha256, Arc<File>>>,
}

impl SharedBlobs {
    fn changing(&self) -> MutexGuard<'_, ()> {
        self.changing.lock()
    }

    fn held(&self) -> MutexGuard<'_, Arc<BTreeSet<Sha256>>> {
        self.held.lock()
    }

    /// Stops keeping a file open, because it is about to be removed or replaced.
    fn close(&self, sha256: &Sha256) {
        let file = self.open.lock().remove(sha256);
        // Closing can take long, so the lock is released first.
        drop(file);
    }
}

/// The folder of the files in a data directory.
const ROOT: &str = "artifacts";

fn path_below(root: &Path, sha256: &Sha256) -> PathBuf {
    root.join(hex::encode([sha256.0[0]]))
        .join(sha256.to_string())
}

impl Blobs {
    /// Opens or creates `dir/artifacts`, and deletes the unfinished files of the last process.
    pub fn open(dir: &Path) -> io::Result<Self> {
        let root = dir.join(ROOT);
        let temporary = root.join(TEMPORARY);
        match fs::remove_dir_all(&temporary) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => fs::create_dir_all(&temporary)?,
        }
        sync_dir(&root)?;
        sync_dir(dir)?;
        let blobs = Self {
            shared: Arc::new(SharedBlobs {
                root,
                next_temporary: AtomicU64::new(0),
                changing: Mutex::default(),
                held: Mutex::default(),
                open: Mutex::default(),
            }),
        };
        blobs.list()?;
        Ok(blobs)
    }

    /// The digests of all files here. This does not read the disk: it returns
    /// the last list, with all changes since then.
    pub fn held(&self) -> Arc<BTreeSet<Sha256>> {
        Arc::clone(&self.shared.held())
    }

    /// The length of a file, or none if it does not exist.
    pub fn size(&self, sha256: &Sha256) -> Option<u64> {
        let metadata = fs::metadata(self.path(sha256)).ok()?;
        metadata.is_file().then_some(metadata.len())
    }

    /// The path of a file, whether or not it exists.
    pub fn path(&self, sha256: &Sha256) -> PathBuf {
        path_below(&self.shared.root, sha256)
    }

    /// Whether the data directory `dir` has a file. Unlike [`Blobs::open`], this changes nothing there.
    pub fn exists_in(dir: &Path, sha256: &Sha256) -> bool {
        path_below(&dir.join(ROOT), sha256).is_file()
    }

    /// Opens a file of `size` bytes, and keeps it open until it is removed, set aside or replaced.
    pub fn keep_open(&self, sha256: &Sha256, size: u64) -> io::Result<Arc<File>> {
        let _changing = self.shared.changing();
        let file = Arc::new(File::open(self.path(sha256))?);
        if file.metadata()?.len() != size {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let mut open = self.shared.open.lock();
        Ok(Arc::clone(open.entry(*sha256).or_insert(file)))
    }

    /// A file that is kept open. This does not read the disk.
    pub fn kept_open(&self, sha256: &Sha256) -> Option<Arc<File>> {
        self.shared.open.lock().get(sha256).cloned()
    }

    /// Begins a new file. Its digest is computed while its bytes are written.
    pub fn writer(&self) -> io::Result<BlobWriter> {
        let number = self.shared.next_temporary.fetch_add(1, Ordering::Relaxed);
        let path = self.shared.root.join(TEMPORARY).join(number.to_string());
        let file = File::options()
            .read(true)
            .write(true)
            .create_new(true)
            .open(&path)?;
        Ok(BlobWriter {
            blobs: self.clone(),
            temporary: Temporary(path),
            file,
            hash: sha2::Sha256::new(),
            length: 0,
        })
    }

    /// Syncs a file and moves it to its final path, if it has the expected digest.
    fn place(
        &self,
        file: &File,
        from: &Path,
        sha256: Sha256,
        expected: Option<Sha256>,
    ) -> io::Result<()> {
        if let Some(expected) = expected.filter(|expected| *expected != sha256) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!("the bytes have the SHA-256 {sha256}, but {expected} was expected"),
            ));
        }
        file.sync_all()?;
        let path = self.path(&sha256);
        let root = &self.shared.root;
        let fan = path.parent().unwrap_or(root);
        if !fan.is_dir() {
            fs::create_dir_all(fan)?;
            sync_dir(root)?;
        }
        // If another writer has stored the same bytes already, the rename replaces them with equal ones.
        let changing = self.shared.changing();
        self.shared.close(&sha256);
        fs::rename(from, &path)?;
        Arc::make_mut(&mut self.shared.held()).insert(sha256);
        drop(changing);
        sync_dir(fan)
    }

    /// Reads the digests of all files from the disk, in order.
    pub fn list(&self) -> io::Result<Vec<Sha256>> {
        // Files cannot be added or removed during this, because the new list would miss that.
        let _changing = self.shared.changing();
        let mut found = Vec::new();
        for fan in fs::read_dir(&self.shared.root)? {
            let fan = fan?;
            if !fan.file_type()?.is_dir() {
                continue;
            }
            for file in fs::read_dir(fan.path())? {
                // Other names belong to temporary files, or to files that people put here.
                let name = file?.file_name();
                let digest = name.to_str().map(str::parse::<Sha256>);
                found.extend(digest.into_iter().flatten());
            }
        }
        found.sort_unstable();
        *self.shared.held() = Arc::new(found.iter().copied().collect());
        Ok(found)
    }

    /// Deletes a file. It is no error if it does not exist. Readers that have opened it can continue to read it.
    pub fn remove(&self, sha256: &Sha256) -> io::Result<()> {
        let path = self.path(sha256);
        let changing = self.shared.changing();
        self.shared.close(sha256);
        let removed = fs::remove_file(&path);
        match &removed {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {}
            _ => {
                Arc::make_mut(&mut self.shared.held()).remove(sha256);
            }
        }
        drop(changing);
        match removed {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
            Ok(()) => path.parent().map_or(Ok(()), sync_dir),
        }
    }

    /// Moves a damaged file to another directory, where nobody reads it, and returns its new path. Replaces an older
    /// damaged file with the same name. It is no error if the file does not exist.
    pub fn set_aside(&self, sha256: &Sha256) -> io::Result<PathBuf> {
        let dir = self.shared.root.join(DAMAGED);
        fs::create_dir_all(&dir)?;
        let (from, to) = (self.path(sha256), dir.join(format!("{sha256}.damaged")));
        let changing = self.shared.changing();
        self.shared.close(sha256);
        match fs::rename(&from, &to) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => Arc::make_mut(&mut self.shared.held()).remove(sha256),
        };
        drop(changing);
        sync_dir(&dir)?;
        from.parent().map_or(Ok(()), sync_dir)?;
        Ok(to)
    }

    /// Deletes the damaged files that were set aside before this time.
    pub fn clear_aside(&self, before: Timestamp) -> io::Result<()> {
        let dir = match fs::read_dir(self.shared.root.join(DAMAGED)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            dir => dir?,
        };
        for file in dir {
            let file = file?;
            // The last change of the file was its rename, so this is when it was set aside.
            if seconds(file.metadata()?.ctime()) < before {
                fs::remove_file(file.path())?;
            }
        }
        Ok(())
    }
}

/// A file that is being written. If it is dropped before [`BlobWriter::finish`], the file is deleted.
#[derive(Debug)]
pub struct BlobWriter {
    blobs: Blobs,
    temporary: Temporary,
    file: File,
    hash: sha2::Sha256,
    length: u64,
}

impl BlobWriter {
    /// Adds bytes.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes)?;
        self.hash.update(bytes);
        self.length = self.length.saturating_add(bytes.len() as u64);
        Ok(())
    }

    /// The number of bytes written so far.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// A handle to read the bytes written so far. It stays valid when the file is renamed or deleted.
    pub fn file(&self) -> io::Result<File> {
        self.file.try_clone()
    }

    /// Syncs the file and moves it to its final path. Returns its digest and its length.
    ///
    /// # Errors
    /// `InvalidData` when the digest is not the expected one. Other errors when the disk fails.
    pub fn finish(self, expected: Option<Sha256>) -> io::Result<(Sha256, u64)> {
        let sha256 = Sha256(self.hash.finalize().into());
        self.blobs
            .place(&self.file, &self.temporary.0, sha256, expected)?;
        Ok((sha256, self.length))
    }
}

/// The path of a temporary file. The file is deleted when this is dropped, unless it was renamed before.
#[derive(Debug)]
struct Temporary(PathBuf);

impl Drop for Temporary {
    fn drop(&mut self) {
        // If this fails, the next `open` deletes the file.
        let _ = fs::remove_file(&self.0);
    }
}

const TEMPORARY: &str = "tmp";

/// The directory for damaged files.
const DAMAGED: &str = "damaged";

/// Converts a time of the file system, in seconds since 1970.
fn seconds(time: i64) -> Timestamp {
    Timestamp(0).plus_secs(u64::try_from(time).unwrap_or_default())
}

/// Makes new and renamed files in a directory durable.
pub(crate) fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}
