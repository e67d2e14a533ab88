//! Reads the patterns that people know: those of shells, host lists and `grep`.
//!
//! A text keeps its plain meaning beside them, because a description may really contain `[old]` or `a|b`.

use std::sync::LazyLock;

use muster_storage::model::ValuePattern;
use regex::{Regex, RegexBuilder, escape};

use super::field::{Field, Holds};

/// The most memory of a pattern, in bytes.
const BYTES_MAX: usize = 1 << 20;

/// What only regular expressions have.
static REGEX_MARK: LazyLock<Result<Regex, regex::Error>> = LazyLock::new(|| {
    Regex::new(r"\\[dws.]|\||[.\])]\+|\[\[:|[\])]\{\d+,?\d*\}|\(\?|(^|[-_)])\.\*")
});

/// A range of a host list. A regular expression would read it as single digits.
static RANGE: LazyLock<Result<Regex, regex::Error>> =
    LazyLock::new(|| Regex::new(r"\[\d+-\d\d+\]"));

/// What a text must look like.
#[derive(Clone, Debug, Default)]
pub struct Pattern {
    regex: Option<Regex>,
    /// It fits what this fits, too.
    with_sets: Option<ValuePattern>,
}

impl Pattern {
    pub fn is_match(&self, text: &str) -> bool {
        self.regex
            .as_ref()
            .is_some_and(|regex| regex.is_match(text))
            || self
                .with_sets
                .as_ref()
                .is_some_and(|pattern| pattern.matches(text))
    }
}

/// The pattern after `~`. After `=~`, as in Perl and Prometheus, `.*` belongs to a regular expression.
pub fn read(field: &Field, text: &str, is_after_equals: bool) -> Result<Pattern, String> {
    if text.is_empty() {
        return Err("the pattern is empty; write `*` to match everything".to_owned());
    }
    if text.starts_with('^') || text.ends_with('$') {
        return compile(text, text);
    }
    if matches!(field.holds, Holds::Address | Holds::Address6)
        && text.contains(['/', '-'])
        && !text.contains('[')
    {
        return Err(format!(
            "no address contains `{text}`; use `in` for a network, and >= and <= for a range"
        ));
    }
    let is_name = field.path == "name";
    let is_regex = REGEX_MARK.as_ref().is_ok_and(|it| it.is_match(text))
        || is_after_equals && text.contains(".*");
    if is_regex && is_name && RANGE.as_ref().is_ok_and(|it| it.is_match(text)) {
        return Err(format!(
            "`{text}` mixes a range of numbers with a regular expression; write a pattern such as {{n,m}}[01-10]*"
        ));
    }
    let in_slashes = text.strip_prefix('/').and_then(|it| it.strip_suffix('/'));
    let plain = match text.contains(['*', '?']) {
        true => format!("(?s)^{}$", wildcards(text)),
        false => format!("(?s){}", escape(text)),
    };
    let plain_or = |regex: &str| compile(&format!("{plain}|(?:{regex})"), text);
    let foreign = match in_slashes.filter(|_| is_name).or(is_regex.then_some(text)) {
        // One that matches the empty text would select everything.
        Some(regex) => compile(regex, text).and_then(|alone| {
            (!alone.is_match("") || regex == ".*")
                .then(|| plain_or(regex))
                .transpose()
        }),
        None if field.holds == Holds::Mac && !text.contains(['[', '{']) => {
            plain_or(&part_of_mac(text)).map(Some)
        }
        None => {
            let regex = compile(&plain, text)?.regex;
            of_value(text).map(|found| found.map(|sets| Pattern { regex, ..sets }))
        }
    };
    match foreign {
        Ok(Some(pattern)) => Ok(pattern),
        Err(why) if is_name => Err(why),
        Ok(None)
            if is_name
                && text
                    .contains(|c: char| !c.is_ascii_alphanumeric() && !"._-+:@/*?".contains(c)) =>
        {
            Err(format!(
                "no name matches `{text}`; write a pattern such as web*, web[01-10] or {{web,db}}*, or a regular expression \
             that begins with ^"
            ))
        }
        Ok(None) | Err(_) => compile(&plain, text),
    }
}

/// The pattern for a value after `=` that has a range or alternatives, as `n[01-10]` has.
pub fn of_value(text: &str) -> Result<Option<Pattern>, String> {
    let pattern = |sets| Pattern {
        regex: None,
        with_sets: Some(sets),
    };
    Ok(ValuePattern::parse(text)?.map(pattern))
}

/// What somebody may have meant by a text that looks like a pattern of another tool, and how to write that.
pub fn second_reading(text: &str, is_pattern: bool) -> Option<(Pattern, String)> {
    // Beside `??`, `.*` is the end of a shell's pattern, as in `web-??.*`.
    let has_any_text = text.contains(".*") && !text.contains("??");
    let expression = if has_any_text && !text.starts_with('^') && !text.ends_with('$') {
        format!("^{text}")
    } else if text.contains("[0-9]") || text.contains("[a-z]") {
        format!("^{}", text.trim_start_matches('^'))
    } else if text.contains('|') && !is_pattern {
        format!("^({text})$")
    } else if text.contains('%') || !is_pattern && text.contains(['*', '?']) {
        let glob = text.replace('%', "*");
        return Some((
            compile(&format!("^{}$", wildcards(&glob)), text).ok()?,
            glob,
        ));
    } else {
        return None;
    };
    Some((compile(&expression, text).ok()?, expression))
}

fn compile(expression: &str, typed: &str) -> Result<Pattern, String> {
    let built = RegexBuilder::new(expression)
        .case_insensitive(true)
        .size_limit(BYTES_MAX)
        .build();
    let regex = built.map_err(|error| format!("`{typed}` is not a valid pattern: {error}"))?;
    Ok(Pattern {
        regex: Some(regex),
        with_sets: None,
    })
}

fn wildcards(text: &str) -> String {
    escape(text).replace(r"\*", ".*").replace(r"\?", ".")
}

/// A part of a MAC, with any separators or none.
fn part_of_mac(text: &str) -> String {
    let digits = text.chars().filter(|c| !":-.".contains(*c));
    let digits = Vec::from_iter(digits.map(|c| wildcards(&c.to_string()))).join(":?");
    match text.contains(['-', '.']) || !text.contains(':') {
        true if text.contains(['*', '?']) => format!("^{digits}$"),
        true if !digits.is_empty() => {
            let digits = Vec::from_iter(text.chars().filter(|c| !":-.".contains(*c)));
            let pairs = digits.chunks(2).map(|it| escape(&String::from_iter(it)));
            format!("(^|:){}", Vec::from_iter(pairs).join(":"))
        }
        _ => escape(text),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn a_range_has_exactly_its_numbers() {
        for (from, to, width) in [
            (1, 10, 2),
            (0, 9, 1),
            (7, 1203, 1),
            (95, 105, 3),
            (18, 21, 1),
            (5, 5, 1),
        ] {
            let text = format!("n[{from:0width$}-{to:0width$}]");
            let pattern = of_value(&text).unwrap().unwrap();
            for number in 0..1300 {
                let name = format!("n{number:0width$}");
                assert_eq!(
                    pattern.is_match(&name),
                    (from..=to).contains(&number),
                    "{text}: {name}"
                );
            }
        }
    }
}
