//! Commands often run on a node, so their large files must not fill the disk of its data directory.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use muster_common::reserve::ReserveGuard;

static DATA_DIR: OnceLock<PathBuf> = OnceLock::new();

/// Notes where the node of this host has its data, if there is one.
pub fn set_data_dir(dir: &Path) {
    DATA_DIR.get_or_init(|| dir.to_owned());
}

/// The guard for the files that a command writes into a directory.
pub fn guard(dir: &Path) -> ReserveGuard {
    ReserveGuard {
        data_dir: DATA_DIR.get().cloned().unwrap_or_default(),
        target_dir: dir.to_owned(),
    }
}
