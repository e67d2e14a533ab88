//! Reads the rules of a role. What is empty or misspelled is refused, because it must never mean "all".

use muster_model::access::{AccessRule, Scope};
use muster_model::{ObjectKind, Role};
use muster_types::Problem;
use muster_types::fields::{
    ADDED, CLAIM, FIRMWARE, HARDWARE, HEALTH, INSTALL, LOCKED, MAINTENANCE, POWER, RETIRED,
};
use muster_types::nearest::advice;
use serde_json::{Map, Value};

use super::findings::LISTED_MAX;
use crate::shapes;

/// What belongs to a machine, and counts as a field of it in rules.
const MACHINE_PARTS: [&str; 11] = [
    INSTALL,
    LOCKED,
    CLAIM,
    POWER,
    HARDWARE,
    HEALTH,
    FIRMWARE,
    "report",
    "timeline",
    MAINTENANCE,
    RETIRED,
];

/// Turns selectors that are written as text into maps, and refuses limits without a value.
pub fn read_limits(rules: Option<&mut Value>) -> Result<(), Vec<Problem>> {
    let mut problems = Vec::new();
    for (at, rule) in rules
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
        .enumerate()
    {
        for name in ["selector", "names", "fields"] {
            let Some(value) = rule.get_mut(name) else {
                continue;
            };
            let read = match value.as_str() {
                _ if value.is_null() => {
                    Err("is empty; give it a value, or remove it to allow all".to_owned())
                }
                Some(text) if name == "selector" => {
                    selector(text).map(|labels| *value = labels.into())
                }
                _ => Ok(()),
            };
            problems.extend(
                read.err()
                    .map(|why| Problem::invalid(&format!("rules[{at}].{name}"), why)),
            );
        }
    }
    none_of(problems)
}

/// Reads `rack=r1,row=a`.
fn selector(text: &str) -> Result<Map<String, Value>, String> {
    let is_plain =
        |word: &str| !word.is_empty() && !word.contains(['=', '!', '~', '<', '>', '*', '"', '\'']);
    let mut labels = Map::new();
    for part in text.split(',') {
        let pair = part
            .split_once('=')
            .map(|(name, value)| (name.trim(), value.trim()));
        let Some((name, value)) = pair.filter(|(name, value)| is_plain(name) && is_plain(value))
        else {
            return Err(
                "must name labels with their exact values, as in `rack=r1,row=a`".to_owned(),
            );
        };
        if labels.insert(name.to_owned(), value.into()).is_some() {
            return Err(format!(
                "names the label `{name}` twice; write one rule for each value"
            ));
        }
    }
    Ok(labels)
}

/// Refuses kinds and fields that do not exist, and says what may have been meant.
pub fn check_words(role: &Role) -> Result<(), Vec<Problem>> {
    none_of(role.rules.iter().enumerate().filter_map(|(at, rule)| {
        let (name, why) = unknown_kind(rule)
            .map(|why| ("kinds", why))
            .or_else(|| Some(("fields", unknown_field(rule)?)))?;
        Some(Problem::invalid(&format!("rules[{at}].{name}"), why))
    }))
}

fn unknown_kind(rule: &AccessRule) -> Option<String> {
    let word = rule
        .kinds
        .iter()
        .find(|word| *word != "*" && Scope::named(word).is_none())?;
    let advice = match word.trim_end_matches('s') {
        "claim" => "claims belong to `pools`".to_owned(),
        "token" => "tokens belong to `users`".to_owned(),
        part @ ("install" | "lock" | "report" | "timeline") => {
            format!("{part}s belong to `machines`")
        }
        _ => advice(word, &Scope::all().map(Scope::word).collect::<Vec<_>>()),
    };
    Some(format!("`{word}` is not a kind; {advice}"))
}

fn unknown_field(rule: &AccessRule) -> Option<String> {
    let patterns = rule.fields.as_ref()?;
    let is_named = |kind: &ObjectKind| {
        rule.kinds
            .iter()
            .any(|word| Scope::named(word) == Some(Scope::Objects(*kind)))
    };
    let mut known = Vec::new();
    for kind in ObjectKind::ALL.into_iter().filter(is_named) {
        known.extend(shapes(kind).iter().map(|(name, _)| name.as_str()));
        known.extend(
            MACHINE_PARTS
                .into_iter()
                .filter(|_| kind == ObjectKind::Machine),
        );
    }
    known.sort_unstable();
    known.dedup();
    let exists = |top: &str| {
        let mut all = known.iter().chain(ADDED);
        all.any(|name| {
            top.split_once('*')
                .map_or(*name == top, |(start, _)| name.starts_with(start))
        })
    };
    let mut tops = patterns.iter().filter_map(|it| it.split('.').next());
    // Without known fields the rule is about no objects, and the state says so.
    let top = tops.find(|top| !known.is_empty() && !exists(top))?;
    Some(format!(
        "`{top}` is not a field of these kinds; {}",
        advice(top, &known)
    ))
}

fn none_of(problems: impl IntoIterator<Item = Problem>) -> Result<(), Vec<Problem>> {
    let problems: Vec<_> = problems.into_iter().take(LISTED_MAX).collect();
    if problems.is_empty() {
        Ok(())
    } else {
        Err(problems)
    }
}
