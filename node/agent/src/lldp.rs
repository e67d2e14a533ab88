//! Listens for what switches say of themselves (IEEE 802.1AB).

use std::collections::BTreeMap;
use std::os::fd::AsRawFd as _;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use muster_agent_protocol::{Hardware, Mac, printable};
use nix::sys::socket::{LinkAddr, recvfrom};
use socket2::{Domain, Protocol, Socket, Type};

use crate::hardware::text;

const ETHER_TYPE: u16 = 0x88cc;

/// Switches speak every 30 s. One frame may be lost while the link comes up.
const PATIENCE: Duration = Duration::from_secs(65);

/// The name of a switch, and that of its port.
type SwitchPortName = (String, String);

pub struct Listener {
    since: Instant,
    /// By the index of the NIC.
    heard: Arc<Mutex<BTreeMap<usize, SwitchPortName>>>,
}

impl Listener {
    pub fn start() -> Self {
        let heard = Arc::new(Mutex::new(BTreeMap::new()));
        let noted = Arc::clone(&heard);
        std::thread::spawn(move || {
            let protocol = Protocol::from(i32::from(ETHER_TYPE.to_be()));
            let socket = Socket::new(Domain::PACKET, Type::DGRAM, Some(protocol)).ok()?;
            let mut frame = [0; 1500];
            while let Ok((length, from)) = recvfrom::<LinkAddr>(socket.as_raw_fd(), &mut frame) {
                if let Some((from, link)) = from.zip(frame.get(..length).and_then(read)) {
                    // Two neighbours on one link must not make the machine report changes without end.
                    noted.lock().ok()?.entry(from.ifindex()).or_insert(link);
                }
            }
            Some(())
        });
        Self {
            since: Instant::now(),
            heard,
        }
    }

    /// Adds what was heard so far to the NICs.
    pub fn fill_in(&self, root: &Path, hardware: &mut Hardware) {
        let heard = self.heard.lock().map(|it| it.clone()).unwrap_or_default();
        let mut is_waiting = false;
        for nic in &mut hardware.nics {
            let fact = |name| text(root.join("sys/class/net").join(&nic.name).join(name));
            let link = fact("ifindex")
                .parse()
                .ok()
                .and_then(|index: usize| heard.get(&index));
            is_waiting |= link.is_none() && fact("carrier") == "1";
            (nic.switch, nic.port) = link.cloned().unwrap_or_default();
        }
        hardware.awaits_lldp = is_waiting && self.since.elapsed() < PATIENCE;
    }
}

/// Each field has 7 bits of type and 9 bits of length.
fn read(mut frame: &[u8]) -> Option<SwitchPortName> {
    let mut fields = BTreeMap::new();
    while let Some((head, rest)) = frame.split_first_chunk::<2>() {
        let head = u16::from_be_bytes(*head);
        let (value, rest) = rest.split_at_checked(usize::from(head & 0x1ff))?;
        fields.entry(head >> 9).or_insert(value);
        frame = if head == 0 { &[] } else { rest };
    }
    let plain = |value: &[u8]| printable(&String::from_utf8_lossy(value));
    let named = |number| {
        fields
            .get(&number)
            .map(|it| plain(it))
            .filter(|it| !it.is_empty())
    };
    // An id begins with its subtype. If it is a MAC, a name says more.
    let id = |number, is_mac: u8| match fields.get(&number)?.split_first()? {
        (subtype, mac) if *subtype == is_mac => Some((Mac(mac.try_into().ok()?).to_string(), true)),
        (_, name) => Some((plain(name), false)),
    };
    let port = match id(2, 3)? {
        (mac, true) => named(4).unwrap_or(mac),
        // Juniper has the index of SNMP here, and the name in the description unless somebody has written one.
        (index, false) if index.parse::<u32>().is_ok() => {
            named(4).filter(|it| is_port_name(it)).unwrap_or(index)
        }
        (name, false) => name,
    };
    Some((named(5).unwrap_or(id(1, 4)?.0), port))
}

/// As in `xe-0/0/7` or `et-0/0/48:1`.
fn is_port_name(text: &str) -> bool {
    let place = text.trim_start_matches(|c: char| c.is_ascii_alphabetic() || c == '-');
    place.contains('/')
        && place
            .chars()
            .all(|c| c.is_ascii_digit() || "/:.".contains(c))
}

#[cfg(test)]
mod tests {
    use super::read;

    fn frame(fields: &[(u16, &[u8])]) -> Vec<u8> {
        let field = |(kind, value): &(u16, &[u8])| {
            [&(kind << 9 | value.len() as u16).to_be_bytes(), *value].concat()
        };
        fields.iter().flat_map(field).collect()
    }

    #[test]
    fn a_switch_is_named_by_the_best_that_it_says() {
        let chassis: (u16, &[u8]) = (1, b"\x04\x52\x54\x00\x00\x00\x01");
        let link = |switch: &str, port: &str| Some((switch.to_owned(), port.to_owned()));
        let named = frame(&[
            chassis,
            (2, b"\x05Ethernet7"),
            (3, b"\0\x78"),
            (5, b"tor\x1b1"),
            (0, b""),
        ]);
        assert_eq!(read(&named), link("tor?1", "Ethernet7"));
        let by_mac = frame(&[chassis, (2, b"\x03\x52\x54\x00\x00\x00\x02"), (4, b"swp7")]);
        assert_eq!(read(&by_mac), link("52:54:00:00:00:01", "swp7"));
        assert_eq!(read(&named[..12]), None);
    }

    #[test]
    fn a_port_that_is_a_number_is_named_by_its_description_if_that_is_a_name() {
        for (id, description, port) in [
            ("\x07523", "xe-0/0/7", "xe-0/0/7"),
            ("\x07523", "et-0/0/48:1", "et-0/0/48:1"),
            ("\x07523", "to web1/eth0", "523"),
            ("\x0712", "", "12"),
            ("\x05Ethernet7", "xe-0/0/7", "Ethernet7"),
        ] {
            let said = frame(&[
                (1, b"\x07tor"),
                (2, id.as_bytes()),
                (4, description.as_bytes()),
            ]);
            assert_eq!(
                read(&said),
                Some(("tor".to_owned(), port.to_owned())),
                "{description}"
            );
        }
    }
}
