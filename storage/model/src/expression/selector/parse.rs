//! Reads a selector.

use super::{FORMS, LabelTest, LabelValue, Selector, Term, is_label_name};
use crate::expression::ValuePattern;

const QUOTES: [char; 2] = ['"', '\''];

/// Who reads the selector. What a workflow accepts means the same in a search.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SelectorReader {
    Search,
    /// Nobody watches when it runs, so it refuses what is in doubt. It has no comparisons.
    Workflow,
}

pub(super) fn selector(text: &str, reader: SelectorReader) -> Result<Selector, String> {
    let terms = between_commas(text).into_iter().map(|part| {
        let part = part.trim();
        term(part, reader).map_err(|advice| format!("`{part}` is not understood; {advice}"))
    });
    Ok(Selector {
        terms: terms.collect::<Result<_, _>>()?,
    })
}

/// The parts between commas. Commas in quotes, in `rack in (r1,r2)` and in `rack=r[1,2]` do not count.
fn between_commas(text: &str) -> Vec<&str> {
    let is_balanced =
        text.matches(['(', '[', '{']).count() == text.matches([')', ']', '}']).count();
    let (mut depth, mut open_quote, mut previous) = (0_usize, None, ',');
    let parts = text.split(|character| {
        let begins_value = "=(,~".contains(previous);
        match (open_quote, character) {
            (Some(quote), _) => open_quote = Some(quote).filter(|quote| *quote != character),
            (None, '"' | '\'') if begins_value => open_quote = Some(character),
            (None, '(' | '[' | '{') if is_balanced => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            _ => {}
        }
        if !character.is_whitespace() {
            previous = character;
        }
        character == ',' && depth == 0 && open_quote.is_none()
    });
    parts.collect()
}

fn term(text: &str, reader: SelectorReader) -> Result<Term, String> {
    let after_not = text
        .strip_prefix("not ")
        .filter(|rest| is_label_name(rest.trim()));
    let negated = text.strip_prefix('!').or(after_not);
    let text = negated.unwrap_or(text).trim_start();
    let is_after_name = |character: char| character.is_whitespace() || "=!~<>".contains(character);
    let (label, rest) = text.split_at(text.find(is_after_name).unwrap_or(text.len()));
    if label.is_empty() || reader == SelectorReader::Workflow && !is_label_name(label) {
        return Err(FORMS.to_owned());
    }
    let (test, is_negated) = label_test(rest.trim(), reader)?;
    Ok(Term {
        label: label.to_owned(),
        test,
        is_negated: is_negated != negated.is_some(),
    })
}

/// What follows the name of a label, and whether it is negated.
fn label_test(text: &str, reader: SelectorReader) -> Result<(LabelTest, bool), String> {
    if text.is_empty() {
        return Ok((LabelTest::IsSet, false));
    }
    let signs = [("==", false), ("=", false), ("!=", true)];
    for (sign, is_negated) in signs.into_iter().filter(|_| !text.starts_with("=~")) {
        if let Some(written) = text.strip_prefix(sign) {
            if is_negated && seems_mistyped(written.trim()) {
                return Err(format!(
                    "`{written}` is no plain value, and `!=` would select every machine; write `notin (A, B)` or a range such as `r[1-3]`, or put the value in straight quotes"
                ));
            }
            return Ok((LabelTest::OneOf(vec![value(written, reader)?]), is_negated));
        }
    }
    if let Some((list, is_negated)) = list_in(text) {
        let items = between_commas(list).into_iter();
        let values = items.map(|written| list_value(written, reader));
        return Ok((
            LabelTest::OneOf(values.collect::<Result<_, _>>()?),
            is_negated,
        ));
    }
    match reader {
        SelectorReader::Search => Ok((LabelTest::Comparison(text.to_owned()), false)),
        SelectorReader::Workflow => Err(FORMS.to_owned()),
    }
}

/// Whether a value without quotes looks like a wildcard, a list, a third sign, or quotes from a word processor.
fn seems_mistyped(written: &str) -> bool {
    !written.starts_with(QUOTES)
        && (written.starts_with(['=', '(', '“', '„', '‘']) || written.contains(['*', '|']))
}

/// What stands between the parentheses of `in (…)` or `notin (…)`, and whether it is the latter.
fn list_in(text: &str) -> Option<(&str, bool)> {
    let (keyword, rest) = text.split_once('(')?;
    let list = rest.strip_suffix(')')?;
    let is_one_list = !list.contains(')') || list.contains(QUOTES);
    match Vec::from_iter(keyword.split_whitespace()).as_slice() {
        ["in"] if is_one_list => Some((list, false)),
        ["notin"] | ["not", "in"] if is_one_list => Some((list, true)),
        _ => None,
    }
}

fn list_value(written: &str, reader: SelectorReader) -> Result<LabelValue, String> {
    let written = written.trim();
    let is_doubtful = written.is_empty() || written.contains(['*', ' ']);
    if reader == SelectorReader::Search && is_doubtful && !written.starts_with(QUOTES) {
        return Err(
            "put commas between the values, and a value with a space or a `*` in quotes".to_owned(),
        );
    }
    value(written, reader)
}

fn value(written: &str, reader: SelectorReader) -> Result<LabelValue, String> {
    let written = written.trim();
    if let Some(quote) = written
        .chars()
        .next()
        .filter(|first| QUOTES.contains(first))
    {
        let inside = written
            .strip_prefix(quote)
            .and_then(|rest| rest.strip_suffix(quote));
        let inside = inside.filter(|inside| !inside.contains(quote));
        return inside
            .map(LabelValue::literal)
            .ok_or_else(|| format!("the value must end with its second {quote}"));
    }
    // With `!=`, two terms that are taken for one value would select every machine.
    let seems_to_go_on = match reader {
        SelectorReader::Search => written.contains('=') && written.contains([' ', ';', '&', '|']),
        SelectorReader::Workflow => [" and ", " or ", "="]
            .iter()
            .any(|word| written.contains(word)),
    };
    if seems_to_go_on {
        return Err(format!(
            "{FORMS}, with commas between them; put such a value in quotes"
        ));
    }
    Ok(LabelValue {
        text: written.to_owned(),
        pattern: pattern_in(written)?,
    })
}

fn pattern_in(value: &str) -> Result<Option<ValuePattern>, String> {
    let is_plain =
        |character: char| character.is_ascii_alphanumeric() || "[]{},-.:_".contains(character);
    let has_set = [('[', ']'), ('{', '}')]
        .iter()
        .any(|(start, end)| value.contains(*start) && value.contains(*end));
    match has_set && value.chars().all(is_plain) {
        true => {
            ValuePattern::parse(value).map_err(|why| format!("{why}; put a plain value in quotes"))
        }
        false => Ok(None),
    }
}
