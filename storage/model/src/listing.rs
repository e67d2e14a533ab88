//! Long lists in messages.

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
