//! Router advertisements that announce no router (RFC 4861 §6.2.3), on links whose subnet enables them.
//!
//! iPXE solicits a router in each of its stages, and waits 13 to 16 s for an answer before it goes on with IPv4. An
//! advertisement with a lifetime of 0 and no prefixes ends the wait. No host takes its sender for a router, or gets an
//! address or a route from it.
//!
//! On a link with an IPv6 subnet, the advertisement also has the flag M, without which iPXE does not start DHCPv6, and
//! the prefix, which DHCPv6 cannot tell.

mod solicitation;

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use ipnet::Ipv6Net;
use muster_raft::Cluster;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::dhcp::Interfaces;
use crate::dhcp6;
use crate::ethernet::icmpv6::{ALL_NODES, Icmpv6Socket};
use solicitation::{ALL_ROUTERS, RateLimit, is_solicitation};

/// How often the interfaces and their subnets are read again.
const RESCAN: Duration = Duration::from_secs(2);

/// How often a prefix is advertised unasked, so that running hosts keep its route (MinRtrAdvInterval, §6.2.1).
const REPEAT: Duration = Duration::from_secs(200);

/// How long hosts keep that route, in seconds: they can still reach each other after a week without any node.
const PREFIX_SECS: u32 = 7 * 24 * 3600;

const ROUTER_SOLICITATION: u8 = 133;
const ROUTER_ADVERTISEMENT: u8 = 134;

/// The flags M and O: addresses and other settings come by DHCPv6.
const MANAGED: u8 = 0xc0;

/// The flag L of a prefix. Without the flag A, hosts make no addresses from it.
const ON_LINK: u8 = 0x80;

/// What is advertised on one interface.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Advertised {
    interface: String,
    /// The prefix that DHCPv6 serves there.
    prefix: Option<Ipv6Net>,
}

impl Advertised {
    /// The message (§4.2, §4.6.2). It has no hop limit, router lifetime or timers, and the kernel fills in the checksum.
    fn message(&self) -> Vec<u8> {
        let flags = if self.prefix.is_some() { MANAGED } else { 0 };
        let mut message = vec![ROUTER_ADVERTISEMENT, 0, 0, 0, 0, flags];
        message.resize(16, 0);
        if let Some(prefix) = self.prefix {
            let lifetime = PREFIX_SECS.to_be_bytes();
            message.extend(
                [
                    [3, 4, prefix.prefix_len(), ON_LINK],
                    lifetime,
                    lifetime,
                    [0; 4],
                ]
                .concat(),
            );
            message.extend(prefix.network().octets());
        }
        message
    }
}

/// Advertises until `stop`. Skips interfaces on which that fails, for example without IPv6.
pub async fn serve(cluster: Cluster, interfaces: Interfaces, stop: CancellationToken) {
    let mut links: BTreeMap<u32, (Advertised, AbortOnDropHandle<()>)> = BTreeMap::new();
    loop {
        let mut wanted = wanted(&cluster, &interfaces);
        links.retain(|index, (advertised, task)| {
            wanted.get(index) == Some(advertised) && !task.is_finished()
        });
        wanted.retain(|index, _| !links.contains_key(index));
        for (index, advertised) in wanted {
            let interface = &advertised.interface;
            match open(index) {
                Ok(socket) => {
                    tracing::info!(interface, "answering router solicitations");
                    let task = tokio::spawn(advertise(socket, advertised.clone()));
                    links.insert(index, (advertised, AbortOnDropHandle::new(task)));
                }
                Err(problem) => {
                    tracing::debug!(interface, error = %problem, "router solicitations are not heard");
                }
            }
        }
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(RESCAN) => {}
        }
    }
}

/// The interfaces on which a subnet of either family enables advertisements, by their indices.
fn wanted(cluster: &Cluster, interfaces: &Interfaces) -> BTreeMap<u32, Advertised> {
    let (ipv4, ipv6) = (
        interfaces.present().unwrap_or_default(),
        dhcp6::links(interfaces),
    );
    let mut wanted = BTreeMap::new();
    cluster.read(|state| {
        for (interface, link) in ipv4 {
            if state
                .subnets_of_link(&link.addresses)
                .any(|subnet| subnet.router_advertisement)
            {
                wanted.insert(
                    link.index,
                    Advertised {
                        interface,
                        prefix: None,
                    },
                );
            }
        }
        for (index, link) in ipv6 {
            if let Some(subnet) = state.subnet6_of_link(&link.addresses)
                && (subnet.router_advertisement || wanted.contains_key(&index))
            {
                wanted.insert(
                    index,
                    Advertised {
                        interface: link.name,
                        prefix: Some(subnet.cidr),
                    },
                );
            }
        }
    });
    wanted
}

fn open(index: u32) -> io::Result<Icmpv6Socket> {
    let socket = Icmpv6Socket::open(index, ROUTER_SOLICITATION)?;
    socket.join(ALL_ROUTERS)?;
    Ok(socket)
}

async fn advertise(socket: Icmpv6Socket, advertised: Advertised) {
    let (message, interface) = (advertised.message(), &advertised.interface);
    let mut rate_limit = RateLimit::default();
    let mut repeats = tokio::time::interval(REPEAT);
    repeats.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        let destination = tokio::select! {
            _ = repeats.tick(), if advertised.prefix.is_some() => Some(ALL_NODES),
            solicited = socket.next(|packet, from| is_solicitation(packet, from).then_some(from)) => match solicited {
                Ok(from) => rate_limit.destination(from, Instant::now()),
                Err(problem) => {
                    tracing::debug!(interface, error = %problem, "router solicitations are heard no more");
                    return;
                }
            },
        };
        if let Some(to) = destination
            && let Err(problem) = socket.send(&message, to)
        {
            tracing::debug!(interface, address = %to, error = %problem, "router advertisement not sent");
        }
    }
}
