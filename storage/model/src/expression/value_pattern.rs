//! Ranges and lists in a value, as shells and host lists have them: `n[01-10,15]`, `{web,db}*`, `r[!a]`.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The most digits of a number in a range.
const DIGITS_MAX: usize = 12;

/// A pattern with `[…]` or `{…}`. It fits a whole value, or a host name before its domain. Letter case does not count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValuePattern(Vec<PatternPart>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum PatternPart {
    Letter(char),
    /// `?`
    AnyLetter,
    /// `*`
    AnyText,
    /// One letter that is in one of these ranges, or in none of them.
    Class {
        ranges: Vec<RangeInclusive<char>>,
        is_negated: bool,
    },
    /// A number that has at least as many digits as the first one.
    Numbers {
        from: Vec<char>,
        to: Vec<char>,
    },
    OneOf(Vec<Vec<PatternPart>>),
}

/// The positions in a value up to which a pattern has matched.
type Positions = BTreeSet<usize>;

impl ValuePattern {
    /// Reads a pattern. None if the text has neither `[` nor `{`.
    pub fn parse(text: &str) -> Result<Option<Self>, String> {
        let lower = text.to_lowercase();
        let (mut parts, mut rest) = (Vec::new(), lower.as_str());
        while let Some(start) = rest.find(['[', '{']) {
            let (before, set) = rest.split_at(start);
            let is_list = set.starts_with('{');
            let end = if is_list { '}' } else { ']' };
            let (inside, after) = set
                .get(1..)
                .and_then(|opened| opened.split_once(end))
                .ok_or_else(|| format!("the closing {end} is missing in `{text}`"))?;
            parts.extend(wildcards(before));
            let set = set_of(inside, is_list);
            parts.push(set.map_err(|why| format!("`{text}` is not a valid pattern: {why}"))?);
            rest = after;
        }
        let has_set = !parts.is_empty();
        parts.extend(wildcards(rest));
        Ok(has_set.then_some(Self(parts)))
    }

    /// Whether it fits a value.
    pub fn matches(&self, value: &str) -> bool {
        let letters = Vec::from_iter(value.chars().flat_map(char::to_lowercase));
        let ends = advance(&self.0, &letters, Positions::from([0]));
        let is_end = |end: &usize| letters.get(*end).is_none_or(|next| *next == '.');
        ends.iter().any(is_end)
    }
}

/// Where these parts can end, if they begin at one of `starts`.
fn advance(parts: &[PatternPart], letters: &[char], mut starts: Positions) -> Positions {
    for part in parts {
        let Some(&first) = starts.first() else {
            break;
        };
        let one_letter = |fits: &dyn Fn(&char) -> bool| {
            let fitting = starts
                .iter()
                .filter(|at| letters.get(**at).is_some_and(fits));
            fitting.map(|at| at + 1).collect()
        };
        starts = match part {
            PatternPart::Letter(wanted) => one_letter(&|letter| letter == wanted),
            PatternPart::AnyLetter => one_letter(&|_| true),
            PatternPart::AnyText => (first..=letters.len()).collect(),
            PatternPart::Class { ranges, is_negated } => one_letter(&|letter| {
                ranges.iter().any(|range| range.contains(letter)) != *is_negated
            }),
            PatternPart::Numbers { from, to } => {
                let spans = starts
                    .iter()
                    .flat_map(|at| (from.len()..=to.len()).map(move |width| *at..at + width));
                let fitting = spans.filter(|span| {
                    letters
                        .get(span.clone())
                        .is_some_and(|digits| is_between(digits, from, to))
                });
                fitting.map(|span| span.end).collect()
            }
            PatternPart::OneOf(items) => {
                let ends = items
                    .iter()
                    .flat_map(|item| advance(item, letters, starts.clone()));
                ends.collect()
            }
        };
    }
    starts
}

fn is_between(digits: &[char], from: &[char], to: &[char]) -> bool {
    let reaches_from = match digits.len() == from.len() {
        true => digits >= from,
        false => digits.first() != Some(&'0'),
    };
    digits.iter().all(char::is_ascii_digit)
        && reaches_from
        && (digits.len() < to.len() || digits <= to)
}

fn wildcards(text: &str) -> Vec<PatternPart> {
    let part = |letter| match letter {
        '*' => PatternPart::AnyText,
        '?' => PatternPart::AnyLetter,
        letter => PatternPart::Letter(letter),
    };
    text.chars().map(part).collect()
}

/// What stands in brackets or braces: `01-10,15`, `1:5`, `1..5`, `web,db`, `a-c` or `!a`.
fn set_of(inside: &str, is_list: bool) -> Result<PatternPart, String> {
    if inside.is_empty() || inside.contains(['[', '{']) {
        return Err(
            "write a range or a list between the brackets, as in [01-10] or {web,db}".to_owned(),
        );
    }
    if !is_list && !inside.contains(',') && bounds(inside).is_none() {
        return class(inside);
    }
    let items = inside
        .split(',')
        .map(str::trim)
        .map(|item| match bounds(item) {
            None if item.contains("..") => {
                Err("a range has two numbers, as in {01..10}".to_owned())
            }
            None => Ok(wildcards(item)),
            Some((from, to)) if (from.len(), from) > (to.len(), to) => {
                Err(format!("{from} comes after {to}"))
            }
            Some((from, to)) if is_number(from) => Ok(vec![PatternPart::Numbers {
                from: from.chars().collect(),
                to: to.chars().collect(),
            }]),
            Some((from, to)) => class(&format!("{from}-{to}")).map(|letters| vec![letters]),
        });
    items.collect::<Result<_, _>>().map(PatternPart::OneOf)
}

/// The two ends of a range of numbers or of letters.
fn bounds(item: &str) -> Option<(&str, &str)> {
    let (from, to) = ["..", "-", ":"]
        .into_iter()
        .find_map(|sign| item.split_once(sign))?;
    let is_letter =
        |text: &str| text.len() == 1 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
    (is_number(from) && is_number(to) || is_letter(from) && is_letter(to)).then_some((from, to))
}

fn is_number(text: &str) -> bool {
    (1..=DIGITS_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// A class of letters, as in `[abx-z]` or `[!0]`.
fn class(inside: &str) -> Result<PatternPart, String> {
    let negated = inside.strip_prefix(['!', '^']);
    let letters = Vec::from_iter(negated.unwrap_or(inside).chars());
    if letters.is_empty() || inside.contains([':', '/']) {
        return Err("a range has two numbers, as in [01-10]".to_owned());
    }
    let (mut ranges, mut rest) = (Vec::new(), letters.as_slice());
    loop {
        rest = match rest {
            [] => break,
            [from, '-', to, ..] if from > to => return Err(format!("{from} comes after {to}")),
            [from, '-', to, after @ ..] => {
                ranges.push(*from..=*to);
                after
            }
            [letter, after @ ..] => {
                ranges.push(*letter..=*letter);
                after
            }
        };
    }
    Ok(PatternPart::Class {
        ranges,
        is_negated: negated.is_some(),
    })
}
