//! Types for ids, times, hardware addresses and digests, so that nobody mixes up a revision and a time.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use uuid::Uuid;

/// Reads a UUID as all versions of Muster do, so that all nodes apply an entry alike. The library also takes the prefix
/// `urn:uuid:` in capitals, but such a text is a valid name of a machine.
pub fn parse_uuid(text: &str) -> Option<Uuid> {
    let has_other_prefix = text.contains(':') && !text.starts_with("urn:uuid:");
    text.parse().ok().filter(|_| !has_other_prefix)
}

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

/// An Ethernet hardware address.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String", inline)]
pub struct Mac(pub [u8; 6]);

impl fmt::Display for Mac {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b, c, d, e, g] = self.0;
        write!(f, "{a:02x}:{b:02x}:{c:02x}:{d:02x}:{e:02x}:{g:02x}")
    }
}

impl fmt::Debug for Mac {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The error for a text that is not a hardware address.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` is not a MAC address; write six hexadecimal bytes, as in 52:54:00:00:00:50")]
pub struct BadMac(String);

impl FromStr for Mac {
    type Err = BadMac;

    /// Accepts the forms that people and devices write, in upper or lower case: `52:54:00:00:00:50`, the
    /// same with `-`, `.` or spaces, `5254.0000.0050`, `525400-000050` and `525400000050`. Boot loaders
    /// write the network type first: `01-52-54-00-00-00-50`.
    fn from_str(text: &str) -> Result<Self, BadMac> {
        let plain = plain_dashes(text);
        let plain = plain.trim().trim_start_matches("0x");
        let found = Self::in_octets(plain).or_else(|| Self::in_groups(plain));
        found.ok_or_else(|| BadMac(text.to_owned()))
    }
}

impl Mac {
    /// Reads twelve digits, either without separators or with five of them (`:` or `-`). A machine must not have such a
    /// name. All nodes have to agree about that, so what this accepts must never change.
    pub(crate) fn in_octets(text: &str) -> Option<Self> {
        let digits: String = text.chars().filter(|c| !matches!(c, ':' | '-')).collect();
        let separators = text.len() - digits.len();
        if separators != 0 && separators != 5 {
            return None;
        }
        Some(Self(hex::decode(digits).ok()?.try_into().ok()?))
    }

    fn in_groups(text: &str) -> Option<Self> {
        let groups: Vec<&str> = text.split([':', '-', '.', ' ']).collect();
        let groups = match groups.as_slice() {
            ["01", rest @ ..] if rest.len() == 6 => rest,
            all => all,
        };
        let width = match groups.len() {
            count @ (2 | 3 | 6) => 12 / count,
            _ => return None,
        };
        // Some systems leave out the leading zero of a byte.
        let fits = |group: &&str| group.len() == width || (width == 2 && group.len() == 1);
        let digits: String = groups.iter().map(|group| format!("{group:0>2}")).collect();
        let octets = hex::decode(digits)
            .ok()
            .filter(|_| groups.iter().all(fits))?;
        Some(Self(octets.try_into().ok()?))
    }
}

/// Replaces the special dashes and spaces of word processors by `-` and a plain space.
pub fn plain_dashes(text: &str) -> String {
    let plain = |c| match c {
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        '\u{a0}' | '\u{202f}' => ' ',
        other => other,
    };
    text.chars().map(plain).collect()
}

impl Serialize for Mac {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            self.0.serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Mac {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            let text = std::borrow::Cow::<'de, str>::deserialize(deserializer)?;
            text.parse().map_err(de::Error::custom)
        } else {
            <[u8; 6]>::deserialize(deserializer).map(Self)
        }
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

/// A SHA-256 digest, for example of an artifact or of a token.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String", inline)]
pub struct Sha256(pub [u8; 32]);

impl Sha256 {
    /// The digest of these bytes.
    pub fn of(bytes: &[u8]) -> Self {
        ring::digest::digest(&ring::digest::SHA256, bytes).into()
    }
}

/// On processors without instructions for SHA-256, `ring` is about twice as fast as `sha2`.
impl From<ring::digest::Digest> for Sha256 {
    fn from(digest: ring::digest::Digest) -> Self {
        Self(digest.as_ref().first_chunk().copied().unwrap_or_default())
    }
}

impl fmt::Display for Sha256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for Sha256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The error for a text that is not a SHA-256 digest.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` is not a SHA-256 digest; write 64 hexadecimal digits")]
pub struct BadSha256(String);

impl FromStr for Sha256 {
    type Err = BadSha256;

    fn from_str(text: &str) -> Result<Self, BadSha256> {
        let bytes = hex::decode(text).map_err(|_| BadSha256(text.to_owned()))?;
        Ok(Self(
            bytes.try_into().map_err(|_| BadSha256(text.to_owned()))?,
        ))
    }
}

impl Serialize for Sha256 {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Sha256 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(de::Error::custom)
    }
}
