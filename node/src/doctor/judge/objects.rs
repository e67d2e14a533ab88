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
        "cannot be used",
    );
    findings.extend(listed(
        &cluster.doubtful,
        "the object is used, but it may not do what you intended",
        "objects have warnings",
        "may be a mistake",
    ));
    findings
}

fn listed(objects: &[Unavailable], meaning: &str, more_are: &str, verdict: &str) -> Vec<Finding> {
    let listed = objects.iter().take(MANY).map(|object| {
        let (kind, key) = (&object.kind, &object.key);
        let finding = format!("{kind} `{key}`: {}", object.problems.join("; "));
        found(Severity::Warning, "objects", finding, meaning, next(object))
            .about(kind, key)
            .because(cause(object, objects, verdict))
    });
    let more = objects.len().saturating_sub(MANY);
    let counted = (more > 0).then(|| Finding {
        cause: cause_of_the_rest(objects, verdict),
        ..found(
            Severity::Warning,
            "objects",
            format!("{more} more {more_are}"),
            meaning,
            "fix the ones above, then run `muster doctor` again to see the next ones",
        )
    });
    listed.chain(counted).collect()
}

/// What an object has in common with others: one of them that it needs, or the same problem.
fn cause(object: &Unavailable, all: &[Unavailable], verdict: &str) -> String {
    let is_needed = |other: &&Unavailable| {
        let named = format!("{} `{}`", other.kind, other.key);
        *other != object && object.problems.iter().any(|it| it.contains(&named))
    };
    let root = all.iter().find(is_needed).unwrap_or(object);
    let alike = all.iter().filter(|it| it.problems == root.problems).count();
    match root.problems.first() {
        Some(problem) if alike > 1 => problem.clone(),
        _ => format!("{} `{}` {verdict}", root.kind, root.key),
    }
}

/// The one cause of the objects that are only counted. Only machines are sure to be readable for all who see the count.
fn cause_of_the_rest(all: &[Unavailable], verdict: &str) -> Option<String> {
    let rest = all.get(MANY..)?;
    let first = cause(rest.first()?, all, verdict);
    let shares = |it: &Unavailable| it.kind == "machine" && cause(it, all, verdict) == first;
    let is_shared = rest.iter().all(shares);
    is_shared.then_some(first)
}

/// The command that fixes an object, or shows what to fix.
fn next(object: &Unavailable) -> String {
    let Unavailable { kind, key, .. } = object;
    let parsed = kind.parse::<ObjectKind>();
    let resource = parsed.as_ref().map_or("", |kind| kind.plural());
    match parsed {
        Ok(ObjectKind::Reservation) if object.lacks_machine => format!(
            "run `muster reservations delete {key}`, then reserve the address for an existing machine"
        ),
        Ok(ObjectKind::Reservation) => format!(
            "see `muster reservations get {key}`; fix or delete it. If it comes from an inventory such as NetBox, do that there"
        ),
        Ok(ObjectKind::Medium) => {
            format!("add or import it again, or run `muster media remove {key}`")
        }
        _ => format!("see `muster {resource} get {key}`; fix the object and apply it again"),
    }
}
