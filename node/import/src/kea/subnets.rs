//! Makes subnets and hosts of Kea's networks, once it is known who is in which class.

use std::collections::BTreeSet;

use muster_model::Mac;

use super::classes::{Classes, DROP, is_option, part_of};
use super::fields;
use super::hosts::Reserved;
use super::networks::{Guard, KeaNetwork, Range, Settings};
use crate::Import;
use crate::dhcp::clients::Clients;
use crate::dhcp::{
    HOST_NAME, ImportedHost, OldDhcpService, Scope, ScopeKey, ScopeRule, Subnet, Values,
};
use crate::report::{Field, FindingKind, MigrationReport};

/// `everywhere` are the reservations without an address that count in all networks.
pub fn write(
    networks: Vec<KeaNetwork>,
    everywhere: Vec<Reserved>,
    classes: &mut Classes,
    import: &mut Import<'_>,
) {
    for guard in networks.iter().flat_map(guards_of) {
        for name in &guard.classes {
            classes.note_use(name);
        }
    }
    let has_several = networks.len() > 1;
    for network in networks {
        let subnet = subnet_of(&network, classes, &mut import.report);
        import.dhcp.subnets.push(subnet);
        for reserved in network.hosts {
            report_classes(&reserved, classes, &mut import.report);
            if reserved.address().is_some() {
                import
                    .dhcp
                    .hosts
                    .push(with_address(reserved, &network.ranges));
            } else {
                report_roaming(&reserved, has_several, classes, &mut import.report);
                import
                    .dns_updates
                    .report_lost_name(&reserved.host, &mut import.report);
            }
        }
    }
    for reserved in everywhere {
        report_classes(&reserved, classes, &mut import.report);
        import.dhcp.hosts.push(reserved.host);
    }
}

fn guards_of(network: &KeaNetwork) -> impl Iterator<Item = &Guard> {
    let settings = &network.settings;
    let of_ranges = network
        .ranges
        .iter()
        .filter_map(|range| range.guard.as_ref());
    settings
        .link_guard
        .iter()
        .chain(&settings.subnet_guard)
        .chain(of_ranges)
}

fn subnet_of(network: &KeaNetwork, classes: &Classes, report: &mut MigrationReport) -> Subnet {
    let settings = &network.settings;
    let mut rules = Vec::new();
    if let Some(guard) = &settings.link_guard {
        rules.push(refusal(guard, classes, report));
    }
    for reserved in &network.hosts {
        if let Some(mac) = reserved.roaming_mac() {
            rules.push(roaming_rule(&reserved.host, mac));
        }
    }
    let served = permitted(settings.subnet_guard.as_ref(), classes, report);
    let mut pools = Vec::new();
    for range in &network.ranges {
        let clients = permitted(range.guard.as_ref(), classes, report);
        if !range.options.is_empty() {
            rules.push(pool_rule(range, &clients, network.ranges.len() > 1, report));
        }
        pools.push((range.pool, served.clone().and(clients), range.place.clone()));
    }
    rules.extend(required_rules(settings, classes, report));
    Subnet {
        scope: Scope {
            values: settings.values.clone(),
            rules,
        },
        pools,
        matching: settings.matching,
        shared_network: settings.shared_network.clone(),
        ..Subnet::new(
            network.cidr,
            OldDhcpService::Addresses,
            network.place.clone(),
        )
    }
}

/// The clients that a guard lets through.
fn permitted(guard: Option<&Guard>, classes: &Classes, report: &mut MigrationReport) -> Clients {
    let Some(guard) = guard else {
        return Clients::EVERYONE;
    };
    let mut clients = Clients::NOBODY;
    for name in &guard.classes {
        if let Some(members) = classes.members(name) {
            clients = clients.or(members);
        } else {
            let text = "The file does not say who is in this class, so nobody is.";
            report.note(
                FindingKind::Differs,
                &[Field::Address],
                &guard.place,
                &format!("class {name}"),
                text,
            );
        }
    }
    report.used(&guard.place);
    clients
}

/// The rule for the clients for which Kea finds no subnet.
fn refusal(guard: &Guard, classes: &Classes, report: &mut MigrationReport) -> ScopeRule {
    for name in guard
        .classes
        .iter()
        .filter(|name| classes.needs_reservations(name))
    {
        let text = "Muster answers all clients of this class. Kea may choose the network before it knows them.";
        report.note(
            FindingKind::Differs,
            &[Field::Answer],
            &guard.place,
            &format!("class {name}"),
            text,
        );
    }
    ScopeRule {
        name: Some("others".to_owned()),
        clients: permitted(Some(guard), classes, report).negated(),
        values: Values::from([(ScopeKey::Ignore, vec![1])]),
        place: guard.place.clone(),
    }
}

/// The options of a pool. In Muster they cannot depend on the address that a client gets.
fn pool_rule(
    range: &Range,
    clients: &Clients,
    has_other_pools: bool,
    report: &mut MigrationReport,
) -> ScopeRule {
    if has_other_pools {
        let text = "All clients without a reservation that may use this pool get its options, whichever address they have.";
        let decided = fields::decided_by(&range.options);
        report.note(
            FindingKind::Differs,
            &decided,
            &range.place,
            &format!("pool {}", range.pool),
            text,
        );
    }
    ScopeRule {
        name: Some("in-pool".to_owned()),
        clients: clients.clone().and(Clients::reserved().negated()),
        values: range.options.clone(),
        place: range.place.clone(),
    }
}

/// The rules of the classes that a subnet requires. Clients join these last, so the other classes override them.
fn required_rules(
    settings: &Settings,
    classes: &Classes,
    report: &mut MigrationReport,
) -> Vec<ScopeRule> {
    let mut required = Vec::<ScopeRule>::new();
    for rule in settings
        .required
        .iter()
        .filter_map(|name| classes.required_rule(name))
    {
        let is_overridden = |key: &ScopeKey| is_option(key) && settings.values.contains_key(key);
        if let Some(overridden) = part_of(rule, is_overridden) {
            fields::mark_unused(&overridden.values, report);
        }
        required.extend(part_of(rule, |key| !is_overridden(key)));
    }
    // The options of the other classes are weaker than any rule of a subnet, so they are repeated before these.
    let keys = required.iter().flat_map(|rule| rule.values.keys().copied());
    let options = BTreeSet::from_iter(keys.filter(is_option));
    let mut rules = Vec::new();
    if !options.is_empty() {
        for rule in classes.usual_rules() {
            rules.extend(part_of(rule, |key| options.contains(key)));
        }
    }
    rules.extend(required);
    rules
}

/// A host gets the options of the pool that has its address.
fn with_address(reserved: Reserved, ranges: &[Range]) -> ImportedHost {
    let groups = reserved.groups();
    let mut host = reserved.host;
    for group in &groups {
        host.join(group);
    }
    let has_host = |range: &&Range| {
        host.addresses
            .iter()
            .any(|address| range.pool.contains(*address))
    };
    if let Some(range) = ranges.iter().find(has_host) {
        let own = std::mem::replace(&mut host.scope.values, range.options.clone());
        host.scope.values.add(own);
    }
    host
}

/// A reservation without an address counts only in its subnet, so it is a rule there.
fn roaming_rule(host: &ImportedHost, mac: Mac) -> ScopeRule {
    let mut values = host.scope.values.clone();
    if let Some(name) = &host.owner.name {
        values.insert(ScopeKey::Option(HOST_NAME), name.clone().into_bytes());
    }
    ScopeRule {
        name: host.owner.name.clone(),
        clients: Clients::macs(vec![mac.into()]),
        values,
        place: host.place.clone(),
    }
}

/// Says what a rule of a subnet cannot do for a reservation without an address.
fn report_roaming(
    reserved: &Reserved,
    has_other_subnets: bool,
    classes: &Classes,
    report: &mut MigrationReport,
) {
    if has_other_subnets && (classes.tell_known_clients() || !reserved.classes.is_empty()) {
        let text = "It has no address, so its client is in `KNOWN` and in its classes in all subnets, not only here.";
        reserved.note(FindingKind::Differs, &[Field::Everything], text, report);
    }
    let mut overridden = Vec::new();
    for key in reserved
        .host
        .scope
        .values
        .keys()
        .filter(|key| !is_option(key))
    {
        if classes
            .usual_rules()
            .any(|rule| rule.values.contains_key(key))
        {
            overridden.push(key.field());
        }
    }
    if !overridden.is_empty() {
        let text = "It has no address, so the classes of its client override its boot server and its boot file.";
        reserved.note(FindingKind::Differs, &overridden, text, report);
    }
}

fn report_classes(reserved: &Reserved, classes: &Classes, report: &mut MigrationReport) {
    let contested = classes.contested(&reserved.classes);
    if !contested.is_empty() {
        let text = "Its classes count in the order in which they are defined, not in the order of its list.";
        reserved.note(FindingKind::Differs, &contested, text, report);
    }
    if reserved.joins_late && reserved.classes.iter().any(|class| class == DROP) {
        let text = "In a shared network Kea looks at `DROP` before it adds the classes of a reservation. The client \
            is served, as before.";
        reserved.note(FindingKind::Check, &[Field::Answer], text, report);
    }
}
