//! What is wrong with the loaders that a node has for firmware.

use super::super::facts::HostFacts;
use super::{Finding, Severity, found};
use crate::boot::loaders::{STANDARD, Standard};

/// All findings about loaders.
pub fn findings(host: &HostFacts) -> Vec<Finding> {
    let unreadable = host.loader_problem.iter().map(|problem| {
        found(
            Severity::Warning,
            "loaders",
            problem,
            "firmware cannot get iPXE from this node, unless another node or an artifact has it",
            how_to_get_loaders(host),
        )
    });
    unreadable.chain(missing(host)).collect()
}

/// Loaders that are not there. If only loaders are missing that few sites need, this is just a note.
fn missing(host: &HostFacts) -> Option<Finding> {
    let standard = |name: &String| STANDARD.into_iter().find(|it| it.name == *name);
    let is_rare = |name: &String| standard(name).is_some_and(|it| !it.is_common);
    let described = |name: &String| match standard(name) {
        Some(Standard { about, .. }) => format!("{name} ({about})"),
        None => format!("{name} (named in `loaders`)"),
    };
    let missing = &host.loaders_missing;
    let names: Vec<String> = missing.iter().map(described).collect();
    let (severity, next) = match missing.iter().all(is_rare) {
        true => (
            Severity::Note,
            "ignore this, unless you have such machines; for them, put a file of that name into the \
             directory, or upload one and name it in `loaders` of their subnet".to_owned(),
        ),
        false => (
            Severity::Warning,
            how_to_get_loaders(host),
        ),
    };
    (!missing.is_empty()).then(|| {
        found(
            severity,
            "loaders",
            format!(
                "{} does not have {}",
                host.loader_dir.display(),
                names.join(", ")
            ),
            "firmware that needs such a loader gets nothing from this node",
            next,
        )
    })
}

fn how_to_get_loaders(host: &HostFacts) -> String {
    format!(
        "{}, or set another directory (--loader-dir); you can ignore this if all machines use loaders that are \
         artifacts",
        host.os_family.how_to_install_ipxe()
    )
}
