//! Conditions on fields, and how values compare.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::net::IpAddr;

use ipnet::IpNet;
use jiff::Timestamp;
use serde_json::Value;

use super::field::Field;
use super::pattern::{Pattern, second_reading};

/// What an item must be like. [`Condition::parse`] reads one.
#[derive(Clone, Debug)]
pub enum Condition {
    /// All of these hold. Without any, every item matches.
    All(Vec<Self>),
    /// At least one of these holds.
    Any(Vec<Self>),
    /// This one does not hold.
    Not(Box<Self>),
    /// A field passes a test. For a list, it is enough that one item does.
    Test(Field, Test),
}

/// A test of one value.
#[derive(Clone, Debug)]
pub enum Test {
    /// It is there, and not `false` or empty.
    IsSet,
    /// It is this word or number. Words without quotes can also be `true`, `false` and `null`.
    Is { text: String, quoted: bool },
    /// It is an address of this network.
    Within(IpNet),
    /// It matches a pattern.
    Matches { pattern: Pattern, text: String },
    /// It is on the given side of a bound.
    Compares(Bound, fn(Ordering) -> bool),
}

/// The right side of `<` or `>`. A value of another sort is neither less nor greater.
#[derive(Clone, Debug)]
pub enum Bound {
    Number(f64),
    Address(IpAddr),
    Time(Timestamp),
    Text(String),
}

impl Default for Condition {
    fn default() -> Self {
        Self::All(Vec::new())
    }
}

impl Condition {
    /// Whether nothing was asked for.
    pub fn is_empty(&self) -> bool {
        matches!(self, Self::All(all) if all.is_empty())
    }

    /// The fields that it reads.
    pub fn fields(&self) -> Vec<&Field> {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter().flat_map(Self::fields).collect(),
            Self::Not(inner) => inner.fields(),
            Self::Test(field, _) => vec![field],
        }
    }

    /// A name and a value that every matching machine has as a label.
    pub(super) fn required_label(&self) -> Option<(&str, &str)> {
        match self {
            Self::All(parts) => parts.iter().find_map(Self::required_label),
            // Without quotes, `null` also stands for a label that is absent.
            Self::Test(field, Test::Is { text, .. }) if text != "null" => {
                Some((field.path.strip_prefix("labels.")?, text))
            }
            Self::Any(_) | Self::Not(_) | Self::Test(..) => None,
        }
    }

    /// Values of which every matching item has one, each in one of these fields.
    pub(super) fn required_values(&self, fields: &[&str]) -> Option<Vec<&str>> {
        match self {
            Self::All(parts) => parts.iter().find_map(|part| part.required_values(fields)),
            Self::Any(parts) => {
                let values: Option<Vec<_>> = parts
                    .iter()
                    .map(|part| part.required_values(fields))
                    .collect();
                Some(values?.concat())
            }
            Self::Test(field, Test::Is { text, .. }) if fields.contains(&&*field.path) => {
                Some(vec![text])
            }
            Self::Not(_) | Self::Test(..) => None,
        }
    }

    /// The condition as it is meant if its first value that looks like a pattern of another tool is one, and how to
    /// write that part. Asked only when nothing matches: `web.*` may also be meant as it is.
    pub fn second_reading(&self) -> Option<(Self, String)> {
        match self {
            Self::All(parts) | Self::Any(parts) => {
                let mut found = parts.iter().enumerate();
                let (at, (part, written)) =
                    found.find_map(|(at, it)| Some((at, it.second_reading()?)))?;
                let mut parts = parts.clone();
                *parts.get_mut(at)? = part;
                let all = if matches!(self, Self::All(_)) {
                    Self::All
                } else {
                    Self::Any
                };
                Some((all(parts), written))
            }
            Self::Test(field, test @ (Test::Is { text, .. } | Test::Matches { text, .. })) => {
                let (pattern, text) = second_reading(text, matches!(test, Test::Matches { .. }))?;
                let written = format!("{}~{}", field.path, muster_types::selector::quoted(&text));
                Some((
                    Self::Test(field.clone(), Test::Matches { pattern, text }),
                    written,
                ))
            }
            Self::Not(_) | Self::Test(..) => None,
        }
    }

    /// Whether it holds for an item whose fields have these values.
    pub(super) fn holds(&self, value_of: &impl Fn(&Field) -> Value) -> bool {
        match self {
            Self::All(parts) => parts.iter().all(|part| part.holds(value_of)),
            Self::Any(parts) => parts.iter().any(|part| part.holds(value_of)),
            Self::Not(inner) => !inner.holds(value_of),
            Self::Test(field, test) => test.passes(&value_of(field)),
        }
    }
}

impl Test {
    fn passes(&self, value: &Value) -> bool {
        let text: Cow<'_, str> = match value {
            Value::Array(items) if !items.is_empty() => {
                return items.iter().any(|item| self.passes(item));
            }
            Value::String(text) => text.into(),
            Value::Number(number) => number.to_string().into(),
            Value::Bool(is) => return self.passes_flag(Some(*is)),
            Value::Object(fields) if !fields.is_empty() => return self.passes_flag(Some(true)),
            Value::Null | Value::Array(_) | Value::Object(_) => return self.passes_flag(None),
        };
        match self {
            Self::IsSet => true,
            Self::Is { text: wanted, .. } => {
                *wanted == text || value.is_f64() && value.as_f64() == wanted.parse().ok()
            }
            Self::Within(network) => text
                .parse::<IpAddr>()
                .is_ok_and(|address| network.contains(&address)),
            Self::Matches { pattern, .. } => pattern.is_match(&text),
            Self::Compares(bound, is_wanted) => bound.compare(&text).is_some_and(is_wanted),
        }
    }

    /// Tests what is only true, false or absent.
    fn passes_flag(&self, flag: Option<bool>) -> bool {
        match (self, flag) {
            (Self::IsSet, _) => flag == Some(true),
            (Self::Is { text, .. }, Some(true)) => matches!(text.as_str(), "true" | "yes"),
            (Self::Is { text, .. }, Some(false)) => matches!(text.as_str(), "false" | "no"),
            (Self::Is { text, quoted }, None) => text == "null" && !quoted,
            (Self::Within(_) | Self::Matches { .. } | Self::Compares(..), _) => false,
        }
    }
}

impl Bound {
    /// How a value compares to this bound.
    fn compare(&self, text: &str) -> Option<Ordering> {
        match self {
            Self::Number(bound) => number(text)?.partial_cmp(bound),
            Self::Address(bound) => {
                let address: IpAddr = text.parse().ok()?;
                (address.is_ipv4() == bound.is_ipv4()).then(|| address.cmp(bound))
            }
            Self::Time(bound) => Some(time(text)?.cmp(bound)),
            Self::Text(bound) => Some(text.cmp(bound)),
        }
    }
}

/// A number. Labels are texts, but `9` comes before `10` there too.
pub fn number(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

/// A time with its offset (RFC 3339), or the start of a day in UTC.
pub fn time(text: &str) -> Option<Timestamp> {
    let day = || format!("{text}T00:00:00Z").parse().ok();
    text.parse().ok().or_else(day)
}

#[cfg(test)]
mod tests {
    use muster_storage::model::ObjectKind;
    use muster_types::resource::Resource;

    use super::*;

    #[test]
    fn the_index_of_labels_serves_the_searches_that_require_one_value() {
        let rack = Some(("rack", "r3"));
        for (condition, selector, required) in [
            (None, Some("rack=r3"), rack),
            (None, Some("!spare,rack in (r3)"), rack),
            (Some("bootenv=local and labels.rack=r3"), None, rack),
            (Some("bootenv=local or labels.rack=r3"), None, None),
            (Some("labels.rack=null"), None, None),
            (None, Some("rack!=r3"), None),
            (None, Some("rack in (r3, r4)"), None),
            (None, Some("rack=r[3-4]"), None),
        ] {
            let machines = Resource::Objects(ObjectKind::Machine);
            let parsed = Condition::selector(machines, condition, selector);
            let found = parsed.as_ref().map(Condition::required_label);
            assert_eq!(found.ok(), Some(required), "{condition:?} {selector:?}");
        }
    }
}
