//! Reads a condition such as `labels.rack in (r1, r2) and not locked`.

use std::cmp::Ordering;
use std::net::{Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;
use muster_storage::model::{Mac, Selector};
use muster_storage::state::MachineStatus;
use muster_types::Problem;
use muster_types::nearest::advice;
use muster_types::resource::Resource;
use muster_types::selector::term_condition;

use super::condition::{Bound, Condition, Test, number, time};
use super::field::{Field, Holds};
use super::pattern;

/// The longest condition, in bytes. There is room for a list of a thousand names.
const LENGTH_MAX: usize = 16 << 10;

/// The deepest nesting of parentheses and `not`.
const DEPTH_MAX: usize = 32;

/// The most patterns in a condition.
const PATTERNS_MAX: usize = 32;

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
        let label = label.map(|selector| Self::of_labels(resource, selector));
        let text = text.map(|it| Self::parse(resource, "where", it));
        let both = label.into_iter().chain(text);
        both.collect::<Result<_, _>>().map(Self::All)
    }

    fn of_labels(resource: Resource, selector: &str) -> Result<Self, Problem> {
        let selector =
            Selector::parse(selector).map_err(|why| Problem::of_parameter("label", &why))?;
        let terms: Vec<String> = selector.terms().iter().map(term_condition).collect();
        Self::parse(resource, "label", &format!("({})", terms.join(") and (")))
    }

    /// A single alternative stands for itself, so that a search can use its index.
    fn any_of(alternatives: Vec<Self>) -> Self {
        match <[Self; 1]>::try_from(alternatives) {
            Ok([only]) => only,
            Err(alternatives) => Self::Any(alternatives),
        }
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
        Ok(Condition::any_of(parts))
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
            Some("=" | "==") => self.equals(field),
            Some("!=") => self.equals(field).map(Condition::negated),
            Some(sign @ ("~" | "=~")) => self.pattern(field, sign == "=~").map(test),
            Some("!~") => self.pattern(field, false).map(test).map(Condition::negated),
            Some("<") => self.bound(field, Ordering::is_lt).map(test),
            Some("<=") => self.bound(field, Ordering::is_le).map(test),
            Some(">") => self.bound(field, Ordering::is_gt).map(test),
            Some(_) => self.bound(field, Ordering::is_ge).map(test),
            None if self.keyword("in") => self.list(field),
            None if self.keyword("notin") => self.list(field).map(Condition::negated),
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
            let network = value.0.parse().ok();
            let fits_field = matches!(
                (&field.holds, network),
                (Holds::Address, Some(IpNet::V4(_))) | (Holds::Address6, Some(IpNet::V6(_)))
            );
            if !fits_field {
                parts.push(self.one_of(field, value)?);
            }
            parts.extend(
                network.map(|network| Condition::Test(field.clone(), Test::Within(network))),
            );
            match end {
                Some(_) if self.sign(",") => {}
                Some(end) if !self.sign(end) => {
                    return Err(self.expected(&format!("`,` or `{end}`")));
                }
                _ => return Ok(Condition::any_of(parts)),
            }
        }
    }

    fn equals(&mut self, field: &Field) -> Parsed<Condition> {
        let value = self.value("")?;
        self.one_of(field, value)
    }

    /// A value, or for names and labels all values of a range such as `n[01-10]`.
    fn one_of(&mut self, field: &Field, (text, quoted): (String, bool)) -> Parsed<Condition> {
        let (top, _) = field.split();
        let range = match top {
            // A long list must not compile a pattern for each of its items.
            _ if quoted || !text.contains(['[', '{']) => None,
            "name" => pattern::of_value(&text)?,
            "labels" => pattern::of_value(&text).unwrap_or_default(),
            _ => None,
        };
        let is = equals(field, (text.clone(), quoted))?;
        let Some(pattern) = range else {
            return Ok(is);
        };
        self.count_pattern()?;
        Ok(Condition::Any(vec![
            is,
            Condition::Test(field.clone(), Test::Matches { pattern, text }),
        ]))
    }

    fn pattern(&mut self, field: &Field, is_after_equals: bool) -> Parsed<Test> {
        self.count_pattern()?;
        let (text, _) = self.value("")?;
        let pattern = pattern::read(field, &text, is_after_equals)?;
        Ok(Test::Matches { pattern, text })
    }

    fn count_pattern(&mut self) -> Parsed<()> {
        self.patterns += 1;
        match self.patterns > PATTERNS_MAX {
            true => Err(format!(
                "a condition can have at most {PATTERNS_MAX} patterns"
            )),
            false => Ok(()),
        }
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
                let (word, after) = rest.split_at(word_length(rest, ends));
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

/// Where a word ends. A comma or a bracket inside `[1,3]` or `{a,b}` does not end it.
fn word_length(text: &str, ends: &str) -> usize {
    let is_end = |c: char| c.is_whitespace() || ends.contains(c);
    let mut inside_until = 0;
    for (at, c) in text.char_indices() {
        if at < inside_until {
            continue;
        }
        if is_end(c) {
            return at;
        }
        if let Some(close) = [('[', ']'), ('{', '}')]
            .into_iter()
            .find_map(|(open, close)| (c == open).then_some(close))
        {
            let stop = |c: char| c == close || c.is_whitespace() || "()&|=<>[{".contains(c);
            let inside = text[at + 1..].char_indices().find(|(_, c)| stop(*c));
            inside_until = inside
                .filter(|(_, c)| *c == close)
                .map_or(0, |(length, _)| at + length + 2);
        }
    }
    text.len()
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
            &*advice_on_word(field, &text, words),
        ),
        Holds::Number => (number(&text).map(|it| it.to_string()), "write a number"),
        Holds::Mac => (
            text.parse::<Mac>().ok().map(|it| it.to_string()),
            "write a whole MAC, or use ~ for a part",
        ),
        Holds::Address if text.contains(':') => (
            None,
            "it is IPv4; machines have their IPv6 addresses in the field `addresses6`",
        ),
        Holds::Address6 => (
            text.parse::<Ipv6Addr>()
                .ok()
                .map(|address| address.to_string()),
            "write an IPv6 address, or use `in` for a network",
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

/// People take the phase of an install for the status of its machine.
fn advice_on_word(field: &Field, text: &str, words: &[String]) -> String {
    let mut statuses = MachineStatus::ALL.into_iter().map(|status| status.word());
    match statuses.find(|status| status.eq_ignore_ascii_case(text)) {
        Some(status) if matches!(field.path.as_str(), "phase" | "install.phase") => {
            format!("did you mean `status={status}`?")
        }
        _ => advice(text, words),
    }
}
