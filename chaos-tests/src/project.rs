//! Where the files of the project are. A build may have been copied with its checkout, so this is found at run time.

use std::path::{Path, PathBuf};

/// A path from the top of the checkout in which this program runs. Outside of any, it is in the one that built it.
pub fn file(path: &str) -> PathBuf {
    let here = std::env::current_dir().unwrap_or_default();
    let is_top = |dir: &&Path| dir.join("chaos-tests/scripts").is_dir();
    let built_in = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    here.ancestors().find(is_top).unwrap_or(built_in).join(path)
}

/// The program of this name that cargo has built beside the running one, which may be a test or an example.
pub fn built(name: &str) -> Option<PathBuf> {
    let running = std::env::current_exe().ok()?;
    let folders = running.ancestors().skip(1).take(2);
    folders
        .map(|folder| folder.join(name))
        .find(|path| path.is_file())
}
