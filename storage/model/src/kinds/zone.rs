use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Ipv6Addr};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::zone_publishing::{PublishMode, TsigAlgorithm};
use super::{HelpGroup, KindOfObject, ObjectKind, SecretField, Subnet, Subnet6};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::records::Sealed;
use crate::rules::invalid;
use crate::state::State;
use crate::values::address;

/// The most fixed records of a zone. Each query is compared with them.
const RECORDS_MAX: usize = 10_000;

/// The most servers that are asked for one query.
const FORWARDERS_MAX: usize = 8;

/// The longest text of a record, in bytes. A key for signed mail has about 750.
const TEXT_MAX: usize = 4000;

/// A DNS domain for which every node answers: with the names of machines, reservations and DHCP clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Zone {
    /// The domain, in lower case and without a dot at the end.
    #[schemars(extend("examples" = ["lab.example.org"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The hosts of hall 1"]))]
    pub description: Option<String>,
    /// The subnets, of IPv4 and IPv6, whose hosts have names here, and whose addresses nodes resolve back to names.
    /// Default: all. With `[]` the zone has only its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [["lab"]]))]
    pub subnets: Option<Vec<String>>,
    /// Fixed records. A name that has one is no longer that of a host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "ntp", "type": "A", "value": "10.77.0.1"}]]))]
    pub records: Vec<ZoneRecord>,
    /// How long resolvers may keep an answer, in seconds. Default: 60.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [300]))]
    pub ttl_secs: Option<u32>,
    /// The DNS servers that have the other records of this domain, and the names of the other addresses in its subnets.
    /// Nodes ask them for clients in the subnets.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "address::addresses"
    )]
    #[schemars(extend("examples" = [["192.0.2.53"]]))]
    pub forwarders: Vec<Ipv4Addr>,
    /// Whether the fixed addresses of one name take turns at the top of the answers, to spread clients over them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub round_robin: bool,
    /// The site's own DNS servers, to which the leader publishes A, AAAA and PTR records (RFC 2136): `ADDRESS` or
    /// `ADDRESS:PORT`. It keeps to one until that fails. To change them, you must give `tsig_secret` again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["192.0.2.53"]]), transform = kept_by_put)]
    pub update_servers: Vec<String>,
    /// What is sent to `update_servers`. Default: `all`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["forward"]), transform = kept_by_put)]
    pub publish: Option<PublishMode>,
    /// Whether Muster takes over the names that dhcpd or Kea has made on those servers, if it knows them too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub adopt_names: bool,
    /// The name of the TSIG key that signs the updates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["muster"]), transform = kept_by_put)]
    pub tsig_key: Option<String>,
    /// The algorithm of that key. Default: `hmac-sha256`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["hmac-sha512"]), transform = kept_by_put)]
    pub tsig_algorithm: Option<TsigAlgorithm>,
    /// The secret of that key, in Base64. It is stored encrypted, and no answer shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["YSBsb25nIHJhbmRvbSB0ZXh0"]), transform = kept_by_put)]
    pub tsig_secret: Option<String>,
    /// The secret, encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub tsig_secret_sealed: Option<Sealed>,
}

/// A fixed record of a zone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ZoneRecord {
    /// Its name without the zone: `www`, `@` for the zone itself, or `*.apps` for all names below `apps`. For PTR it can
    /// also be an address in the subnets of the zone.
    #[schemars(extend("examples" = ["ntp"]))]
    pub name: String,
    /// Its type.
    #[serde(default, rename = "type")]
    #[schemars(extend("examples" = ["A"]))]
    pub record_type: RecordType,
    /// An address, a name or a text. `PREFERENCE NAME` for MX, and `PRIORITY WEIGHT PORT NAME` for SRV. A name without a
    /// dot is in the zone.
    #[schemars(extend("examples" = ["10.77.0.1"]))]
    pub value: String,
}

/// The type of a fixed record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
pub enum RecordType {
    /// An IPv4 address.
    #[default]
    A,
    /// An IPv6 address.
    Aaaa,
    /// Another name.
    Cname,
    /// A mail server.
    Mx,
    /// A service.
    Srv,
    /// A text.
    Txt,
    /// The name of an address.
    Ptr,
}

/// What a record says. Names are whole, and have no dot at the end.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordValue {
    /// An IPv4 address.
    A(Ipv4Addr),
    /// An IPv6 address.
    Aaaa(Ipv6Addr),
    /// Another name.
    Cname(String),
    /// A preference and a mail server.
    Mx(u16, String),
    /// Priority, weight and port, and a host.
    Srv([u16; 3], String),
    /// A text.
    Txt(String),
    /// The name of an address.
    Ptr(String),
}

impl ZoneRecord {
    /// The name that stands for the zone itself.
    pub const APEX: &str = "@";

    /// The address to which it gives a name, if it is a PTR record that is written so.
    pub fn address(&self) -> Option<Ipv4Addr> {
        match self.record_type {
            RecordType::Ptr => self.name.parse().ok(),
            _ => None,
        }
    }

    /// Its whole name in a zone.
    pub fn name_in(&self, zone: &str) -> String {
        match (self.address().map(|it| it.octets()), self.name.as_str()) {
            (Some([a, b, c, d]), _) => format!("{d}.{c}.{b}.{a}.in-addr.arpa"),
            (None, Self::APEX) => zone.to_owned(),
            (None, name) => format!("{}.{zone}", name.to_ascii_lowercase()),
        }
    }

    /// Its value in a zone, or what the value should be.
    pub fn read(&self, zone: &str) -> Result<RecordValue, &'static str> {
        let host = |name: &str| {
            let whole = match name {
                Self::APEX => zone.to_owned(),
                _ if name.contains('.') => {
                    name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase()
                }
                _ => format!("{}.{zone}", name.to_ascii_lowercase()),
            };
            is_domain(&whole).then_some(whole)
        };
        let words = Vec::from_iter(self.value.split_whitespace());
        let value = || match (self.record_type, &words[..]) {
            (RecordType::A, [address]) => address.parse().ok().map(RecordValue::A),
            (RecordType::Aaaa, [address]) => address.parse().ok().map(RecordValue::Aaaa),
            (RecordType::Cname, [name]) => host(name).map(RecordValue::Cname),
            (RecordType::Ptr, [name]) => host(name).map(RecordValue::Ptr),
            (RecordType::Mx, [preference, name]) => {
                Some(RecordValue::Mx(preference.parse().ok()?, host(name)?))
            }
            (RecordType::Srv, [priority, weight, port, name]) => Some(RecordValue::Srv(
                [
                    priority.parse().ok()?,
                    weight.parse().ok()?,
                    port.parse().ok()?,
                ],
                host(name)?,
            )),
            (RecordType::Txt, _) if self.value.len() <= TEXT_MAX => {
                Some(RecordValue::Txt(self.value.clone()))
            }
            _ => None,
        };
        value().ok_or(match self.record_type {
            RecordType::A => "an IPv4 address, or set `type`",
            RecordType::Aaaa => "an IPv6 address",
            RecordType::Cname | RecordType::Ptr => "a name",
            RecordType::Mx => "a preference and a name, as in `10 mail`",
            RecordType::Srv => "priority, weight, port and a name, as in `0 0 389 ldap`",
            RecordType::Txt => "a text of at most 4000 bytes",
        })
    }

    /// Why a zone cannot have this record, with the field.
    pub fn against(&self, zone: &str) -> Option<(&'static str, String)> {
        let Self { name, value, .. } = self;
        let below = name.strip_prefix("*.").unwrap_or(name);
        let is_special = name == Self::APEX || name == "*";
        if !is_special && !is_domain(&format!("{below}.{zone}")) {
            return Some((
                "name",
                format!("`{name}` is not a name in the zone; write it as `www`, `@` or `*.apps`"),
            ));
        }
        if format!(".{name}")
            .to_ascii_lowercase()
            .ends_with(&format!(".{zone}"))
            && zone.contains('.')
        {
            return Some((
                "name",
                format!(
                    "`{name}` has the zone in it; leave that out, or write `@` for the zone itself"
                ),
            ));
        }
        if name == Self::APEX && self.record_type == RecordType::Cname {
            return Some((
                "type",
                "the zone itself cannot be a CNAME; give it an address".to_owned(),
            ));
        }
        let wanted = self.read(zone).err()?;
        Some((
            "value",
            format!(
                "`{}` does not fit the type; write {wanted}",
                String::from_iter(value.chars().take(80))
            ),
        ))
    }
}

/// Whether DNS can carry a name (RFC 1035 §2.3.4), and its last part is not that of an address.
pub(super) fn is_domain(name: &str) -> bool {
    let is_label = |it: &str| {
        (1..=63).contains(&it.len())
            && it
                .bytes()
                .all(|c| c.is_ascii_alphanumeric() || b"-_".contains(&c))
    };
    name.len() <= 253 && name.split('.').all(is_label) && name.parse::<Ipv4Addr>().is_err()
}

impl Zone {
    /// The most names that are looked up for one query. Each alias leads to one more.
    pub const ALIASES_MAX: usize = 8;

    /// The key of the zone that a person means, who may write capitals or a dot at the end.
    pub fn key_for(written: &str) -> String {
        written.trim_end_matches('.').to_ascii_lowercase()
    }

    /// How long resolvers may keep an answer, in seconds.
    pub fn ttl(&self) -> u32 {
        self.ttl_secs.unwrap_or(60)
    }

    /// Whether any hosts have names here. A reverse zone has only its records.
    pub fn has_hosts(&self) -> bool {
        !self.is_reverse() && self.subnets.as_ref().is_none_or(|names| !names.is_empty())
    }

    pub(super) fn is_reverse(&self) -> bool {
        ["in-addr.arpa", "ip6.arpa"]
            .iter()
            .any(|end| self.name.ends_with(end))
    }

    /// Whether the hosts of a subnet have names here.
    pub fn covers(&self, subnet: &Subnet) -> bool {
        self.covers_named(&subnet.name)
    }

    /// Whether the hosts of the subnets with this name, of either family, have names here.
    pub fn covers_named(&self, subnet: &str) -> bool {
        let listed = self.subnets.as_ref();
        self.has_hosts() && listed.is_none_or(|names| names.iter().any(|name| name == subnet))
    }

    pub(super) fn against_forwarders(field: &str, forwarders: &[Ipv4Addr]) -> Option<Rejection> {
        (forwarders.len() > FORWARDERS_MAX)
            .then(|| invalid(field, &format!("can have at most {FORWARDERS_MAX} items")))
    }

    /// Forwarders that would send a query back.
    pub(super) fn loops(state: &State, forwarders: &[Ipv4Addr]) -> Vec<String> {
        let own = forwarders.iter().filter(|it| state.is_own_address(**it));
        own.map(|it| format!("forwarder {it} is an address of this cluster, and is not asked"))
            .collect()
    }
}

impl KindOfObject for Zone {
    const ONE: &'static str = "zone";
    const MANY: &'static str = "zones";
    const GROUP: HelpGroup = HelpGroup::Addresses;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Subnet];
    const SUMMARY: &'static str = "DNS domains in which nodes answer for the names of hosts";
    const COLUMNS: &'static [&'static str] = &["name", "subnets", "forwarders", "available"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn secret(&mut self) -> Option<SecretField<'_>> {
        Some(SecretField {
            name: "tsig_secret",
            belongs_to: &["update_servers"],
            plain: &mut self.tsig_secret,
            sealed: &mut self.tsig_secret_sealed,
        })
    }

    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        let secret = self.tsig_secret_sealed.iter();
        secret.map(|sealed| ("tsig_secret", sealed)).collect()
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let name = &self.name;
        if !is_domain(name) || *name != name.to_ascii_lowercase() {
            let problem = format!(
                "`{name}` is not a domain in lower case without a dot at the end, as in lab.example.org"
            );
            return vec![invalid("name", &problem)];
        }
        if self.records.len() > RECORDS_MAX {
            return vec![invalid(
                "records",
                &format!("can have at most {RECORDS_MAX} items"),
            )];
        }
        let (mut found, mut is_alias) = (Vec::new(), BTreeMap::new());
        for (at, record) in self.records.iter().enumerate() {
            found.extend(
                record
                    .against(name)
                    .map(|(field, why)| invalid(&format!("records[{at}].{field}"), &why)),
            );
            // RFC 1034 §3.6.2.
            let is_cname = record.record_type == RecordType::Cname;
            if is_alias
                .insert(record.name.to_ascii_lowercase(), is_cname)
                .is_some_and(|other| other || is_cname)
            {
                let problem = format!(
                    "`{}` has a CNAME and another record; keep one of them",
                    record.name
                );
                found.push(invalid(&format!("records[{at}].name"), &problem));
            }
        }
        // RFC 2181 §8.
        if self.ttl() > i32::MAX.unsigned_abs() {
            found.push(invalid(
                "ttl_secs",
                &format!("must be at most {}", i32::MAX),
            ));
        }
        found.extend(Self::against_forwarders("forwarders", &self.forwarders));
        found.extend(self.against_publishing(state));
        found
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let missing =
            self.subnets.iter().flatten().filter(|name| {
                state.subnet(name).is_none() && state.get::<Subnet6>(name).is_none()
            });
        missing
            .map(|it| format!("subnet `{it}` does not exist"))
            .chain(Self::loops(state, &self.forwarders))
            .collect()
    }
}
