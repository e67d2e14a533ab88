//! The task of one interface: it solicits and hears routers, and advertises while there is none.

use std::io;
use std::net::Ipv6Addr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nix::ifaddrs::getifaddrs;
use parking_lot::Mutex;
use tokio::time::MissedTickBehavior;

use super::LinkSettings;
use super::advertisement::{ROUTER_ADVERTISEMENT, Router};
use super::routers::Routers;
use super::solicitation::{ALL_ROUTERS, RateLimit, is_solicitation};
use crate::ethernet::icmpv6::{ALL_NODES, Icmpv6Socket};

/// The source of all advertisements; its last bytes spell "muster".
///
/// The lifetime 0 removes its sender from the default routers of a host (RFC 4861 §6.3.4). The node's own host may be a
/// router that it has not heard yet, or cannot hear. So the sender is an address that no host has. Nobody needs to reach it.
const SOURCE: Ipv6Addr = Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0x6d75, 0x7374, 0x6572);

/// How often the timers are looked at.
const TICK: Duration = Duration::from_millis(500);

/// How often a prefix is advertised unasked, so that running hosts keep its route (MinRtrAdvInterval, §6.2.1).
const REPEAT: Duration = Duration::from_secs(200);

const ROUTER_SOLICITATION: u8 = 133;

pub(super) struct RaLink {
    settings: LinkSettings,
    routers: Arc<Mutex<Routers>>,
    /// Solicits routers, and hears them.
    as_host: Icmpv6Socket,
    /// Advertises, and hears solicitations.
    as_router: Icmpv6Socket,
    /// None if the node only listens.
    message: Option<Vec<u8>>,
    rate_limit: RateLimit,
    /// When the prefix is due again. None while the node is silent.
    next_repeat: Option<Instant>,
    /// The addresses from which the node may hear its own solicitations.
    own_addresses: Vec<Ipv6Addr>,
}

impl RaLink {
    pub(super) fn open(
        index: u32,
        settings: LinkSettings,
        routers: Arc<Mutex<Routers>>,
    ) -> io::Result<Self> {
        let as_host = Icmpv6Socket::open(index, ROUTER_ADVERTISEMENT)?;
        as_host.include_own_host()?;
        let as_router = Icmpv6Socket::open(index, ROUTER_SOLICITATION)?;
        let message = settings.message();
        if message.is_some() {
            as_router.allow_any_source()?;
            as_router.join(ALL_ROUTERS)?;
        }
        Ok(Self {
            settings,
            routers,
            as_host,
            as_router,
            message,
            rate_limit: RateLimit::default(),
            next_repeat: None,
            own_addresses: Vec::new(),
        })
    }

    /// Ends when a socket fails. The next scan opens it again.
    pub(super) async fn serve(mut self) {
        let mut ticks = tokio::time::interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let solicitor = |packet: &[u8], from| is_solicitation(packet, from).then_some(from);
        let error = loop {
            let result = tokio::select! {
                _ = ticks.tick() => {
                    self.follow_timers(Instant::now());
                    Ok(())
                }
                router = self.as_host.next(Router::read) => {
                    router.map(|router| self.routers.lock().hear(router, Instant::now()))
                }
                from = self.as_router.next(solicitor) => from.map(|from| self.answer(from, Instant::now())),
            };
            if let Err(error) = result {
                break error;
            }
        };
        tracing::debug!(interface = self.settings.interface, %error, "IPv6 routers are heard no more");
    }

    fn follow_timers(&mut self, now: Instant) {
        self.routers.lock().expire(now);
        if self.routers.lock().is_solicitation_due(now) {
            self.solicit(now);
        }
        let interface = &self.settings.interface;
        if !self.may_advertise(now) {
            if self.next_repeat.take().is_some() {
                tracing::info!(
                    interface,
                    "an IPv6 router advertises here, so this node has stopped"
                );
            }
            return;
        }
        if self.next_repeat.is_none() {
            tracing::info!(interface, "answering router solicitations");
        }
        if self.next_repeat.is_none_or(|due| due <= now) {
            self.next_repeat = Some(now + REPEAT);
            if self.settings.advertises_prefix {
                self.advertise(ALL_NODES);
            }
        }
    }

    /// It fails while the interface has no address yet, and is then still due.
    fn solicit(&mut self, now: Instant) {
        let solicitation = [ROUTER_SOLICITATION, 0, 0, 0, 0, 0, 0, 0];
        if self.as_host.send(&solicitation, ALL_ROUTERS).is_ok() {
            self.own_addresses = addresses_of(&self.settings.interface);
            self.routers.lock().solicited(now, &self.own_addresses);
        }
    }

    fn may_advertise(&self, now: Instant) -> bool {
        self.message.is_some() && self.routers.lock().is_routerless(now)
    }

    fn answer(&mut self, from: Ipv6Addr, now: Instant) {
        if self.may_advertise(now)
            && !self.own_addresses.contains(&from)
            && let Some(to) = self.rate_limit.destination(from, now)
        {
            self.advertise(to);
        }
    }

    fn advertise(&self, to: Ipv6Addr) {
        if let Some(message) = &self.message
            && let Err(error) = self.as_router.send_as(SOURCE, message, to)
        {
            tracing::debug!(interface = self.settings.interface, address = %to, %error, "router advertisement not sent");
        }
    }
}

fn addresses_of(interface: &str) -> Vec<Ipv6Addr> {
    let entries = getifaddrs().into_iter().flatten();
    entries
        .filter(|entry| entry.interface_name == interface)
        .filter_map(|entry| Some(entry.address?.as_sockaddr_in6()?.ip()))
        .collect()
}
