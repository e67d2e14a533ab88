//! What is wrong with objects that people wrote.

use muster_storage::model::ObjectKind;

use super::super::facts::{ClusterFacts, Unavailable};
use super::cluster::MANY;
use super::{Finding, Severity, found};

/// Objects that cannot be used, then those that are used but look like mistakes.
pub fn findings(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut findings = listed(
        &cluster.unavailable,
        "the object is not used until this is fixed; all other objects are",
        "objects are not available",
    );
    findings.extend(listed(
        &cluster.doubtful,
        "the object is used, but it may not do what you intended",
        "objects have warnings",
    ));
    findings
}

fn listed(objects: &[Unavailable], meaning: &str, more_are: &str) -> Vec<Finding> {
    let listed = objects.iter().take(MANY).map(|object| {
        let (kind, key) = (&object.kind, &object.key);
        let finding = format!("{kind} `{key}`: {}", object.problems.join("; "));
        found(Severity::Warning, "objects", finding, meaning, next(object)).about(kind, key)
    });
    let more = objects.len().saturating_sub(MANY);
    let counted = (more > 0).then(|| {
        found(
            Severity::Warning,
            "objects",
            format!("{more} more {more_are}"),
            meaning,
            "fix the ones above, then run `muster doctor` again to see the next ones",
        )
    });
    listed.chain(counted).collect()
}

/// The command that fixes an object, or shows what to fix.
fn next(object: &Unavailable) -> String {
    let Unavailable {
        kind,
        key,
        problems,
    } = object;
    let parsed = kind.parse::<ObjectKind>();
    let resource = parsed.as_ref().map_or("", |kind| kind.plural());
    let of_nobody = |problem: &String| problem.starts_with("machine ");
    match parsed {
        Ok(ObjectKind::Reservation) if problems.iter().any(of_nobody) => format!(
            "run `muster reservations delete {key}`, then reserve the address for an existing machine"
        ),
        Ok(ObjectKind::Medium) => {
            format!("add or import it again, or run `muster media remove {key}`")
        }
        _ => format!("see `muster {resource} get {key}`; fix the object and apply it again"),
    }
}
