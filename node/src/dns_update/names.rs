//! Translates names and records between the model and hickory.

use std::net::IpAddr;
use std::sync::Arc;

use hickory_proto::op::ResponseCode;
use hickory_proto::rr::rdata::{A, AAAA, PTR};
use hickory_proto::rr::{Name, RData, RecordType};
use muster_storage::model::RecordValue;
use muster_storage::state::DnsKey;

/// The records of one name or address, in order. The tables share them, because there can be millions.
pub type Records = Arc<[RecordValue]>;

/// The record by which dhcpd and Kea claim a name (RFC 4701).
pub const DHCID: RecordType = RecordType::Unknown(49);

/// The labels of the reverse name of an IPv6 /64: 16 digits, `ip6` and `arpa`.
const LABELS_OF_64: usize = 18;

/// None if DNS cannot carry the name.
pub fn name(text: &str) -> Option<Name> {
    Name::from_labels(text.trim_end_matches('.').split('.').map(str::as_bytes)).ok()
}

/// A name as the model writes it: in lower case, and without a dot at the end.
pub fn text(name: &Name) -> String {
    let labels: Vec<_> = name.iter().map(String::from_utf8_lossy).collect();
    labels.join(".").to_ascii_lowercase()
}

/// The name at which the records of a key stand.
pub fn owner_name(key: &DnsKey) -> Option<Name> {
    match key {
        DnsKey::Name(text) => name(text),
        DnsKey::Address(address) => Some(Name::from(*address)),
    }
}

/// The reverse of [`owner_name`].
pub fn key_of(name: &Name) -> DnsKey {
    match name.parse_arpa_name() {
        Ok(network) if network.prefix_len() == network.max_prefix_len() => {
            DnsKey::Address(network.addr())
        }
        _ => DnsKey::Name(text(name).into()),
    }
}

/// The domain above a key: its parent, or the reverse name of its /24 or /64. All keys in it are in one zone of the server.
pub fn domain_of(key: &DnsKey) -> Option<Name> {
    let name = owner_name(key)?;
    Some(match key {
        DnsKey::Address(IpAddr::V6(_)) => name.trim_to(LABELS_OF_64),
        DnsKey::Address(IpAddr::V4(_)) | DnsKey::Name(_) => name.base_name(),
    })
}

/// A key, for people.
pub fn shown(key: &DnsKey) -> String {
    match key {
        DnsKey::Name(name) => name.to_string(),
        DnsKey::Address(address) => address.to_string(),
    }
}

/// A code as servers log it, such as `REFUSED`.
pub fn mnemonic(code: ResponseCode) -> String {
    format!("{code:?}").to_ascii_uppercase()
}

/// The types of the records that a key can have.
pub fn types_of(key: &DnsKey) -> &'static [RecordType] {
    match key {
        DnsKey::Name(_) => &[RecordType::A, RecordType::AAAA],
        DnsKey::Address(_) => &[RecordType::PTR],
    }
}

/// None for the types that are not published.
pub fn data_of(value: &RecordValue) -> Option<RData> {
    match value {
        RecordValue::A(address) => Some(RData::A(A(*address))),
        RecordValue::Aaaa(address) => Some(RData::AAAA(AAAA(*address))),
        RecordValue::Ptr(target) => Some(RData::PTR(PTR(name(target)?))),
        _ => None,
    }
}

/// The reverse of [`data_of`].
pub fn value_of(data: &RData) -> Option<RecordValue> {
    match data {
        RData::A(address) => Some(RecordValue::A(address.0)),
        RData::AAAA(address) => Some(RecordValue::Aaaa(address.0)),
        RData::PTR(target) => Some(RecordValue::Ptr(text(&target.0))),
        _ => None,
    }
}

/// The addresses in the A and AAAA records.
pub fn addresses(records: &[RecordValue]) -> impl Iterator<Item = IpAddr> {
    records.iter().filter_map(|record| match record {
        RecordValue::A(address) => Some(IpAddr::V4(*address)),
        RecordValue::Aaaa(address) => Some(IpAddr::V6(*address)),
        _ => None,
    })
}

/// The name to which these records lead, if they are one PTR record.
pub fn ptr_target(records: &[RecordValue]) -> Option<DnsKey> {
    match records {
        [RecordValue::Ptr(name)] => Some(DnsKey::Name(name.as_str().into())),
        _ => None,
    }
}

/// Whether two lists without repeats have the same records, in any order.
pub fn are_same(one: &[RecordValue], other: &[RecordValue]) -> bool {
    one.len() == other.len() && one.iter().all(|record| other.contains(record))
}
