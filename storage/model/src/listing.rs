//! Long lists in messages.

use std::collections::BTreeMap;

/// Stands for each object's own name in a message that several objects share.
const OWN_NAME: &str = "NAME";

/// A message, and the objects that have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageGroup {
    /// Their names.
    pub names: Vec<String>,
    /// The message. For several objects it has `NAME` where each had its own name.
    pub text: String,
}

/// Groups objects, given by name and message, whose messages differ only in their own names. The order stays.
pub fn by_message(items: impl IntoIterator<Item = (String, String)>) -> Vec<MessageGroup> {
    let (mut groups, mut positions) = (Vec::<MessageGroup>::new(), BTreeMap::new());
    for (name, text) in items {
        let shared = without_name(&text, &name);
        let position = *positions.entry(shared.clone()).or_insert(groups.len());
        match groups.get_mut(position) {
            Some(group) if group.names.last() == Some(&name) => {}
            Some(group) => {
                group.names.push(name);
                group.text = shared;
            }
            None => groups.push(MessageGroup {
                names: vec![name],
                text,
            }),
        }
    }
    groups
}

/// Replaces a name where it is a whole word: `m1` is not a part of `m10` or of `m1-bmc`.
fn without_name(text: &str, name: &str) -> String {
    let is_in_word = |sign: char| sign.is_alphanumeric() || "-_".contains(sign);
    let (mut shared, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(name).filter(|_| !name.is_empty()) {
        let (before, after) = (&text[..start], &text[start + name.len()..]);
        if !before.ends_with(is_in_word) && !after.starts_with(is_in_word) {
            shared += &text[copied..start];
            shared += OWN_NAME;
            copied = start + name.len();
        }
    }
    shared + &text[copied..]
}

/// The first `max` items, as in `a, b and 3 more`.
pub fn some_of<T: ToString>(items: impl IntoIterator<Item = T>, max: usize) -> String {
    let mut named = shortened(items, max, "");
    let more = named.split_off(max.min(named.len()));
    [vec![named.join(", ")], more].concat().join(" ")
}

/// The first `max` items. If there are more, a last one counts them and ends with `suffix`.
pub fn shortened<T: ToString>(
    items: impl IntoIterator<Item = T>,
    max: usize,
    suffix: &str,
) -> Vec<String> {
    let mut items = items.into_iter();
    let mut named: Vec<String> = items
        .by_ref()
        .take(max)
        .map(|item| item.to_string())
        .collect();
    if let more @ 1.. = items.count() {
        named.push(format!("and {more} more{suffix}"));
    }
    named
}
