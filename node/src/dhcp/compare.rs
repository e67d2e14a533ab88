//! Compares the answers of another DHCP server with those that this cluster would give. Nothing is sent or written.
//!
//! The rules are asked on a copy of the state in which subnets that are off are on. Each client asks them for the
//! address that the other server gave it, so pool addresses differ only if the client could not keep its own.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};

use dhcproto::v4::{MessageType, OptionCode};
use muster_input::options;
use muster_raft::Cluster;
use muster_storage::model::{ClientKey, NodeId, Object, Subnet, SubnetMode};
use muster_storage::state::{Claim, Classified, DryRunState, Grant};
use muster_storage::{State, Timestamp};
use muster_types::dhcp::{ComparedClient, Difference, Exchange};

use super::decide::{DhcpAction, PeerView, choice, decide};
use super::rendering::{self, Rendered};
use super::reply::DhcpReply;
use super::request::{Arrival, RawOptions, Request};

/// Options of the exchange itself, of relays and of firmware, in which servers differ without effect. Boot server and
/// file are compared apart.
const NOT_COMPARED: [u8; 22] = [
    50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 61, 66, 67, 80, 81, 82, 91, 92, 93, 94, 97, 118,
];

const HOST_NAME: u8 = 12;
const BROADCAST_ADDRESS: u8 = 28;
const VENDOR_OPTIONS: u8 = 43;
const VENDOR_CLASS: u8 = 60;
const SERVER_NAME: u8 = 66;
const BOOT_FILE: u8 = 67;

/// What the other server has answered.
struct OldReply {
    address: Ipv4Addr,
    lease_secs: Option<u32>,
    /// Where firmware loads the file from.
    boot_server: Option<Ipv4Addr>,
    /// The values as people write them. The field `file` counts as option 67.
    options: BTreeMap<u8, String>,
}

impl OldReply {
    fn read(bytes: &[u8]) -> Option<Self> {
        let raw = RawOptions::read(bytes).ok()?;
        let address_at = |at: usize| Some(Ipv4Addr::from(*bytes.get(at..)?.first_chunk::<4>()?));
        let mut options = BTreeMap::from_iter(
            raw.0
                .iter()
                .map(|(code, value)| (*code, text(*code, value))),
        );
        let has_options = raw
            .0
            .get(&52)
            .is_some_and(|it| it.first().is_some_and(|it| it & 1 != 0));
        let file = bytes
            .get(108..236)?
            .split(|it| *it == 0)
            .next()
            .filter(|it| !it.is_empty() && !has_options);
        if let Some(file) = file {
            options
                .entry(BOOT_FILE)
                .or_insert_with(|| text(BOOT_FILE, file));
        }
        options.retain(|_, value| !value.is_empty());
        let named = options.get(&SERVER_NAME).and_then(|it| it.parse().ok());
        let next_server = address_at(20).filter(|it| !it.is_unspecified());
        Some(Self {
            address: address_at(16)?,
            lease_secs: raw.long(OptionCode::AddressLeaseTime).ok()?,
            boot_server: next_server
                .or(named)
                .or(raw.address(OptionCode::ServerIdentifier).ok()?),
            options,
        })
    }
}

/// Some servers end a text with a zero byte.
fn text(code: u8, value: &[u8]) -> String {
    let shorter = value.strip_suffix(&[0]).filter(|_| options::has_text(code));
    // Sub-options may have an end mark.
    let shorter = shorter.or(value
        .strip_suffix(&[255])
        .filter(|_| code == VENDOR_OPTIONS));
    let text = options::decode(code, shorter.unwrap_or(value));
    if code == HOST_NAME {
        text.to_lowercase()
    } else {
        text
    }
}

/// A client of the capture, with a request that makes the rules choose its answer anew.
pub struct CapturedClient {
    request: Request,
    old: Option<OldReply>,
    rendered: Rendered,
}

impl CapturedClient {
    /// Reads an exchange, or says why it cannot be read.
    pub fn read(exchange: &Exchange) -> Result<Self, String> {
        let old = exchange
            .reply
            .as_ref()
            .map(|it| OldReply::read(&it.0).ok_or("the reply is damaged"))
            .transpose()?;
        let given = old
            .as_ref()
            .map(|it| it.address)
            .filter(|it| !it.is_unspecified());
        let arrival = Arrival {
            link: given.or(exchange.link).into_iter().collect(),
            source: SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 68),
            destination: Ipv4Addr::BROADCAST,
            boot_server: false,
        };
        let mut request = Request::parse(&exchange.request.0, arrival)
            .map_err(|it| format!("Muster drops the packet ({it})"))?;
        if request.kind == MessageType::Inform && !request.relayed() {
            request.client.link = vec![request.ciaddr];
        } else if request.kind != MessageType::Inform {
            request.kind = MessageType::Discover;
        }
        (
            request.server_id,
            request.rapid_commit,
            request.client.requested,
        ) = (None, false, given);
        Ok(Self {
            request,
            old,
            rendered: Rendered::new(),
        })
    }

    /// Copies what the rules need to know of the client and of its address.
    pub fn copy_leases(&self, state: &State, copy: &mut DryRunState) {
        let client = &self.request.client;
        let keys = client
            .mac
            .map(ClientKey::Mac)
            .into_iter()
            .chain(client.client_id.clone().map(ClientKey::Id));
        let own = keys.flat_map(|key| state.leases_of(&key).map(|it| it.object.address));
        for address in own.chain(client.requested) {
            copy.copy_lease(state, address);
        }
    }

    /// What the reply says about the mode of the old server, if there is one.
    fn mode(&self) -> Option<SubnetMode> {
        match self.old.as_ref()?.address.is_unspecified() {
            false => Some(SubnetMode::Full),
            true => (self.request.kind == MessageType::Discover).then_some(SubnetMode::Proxy),
        }
    }

    /// Switches the client's subnets on, if they are off.
    fn switch_on(&self, copy: &mut DryRunState) {
        let subnets = copy.state().subnets_of_link(&self.request.client.link);
        let mode = self.mode().unwrap_or(SubnetMode::Full);
        for subnet in Vec::from_iter(subnets.filter(|it| it.mode == SubnetMode::Off).cloned()) {
            copy.write(Object::Subnet(Box::new(Subnet { mode, ..subnet })));
        }
    }

    /// What differs if `node` answers from `address`.
    pub fn compare(
        &self,
        state: &State,
        (node, address, boot_port): (NodeId, Ipv4Addr, u16),
        now: Timestamp,
    ) -> ComparedClient {
        let request = &self.request;
        let view = PeerView {
            node,
            identifier: Some(address),
            address,
            virtual_ip: None,
            holder_lacks: &|_| false,
            boot_port,
            quorum: true,
            serves_alone: false,
            has_short_lease: false,
            caught_up: true,
            confirmed: true,
            live: &|_| false,
            holds: &|_, _| true,
            lacks: &|_| false,
            claim: &|_| Claim::None,
            insist: true,
            again: false,
            holder_is_alive: true,
            offered: None,
            render: &|text| {
                self.rendered
                    .get(text)
                    .cloned()
                    .unwrap_or_else(|| Err("not rendered".to_owned()))
            },
        };
        let differences = match (decide(state, request, &view, now), &self.old) {
            (DhcpAction::Reply(reply), Some(old)) => {
                let rule =
                    choice(state, &Classified::from(&request.client), &view, now).map(|it| it.rule);
                self.differences(old, &reply, rule)
            }
            (DhcpAction::Reply(reply), None) => {
                vec![difference(
                    "Muster answers, and the old server did not",
                    None,
                    Some(reply.yiaddr.to_string()),
                )]
            }
            (DhcpAction::Silent(reason), Some(old)) => {
                vec![difference(
                    format!("Muster does not answer: {}", reason.explain()),
                    Some(old.address.to_string()),
                    None,
                )]
            }
            (DhcpAction::Silent(_), None)
            | (DhcpAction::Confirm | DhcpAction::Propose(_) | DhcpAction::TakeOver(_), _) => {
                Vec::new()
            }
        };
        let client = &request.client;
        ComparedClient {
            client: client
                .mac
                .map(|it| it.to_string())
                .or_else(|| Some(client.client_id.as_ref()?.to_string())),
            vendor_class: client.traits.vendor_class.clone(),
            differences,
        }
    }

    fn differences(
        &self,
        old: &OldReply,
        reply: &DhcpReply,
        rule: Option<Grant>,
    ) -> Vec<Difference> {
        let request = &self.request;
        let mut found = Vec::new();
        let mut compare = |cause: &str, old: Option<String>, new: Option<String>| {
            found.extend((old != new).then(|| difference(cause, old, new)));
        };
        let why = match rule {
            Some(Grant::Reservation) => "address: another one is reserved for the client",
            Some(Grant::Binding | Grant::Previous) => {
                "address: Muster has another lease for the client; import the leases again"
            }
            _ => "address: it is in no pool for the client, or is kept for another",
        };
        compare(
            why,
            Some(old.address.to_string()),
            Some(reply.yiaddr.to_string()),
        );
        // A renewal gets only the rest of its lease from some servers, and a client can ask for another time.
        if request.client.lease_secs.is_none() && request.ciaddr.is_unspecified() {
            let secs = |it: Option<u32>| it.map(|it| format!("{it} s"));
            compare("lease time", secs(old.lease_secs), secs(reply.lease_secs));
        }

        let boot = reply.boot.clone().unwrap_or_default();
        let (old_file, file) = (
            old.options.get(&BOOT_FILE),
            Some(boot.file_option.unwrap_or(boot.file)).filter(|it| !it.is_empty()),
        );
        let is_loaded = |file: Option<&String>| file.is_some_and(|it| !it.contains("://"));
        if is_loaded(old_file) && is_loaded(file.as_ref()) {
            let servers = [old.boot_server, boot.server].map(|it| it.map(|it| it.to_string()));
            compare("boot server", servers[0].clone(), servers[1].clone());
        }
        compare("boot file", old_file.cloned(), file);
        let old_name = old.options.get(&SERVER_NAME).cloned();
        // A phone that gets this option loads its configuration from there. To firmware it repeats the boot server.
        if old_name.is_some() || request.firmware.is_none() && request.asks(SERVER_NAME) {
            compare(&cause_of(SERVER_NAME), old_name, boot.server_name);
        }

        let mut new = reply.parameters.clone();
        new.extend(
            boot.options
                .into_iter()
                .filter(|(code, _)| old.options.contains_key(code)),
        );
        let asked = new
            .keys()
            .filter(|code| request.asks(**code) || reply.always_sent.contains(code))
            .filter(|code| **code != BROADCAST_ADDRESS);
        for code in BTreeSet::from_iter(old.options.keys().chain(asked)) {
            let (before, after) = (
                old.options.get(code).cloned(),
                new.get(code).map(|it| text(*code, it)),
            );
            let is_echo = *code == HOST_NAME
                && after.is_none()
                && before
                    .as_ref()
                    .zip(request.client.hostname.as_ref())
                    .is_some_and(|(a, b)| a.eq_ignore_ascii_case(b));
            let is_menu = request.firmware.is_some()
                && old.address.is_unspecified()
                && [VENDOR_OPTIONS, VENDOR_CLASS].contains(code);
            if !NOT_COMPARED.contains(code) && !is_echo && !is_menu {
                compare(&cause_of(*code), before, after);
            }
        }
        found
    }
}

fn cause_of(code: u8) -> String {
    match options::name_of(code) {
        name if name == code.to_string() => format!("option {code}"),
        name => format!("option {code} ({name})"),
    }
}

fn difference(cause: impl Into<String>, old: Option<String>, new: Option<String>) -> Difference {
    Difference {
        cause: cause.into(),
        old,
        new,
    }
}

/// What differs for each exchange.
pub async fn compare(cluster: &Cluster, exchanges: &[Exchange]) -> Vec<ComparedClient> {
    let mut cases = Vec::from_iter(exchanges.iter().map(CapturedClient::read));
    for case in cases.iter_mut().flatten() {
        if cluster.read(|state| rendering::needed(state, &Classified::from(&case.request.client))) {
            case.rendered = rendering::render(cluster, &case.request).await;
        }
    }
    let (mut copy, boot_port) = cluster.read(|state| {
        let mut copy = state.dry_run();
        cases
            .iter()
            .flatten()
            .for_each(|it| it.copy_leases(state, &mut copy));
        (
            copy,
            state.member(cluster.node_id()).map_or(0, |it| it.boot_port),
        )
    });
    let address = match cluster.advertise() {
        IpAddr::V4(address) => address,
        IpAddr::V6(_) => Ipv4Addr::UNSPECIFIED,
    };
    let (own, now) = ((cluster.node_id(), address, boot_port), cluster.now());
    for mode in [Some(SubnetMode::Full), Some(SubnetMode::Proxy), None] {
        let alike = cases.iter().flatten().filter(|it| it.mode() == mode);
        alike.for_each(|it| it.switch_on(&mut copy));
    }
    let mut compared = Vec::new();
    for case in cases {
        compared.push(match case {
            Ok(case) => case.compare(copy.state(), own, now),
            Err(why) => ComparedClient {
                client: None,
                vendor_class: None,
                differences: vec![difference(why, None, None)],
            },
        });
        tokio::task::coop::consume_budget().await;
    }
    compared
}
