//! Replaces parts of a data directory by prepared ones, and keeps the old ones. After a crash it goes on where it was.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use crate::ClusterError;
use crate::identity::{Files, RECOVERED};

/// The files and directories of a node, in the order in which they are moved aside. Without the
/// first one, the directory does not belong to a node any more.
pub const PARTS: [&str; 8] = [
    "node.json",
    "log",
    "state",
    "snapshots",
    "keyring",
    "node.key",
    "node.crt",
    "succession",
];

/// What is about the old stores, and would be taken for the new ones'.
const LEFTOVERS: [&str; 3] = ["diverged", "state.new", "state.old"];

/// Lets `write` prepare the new parts of `dir` in an empty directory. If it fails, for example on a full disk, nothing stays.
pub fn prepare<T>(
    dir: &Path,
    write: impl FnOnce(&Path) -> Result<T, ClusterError>,
) -> Result<T, ClusterError> {
    let prepared = dir.join(RECOVERED);
    if prepared.exists() {
        let doing = format!("cannot prepare {}", prepared.display());
        fs::remove_dir_all(&prepared).map_err(ClusterError::io(doing))?;
    }
    write(&prepared).inspect_err(|_| {
        // The first error says more than one of this.
        let _ = fs::remove_dir_all(&prepared);
    })
}

/// Puts the prepared parts in place, and the old ones into the directory `aside` below `dir`. Returns that directory.
pub fn commit(dir: &Path, aside: &str) -> Result<PathBuf, ClusterError> {
    // From here on, no node can run in this directory until the swap is complete.
    Files::at(&dir.join(RECOVERED)).set_aside(aside)?;
    finish(dir, aside)
}

/// Moves what has not been moved yet: what is still prepared has not been put in place.
pub fn finish(dir: &Path, aside: &str) -> Result<PathBuf, ClusterError> {
    let (prepared, aside) = (dir.join(RECOVERED), dir.join(aside));
    let swap = || -> io::Result<()> {
        fs::create_dir_all(&aside)?;
        let replaced = PARTS.into_iter().filter(|it| prepared.join(it).exists());
        for part in replaced.chain(LEFTOVERS) {
            let old = dir.join(part);
            if old.exists() {
                fs::rename(&old, aside.join(part))?;
                sync(dir)?;
            }
        }
        sync(&aside)?;
        for part in PARTS.iter().rev() {
            let new = prepared.join(part);
            if new.exists() {
                fs::rename(&new, dir.join(part))?;
                sync(dir)?;
            }
        }
        fs::remove_dir_all(&prepared)?;
        sync(dir)
    };
    let doing = format!("cannot move {} into place", prepared.display());
    swap().map_err(ClusterError::io(doing))?;
    Ok(aside)
}

fn sync(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}
