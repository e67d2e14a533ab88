//! DHCP options as people write them, by number or name. Values are encoded by the registered
//! type of the option (RFC 2132 and the IANA registry).

pub mod boot;
mod names;
mod sending;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use dhcproto::Name;
use dhcproto::v4::DhcpOption;
use dhcproto::{Decodable, Decoder, Encodable, Encoder};
pub use muster_model::is_host_name;
use muster_model::state::addresses_in;
use muster_model::{Class, Loader, Machine, Object, Reservation, State, Subnet};
pub(crate) use names::plain;
pub use names::{name_of, number_of};
pub use sending::{PXELINUX, always_sent_code, broadcast_address, is_sent_by_proxy};

/// The option with the DNS servers.
const DNS_SERVERS: u8 = 6;

/// The option with the name of the file that firmware loads.
const BOOT_FILE: u8 = 67;

/// Why an option of a subnet cannot be sent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadOption {
    /// Neither a number from 1 to 254 nor a registered name.
    #[error(
        "`{0}` is not a DHCP option; write a number from 1 to 254, or a name such as ntp-servers"
    )]
    Unknown(String),
    /// Only the server sets this option.
    #[error("option {0} is set by the DHCP server itself; remove it")]
    Reserved(u8),
    /// No client may get this option without requesting it.
    #[error("option {0} may be sent only to clients that request it (RFC 8925); remove it")]
    OnlyOnRequest(u8),
    /// The value is not of the option's type.
    #[error("option {code}: `{value}` is not {wanted}")]
    Value {
        /// The option.
        code: u8,
        /// What was written.
        value: String,
        /// What would be right.
        wanted: &'static str,
    },
    /// The template did not render.
    #[error("option {code}: {problem}")]
    Template {
        /// The option.
        code: u8,
        /// What the renderer said.
        problem: String,
    },
}

/// How an option's value is written and sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Type {
    Addresses,
    Bool,
    U8,
    U16,
    U32,
    I32,
    /// Text, or bytes if they are written as such. Also for options without a registered type.
    Text,
    /// Bytes. Text is still sent as text if it cannot be mistaken for digits.
    Octets,
    /// Always text, even if it looks like bytes.
    PlainText,
    Domains,
    Routes,
    Vendors,
}

/// Options that belong to the DHCP exchange itself. No subnet may set them.
const OWN: [u8; 11] = [50, 51, 52, 53, 54, 55, 57, 58, 59, 61, 82];

fn type_of(code: u8) -> Type {
    match code {
        1
        | 3..=11
        | 16
        | 21
        | 28
        | 32
        | 33
        | 41
        | 42
        | 44
        | 45
        | 48
        | 49
        | 65
        | 68..=76
        | 85
        | 89
        | 118
        | 136
        | 138
        | 150 => Type::Addresses,
        19 | 20 | 27 | 29 | 30 | 31 | 34 | 36 | 39 => Type::Bool,
        23 | 37 | 46 | 116 => Type::U8,
        13 | 22 | 25 | 26 | 117 => Type::U16,
        24 | 35 | 38 | 108 | 211 => Type::U32,
        2 => Type::I32,
        119 => Type::Domains,
        121 | 249 => Type::Routes,
        124 | 125 => Type::Vendors,
        43 | 81 | 83 | 90 | 93 | 94 | 97 | 120 | 122 | 123 | 208 | 212 | 220 | 221 => Type::Octets,
        12 | 14 | 15 | 17 | 18 | 40 | 47 | 56 | 60 | 62 | 64 | 66 | 67 | 77 | 86 | 87 | 98
        | 100 | 101 | 113 | 114 | 161 | 209 | 210 | 252 => Type::PlainText,
        _ => Type::Text,
    }
}

/// Whether an option has no registered type. Whether its value is text or bytes then depends on how it is
/// written.
pub fn may_be_octets(key: &str) -> bool {
    code_of(key).is_ok_and(|code| type_of(code) == Type::Text)
}

/// Whether a value contains template code.
pub fn is_template(value: &str) -> bool {
    value.contains("{{") || value.contains("{%")
}

/// The number of an option: `42`, `ntp-servers`, `ntp_servers` or `NtpServers`.
pub fn code_of(key: &str) -> Result<u8, BadOption> {
    let unknown = || BadOption::Unknown(key.to_owned());
    let code = match key.trim().parse::<u8>() {
        Ok(code) => code,
        Err(_) => number_of(key).ok_or_else(unknown)?,
    };
    match code {
        0 | 255 => Err(unknown()),
        code if OWN.contains(&code) => Err(BadOption::Reserved(code)),
        code => Ok(code),
    }
}

/// Whether options name a boot server (66) or a boot file (67).
pub fn has_boot_data(options: &std::collections::BTreeMap<String, String>) -> bool {
    options
        .iter()
        .any(|(key, value)| matches!(code_of(key), Ok(66 | 67)) && !value.is_empty())
}

/// Whether these options make iPXE load something other than the script of Muster.
fn names_boot_file(options: &BTreeMap<String, String>) -> bool {
    options
        .iter()
        .any(|(option, file)| code_of(option) == Ok(BOOT_FILE) && !Loader::is_ipxe(file))
}

/// Whether the options of a subnet or of the site, or of one of their classes, say what clients load.
pub fn subnet_names_boot_file(state: &State, subnet: &Subnet) -> bool {
    let site = state.site_dhcp();
    let mut classes = subnet.classes.iter().chain(&site.classes);
    names_boot_file(&site.options)
        || names_any_file(subnet.boot_file.as_deref(), &subnet.options)
        || classes.any(class_names_boot_file)
}

/// As [`names_boot_file`], with the field `boot_file` beside the options.
fn names_any_file(boot_file: Option<&str>, options: &BTreeMap<String, String>) -> bool {
    boot_file.is_some_and(|file| !Loader::is_ipxe(file)) || names_boot_file(options)
}

fn class_names_boot_file(class: &Class) -> bool {
    names_any_file(class.boot_file.as_deref(), &class.options)
}

/// Whether a subnet names a node as a DNS server. Its option counts before its field, and that before the site's option.
pub fn subnet_asks_nodes(state: &State, subnet: &Subnet) -> bool {
    let in_options = |options: &BTreeMap<String, String>| {
        let (_, value) = options
            .iter()
            .find(|(key, _)| code_of(key) == Ok(DNS_SERVERS))?;
        Some(Vec::from_iter(addresses_in(value)))
    };
    let field = Some(subnet.dns_servers.clone()).filter(|it| !it.is_empty());
    let servers = in_options(&subnet.options)
        .or(field)
        .or_else(|| in_options(&state.site_dhcp().options));
    servers
        .into_iter()
        .flatten()
        .any(|it| state.is_own_address(it))
}

/// Whether the options of a machine, or of one of its reservations, say what it loads.
pub fn machine_names_boot_file(state: &State, machine: &Machine) -> bool {
    let mut kept = state
        .kept_for(machine)
        .filter_map(|it| state.get::<Reservation>(&it.to_string()));
    let names_file = |reservation: &Reservation| {
        names_any_file(reservation.boot_file.as_deref(), &reservation.options)
            || reservation.classes.iter().any(class_names_boot_file)
    };
    names_boot_file(&machine.options) || !machine.boots_from_muster() && kept.any(names_file)
}

/// An option as people wrote it: the field that contains it, its name, its value.
pub type WrittenOption<'a> = (String, &'a str, &'a str);

/// The options that people wrote into an object.
pub fn written(object: &Object) -> Vec<WrittenOption<'_>> {
    let (field, own, classes) = match object {
        Object::Subnet(subnet) => ("", &subnet.options, subnet.classes.as_slice()),
        Object::Settings(settings) => (
            "dhcp.",
            &settings.dhcp.options,
            settings.dhcp.classes.as_slice(),
        ),
        Object::Machine(machine) => ("", &machine.options, &[][..]),
        Object::Reservation(reservation) => {
            ("", &reservation.options, reservation.classes.as_slice())
        }
        _ => return Vec::new(),
    };
    let places = classes.iter().zip(0..);
    let places =
        places.map(|(class, at)| (format!("{field}classes[{at}].options"), &class.options));
    std::iter::once((format!("{field}options"), own))
        .chain(places)
        .flat_map(|(place, options)| {
            let each = options.iter();
            each.map(move |(key, value)| (place.clone(), key.as_str(), value.as_str()))
        })
        .collect()
}

/// As [`written`], with the options of DHCPv6. These have other numbers, but their values are templates too.
pub fn of_both_families(object: &Object) -> Vec<WrittenOption<'_>> {
    let Object::Subnet6(subnet) = object else {
        return written(object);
    };
    let options = subnet.options.iter();
    options
        .map(|(key, value)| ("options".to_owned(), key.as_str(), value.as_str()))
        .collect()
}

/// Checks that an option can be sent, as far as possible before its value is rendered.
pub fn check(key: &str, value: &str) -> Result<(), BadOption> {
    let code = code_of(key)?;
    match is_template(value) {
        true => Ok(()),
        false => encode(code, value).map(drop),
    }
}

/// Reads bytes as other servers write them: `01:04:0a`, or with another of these `marks` between them.
pub(crate) fn octets(text: &str, marks: &[char]) -> Option<Vec<u8>> {
    let mark = text.chars().find(|it| marks.contains(it))?;
    let octets = text.split(mark).map(|pair| match pair.len() {
        1 | 2 if !pair.starts_with('+') => u8::from_str_radix(pair, 16).ok(),
        _ => None,
    });
    octets.collect()
}

/// Reads bytes as switches write them, in pairs: `f104.c0a8.0a05`.
fn pairs(text: &str) -> Option<Vec<u8>> {
    let groups: Vec<&str> = text.split('.').collect();
    let (last, others) = groups.split_last()?;
    let are_whole = !others.is_empty() && others.iter().all(|group| group.len() == 4);
    let fits = are_whole && matches!(last.len(), 2 | 4);
    fits.then(|| hex::decode(groups.concat()).ok()).flatten()
}

/// Whether a value is probably meant as bytes but is ambiguous: without a mark between them, as decimal
/// numbers, or as the one number that a program made of `0x…`.
fn may_mean_octets(text: &str) -> bool {
    let digit = |octet: u8| octet.is_ascii_hexdigit() || b" ,:-".contains(&octet);
    let escaped = text.starts_with("\\x") || text.starts_with("\\0");
    !text.is_empty() && (escaped || text.bytes().all(digit))
}

/// Encodes a value. `0x…` gives the bytes as written, everything else is encoded by the type of the option.
pub fn encode(code: u8, text: &str) -> Result<Vec<u8>, BadOption> {
    let text = text.trim();
    // An empty value takes the option away.
    if text.is_empty() {
        return Ok(Vec::new());
    }
    let bad = |wanted| BadOption::Value {
        code,
        value: text.to_owned(),
        wanted,
    };
    if let Some(digits) = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        // A number may be written without its leading zeros.
        let width = match type_of(code) {
            Type::Bool | Type::U8 => 2,
            Type::U16 => 4,
            Type::U32 | Type::I32 => 8,
            _ => 0,
        };
        let digits = format!("{digits:0>width$}");
        return hex::decode(digits).map_err(|_| bad("an even number of hexadecimal digits"));
    }
    let list = || text.split(',').map(str::trim).filter(|s| !s.is_empty());
    match type_of(code) {
        Type::PlainText => Ok(text.as_bytes().to_vec()),
        Type::Text => Ok(octets(text, &[':']).unwrap_or_else(|| text.as_bytes().to_vec())),
        Type::Octets => match octets(text, &[':', '-', ' ']).or_else(|| pairs(text)) {
            Some(octets) => Ok(octets),
            None if may_mean_octets(text) => {
                Err(bad("a sequence of bytes, as in 0x01040a or 01:04:0a"))
            }
            None => Ok(text.as_bytes().to_vec()),
        },
        Type::Addresses => list()
            .map(|item| item.parse::<Ipv4Addr>().map(|address| address.octets()))
            .collect::<Result<Vec<_>, _>>()
            .map(|addresses| addresses.concat())
            .map_err(|_| bad("a list of IPv4 addresses")),
        Type::Bool => match text {
            "true" | "1" | "yes" | "on" => Ok(vec![1]),
            "false" | "0" | "no" | "off" => Ok(vec![0]),
            _ => Err(bad("true or false")),
        },
        Type::U8 => list()
            .map(str::parse::<u8>)
            .collect::<Result<_, _>>()
            .map_err(|_| bad("a number from 0 to 255")),
        Type::U16 => list()
            .map(|item| item.parse().map(u16::to_be_bytes))
            .collect::<Result<Vec<_>, _>>()
            .map(|numbers| numbers.concat())
            .map_err(|_| bad("a number from 0 to 65535")),
        Type::U32 => list()
            .map(|item| item.parse().map(u32::to_be_bytes))
            .collect::<Result<Vec<_>, _>>()
            .map(|numbers| numbers.concat())
            .map_err(|_| bad("a number from 0 to 4294967295")),
        Type::I32 => text
            .parse::<i32>()
            .map(|number| number.to_be_bytes().to_vec())
            .map_err(|_| bad("a whole number")),
        Type::Domains => domains(list()).ok_or_else(|| bad("a list of domain names")),
        Type::Routes => {
            routes(list()).ok_or_else(|| bad("a list of routes, as in 10.0.0.0/8 10.77.0.1"))
        }
        Type::Vendors => vendors(list())
            .ok_or_else(|| bad("a list of enterprise numbers with values, as in 4491 0x0102aabb")),
    }
}

/// Whether an option has a list of addresses.
pub fn has_addresses(code: u8) -> bool {
    type_of(code) == Type::Addresses
}

/// Whether an option always has a text.
pub fn has_text(code: u8) -> bool {
    type_of(code) == Type::PlainText
}

/// A value as people would write it. [`encode`] makes the same bytes of it, but for the compression of domain names.
pub fn decode(code: u8, bytes: &[u8]) -> String {
    fn list<const N: usize, T: ToString>(
        bytes: &[u8],
        read: impl Fn([u8; N]) -> T,
    ) -> Option<String> {
        Some(Vec::from_iter(bytes.as_chunks().0.iter().map(|it| read(*it).to_string())).join(", "))
    }
    let text = match type_of(code) {
        Type::Addresses => list(bytes, <Ipv4Addr as From<[u8; 4]>>::from),
        Type::Bool => list(bytes, |[it]| it != 0),
        Type::U8 => list(bytes, u8::from_be_bytes),
        Type::U16 => list(bytes, u16::from_be_bytes),
        Type::U32 => list(bytes, u32::from_be_bytes),
        Type::I32 => list(bytes, i32::from_be_bytes),
        Type::Domains => read_domains(bytes),
        Type::Routes => read_routes(bytes),
        Type::Vendors => None,
        Type::Text | Type::Octets | Type::PlainText => String::from_utf8(bytes.to_vec())
            .ok()
            .filter(|it| !it.contains(char::is_control) && !is_template(it)),
    };
    let is_same = |text: &String| {
        encode(code, text).is_ok_and(|it| it == bytes || type_of(code) == Type::Domains)
    };
    text.filter(is_same)
        .unwrap_or_else(|| format!("0x{}", hex::encode(bytes)))
}

fn read_domains(bytes: &[u8]) -> Option<String> {
    let parts = bytes
        .chunks(255)
        .flat_map(|it| [&[119, it.len() as u8], it].concat());
    let DhcpOption::DomainSearch(names) =
        DhcpOption::decode(&mut Decoder::new(&Vec::from_iter(parts))).ok()?
    else {
        return None;
    };
    let names = Vec::from_iter(
        names
            .iter()
            .map(|it| it.to_ascii().trim_end_matches('.').to_owned()),
    );
    (!names.is_empty()).then(|| names.join(", "))
}

fn read_routes(mut bytes: &[u8]) -> Option<String> {
    let mut routes = Vec::new();
    while let [width, rest @ ..] = bytes {
        let (significant, rest) = rest.split_at_checked(usize::from(width.div_ceil(8)))?;
        let router;
        (router, bytes) = rest.split_first_chunk::<4>()?;
        let network = *[significant, &[0; 4]].concat().first_chunk::<4>()?;
        routes.push(format!(
            "{}/{width} {}",
            Ipv4Addr::from(network),
            Ipv4Addr::from(*router)
        ));
    }
    Some(routes.join(", "))
}

/// RFC 3397: names in DNS form, compressed.
fn domains<'a>(items: impl Iterator<Item = &'a str>) -> Option<Vec<u8>> {
    let names = items
        .map(|item| Name::from_ascii(format!("{}.", item.trim_end_matches('.'))).ok())
        .collect::<Option<Vec<_>>>()?;
    let mut bytes = Vec::new();
    DhcpOption::DomainSearch(names)
        .encode(&mut Encoder::new(&mut bytes))
        .ok()?;
    // dhcproto splits values at 255 bytes. Joined again, because options are split when they are placed.
    let mut value = Vec::new();
    let mut rest = bytes.as_slice();
    while let [_, length, after @ ..] = rest {
        let (part, next) = after.split_at_checked(usize::from(*length))?;
        value.extend_from_slice(part);
        rest = next;
    }
    Some(value)
}

/// RFC 3442: width, significant octets of the destination, router.
fn routes<'a>(items: impl Iterator<Item = &'a str>) -> Option<Vec<u8>> {
    let mut value = Vec::new();
    for item in items {
        let (network, router) = item.split_once([' ', '-', '>'])?;
        let network: ipnet::Ipv4Net = network.trim().parse().ok()?;
        let router: Ipv4Addr = router.trim_matches([' ', '-', '>']).parse().ok()?;
        let width = network.prefix_len();
        value.push(width);
        let significant = usize::from(width.div_ceil(8));
        value.extend(network.network().octets().iter().take(significant));
        value.extend(router.octets());
    }
    Some(value)
}

/// Whether encoded routes (RFC 3442) include a default route. `None` when they are malformed.
pub fn has_default_route(mut routes: &[u8]) -> Option<bool> {
    while let [width, rest @ ..] = routes {
        if *width == 0 {
            return Some(true);
        }
        let length = usize::from(width.div_ceil(8)) + 4;
        routes = rest.get(length..).filter(|_| *width <= 32)?;
    }
    Some(false)
}

/// RFC 3925 §3 and §4: enterprise number, length, and what that enterprise defines: text, or octets
/// after `0x`.
fn vendors<'a>(items: impl Iterator<Item = &'a str>) -> Option<Vec<u8>> {
    let mut value = Vec::new();
    for item in items {
        let (enterprise, data) = item.split_once(' ')?;
        let enterprise: u32 = enterprise.parse().ok()?;
        let data = data.trim();
        let data = match data.strip_prefix("0x") {
            Some(digits) => hex::decode(digits).ok()?,
            None => octets(data, &[':']).unwrap_or_else(|| data.as_bytes().to_vec()),
        };
        value.extend(enterprise.to_be_bytes());
        value.push(u8::try_from(data.len()).ok()?);
        value.extend(data);
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn options_are_named_by_number_or_name() {
        for key in ["42", "ntp-servers", "ntp_servers", "NtpServers"] {
            assert_eq!(code_of(key), Ok(42), "{key}");
        }
        for (name, code) in [
            ("bootfile-name", 67),
            ("routers", 3),
            ("domain-name-servers", 6),
            ("log-servers", 7),
        ] {
            assert_eq!(code_of(name), Ok(code));
        }
        for code in 1..=254 {
            assert_eq!(
                name_of(code).parse().ok().or(number_of(&name_of(code))),
                Some(code)
            );
        }
        assert_eq!(
            code_of("lease-time"),
            Err(BadOption::Unknown("lease-time".into()))
        );
        assert_eq!(code_of("54"), Err(BadOption::Reserved(54)));
        assert_eq!(code_of("0"), Err(BadOption::Unknown("0".into())));
        assert_eq!(code_of("300"), Err(BadOption::Unknown("300".into())));
    }

    #[test]
    fn values_are_encoded_by_type() {
        let rows: [(u8, &str, &[u8]); 17] = [
            (42, "10.77.0.1", &[10, 77, 0, 1]),
            (6, "10.0.0.1, 10.0.0.2", &[10, 0, 0, 1, 10, 0, 0, 2]),
            (26, "9000", &[0x23, 0x28]),
            (19, "true", &[1]),
            (2, "-3600", &[0xff, 0xff, 0xf1, 0xf0]),
            (23, "64", &[64]),
            (117, "6, 0", &[0, 6, 0, 0]),
            (138, "10.0.0.1", &[10, 0, 0, 1]),
            (35, "60", &[0, 0, 0, 60]),
            (15, "example.org", b"example.org"),
            (224, "text", b"text"),
            (224, "0x0aff", &[0x0a, 0xff]),
            (119, "a.example", b"\x01a\x07example\0"),
            // RFC 3397 §2: compressed by pointers into the whole value.
            (
                119,
                "eng.a.example, b.a.example",
                b"\x03eng\x01a\x07example\0\x01b\xc0\x04",
            ),
            // RFC 3442: only significant octets of the destination.
            (121, "10.0.0.0/8 10.77.0.1", &[8, 10, 10, 77, 0, 1]),
            (
                121,
                "0.0.0.0/0 10.77.0.1, 10.17.128.0/17 10.77.0.2",
                &[0, 10, 77, 0, 1, 17, 10, 17, 128, 10, 77, 0, 2],
            ),
            // RFC 3925 §4.
            (
                125,
                "4491 0x0102aabb, 343 x",
                &[
                    0, 0, 0x11, 0x8b, 4, 1, 2, 0xaa, 0xbb, 0, 0, 1, 0x57, 1, b'x',
                ],
            ),
        ];
        for (code, text, expected) in rows {
            assert_eq!(encode(code, text).unwrap(), expected, "{code} {text}");
            assert_eq!(
                encode(code, &decode(code, expected)).unwrap(),
                expected,
                "{code} {text}"
            );
            assert_eq!(decode(code, expected) == text, code != 125, "{code} {text}");
        }
        // As other servers write octets, where they can be meant.
        let octets: [(u8, &str, &[u8]); 17] = [
            (43, "f104.c0a8.0a05", &[0xf1, 4, 0xc0, 0xa8, 10, 5]),
            (43, "f102.c0a8.0a", &[0xf1, 2, 0xc0, 0xa8, 10]),
            (43, "10.1.1.1", b"10.1.1.1"),
            (43, "0X01040A", &[1, 4, 10]),
            (43, "01 04 0a", &[1, 4, 10]),
            (43, "01-04-0A", &[1, 4, 10]),
            (43, "10.77.0.1", b"10.77.0.1"),
            (26, "0x5dc", &[5, 0xdc]),
            (23, "0x40", &[0x40]),
            (35, "0x3c", &[0, 0, 0, 0x3c]),
            (43, "01:04:0a:00:00:01", &[1, 4, 10, 0, 0, 1]),
            (43, "0x01040a000001", &[1, 4, 10, 0, 0, 1]),
            (43, "1:4:a", &[1, 4, 10]),
            (43, "hello", b"hello"),
            (224, "01:04", &[1, 4]),
            (15, "01:04", b"01:04"),
            (252, "http://proxy/wpad.dat", b"http://proxy/wpad.dat"),
        ];
        for (code, text, expected) in octets {
            assert_eq!(encode(code, text).unwrap(), expected, "{code} {text}");
        }
        for (code, text) in [
            (43, "1116859269121"),
            (43, "01040a000001"),
            (43, "1, 4, 10"),
            (43, r"\x01\x04\x0a"),
            (42, "host"),
            (26, "70000"),
            (19, "maybe"),
            (43, "0x0"),
            (125, "x"),
        ] {
            assert!(encode(code, text).is_err(), "{code} {text}");
        }
    }

    #[test]
    fn names_of_hosts() {
        let long = "a".repeat(63);
        let good = [
            "web1",
            "a",
            "1234",
            "web-1.lab.example",
            "rack_7",
            &long,
            "4.example",
        ];
        for name in good {
            assert!(is_host_name(name), "{name}");
        }
        let (longer, longest) = ("a".repeat(70), ["a"; 150].join("."));
        let bad = [
            "", "-web1", "web1-", "web1.-a", "_web1", "1.2.3.4", "10.77", "a..b", "a.", "a:b",
            "a b", "a@b", "a/b", "ä", &longer, &longest,
        ];
        for name in bad {
            assert!(!is_host_name(name), "{name}");
        }
    }

    #[test]
    fn default_routes_are_found() {
        let routes = |text| encode(121, text).unwrap();
        let some = routes("10.0.0.0/8 10.77.0.1, 10.17.128.0/17 10.77.0.2");
        assert_eq!(has_default_route(&some), Some(false));
        let default = routes("10.0.0.0/8 10.77.0.1, 0.0.0.0/0 10.77.0.2");
        assert_eq!(has_default_route(&default), Some(true));
        for wrong in [
            &[8][..],
            &[33, 1, 2, 3, 4, 5, 6, 7, 8, 9],
            &some[..some.len() - 1],
        ] {
            assert_eq!(has_default_route(wrong), None, "{wrong:?}");
        }
    }
}
