//! Reads a condition such as `labels.rack in (r1, r2) and not locked`.

use std::cmp::Ordering;
use std::net::Ipv4Addr;

use muster_storage::model::Mac;
use muster_types::Problem;
use muster_types::nearest::advice;
use muster_types::resource::Resource;
use muster_types::selector::label_condition;
use regex::RegexBuilder;

use super::condition::{Bound, Condition, Test, number, time};
use super::field::{Field, Holds};

/// The longest condition, in bytes. There is room for a list of a thousand names.
const LENGTH_MAX: usize = 16 << 10;

/// The deepest nesting of parentheses and `not`.
const DEPTH_MAX: usize = 32;

/// The most patterns in a condition, and the most memory of each one, in bytes.
const PATTERNS_MAX: usize = 32;
const PATTERN_BYTES_MAX: usize = 1 << 20;

impl Condition {
    /// Reads a condition. An empty text is refused: it may come from a variable that was not set.
    ///
    /// # Errors
    /// When it is not valid for this resource. The problem names `parameter`.
    pub fn parse(resource: Resource, parameter: &str, text: &str) -> Result<Self, Problem> {
        let mut parser = Parser {
            resource,
            rest: text,
            patterns: 0,
        };
        let parsed = parser.whole();
        parsed.map_err(|problem| Problem::of_parameter(parameter, &problem))
    }

    /// Reads the parameters `where` and `label`. Both must hold.
    pub fn selector(
        resource: Resource,
        text: Option<&str>,
        label: Option<&str>,
    ) -> Result<Self, Problem> {
        let label = label.map(|it| Self::parse(resource, "label", &label_condition(it)));
        let text = text.map(|it| Self::parse(resource, "where", it));
        let both = label.into_iter().chain(text);
        both.collect::<Result<_, _>>().map(Self::All)
    }

    fn negated(self) -> Self {
        Self::Not(Box::new(self))
    }
}

type Parsed<T> = Result<T, String>;

struct Parser<'a> {
    resource: Resource,
    rest: &'a str,
    patterns: usize,
}

impl Parser<'_> {
    fn whole(&mut self) -> Parsed<Condition> {
        if self.rest.len() > LENGTH_MAX {
            return Err(format!("a condition can have at most {LENGTH_MAX} bytes"));
        }
        let condition = self.any(0)?;
        match self.rest.trim() {
            "" => Ok(condition),
            _ => Err(self.expected("a comparison, `and` or `or`")
                + "; put a value in quotes if it has spaces"),
        }
    }

    fn any(&mut self, depth: usize) -> Parsed<Condition> {
        let mut parts = vec![self.all(depth)?];
        while self.keyword("or") || self.sign("||") {
            parts.push(self.all(depth)?);
        }
        Ok(Condition::Any(parts))
    }

    fn all(&mut self, depth: usize) -> Parsed<Condition> {
        let mut parts = vec![self.one(depth)?];
        while self.keyword("and") || self.sign("&&") || self.sign(",") {
            parts.push(self.one(depth)?);
        }
        Ok(Condition::All(parts))
    }

    fn one(&mut self, depth: usize) -> Parsed<Condition> {
        if depth > DEPTH_MAX {
            return Err(format!(
                "a condition can be nested at most {DEPTH_MAX} levels deep"
            ));
        }
        if self.keyword("not") || self.sign("!") {
            return self.one(depth + 1).map(Condition::negated);
        }
        if self.sign("(") {
            let inner = self.any(depth + 1)?;
            return self
                .sign(")")
                .then_some(inner)
                .ok_or_else(|| self.expected("`)`"));
        }
        let (name, _) = self.word("a field, as in `name=m1`,", "=!<>~(),&|")?;
        self.comparison(&Field::new(self.resource, &name)?)
    }

    fn comparison(&mut self, field: &Field) -> Parsed<Condition> {
        let signs = ["==", "=~", "=", "!=", "!~", "~", "<=", "<", ">=", ">"];
        let test = |test| Condition::Test(field.clone(), test);
        match signs.into_iter().find(|sign| self.sign(sign)) {
            Some("=" | "==") => equals(field, self.value("")?),
            Some("!=") => equals(field, self.value("")?).map(Condition::negated),
            Some("~" | "=~") => self.pattern().map(test),
            Some("!~") => self.pattern().map(test).map(Condition::negated),
            Some("<") => self.bound(field, Ordering::is_lt).map(test),
            Some("<=") => self.bound(field, Ordering::is_le).map(test),
            Some(">") => self.bound(field, Ordering::is_gt).map(test),
            Some(_) => self.bound(field, Ordering::is_ge).map(test),
            None if self.keyword("in") => self.list(field),
            None if self.keyword("not") => match self.keyword("in") {
                true => self.list(field).map(Condition::negated),
                false => Err(self.expected("`in`")),
            },
            None => Ok(test(Test::IsSet)),
        }
    }

    /// Values in parentheses or brackets, or one value. A network also stands for all its addresses.
    fn list(&mut self, field: &Field) -> Parsed<Condition> {
        let mut brackets = [("(", ")"), ("[", "]")].into_iter();
        let end = brackets.find_map(|(start, end)| self.sign(start).then_some(end));
        let mut parts = Vec::new();
        loop {
            let value = self.value("]")?;
            let network = value.0.parse().map(Test::Within);
            if network.is_err() || field.holds != Holds::Address {
                parts.push(equals(field, value)?);
            }
            parts.extend(network.map(|test| Condition::Test(field.clone(), test)));
            match end {
                Some(_) if self.sign(",") => {}
                Some(end) if !self.sign(end) => {
                    return Err(self.expected(&format!("`,` or `{end}`")));
                }
                _ => return Ok(Condition::Any(parts)),
            }
        }
    }

    fn pattern(&mut self) -> Parsed<Test> {
        self.patterns += 1;
        if self.patterns > PATTERNS_MAX {
            return Err(format!(
                "a condition can have at most {PATTERNS_MAX} patterns"
            ));
        }
        let (text, _) = self.value("")?;
        let expression = if text.is_empty() {
            return Err("the pattern is empty; write `*` to match everything".to_owned());
        } else if text.starts_with('^') || text.ends_with('$') {
            text.clone()
        } else if text.contains(['*', '?']) {
            let parts = text.chars().map(|c| match c {
                '*' => ".*".to_owned(),
                '?' => ".".to_owned(),
                c => regex::escape(&c.to_string()),
            });
            format!("(?s)^{}$", parts.collect::<String>())
        } else {
            regex::escape(&text)
        };
        let built = RegexBuilder::new(&expression)
            .case_insensitive(true)
            .size_limit(PATTERN_BYTES_MAX)
            .build();
        built
            .map(Test::Matches)
            .map_err(|error| format!("`{text}` is not a valid pattern: {error}"))
    }

    fn bound(&mut self, field: &Field, is_wanted: fn(Ordering) -> bool) -> Parsed<Test> {
        let (text, _) = self.value("")?;
        let text = checked(field, text)?;
        let known = number(&text).map(Bound::Number);
        let known = known.or_else(|| text.parse().ok().map(Bound::Address));
        let known = known.or_else(|| time(&text).map(Bound::Time));
        Ok(Test::Compares(
            known.unwrap_or(Bound::Text(text)),
            is_wanted,
        ))
    }

    fn value(&mut self, also_ends: &str) -> Parsed<(String, bool)> {
        self.word("a value", &format!("(),&|=<>{also_ends}"))
    }

    /// A text up to a space or one of `ends`, or a text in quotes. Also returns whether it was in quotes.
    fn word(&mut self, what: &str, ends: &str) -> Parsed<(String, bool)> {
        let rest = self.rest.trim_start();
        let mut chars = rest.chars();
        match chars.next() {
            Some(quote @ ('"' | '\'')) => {
                let mut text = String::new();
                while let Some(c) = chars.next() {
                    if c == quote {
                        self.rest = chars.as_str();
                        return Ok((text, true));
                    }
                    let escapes = c == '\\' && chars.as_str().starts_with([quote, '\\']);
                    text.extend(if escapes { chars.next() } else { Some(c) });
                }
                Err(format!("the closing {quote} is missing"))
            }
            Some('“' | '”' | '„' | '‘' | '’') => {
                Err("write straight quotes (\") instead of typographic ones".to_owned())
            }
            _ => {
                let end = rest.find(|c: char| c.is_whitespace() || ends.contains(c));
                let (word, after) = rest.split_at(end.unwrap_or(rest.len()));
                if word.is_empty() {
                    return Err(self.expected(what));
                }
                self.rest = after;
                Ok((word.to_owned(), false))
            }
        }
    }

    fn sign(&mut self, sign: &str) -> bool {
        let after = self.rest.trim_start().strip_prefix(sign);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        let parts = self.rest.trim_start().split_at_checked(keyword.len());
        let found = parts.filter(|(word, after)| {
            word.eq_ignore_ascii_case(keyword) && !after.starts_with(char::is_alphanumeric)
        });
        self.rest = found.map_or(self.rest, |(_, after)| after);
        found.is_some()
    }

    fn expected(&self, what: &str) -> String {
        match self.rest.trim() {
            "" => format!("expected {what} at the end"),
            rest => format!("expected {what} before `{rest:.40}`"),
        }
    }
}

fn equals(field: &Field, (text, quoted): (String, bool)) -> Parsed<Condition> {
    let test = |test| Condition::Test(field.clone(), test);
    if !quoted && text.contains('*') {
        return Err(format!(
            "`{text}` looks like a pattern; use ~ or !~, or put it in quotes to mean a real `*`"
        ));
    }
    if !quoted && text == "null" {
        return Ok(test(Test::Is { text, quoted }));
    }
    let text = checked(field, text)?;
    Ok(match (&field.holds, time(&text)) {
        // A machine without a lock has no such field.
        (Holds::Flag, _) if text == "false" => test(Test::IsSet).negated(),
        (Holds::Time, Some(time)) => test(Test::Compares(Bound::Time(time), Ordering::is_eq)),
        _ => test(Test::Is { text, quoted }),
    })
}

/// A value as the API spells it. One that the field can never have is refused, or `!=` would select everything.
fn checked(field: &Field, text: String) -> Parsed<String> {
    let lower = text.to_lowercase();
    let (value, advice) = match &field.holds {
        Holds::Anything if field.path == "uuid" => return Ok(lower),
        Holds::Anything => return Ok(text),
        Holds::Flag => match lower.as_str() {
            "true" | "yes" => return Ok(true.to_string()),
            "false" | "no" => return Ok(false.to_string()),
            _ => (None, "write true or false"),
        },
        Holds::Words(words) => (
            words.contains(&lower).then_some(lower),
            &*advice(&text, words),
        ),
        Holds::Number => (number(&text).map(|it| it.to_string()), "write a number"),
        Holds::Mac => (
            text.parse::<Mac>().ok().map(|it| it.to_string()),
            "write a whole MAC, or use ~ for a part",
        ),
        Holds::Address => (
            text.parse::<Ipv4Addr>().ok().map(|_| lower),
            "write an address, or use `in` for a network",
        ),
        Holds::Time => (
            time(&text).map(|it| it.to_string()),
            "this is not a time such as 2026-12-24 or 2026-12-24T18:00:00+01:00",
        ),
    };
    value.ok_or_else(|| format!("`{}` is never `{text}`; {advice}", field.path))
}
