//! Pairs requests with replies, and keeps one exchange for each client and each stage of its boot.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_model::Octets;
use muster_types::dhcp::Exchange;

use super::capture::{CapturedPacket, Wire};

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
    ciaddr: Ipv4Addr,
    yiaddr: Ipv4Addr,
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
            ciaddr: address(bytes.get(12..)?)?,
            yiaddr: address(bytes.get(16..)?)?,
            relay: address(bytes.get(24..)?)?,
            server: address(&option(54)),
            stage: [client, option(60), option(77), option(93)],
            bytes: bytes.to_vec(),
        })
    }
}

/// An exchange that a server has answered.
struct Answered {
    /// The kind of the request.
    kind: u8,
    /// The address that the client had when it asked.
    ciaddr: Ipv4Addr,
    /// The address in the reply.
    yiaddr: Ipv4Addr,
    exchange: Exchange,
}

/// A DISCOVER, which perhaps nobody answers.
struct Asked {
    xid: Vec<u8>,
    bytes: Vec<u8>,
}

/// What is kept of one stage.
#[derive(Default)]
struct Kept {
    /// By the relay that the reply names, and the server.
    answered: BTreeMap<(Ipv4Addr, Ipv4Addr), Answered>,
    /// The latest DISCOVER, by relay and wire.
    asked: BTreeMap<(Ipv4Addr, Wire), Asked>,
    /// The xids that have passed a relay. The client's own broadcast of them may be in the capture too.
    relayed: BTreeSet<Vec<u8>>,
}

impl Kept {
    fn is_answered(&self, relay: Ipv4Addr, asked: &Asked) -> bool {
        self.answered.keys().any(|(by, _)| *by == relay)
            || relay == DIRECT && self.relayed.contains(&asked.xid)
    }

    /// The answered exchanges. A client behind a relay renews directly, which adds nothing to its relayed exchange.
    fn into_answered(self) -> Vec<Exchange> {
        let mut given_behind_relays = BTreeSet::new();
        for ((relay, server), answered) in &self.answered {
            if *relay != DIRECT && !answered.yiaddr.is_unspecified() {
                given_behind_relays.insert((*server, answered.yiaddr));
            }
        }
        let mut exchanges = Vec::new();
        for ((relay, server), answered) in self.answered {
            if relay != DIRECT || !given_behind_relays.contains(&(server, answered.ciaddr)) {
                exchanges.push(answered.exchange);
            }
        }
        exchanges
    }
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

    pub fn add(&mut self, packet: CapturedPacket<'_>) {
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
            if request.relay != DIRECT {
                kept.relayed.insert(request.xid.clone());
            }
            let asked = Asked {
                xid: request.xid.clone(),
                bytes: request.bytes.clone(),
            };
            kept.asked.insert((request.relay, wire), asked);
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

    fn reply(&mut self, reply: &Message, packet: CapturedPacket<'_>) {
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
        let kept = self.stages.entry(request.stage.clone()).or_default();
        if reply.relay != DIRECT {
            kept.relayed.insert(reply.xid.clone());
        }
        // A DISCOVER says most, and an INFORM least.
        let key = (reply.relay, server);
        if kept
            .answered
            .get(&key)
            .is_none_or(|it| request.kind <= it.kind)
        {
            let exchange = Exchange {
                request: Octets(request.bytes.clone()),
                reply: Some(Octets(reply.bytes.clone())),
                // The reply of a proxy has no address that would name the network.
                link: (reply.relay == DIRECT).then_some(server),
            };
            let answered = Answered {
                kind: request.kind,
                ciaddr: request.ciaddr,
                yiaddr: reply.yiaddr,
                exchange,
            };
            kept.answered.insert(key, answered);
        }
    }

    /// The exchanges. One with neither a reply nor a `link` is from a network that the capture does not name.
    pub fn finish(mut self) -> Vec<Exchange> {
        let mut exchanges = Vec::new();
        for kept in std::mem::take(&mut self.stages).into_values() {
            let unanswered = self.unanswered(&kept);
            exchanges.extend(kept.into_answered());
            exchanges.extend(unanswered);
        }
        exchanges
    }

    /// The DISCOVERs of a stage that got no reply, one for each relay.
    fn unanswered(&self, kept: &Kept) -> Vec<Exchange> {
        let mut unanswered = BTreeMap::new();
        for ((relay, wire), asked) in &kept.asked {
            let link = if *relay == DIRECT {
                self.link_of(wire)
            } else {
                Some(*relay)
            };
            if !kept.is_answered(*relay, asked)
                && (link.is_some() || !unanswered.contains_key(relay))
            {
                let exchange = Exchange {
                    request: Octets(asked.bytes.clone()),
                    reply: None,
                    link,
                };
                unanswered.insert(*relay, exchange);
            }
        }
        if unanswered.len() > 1 {
            unanswered.retain(|_, it| it.link.is_some());
        }
        unanswered.into_values().collect()
    }

    /// An address in the network of a wire, if the capture tells one.
    fn link_of(&self, wire: &Wire) -> Option<Ipv4Addr> {
        let servers = self
            .links
            .get(wire)
            .filter(|it| !wire.is_mixed || it.len() == 1);
        servers.and_then(BTreeSet::first).copied().or(self.only)
    }
}
