//! Reads shared networks, subnets and pools. Each subnet gets all that it inherits.

use ipnet::Ipv4Net;
use muster_model::{Match, Pool};

use super::fields;
use super::hosts::{self, Reserved};
use super::options::{self, Definition};
use crate::dhcp::{ScopeKey, Values};
use crate::record::{self, SourceObject};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::{Import, lookup};

/// The older and the newer name of the list of classes that are tested on demand.
const REQUIRED_CLASSES: [&str; 2] = ["require-client-classes", "evaluate-additional-classes"];

/// A subnet of Kea.
pub struct KeaNetwork {
    pub cidr: Ipv4Net,
    pub place: SourcePlace,
    pub settings: Settings,
    pub ranges: Vec<Range>,
    pub hosts: Vec<Reserved>,
}

/// A pool of Kea.
pub struct Range {
    pub pool: Pool,
    pub place: SourcePlace,
    pub guard: Option<Guard>,
    pub options: Values,
}

/// The classes of which a client needs one to use a network or a pool.
#[derive(Clone)]
pub struct Guard {
    pub classes: Vec<String>,
    pub place: SourcePlace,
}

/// The relays for whose clients a network is.
#[derive(Clone)]
struct Relays {
    addresses: Vec<String>,
    place: SourcePlace,
}

/// What the server hands down to shared networks, and these to their subnets.
#[derive(Clone)]
pub struct Settings {
    /// Without those of the server.
    pub values: Values,
    /// That of the shared network, or of a subnet that is in none. Other clients get no answer.
    pub link_guard: Option<Guard>,
    /// That of a subnet in a shared network. Other clients go to another subnet.
    pub subnet_guard: Option<Guard>,
    /// The classes that are tested only here.
    pub required: Vec<String>,
    pub matching: Match,
    pub shared_network: Option<String>,
    pub uses_global_hosts: bool,
    uses_own_hosts: bool,
    /// What is added to the names of reservations.
    pub suffix: Option<String>,
    pub sends_updates: bool,
    has_next_server: bool,
    relays: Option<Relays>,
}

impl Settings {
    pub fn of_server(server: &mut SourceObject, values: &Values) -> Self {
        let mut settings = Self {
            values: Values::new(),
            link_guard: None,
            subnet_guard: None,
            required: Vec::new(),
            matching: Match::Auto,
            shared_network: None,
            uses_global_hosts: false,
            uses_own_hosts: true,
            suffix: None,
            sends_updates: true,
            has_next_server: values.contains_key(&ScopeKey::NextServer),
            relays: None,
        };
        settings.read_switches(server);
        settings
    }

    /// Reads the fields that all three levels have.
    fn read_switches(&mut self, owner: &mut SourceObject) {
        if let Some(uses_id) = owner.flag("match-client-id") {
            self.matching = if uses_id { Match::Auto } else { Match::Mac };
        }
        // Older versions have this in the place of the two flags.
        if let Some(mode) = owner.text("reservation-mode") {
            self.uses_global_hosts = mode == "global";
            self.uses_own_hosts = mode == "all" || mode == "out-of-pool";
        }
        if let Some(is_on) = owner.flag("reservations-global") {
            self.uses_global_hosts = is_on;
        }
        if let Some(is_on) = owner.flag("reservations-in-subnet") {
            self.uses_own_hosts = is_on;
        }
        if let Some(is_on) = owner.flag("ddns-send-updates") {
            self.sends_updates = is_on;
        }
        if let Some(suffix) = owner.text("ddns-qualifying-suffix") {
            self.suffix = Some(suffix);
        }
    }
}

/// Reads the networks and the reservations of a server.
pub struct KeaNetworkReader<'a, 'b> {
    pub import: &'a mut Import<'b>,
    pub defined: &'a [Definition],
    /// The fields by which Kea finds reservations. Empty stands for all.
    pub identifiers: Vec<String>,
}

impl KeaNetworkReader<'_, '_> {
    pub fn networks(&mut self, server: &mut SourceObject, of_server: &Settings) -> Vec<KeaNetwork> {
        let mut all = Vec::new();
        for mut shared in server.children("shared-networks", &mut self.import.report) {
            let mut settings = self.settings(&mut shared, of_server);
            settings.shared_network = shared.text("name");
            let subnets = self.subnets(&mut shared, &settings);
            let cidrs = Vec::from_iter(subnets.iter().map(|subnet| subnet.cidr));
            for subnet in &subnets {
                report_relays(subnet, &cidrs, &mut self.import.report);
            }
            all.extend(subnets);
            self.import.report.used(&shared.place);
            fields::finish(shared, &mut self.import.report);
        }
        for subnet in self.subnets(server, of_server) {
            report_relays(&subnet, &[subnet.cidr], &mut self.import.report);
            all.push(subnet);
        }
        all
    }

    /// What a shared network or a subnet makes of the settings that it inherits.
    fn settings(&mut self, owner: &mut SourceObject, inherited: &Settings) -> Settings {
        let mut settings = inherited.clone();
        settings.read_switches(owner);
        settings
            .values
            .add(options::read(owner, self.defined, self.import));
        let report = &mut self.import.report;
        settings
            .values
            .add(fields::values(owner, inherited.has_next_server, report));
        settings.has_next_server |= settings.values.contains_key(&ScopeKey::NextServer);
        if inherited.shared_network.is_some() {
            settings.subnet_guard = guard_of(owner);
        } else {
            settings.link_guard = guard_of(owner);
        }
        for name in REQUIRED_CLASSES {
            settings.required.extend(owner.texts(name));
        }
        if let Some(relays) = relays_of(owner, report) {
            settings.relays = Some(relays);
        }
        settings
    }

    fn subnets(&mut self, owner: &mut SourceObject, inherited: &Settings) -> Vec<KeaNetwork> {
        let records = owner.children("subnet4", &mut self.import.report);
        let subnets = records
            .into_iter()
            .filter_map(|record| self.subnet(record, inherited));
        subnets.collect()
    }

    fn subnet(&mut self, mut record: SourceObject, inherited: &Settings) -> Option<KeaNetwork> {
        let text = record.text("subnet").unwrap_or_default();
        let Ok(cidr) = text.trim().parse::<Ipv4Net>() else {
            let report = &mut self.import.report;
            let problem =
                "This is no IPv4 network. It is left out, with its pools and reservations.";
            report.old_server_refuses(&record.place, &format!("subnet {text}"), problem);
            record.discard(report);
            return None;
        };
        let settings = self.settings(&mut record, inherited);
        let pools = record.children("pools", &mut self.import.report);
        let ranges = Vec::from_iter(pools.into_iter().filter_map(|pool| self.range(pool)));
        let mut hosts = self.reservations(&mut record, &settings);
        if !settings.uses_own_hosts {
            for host in hosts.drain(..) {
                host.report_as_ignored(&mut self.import.report);
            }
        }
        let place = record.place.clone();
        fields::finish(record, &mut self.import.report);
        Some(KeaNetwork {
            cidr: cidr.trunc(),
            place,
            settings,
            ranges,
            hosts,
        })
    }

    fn range(&mut self, mut record: SourceObject) -> Option<Range> {
        let text = record.text("pool").unwrap_or_default();
        let Some(pool) = pool_of(&text) else {
            let report = &mut self.import.report;
            report.old_server_refuses(
                &record.place,
                &text,
                "This is no range of addresses, and is left out.",
            );
            record.discard(report);
            return None;
        };
        let range = Range {
            pool,
            place: record.place.clone(),
            guard: guard_of(&mut record),
            options: options::read(&mut record, self.defined, self.import),
        };
        let report = &mut self.import.report;
        for name in REQUIRED_CLASSES {
            if let Some((place, _)) = record.take(name) {
                let text = "The clients of this pool do not get what these classes give. Require them in the subnet.";
                let decided = [Field::AnyOption, Field::NextServer, Field::File];
                report.note(FindingKind::LeftOut, &decided, &place, name, text);
            }
        }
        fields::finish(record, report);
        Some(range)
    }

    /// The reservations of a subnet or of the server.
    pub fn reservations(&mut self, owner: &mut SourceObject, settings: &Settings) -> Vec<Reserved> {
        let records = owner.children("reservations", &mut self.import.report);
        let hosts = records
            .into_iter()
            .filter_map(|record| hosts::read(record, settings, self));
        hosts.collect()
    }
}

/// A range, or a prefix. Kea lets a prefix begin at any of its addresses.
fn pool_of(text: &str) -> Option<Pool> {
    let text = text.replace([' ', '\t'], "");
    match text.parse::<Ipv4Net>() {
        Ok(prefix) => Some(Pool {
            first: prefix.addr(),
            last: prefix.broadcast(),
        }),
        Err(_) => text.parse().ok(),
    }
}

/// Newer versions have a list in the place of one class.
fn guard_of(owner: &mut SourceObject) -> Option<Guard> {
    let (place, node) = owner
        .take("client-class")
        .or_else(|| owner.take("client-classes"))?;
    let items = record::items_of(node);
    let classes = items.iter().filter_map(record::text_of).collect();
    Some(Guard { classes, place })
}

fn relays_of(owner: &mut SourceObject, report: &mut MigrationReport) -> Option<Relays> {
    let mut relay = owner.children("relay", report).pop()?;
    let addresses = [relay.texts("ip-addresses"), relay.texts("ip-address")].concat();
    let place = relay.place.clone();
    report.used(&place);
    fields::finish(relay, report);
    (!addresses.is_empty()).then_some(Relays { addresses, place })
}

/// Muster needs no list of relays if their addresses are in one of the subnets of the `link`.
fn report_relays(network: &KeaNetwork, link: &[Ipv4Net], report: &mut MigrationReport) {
    let Some(relays) = &network.settings.relays else {
        return;
    };
    for text in &relays.addresses {
        let address = lookup::address(text);
        if !link
            .iter()
            .any(|cidr| address.is_some_and(|address| cidr.contains(&address)))
        {
            let advice = "Muster chooses the subnet that has the relay's address. Give that subnet and this one the \
                same `shared_network`.";
            report.note(
                FindingKind::Differs,
                &[Field::Everything],
                &relays.place,
                &format!("relay {text}"),
                advice,
            );
        }
    }
}
