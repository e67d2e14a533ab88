//! Gives values the types of YAML 1.1, as PyYAML does for cloud-init.

use std::sync::LazyLock;

use muster_input::read::{Content, InputNode};
use regex::RegexSet;
use serde_json::Value;

/// Each error of the validator has a copy of the keys above it, so longer ones are cut.
const KEY_MAX: usize = 128;

/// Stands for a date or a fraction. Like them, it is no text and no whole number.
const FRACTION: f64 = 0.5;

const PATTERNS: [&str; 3] = [
    // Whole numbers: binary, octal, hexadecimal, and decimal or with base 60.
    "^[-+]?(0b[01_]+|0[0-7_]*|0x[0-9a-fA-F_]+|[1-9][0-9_]*(:[0-5]?[0-9])*)$",
    r"^(([-+]?[0-9][0-9_]*\.[0-9_]*|\.[0-9][0-9_]*)([eE][-+][0-9]+)?|[-+]?[0-9][0-9_]*(:[0-5]?[0-9])+\.[0-9_]*|[-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$",
    r"^[0-9]{4}-([0-9]{2}-[0-9]{2}|[0-9]{1,2}-[0-9]{1,2}([Tt]|[ \t]+)[0-9]{1,2}:[0-9]{2}:[0-9]{2}(\.[0-9]*)?([ \t]*(Z|[-+][0-9]{1,2}(:[0-9]{2})?))?)$",
];

#[expect(clippy::expect_used, reason = "the patterns are constant")]
static NUMBERS_AND_DATES: LazyLock<RegexSet> =
    LazyLock::new(|| RegexSet::new(PATTERNS).expect("the patterns are valid"));

/// The value that cloud-init sees, as far as a schema can tell.
pub fn value(node: &InputNode) -> Value {
    match &node.content {
        Content::Text(text) => text.as_str().into(),
        Content::Plain { typed, .. } => unquoted(typed.as_deref().unwrap_or_default()),
        Content::List(items) => items.iter().map(value).collect(),
        Content::Map(fields) => fields
            .iter()
            .map(|field| (key(&field.name), value(&field.value)))
            .collect(),
    }
}

/// A key as [`value`] has it.
pub fn key(name: &str) -> &str {
    &name[..name.floor_char_boundary(KEY_MAX)]
}

fn unquoted(typed: &str) -> Value {
    match typed {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => true.into(),
        "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => false.into(),
        _ => match NUMBERS_AND_DATES.matches(typed).iter().next() {
            // The schema limits no number but by its sign.
            Some(0) => typed.parse::<i64>().unwrap_or(1).into(),
            Some(_) => FRACTION.into(),
            None => typed.into(),
        },
    }
}

/// Whether Python prints a value that is no text as it was typed. It prints `0755` as `493`, and `yes` as `True`.
pub fn prints_as_typed(typed: &str) -> bool {
    let is_same = |printed: String| printed == typed;
    matches!(typed, "True" | "False")
        || typed
            .parse::<i128>()
            .is_ok_and(|it| is_same(it.to_string()))
        || typed
            .parse::<f64>()
            .is_ok_and(|it| is_same(format!("{it:?}")))
        || (typed.parse::<jiff::civil::Date>()).is_ok_and(|it| is_same(it.to_string()))
}

/// Whether a number is the mode that was meant: it is octal, or a usual mode that a program has written as decimal.
/// `644` is neither.
pub fn is_mode(typed: &str) -> bool {
    const USUAL: [u32; 12] = [
        0o400, 0o440, 0o444, 0o555, 0o600, 0o640, 0o644, 0o660, 0o664, 0o700, 0o750, 0o755,
    ];
    match typed.starts_with('0') {
        true => u32::from_str_radix(typed, 8).is_ok(),
        false => typed.parse().is_ok_and(|mode: u32| USUAL.contains(&mode)),
    }
}
