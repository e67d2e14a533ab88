//! Decides the answer to a query. It does no I/O.

use std::net::{IpAddr, Ipv4Addr};

use hickory_proto::op::{Edns, Header, Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::rdata::{CNAME, MX, NS, PTR, SOA, SRV, TXT};
use hickory_proto::rr::{DNSClass, Name, RData, Record, RecordType};
use hickory_proto::serialize::binary::BinDecodable as _;
use ipnet::{IpNet, Ipv4Net, Ipv6Net};
use muster_storage::model::{RecordValue, Subnet, Zone};
use muster_storage::{State, Timestamp};

/// The longest answer by UDP, in bytes. It fits into one packet on all usual links.
pub const UDP_MAX: u16 = 1232;

/// What to do about a packet.
#[derive(Debug)]
pub enum DnsDecision {
    /// Nothing: it is no query.
    Drop,
    /// Send the response. By UDP the client takes so many bytes.
    Send(Box<Message>, u16),
    /// Ask other servers first.
    Forward(Box<Forward>),
}

/// How much of the site a node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Knowledge {
    /// It follows a quorum.
    Current,
    /// Other nodes may have names that it has not heard of. So it denies none: after SERVFAIL a client asks its next
    /// server, while it believes a denial and keeps it (RFC 2308).
    Behind,
}

/// A query for other servers.
#[derive(Debug)]
pub struct Forward {
    /// Whom to ask.
    pub servers: Vec<Ipv4Addr>,
    /// What to ask.
    pub query: Message,
    /// How many bytes the client takes by UDP.
    pub limit: u16,
    /// The response as far as the site has it.
    response: Message,
    /// What it means if these servers say that the name does not exist.
    denial: Denial,
}

/// What becomes of the word of other servers that a name does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Denial {
    /// It is passed on.
    Stands,
    /// Other nodes may have the name.
    Doubtful,
    /// The site has the name, so it only lacks records of this type.
    OfType,
}

impl Forward {
    /// The response to the client, with what the servers have said, if anything.
    pub fn conclude(self, found: Option<Message>) -> Message {
        let mut response = self.response;
        response.metadata.recursion_available = true;
        response.metadata.response_code = ResponseCode::ServFail;
        let Some(mut found) = found else {
            return response;
        };
        let is_denied = found.metadata.response_code == ResponseCode::NXDomain;
        // Their alias would replace the records that the site has for the name.
        let is_alias = found
            .answers
            .iter()
            .any(|it| it.record_type() == RecordType::CNAME);
        match self.denial {
            Denial::Doubtful if is_denied => return response,
            Denial::OfType if is_denied || is_alias => {
                found.metadata.response_code = ResponseCode::NoError;
                found.metadata.authentic_data = false;
                found.answers.clear();
                found
                    .authorities
                    .retain(|it| it.record_type() == RecordType::SOA);
            }
            _ => {}
        }
        // These flags do not hold for an alias of the site that stands before the answer (RFC 4035 §3.2.3).
        if response.answers.is_empty() {
            let asks_for_flag = self.query.metadata.authentic_data || takes_dnssec(&self.query);
            response.metadata.authoritative = found.metadata.authoritative;
            response.metadata.authentic_data = found.metadata.authentic_data && asks_for_flag;
        }
        response.metadata.response_code = found.metadata.response_code;
        response
            .add_answers(found.answers)
            .add_authorities(found.authorities)
            .add_additionals(found.additionals);
        response
    }
}

/// Whether a query has the flag DO.
fn takes_dnssec(query: &Message) -> bool {
    query.edns.as_ref().is_some_and(|it| it.flags().dnssec_ok)
}

/// The answer to a packet from `client`.
pub fn answer(
    state: &State,
    knowledge: Knowledge,
    packet: &[u8],
    client: IpAddr,
    now: Timestamp,
) -> DnsDecision {
    let Some(header) = Header::from_bytes(packet)
        .ok()
        .filter(|it| it.metadata.message_type == MessageType::Query)
    else {
        return DnsDecision::Drop;
    };
    let mut response = Message::response(header.metadata.id, header.metadata.op_code);
    response.metadata.recursion_desired = header.metadata.recursion_desired;
    response.metadata.checking_disabled = header.metadata.checking_disabled;
    let Ok(mut request) = Message::from_vec(packet) else {
        response.metadata.response_code = ResponseCode::FormErr;
        return DnsDecision::Send(Box::new(response), 512);
    };
    let limit = request.max_payload().min(UDP_MAX);
    if request.edns.is_some() {
        // RFC 3225 §3: the response repeats the flag.
        let mut edns = Edns::new();
        edns.set_max_payload(UDP_MAX)
            .set_dnssec_ok(takes_dnssec(&request));
        response.set_edns(edns);
    }
    let (near, near6) = match client.to_canonical() {
        IpAddr::V4(address) => (state.subnet_with(&[address], address), None),
        IpAddr::V6(address) => (None, state.subnet6_with(address)),
    };
    let lookup = Lookup {
        state,
        may_deny: knowledge == Knowledge::Current,
        near,
        near6: near6.map(|subnet| subnet.cidr),
        turn: header.metadata.id.into(),
        is_inside: near.is_some() || near6.is_some() || client.is_loopback(),
        wants_recursion: request.metadata.recursion_desired,
        now,
    };
    let usual = lookup.usable(state.dns_forwarders());
    response.metadata.recursion_available = !usual.is_empty();
    response.queries.extend(request.queries.first().cloned());
    response.metadata.response_code = match &mut request.queries[..] {
        _ if header.metadata.op_code != OpCode::Query => ResponseCode::NotImp,
        _ if request.edns.as_ref().is_some_and(|it| it.version() > 0) => ResponseCode::BADVERS,
        [query]
            if query.query_class != DNSClass::IN
                || matches!(query.query_type, RecordType::AXFR | RecordType::IXFR) =>
        {
            ResponseCode::Refused
        }
        [query] => match lookup.resolve(query, &mut response) {
            Ok(code) => code,
            Err(others) if !others.servers.is_empty() && lookup.wants_recursion => {
                return DnsDecision::Forward(Box::new(Forward {
                    servers: others.servers,
                    query: request,
                    limit,
                    response,
                    denial: others.denial,
                }));
            }
            // The client follows the alias by itself.
            Err(_) if !response.answers.is_empty() => ResponseCode::NoError,
            Err(_) => ResponseCode::Refused,
        },
        _ => ResponseCode::FormErr,
    };
    DnsDecision::Send(Box::new(response), limit)
}

struct Lookup<'a> {
    state: &'a State,
    /// Whether a name that the state lacks does not exist.
    may_deny: bool,
    /// The client's subnet.
    near: Option<&'a Subnet>,
    /// The network of a client that asks by IPv6.
    near6: Option<Ipv6Net>,
    /// Which of several addresses comes first in a zone with `round_robin`. It is the id of the query, which is random.
    turn: usize,
    /// Whether queries are forwarded for the client.
    is_inside: bool,
    /// Whether the client asks for that. A resolver that follows a delegation does not.
    wants_recursion: bool,
    now: Timestamp,
}

/// The servers that have a name which the site does not have.
struct Others {
    servers: Vec<Ipv4Addr>,
    denial: Denial,
}

/// What the site knows of a name that it answers for.
struct KnownName<'a> {
    zone: &'a Zone,
    /// The name of the zone, or of the reverse zone.
    apex: Name,
    /// None if the name does not exist.
    data: Option<Vec<RData>>,
}

impl KnownName<'_> {
    fn has_records(&self) -> bool {
        self.data.as_ref().is_some_and(|it| !it.is_empty())
    }

    /// Whether the site has the last word on a type. With one kind of address it also has it on the other, so that no
    /// client is sent to another host of that name.
    fn settles(&self, wanted: RecordType) -> bool {
        let is_address = |kind: RecordType| matches!(kind, RecordType::A | RecordType::AAAA);
        self.data
            .iter()
            .flatten()
            .map(RData::record_type)
            .any(|kind| {
                [wanted, RecordType::CNAME].contains(&kind)
                    || wanted == RecordType::ANY
                    || is_address(kind) && is_address(wanted)
            })
    }
}

impl Lookup<'_> {
    /// Adds the records to a response. Fails with the servers to ask if the site does not have the name. After an alias,
    /// `query` is then for the name that it leads to.
    fn resolve(&self, query: &mut Query, response: &mut Message) -> Result<ResponseCode, Others> {
        for _ in 0..Zone::ALIASES_MAX {
            let known = self.known(&query.name).ok_or_else(|| Others {
                servers: self.usable(self.state.dns_forwarders()),
                denial: Denial::Stands,
            })?;
            if let Some(others) = self.others(&known, query) {
                return Err(others);
            }
            let has_no_records = !known.has_records();
            let KnownName { zone, apex, data } = known;
            let is_apex = query.name == apex;
            // A name with records is still denied other types. Some resolvers drop an address if AAAA fails.
            if has_no_records && !is_apex && !self.may_deny {
                return Ok(ResponseCode::ServFail);
            }
            response.metadata.authoritative = true;
            let code = if data.is_some() {
                ResponseCode::NoError
            } else {
                ResponseCode::NXDomain
            };
            let mut data = data.unwrap_or_default();
            if is_apex {
                data.extend(self.servers(zone).map(|it| RData::NS(NS(it))));
                data.push(self.soa(zone, &apex));
            }
            let wants_alias = matches!(query.query_type, RecordType::CNAME | RecordType::ANY);
            data.retain(|it| {
                matches!(it, RData::CNAME(_))
                    || [it.record_type(), RecordType::ANY].contains(&query.query_type)
            });
            response.add_answers(
                data.iter()
                    .map(|it| Record::from_rdata(query.name.clone(), zone.ttl(), it.clone())),
            );
            match data.pop() {
                Some(RData::CNAME(CNAME(target))) if !wants_alias => query.name = target,
                Some(_) => return Ok(code),
                None => {
                    let soa = self.soa(zone, &apex);
                    response.add_authority(Record::from_rdata(apex, zone.ttl(), soa));
                    return Ok(code);
                }
            }
        }
        Ok(ResponseCode::ServFail)
    }

    /// The names of the nodes in a zone.
    fn servers(&self, zone: &Zone) -> impl Iterator<Item = Name> {
        let nodes = self.state.servers();
        nodes.filter_map(move |it| name(&zone.name_of_node(it)))
    }

    fn soa(&self, zone: &Zone, apex: &Name) -> RData {
        let first = self.servers(zone).next().unwrap_or_else(|| apex.clone());
        let contact = name(&format!("hostmaster.{}", zone.name)).unwrap_or_else(Name::root);
        // The serial wraps, as RFC 1982 allows. No server copies the zone, so the other times have no effect.
        let serial = (self.state.revision().0 >> 8) as u32;
        RData::SOA(SOA::new(
            first,
            contact,
            serial,
            3600,
            600,
            86400,
            zone.ttl(),
        ))
    }

    /// A zone below in-addr.arpa has its records first. Its forwarders have the addresses that the site has no names for.
    fn known(&self, name: &Name) -> Option<KnownName<'_>> {
        let written = self.forward_zone(name);
        if written.as_ref().is_some_and(|it| it.data.is_some()) {
            return written;
        }
        let is_shared = written
            .as_ref()
            .is_some_and(|it| !it.zone.forwarders.is_empty());
        let reverse = self.reverse_zone(name).or_else(|| self.reverse_zone6(name));
        reverse
            .filter(|it| it.has_records() || !is_shared)
            .or(written)
    }

    /// The servers with which a zone is shared. They have all that the site has not, also the SOA and NS records.
    fn others(&self, known: &KnownName<'_>, query: &Query) -> Option<Others> {
        if known.zone.forwarders.is_empty() || known.settles(query.query_type) {
            return None;
        }
        let servers = self.usable(&known.zone.forwarders);
        let is_forwarded = self.wants_recursion && !servers.is_empty();
        // A server that asks the site for the name of a host needs an answer for every type.
        if !is_forwarded && known.has_records() && query.name != known.apex {
            return None;
        }
        let denial = match (known.has_records(), self.may_deny) {
            (true, _) => Denial::OfType,
            (false, true) => Denial::Stands,
            (false, false) => Denial::Doubtful,
        };
        Some(Others { servers, denial })
    }

    fn usable(&self, forwarders: &[Ipv4Addr]) -> Vec<Ipv4Addr> {
        forwarders
            .iter()
            .copied()
            .filter(|it| self.is_inside && !self.state.is_own_address(*it))
            .collect()
    }

    fn forward_zone(&self, asked: &Name) -> Option<KnownName<'_>> {
        // A dot inside a part is no dot between parts.
        let plain = |byte: &u8| {
            if *byte == b'.' {
                '?'
            } else {
                char::from(byte.to_ascii_lowercase())
            }
        };
        let mut text = String::with_capacity(asked.len());
        for part in asked.iter() {
            text.extend(part.iter().map(plain));
            text.push('.');
        }
        text.pop();
        let zone = self.state.zone_of(&text)?;
        let mut records = self.state.records_of(zone, &text, self.near, self.now);
        if let Some(records) = records.as_mut().filter(|records| records.len() > 1) {
            if zone.rotates(&text) {
                let first = self.turn % records.len();
                records.rotate_left(first);
            }
            records.sort_by_key(|record| !self.is_near(record));
        }
        Some(KnownName {
            zone,
            apex: name(&zone.name)?,
            data: records.map(|it| it.into_iter().filter_map(data_of).collect()),
        })
    }

    /// Whether a record is an address in the client's own network.
    fn is_near(&self, record: &RecordValue) -> bool {
        match record {
            RecordValue::A(address) => self
                .near
                .is_some_and(|subnet| subnet.cidr.contains(address)),
            RecordValue::Aaaa(address) => {
                self.near6.is_some_and(|network| network.contains(address))
            }
            _ => false,
        }
    }

    /// A reverse zone ends at a byte of the address. So a subnet has several, or a part of one.
    fn reverse_zone(&self, asked: &Name) -> Option<KnownName<'_>> {
        // Names below that of a network do not exist. macOS asks for `lb._dns-sd._udp` there.
        let parts = asked.iter().count();
        let mut ends = (3..=parts.min(6)).rev();
        let (count, IpNet::V4(network)) =
            ends.find_map(|it| Some((it, asked.trim_to(it).parse_arpa_name().ok()?)))?
        else {
            return None;
        };
        let bytes_of = |subnet: &Subnet| subnet.cidr.prefix_len().div_ceil(8).clamp(1, 3);
        let is_in = |subnet: &&Subnet| {
            network.prefix_len() >= bytes_of(subnet) * 8 && overlap(subnet.cidr, network)
        };
        let subnet = match network.prefix_len() {
            32 => self.state.subnet_with(&[network.addr()], network.addr()),
            _ => self.state.all::<Subnet>().find(is_in),
        }?;
        let zone = self.state.zone_of_subnet(subnet)?;
        let data = match network.prefix_len() {
            _ if count < parts => None,
            32 => self
                .state
                .name_of_address(zone, network.addr(), self.now)
                .and_then(|it| Some(vec![RData::PTR(PTR(name(&it)?))])),
            _ => Some(Vec::new()),
        };
        Some(KnownName {
            zone,
            apex: asked.trim_to(usize::from(bytes_of(subnet)) + 2),
            data,
        })
    }

    /// The reverse zone of an IPv6 subnet. Its names have one part for each four bits, and `ip6.arpa` (RFC 3596 §2.5).
    fn reverse_zone6(&self, asked: &Name) -> Option<KnownName<'_>> {
        const APEX_PARTS: usize = 18;
        const ADDRESS_PARTS: usize = 34;
        let network_of = |parts: usize| match asked.trim_to(parts).parse_arpa_name() {
            Ok(IpNet::V6(network)) => Some(network),
            _ => None,
        };
        let parts = asked.iter().count();
        if parts < APEX_PARTS {
            return None;
        }
        let subnet = self.state.subnet6_with(network_of(APEX_PARTS)?.addr())?;
        let zone = self.state.zone_of_subnet6(subnet)?;
        let data = match network_of(parts) {
            Some(address) if parts == ADDRESS_PARTS => self
                .state
                .name_of_address6(zone, address.addr())
                .and_then(|host| Some(vec![RData::PTR(PTR(name(&host)?))])),
            // Resolvers that minimise their queries walk through these names.
            Some(_) if parts < ADDRESS_PARTS => Some(Vec::new()),
            _ => None,
        };
        Some(KnownName {
            zone,
            apex: asked.trim_to(APEX_PARTS),
            data,
        })
    }
}

fn overlap(one: Ipv4Net, other: Ipv4Net) -> bool {
    one.contains(&other) || other.contains(&one)
}

fn name(text: &str) -> Option<Name> {
    Name::from_labels(text.split('.').map(str::as_bytes)).ok()
}

fn data_of(value: RecordValue) -> Option<RData> {
    Some(match value {
        RecordValue::A(address) => RData::A(address.into()),
        RecordValue::Aaaa(address) => RData::AAAA(address.into()),
        RecordValue::Cname(target) => RData::CNAME(CNAME(name(&target)?)),
        RecordValue::Ptr(host) => RData::PTR(PTR(name(&host)?)),
        RecordValue::Mx(preference, host) => RData::MX(MX::new(preference, name(&host)?)),
        RecordValue::Srv([priority, weight, port], host) => {
            RData::SRV(SRV::new(priority, weight, port, name(&host)?))
        }
        RecordValue::Txt(text) if text.is_empty() => RData::TXT(TXT::try_from(text).ok()?),
        RecordValue::Txt(text) => RData::TXT(TXT::try_new(text.as_bytes().chunks(255)).ok()?),
    })
}
