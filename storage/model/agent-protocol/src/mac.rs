//! Ethernet hardware addresses, in the forms in which people and devices write them.

mod eui64;

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// An Ethernet hardware address.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(
    feature = "schemars",
    derive(schemars::JsonSchema),
    schemars(with = "String", inline)
)]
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
    pub fn in_octets(text: &str) -> Option<Self> {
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
