//! Unpacks a medium that comes as a tar archive, as those of a release do.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use flate2::bufread::MultiGzDecoder;
use tempfile::TempDir;

use super::cache::Cache;
use super::{FILES_MAX, unreadable, unwritable};
use crate::Error;

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];
const TAR_MAGIC: &[u8] = b"ustar";
const TAR_MAGIC_OFFSET: usize = 257;
const TAR_BLOCK: usize = 512;

/// The most that an archive may unpack to. A small file could otherwise fill the disk.
const UNPACKED_GIB_MAX: u64 = 64;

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

/// Unpacks an archive into a temporary folder in the cache, where there is more room than in /tmp.
pub fn unpack(file: &Path) -> Result<TempDir, Error> {
    let cache = Cache::open()?;
    let folder = tempfile::tempdir_in(cache.dir()).map_err(unwritable(cache.dir()))?;
    let contents = contents(file).map_err(unreadable(file))?;
    unpack_files(contents, folder.path())
        .map_err(|error| Error::Failed(format!("cannot unpack {}: {error}", file.display())))?;
    Ok(folder)
}

/// Takes only regular files, so that no link brings other files of this host into the medium.
fn unpack_files(contents: impl Read, folder: &Path) -> io::Result<()> {
    let mut archive = tar::Archive::new(contents);
    let (mut files, mut bytes) = (0, 0_u64);
    for entry in archive.entries()? {
        let mut entry = entry?;
        let kind = entry.header().entry_type();
        if kind.is_dir() || kind.is_pax_global_extensions() {
            continue;
        }
        files += 1;
        bytes = bytes.saturating_add(entry.size());
        if files > FILES_MAX || bytes > UNPACKED_GIB_MAX << 30 {
            return Err(io::Error::other(format!(
                "it has more than {FILES_MAX} files or {UNPACKED_GIB_MAX} GiB; import an ISO instead"
            )));
        }
        if !kind.is_file() || !entry.unpack_in(folder)? {
            return Err(io::Error::other(format!(
                "`{}` is not a regular file inside the archive; unpack the archive yourself, and import the folder",
                entry.path()?.display()
            )));
        }
    }
    // A whole archive ends with two empty blocks, of which one is read by now. gzip compares its checksum at the end.
    let rest = io::copy(&mut archive.into_inner(), &mut io::sink())?;
    if rest < TAR_BLOCK as u64 {
        return Err(io::Error::other("its end is missing; download it again"));
    }
    Ok(())
}
