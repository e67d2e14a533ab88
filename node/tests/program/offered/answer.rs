//! Answers, as programs read them, and what one lacks of another.

use serde_json::{Map, Value};

/// Stands for what may be anything: it differs from run to run, or is for people.
const ANY: &str = "*";

/// Members that people read, and those that tell what the program itself has done, or is.
const FREE: &[&str] = &[
    // For people.
    "description",
    "detail",
    "finding",
    "meaning",
    "message",
    "next",
    "problems",
    "reason",
    "summary",
    "text",
    "title",
    "why",
    // Of this run.
    "after",
    "applied_revision",
    // A founder knows it only ten seconds after its start.
    "certificate_days",
    "current",
    "etag",
    "last_contact_ms",
    "lines",
    "location",
    "muster-made-of",
    "muster-revision",
    "order",
    "revision",
    "rows",
    "upload-expires",
    // Of this machine.
    "disk",
    "loader_problem",
    "open_files",
    "others",
    "round_trips_ms",
    "sync_ms",
    // Of this version.
    "check",
    "max_schema",
    "schema",
    "severity",
    "sizes",
    "supported_schema",
    "version",
];

/// Members that a few runs on one host may agree on by chance. A new record leaves them open.
const BY_CHANCE: &[&str] = &[
    "attempt",
    "entries",
    "first",
    "head",
    "host",
    "id",
    "ipv6",
    "last",
    "last_used_at",
    "login",
    "start",
    "unable",
    "valid_until",
];

/// More members that people read, and the pace of agents. A new record leaves them open, also that of what is stored.
const NO_PROMISE: &[&str] = &[
    "about",
    "again_secs",
    "cause",
    "command",
    "detail",
    "message",
    "notes",
    "obstacles",
    "pause_millis",
    "problem",
    "say",
    "warnings",
    "why",
];

/// What a program makes of an answer: JSON or YAML, the names and labels of metrics, or a text.
pub fn parsed(text: &str) -> Value {
    if let Ok(value) = serde_json::from_str(text) {
        return value;
    }
    if text.contains("# TYPE muster_") {
        return metrics(text);
    }
    serde_saphyr::from_str_with_options(text, serde_saphyr::serde_yaml!())
        .unwrap_or_else(|_| text.into())
}

/// The labels of each metric.
fn metrics(text: &str) -> Value {
    let mut names = Map::new();
    for line in text.lines().filter(|line| line.starts_with("muster_")) {
        let (name, labels) = line.split_once('{').unwrap_or((line, ""));
        let name = name.split(' ').next().unwrap_or_default();
        // It appears only after a connection has broken, which happens by chance.
        if name == "muster_http_malformed_total" {
            continue;
        }
        let labels = labels
            .split("\",")
            .filter_map(|label| label.split_once('='));
        let known = names.entry(name).or_insert_with(|| Map::new().into());
        for (label, _) in labels {
            known[label] = true.into();
        }
    }
    names.into()
}

/// Leaves out what is free to change.
pub fn for_programs(answer: &mut Value) {
    leave_open(answer, FREE);
}

fn leave_open(answer: &mut Value, names: &[&str]) {
    match answer {
        Value::Object(members) => {
            for (name, value) in members {
                // These names have a second meaning, on which programs may rely.
                let is_promised = match name.as_str() {
                    // Both are revisions. But in a dry run `after` is the object, and an install counts its attempts.
                    "after" => value.is_object(),
                    "attempt" => value.as_u64().is_some_and(|it| it < 256),
                    // A code, and not a sentence of `doctor`.
                    "cause" => value.as_str().is_none_or(|it| !it.contains(' ')),
                    // That of a machine, and not that of the node.
                    "disk" => value.get("contents").is_some(),
                    _ => false,
                };
                match names.contains(&name.as_str()) && !is_promised {
                    true => *value = ANY.into(),
                    false => leave_open(value, names),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|it| leave_open(it, names)),
        _ => {}
    }
}

/// What the answers of several runs have in common, without the number of the version that gave them.
pub fn steady<'a>(runs: impl IntoIterator<Item = &'a Value>, version: &str) -> Value {
    let mut runs = runs.into_iter();
    let first = runs.next().unwrap();
    let later = serde_json::from_str(&first.to_string().replace(version, "later")).unwrap();
    let mut common = runs.fold(merged(first.clone(), &later), merged);
    leave_open(&mut common, BY_CHANCE);
    leave_open(&mut common, NO_PROMISE);
    common
}

/// What both have.
fn merged(one: Value, other: &Value) -> Value {
    match (one, other) {
        (Value::Object(members), Value::Object(others)) => members
            .into_iter()
            .filter_map(|(name, value)| Some((name.clone(), merged(value, others.get(&name)?))))
            .collect(),
        (Value::Array(items), Value::Array(others)) => {
            let both = items.into_iter().zip(others);
            both.map(|(item, other)| merged(item, other)).collect()
        }
        (Value::String(text), Value::String(other)) => words(&text, other).into(),
        (one, other) if one == *other => one,
        _ => ANY.into(),
    }
}

/// The words that both texts have at the same place.
fn words(text: &str, other: &str) -> String {
    let (words, others): (Vec<_>, Vec<_>) = (text.split(' ').collect(), other.split(' ').collect());
    if words.len() != others.len() {
        return ANY.to_owned();
    }
    let both = words.into_iter().zip(others);
    let both: Vec<&str> = both
        .map(|(one, other)| if one == other { one } else { ANY })
        .collect();
    both.join(" ")
}

/// What is in one answer and not in the other, by its place.
pub fn lacks(before: &Value, now: &Value) -> impl Iterator<Item = String> {
    let mut gone = Vec::new();
    compare(before, now, "", &mut gone);
    gone.into_iter()
}

fn compare(before: &Value, now: &Value, place: &str, gone: &mut Vec<String>) {
    match (before, now) {
        (Value::String(any), _) if any == ANY => {}
        // Built-in content gets newer versions.
        (Value::String(before), Value::String(now))
            if (place.ends_with(".installed") || place.ends_with(".offered"))
                && before.starts_with("1.")
                && now.starts_with("1.") => {}
        // Soon after its start, a node seals old entries of the journal into one more file.
        (Value::Number(before), Value::Number(now))
            if place.contains("audit/verify.streams")
                && place.ends_with("].files")
                && now.as_u64() > before.as_u64() => {}
        (Value::Object(before), Value::Object(now)) => {
            for (name, value) in before {
                let place = format!("{place}.{name}");
                match now.get(name) {
                    Some(now) => compare(value, now, &place, gone),
                    None => gone.push(format!("{place} is gone")),
                }
            }
        }
        // More may stand between them.
        (Value::Array(before), Value::Array(now)) => {
            for (number, item) in before.iter().enumerate() {
                let place = format!("{place}[{number}]");
                let fits = |now: &&Value| lacks(item, now).next().is_none();
                if now.iter().find(fits).is_none() {
                    match now.get(number) {
                        Some(now) => compare(item, now, &place, gone),
                        None => gone.push(format!("{place} is gone: {item}")),
                    }
                }
            }
        }
        (Value::String(before), Value::String(now)) if words(before, now) == *before => {}
        _ if before == now => {}
        _ => gone.push(format!("{place} was {before}, and is {now}")),
    }
}
