//! Writes Tera: escapes plain text, takes secrets out of it, and puts tags on lines of their own.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::Surroundings;
use crate::machines::PASSWORD;
use crate::site::HASH;

static BRACES: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\{+[{%#]|\{$").ok());

/// A part of a Tera template.
pub enum TeraPart {
    Text(String),
    /// An expression that is printed.
    Print(String),
    /// What stands in `{% %}`.
    Tag(String),
    /// Finished Tera.
    Tera(String),
}

/// `text` as a string of Tera.
pub fn quoted(text: &str) -> String {
    let text = text.replace('\\', "\\\\").replace('"', "\\\"");
    format!(
        "\"{}\"",
        text.replace('\n', "\\n")
            .replace('\r', "\\r")
            .replace('\t', "\\t")
    )
}

pub fn without_secrets(text: &str, around: &mut dyn Surroundings) -> Vec<TeraPart> {
    let hashes = HASH.iter().flat_map(|it| it.find_iter(text));
    let passwords = PASSWORD
        .iter()
        .flat_map(|it| it.captures_iter(text))
        .filter_map(|it| it.iter().skip(1).flatten().next());
    let mut secrets: Vec<_> = passwords.chain(hashes).collect();
    secrets.sort_by_key(|it| it.start());
    let mut parts = Vec::new();
    let mut done = 0;
    for secret in secrets {
        let start = secret.start().max(done);
        if start < secret.end() {
            parts.push(TeraPart::Text(text[done..start].into()));
            parts.push(TeraPart::Print(around.secret(&text[start..secret.end()])));
            done = secret.end();
        }
    }
    parts.push(TeraPart::Text(text[done..].into()));
    parts.retain(|it| !matches!(it, TeraPart::Text(text) if text.is_empty()));
    parts
}

pub fn write(parts: &[TeraPart]) -> String {
    let mut tera = String::new();
    for (at, part) in parts.iter().enumerate() {
        match part {
            TeraPart::Text(text) => {
                let escaped = |found: &Captures| format!("{{{{ {} }}}}", quoted(&found[0]));
                tera.extend(BRACES.as_ref().map(|it| it.replace_all(text, escaped)));
            }
            TeraPart::Print(code) => tera += &format!("{{{{ {code} }}}}"),
            TeraPart::Tera(text) => tera += text,
            TeraPart::Tag(code) => {
                // `-%}` takes the line end away, but also all blanks after it.
                let may_trim = parts.get(at + 1).is_some_and(|next| match next {
                    TeraPart::Text(text) | TeraPart::Tera(text) => {
                        text.starts_with(|it: char| !it.is_whitespace())
                    }
                    TeraPart::Print(_) | TeraPart::Tag(_) => true,
                });
                let has_line = may_trim && (tera.is_empty() || tera.ends_with('\n'));
                tera += &format!("{{% {code} {}", if has_line { "-%}\n" } else { "%}" });
            }
        }
    }
    tera
}
