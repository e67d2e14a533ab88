//! The log of a script in a folder of its machine: numbered parts of 1 MiB, of which the first and the last ones stay.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use muster_agent_protocol::messages::{LOG_HEAD, LOG_TAIL, PIECE_MAX};

const PART: u64 = LOG_HEAD;

/// How many parts before the open one are needed for the tail.
const PARTS_KEPT: u64 = LOG_TAIL / PART;

fn part(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("log.{number}"))
}

pub struct Writer {
    dir: PathBuf,
    length: u64,
}

impl Writer {
    pub fn new(dir: &Path) -> Self {
        Self {
            dir: dir.to_owned(),
            length: 0,
        }
    }

    pub fn add(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let (number, room) = (self.length / PART, PART - self.length % PART);
            let mut file = File::options()
                .create(true)
                .append(true)
                .open(part(&self.dir, number))?;
            let written = file.write(bytes.get(..room as usize).unwrap_or(bytes))?;
            (self.length, bytes) = (
                self.length + written as u64,
                bytes.get(written..).unwrap_or_default(),
            );
            if room == PART && number > PARTS_KEPT + 1 {
                fs::remove_file(part(&self.dir, number - PARTS_KEPT - 1))?;
            }
        }
        Ok(())
    }
}

/// How many bytes the script has printed.
fn length(dir: &Path) -> io::Result<u64> {
    let numbers = fs::read_dir(dir)?.filter_map(|it| {
        it.ok()?
            .file_name()
            .to_str()?
            .strip_prefix("log.")?
            .parse()
            .ok()
    });
    numbers.max().map_or(Ok(0), |last: u64| {
        Ok(last * PART + fs::metadata(part(dir, last))?.len())
    })
}

fn read(dir: &Path, mut from: u64, to: u64, bytes: &mut Vec<u8>) -> io::Result<()> {
    while from < to {
        let mut file = File::open(part(dir, from / PART))?;
        file.seek(SeekFrom::Start(from % PART))?;
        match file.take(to - from).read_to_end(bytes)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => from += count as u64,
        }
    }
    Ok(())
}

/// The bytes from an offset on, with their offset. A reader that is far behind gets the newest ones.
pub fn piece(dir: &Path, from: u64) -> io::Result<(u64, Vec<u8>)> {
    let (length, mut bytes) = (length(dir)?, Vec::new());
    let from = if length.saturating_sub(from) > 2 * PART {
        length - PIECE_MAX
    } else {
        from
    };
    read(
        dir,
        from,
        length.min(from.saturating_add(PIECE_MAX)),
        &mut bytes,
    )
    .map(|()| (from, bytes))
}

/// The beginning and the end, and how many bytes are missing between them.
pub fn bounded(dir: &Path) -> io::Result<(Vec<u8>, u64)> {
    let (length, mut bytes) = (length(dir)?, Vec::new());
    let (head, left_out) = (
        length.min(LOG_HEAD),
        length.saturating_sub(LOG_HEAD + LOG_TAIL),
    );
    read(dir, 0, head, &mut bytes)?;
    read(dir, head + left_out, length, &mut bytes).map(|()| (bytes, left_out))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_and_the_end_stay_and_the_folder_does_not_grow() {
        for length in [0, 5, PART, 4 * PART, 4 * PART + 1, 5 * PART, 9 * PART + 77] {
            let (dir, all) = (
                tempfile::tempdir().unwrap(),
                Vec::from_iter((0..length).map(|it| (it % 251) as u8)),
            );
            let mut writer = Writer::new(dir.path());
            all.chunks(70_001).for_each(|it| writer.add(it).unwrap());
            let (bytes, left_out) = bounded(dir.path()).unwrap();
            let head = all.len().min(PART as usize);
            assert!(
                bytes == [&all[..head], &all[head + left_out as usize..]].concat(),
                "{length}"
            );
            assert_eq!(bytes.len() as u64, length.min(4 * PART));
            assert!(fs::read_dir(dir.path()).unwrap().count() <= 5);
            let (offset, bytes) = piece(dir.path(), 0).unwrap();
            assert!(
                all[offset as usize..].starts_with(&bytes) && (length == 0 || !bytes.is_empty())
            );
        }
    }
}
