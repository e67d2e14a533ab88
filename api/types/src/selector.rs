//! Writes the conditions that the parameter `where` takes.

use muster_model::{LabelTest, LabelValue, Term};

/// A text as a value in a condition.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// The field of the label with this name.
pub fn label_field(name: &str) -> String {
    quoted(&format!("labels.{name}"))
}

/// The condition that means the same as a term of a selector.
pub fn term_condition(term: &Term) -> String {
    let field = label_field(&term.label);
    // Only a value without quotes can be a range.
    let written = |value: &LabelValue| match value.pattern {
        Some(_) => value.text.clone(),
        None => quoted(&value.text),
    };
    let condition = match &term.test {
        LabelTest::IsSet => field,
        LabelTest::OneOf(values) => match values.as_slice() {
            [value] => format!("{field}={}", written(value)),
            _ => format!(
                "{field} in ({})",
                Vec::from_iter(values.iter().map(written)).join(", ")
            ),
        },
        LabelTest::Comparison(text) => format!("{field} {text}"),
    };
    match term.is_negated {
        true => format!("not {condition}"),
        false => condition,
    }
}
