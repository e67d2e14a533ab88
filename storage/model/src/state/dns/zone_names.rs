//! Explains the names of a zone to people: where each comes from, why a host has none, and which merge or loop.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Ipv6Addr};

use super::host_names::{label_of, name_of, os_host_name, with_os_label};
use crate::state::table::State;
use crate::{
    Lease, NameOrder, Object, ObjectKind, RecordType, RecordValue, Subnet, SubnetMode, Timestamp,
    Zone, ZoneRecord, is_host_name,
};

/// The most hosts with one name that are compared.
pub(super) const NAMESAKES_MAX: usize = 64;

/// The most wildcards of a zone that are tried for a loop. Each try reads all records.
const WILDCARDS_MAX: usize = 64;

/// Where a name comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameSource {
    /// A fixed record. Its key is its position.
    Record,
    /// A node, by its name.
    Node,
    /// A machine, by its name.
    Machine,
    /// A reservation, by its address.
    Reservation,
    /// A DHCP client, by the address of its lease.
    Client,
}

impl NameSource {
    /// All, in the order of a list.
    pub const ALL: [Self; 5] = [
        Self::Record,
        Self::Node,
        Self::Machine,
        Self::Reservation,
        Self::Client,
    ];
}

/// Something that may have a name in a zone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameOwner {
    /// What it is.
    pub source: NameSource,
    /// Which one.
    pub key: String,
}

/// The name of a [`NameOwner`], or why it has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedName {
    /// The whole name. None if it is not served.
    pub name: Option<String>,
    /// The type of its records.
    pub record_type: RecordType,
    /// Their values.
    pub values: Vec<String>,
    /// The values of the AAAA records that it has from IPv6 subnets.
    pub addresses6: Vec<Ipv6Addr>,
    /// Why it has no name, or whom it shares it with.
    pub note: Option<String>,
}

impl ListedName {
    fn served(name: String, addresses: &[Ipv4Addr]) -> Self {
        Self {
            name: Some(name),
            values: addresses.iter().map(ToString::to_string).collect(),
            ..Self::default()
        }
    }

    fn none(why: impl Into<String>) -> Self {
        Self {
            note: Some(why.into()),
            ..Self::default()
        }
    }
}

impl State {
    /// The next thing that may have a name in a zone. There can be a million, so a caller takes one at a time.
    pub fn name_owner_after(
        &self,
        zone: &Zone,
        order: NameOrder,
        after: Option<&NameOwner>,
    ) -> Option<NameOwner> {
        let first = after.map_or(NameSource::Record, |it| it.source);
        let mut sources = NameSource::ALL.into_iter().skip_while(|it| *it != first);
        sources.find_map(|source| {
            let after = after.filter(|it| it.source == source);
            let key = self.key_after(zone, source, order, after.map(|it| it.key.as_str()))?;
            Some(NameOwner { source, key })
        })
    }

    fn key_after(
        &self,
        zone: &Zone,
        source: NameSource,
        order: NameOrder,
        after: Option<&str>,
    ) -> Option<String> {
        let object =
            |kind: ObjectKind| Some(self.listed_after(kind, order, after).next()?.object.key());
        match source {
            NameSource::Record => {
                let next = match after {
                    Some(position) => position.parse::<usize>().ok()?.checked_add(1)?,
                    None => 0,
                };
                (next < zone.records.len()).then(|| next.to_string())
            }
            NameSource::Node => {
                let names = self.members().map(|it| it.name.as_str());
                names
                    .filter(|it| order.is_after(it, after))
                    .min_by(|one, other| order.compare(one, other))
                    .map(str::to_owned)
            }
            _ if !zone.has_hosts() => None,
            NameSource::Machine => object(ObjectKind::Machine),
            NameSource::Reservation => object(ObjectKind::Reservation),
            NameSource::Client => {
                let after = after.and_then(|it| it.parse().ok());
                Some(self.leases_after(after).next()?.object.address.to_string())
            }
        }
    }

    /// The name that something has in a zone. None if it has nothing to do with the zone.
    pub fn listed_name(
        &self,
        zone: &Zone,
        owner: &NameOwner,
        now: Timestamp,
    ) -> Option<ListedName> {
        let key = owner.key.as_str();
        let host = |kind: ObjectKind| self.listed_host(zone, &self.object(kind, key)?.object, now);
        match owner.source {
            NameSource::Record => {
                let record = zone.records.get(key.parse::<usize>().ok()?)?;
                Some(self.listed_record(zone, record))
            }
            NameSource::Node => self.listed_node(zone, key),
            NameSource::Machine => host(ObjectKind::Machine),
            NameSource::Reservation => host(ObjectKind::Reservation),
            NameSource::Client => {
                let lease = self.live_lease(key.parse().ok()?, now)?;
                self.listed_client(zone, lease, now)
            }
        }
    }

    fn listed_record(&self, zone: &Zone, record: &ZoneRecord) -> ListedName {
        let note = self.why_unserved(zone, record);
        ListedName {
            name: note.is_none().then(|| record.name_in(&zone.name)),
            record_type: record.record_type,
            values: vec![record.value.clone()],
            addresses6: Vec::new(),
            note,
        }
    }

    /// Why nobody gets the PTR record of an address.
    fn why_unserved(&self, zone: &Zone, record: &ZoneRecord) -> Option<String> {
        let address = record.address()?;
        let subnet = self.subnet_with(&[address], address);
        match subnet.and_then(|it| self.zone_of_subnet(it)) {
            Some(own) if own.name == zone.name => None,
            Some(own) => Some(format!(
                "{address} has its name in zone `{}`; move the record there",
                own.name
            )),
            None => {
                let [a, b, c, d] = address.octets();
                Some(format!(
                    "{address} is in no subnet of the zone; give the record the name `{d}`, in a zone {c}.{b}.{a}.in-addr.arpa"
                ))
            }
        }
    }

    fn listed_node(&self, zone: &Zone, key: &str) -> Option<ListedName> {
        let node = self.member_named(key)?;
        let name = zone.name_of_node(node);
        if zone.fixed(zone.relative(&name)?).is_some() {
            return Some(ListedName::none(format!(
                "a fixed record has the name {name}"
            )));
        }
        Some(ListedName {
            name: Some(name),
            record_type: match node.address.is_ipv4() {
                true => RecordType::A,
                false => RecordType::Aaaa,
            },
            values: vec![node.address.to_string()],
            addresses6: self.node_addresses6(zone, node),
            note: None,
        })
    }

    fn listed_host(&self, zone: &Zone, host: &Object, now: Timestamp) -> Option<ListedName> {
        if !self.may_be_in(zone, host) {
            return None;
        }
        let Some(own) = name_of(host) else {
            let is_machine = host.kind() == ObjectKind::Machine;
            return is_machine.then(|| ListedName::none("its name is not a host name"));
        };
        let name = self.name_in(zone, own)?;
        let mut addresses = self.addresses_of(host, now);
        addresses.retain(|it| self.is_covered(zone, *it));
        addresses.sort_unstable();
        addresses.dedup();
        let addresses6 = self.host_addresses6(zone, host, now);
        let why = if let Some(inner) = self.zone_of(&name).filter(|it| it.name != zone.name) {
            format!("{name} belongs to zone `{}`", inner.name)
        } else if zone.fixed(zone.relative(&name)?).is_some() {
            format!("a fixed record has the name {name}")
        } else if self.members().any(|it| zone.name_of_node(it) == name) {
            format!("a node has the name {name}")
        } else if addresses.is_empty() && addresses6.is_empty() {
            "it has no address in the subnets of the zone".to_owned()
        } else {
            return Some(ListedName {
                note: self.merges(zone, host),
                addresses6,
                ..ListedName::served(self.preferred_spelling(name, now), &addresses)
            });
        };
        Some(ListedName::none(why))
    }

    fn listed_client(&self, zone: &Zone, lease: &Lease, now: Timestamp) -> Option<ListedName> {
        if !self.is_covered(zone, lease.address) {
            return None;
        }
        let label = label_of(lease).map(str::to_ascii_lowercase);
        if let Some(given) = self.name_by_site(lease.address, now) {
            let label = label.filter(|it| os_host_name(it) != os_host_name(given))?;
            let why = format!("it calls itself `{label}`, but the site calls it `{given}`");
            return Some(ListedName::none(why));
        }
        let Some(label) = label else {
            // A lease also has no name if its client has set the flag N, and does not record which of the two it was.
            let why = "it has sent no host name, or has asked by option 81 to stay out of DNS";
            return Some(ListedName::none(why));
        };
        let name = format!("{label}.{}", zone.name);
        let why = if !is_host_name(&label) {
            format!("`{label}` is not a host name")
        } else if Zone::is_withheld(&label) {
            format!("no client gets the name `{label}`")
        } else if self.has_left(lease) {
            "its client has gone to another address".to_owned()
        } else if self.get::<Zone>(&name).is_some()
            || self.records_by_site(zone, &name, None, now).is_some()
        {
            format!("the site uses the name {name}")
        } else {
            match self.client_named(zone, &label, now).map(|it| it.address) {
                Some(holder) if holder == lease.address => {
                    return Some(ListedName::served(name, &[holder]));
                }
                Some(holder) => format!("the client at {holder} had the name {name} first"),
                None => format!("too many clients call themselves `{label}`"),
            }
        };
        Some(ListedName::none(why))
    }

    /// A machine can get an address in any subnet.
    fn may_be_in(&self, zone: &Zone, host: &Object) -> bool {
        match host {
            Object::Reservation(reservation) => self.is_covered(zone, reservation.address),
            _ => zone.has_hosts(),
        }
    }

    /// Warnings about the names of an object: those that merge with others, loop, or are not served.
    pub fn name_warnings(&self, object: &Object) -> Vec<String> {
        match object {
            Object::Machine(_) | Object::Reservation(_) => {
                let merged = self.all::<Zone>().find_map(|zone| {
                    self.merges(zone, object)
                        .or_else(|| self.lacks_os_name(zone, object))
                });
                Vec::from_iter(merged.map(|text| format!("name: {text}")))
            }
            Object::Zone(zone) => {
                let unserved = zone
                    .records
                    .iter()
                    .filter_map(|it| self.why_unserved(zone, it));
                let texts = unserved.chain(self.endless_aliases(zone));
                let texts = texts.map(|text| format!("records: {text}"));
                texts.chain(self.serves_while_handed_back(zone)).collect()
            }
            _ => Vec::new(),
        }
    }

    fn serves_while_handed_back(&self, zone: &Zone) -> Option<String> {
        if !zone.publish?.hands_back() {
            return None;
        }
        let is_served =
            |subnet: &&Subnet| matches!(subnet.mode, SubnetMode::Full | SubnetMode::ReservedOnly);
        let subnet = self
            .all::<Subnet>()
            .filter(is_served)
            .find(|subnet| zone.covers(subnet))?;
        Some(format!(
            "publish: the zone has handed its names back, but Muster still serves subnet `{}`, whose clients get no names; \
             turn the subnet off, or set `publish: all` and run `muster zones adopt {}`",
            subnet.name, zone.name
        ))
    }

    /// Says which other host has the same name in a zone.
    fn merges(&self, zone: &Zone, host: &Object) -> Option<String> {
        let name = self.name_in(zone, name_of(host)?)?;
        if !self.may_be_in(zone, host) {
            return None;
        }
        let own = self.host_behind(host);
        let mut namesakes = self.hosts_named(zone, &name).take(NAMESAKES_MAX);
        let other = namesakes.find(|it| self.may_be_in(zone, it) && self.host_behind(it) != own)?;
        Some(format!(
            "{} `{}` is {name} too, so DNS gives the addresses of both; rename one of them",
            other.kind(),
            other.key()
        ))
    }

    /// Says that the name which a machine's OS has leads to another host.
    fn lacks_os_name(&self, zone: &Zone, host: &Object) -> Option<String> {
        let Object::Machine(_) = host else {
            return None;
        };
        let name = self.name_in(zone, name_of(host)?)?;
        let of_os = Some(with_os_label(&name)).filter(|of_os| *of_os != name)?;
        let mut namesakes = self.hosts_named(zone, &of_os).take(NAMESAKES_MAX);
        let other = match namesakes.find(|other| self.host_behind(other) != host.key()) {
            Some(other) => format!("{} `{}`", other.kind(), other.key()),
            None => {
                let client = self.client_named(zone, zone.relative(&of_os)?, self.time())?;
                format!("the DHCP client at {}", client.address)
            }
        };
        Some(format!(
            "its OS calls itself {of_os}, which is the name of {other}; rename one of them"
        ))
    }

    /// What tells one host from another: its machine, or else its MAC or its address.
    pub(super) fn host_behind(&self, host: &Object) -> String {
        let Object::Reservation(reservation) = host else {
            return host.key();
        };
        let by_uuid = reservation
            .machine
            .and_then(|it| self.machine_with_uuid(it));
        match (
            by_uuid.or_else(|| self.machine_with_mac(reservation.mac?)),
            reservation.mac,
        ) {
            (Some(machine), _) => machine.name.clone(),
            (None, Some(mac)) => mac.to_string(),
            (None, None) => host.key(),
        }
    }

    /// Says which aliases of a zone a node follows without coming to an end.
    fn endless_aliases(&self, zone: &Zone) -> Vec<String> {
        let mut by_zone = BTreeMap::new();
        let mut follow = |name: &str| {
            let zone = self.zone_of(name)?;
            let aliases = by_zone
                .entry(zone.name.as_str())
                .or_insert_with(|| aliases_of(zone));
            aliases.get(name).cloned()
        };
        let mut wildcards_left = WILDCARDS_MAX;
        let mut texts = Vec::new();
        for (name, target) in aliases_of(zone) {
            let mut is_endless = (1..Zone::ALIASES_MAX)
                .try_fold(target.clone(), |at, _| follow(&at))
                .is_some();
            if name.starts_with('*') && wildcards_left > 0 {
                wildcards_left -= 1;
                let records = self.records_of(zone, &target, None, self.time());
                is_endless |= records == Some(vec![RecordValue::Cname(target)]);
            }
            if is_endless {
                texts.push(format!(
                    "the alias {name} leads in a circle or through too many others, so queries for it fail"
                ));
            }
        }
        texts
    }
}

/// The whole names of the aliases in a zone, each with the name that it leads to.
fn aliases_of(zone: &Zone) -> BTreeMap<String, String> {
    let aliases = zone
        .records
        .iter()
        .filter_map(|record| match record.read(&zone.name) {
            Ok(RecordValue::Cname(target)) => Some((record.name_in(&zone.name), target)),
            _ => None,
        });
    aliases.collect()
}
