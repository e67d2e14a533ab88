//! Where the files of the project are. A build may have been copied with its checkout, so this is found at run time.

use std::path::{Path, PathBuf};

/// A path from the top of the checkout in which this program runs. Outside of any, it is in the one that built it.
pub fn file(path: &str) -> PathBuf {
    let here = std::env::current_dir().unwrap_or_default();
    let is_top = |dir: &&Path| dir.join("chaos-tests/scripts").is_dir();
    let built_in = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    here.ancestors().find(is_top).unwrap_or(built_in).join(path)
}

/// The program of this name beside the running one. For a test or an example, it is in the folder of cargo's profile.
pub fn built(name: &str) -> Option<PathBuf> {
    let running = std::env::current_exe().ok()?;
    let profile = running
        .ancestors()
        .find(|it| it.join(".cargo-lock").exists());
    let program = profile.or(running.parent())?.join(name);
    program.is_file().then_some(program)
}
