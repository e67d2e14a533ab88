//! The requests that this node refused recently, with the reasons. The list is bounded and only in memory.

use std::collections::{HashMap, VecDeque};
use std::net::Ipv4Addr;
use std::time::Instant;

use dhcproto::v4::MessageType;
use muster_site::dhcp_notes;
use muster_site::node::About;
use muster_storage::command::DhcpClient;
use muster_storage::{Mac, State};
use muster_types::dhcp::{DhcpNote, DhcpNoteCode};
use serde::{Deserialize, Serialize};

use super::decide::Reason;
use super::metrics::label;
use super::reply::Nak;
use super::request::Request;

/// Most refusals that are kept. The oldest are dropped first.
const REFUSALS_MAX: usize = 4096;

/// Most refusals that one query returns, newest first.
const REPORTED_MAX: usize = 16;

/// How a request was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Refused {
    /// With a NAK.
    Nak(Nak),
    /// With silence.
    Silent(Reason),
    /// The client got no boot file.
    NoBootFile,
    /// The client did not get this address, which is reserved for its switch port.
    PortTaken(Ipv4Addr),
}

impl Refused {
    /// Whether the cause is in the subnets, pools or reservations, so that it lasts until somebody removes it.
    fn is_of_site(self) -> bool {
        matches!(
            self,
            Self::Silent(
                Reason::UnknownSubnet
                    | Reason::Off
                    | Reason::Ignored
                    | Reason::NoAddress
                    | Reason::NoReservation
                    | Reason::ReservationBlocked
            )
        )
    }
}

/// The reasons of the two refusals that the API shows as notes, because the client may have got an address.
const NO_BOOT_FILE: &str = "no_boot_file";
const PORT_TAKEN: &str = "port_taken";

/// A refusal, as the API reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DhcpRefusal {
    /// Type of the request.
    #[serde(rename = "type")]
    pub kind: String,
    /// `nak`, `silence` or `note`.
    pub outcome: String,
    /// As in the metrics.
    pub reason: String,
    /// The reason in words.
    pub why: String,
    /// MAC of the client, if it has one.
    pub mac: Option<Mac>,
    /// The address that it asked for last.
    pub address: Option<Ipv4Addr>,
    /// How often.
    pub times: u64,
    /// Seconds since the last time.
    pub secs_ago: u64,
    /// If the cause was in the site: the subnets of the client's network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subnets: Vec<String>,
    /// Whether that cause is gone, so that the client would now be served.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resolved: bool,
    /// The client, from which its node finds the two fields above.
    #[serde(skip)]
    pub client: Option<DhcpClient>,
}

impl DhcpRefusal {
    /// Whether the API shows it as a note.
    pub fn is_note(&self) -> bool {
        [NO_BOOT_FILE, PORT_TAKEN].contains(&self.reason.as_str())
    }

    /// The note. None if the port's reservation is gone.
    pub fn note(&self, state: &State) -> Option<DhcpNote> {
        let note = if self.reason == PORT_TAKEN {
            dhcp_notes::of_port(state, self.address?)?
        } else {
            DhcpNote {
                code: DhcpNoteCode::NoBootFile,
                text: format!("it got no boot file {} s ago: {}", self.secs_ago, self.why),
                ..DhcpNote::default()
            }
        };
        let mac = self.mac.map(|mac| mac.to_string());
        Some(DhcpNote { mac, ..note })
    }
}

/// A client's refusals of one type and reason share an entry, so that a client that retries for ever does not evict all
/// others.
type RefusalKey = (u64, u8, Refused);

fn key_of(request: &Request, refused: Refused) -> RefusalKey {
    let client = super::rank::hash(request.sender());
    (client, u8::from(request.kind), refused)
}

#[derive(Clone, Debug)]
struct RefusalEntry {
    mac: Option<Mac>,
    address: Option<Ipv4Addr>,
    /// Why the client got no boot file. Empty for the other refusals, and once it has asked again.
    no_boot_file: String,
    /// As in its last request. Only if the cause was in the site.
    client: Option<DhcpClient>,
    times: u64,
    last: Instant,
}

/// Recent refusals.
#[derive(Debug, Default)]
pub struct Refusals {
    entries: HashMap<RefusalKey, RefusalEntry>,
    /// Keys in order of insertion.
    order: VecDeque<RefusalKey>,
}

impl Refusals {
    /// Records a refusal.
    pub fn note(&mut self, request: &Request, refused: Refused, now: Instant) {
        let key = key_of(request, refused);
        let address = match refused {
            Refused::PortTaken(address) => Some(address),
            _ if request.ciaddr.is_unspecified() => request.client.requested,
            _ => Some(request.ciaddr),
        };
        let client = refused.is_of_site().then(|| request.client.clone());
        if let Some(entry) = self.entries.get_mut(&key) {
            entry.client = client;
            entry.times = entry.times.saturating_add(1);
            entry.address = address;
            entry.last = now;
            return;
        }
        if self.order.len() >= REFUSALS_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.entries.remove(&oldest);
        }
        self.order.push_back(key);
        self.entries.insert(
            key,
            RefusalEntry {
                mac: request.client.mac,
                address,
                no_boot_file: String::new(),
                client,
                times: 1,
                last: now,
            },
        );
    }

    /// Records why a client got no boot file.
    pub fn note_no_boot_file(&mut self, request: &Request, why: String, now: Instant) {
        self.note(request, Refused::NoBootFile, now);
        if let Some(entry) = self.entries.get_mut(&key_of(request, Refused::NoBootFile)) {
            entry.no_boot_file = why;
        }
    }

    /// Forgets why a client got no boot file.
    pub fn forget_no_boot_file(&mut self, request: &Request) {
        if let Some(entry) = self.entries.get_mut(&key_of(request, Refused::NoBootFile)) {
            entry.no_boot_file.clear();
        }
    }

    /// The refusals for a client or an address, newest first.
    pub fn about(&self, about: About, now: Instant) -> Vec<DhcpRefusal> {
        let wanted = |entry: &RefusalEntry| match about {
            About::Mac(mac) => entry.mac == Some(mac),
            About::Address(address) => entry.address == Some(address),
        };
        let mut found: Vec<(&RefusalKey, &RefusalEntry)> = self
            .entries
            .iter()
            .filter(|(_, entry)| wanted(entry))
            .filter(|(key, entry)| key.2 != Refused::NoBootFile || !entry.no_boot_file.is_empty())
            .collect();
        found.sort_by_key(|(_, entry)| std::cmp::Reverse(entry.last));
        found
            .into_iter()
            .take(REPORTED_MAX)
            .map(|((_, kind, refused), entry)| {
                let (outcome, reason, why) = match refused {
                    Refused::Nak(nak) => ("nak", nak.label(), nak.message()),
                    Refused::Silent(reason) => ("silence", reason.label(), reason.explain()),
                    Refused::NoBootFile => ("note", NO_BOOT_FILE, entry.no_boot_file.as_str()),
                    Refused::PortTaken(_) => (
                        "note",
                        PORT_TAKEN,
                        "another client holds the address of its switch port",
                    ),
                };
                DhcpRefusal {
                    kind: label(MessageType::from(*kind)).to_owned(),
                    outcome: outcome.to_owned(),
                    reason: reason.to_owned(),
                    why: why.to_owned(),
                    mac: entry.mac,
                    address: entry.address,
                    times: entry.times,
                    secs_ago: now.saturating_duration_since(entry.last).as_secs(),
                    subnets: Vec::new(),
                    resolved: false,
                    client: entry.client.clone(),
                }
            })
            .collect()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::net::SocketAddrV4;
    use std::time::Duration;

    use super::*;
    use crate::dhcp::request::Arrival;

    const A: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);

    fn request(kind: MessageType, last: u16, address: Ipv4Addr) -> (Request, Mac) {
        let [high, low] = last.to_be_bytes();
        let mac = [0x52, 0x54, 0, 0, high, low];
        let mut bytes = vec![0; 240];
        bytes[..3].copy_from_slice(&[1, 1, 6]);
        bytes[28..34].copy_from_slice(&mac);
        bytes[236..].copy_from_slice(&[99, 130, 83, 99]);
        bytes.extend([53, 1, kind.into(), 50, 4]);
        bytes.extend(address.octets());
        let arrival = Arrival {
            link: [Ipv4Addr::new(10, 77, 0, 1)].into(),
            source: SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 68),
            destination: Ipv4Addr::BROADCAST,
            boot_server: false,
        };
        (Request::parse(&bytes, arrival).unwrap(), Mac(mac))
    }

    #[test]
    fn what_is_refused_again_is_counted() {
        let (mut refusals, now) = (Refusals::default(), Instant::now());
        let (asked, mac) = request(MessageType::Request, 1, A);
        let silent = Refused::Silent(Reason::Refused);
        refusals.note(&asked, silent, now);
        refusals.note(&asked, Refused::Nak(Nak::NotForClient), now);
        let later = now + Duration::from_secs(7);
        refusals.note(&asked, silent, later);
        let told = refusals.about(About::Mac(mac), later + Duration::from_secs(2));
        let short: Vec<_> = told
            .iter()
            .map(|it| {
                (
                    it.outcome.as_str(),
                    it.reason.as_str(),
                    it.times,
                    it.secs_ago,
                )
            })
            .collect();
        assert_eq!(
            short,
            [
                ("silence", "refused", 2, 2),
                ("nak", "not_for_client", 1, 9)
            ]
        );
        assert_eq!(refusals.about(About::Address(A), later).len(), 2);
        let other = Ipv4Addr::new(10, 77, 0, 101);
        assert!(refusals.about(About::Address(other), later).is_empty());
        assert!(refusals.about(About::Mac(Mac([2; 6])), later).is_empty());
    }

    #[test]
    fn the_oldest_is_forgotten_first_and_a_stubborn_client_takes_one_place() {
        let (mut refusals, now) = (Refusals::default(), Instant::now());
        let silent = Refused::Silent(Reason::NoAddress);
        let (first, first_mac) = request(MessageType::Discover, 0, A);
        let (second, second_mac) = request(MessageType::Discover, 1, A);
        refusals.note(&first, silent, now);
        refusals.note(&second, silent, now);
        for _ in 0..2 * REFUSALS_MAX {
            refusals.note(&second, silent, now);
        }
        assert_eq!(refusals.about(About::Mac(first_mac), now).len(), 1);
        for last in 2..=REFUSALS_MAX as u16 {
            refusals.note(&request(MessageType::Discover, last, A).0, silent, now);
        }
        assert_eq!(refusals.entries.len(), REFUSALS_MAX);
        assert!(refusals.about(About::Mac(first_mac), now).is_empty());
        assert_eq!(refusals.about(About::Mac(second_mac), now).len(), 1);
        assert_eq!(refusals.about(About::Address(A), now).len(), REPORTED_MAX);
    }
}
