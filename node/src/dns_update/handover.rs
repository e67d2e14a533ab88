//! Decides which names Muster takes over from dhcpd or Kea, and writes the record with which it hands one back.
//!
//! Those servers put a claim beside each name that they make, and change no name that lacks their claim (RFC 4703).

use hickory_proto::rr::RData;
use hickory_proto::rr::rdata::NULL;
use muster_storage::model::{ClientKey, RecordValue};
use muster_storage::state::DnsKey;
use sha2::{Digest as _, Sha256};

use super::names::{DHCID, Records, ptr_target};
use super::wanted::WantedRecords;

/// The length of the TXT record that dhcpd writes with `ddns-update-style interim`: a type and an MD5 sum, in hexadecimal.
const INTERIM_DIGITS: usize = 34;

const ETHERNET: u8 = 1;
const SHA256_DIGEST: u8 = 1;

/// Whether a record is the claim of a DHCP server.
pub fn is_claim(data: &RData) -> bool {
    let is_interim =
        |part: &[u8]| part.len() == INTERIM_DIGITS && part.iter().all(u8::is_ascii_hexdigit);
    match data {
        RData::TXT(text) => matches!(&*text.txt_data, [part] if is_interim(part)),
        _ => data.record_type() == DHCID,
    }
}

/// Records of another DHCP server that Muster can adopt.
pub struct Adoptable {
    pub records: Records,
    needs_claim: bool,
}

impl Adoptable {
    /// A name is adopted only with the claim of a DHCP server. dhcpd puts none beside a PTR record.
    pub fn is_allowed(&self, has_claim: bool) -> bool {
        has_claim || !self.needs_claim
    }
}

/// Of the records `found` at a key without a marker, those that Muster can adopt. None if the key stays as it is.
///
/// A PTR record goes with its name, of which `is_own_name` says whether it is Muster's.
pub fn adoptable_records(
    key: &DnsKey,
    found: &[RecordValue],
    wanted: &WantedRecords,
    is_own_name: impl Fn(&DnsKey) -> bool,
) -> Option<Adoptable> {
    let (records, needs_claim) = match key {
        DnsKey::Name(_) => (own_addresses(key, found, wanted)?, true),
        DnsKey::Address(_) => {
            let records = wanted.get(key).filter(|records| ***records == *found)?;
            ptr_target(found).filter(is_own_name)?;
            (records.clone(), false)
        }
    };
    Some(Adoptable {
        records,
        needs_claim,
    })
}

/// Each IPv4 address must be one that Muster gives this name. So no client takes the name of another host by asking for it.
fn own_addresses(name: &DnsKey, found: &[RecordValue], wanted: &WantedRecords) -> Option<Records> {
    let (own, others): (Vec<_>, Vec<_>) = found
        .iter()
        .cloned()
        .partition(|record| wanted.is_address_of(name, record));
    let has_other_host = others
        .iter()
        .any(|record| matches!(record, RecordValue::A(_)));
    (!own.is_empty() && !has_other_host).then(|| own.into())
}

/// The DHCID record of a client with this name (RFC 4701 §3.3 to §3.5). The letter case of the name counts.
pub fn dhcid(client: &ClientKey, name: &str) -> RData {
    let (identifier_type, mut hashed) = match client {
        ClientKey::Mac(mac) => (0, [&[ETHERNET], mac.0.as_slice()].concat()),
        ClientKey::Id(id) => match id.0.as_slice() {
            // RFC 4361 §6.1: an IAID, and then the DUID.
            [0xff, _, _, _, _, duid @ ..] if !duid.is_empty() => (2, duid.to_vec()),
            whole => (1, whole.to_vec()),
        },
    };
    for label in name.split('.').chain([""]) {
        hashed.push(u8::try_from(label.len()).unwrap_or(u8::MAX));
        hashed.extend_from_slice(label.as_bytes());
    }
    let head = [0, identifier_type, SHA256_DIGEST];
    RData::Unknown {
        code: DHCID,
        rdata: NULL::with([&head[..], &Sha256::digest(hashed)[..]].concat()),
    }
}

/// The claim with which a name goes back to the old server. None if it is not that of one DHCP client.
pub fn claim_for(key: &DnsKey, wanted: &WantedRecords) -> Option<RData> {
    let (DnsKey::Name(name), client) = (key, wanted.client_of(key)?) else {
        return None;
    };
    let (label, domain) = name.split_once('.')?;
    // dhcpd hashes the name as the client spells it. Kea takes it in lower case, as the RFC says.
    let spelled = client.label.as_deref();
    let spelled =
        spelled.filter(|own| wanted.hands_back_to_isc() && own.eq_ignore_ascii_case(label));
    Some(dhcid(
        &client.key,
        &format!("{}.{domain}", spelled.unwrap_or(label)),
    ))
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use muster_storage::model::{Mac, Octets};

    use super::*;

    #[test]
    fn a_dhcid_is_that_of_the_examples_in_rfc_4701() {
        let duid = [0, 1, 0, 6, 0x41, 0x2d, 0xf1, 0x66, 1, 2, 3, 4, 5, 6];
        let with_iaid = [&[0xff, 0, 0, 0, 7], &duid[..]].concat();
        for (client, name, expected) in [
            (
                ClientKey::Id(Octets(with_iaid)),
                "chi6.example.com",
                "AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=",
            ),
            (
                ClientKey::Id(Octets(vec![1, 7, 8, 9, 10, 11, 12])),
                "chi.example.com",
                "AAEBOSD+XR3Os/0LozeXVqcNc7FwCfQdWL3b/NaiUDlW2No=",
            ),
            (
                ClientKey::Mac(Mac([1, 2, 3, 4, 5, 6])),
                "client.example.com",
                "AAABxLmlskllE0MVjd57zHcWmEH3pCQ6VytcKD//7es/deY=",
            ),
        ] {
            let rdata = NULL::with(STANDARD.decode(expected).unwrap());
            assert_eq!(dhcid(&client, name), RData::Unknown { code: DHCID, rdata });
        }
    }
}
