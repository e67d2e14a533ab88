//! The serials and UUIDs that firmware reports, and the placeholders that mean nothing.
//!
//! The rules and indexes of the state depend on what these functions take, so that must not change within a schema.

use uuid::Uuid;

use crate::printable;

/// What makers leave in place of a serial, in lower case and with only letters and digits.
const JUNK_SERIALS: &str = "na none null nullstring unknow unknown invalid empty eval notspecified notsettable \
    notapplicable notavailable defaultstring tobefilledbyoem oemserial enterserial iatpass tulipcomputers \
    serialnumberxxxxxx systemserialnumber systemserialnumb chassisserialnumber baseboardserialnumber \
    unspecifiedsystemserialnumber unspecifiedbaseboardserialnumber";

/// More of them, which are in the indexes all the same.
const INDEXED_JUNK_SERIALS: &str = "default oem noserial notprovided serialnumber systemserial productserial \
    productserialnumber chassisserial type1productserialnumber type2boardserialnumber type3chassisserialnumber";

/// Any six or more characters in a row of one of these are no serial.
const COUNTS: [&str; 2] = [
    "01234567890123456789abcdefghijklmnopqrstuvwxyz",
    "0123456789abcdef0123456789abcdef",
];

/// UUIDs that many boards have. The first two are one in both byte orders.
const JUNK_UUIDS: [u128; 3] = [
    0x0300_0200_0400_0500_0006_0007_0008_0009,
    0x0002_0003_0004_0005_0006_0007_0008_0009,
    0x6ab5_b300_538d_1014_9fb5_b068_4d00_7b53,
];

/// Reads a UUID as all versions of Muster do, so that all nodes apply an entry alike. The library also takes the prefix
/// `urn:uuid:` in capitals, but such a text is a valid name of a machine.
pub fn parse_uuid(text: &str) -> Option<Uuid> {
    let has_other_prefix = text.contains(':') && !text.starts_with("urn:uuid:");
    text.parse().ok().filter(|_| !has_other_prefix)
}

/// The serial, unless it is one that makers leave in many machines.
pub fn real_serial(text: &str) -> Option<String> {
    let plain = plain(text);
    let is_junk = plain.len() >= 6 && COUNTS.iter().any(|it| it.contains(&plain))
        || INDEXED_JUNK_SERIALS
            .split_whitespace()
            .any(|it| it == plain);
    indexed_serial(text).filter(|_| !is_junk)
}

fn plain(serial: &str) -> String {
    let kept = serial.chars().filter(char::is_ascii_alphanumeric);
    kept.map(|c| c.to_ascii_lowercase()).collect()
}

/// The serial under which a machine is indexed and remembered. Stored marks depend on this, so some placeholders count.
pub fn indexed_serial(text: &str) -> Option<String> {
    let plain = plain(text);
    let digits = ["sn", "sys", "mb"]
        .iter()
        .find_map(|it| plain.strip_prefix(it))
        .unwrap_or(&plain);
    let counts = ["01234567890123456789", "98765432109876543210"]
        .iter()
        .any(|it| it.contains(digits));
    let is_junk = counts && digits.len() >= 6
        || plain.chars().all(|c| plain.starts_with(c))
        || JUNK_SERIALS.split_whitespace().any(|it| it == plain);
    (!is_junk).then(|| printable(text))
}

/// The UUID in its usual form, unless it is one that many machines have.
pub fn real_uuid(text: &str) -> Option<String> {
    let uuid = indexed_uuid(text)?;
    (!JUNK_UUIDS.contains(&swap(uuid).as_u128())).then(|| uuid.to_string())
}

/// Whether two texts are one UUID. An update of the firmware can change the byte order of its first three parts.
pub fn is_same_uuid(one: &str, other: &str) -> bool {
    match (parse_uuid(one), parse_uuid(other)) {
        (Some(one), Some(other)) => one == other || swap(one) == other,
        _ => one == other,
    }
}

/// The UUID with its first three parts in the other byte order.
pub fn swap(uuid: Uuid) -> Uuid {
    Uuid::from_bytes_le(uuid.into_bytes())
}

/// As [`indexed_serial`], for a UUID.
pub fn indexed_uuid(text: &str) -> Option<Uuid> {
    let uuid = parse_uuid(text.trim())?;
    let [first, rest @ ..] = *uuid.as_bytes();
    let is_junk = rest.iter().all(|it| *it == first) || JUNK_UUIDS.contains(&uuid.as_u128());
    (!is_junk).then_some(uuid)
}
