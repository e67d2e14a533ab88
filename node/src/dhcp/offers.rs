//! Recent offers and answered packets, of this node and of its peers. Offers are never written (invariant 6). The
//! tables are bounded, and entries expire within minutes.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use bytes::{BufMut as _, Bytes, BytesMut};
use foldhash::{HashMap, HashMapExt as _};
use muster_storage::model::{ClientKey, NodeId};
use muster_storage::state::LEASE_WITHOUT_QUORUM_SECS;

use super::rank::hash;

/// How long an offered address is withheld from other clients (RFC 2131 §3.1).
const OFFER_KEPT: Duration = Duration::from_secs(60);

/// How long an answer is remembered. Even half of it exceeds the delay of any rank, and a client's retransmission
/// interval.
const ANSWER_KEPT: Duration = Duration::from_secs(20);

/// Notices within this time of a packet's arrival are about that packet. Clients wait longer before they retransmit.
pub const SAME_PACKET: Duration = Duration::from_millis(500);

/// How long it is remembered that a relay sends only to this node.
const RELAY_KEPT: Duration = Duration::from_secs(30);

/// Most entries in each table. The oldest are dropped first.
const ENTRIES_MAX: usize = 65_536;

/// First byte of a message to peers. It tells DHCP notices from other gossip.
const TAG: u8 = 0xd4;

/// Identifies a client in the tables.
pub type ClientHash = u64;

/// Identifies one exchange by transaction id, sender and message type.
pub type ExchangeHash = u64;

/// The hash of a client's key.
pub fn client_hash(key: &ClientKey) -> ClientHash {
    match key {
        ClientKey::Mac(mac) => hash(&mac.0),
        ClientKey::Id(id) => !hash(&id.0),
    }
}

/// The progress of an exchange, on this node or on a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExchangeProgress {
    /// A node has proposed the write that the answer needs.
    Proposed,
    /// A node has answered.
    Answered,
}

/// What a node tells its peers, in one small datagram for a batch of packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notice {
    /// An address is on offer to a client.
    Offered(Ipv4Addr, ClientHash),
    /// An exchange has made progress.
    Exchange(ExchangeHash, ExchangeProgress),
}

impl Notice {
    /// Encodes notices.
    pub fn encode(notices: &[Self]) -> Bytes {
        let mut bytes = BytesMut::with_capacity(notices.len() * 13 + 1);
        bytes.put_u8(TAG);
        for notice in notices {
            match notice {
                Self::Offered(address, client) => {
                    bytes.put_u8(1);
                    bytes.put_slice(&address.octets());
                    bytes.put_u64(*client);
                }
                Self::Exchange(exchange, ExchangeProgress::Answered) => {
                    bytes.put_u8(2);
                    bytes.put_u64(*exchange);
                }
                Self::Exchange(exchange, ExchangeProgress::Proposed) => {
                    bytes.put_u8(3);
                    bytes.put_u64(*exchange);
                }
            }
        }
        bytes.freeze()
    }

    /// Decodes notices, up to the first one that this version does not know.
    pub fn decode(bytes: &[u8]) -> Vec<Self> {
        let mut notices = Vec::new();
        let mut rest = match bytes {
            [TAG, rest @ ..] => rest,
            _ => return notices,
        };
        while let Some((notice, next)) = Self::decode_one(rest) {
            notices.push(notice);
            rest = next;
        }
        notices
    }

    fn decode_one(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (kind, rest) = bytes.split_first()?;
        match kind {
            1 => {
                let (address, rest) = rest.split_first_chunk::<4>()?;
                let (client, rest) = rest.split_first_chunk::<8>()?;
                let client = u64::from_be_bytes(*client);
                Some((Self::Offered(Ipv4Addr::from(*address), client), rest))
            }
            2 | 3 => {
                let (exchange, rest) = rest.split_first_chunk::<8>()?;
                let progress = match kind {
                    2 => ExchangeProgress::Answered,
                    _ => ExchangeProgress::Proposed,
                };
                Some((
                    Self::Exchange(u64::from_be_bytes(*exchange), progress),
                    rest,
                ))
            }
            _ => None,
        }
    }
}

/// The addresses on offer to one client, newest first. There are several if several nodes answered.
type Offers = [Option<Ipv4Addr>; 4];

/// What is known of an exchange.
#[derive(Clone, Copy, Debug, Default)]
struct KnownExchange {
    /// Its packet has arrived on this node.
    came: bool,
    /// A retransmission has arrived too.
    again: bool,
    /// Its progress, and when that was recorded.
    progress: Option<(ExchangeProgress, Instant)>,
    /// The peer that has told of this progress.
    peer: Option<NodeId>,
}

/// Recent offers and exchanges.
#[derive(Debug, Default)]
pub struct Recent {
    offers: Table<Ipv4Addr, ClientHash>,
    offered_to: Table<ClientHash, Offers>,
    exchanges: Table<ExchangeHash, KnownExchange>,
    only_here: Table<Ipv4Addr, ()>,
    /// The addresses that this node has acknowledged for no longer than it may without a quorum.
    short_leases: Table<Ipv4Addr, ()>,
    /// The exchanges from which `only_here` was concluded, each with its relay and the node that should have answered.
    unheard: Table<ExchangeHash, (Ipv4Addr, NodeId)>,
}

impl Recent {
    /// Records a notice of this node.
    pub fn note(&mut self, notice: Notice, now: Instant) {
        self.note_from(None, notice, now);
    }

    fn note_from(&mut self, peer: Option<NodeId>, notice: Notice, now: Instant) {
        match notice {
            Notice::Offered(address, client) => {
                // The first client that was offered the address keeps it.
                if !self.offered_to_other(address, client, now) {
                    self.offers.insert(address, client, now, OFFER_KEPT);
                }
                let known = self.offered_to.get(&client, now);
                let earlier = known.into_iter().flatten().flatten();
                let mut offers = Offers::default();
                let all =
                    std::iter::once(address).chain(earlier.copied().filter(|it| *it != address));
                for (place, offer) in offers.iter_mut().zip(all) {
                    *place = Some(offer);
                }
                self.offered_to.insert(client, offers, now, OFFER_KEPT);
            }
            Notice::Exchange(exchange, progress) => {
                let since = now.checked_sub(SAME_PACKET).unwrap_or(now);
                let known = self.exchanges.entry(exchange, now, ANSWER_KEPT);
                if known.since(since) <= Some(progress) {
                    known.progress = Some((progress, now));
                    known.peer = peer;
                }
            }
        }
    }

    /// Whether `address` is on offer to a client other than `client`.
    pub fn offered_to_other(&self, address: Ipv4Addr, client: ClientHash, now: Instant) -> bool {
        self.offers
            .get(&address, now)
            .is_some_and(|holder| *holder != client)
    }

    /// The latest offer to `client`.
    pub fn offered_to(&self, client: ClientHash, now: Instant) -> Option<Ipv4Addr> {
        let [latest, ..] = self.offered_to.get(&client, now)?;
        *latest
    }

    /// Records that the client requests `address`, and frees its other offers.
    pub fn chose(&mut self, client: ClientHash, address: Ipv4Addr, now: Instant) {
        self.forget_offers(client);
        self.offers.insert(address, client, now, OFFER_KEPT);
        let offers = [Some(address), None, None, None];
        self.offered_to.insert(client, offers, now, OFFER_KEPT);
    }

    /// Frees the offers to a client that accepted another server's offer.
    pub fn forget_offers(&mut self, client: ClientHash) {
        let offers = self.offered_to.entries.remove(&client);
        for address in offers.into_iter().flat_map(|(_, offers)| offers).flatten() {
            if matches!(self.offers.entries.get(&address), Some((_, holder)) if *holder == client) {
                self.offers.entries.remove(&address);
            }
        }
    }

    /// Ends the offer of an address whose lease has come and gone since. It would keep other clients away for the rest
    /// of its minute.
    pub fn forget_offer_of(&mut self, address: Ipv4Addr) {
        self.offers.entries.remove(&address);
    }

    /// The progress of an exchange that was recorded after `since`. An answer to an earlier copy of a packet does not
    /// count for a retransmission, because the client did not get it.
    pub fn progress(
        &self,
        exchange: ExchangeHash,
        since: Instant,
        now: Instant,
    ) -> Option<ExchangeProgress> {
        self.exchanges.get(&exchange, now)?.since(since)
    }

    /// Records that a relay sends only to this node: `first` should have answered its packet, and no peer did.
    pub fn only_here(
        &mut self,
        relay: Ipv4Addr,
        exchange: ExchangeHash,
        first: NodeId,
        now: Instant,
    ) {
        let since = now.checked_sub(SAME_PACKET).unwrap_or(now);
        if self.progress(exchange, since, now).is_some() {
            return;
        }
        self.only_here.insert(relay, (), now, RELAY_KEPT);
        self.unheard
            .insert(exchange, (relay, first), now, RELAY_KEPT);
    }

    /// Records a notice of a peer. If the peer was only late with it, the relay does send to that peer. Otherwise one
    /// busy moment would make all nodes answer all packets for a long time.
    pub fn note_of_peer(&mut self, peer: NodeId, notice: Notice, now: Instant) {
        if let Notice::Exchange(exchange, _) = notice
            && let Some(&(relay, first)) = self.unheard.get(&exchange, now)
            && first == peer
        {
            self.only_here.entries.remove(&relay);
        }
        self.note_from(Some(peer), notice, now);
    }

    /// The peer that has proposed the write for an exchange and has not answered yet, and when it said so.
    pub fn proposer(&self, exchange: ExchangeHash, now: Instant) -> Option<(NodeId, Instant)> {
        let known = self.exchanges.get(&exchange, now)?;
        match known.progress? {
            (ExchangeProgress::Proposed, noted) => Some((known.peer?, noted)),
            (ExchangeProgress::Answered, _) => None,
        }
    }

    /// Records an ACK for at most [`LEASE_WITHOUT_QUORUM_SECS`].
    pub fn note_short_lease(&mut self, address: Ipv4Addr, now: Instant) {
        let secs = Duration::from_secs(LEASE_WITHOUT_QUORUM_SECS.into());
        self.short_leases.insert(address, (), now, secs);
    }

    /// Whether such a lease is running.
    pub fn has_short_lease(&self, address: Ipv4Addr, now: Instant) -> bool {
        self.short_leases.get(&address, now).is_some()
    }

    /// Whether a relay has recently sent only to this node.
    pub fn is_only_here(&self, relay: Ipv4Addr, now: Instant) -> bool {
        self.only_here.get(&relay, now).is_some()
    }

    /// Records the arrival of a packet, and returns whether it is a retransmission.
    pub fn is_retransmission(&mut self, exchange: ExchangeHash, now: Instant) -> bool {
        let known = self.exchanges.entry(exchange, now, ANSWER_KEPT);
        known.again |= known.came;
        known.came = true;
        known.again
    }

    /// Whether a packet was retransmitted, so its client was not served at once.
    pub fn was_retransmitted(&self, exchange: ExchangeHash, now: Instant) -> bool {
        self.exchanges
            .get(&exchange, now)
            .is_some_and(|known| known.again)
    }
}

impl KnownExchange {
    /// The progress, if it was recorded after `since`.
    fn since(&self, since: Instant) -> Option<ExchangeProgress> {
        let (progress, noted) = self.progress?;
        (noted >= since).then_some(progress)
    }
}

/// A bounded map whose entries expire.
#[derive(Debug)]
struct Table<K, V> {
    entries: HashMap<K, (Instant, V)>,
    /// Expiry times in order of insertion. A renewed entry is here more than once.
    order: VecDeque<(Instant, K)>,
}

impl<K, V> Default for Table<K, V> {
    fn default() -> Self {
        Self {
            entries: HashMap::new(),
            order: VecDeque::new(),
        }
    }
}

impl<K: Copy + Eq + std::hash::Hash, V> Table<K, V> {
    fn get(&self, key: &K, now: Instant) -> Option<&V> {
        self.entries
            .get(key)
            .filter(|(end, _)| *end > now)
            .map(|(_, value)| value)
    }

    fn insert(&mut self, key: K, value: V, now: Instant, kept: Duration) {
        self.make_room(now);
        let end = now + kept;
        self.entries.insert(key, (end, value));
        self.order.push_back((end, key));
    }

    fn make_room(&mut self, now: Instant) {
        while let Some((end, oldest)) = self.order.front().copied() {
            if end > now && self.order.len() < ENTRIES_MAX {
                break;
            }
            self.order.pop_front();
            if let Entry::Occupied(entry) = self.entries.entry(oldest)
                && entry.get().0 <= end
            {
                entry.remove();
            }
        }
    }
}

impl<K: Copy + Eq + std::hash::Hash, V: Default> Table<K, V> {
    /// The entry for a key, created if needed. It then stays for at least half of `kept`.
    fn entry(&mut self, key: K, now: Instant, kept: Duration) -> &mut V {
        self.make_room(now);
        let (end, value) = self.entries.entry(key).or_insert((now, V::default()));
        if *end < now + kept / 2 {
            *end = now + kept;
            self.order.push_back((*end, key));
        }
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);

    #[test]
    fn an_offer_keeps_others_away_for_a_minute() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        recent.note(Notice::Offered(A, 1), now);
        assert!(recent.offered_to_other(A, 2, now));
        assert!(!recent.offered_to_other(A, 1, now));
        assert!(!recent.offered_to_other(A, 2, now + OFFER_KEPT));
        recent.forget_offers(2);
        assert!(recent.offered_to_other(A, 2, now));
        recent.forget_offers(1);
        assert!(!recent.offered_to_other(A, 2, now));
    }

    #[test]
    fn two_nodes_offers_stand_until_the_client_chooses() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        let b = Ipv4Addr::new(10, 77, 0, 101);
        recent.note(Notice::Offered(A, 1), now);
        recent.note(Notice::Offered(b, 1), now);
        assert!(recent.offered_to_other(A, 2, now));
        assert!(recent.offered_to_other(b, 2, now));
        recent.chose(1, A, now);
        assert_eq!(recent.offered_to(1, now), Some(A));
        assert!(recent.offered_to_other(A, 2, now));
        recent.note(Notice::Offered(b, 2), now);
        recent.chose(1, b, now);
        assert!(!recent.offered_to_other(A, 2, now));
        // Whichever offer the client accepts, the others become free.
        let mut recent = Recent::default();
        recent.note(Notice::Offered(A, 1), now);
        recent.note(Notice::Offered(b, 1), now);
        recent.chose(1, b, now);
        assert!(!recent.offered_to_other(A, 2, now));
        assert!(recent.offered_to_other(b, 2, now));
        assert_eq!(recent.offered_to(1, now + OFFER_KEPT), None);
    }

    #[test]
    fn the_first_offer_of_an_address_stands() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        recent.note(Notice::Offered(A, 1), now);
        recent.note(Notice::Offered(A, 2), now);
        assert!(recent.offered_to_other(A, 2, now));
        recent.chose(2, A, now);
        assert!(recent.offered_to_other(A, 1, now));
    }

    #[test]
    fn an_answer_is_not_taken_back() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        recent.note(Notice::Exchange(7, ExchangeProgress::Answered), now);
        recent.note(Notice::Exchange(7, ExchangeProgress::Proposed), now);
        assert_eq!(
            recent.progress(7, now, now),
            Some(ExchangeProgress::Answered)
        );
        let later = now + ANSWER_KEPT;
        assert_eq!(recent.progress(7, now, later), None);
    }

    #[test]
    fn an_answer_to_one_copy_is_none_to_the_next() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        recent.note(Notice::Exchange(7, ExchangeProgress::Answered), now);
        let copy = now + Duration::from_secs(1);
        assert_eq!(recent.progress(7, copy, copy), None);
        recent.note(Notice::Exchange(7, ExchangeProgress::Proposed), copy);
        assert_eq!(
            recent.progress(7, copy, copy),
            Some(ExchangeProgress::Proposed)
        );
    }

    #[test]
    fn the_second_packet_of_an_exchange_is_a_copy() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        assert!(!recent.is_retransmission(7, now));
        assert!(!recent.was_retransmitted(7, now));
        assert!(recent.is_retransmission(7, now) && recent.was_retransmitted(7, now));
        assert!(recent.is_retransmission(7, now));
        assert!(!recent.is_retransmission(8, now) && !recent.was_retransmitted(8, now));
    }

    #[test]
    fn a_peer_that_was_only_late_gets_the_packets_of_its_relay_again() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        let (first, other) = (NodeId(1), NodeId(2));
        let answered = |exchange| Notice::Exchange(exchange, ExchangeProgress::Answered);
        recent.only_here(A, 7, first, now);
        // The relay may send to two of three nodes, and the first node also has other clients.
        recent.note_of_peer(other, answered(7), now);
        recent.note_of_peer(first, answered(8), now);
        assert!(recent.is_only_here(A, now));
        recent.note_of_peer(first, answered(7), now);
        assert!(!recent.is_only_here(A, now));
        // The notice has come while this node decided.
        recent.only_here(A, 8, first, now);
        assert!(!recent.is_only_here(A, now));
    }

    #[test]
    fn tables_are_bounded() {
        let (mut recent, now) = (Recent::default(), Instant::now());
        for n in 0..2 * ENTRIES_MAX as u32 {
            recent.note(Notice::Offered(Ipv4Addr::from(n), 1), now);
        }
        assert!(recent.offers.entries.len() <= ENTRIES_MAX);
        assert!(recent.offers.order.len() <= ENTRIES_MAX);
        assert!(recent.offered_to_other(Ipv4Addr::from(2 * ENTRIES_MAX as u32 - 1), 2, now));
    }

    #[test]
    fn notices_survive_the_wire_and_unknown_ones_end_the_reading() {
        let notices = [
            Notice::Offered(A, 42),
            Notice::Exchange(7, ExchangeProgress::Answered),
            Notice::Exchange(8, ExchangeProgress::Proposed),
        ];
        let mut bytes = Notice::encode(&notices).to_vec();
        assert_eq!(Notice::decode(&bytes), notices);
        bytes.extend([99, 1, 2]);
        assert_eq!(Notice::decode(&bytes), notices);
        assert_eq!(Notice::decode(bytes.get(..16).unwrap_or_default()).len(), 1);
    }
}
