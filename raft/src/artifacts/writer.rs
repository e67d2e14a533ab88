//! Writing the bytes of an artifact, as long as the disk has room for them.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use muster_storage::blobs::{BlobWriter, Blobs};
use muster_storage::model::Sha256;

use crate::disk;

/// An artifact that is being written. Writing stops before it takes room that the log may need, even if
/// the artifact is longer than announced. Dropped before [`ArtifactWriter::finish`], it leaves nothing
/// behind.
#[derive(Debug)]
pub struct ArtifactWriter {
    writer: BlobWriter,
    data_dir: PathBuf,
}

impl ArtifactWriter {
    /// Begins an artifact of at least `size` bytes.
    ///
    /// # Errors
    /// Returns `StorageFull` if the disk has no room for `size` bytes, or the I/O error if the disk fails.
    pub(super) fn begin(blobs: &Blobs, data_dir: &Path, size: u64) -> io::Result<Self> {
        check_room(data_dir, size)?;
        Ok(Self {
            writer: blobs.writer()?,
            data_dir: data_dir.to_owned(),
        })
    }

    /// Adds bytes. Blocks.
    ///
    /// # Errors
    /// Returns `StorageFull` if the disk has no room for the bytes, or the I/O error if the disk fails.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        check_room(&self.data_dir, bytes.len() as u64)?;
        self.writer.write(bytes)
    }

    /// The file, for reading what has been written so far by offset.
    pub(super) fn file(&self) -> io::Result<File> {
        self.writer.file()
    }

    /// Syncs the file and puts it in its place; returns its digest and length. Blocks.
    ///
    /// # Errors
    /// Returns `InvalidData` if the digest differs from `expected`, or the I/O error if the disk fails.
    pub fn finish(self, expected: Option<Sha256>) -> io::Result<(Sha256, u64)> {
        self.writer.finish(expected)
    }
}

pub(super) fn check_room(data_dir: &Path, more: u64) -> io::Result<()> {
    disk::check_for_artifact(data_dir, more).inspect_err(|error| {
        if error.kind() == ErrorKind::StorageFull {
            metrics::counter!("muster_raft_artifacts_without_room_total").increment(1);
        }
    })
}
