//! The order of a sorted list, and the position in it at which the next page begins.

use std::cmp::Reverse;
use std::net::Ipv4Addr;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use muster_storage::model::{NameKey, NameOrder, parse_uuid};
use muster_types::resource::Resource;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::condition::number;
use super::field::Field;

/// The most fields to sort by, and how many characters of each one count. A position has to fit into a URL.
const FIELDS_MAX: usize = 8;
const CHARS_MAX: usize = 256;

/// Fields to sort by, each with whether the largest value comes first. Without any, items are in the order of keys.
#[derive(Clone, Debug, Default)]
pub struct Order(Vec<(Field, bool)>, NameOrder);

/// The position of an item: its values, then its key. If numbers count by their value, the key is a last value too.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Rank(Vec<SortKeyPart>, String);

/// Items without a value come last in both directions.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum SortKeyPart {
    Up(Sortable),
    Down(Reverse<Sortable>),
    Absent,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Sortable {
    /// The bits of a float, arranged so that they sort like the number.
    Number(u64),
    Address(Ipv4Addr),
    Text(String),
    Name(NameKey),
}

impl Order {
    /// Reads `labels.rack,-name`.
    pub fn parse(resource: Resource, text: &str, names: NameOrder) -> Result<Self, String> {
        if text.split(',').count() > FIELDS_MAX {
            return Err(format!(
                "a list can be sorted by at most {FIELDS_MAX} fields"
            ));
        }
        let fields = text.split(',').map(str::trim).map(|name| {
            let reversed = name.strip_prefix('-');
            Ok((
                Field::new(resource, reversed.unwrap_or(name))?,
                reversed.is_some(),
            ))
        });
        Ok(Self(fields.collect::<Result<_, String>>()?, names))
    }

    /// Whether this is the order of the keys.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = &Field> {
        self.0.iter().map(|(field, _)| field)
    }

    pub(super) fn rank(&self, key: String, value_of: &impl Fn(&Field) -> Value) -> Rank {
        let parts =
            self.0.iter().map(
                |(field, reversed)| match Sortable::of(value_of(field), self.1) {
                    None => SortKeyPart::Absent,
                    Some(value) if *reversed => SortKeyPart::Down(Reverse(value)),
                    Some(value) => SortKeyPart::Up(value),
                },
            );
        let by_key = (!self.is_empty() && self.1 == NameOrder::Numbers)
            .then(|| SortKeyPart::Up(Sortable::Name(self.1.key(&key))));
        Rank(parts.chain(by_key).collect(), key)
    }

    /// Reads what [`Rank::cursor`] wrote for a list by these fields. The list goes on in the order of names with which it
    /// began, even if the cluster has been finalized since.
    pub fn resume(&mut self, cursor: &str) -> Option<Rank> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(cursor).ok()?;
        let rank: Rank = serde_json::from_slice(&bytes).ok()?;
        let has_key = SortKeyPart::Up(Sortable::Name(NameOrder::Numbers.key(&rank.1)));
        self.1 = match rank.0.get(self.0.len()..)? {
            [] => NameOrder::Bytes,
            [last] if *last == has_key => NameOrder::Numbers,
            _ => return None,
        };
        Some(rank)
    }
}

impl Rank {
    /// The value of `next` if a page ends here. It works on any node, even if the item is gone by then.
    pub fn cursor(&self, names: NameOrder) -> String {
        match self.0.is_empty() {
            true => names.cursor(&self.1),
            false => BASE64_URL_SAFE_NO_PAD.encode(serde_json::to_vec(self).unwrap_or_default()),
        }
    }
}

impl Sortable {
    fn of(value: Value, names: NameOrder) -> Option<Self> {
        let mut text = match value {
            Value::Null => return None,
            Value::Array(items) => return Self::of(items.into_iter().next()?, names),
            Value::String(text) => text,
            other => other.to_string(),
        };
        if let Some(number) = number(&text) {
            let flipped = if number.is_sign_negative() {
                u64::MAX
            } else {
                1 << 63
            };
            return Some(Self::Number(number.to_bits() ^ flipped));
        }
        if text.len() > CHARS_MAX {
            text = text.chars().take(CHARS_MAX).collect();
        }
        Some(match text.parse() {
            Ok(address) => Self::Address(address),
            Err(_) if names == NameOrder::Bytes || is_hexadecimal(&text) => Self::Text(text),
            Err(_) => Self::Name(names.key(&text)),
        })
    }
}

/// MACs, UUIDs and digests have no decimal numbers in them.
fn is_hexadecimal(text: &str) -> bool {
    const DIGEST_CHARS: usize = 64;
    let has_only_digits = text.chars().all(|it| it.is_ascii_hexdigit() || it == ':');
    has_only_digits && (text.contains(':') || text.len() == DIGEST_CHARS)
        || parse_uuid(text).is_some()
}
