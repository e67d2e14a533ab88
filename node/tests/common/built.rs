//! Finds programs at run time, because a build may have been copied to another place.

use std::path::PathBuf;

/// The program of this name that cargo has built with the running test, which is in the folder `deps`.
pub fn program(name: &str) -> PathBuf {
    let test = std::env::current_exe().unwrap();
    test.parent().unwrap().with_file_name(name)
}
