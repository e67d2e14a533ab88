//! Reads addresses and networks as people write them. Errors quote the text.
//!
//! In stored data, the types read and write themselves in their own binary form.

use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};

use ipnet::{Ipv4Net, Ipv6Net};
use serde::{Deserialize, Deserializer, de};

/// The error for a text that is not an address or not a network.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadAddress {
    #[error("`{0}` is not an IPv4 address; write four numbers, as in 10.77.0.1")]
    Address(String),
    #[error("`{0}` is not an IPv4 network; write ADDRESS/LENGTH, as in 10.77.0.0/24")]
    Network(String),
    #[error("`{0}` is IPv6, but only IPv4 is supported here; write {1}")]
    Six(String, &'static str),
    #[error("`{0}` is not an IPv6 address, such as 2001:db8:77::10")]
    Address6(String),
    #[error("`{0}` is not an IPv6 network; write PREFIX/64, as in 2001:db8:77::/64")]
    Network6(String),
}

fn parse_address(text: &str) -> Result<Ipv4Addr, BadAddress> {
    let plain = text.trim();
    plain.parse().map_err(|_| match is_six(plain) {
        true => BadAddress::Six(text.to_owned(), "an address such as 10.77.0.1"),
        false => BadAddress::Address(text.to_owned()),
    })
}

/// Reads a network: an address, then `/` or a space, then the length of the prefix or the netmask.
pub fn parse_network(text: &str) -> Result<Ipv4Net, BadAddress> {
    let bad = || BadAddress::Network(text.to_owned());
    let plain = text.trim();
    let (address, length) = match plain.split_once('/').or_else(|| plain.split_once(' ')) {
        Some((address, length)) => (address.trim(), length.trim()),
        None => (plain, ""),
    };
    if is_six(address) {
        let example = "a network such as 10.77.0.0/24, or use the kind `subnet6`";
        return Err(BadAddress::Six(text.to_owned(), example));
    }
    let address: Ipv4Addr = address.parse().map_err(|_| bad())?;
    match (length.parse::<u8>(), length.parse::<Ipv4Addr>()) {
        (Ok(length), _) => Ipv4Net::new(address, length).map_err(|_| bad()),
        (_, Ok(mask)) => Ipv4Net::with_netmask(address, mask).map_err(|_| bad()),
        _ => Err(bad()),
    }
}

fn is_six(text: &str) -> bool {
    let address = text.split(['/', '%']).next().unwrap_or_default();
    address.parse::<Ipv6Addr>().is_ok()
}

/// An address, read as people write it.
struct WrittenAddress(Ipv4Addr);

impl<'de> Deserialize<'de> for WrittenAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        text(deserializer, parse_address).map(Self)
    }
}

fn text<'de, D: Deserializer<'de>, T, E: fmt::Display>(
    deserializer: D,
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<T, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse(&text).map_err(de::Error::custom)
}

/// Deserializes an address.
pub fn one<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Ipv4Addr, D::Error> {
    if deserializer.is_human_readable() {
        WrittenAddress::deserialize(deserializer).map(|written| written.0)
    } else {
        Ipv4Addr::deserialize(deserializer)
    }
}

/// Deserializes an address that may be absent.
pub fn maybe<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Ipv4Addr>, D::Error> {
    if deserializer.is_human_readable() {
        let written = Option::<WrittenAddress>::deserialize(deserializer)?;
        Ok(written.map(|written| written.0))
    } else {
        Option::deserialize(deserializer)
    }
}

/// Deserializes a list of addresses.
pub fn addresses<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Ipv4Addr>, D::Error> {
    if deserializer.is_human_readable() {
        let written = Vec::<WrittenAddress>::deserialize(deserializer)?;
        Ok(written.into_iter().map(|written| written.0).collect())
    } else {
        Vec::deserialize(deserializer)
    }
}

/// Deserializes a network.
pub fn network<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Ipv4Net, D::Error> {
    if deserializer.is_human_readable() {
        text(deserializer, parse_network)
    } else {
        Ipv4Net::deserialize(deserializer)
    }
}

/// Deserializes a list of addresses with their prefixes, which may be absent.
pub fn maybe_networks<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Vec<Ipv4Net>>, D::Error> {
    if !deserializer.is_human_readable() {
        return Option::deserialize(deserializer);
    }
    let parse = |text: &String| {
        parse_network(text).map_err(|error| {
            let advice = match error {
                BadAddress::Six(..) => "; set an IPv6 virtual IP as `service_address` of a subnet6",
                _ => "",
            };
            de::Error::custom(format!(
                "`{text}` is not an IPv4 address with its prefix, such as 10.77.0.10/24{advice}"
            ))
        })
    };
    let written = Option::<Vec<String>>::deserialize(deserializer)?;
    written
        .map(|all| all.iter().map(parse).collect())
        .transpose()
}

/// An IPv6 address, read as people write it: also with the brackets that it has in a URL.
struct Written6(Ipv6Addr);

impl<'de> Deserialize<'de> for Written6 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            return Ipv6Addr::deserialize(deserializer).map(Self);
        }
        text(deserializer, |text| {
            let plain = text.trim().trim_matches(['[', ']']);
            plain
                .parse()
                .map(Self)
                .map_err(|_| BadAddress::Address6(text.to_owned()))
        })
    }
}

/// Deserializes an IPv6 address that may be absent.
pub fn maybe6<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Ipv6Addr>, D::Error> {
    let written = Option::<Written6>::deserialize(deserializer)?;
    Ok(written.map(|written| written.0))
}

/// Deserializes a list of IPv6 addresses.
pub fn addresses6<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Ipv6Addr>, D::Error> {
    let written = Vec::<Written6>::deserialize(deserializer)?;
    Ok(written.into_iter().map(|written| written.0).collect())
}

/// Deserializes an IPv6 network.
pub fn network6<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Ipv6Net, D::Error> {
    if !deserializer.is_human_readable() {
        return Ipv6Net::deserialize(deserializer);
    }
    text(deserializer, |text| {
        text.trim()
            .parse()
            .map_err(|_| BadAddress::Network6(text.to_owned()))
    })
}
