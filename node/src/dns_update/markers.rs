//! The TXT record beside each published name that lists what Muster has made there:
//!
//! ```text
//! _muster.web1.lab.example.org. TXT "owner=5d41402abc4b2a76" "ttl=60" "A=10.77.0.5"
//! ```
//!
//! It changes in the same update as the records. So any later leader knows which records it may remove.

use hickory_proto::rr::rdata::TXT;
use hickory_proto::rr::{Name, RData, RecordType};
use muster_storage::model::RecordValue;
use sha2::{Digest as _, Sha256};

use super::names::Records;

/// A name of its own keeps a marker apart from the TXT records of others, which prerequisites would have to list.
const LABEL: &str = "_muster";

/// How each marker begins.
const OWNER_PREFIX: &str = "owner=";

/// The longest name that leaves room for that label.
pub const NAME_MAX: usize = 253 - LABEL.len() - 1;

/// One zone of one cluster.
#[derive(Clone, Debug)]
pub struct Owner(String);

/// What Muster has made at one name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Marker {
    pub ttl: u32,
    pub records: Records,
}

/// Where the marker of a name stands.
pub fn marker_name(name: &Name) -> Option<Name> {
    name.prepend_label(LABEL.as_bytes()).ok()
}

/// The reverse of [`marker_name`].
pub fn marked_name(marker: &Name) -> Option<Name> {
    let first = marker.iter().next()?;
    let is_marker = first.eq_ignore_ascii_case(LABEL.as_bytes());
    is_marker.then(|| marker.base_name())
}

/// Whether a record is a marker, of whichever owner.
pub fn is_marker(data: &RData) -> bool {
    let RData::TXT(text) = data else {
        return false;
    };
    let first = text.txt_data.first();
    first.is_some_and(|part| part.starts_with(OWNER_PREFIX.as_bytes()))
}

impl Owner {
    /// A restore gives a cluster a new id, and a rotation a new CA. Both keep the digest of its site.
    pub fn new(site: muster_storage::model::Sha256, zone: &str) -> Self {
        let mut digest = hex::encode(Sha256::digest(format!("{site}\n{zone}")));
        digest.truncate(16);
        Self(format!("{OWNER_PREFIX}{digest}"))
    }

    /// A marker as a record.
    pub fn write(&self, marker: &Marker) -> RData {
        let records = marker.records.iter().filter_map(|record| match record {
            RecordValue::A(address) => Some(format!("A={address}")),
            RecordValue::Aaaa(address) => Some(format!("AAAA={address}")),
            // Without a prefix, because a name can fill a whole string.
            RecordValue::Ptr(name) => Some(format!("{name}.")),
            _ => None,
        });
        let head = [self.0.clone(), format!("ttl={}", marker.ttl)];
        let parts = head.into_iter().chain(records).map(String::into_bytes);
        // No part is longer than a name, and a name has few records. If it failed, the server would refuse the update.
        TXT::try_new(parts).map_or(RData::Update0(RecordType::TXT), RData::TXT)
    }

    /// None if the record is no marker, or that of another owner.
    pub fn read(&self, data: &RData) -> Option<Marker> {
        let RData::TXT(text) = data else {
            return None;
        };
        let mut parts = text.txt_data.iter().map(|part| str::from_utf8(part).ok());
        if parts.next()?? != self.0 {
            return None;
        }
        let ttl = parts.next()??.strip_prefix("ttl=")?.parse().ok()?;
        let record = |part: &str| match part.split_once('=') {
            Some(("A", address)) => address.parse().ok().map(RecordValue::A),
            Some(("AAAA", address)) => address.parse().ok().map(RecordValue::Aaaa),
            _ => Some(RecordValue::Ptr(part.strip_suffix('.')?.to_owned())),
        };
        let records = parts.map(|part| record(part?)).collect::<Option<_>>()?;
        Some(Marker { ttl, records })
    }
}
