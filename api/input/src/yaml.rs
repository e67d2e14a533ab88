//! Writes YAML that means the same to readers of version 1.1 and 1.2. A text that one of them could
//! take for a number, a date or a boolean is in quotes.

use muster_model::ObjectKind;
use serde::{Serialize, Serializer};
use serde_json::{Map, Value, json};
use serde_saphyr::DoubleQuoted;

/// Words that some readers or people do not take for text.
const WORDS: [&str; 10] = [
    "y", "n", "yes", "no", "on", "off", "true", "false", "null", "none",
];

/// Characters that turn the text on a terminal. The library would print them as they are.
const TURNING: [char; 9] = [
    '\u{202a}', '\u{202b}', '\u{202c}', '\u{202d}', '\u{202e}', '\u{2066}', '\u{2067}', '\u{2068}',
    '\u{2069}',
];

/// A document.
pub fn yaml(value: &Value) -> String {
    let options = serde_saphyr::ser_options! { folded_wrap_chars: usize::MAX };
    // JSON is YAML too.
    let text = serde_saphyr::to_string_with_options(&Spelled(value), options)
        .unwrap_or_else(|_| format!("{value}\n"));
    if !text.contains(TURNING) {
        return text;
    }
    TURNING.into_iter().fold(text, |text, sign| {
        text.replace(
            &format!("\\0{sign}"),
            &format!("\\u{:04x}", u32::from(sign)),
        )
    })
}

/// An object as YAML, with its kind and key first.
pub fn document(kind: ObjectKind, fields: &Map<String, Value>) -> String {
    let mut fields = Vec::from_iter(fields);
    fields.sort_by_key(|(name, _)| (*name != "kind", *name != kind.key_field()));
    fields
        .into_iter()
        .map(|(name, value)| yaml(&json!({name: value})))
        .collect()
}

/// A value with more quotes than the library needs, so that all MACs, addresses and versions look alike.
struct Spelled<'a>(&'a Value);

impl Serialize for Spelled<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Array(items) => serializer.collect_seq(items.iter().map(Spelled)),
            Value::Object(fields) => serializer.collect_map(
                fields
                    .iter()
                    .map(|(name, value)| (marked(name), Spelled(value))),
            ),
            Value::String(text) if !is_words(text) && !is_lines(text) => {
                DoubleQuoted(marked(text)).serialize(serializer)
            }
            other => other.serialize(serializer),
        }
    }
}

/// Puts a 0 before each character that turns the text. That gets it into quotes, where [`yaml`] writes an escape for both.
fn marked(text: &str) -> String {
    let with_mark = |sign: char| {
        TURNING
            .contains(&sign)
            .then_some('\0')
            .into_iter()
            .chain([sign])
    };
    text.chars().flat_map(with_mark).collect()
}

/// A text that begins with a letter is no number, no date and no YAML syntax.
fn is_words(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || " /._-+@=,()".contains(c))
        && !WORDS.iter().any(|word| word.eq_ignore_ascii_case(text))
}

/// Whether a text is best shown line by line.
fn is_lines(text: &str) -> bool {
    text.contains('\n') && !text.starts_with([' ', '\t', '\n']) && !text.contains(TURNING)
}

#[cfg(test)]
mod tests {
    use crate::read;
    use serde_json::json;

    use super::*;

    #[test]
    fn what_any_reader_could_take_for_something_else_is_quoted() {
        for text in [
            "52:54:00:00:00:50",
            "no",
            "Yes",
            "off",
            "y",
            "N",
            "true",
            "NULL",
            "~",
            "",
            " a",
            "a ",
            "12",
            "on",
            "012",
            "0o12",
            "0123",
            "0x1f",
            "0o17",
            "1_000",
            "1e3",
            "1.10",
            "+1",
            "-1",
            ".5",
            ".inf",
            ".nan",
            "2026-12-19",
            "2026-12-19 10:00:00",
            "12:30:45",
            "=",
            "<<",
            "-",
            "- a",
            "?",
            "a: b",
            "a #b",
            "#a",
            "&a",
            "*a",
            "!a",
            "|",
            ">",
            "%a",
            "@a",
            "`a",
            "{a",
            "[a",
            "'a",
            "\"a",
            "a\tb",
            "a\u{85}b",
            "a\u{feff}b",
            "---",
        ] {
            let line = yaml(&json!({ "name": text }));
            assert!(
                line.starts_with("name: \"") && line.ends_with("\"\n"),
                "{line}"
            );
            let name = yaml(&json!({ text: 1 }));
            assert!(name.starts_with('"'), "{name}");
        }
        for text in ["machine-1", "m1", "/boot/vmlinuz", "a b", "snponly.efi"] {
            assert_eq!(yaml(&json!(text)), format!("{text}\n"));
        }
    }

    #[test]
    fn what_is_printed_can_be_read_again() {
        let value = json!({
            "name": "m1", "macs": ["52:54:00:00:00:50"], "none": null, "empty": {}, "no": [],
            "params": {"a": [[1, -2.5], [], {"b": {"c": "d"}}], "43": true, "big": 1e21, "small": 1e-7},
            "texts": ["a\nb", "a\n", "a\n\n", "a\n\n  b\n", " a\nb", "\na", "a\r\nb", "\n", "# a\n- b\n",
                "tab\tin\nlines", "\u{1f600}", "back\\slash \"quoted\""],
            "last": "x\n\n", "z\u{202e}": ["\0\u{2066}\\0\u{202e}", "a\n\u{202e}b"],
        });
        let text = yaml(&value);
        let read = read::documents(text.as_bytes()).unwrap();
        let read: Vec<Value> = read.into_iter().map(Value::from).collect();
        assert_eq!(read, std::slice::from_ref(&value), "{text}");
        assert_eq!(
            serde_saphyr::from_str::<Value>(&text).unwrap(),
            value,
            "{text}"
        );
        assert_eq!(
            text.lines().take(3).collect::<Vec<_>>(),
            ["empty: {}", "last: |+", "  x"]
        );
        assert!(!text.contains(TURNING), "{text}");
    }

    #[test]
    fn lists_are_not_indented_and_long_lines_are_not_folded() {
        let long = "word ".repeat(30) + "end";
        let value = json!({"a": [{"b": [[1, 2], []], "c": {"d": "x\ny\n"}}, "aa:bb:cc:00:00:01"], "e": long, "f": 1e21});
        let expected = format!(
            "a:\n- b:\n  - - 1\n    - 2\n  - []\n  c:\n    d: |\n      x\n      y\n- \"aa:bb:cc:00:00:01\"\ne: {long}\nf: 1.0e+21\n"
        );
        assert_eq!(yaml(&value), expected);
    }
}
