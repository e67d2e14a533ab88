//! Repairs requests that async-tftp cannot parse. It would drop them silently, and the client would wait.
//!
//! Some old PXE ROMs read the name of their loader from a DHCP option up to the next NUL, so the name ends with the end
//! option, 255. Others use their own encoding for names, or pad their packets.

/// A name that no file has, so the client gets "file not found".
const NO_SUCH_FILE: &[u8] = b"\x01";

/// DHCP's end option. This byte never occurs in UTF-8.
const END: u8 = 255;

const OCTET: &[u8] = b"octet";

/// Repairs the packet in place, if it is a request. Returns its new length.
pub fn repair(buffer: &mut [u8], length: usize) -> usize {
    let packet = buffer.get(..length).unwrap_or_default();
    // A read or write request (RFC 1350 §5).
    let (Some(kind @ [0, 1 | 2]), Some(fields)) = (packet.get(..2), packet.get(2..)) else {
        return length;
    };
    // If the name is not terminated, the packet is truncated.
    if !fields.contains(&0) {
        return length;
    }
    let mut fields = fields.split(|octet| *octet == 0);
    let (name, mode) = (fields.next().unwrap_or_default(), fields.next());
    let name = name.split(|octet| *octet == END).next().unwrap_or_default();
    let is_text = |field: &[u8]| !field.is_empty() && std::str::from_utf8(field).is_ok();
    let is_known = |mode: &&[u8]| {
        let modes = [OCTET, b"netascii", b"mail"];
        modes.iter().any(|known| known.eq_ignore_ascii_case(mode))
    };
    let (name, mode) = match mode.filter(is_known) {
        Some(mode) if is_text(name) => (name, mode),
        _ => (NO_SUCH_FILE, OCTET),
    };
    let mut repaired = [kind, name, &[0], mode, &[0]].concat();
    // Options are pairs of name and value (RFC 2347). Anything else is padding.
    while let (Some(option), Some(value)) = (fields.next(), fields.next()) {
        let field = [option, &[0], value, &[0]].concat();
        let fits = repaired.len() + field.len() <= buffer.len();
        if !is_text(option) || !is_text(value) || !fits {
            break;
        }
        repaired.extend(field);
    }
    match buffer.get_mut(..repaired.len()) {
        Some(place) => {
            place.copy_from_slice(&repaired);
            repaired.len()
        }
        None => length,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(packet: &[u8], repaired: &[u8]) {
        let mut buffer = [0xaa; 64];
        buffer[..packet.len()].copy_from_slice(packet);
        let length = repair(&mut buffer, packet.len());
        assert_eq!(buffer[..length], *repaired, "{packet:?}");
    }

    #[test]
    fn what_can_be_read_stays_as_it_is() {
        for packet in [
            &b"\0\x01snponly.efi\0octet\0"[..],
            b"\0\x01caf\xc3\xa9\0OCTET\0blksize\x001468\0tsize\x000\0",
            b"\0\x02a\0netascii\0",
            // These are not requests.
            b"\0\x03\0\x01\xff\0\xff",
            b"\0\x04\0\x01",
            b"\0\x01a",
            b"\0",
            b"",
        ] {
            check(packet, packet);
        }
    }

    #[test]
    fn the_end_of_dhcp_options_is_no_part_of_a_name() {
        let plain = b"\0\x01snponly.efi\0octet\0tsize\x000\0";
        check(b"\0\x01snponly.efi\xff\0octet\0tsize\x000\0", plain);
        check(b"\0\x01snponly.efi\xff\xff\x01\0octet\0tsize\x000\0", plain);
    }

    #[test]
    fn padding_is_not_an_option() {
        let plain = b"\0\x01a\0octet\0tsize\x000\0";
        for rest in [
            &b"\0"[..],
            b"\0\0",
            b"\0\0\0",
            b"\xff",
            b"blksize",
            b"blksize\0",
            b"\xe9\x001\0",
        ] {
            check(&[plain, rest].concat(), plain);
        }
        check(b"\0\x01a\0octet", b"\0\x01a\0octet\0");
    }

    #[test]
    fn an_unreadable_request_names_a_missing_file() {
        let nothing = b"\0\x01\x01\0octet\0";
        for packet in [
            &b"\0\x01caf\xe9\0octet\0"[..],
            b"\0\x01\xff\xfe\0octet\0",
            b"\0\x01a\0binary\0",
            b"\0\x01a\0\0",
        ] {
            check(packet, nothing);
        }
        check(b"\0\x02\xe9\0octet\0", b"\0\x02\x01\0octet\0");
    }
}
