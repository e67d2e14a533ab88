//! The kernel and the initrds that a machine loads.
//!
//! An artifact is named by its path. A file of a medium is named `/media/NAME/PATH`; no artifact's path begins with a
//! slash.

use muster_storage::State;
use muster_storage::model::{Bootenv, Medium, Sha256};

/// The kernel and then the initrds of a bootenv with this medium, without missing ones. Each comes with the digest of
/// the artifact that has it.
pub fn loaded(
    state: &State,
    bootenv: &Bootenv,
    medium: Option<&Medium>,
    bios: bool,
) -> Vec<(String, Sha256)> {
    let own = |path: &String| Some((path.clone(), state.artifact(path)?.sha256));
    let of_medium = |path: &String| {
        let artifact = state.artifact(medium?.artifact_of(path)?)?;
        Some((in_medium(&medium?.name, path), artifact.sha256))
    };
    let boot = medium.and_then(|medium| medium.boot.as_ref());
    let kernel = match (&bootenv.kernel, boot) {
        (Some(kernel), _) => own(kernel),
        (None, Some(boot)) => of_medium(
            boot.bios_kernel
                .as_ref()
                .filter(|_| bios)
                .unwrap_or(&boot.kernel),
        ),
        (None, None) => None,
    };
    let first = boot
        .iter()
        .flat_map(|boot| &boot.initrds)
        .filter_map(of_medium);
    let last = bootenv.initrds.iter().filter_map(own);
    kernel.into_iter().chain(first).chain(last).collect()
}

/// The name of a file of a medium.
pub fn in_medium(medium: &str, path: &str) -> String {
    format!("/media/{medium}/{path}")
}

/// Where each node serves a file, pinned to its SHA-256.
pub fn pinned(name: &str, sha256: &Sha256) -> String {
    match name.strip_prefix('/') {
        Some(path) => format!("{path}?sha256={sha256}"),
        None => format!("artifacts/{name}?sha256={sha256}"),
    }
}
