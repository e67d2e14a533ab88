//! Where one machine boots from.

use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// An address, or the word `muster`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, JsonSchema)]
#[schemars(with = "String", inline)]
pub enum NextServer {
    /// This cluster, whatever boot server and file the machine's reservation, classes and subnet name.
    Muster,
    /// Another server.
    At(Ipv4Addr),
}

impl NextServer {
    const MUSTER: &str = "muster";
}

impl Serialize for NextServer {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Muster => serializer.serialize_str(Self::MUSTER),
            Self::At(address) => serializer.collect_str(address),
        }
    }
}

impl<'de> Deserialize<'de> for NextServer {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        if text.trim().eq_ignore_ascii_case(Self::MUSTER) {
            return Ok(Self::Muster);
        }
        let wrong =
            |_| de::Error::custom(format!("`{text}` is neither an IPv4 address nor `muster`"));
        text.trim().parse().map(Self::At).map_err(wrong)
    }
}
