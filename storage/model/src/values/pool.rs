//! Ranges of addresses.

use std::fmt;
use std::net::Ipv4Addr;
use std::str::FromStr;

use muster_agent_protocol::plain_dashes;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::address::parse_network;

/// A range of addresses, first and last included. It is written as `10.77.0.100-10.77.0.199` or as a single address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
#[schemars(with = "String", inline)]
pub struct Pool {
    /// First address.
    pub first: Ipv4Addr,
    /// Last address.
    pub last: Ipv4Addr,
}

impl Pool {
    /// Whether `address` lies in the range.
    pub fn contains(&self, address: Ipv4Addr) -> bool {
        self.first <= address && address <= self.last
    }

    /// Number of addresses.
    pub fn len(&self) -> u32 {
        (u32::from(self.last) - u32::from(self.first)).saturating_add(1)
    }

    /// Always false, because a range has at least one address.
    pub fn is_empty(&self) -> bool {
        false
    }
}

/// The error for a text that is not a pool.
#[derive(Debug, thiserror::Error)]
pub enum BadPool {
    /// It has none of the forms.
    #[error("`{0}` is not a pool; write FIRST-LAST, as in 10.77.0.100-10.77.0.199")]
    Form(String),
    /// Its addresses are in the wrong order. The pool has them in the right one.
    #[error("`{0}` is not a pool, because its first address is above its last; write {1}")]
    Reversed(String, Pool),
}

impl FromStr for Pool {
    type Err = BadPool;

    /// Also accepts `10.77.0.100-199`, and part of a network such as `10.77.0.128/26`.
    fn from_str(text: &str) -> Result<Self, BadPool> {
        let bad = || BadPool::Form(text.to_owned());
        let plain = plain_dashes(text);
        if plain.contains('/') {
            let part = parse_network(&plain).map_err(|_| bad())?;
            // An address with a prefix, such as 10.77.0.130/26, is probably a mistake.
            if part.addr() != part.network() {
                return Err(bad());
            }
            let (first, last) = (part.network(), part.broadcast());
            return Ok(Self { first, last });
        }
        let (first, last) = plain.split_once('-').unwrap_or((&plain, &plain));
        let first: Ipv4Addr = first.trim().parse().map_err(|_| bad())?;
        let last = last.trim();
        let [a, b, c, _] = first.octets();
        let last: Ipv4Addr = match last.parse::<u8>() {
            Ok(octet) => Ipv4Addr::new(a, b, c, octet),
            Err(_) => last.parse().map_err(|_| bad())?,
        };
        if first > last {
            let (first, last) = (last, first);
            return Err(BadPool::Reversed(text.to_owned(), Self { first, last }));
        }
        Ok(Self { first, last })
    }
}

impl fmt::Display for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.first, self.last)
    }
}

impl Serialize for Pool {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Pool {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(de::Error::custom)
    }
}
