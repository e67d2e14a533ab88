//! Partial files: uploads that can continue after an interruption, even after a restart of the
//! node. Each has a note that says what it is for.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use sha2::Digest as _;
use uuid::Uuid;

use super::{Blobs, seconds, sync_dir};
use muster_model::{Sha256, Timestamp};

const PARTIAL: &str = "partial";
/// The file extension of a note.
const NOTE: &str = "note";
/// The file extension of a note that is still being written.
const NEW_NOTE: &str = "new";
/// The number of bytes to read at a time.
const CHUNK: usize = 256 * 1024;

/// A file that is not complete yet.
#[derive(Debug)]
pub struct Partial {
    blobs: Blobs,
    id: Uuid,
    file: File,
    length: u64,
    /// The hash of the bytes so far. None after a restart; then all bytes have to be read again at the end.
    hash: Option<sha2::Sha256>,
}

impl Blobs {
    fn partial_dir(&self) -> PathBuf {
        self.shared.root.join(PARTIAL)
    }

    fn partial_path(&self, id: Uuid) -> PathBuf {
        self.partial_dir().join(id.to_string())
    }

    /// Begins a partial file with a note. The note is durable when this returns.
    pub fn begin_partial(&self, id: Uuid, note: &[u8]) -> io::Result<Partial> {
        let dir = self.partial_dir();
        fs::create_dir_all(&dir)?;
        let path = self.partial_path(id);
        let file = File::options()
            .read(true)
            .append(true)
            .create_new(true)
            .open(&path)?;
        let new = path.with_extension(NEW_NOTE);
        let mut written = File::create(&new)?;
        written.write_all(note)?;
        written.sync_all()?;
        fs::rename(new, path.with_extension(NOTE))?;
        sync_dir(&dir)?;
        Ok(Partial {
            blobs: self.clone(),
            id,
            file,
            length: 0,
            hash: Some(sha2::Sha256::new()),
        })
    }

    /// Opens a partial file to continue it.
    ///
    /// # Errors
    /// `NotFound` when there is no such file. Other errors when the disk fails.
    pub fn resume_partial(&self, id: Uuid) -> io::Result<Partial> {
        let path = self.partial_path(id);
        let file = File::options().read(true).append(true).open(path)?;
        let length = file.metadata()?.len();
        Ok(Partial {
            blobs: self.clone(),
            id,
            file,
            length,
            hash: None,
        })
    }

    /// All partial files, with their notes. Deletes files without a note: a crash interrupted their creation.
    pub fn partials(&self) -> io::Result<Vec<(Uuid, Vec<u8>)>> {
        let dir = match fs::read_dir(self.partial_dir()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            dir => dir?,
        };
        let mut found = Vec::new();
        for file in dir {
            let path = file?.path();
            let is_note = path.extension().is_some_and(|ending| ending == NOTE);
            let id = path
                .file_stem()
                .and_then(|name| name.to_str()?.parse().ok());
            match id {
                Some(id) if is_note => found.push((id, fs::read(&path)?)),
                Some(_) if !has_note(&path) => fs::remove_file(&path)?,
                _ => {}
            }
        }
        found.sort_unstable_by_key(|(id, _)| *id);
        Ok(found)
    }

    /// When a partial file was last written. If only its note is left, when the note was written.
    pub fn partial_written(&self, id: Uuid) -> Option<Timestamp> {
        let path = self.partial_path(id);
        let found = fs::metadata(&path).or_else(|_| fs::metadata(path.with_extension(NOTE)));
        Some(seconds(found.ok()?.mtime()))
    }

    /// Deletes a partial file and its note. It is no error if they do not exist.
    pub fn remove_partial(&self, id: Uuid) -> io::Result<()> {
        let path = self.partial_path(id);
        // The note is deleted last, because it says what the file is for.
        for path in [path.clone(), path.with_extension(NOTE)] {
            match fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }
}

fn has_note(path: &Path) -> bool {
    path.extension().is_none() && path.with_extension(NOTE).exists()
}

impl Partial {
    /// Its id.
    pub fn id(&self) -> Uuid {
        self.id
    }

    /// The number of bytes written so far.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// Adds bytes.
    ///
    /// # Errors
    /// When the disk fails or is full. The file then has the same length as before.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        if let Err(error) = self.file.write_all(bytes) {
            self.file.set_len(self.length)?;
            return Err(error);
        }
        if let Some(hash) = &mut self.hash {
            hash.update(bytes);
        }
        self.length = self.length.saturating_add(bytes.len() as u64);
        Ok(())
    }

    /// Syncs the file and moves it to the complete ones. Its note stays.
    ///
    /// # Errors
    /// `InvalidData` when the file does not have the expected digest. Other errors when the disk fails.
    pub fn finish(mut self, expected: Sha256) -> io::Result<()> {
        let hash = match self.hash.take() {
            Some(hash) => hash,
            None => self.read_all()?,
        };
        let sha256 = Sha256(hash.finalize().into());
        let path = self.blobs.partial_path(self.id);
        self.blobs.place(&self.file, &path, sha256, Some(expected))
    }

    fn read_all(&self) -> io::Result<sha2::Sha256> {
        let mut hash = sha2::Sha256::new();
        let mut chunk = vec![0; CHUNK];
        let mut at = 0;
        loop {
            let read = match self.file.read_at(&mut chunk, at) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read?,
            };
            if read == 0 {
                return Ok(hash);
            }
            hash.update(chunk.get(..read).unwrap_or_default());
            at = at.saturating_add(read as u64);
        }
    }
}
