//! Finds programs at run time, because a build may have been copied to another place.

use std::path::PathBuf;

/// The program of this name that cargo has built with the running test. It is in the folder of the profile.
pub fn program(name: &str) -> PathBuf {
    let test = std::env::current_exe().unwrap();
    let profile = test.ancestors().find(|it| it.join(".cargo-lock").exists());
    profile.unwrap().join(name)
}
