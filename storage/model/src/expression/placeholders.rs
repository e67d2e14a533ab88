//! Fills in `$PARAM` and `{{ VARIABLE }}` in selectors and names. They are filled in at the order.

use super::lexer::{Lexer, is_in_name};
use super::{KnownVariable, Lookup, Variable, as_text};

/// The longest text with placeholders, in bytes, before and after they are filled in.
const LENGTH_MAX: usize = 4096;

/// The text with the values of its placeholders. The error says which of them has none.
pub fn fill_in(text: &str, lookup: Lookup<'_>) -> Result<String, String> {
    let mut filled = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        match placeholder(rest)? {
            Some((variable, after)) => {
                filled.push_str(&value_of(&variable, lookup)?);
                rest = after;
            }
            None => {
                filled.push(first);
                rest = rest.strip_prefix(first).unwrap_or_default();
            }
        }
        if filled.len().max(text.len()) > LENGTH_MAX {
            return Err(format!("it can have at most {LENGTH_MAX} bytes"));
        }
    }
    Ok(filled)
}

/// The text with a word for each placeholder, so that its form can be checked before any order.
pub fn check_placeholders(text: &str) -> Result<String, String> {
    fill_in(text, &|_| KnownVariable::text("x"))
}

/// The placeholder with which a text begins, and what follows it.
fn placeholder(text: &str) -> Result<Option<(Variable, &str)>, String> {
    if let Some(named) = text.strip_prefix('$') {
        let after = named.trim_start_matches(is_in_name);
        let name = named.strip_suffix(after).filter(|it| !it.is_empty());
        return Ok(name.map(|it| (Variable::Param(it.to_owned()), after)));
    }
    let Some(open) = text.strip_prefix("{{") else {
        return Ok(None);
    };
    let (inside, after) = open.split_once("}}").ok_or("a `{{` is not closed")?;
    let mut words = Lexer::of(inside);
    let variable = words.variable("write params.NAME, machine.name or machine.labels.NAME")?;
    words.end()?;
    match variable {
        Variable::Output(_)
        | Variable::HasAgent
        | Variable::HasBmc
        | Variable::HasOs
        | Variable::JobFailed => Err(format!(
            "{variable} is not known at the order; ask for it in `when`"
        )),
        _ => Ok(Some((variable, after))),
    }
}

fn value_of(variable: &Variable, lookup: Lookup<'_>) -> Result<String, String> {
    match lookup(variable) {
        KnownVariable::Value(value) => Ok(as_text(&value)),
        KnownVariable::Secret => Err(format!("{variable} is a secret, and cannot be used here")),
        KnownVariable::Undefined => Err(format!("{variable} has no value; set it")),
    }
}
