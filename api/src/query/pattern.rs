//! Turns the patterns that people know into regular expressions: those of shells, host lists and `grep`.
//!
//! A text keeps its plain meaning beside them, because a description may really contain `[old]` or `a|b`.

use std::sync::LazyLock;

use regex::{Regex, RegexBuilder, escape};

use super::field::{Field, Holds};

/// The most memory of a pattern, in bytes.
const BYTES_MAX: usize = 1 << 20;

/// The most digits of a number in a range.
const DIGITS_MAX: usize = 12;

/// What only regular expressions have.
static REGEX_MARK: LazyLock<Result<Regex, regex::Error>> = LazyLock::new(|| {
    Regex::new(r"\\[dws.]|\||[.\])]\+|\[\[:|[\])]\{\d+,?\d*\}|\(\?|(^|[-_)])\.\*")
});

/// A range of a host list. A regular expression would read it as single digits.
static RANGE: LazyLock<Result<Regex, regex::Error>> =
    LazyLock::new(|| Regex::new(r"\[\d+-\d\d+\]"));

/// The pattern after `~`. After `=~`, as in Perl and Prometheus, `.*` belongs to a regular expression.
pub fn read(field: &Field, text: &str, is_after_equals: bool) -> Result<Regex, String> {
    if text.is_empty() {
        return Err("the pattern is empty; write `*` to match everything".to_owned());
    }
    if text.starts_with('^') || text.ends_with('$') {
        return compile(text, text);
    }
    if field.holds == Holds::Address && text.contains(['/', '-']) && !text.contains('[') {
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
    let foreign = match in_slashes.filter(|_| is_name).or(is_regex.then_some(text)) {
        // One that matches the empty text would select everything.
        Some(regex) => compile(regex, text)
            .map(|it| (!it.is_match("") || regex == ".*").then(|| regex.to_owned())),
        None if field.holds == Holds::Mac && !text.contains(['[', '{']) => {
            Ok(Some(part_of_mac(text)))
        }
        None => with_sets(text),
    };
    let plain = match text.contains(['*', '?']) {
        true => format!("^{}$", wildcards(text)),
        false => escape(text),
    };
    match foreign {
        Ok(Some(foreign)) => compile(&format!("(?s){plain}|(?:{foreign})"), text),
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
        Ok(None) | Err(_) => compile(&format!("(?s){plain}"), text),
    }
}

/// The pattern for a value after `=` that has a range or alternatives, as `n[01-10]` has.
pub fn of_value(text: &str) -> Result<Option<Regex>, String> {
    with_sets(text)?.map(|it| compile(&it, text)).transpose()
}

/// What somebody may have meant by a text that looks like a pattern of another tool, and how to write that.
pub fn second_reading(text: &str, is_pattern: bool) -> Option<(Regex, String)> {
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

fn compile(expression: &str, typed: &str) -> Result<Regex, String> {
    let built = RegexBuilder::new(expression)
        .case_insensitive(true)
        .size_limit(BYTES_MAX)
        .build();
    built.map_err(|error| format!("`{typed}` is not a valid pattern: {error}"))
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

/// The expression for a pattern with `[…]` or `{…}`. It fits a whole value, or a host name before its domain.
fn with_sets(text: &str) -> Result<Option<String>, String> {
    let (mut expression, mut rest) = (String::new(), text);
    while let Some(start) = rest.find(['[', '{']) {
        let (before, set) = rest.split_at(start);
        let is_list = set.starts_with('{');
        let end = if is_list { '}' } else { ']' };
        let (inside, after) = set[1..]
            .split_once(end)
            .ok_or_else(|| format!("the closing {end} is missing in `{text}`"))?;
        let set = set_of(inside, is_list)
            .map_err(|why| format!("`{text}` is not a valid pattern: {why}"))?;
        expression += &format!("{}(?:{set})", wildcards(before));
        rest = after;
    }
    Ok((rest != text).then(|| format!(r"^{expression}{}(?:\..*)?$", wildcards(rest))))
}

/// What stands in brackets or braces: `01-10,15`, `1:5`, `1..5`, `web,db`, `a-c` or `!a`.
fn set_of(inside: &str, is_list: bool) -> Result<String, String> {
    let is_number = |text: &str| {
        (1..=DIGITS_MAX).contains(&text.len()) && text.bytes().all(|it| it.is_ascii_digit())
    };
    let range = |item: &'_ str| -> Option<(String, String)> {
        let (from, to) = ["..", "-", ":"]
            .into_iter()
            .find_map(|sign| item.split_once(sign))?;
        let is_letter =
            |text: &str| text.len() == 1 && text.bytes().all(|it| it.is_ascii_alphabetic());
        (is_number(from) && is_number(to) || is_letter(from) && is_letter(to))
            .then(|| (from.to_owned(), to.to_owned()))
    };
    if inside.is_empty() || inside.contains(['[', '{']) {
        return Err(
            "write a range or a list between the brackets, as in [01-10] or {web,db}".to_owned(),
        );
    }
    if !is_list && !inside.contains(',') && range(inside).is_none() {
        if inside.contains([':', '/']) {
            return Err("a range has two numbers, as in [01-10]".to_owned());
        }
        let (not, letters) = inside
            .strip_prefix(['!', '^'])
            .map_or(("", inside), |it| ("^", it));
        return Ok(format!("[{not}{}]", escape(letters).replace(r"\-", "-")));
    }
    let items = inside
        .split(',')
        .map(str::trim)
        .map(|item| match range(item) {
            None if item.contains("..") => {
                Err("a range has two numbers, as in {01..10}".to_owned())
            }
            None => Ok(wildcards(item)),
            Some((from, to)) if (from.len(), &from) > (to.len(), &to) => {
                Err(format!("{from} comes after {to}"))
            }
            Some((from, to)) if is_number(&from) => Ok(numbers(&from, &to)),
            Some((from, to)) => Ok(format!("[{from}-{to}]")),
        });
    Ok(items.collect::<Result<Vec<_>, _>>()?.join("|"))
}

/// The numbers of a range. They have at least as many digits as the first one.
fn numbers(from: &str, to: &str) -> String {
    let of_width = (from.len()..=to.len()).map(|width| {
        let (least, most) = (format!("1{}", "0".repeat(width - 1)), "9".repeat(width));
        let from = if width == from.len() { from } else { &least };
        let to = if width == to.len() { to } else { &most };
        between(from.as_bytes(), to.as_bytes())
    });
    Vec::from_iter(of_width).join("|")
}

/// The numbers between two that have equally many digits.
fn between(from: &[u8], to: &[u8]) -> String {
    let ([low, from @ ..], [high, to @ ..]) = (from, to) else {
        return String::new();
    };
    let (zeros, nines) = (vec![b'0'; from.len()], vec![b'9'; from.len()]);
    let any = |low: u8, high: u8| {
        format!(
            "[{}-{}][0-9]{{{}}}",
            char::from(low),
            char::from(high),
            from.len()
        )
    };
    if low == high {
        return format!("{}{}", char::from(*low), between(from, to));
    }
    if from == zeros && to == nines {
        return any(*low, *high);
    }
    let mut parts = vec![
        format!("{}{}", char::from(*low), between(from, &nines)),
        format!("{}{}", char::from(*high), between(&zeros, to)),
    ];
    parts.extend((high.saturating_sub(*low) > 1).then(|| any(low + 1, high - 1)));
    format!("(?:{})", parts.join("|"))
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
