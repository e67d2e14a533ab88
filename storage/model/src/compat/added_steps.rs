//! Tasks and workflows that built-in workflows have gained since their release.
//!
//! A role may list by name all that a workflow needed then, and must keep working after `content upgrade`. So the
//! permission to use an older step also covers the new one, which only checks or repeats it.

use crate::{Reference, State};

/// The content pack, the new task or workflow, and the older one of the same kind.
const ADDED_STEPS: [(&str, &str, &str); 6] = [
    (
        "kubernetes",
        "kubernetes-check-install",
        "kubernetes-install",
    ),
    ("kubernetes", "kubernetes-check-leave", "kubernetes-drain"),
    ("kubernetes", "kubernetes-check-member", "kubernetes-ask"),
    (
        "kubernetes",
        "kubernetes-report-others",
        "kubernetes-report",
    ),
    (
        "kubernetes",
        "kubernetes-save-backup-others",
        "kubernetes-save-backup",
    ),
    (
        "kubernetes",
        "kubernetes-verify-others",
        "kubernetes-verify",
    ),
];

/// The name of the object whose permission also covers this one. A site's own object of the same name has none.
pub fn covering(state: &State, reference: &Reference<'_>) -> Option<&'static str> {
    let (pack, _, older) = ADDED_STEPS
        .into_iter()
        .find(|(_, added, _)| *added == reference.key)?;
    (state.content_with(reference.kind, &reference.key)?.name == pack).then_some(older)
}
