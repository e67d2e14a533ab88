//! The settings with which a zone publishes its names to the site's own DNS server (RFC 2136).

use std::net::{IpAddr, SocketAddr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::HIDDEN;
use super::zone::{Zone, is_domain};
use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::State;

/// The most servers of a zone. Each one that is down costs a time-out.
const SERVERS_MAX: usize = 4;

/// The most zones that publish. The leader follows all changes once for each.
const PUBLISHING_ZONES_MAX: usize = 64;

const DNS_PORT: u16 = 53;

/// What a zone sends to its `update_servers`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PublishMode {
    /// A, AAAA and PTR records.
    #[default]
    All,
    /// Only A and AAAA records. The PTR records that Muster has made are removed.
    Forward,
    /// Nothing is sent, and the records stay as they are.
    Paused,
    /// All records that Muster has made are removed.
    Withdraw,
    /// The names of DHCP clients stay, and become those of ISC dhcpd. No new name is published.
    HandBackIsc,
    /// The same for Kea.
    HandBackKea,
}

impl PublishMode {
    /// Whether the names of DHCP clients go back to another DHCP server.
    pub fn hands_back(self) -> bool {
        matches!(self, Self::HandBackIsc | Self::HandBackKea)
    }
}

/// The algorithm of a TSIG key (RFC 8945 §6).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TsigAlgorithm {
    /// Only for keys that exist already.
    HmacSha1,
    /// The default of `tsig-keygen`.
    #[default]
    HmacSha256,
    /// HMAC with SHA-384.
    HmacSha384,
    /// HMAC with SHA-512.
    HmacSha512,
}

impl Zone {
    /// The fields that decide where the nodes connect and what they sign. Only administrators change them.
    pub(crate) const PUBLISHING_FIELDS: [&str; 6] = [
        "update_servers",
        "publish",
        "adopt_names",
        "tsig_key",
        "tsig_algorithm",
        "tsig_secret",
    ];

    /// Whether the leader sends updates for this zone.
    pub fn publishes(&self) -> bool {
        !self.update_servers.is_empty() && self.publish != Some(PublishMode::Paused)
    }

    /// Its `update_servers`, with their ports.
    pub fn update_addresses(&self) -> Vec<SocketAddr> {
        let servers = self.update_servers.iter();
        servers.filter_map(|text| server_address(text)).collect()
    }

    /// The reasons not to store its settings for publishing.
    pub(super) fn against_publishing(&self, state: &State) -> Vec<Rejection> {
        if self.update_servers.is_empty() {
            let has_secret = self.tsig_secret.is_some() || self.tsig_secret_sealed.is_some();
            let problem = "is only for a zone with `update_servers`; set it to null";
            return has_secret
                .then(|| invalid("tsig_secret", problem))
                .into_iter()
                .collect();
        }
        let others = state
            .all::<Self>()
            .filter(|zone| zone.name != self.name && !zone.update_servers.is_empty());
        let problem = if self.is_reverse() {
            Some("a reverse zone cannot have these; the zone of the subnet publishes its PTR records".to_owned())
        } else if self.update_servers.len() > SERVERS_MAX {
            Some(format!("can have at most {SERVERS_MAX} items"))
        } else if others.count() >= PUBLISHING_ZONES_MAX {
            Some(format!(
                "at most {PUBLISHING_ZONES_MAX} zones can have these"
            ))
        } else {
            None
        };
        let of_list = problem.map(|problem| invalid("update_servers", &problem));
        let servers = self.update_servers.iter().enumerate();
        let of_servers = servers
            .filter(|(_, text)| server_address(text).is_none())
            .map(|(at, text)| {
                let problem = format!(
                    "`{text}` is not the address of a server; write 192.0.2.53, 192.0.2.53:5353 or [2001:db8::53]:5353"
                );
                invalid(&format!("update_servers[{at}]"), &problem)
            });
        let of_key = self.against_key_name().into_iter();
        of_list
            .into_iter()
            .chain(of_servers)
            .chain(of_key.chain(self.against_secret()))
            .collect()
    }

    fn against_key_name(&self) -> Option<Rejection> {
        let problem = match self.tsig_key.as_deref() {
            None => {
                "is required with `update_servers`; write the name that the key has on the server"
            }
            Some(name) if is_domain(name.strip_suffix('.').unwrap_or(name)) => return None,
            Some(_) => {
                "must be the name of the key, such as `muster`; its secret belongs in `tsig_secret`"
            }
        };
        Some(invalid("tsig_key", problem))
    }

    /// Why the secret is no key, while it is still in plain text. The answer never quotes it.
    pub fn against_secret(&self) -> Option<Rejection> {
        let secret = self.tsig_secret.as_deref()?.trim();
        let digits = secret.trim_end_matches('=');
        let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || b"+/".contains(&byte);
        let is_base64 = !digits.is_empty()
            && secret.len().is_multiple_of(4)
            && secret.len() - digits.len() <= 2
            && digits.bytes().all(is_digit);
        let problem = "must be in Base64, as `tsig-keygen` prints it after `secret`";
        (!is_base64 && secret != HIDDEN).then(|| invalid("tsig_secret", problem))
    }
}

/// Reads `ADDRESS` or `ADDRESS:PORT`.
fn server_address(text: &str) -> Option<SocketAddr> {
    let with_default_port = |address: IpAddr| SocketAddr::new(address, DNS_PORT);
    let server = text.parse().map(with_default_port);
    let server = server.or_else(|_| text.parse()).ok();
    server.filter(|server| server.port() != 0)
}
