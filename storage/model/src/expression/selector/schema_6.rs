//! How workflows and tasks read a selector up to schema 6. It has no ranges, and quotes do not protect a comma.

use super::{FORMS, LabelTest, LabelValue, Selector, Term, is_label_name};

pub(super) fn parse(text: &str) -> Result<Selector, String> {
    let mut is_in_list = false;
    let parts = text.split(|c| {
        is_in_list = c == '(' || is_in_list && c != ')';
        c == ',' && !is_in_list
    });
    let terms = parts
        .map(str::trim)
        .map(|part| term(part).ok_or_else(|| format!("`{part}` is not understood; {FORMS}")));
    Ok(Selector {
        terms: terms.collect::<Result<_, _>>()?,
    })
}

fn term(text: &str) -> Option<Term> {
    let (label, values, is_negated) = if let Some((label, value)) = text.split_once("!=") {
        (label, Some(vec![one_value(value)?]), true)
    } else if let Some((label, value)) = text.split_once("==").or(text.split_once('=')) {
        (label, Some(vec![one_value(value)?]), false)
    } else if let Some((head, list)) = text.split_once('(') {
        let values = list.strip_suffix(')')?.split(',').map(one_value);
        let (label, is_negated) = match Vec::from_iter(head.split_whitespace()).as_slice() {
            [label, "in"] => (*label, false),
            [label, "notin"] | [label, "not", "in"] => (*label, true),
            _ => return None,
        };
        (label, Some(values.collect::<Option<_>>()?), is_negated)
    } else if let Some(label) = text.strip_prefix('!').or(text.strip_prefix("not ")) {
        (label, None, true)
    } else {
        (text, None, false)
    };
    is_label_name(label.trim()).then(|| Term {
        label: label.trim().to_owned(),
        test: values.map_or(LabelTest::IsSet, LabelTest::OneOf),
        is_negated,
    })
}

/// A value without its quotes. None for one that seems to go on with another term, as in `a=1 and b=2`.
fn one_value(text: &str) -> Option<LabelValue> {
    let text = text.trim();
    let inside = |quote| text.strip_prefix(quote)?.strip_suffix(quote);
    let has_term = [" and ", " or ", "="]
        .iter()
        .any(|word| text.contains(word));
    let bare = (!has_term).then_some(text);
    inside('"')
        .or(inside('\''))
        .or(bare)
        .map(LabelValue::literal)
}
