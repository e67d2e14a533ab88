//! Pairs requests with replies, and keeps one exchange for each client and each stage of its boot.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_model::Octets;
use muster_types::dhcp::Exchange;

use super::capture::{Packet, Wire};

const DISCOVER: u8 = 1;
const OFFER: u8 = 2;
const REQUEST: u8 = 3;
const ACK: u8 = 5;
const INFORM: u8 = 8;
const DIRECT: Ipv4Addr = Ipv4Addr::UNSPECIFIED;

/// A request waits for its replies during at least so many other requests.
const WAITING_MAX: usize = 100_000;

/// The client, its vendor class, its user class and its architecture.
type Stage = [Vec<u8>; 4];

/// The xid, the chaddr, the relay, and whether it is a DISCOVER.
type Transaction = (Vec<u8>, Vec<u8>, Ipv4Addr, bool);

struct Message {
    kind: u8,
    xid: Vec<u8>,
    chaddr: Vec<u8>,
    relay: Ipv4Addr,
    server: Option<Ipv4Addr>,
    stage: Stage,
    bytes: Vec<u8>,
}

impl Message {
    fn read(bytes: &[u8]) -> Option<Self> {
        let mut rest = bytes.get(236..)?.strip_prefix(&[99, 130, 83, 99])?;
        let mut options = BTreeMap::<u8, Vec<u8>>::new();
        loop {
            rest = match rest {
                [0, rest @ ..] => rest,
                [code @ 1..=254, length, rest @ ..] => {
                    let (value, rest) = rest
                        .split_at_checked((*length).into())
                        .unwrap_or((rest, &[]));
                    options.entry(*code).or_default().extend(value);
                    rest
                }
                _ => break,
            };
        }
        let mut option = |code| options.remove(&code).unwrap_or_default();
        let address = |bytes: &[u8]| bytes.first_chunk::<4>().copied().map(Ipv4Addr::from);
        let chaddr = bytes
            .get(28..28 + usize::from(*bytes.get(2)?).min(16))?
            .to_vec();
        let client = if chaddr.iter().any(|it| *it != 0) {
            chaddr.clone()
        } else {
            option(61)
        };
        Some(Self {
            kind: *option(53).first()?,
            xid: bytes.get(4..8)?.to_vec(),
            chaddr,
            relay: address(bytes.get(24..)?)?,
            server: address(&option(54)),
            stage: [client, option(60), option(77), option(93)],
            bytes: bytes.to_vec(),
        })
    }
}

/// What is kept of one stage.
#[derive(Default)]
struct Kept {
    /// By relay and server, with the kind of the request.
    answered: BTreeMap<(Ipv4Addr, Ipv4Addr), (u8, Exchange)>,
    /// The latest DISCOVER, by relay and wire.
    asked: BTreeMap<(Ipv4Addr, Wire), Vec<u8>>,
}

#[derive(Default)]
pub struct Pairs {
    only: Option<Ipv4Addr>,
    /// The newer requests, and the older ones.
    waiting: [BTreeMap<Transaction, Message>; 2],
    stages: BTreeMap<Stage, Kept>,
    /// The servers that have answered clients directly.
    links: BTreeMap<Wire, BTreeSet<Ipv4Addr>>,
    /// All that have answered.
    pub servers: BTreeSet<Ipv4Addr>,
}

impl Pairs {
    /// With `only`, the replies of other servers do not count.
    pub fn new(only: Option<Ipv4Addr>) -> Self {
        Self {
            only,
            ..Self::default()
        }
    }

    pub fn has_requests(&self) -> bool {
        self.waiting.iter().any(|it| !it.is_empty())
    }

    pub fn has_answers(&self) -> bool {
        self.stages.values().any(|it| !it.answered.is_empty())
    }

    pub fn add(&mut self, packet: Packet<'_>) {
        let Some(message) = Message::read(packet.payload) else {
            return;
        };
        match (packet.payload.first(), message.kind) {
            (Some(1), DISCOVER | REQUEST | INFORM) if packet.is_to_server => {
                self.request(message, packet.wire)
            }
            (Some(2), OFFER | ACK) => self.reply(&message, packet),
            _ => {}
        }
    }

    fn request(&mut self, request: Message, wire: Wire) {
        let is_discover = request.kind == DISCOVER;
        if is_discover {
            let kept = self.stages.entry(request.stage.clone()).or_default();
            kept.asked
                .insert((request.relay, wire), request.bytes.clone());
        }
        let [newer, older] = &mut self.waiting;
        if newer.len() >= WAITING_MAX {
            *older = std::mem::take(newer);
        }
        newer.insert(
            (
                request.xid.clone(),
                request.chaddr.clone(),
                request.relay,
                is_discover,
            ),
            request,
        );
    }

    fn reply(&mut self, reply: &Message, packet: Packet<'_>) {
        let server = reply.server.unwrap_or(packet.source);
        self.servers.insert(server);
        if self
            .only
            .is_some_and(|it| it != server && it != packet.source)
        {
            return;
        }
        if reply.relay == DIRECT {
            self.links.entry(packet.wire).or_default().insert(server);
        }
        // With rapid commit, an ACK answers a DISCOVER. On the client's link, only the reply names the relay.
        let keys = [reply.kind == OFFER, true]
            .into_iter()
            .flat_map(|is_discover| {
                [reply.relay, DIRECT]
                    .map(|relay| (reply.xid.clone(), reply.chaddr.clone(), relay, is_discover))
            });
        let mut requests = keys.filter_map(|key| self.waiting.iter().find_map(|it| it.get(&key)));
        let Some(request) = requests.next() else {
            return;
        };
        let answered = &mut self
            .stages
            .entry(request.stage.clone())
            .or_default()
            .answered;
        // A DISCOVER says most, and an INFORM least.
        if answered
            .get(&(request.relay, server))
            .is_none_or(|it| request.kind <= it.0)
        {
            let exchange = Exchange {
                request: Octets(request.bytes.clone()),
                reply: Some(Octets(reply.bytes.clone())),
                // The reply of a proxy has no address that would name the network.
                link: (reply.relay == DIRECT).then_some(server),
            };
            answered.insert((request.relay, server), (request.kind, exchange));
        }
    }

    /// The exchanges. One with neither a reply nor a `link` is from a network that the capture does not name.
    pub fn finish(self) -> Vec<Exchange> {
        let mut exchanges = Vec::new();
        for Kept { answered, asked } in self.stages.into_values() {
            // A client behind a relay renews directly, and its broadcast may be in the capture too.
            let relays = BTreeSet::from_iter(answered.keys().map(|it| it.0));
            let relayed =
                BTreeSet::from_iter(answered.keys().filter(|it| it.0 != DIRECT).map(|it| it.1));
            let mut unanswered = BTreeMap::new();
            for ((relay, wire), request) in asked {
                let seen = self
                    .links
                    .get(&wire)
                    .filter(|it| !wire.is_mixed || it.len() == 1)
                    .and_then(BTreeSet::first);
                let link = if relay == DIRECT {
                    seen.copied().or(self.only)
                } else {
                    Some(relay)
                };
                let is_answered = relays.contains(&relay) || relay == DIRECT && !relays.is_empty();
                if !is_answered && (link.is_some() || !unanswered.contains_key(&relay)) {
                    unanswered.insert(
                        relay,
                        Exchange {
                            request: Octets(request),
                            reply: None,
                            link,
                        },
                    );
                }
            }
            if unanswered.len() > 1 {
                unanswered.retain(|_, it| it.link.is_some());
            }
            let answered = answered
                .into_iter()
                .filter(|((relay, server), _)| *relay != DIRECT || !relayed.contains(server));
            exchanges.extend(
                answered
                    .map(|(_, (_, it))| it)
                    .chain(unanswered.into_values()),
            );
        }
        exchanges
    }
}
