//! Writes the conditions that the parameter `where` takes.

/// A text as a value in a condition.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// The condition for `NAME`, `NAME=VALUE` or `NAME!=VALUE`.
pub fn label_condition(label: &str) -> String {
    let field = |name: &str| quoted(&format!("labels.{}", name.trim()));
    match label.split_once('=') {
        None => field(label),
        Some((name, value)) => match name.strip_suffix('!') {
            Some(name) => format!("{}!={}", field(name), quoted(value)),
            None => format!("{}={}", field(name), quoted(value)),
        },
    }
}
