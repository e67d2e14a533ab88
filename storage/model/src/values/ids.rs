//! Types for ids, times and bytes, so that nobody mixes up a revision and a time.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// The position of a write in the history of the cluster: log index × 256 + position of the proposal in its log entry.
/// It is the same on all nodes, and is used as ETag and as the id of events.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Revision(pub u64);

impl Revision {
    /// The revision of the proposal at `position` in the log entry at `log_index`.
    pub fn new(log_index: u64, position: u8) -> Self {
        Self(
            log_index
                .saturating_mul(256)
                .saturating_add(u64::from(position)),
        )
    }

    /// The index of the log entry with this revision.
    pub fn log_index(self) -> u64 {
        self.0 / 256
    }
}

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A time, in milliseconds since the Unix epoch. It usually comes from the clock of the leader.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// The time so many seconds later. Stops at the largest possible time.
    pub fn plus_secs(self, secs: u64) -> Self {
        Self(self.0.saturating_add(secs.saturating_mul(1000)))
    }

    /// Its date in UTC, such as `2026-10-01`.
    pub fn date(self) -> String {
        self.to_string()
            .chars()
            .take_while(|sign| *sign != 'T')
            .collect()
    }

    /// The whole seconds from `earlier` to this time, or 0 if `earlier` is later.
    pub fn secs_since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0) / 1000
    }
}

/// Written as RFC 3339 in UTC, with milliseconds.
impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = i64::try_from(self.0).unwrap_or(i64::MAX);
        match jiff::Timestamp::from_millisecond(millis) {
            Ok(time) => write!(f, "{time:.3}"),
            Err(_) => write!(f, "{}ms", self.0),
        }
    }
}

/// The id of a node. It is the revision at which the node joined, so it is never reused.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Bytes that people read and write in hexadecimal, such as client identifiers, relay information and digests.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String", inline)]
pub struct Octets(pub Vec<u8>);

impl fmt::Display for Octets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(&self.0))
    }
}

impl Serialize for Octets {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Most are short and are written with every lease, so this avoids an allocation.
        let mut digits = [0; 128];
        if let Some(digits) = digits.get_mut(..self.0.len().saturating_mul(2))
            && hex::encode_to_slice(&self.0, digits).is_ok()
            && let Ok(digits) = std::str::from_utf8(digits)
        {
            return serializer.serialize_str(digits);
        }
        serializer.serialize_str(&hex::encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Octets {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        // This is how they are stored.
        let mut octets = vec![0; text.len() / 2];
        if hex::decode_to_slice(&text, &mut octets).is_ok() {
            return Ok(Self(octets));
        }
        let digits = text.trim().trim_start_matches("0x");
        let groups: Vec<&str> = digits.split([':', '-', ' ']).collect();
        // Some systems leave out a leading zero: `1:52:54:0:0:0:50`.
        let digits: String =
            match groups.len() > 1 && groups.iter().all(|it| (1..=2).contains(&it.len())) {
                true => groups.iter().map(|group| format!("{group:0>2}")).collect(),
                false => groups.concat(),
            };
        hex::decode(&digits)
            .map(Self)
            .map_err(|_| de::Error::custom(format!("`{text}` is not hexadecimal")))
    }
}

/// Bytes that usually are text, such as the name that a relay gives to a port. They are written as text if possible,
/// and otherwise in hexadecimal as `0x…`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String", inline)]
pub struct TextOctets(pub Vec<u8>);

impl fmt::Display for TextOctets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plain = |octet: &u8| octet.is_ascii_graphic() || *octet == b' ';
        match std::str::from_utf8(&self.0) {
            Ok(text) if self.0.iter().all(plain) && !text.starts_with("0x") => f.write_str(text),
            _ => write!(f, "0x{}", hex::encode(&self.0)),
        }
    }
}

impl Serialize for TextOctets {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for TextOctets {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        match text.strip_prefix("0x") {
            None => Ok(Self(text.into_bytes())),
            Some(digits) => hex::decode(digits)
                .map(Self)
                .map_err(|_| de::Error::custom(format!("`{text}` is not hexadecimal"))),
        }
    }
}
