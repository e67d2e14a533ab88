//! Reads what is not valid YAML, where a refusal would keep a machine from booting.

use granit_parser::{ErrorKind, Parser, ScanError};
use serde_json::Value;

use super::{InputFault, SMALL_ROOM, documents_within};

/// How many places of one text are mended. It is parsed again for each.
const PLACES_MAX: usize = 100;

/// Added to a character that the parser refuses, this gives one that nobody uses.
const STAND_IN_OFFSET: u32 = 0x10_0000;

/// The same values on the same lines, without what only the parsers of cloud-init and installers take: a lone `-` within
/// brackets, as in `[tar, xf, -]`, and a comment without a space before it.
pub fn mended_for_cloud_init(text: &str) -> String {
    mended(text, |text, error| {
        let (before, rest) = text.split_at_checked(error.marker().byte_offset()?)?;
        match error.kind() {
            ErrorKind::PlainScalarStartsWithDashFlowIndicator => {
                Some(format!("{before}'-'{}", rest.strip_prefix('-')?))
            }
            ErrorKind::CommentNotSeparated => Some(format!("{before} {rest}")),
            _ => None,
        }
    })
}

/// The documents of a stored text that are not empty. Such a text may have control characters, and values within brackets
/// that begin with `>` or `|`, because they were not always refused.
pub fn stored_values(text: &str) -> Result<Vec<Value>, Vec<InputFault>> {
    let values = |text: &str| {
        let documents = documents_within(text.as_bytes(), SMALL_ROOM)?.into_iter();
        let filled = documents.filter(|node| !node.is_nothing());
        Ok::<_, Vec<InputFault>>(Vec::from_iter(filled.map(Value::from)))
    };
    values(text).or_else(|_| {
        let found = values(&mended(text, with_stand_in))?;
        Ok(found.into_iter().map(without_stand_ins).collect())
    })
}

/// Lets `mend` change the text at the first error, until it cannot or none is left.
fn mended(text: &str, mend: fn(&str, &ScanError) -> Option<String>) -> String {
    let mut text = text.to_owned();
    for _ in 0..PLACES_MAX {
        let options = granit_parser::options! { emit_unresolved_aliases: true };
        let error = Parser::new_from_str_with_options(&text, options).find_map(Result::err);
        match error.and_then(|error| mend(&text, &error)) {
            Some(better) => text = better,
            None => break,
        }
    }
    text
}

fn with_stand_in(text: &str, error: &ScanError) -> Option<String> {
    let &ErrorKind::UnexpectedCharacter { character } = error.kind() else {
        return None;
    };
    let stand_in = char::from_u32(STAND_IN_OFFSET + u32::from(character))?.to_string();
    if character.is_control() {
        return Some(text.replace(character, &stand_in));
    }
    let (before, rest) = text.split_at_checked(error.marker().byte_offset()?)?;
    Some([before, &stand_in, rest.strip_prefix(['>', '|'])?].concat())
}

fn without_stand_ins(value: Value) -> Value {
    let original = |character: char| {
        let code = u32::from(character).checked_sub(STAND_IN_OFFSET);
        code.and_then(char::from_u32).unwrap_or(character)
    };
    let restored = |text: &str| String::from_iter(text.chars().map(original));
    match value {
        Value::String(text) => restored(&text).into(),
        Value::Array(items) => items.into_iter().map(without_stand_ins).collect(),
        Value::Object(fields) => fields
            .into_iter()
            .map(|(name, value)| (restored(&name), without_stand_ins(value)))
            .collect(),
        other => other,
    }
}
