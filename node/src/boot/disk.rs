//! Reads files without blocking the serving threads. Data in the page cache is read at once, the rest on a blocking
//! thread.

use std::fs::File;
use std::io::{self, IoSliceMut};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use rustix::io::{Errno, ReadWriteFlags, preadv2};
use tokio::sync::Semaphore;

/// Most threads that may wait for the disk. More would only cause more seeks.
const WAITING_MAX: usize = 16;

static WAITING: Semaphore = Semaphore::const_new(WAITING_MAX);

/// Opens a file for reading.
pub async fn open(path: PathBuf) -> io::Result<Arc<File>> {
    on_thread(move || File::open(path)).await.map(Arc::new)
}

/// Reads `length` bytes at offset `at`.
pub async fn read(file: &Arc<File>, at: u64, length: usize) -> io::Result<Bytes> {
    let mut octets = vec![0; length];
    if without_waiting(file, &mut octets, at) == Some(length) {
        return Ok(octets.into());
    }
    let file = Arc::clone(file);
    on_thread(move || file.read_exact_at(&mut octets, at).map(|()| octets.into())).await
}

/// Loads `length` bytes at offset `at` into the page cache, or fewer at the end of the file.
pub async fn warm(file: &Arc<File>, at: u64, length: usize) -> io::Result<()> {
    let last = at.saturating_add((length as u64).saturating_sub(1));
    if is_cached(file, at) && is_cached(file, last) {
        return Ok(());
    }
    let file = Arc::clone(file);
    on_thread(move || {
        let mut scratch = vec![0; SCRATCH];
        let end = at.saturating_add(length as u64);
        let mut at = at;
        while at < end {
            match file.read_at(&mut scratch, at) {
                Ok(0) => break,
                Ok(read) => at = at.saturating_add(read as u64),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    })
    .await
}

/// Size of the reads that only fill the page cache.
const SCRATCH: usize = 64 * 1024;

/// Whether a byte can be read without blocking. True if the file system, such as tmpfs, cannot tell.
fn is_cached(file: &File, at: u64) -> bool {
    let mut octet = [0];
    let read = preadv2(
        file,
        &mut [IoSliceMut::new(&mut octet)],
        at,
        ReadWriteFlags::NOWAIT,
    );
    read != Err(Errno::AGAIN)
}

/// Reads without blocking, and returns the number of bytes.
fn without_waiting(file: &File, octets: &mut [u8], at: u64) -> Option<usize> {
    preadv2(
        file,
        &mut [IoSliceMut::new(octets)],
        at,
        ReadWriteFlags::NOWAIT,
    )
    .ok()
}

/// Does work that blocks or takes long on another thread.
pub async fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let _permit = WAITING.acquire().await.map_err(io::Error::other)?;
    tokio::task::spawn_blocking(work)
        .await
        .map_err(io::Error::other)?
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[tokio::test]
    async fn what_is_read_is_what_the_file_has_or_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        std::fs::write(&path, b"0123456789").unwrap();
        let file = open(path).await.unwrap();
        assert_eq!(read(&file, 3, 4).await.unwrap(), &b"3456"[..]);
        assert_eq!(read(&file, 9, 1).await.unwrap(), &b"9"[..]);
        let cut = read(&file, 8, 4).await.unwrap_err();
        assert_eq!(cut.kind(), io::ErrorKind::UnexpectedEof);
        for (at, length) in [(0, 10), (5, 100), (100, 1), (0, 0)] {
            warm(&file, at, length).await.unwrap();
        }
    }
}
