//! The data directory, and the files that a node writes there beside its stores.

use std::path::Path;

use super::{ServeError, system};

/// Creates the data directory. Only its owner can read it.
pub(super) fn make_data_dir(dir: &Path) -> Result<(), ServeError> {
    use std::os::unix::fs::DirBuilderExt as _;
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
        .map_err(system(format!("cannot create {}", dir.display())))
}

/// Writes a file so that it is complete or does not exist.
pub(super) fn write_file(path: &Path, contents: &[u8], mode: u32) -> Result<(), ServeError> {
    muster_common::file::replace(path, contents, mode)
        .map_err(system(format!("cannot write {}", path.display())))
}
