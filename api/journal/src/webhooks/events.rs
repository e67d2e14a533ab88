//! The types of events, and which of them a webhook wants.

use muster_storage::journal::{ActEnding, Body, Stream};
use muster_storage::model::{AlertKind, ObjectKind};
use muster_types::nearest::advice;

/// The most items in `events`. Each entry of the journal is compared with them.
const PATTERNS_MAX: usize = 100;

const ALERT: &str = "alert";
const LEASE: &str = "lease";
/// The kind of what was not done. A refused deletion must not look like `machine.deleted`.
const REQUEST: &str = "request";

const OF_OBJECTS: &[&str] = &["created", "updated", "deleted"];

const OF_MACHINES: &[&str] = &["created", "updated", "deleted", "in_use", "gave_up"];

/// Kinds with other actions than those of objects.
const OTHERS: &[(&str, &[&str])] = &[
    (
        "install",
        &[
            "ordered",
            "started",
            "installed",
            "failed",
            "cancelled",
            "unconfirmed",
        ],
    ),
    ("lock", &["created", "deleted"]),
    (
        "lifecycle",
        &[
            "maintenance_started",
            "maintenance_ended",
            "retired",
            "unretired",
        ],
    ),
    (
        "claim",
        &[
            "offered",
            "withdrawn",
            "claimed",
            "extended",
            "transferred",
            "rebuilt",
            "expired",
            "released",
            "freed",
            "failed",
        ],
    ),
    (
        "power",
        &[
            "ordered",
            "updated",
            "done",
            "failed",
            "unknown",
            "cancelled",
            "located",
        ],
    ),
    (
        "job",
        &[
            "ordered",
            "paused",
            "resumed",
            "cancelled",
            "retried",
            "skipped",
            "asking",
            "approved",
            "deleted",
            "done",
            "failed",
        ],
    ),
    (
        "run",
        &[
            "done",
            "failed",
            "interrupted",
            "dropped",
            "asking",
            "cancelled",
        ],
    ),
    ("agent", &["invited", "enrolled", "dismissed"]),
    ("discovered", &["ignored", "deleted"]),
    ("marks", &["deleted"]),
    (
        LEASE,
        &["released", "declined", "expired", "deleted", "imported"],
    ),
    (REQUEST, &["refused", "failed"]),
    (ALERT, &AlertKind::LABELS),
    (
        "audit",
        &["read", "verified", "started", "trimmed", "dropped"],
    ),
    ("backup", &["created"]),
    (
        "cluster",
        &["founded", "restored", "resumed", "finalized", "ordered"],
    ),
    ("join_token", &["created", "revoked"]),
    ("key", &["created", "deleted"]),
    (
        "node",
        &["created", "updated", "deleted", "ordered", "read"],
    ),
    ("secret", &["read"]),
    ("console", &["opened", "read", "typed", "took_over"]),
    ("set", &["deleted"]),
    ("token", &["created", "signed_on", "revoked"]),
    ("user", &["created", "updated", "deleted", "signed_on"]),
];

/// Each kind of event, with its actions.
pub fn kinds() -> impl Iterator<Item = (&'static str, &'static [&'static str])> {
    let objects = ObjectKind::ALL
        .into_iter()
        .filter(|kind| *kind != ObjectKind::User);
    objects
        .map(|kind| match kind {
            ObjectKind::Machine => (kind.singular(), OF_MACHINES),
            _ => (kind.singular(), OF_OBJECTS),
        })
        .chain(OTHERS.iter().copied())
}

/// The type of an entry: `KIND.ACTION`.
pub fn type_of(body: &Body) -> String {
    match body {
        Body::LeasePeriod(tenure) => format!("{LEASE}.{}", tenure.ended),
        Body::Act(act) => match act.outcome {
            ActEnding::Done => format!("{}.{}", act.kind, act.action),
            ActEnding::Refused => format!("{REQUEST}.refused"),
            ActEnding::Failed => format!("{REQUEST}.failed"),
        },
    }
}

fn split(pattern: &str) -> (&str, &str) {
    pattern.split_once('.').unwrap_or((pattern, "*"))
}

/// Whether a word is this kind, in the singular or the plural.
fn names(word: &str, kind: &str) -> bool {
    word == kind
        || word.strip_suffix('s') == Some(kind)
        || word
            .parse::<ObjectKind>()
            .is_ok_and(|it| it.singular() == kind)
}

fn wants_all(patterns: &[String]) -> bool {
    patterns.is_empty() || patterns.iter().any(|it| it == "*")
}

/// Whether a webhook with these `events` wants this type.
pub fn wants(patterns: &[String], event: &str) -> bool {
    let (kind, action) = split(event);
    wants_all(patterns)
        || patterns
            .iter()
            .map(|it| split(it))
            .any(|it| names(it.0, kind) && (it.1 == "*" || it.1 == action))
}

/// Whether it can want anything of a stream. Leases are so many that it must name them.
pub fn wants_stream(patterns: &[String], stream: Stream) -> bool {
    let is_named = |kind| patterns.iter().any(|it| names(split(it).0, kind));
    match stream {
        Stream::Audit | Stream::Machines => true,
        Stream::Refusals => wants_all(patterns) || is_named(REQUEST),
        Stream::Alerts => wants_all(patterns) || is_named(ALERT),
        Stream::Leases => is_named(LEASE),
    }
}

/// Refuses events that never happen. Otherwise a typing error would make a webhook silent.
pub fn check(patterns: &[String]) -> Result<(), String> {
    if patterns.len() > PATTERNS_MAX {
        return Err(format!("can have at most {PATTERNS_MAX} items"));
    }
    for (word, action) in patterns.iter().filter(|it| *it != "*").map(|it| split(it)) {
        let Some((kind, actions)) = kinds().find(|(kind, _)| names(word, kind)) else {
            let known: Vec<_> = kinds().map(|(kind, _)| kind).collect();
            return Err(format!(
                "`{word}` is not a kind of event; {}",
                advice(word, &known)
            ));
        };
        if action != "*" && !actions.contains(&action) {
            return Err(format!(
                "`{action}` is not an action of `{kind}`; {}",
                advice(action, actions)
            ));
        }
    }
    Ok(())
}
