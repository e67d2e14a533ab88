//! DHCPv6 options as people write them, by number or name. Their numbers and types are not those of DHCPv4.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::ops::RangeInclusive;

use muster_model::{Subnet6, is_host_name};

use crate::options::{is_template, octets, plain};

/// The most bytes that the options of a subnet take in a reply, with their headers. With the rest of the reply they fit
/// into the smallest MTU of IPv6, because firmware may not reassemble fragments.
pub const BYTES_MAX: usize = 768;

/// The code and the length before each value.
pub const HEADER_BYTES: usize = 4;

const DNS_SERVERS: u16 = 23;

/// Options of the exchange itself, of clients and of relays. No subnet may set them.
const OWN: [u16; 26] = [
    1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 12, 13, 14, 15, 16, 18, 19, 20, 25, 26, 32, 37, 38, 61, 79, 135,
];

/// The suboptions of option 56 (RFC 5908 §4).
const NTP_ADDRESS: u16 = 1;
const NTP_GROUP: u16 = 2;
const NTP_NAME: u16 = 3;

/// The seconds that clients accept in the options 82 and 83 (RFC 8415 §21.24, §21.25).
const RETRY_SECS: RangeInclusive<u32> = 60..=86_400;

/// How an option's value is written and sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Type {
    Addresses,
    Domain,
    Domains,
    /// One name. Without a dot it is a partial one (RFC 4704 §4.2).
    HostName,
    TimeServers,
    /// The longest time between the retries of a client.
    RetrySeconds,
    Text,
    /// Texts, each after its length.
    Texts,
    Bytes,
}

/// The options that have a type, with the names that ISC dhcpd, Kea and dnsmasq use.
const KNOWN: [(u16, Type, &[&str]); 21] = [
    (17, Type::Bytes, &["vendor-opts"]),
    (21, Type::Domains, &["sip-servers-names", "sip-server-dns"]),
    (
        22,
        Type::Addresses,
        &["sip-servers-addresses", "sip-server-addr"],
    ),
    (
        DNS_SERVERS,
        Type::Addresses,
        &["name-servers", "dns-servers", "dns-server"],
    ),
    (24, Type::Domains, &["domain-search"]),
    (27, Type::Addresses, &["nis-servers"]),
    (28, Type::Addresses, &["nisp-servers"]),
    (29, Type::Domains, &["nis-domain-name"]),
    (30, Type::Domains, &["nisp-domain-name"]),
    (31, Type::Addresses, &["sntp-servers", "sntp-server"]),
    (39, Type::HostName, &["fqdn", "client-fqdn", "host-name"]),
    (41, Type::Text, &["new-posix-timezone", "posix-timezone"]),
    (42, Type::Text, &["new-tzdb-timezone", "tzdb-timezone"]),
    (56, Type::TimeServers, &["ntp-server", "ntp-servers"]),
    (59, Type::Text, &["bootfile-url"]),
    (60, Type::Texts, &["bootfile-param"]),
    (64, Type::Domain, &["aftr-name"]),
    (82, Type::RetrySeconds, &["solmax-rt"]),
    (83, Type::RetrySeconds, &["inf-max-rt"]),
    (103, Type::Text, &["v6-captive-portal"]),
    (136, Type::Texts, &["v6-sztp-redirect"]),
];

/// Why an option of an IPv6 subnet cannot be sent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadOption6 {
    /// Neither a number nor a known name.
    #[error(
        "`{0}` is not a DHCPv6 option; write a number from 1 to 65535, or a name such as ntp-server"
    )]
    Unknown(String),
    /// It belongs to the exchange.
    #[error("DHCPv6 option {0} is set by the server, the client or a relay; remove it")]
    Reserved(u16),
    /// The subnet has a field for it.
    #[error("DHCPv6 option 23 has a field of its own; write the servers into `dns_servers`")]
    DnsServers,
    /// The value is not of the option's type.
    #[error("DHCPv6 option {code}: `{value}` is not {wanted}")]
    Value {
        /// The option.
        code: u16,
        /// What was written.
        value: String,
        /// What would be right.
        wanted: &'static str,
    },
    /// A number for an option without a type.
    #[error(
        "DHCPv6 option {0} has no known type, so the size of a number is unknown; write its bytes in quotes, as in \"0x00000e10\" for 3600 in four bytes"
    )]
    UntypedNumber(u16),
    /// Another key means the same option.
    #[error("`{other}` is DHCPv6 option {code} too; keep one of them")]
    Twice {
        /// The option.
        code: u16,
        /// The other key.
        other: String,
    },
    /// The reply would be too long.
    #[error(
        "the options take more than {BYTES_MAX} bytes, and do not fit into a reply; shorten or remove some"
    )]
    TooLong,
}

/// The number of an option: `56`, `ntp-server` or `dhcp6.ntp-server`.
pub fn code_of(key: &str) -> Result<u16, BadOption6> {
    let bare = key.trim().trim_start_matches("dhcp6.");
    let by_name = || {
        let wanted = plain(bare);
        let (code, ..) = KNOWN
            .iter()
            .find(|(.., names)| names.iter().any(|name| plain(name) == wanted))?;
        Some(*code)
    };
    match bare.parse().ok().or_else(by_name) {
        None | Some(0) => Err(BadOption6::Unknown(key.to_owned())),
        Some(DNS_SERVERS) => Err(BadOption6::DnsServers),
        Some(code) if OWN.contains(&code) => Err(BadOption6::Reserved(code)),
        Some(code) => Ok(code),
    }
}

/// What is wrong with the options of a subnet, by their keys, as far as that is known before templates are rendered.
pub fn problems(subnet: &Subnet6) -> Vec<(&str, BadOption6)> {
    let mut keys = BTreeMap::new();
    let mut bytes = 0;
    let mut check = |key: &String, value: &str| {
        let code = code_of(key)?;
        if let Some(other) = keys.insert(code, key.clone()) {
            return Err(BadOption6::Twice { code, other });
        }
        if is_template(value) {
            return Ok(());
        }
        let total = bytes + HEADER_BYTES + encode(code, value)?.len();
        if total > BYTES_MAX {
            return Err(BadOption6::TooLong);
        }
        bytes = total;
        Ok(())
    };
    let options = subnet.options.iter();
    options
        .filter_map(|(key, value)| Some((key.as_str(), check(key, value).err()?)))
        .collect()
}

/// Encodes a value. `0x…` gives the bytes as written, and everything else is encoded by the type of the option. An empty
/// value gives no bytes, and takes the option away. Option 39 lacks its flags, which depend on the request.
pub fn encode(code: u16, text: &str) -> Result<Vec<u8>, BadOption6> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(Vec::new());
    }
    let known = KNOWN.iter().find(|(known, ..)| *known == code);
    let digits = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"));
    let as_text = || text.as_bytes().to_vec();
    let (bytes, wanted) = match (known.map(|(_, kind, _)| *kind), digits) {
        (Some(Type::HostName), _) => (host_name(text), "a host name"),
        (_, Some(digits)) => (
            hex::decode(digits).ok(),
            "an even number of hexadecimal digits",
        ),
        (Some(Type::Addresses), _) => (list(text, address), "a list of IPv6 addresses"),
        (Some(Type::Domain), _) => (domain(text), "a domain name"),
        (Some(Type::RetrySeconds), _) => {
            (retry_seconds(text), "a number of seconds from 60 to 86400")
        }
        (Some(Type::Domains), _) => (list(text, domain), "a list of domain names"),
        (Some(Type::TimeServers), _) => (
            list(text, time_server),
            "a list of IPv6 addresses or host names",
        ),
        (Some(Type::Texts), _) => (
            list(text, |item| counted(item.as_bytes())),
            "a list of short texts",
        ),
        (Some(Type::Bytes), _) => (
            octets(text, &[':']),
            "a sequence of bytes, as in 0x01040a or 01:04:0a",
        ),
        (Some(Type::Text), _) => return Ok(as_text()),
        (None, _) if text.parse::<i128>().is_ok() => return Err(BadOption6::UntypedNumber(code)),
        (None, _) => return Ok(octets(text, &[':']).unwrap_or_else(as_text)),
    };
    bytes.ok_or_else(|| BadOption6::Value {
        code,
        value: text.to_owned(),
        wanted,
    })
}

fn list(text: &str, encode_item: impl Fn(&str) -> Option<Vec<u8>>) -> Option<Vec<u8>> {
    let items = text
        .split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty());
    let encoded: Option<Vec<_>> = items.map(encode_item).collect();
    Some(encoded?.concat())
}

fn address(text: &str) -> Option<Vec<u8>> {
    Some(text.parse::<Ipv6Addr>().ok()?.octets().to_vec())
}

fn retry_seconds(text: &str) -> Option<Vec<u8>> {
    let secs = text.parse().ok().filter(|secs| RETRY_SECS.contains(secs))?;
    Some(secs.to_be_bytes().to_vec())
}

/// A domain as DNS encodes it, without compression (RFC 8415 §10).
pub fn domain(text: &str) -> Option<Vec<u8>> {
    let name = Some(text.strip_suffix('.').unwrap_or(text)).filter(|name| is_host_name(name))?;
    let mut bytes = Vec::new();
    for label in name.split('.') {
        bytes.push(u8::try_from(label.len()).ok()?);
        bytes.extend(label.bytes());
    }
    bytes.push(0);
    Some(bytes)
}

fn host_name(text: &str) -> Option<Vec<u8>> {
    let mut bytes = domain(text)?;
    if !text.contains('.') {
        bytes.pop();
    }
    Some(bytes)
}

/// A suboption. All stand in one option, as Kea sends them.
fn time_server(text: &str) -> Option<Vec<u8>> {
    let (code, value) = match text.parse::<Ipv6Addr>() {
        Ok(group) if group.is_multicast() => (NTP_GROUP, group.octets().to_vec()),
        Ok(server) => (NTP_ADDRESS, server.octets().to_vec()),
        Err(_) => (NTP_NAME, domain(text)?),
    };
    Some([code.to_be_bytes().to_vec(), counted(&value)?].concat())
}

fn counted(value: &[u8]) -> Option<Vec<u8>> {
    Some([&u16::try_from(value.len()).ok()?.to_be_bytes(), value].concat())
}
