//! Says once what is the same for many machines or other objects.

use muster_model::listing::{MessageGroup, by_message, some_of};

/// How many objects a line names. It counts the others.
const NAMED_MAX: usize = 5;

/// Some of these names, as in `m1, m2 and 36 more`.
pub fn names(names: &[String]) -> String {
    some_of(names, NAMED_MAX)
}

/// For each message: who has it, and its text. The items are names with their messages.
pub fn rows(items: impl IntoIterator<Item = (String, String)>) -> Vec<(String, String)> {
    let groups = by_message(items).into_iter();
    groups
        .map(|MessageGroup { names: all, text }| (names(&all), text))
        .collect()
}

/// As [`rows`], as lines such as `m1, m2: no link`.
pub fn lines(items: impl IntoIterator<Item = (String, String)>) -> Vec<String> {
    let rows = rows(items).into_iter();
    rows.map(|(names, text)| format!("{names}: {text}"))
        .collect()
}

/// As [`lines`], for messages that name their own object. One that only one object has stays as it is.
pub fn sentences(items: impl IntoIterator<Item = (String, String)>) -> Vec<String> {
    let sentence = |group: MessageGroup| match group.names.len() {
        1 => group.text,
        _ => format!("{}: {}", names(&group.names), group.text),
    };
    by_message(items).into_iter().map(sentence).collect()
}
