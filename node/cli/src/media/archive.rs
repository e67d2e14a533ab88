//! Unpacks a medium that comes as a tar archive, as those of a release do.

use std::cell::Cell;
use std::error::Error;
use std::fs::{self, File};
use std::io::{self, BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};

use flate2::bufread::MultiGzDecoder;
use tempfile::TempDir;

use super::cache::Cache;
use super::{FILES_MAX, unreadable, unwritable};
use crate::CliError;
use crate::terminal::one_line;

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];
const TAR_MAGIC: &[u8] = b"ustar";
const TAR_MAGIC_OFFSET: usize = 257;
const TAR_BLOCK: usize = 512;

/// The most that an archive may unpack to. A small file could otherwise fill the disk.
const UNPACKED_GIB_MAX: u64 = 64;

/// The most bytes that describe one entry. The library keeps them in memory.
const HEADERS_MAX: u64 = 1 << 20;

/// Reads no more than the cell allows.
struct Limited<'a, R>(R, &'a Cell<u64>);

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(buffer)?;
        let too_long = || {
            io::Error::other("the name or the attributes of one of its files have more than 1 MiB")
        };
        self.1.set(
            self.1
                .get()
                .checked_sub(length as u64)
                .ok_or_else(too_long)?,
        );
        Ok(length)
    }
}

/// The contents of a file, without gzip if it has that.
fn contents(file: &Path) -> io::Result<Box<dyn Read>> {
    let mut magic = Vec::new();
    File::open(file)?.take(2).read_to_end(&mut magic)?;
    let reader = BufReader::new(File::open(file)?);
    Ok(match magic == GZIP_MAGIC {
        true => Box::new(MultiGzDecoder::new(reader)),
        false => Box::new(reader),
    })
}

/// Whether a file is a tar archive, with or without gzip. Its name does not count, because browsers change it.
pub fn is_archive(file: &Path) -> bool {
    let mut header = [0; TAR_BLOCK];
    let read = contents(file).and_then(|mut contents| contents.read_exact(&mut header));
    read.is_ok()
        && header
            .get(TAR_MAGIC_OFFSET..)
            .is_some_and(|rest| rest.starts_with(TAR_MAGIC))
}

/// The files of an archive. They are deleted when this is dropped.
pub struct Unpacked(TempDir);

impl Unpacked {
    /// Unpacks an archive into the cache, where there is more room than in /tmp.
    pub fn new(file: &Path) -> Result<Self, CliError> {
        let cache = Cache::open()?;
        let folder = tempfile::tempdir_in(cache.dir()).map_err(unwritable(cache.dir()))?;
        let contents = contents(file).map_err(unreadable(file))?;
        unpack_files(
            crate::reserve::guard(cache.dir()).around(contents),
            folder.path(),
        )
        .map_err(|error| CliError::Failed(format!("cannot unpack {}: {error}", file.display())))?;
        Ok(Self(folder))
    }

    /// The top of the medium. Many archives have all their files in one folder, whose name does not matter.
    pub fn top(&self) -> PathBuf {
        let entries = fs::read_dir(self.0.path()).into_iter().flatten().flatten();
        match Vec::from_iter(entries.map(|entry| entry.path())).as_slice() {
            [only] if only.is_dir() => only.clone(),
            _ => self.0.path().to_owned(),
        }
    }
}

/// Whether macOS has added this file beside the real ones.
fn is_mac_metadata(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("._") || name == ".DS_Store"
}

/// Leaves out symbolic links, so that none brings other files of this host into the medium.
fn unpack_files(contents: impl Read, folder: &Path) -> io::Result<()> {
    let allowed = Cell::new(HEADERS_MAX);
    let mut archive = tar::Archive::new(Limited(contents, &allowed));
    let (mut files, mut bytes) = (0, 0_u64);
    for entry in archive.entries()? {
        let mut entry = entry?;
        let (kind, path) = (entry.header().entry_type(), entry.path()?.into_owned());
        let is_skipped = kind.is_dir() || kind.is_pax_global_extensions() || is_mac_metadata(&path);
        files += usize::from(!is_skipped);
        bytes = bytes.saturating_add(entry.size());
        if files > FILES_MAX || bytes > UNPACKED_GIB_MAX << 30 {
            return Err(io::Error::other(format!(
                "it has more than {FILES_MAX} files or {UNPACKED_GIB_MAX} GiB; import an ISO instead"
            )));
        }
        allowed.set(u64::MAX);
        if !is_skipped {
            unpack_file(&mut entry, &path, folder)?;
        }
        io::copy(&mut entry, &mut io::sink())?;
        allowed.set(HEADERS_MAX);
    }
    // A whole archive ends with two empty blocks, of which one is read by now. gzip compares its checksum at the end.
    let rest = io::copy(&mut archive.into_inner().0, &mut io::sink())?;
    if rest < TAR_BLOCK as u64 {
        return Err(io::Error::other("its end is missing; download it again"));
    }
    Ok(())
}

fn unpack_file(
    entry: &mut tar::Entry<'_, impl Read>,
    path: &Path,
    folder: &Path,
) -> io::Result<()> {
    let (kind, name) = (
        entry.header().entry_type(),
        one_line(&path.to_string_lossy()),
    );
    let explained = |error: io::Error| {
        let causes = std::iter::successors(Some(&error as &dyn Error), |outer| (*outer).source());
        let cause = causes.last().map(ToString::to_string).unwrap_or_default();
        io::Error::other(match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => format!("`{name}`: {cause}"),
            _ => format!("`{name}`: {cause}; if the download was cut off, download it again"),
        })
    };
    let is_file = kind.is_file() || kind.is_gnu_sparse() || kind.is_hard_link();
    if !is_file || !entry.unpack_in(folder).map_err(explained)? {
        super::warn(format!(
            "left out `{name}`, which is not a regular file inside the archive"
        ));
    }
    Ok(())
}
