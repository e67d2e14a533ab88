//! Writes an image to a disk. The disk does not boot without its first block, so that is written last, when all else is
//! checked and on the disk. Threads take turns at unpacking, so that one unpacks while the others wait for the disk.

use std::fs::File;
use std::io::{self, Read, Seek as _, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::sync::Mutex;

use nix::fcntl::{FallocateFlags, OFlag, fallocate};

use super::{DownloadError, lock};

const BLOCK: usize = 1 << 20;

/// Writes past the page cache need a buffer, an offset and a length that are multiples of the sector size.
const SECTOR_MAX: usize = 4096;

const THREADS: usize = 4;

/// The most bytes that one thread zeroes at a time.
const ZEROS_MAX: u64 = 256 << 20;

struct Disk {
    cached: File,
    /// Dirty pages would take the memory that the image needs, and be written only later.
    direct: File,
    size: u64,
}

/// The blocks after the first.
struct Blocks<R> {
    /// None at the end, and after an error.
    image: Option<R>,
    offset: u64,
}

/// `image` must end only after all of it is checked.
pub fn write(mut image: impl Read + Send, path: &Path) -> Result<(), DownloadError> {
    let disk = Disk::open(path)?;
    let mut first = vec![0; BLOCK];
    let length = fill(&mut image, &mut first)?;
    first.truncate(length);
    disk.check_room(length as u64)?;
    if first.is_empty() {
        return Err(DownloadError::Damaged("it is empty".to_owned()));
    }
    // Partition tables and RAID keep copies at the end.
    disk.zero(0..disk.size.min(BLOCK as u64))?;
    disk.zero(disk.size.saturating_sub(BLOCK as u64)..disk.size)?;
    disk.cached.sync_all()?;

    let (image, offset) = (Some(image), length as u64);
    let blocks = Mutex::new(Blocks { image, offset });
    std::thread::scope(|scope| {
        let work = || {
            disk.write_blocks(&blocks)
                .inspect_err(|_| lock(&blocks).image = None)
        };
        let threads = [(); THREADS].map(|()| scope.spawn(work));
        let panicked = |_| Err(io::Error::other("a thread has ended").into());
        threads
            .into_iter()
            .try_for_each(|thread| thread.join().unwrap_or_else(panicked))
    })?;
    disk.cached.sync_all()?;
    disk.cached.write_all_at(&first, 0)?;
    Ok(disk.cached.sync_all()?)
}

impl Disk {
    fn open(path: &Path) -> io::Result<Self> {
        let open = |flags: OFlag| {
            File::options()
                .write(true)
                .custom_flags(flags.bits())
                .open(path)
        };
        let mut cached = open(OFlag::empty())?;
        Ok(Self {
            size: cached.seek(SeekFrom::End(0))?,
            direct: open(OFlag::O_DIRECT).or_else(|_| cached.try_clone())?,
            cached,
        })
    }

    fn check_room(&self, end: u64) -> Result<(), DownloadError> {
        match end <= self.size {
            true => Ok(()),
            false => Err(DownloadError::TooLarge),
        }
    }

    fn write_blocks(&self, blocks: &Mutex<Blocks<impl Read>>) -> Result<(), DownloadError> {
        let mut memory = vec![0; BLOCK + SECTOR_MAX];
        let start = memory.as_ptr().align_offset(SECTOR_MAX);
        let buffer = &mut memory[start..start + BLOCK];
        loop {
            let (zeros, length) = lock(blocks).next(buffer)?;
            if zeros.is_empty() && length == 0 {
                return Ok(());
            }
            self.check_room(zeros.end + length as u64)?;
            let file = if length == BLOCK {
                &self.direct
            } else {
                &self.cached
            };
            file.write_all_at(&buffer[..length], zeros.end)?;
            self.zero(zeros)?;
        }
    }

    /// Skipping zeros would leave old data. On a disk this call is BLKZEROOUT: the disk writes the zeros if it can, and
    /// else the kernel does. Only some file systems lack it.
    fn zero(&self, range: Range<u64>) -> io::Result<()> {
        let (start, length) = (range.start as i64, (range.end - range.start) as i64);
        if length == 0
            || fallocate(
                &self.cached,
                FallocateFlags::FALLOC_FL_ZERO_RANGE,
                start,
                length,
            )
            .is_ok()
        {
            return Ok(());
        }
        let (zeros, end) = (vec![0; BLOCK], range.end);
        let write = |at: u64| {
            self.cached
                .write_all_at(&zeros[..BLOCK.min((end - at) as usize)], at)
        };
        range.step_by(BLOCK).try_for_each(write)
    }
}

impl<R: Read> Blocks<R> {
    /// Reads up to the next block with data. Returns the zeros before it, and its length. Both are empty at the end.
    fn next(&mut self, buffer: &mut [u8]) -> Result<(Range<u64>, usize), DownloadError> {
        let mut zeros = self.offset..self.offset;
        while let Some(mut image) = self.image.take() {
            let length = fill(&mut image, buffer)?;
            self.offset += length as u64;
            self.image = (length == BLOCK).then_some(image);
            if length < BLOCK || !is_zero(buffer) || zeros.end - zeros.start >= ZEROS_MAX {
                return Ok((zeros, length));
            }
            zeros.end = self.offset;
        }
        Ok((zeros, 0))
    }
}

fn is_zero(block: &[u8]) -> bool {
    block
        .chunks(SECTOR_MAX)
        .all(|sector| sector == [0; SECTOR_MAX])
}

/// Fills the buffer, unless the image ends. Returns how many bytes it has read.
pub fn fill(image: &mut impl Read, buffer: &mut [u8]) -> Result<usize, DownloadError> {
    let mut filled = 0;
    while filled < buffer.len() {
        match image.read(&mut buffer[filled..]) {
            Ok(0) => break,
            Ok(length) => filled += length,
            Err(error) => {
                return Err(DownloadError::Damaged(format!(
                    "it cannot be unpacked: {error}"
                )));
            }
        }
    }
    Ok(filled)
}
