//! The flags that choose objects by their labels and fields.

use std::collections::BTreeMap;

use clap::Args;
use muster_types::selector::{label_condition, quoted};

use crate::Error;

/// Which objects a command is about. All conditions must hold.
#[derive(Clone, Debug, Default, Args)]
#[group(id = "selector", multiple = true)]
pub struct Selector {
    /// Only those with this label: NAME, NAME=VALUE or NAME!=VALUE. Repeat the flag or use commas for several.
    #[arg(short, long, value_name = "LABEL[=VALUE]")]
    pub label: Vec<String>,
    /// Only those that meet this condition, as in 'name~web* and not locked'.
    ///
    /// Compare fields with =, !=, <, <=, >, >=, `in (A, B)` and ~ (a pattern). Combine them with `and`, `or`, `not`
    /// and parentheses.
    #[arg(long = "where", value_name = "EXPR")]
    pub conditions: Vec<String>,
}

impl Selector {
    /// Whether no flag was given.
    pub fn is_empty(&self) -> bool {
        self.label.is_empty() && self.conditions.is_empty()
    }

    /// All flags as one condition, if there are any.
    pub fn condition(&self) -> Result<Option<String>, Error> {
        let labels: Vec<&str> = self.label.iter().flat_map(|it| parts(it)).collect();
        check_possible(&labels)?;
        let labels = labels.into_iter().map(of_label);
        let all: Vec<String> = labels.chain(self.conditions.iter().cloned()).collect();
        Ok(match all.as_slice() {
            [] => None,
            [one] => Some(one.clone()),
            all => Some(format!("({})", all.join(") and ("))),
        })
    }
}

/// The parts between commas. Those in `rack in (r1,r2)` and `rack=r[1,2]` do not count.
fn parts(text: &str) -> impl Iterator<Item = &str> {
    let mut depth = 0_usize;
    let is_balanced =
        text.matches(['(', '[', '{']).count() == text.matches([')', ']', '}']).count();
    text.split(move |c| {
        match c {
            '(' | '[' | '{' if is_balanced => depth += 1,
            ')' | ']' | '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        c == ',' && depth == 0
    })
}

/// A label has one value, so two values for it would match nothing.
fn check_possible(labels: &[&str]) -> Result<(), Error> {
    let mut values = BTreeMap::new();
    for (name, value) in labels.iter().filter_map(|it| it.split_once('=')) {
        if let Some(other) = values.insert(name.trim(), value)
            && other != value
            && !name.ends_with(['!', '<', '>'])
        {
            return Err(Error::Usage(format!(
                "all labels must hold, and `{name}` cannot have two values; for either one, write -l '{name} in ({other}, {value})'"
            )));
        }
    }
    Ok(())
}

/// The condition for one label. It may also be written as for kubectl: `!rack`, `rack==r1`, `rack in (r1,r2)`.
fn of_label(label: &str) -> String {
    let label = label.trim_start();
    if let Some(name) = label.strip_prefix('!') {
        return format!("not {}", of_label(name));
    }
    let end = label.find(|c: char| c.is_whitespace() || "=!~<>".contains(c));
    let (name, rest) = label.split_at(end.unwrap_or(label.len()));
    let field = quoted(&format!("labels.{name}"));
    let mut signs = ["=~", "==", "=", "!="].into_iter();
    match signs.find_map(|sign| Some((sign, rest.trim_start().strip_prefix(sign)?))) {
        Some(("=~", _)) | None => format!("{field} {}", rest.trim()),
        Some((sign, value)) => {
            let value = if rest.starts_with(' ') {
                value.trim()
            } else {
                value
            };
            let is_plain = |c: char| c.is_ascii_alphanumeric() || "[]{},-.:_".contains(c);
            let ends = [('[', ']'), ('{', '}')];
            let has_range = ends
                .iter()
                .any(|(start, end)| value.contains(*start) && value.contains(*end));
            match has_range && value.chars().all(is_plain) {
                true => format!("{field}{sign}{value}"),
                false => label_condition(&format!("{name}{}{value}", sign.replace("==", "="))),
            }
        }
    }
}
