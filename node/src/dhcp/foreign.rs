//! Detects DHCP servers on our links that are not nodes of this cluster.
//!
//! Their replies go to port 68, where a server does not listen. But a client broadcasts whose offer it accepts (RFC
//! 2131 §4.3.2, SELECTING), and that reveals them.

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use dhcproto::v4::MessageType;
use muster_storage::model::{Subnet, SubnetMode, Timestamp};
use muster_storage::state::State;
use serde::{Deserialize, Serialize};

use super::decide::{committed, honoured};
use super::request::Request;

/// Least time between two alerts about the same address.
const ALERT_INTERVAL: Duration = Duration::from_secs(3600);

/// How long a foreign server is remembered.
const REMEMBERED: Duration = Duration::from_secs(24 * 3600);

/// Most servers that are tracked and alerted about in that time. Any client can name any server.
const SERVERS_MAX: usize = 64;

/// The unexpected server that a client selected, and the client's subnet.
///
/// In the modes `proxy` and `off`, any server is expected. In other modes, only those in the subnet's `foreign_servers`
/// are.
pub fn intruder<'a>(
    state: &'a State,
    request: &Request,
    now: Timestamp,
) -> Option<(&'a Subnet, Ipv4Addr)> {
    let named = request.server_id?;
    // A client with an address may name the server that granted it, which may be long gone.
    let selecting = request.kind == MessageType::Request
        && request.client.requested.is_some()
        && request.ciaddr.is_unspecified();
    if !selecting || honoured(state, request, named, now) || !is_foreign(state, named, now) {
        return None;
    }
    let subnet = unexpected_on(state, &request.client.link, named)?;
    Some((subnet, named))
}

/// The subnet of a link, if this server is not expected there.
pub fn unexpected_on<'a>(
    state: &'a State,
    link: &[Ipv4Addr],
    server: Ipv4Addr,
) -> Option<&'a Subnet> {
    let subnets = || state.subnets_of_link(link);
    let expected = subnets().any(|subnet| is_expected(subnet, server));
    subnets().next().filter(|_| !expected)
}

/// Whether a server identifier is that of a host outside this cluster.
pub fn is_foreign(state: &State, server: Ipv4Addr, now: Timestamp) -> bool {
    let nobody = server.is_unspecified() || server.is_broadcast() || server.is_multicast();
    // A node that has just started has not registered its addresses yet.
    let ours = || state.members().any(|member| member.address == server);
    !(nobody || committed(state, server, now) || ours())
}

/// Whether another DHCP server belongs in a subnet.
pub fn is_expected(subnet: &Subnet, server: Ipv4Addr) -> bool {
    matches!(subnet.mode, SubnetMode::Proxy | SubnetMode::Off)
        || subnet.foreign_servers.contains(&server)
}

/// An unexpected DHCP server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intruder {
    /// Its server identifier (option 54).
    pub server: Ipv4Addr,
    /// Name of the subnet.
    pub subnet: String,
    /// Seconds since it was last seen.
    pub secs_ago: u64,
}

/// Unexpected servers that were seen recently.
#[derive(Debug, Default)]
pub struct Intruders(HashMap<Ipv4Addr, (String, Instant)>);

impl Intruders {
    /// Records that a server was seen.
    pub fn note(&mut self, server: Ipv4Addr, subnet: &str, now: Instant) {
        if self.0.len() < SERVERS_MAX || self.0.contains_key(&server) {
            self.0.insert(server, (subnet.to_owned(), now));
        }
    }

    /// The servers that were seen within [`REMEMBERED`].
    pub fn seen(&mut self, now: Instant) -> Vec<Intruder> {
        let secs = |at: Instant| now.saturating_duration_since(at).as_secs();
        self.0.retain(|_, (_, at)| secs(*at) < REMEMBERED.as_secs());
        let seen = self.0.iter().map(|(server, (subnet, at))| Intruder {
            server: *server,
            subnet: subnet.clone(),
            secs_ago: secs(*at),
        });
        let mut seen: Vec<Intruder> = seen.collect();
        seen.sort_by_key(|intruder| intruder.server);
        seen
    }
}

/// Limits repeated alerts about one address. It holds the addresses of recent alerts.
#[derive(Debug, Default)]
pub struct AlertLimiter(HashMap<Ipv4Addr, Instant>);

impl AlertLimiter {
    /// Whether to raise an alert about this address now. If so, the next one has to wait.
    pub fn allows(&mut self, server: Ipv4Addr, now: Instant) -> bool {
        self.0
            .retain(|_, raised| now.saturating_duration_since(*raised) < ALERT_INTERVAL);
        if self.0.contains_key(&server) || self.0.len() >= SERVERS_MAX {
            return false;
        }
        self.0.insert(server, now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alerts_about_a_server_are_spaced_and_bounded() {
        let (mut alerts, now) = (AlertLimiter::default(), Instant::now());
        let server = Ipv4Addr::new(10, 77, 0, 9);
        assert!(alerts.allows(server, now));
        assert!(!alerts.allows(server, now + ALERT_INTERVAL / 2));
        assert!(alerts.allows(server, now + ALERT_INTERVAL));
        let news = (0..1000).filter(|it| alerts.allows(Ipv4Addr::from(*it), now + ALERT_INTERVAL));
        assert_eq!(news.count(), SERVERS_MAX - 1);
        assert!(alerts.allows(Ipv4Addr::from(7), now + 2 * ALERT_INTERVAL));
    }
}
