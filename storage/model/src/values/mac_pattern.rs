//! MACs of which some bytes are left open.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::Mac;

/// A MAC in which `*` stands for any byte. At the end it stands for all that follow, as in `52:54:00:*`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
#[schemars(with = "String", inline)]
pub struct MacPattern(pub [Option<u8>; 6]);

impl MacPattern {
    /// Whether a MAC fits.
    pub fn fits(&self, mac: Mac) -> bool {
        let mut pairs = self.0.iter().zip(mac.0);
        pairs.all(|(wanted, byte)| wanted.is_none_or(|it| it == byte))
    }
}

impl From<Mac> for MacPattern {
    fn from(mac: Mac) -> Self {
        Self(mac.0.map(Some))
    }
}

/// The error for a text that is no pattern.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` is not a MAC or the beginning of one; write 52:54:00:00:00:50 or 52:54:00:*")]
pub struct BadMacPattern(String);

impl FromStr for MacPattern {
    type Err = BadMacPattern;

    fn from_str(text: &str) -> Result<Self, BadMacPattern> {
        if let Ok(mac) = text.parse::<Mac>() {
            return Ok(mac.into());
        }
        let bad = || BadMacPattern(text.to_owned());
        let parts = Vec::from_iter(text.trim().split([':', '-']));
        if parts.len() > 6 || parts.len() < 6 && parts.last() != Some(&"*") {
            return Err(bad());
        }
        let mut bytes = [None; 6];
        for (byte, part) in bytes.iter_mut().zip(parts).filter(|(_, it)| *it != "*") {
            *byte = Some(u8::from_str_radix(part, 16).map_err(|_| bad())?);
        }
        Ok(Self(bytes))
    }
}

impl fmt::Display for MacPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let open = self.0.iter().rev().take_while(|it| it.is_none()).count();
        let parts = self.0.iter().take(7 - open.max(1));
        let parts = parts.map(|it| it.map_or("*".to_owned(), |byte| format!("{byte:02x}")));
        f.write_str(&Vec::from_iter(parts).join(":"))
    }
}

impl Serialize for MacPattern {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for MacPattern {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(de::Error::custom)
    }
}
