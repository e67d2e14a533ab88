//! Hosts without an address. They have no reservation, so classes know them by their MACs.

use std::collections::BTreeMap;

use muster_model::{Condition, MacPattern};

use super::cases::{self, ClientCase};
use super::ledger;
use crate::dhcp::clients::Clients;
use crate::dhcp::{Dhcp, HOST_NAME, ImportedHost, ScopeKey, ScopeRule, Values};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};

/// One case of a host. Many hosts may have it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Setting {
    rank: usize,
    key: ScopeKey,
    case: ClientCase,
}

/// Those for whom one class is. Sorted, they are in the order in which the classes must stand.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Audience {
    rank: usize,
    macs: Vec<MacPattern>,
    clients: Clients,
}

fn without_address(hosts: &[ImportedHost]) -> impl Iterator<Item = &ImportedHost> {
    hosts.iter().filter(|host| host.addresses.is_empty())
}

/// Lets each condition on a group hold also for its hosts without an address.
pub fn join_groups(dhcp: &mut Dhcp) {
    let mut members = BTreeMap::<String, Vec<MacPattern>>::new();
    for host in without_address(&dhcp.hosts) {
        for group in &host.owner.groups {
            let macs = host.owner.macs().map(MacPattern::from);
            members.entry(group.clone()).or_default().extend(macs);
        }
    }
    if members.is_empty() {
        return;
    }
    let with_members = |condition: &Condition| {
        let of_groups = condition
            .groups
            .iter()
            .filter_map(|group| members.get(group));
        let macs = Vec::from_iter(of_groups.flatten().copied());
        let reserved = Clients::is(|it| it.groups = condition.groups.clone());
        (!macs.is_empty()).then(|| reserved.or(Clients::macs(macs)))
    };
    for rule in dhcp.rule_lists().into_iter().flatten() {
        rule.clients = rule.clients.replaced(&with_members);
    }
    for (_, clients, _) in dhcp.subnets.iter_mut().flat_map(|subnet| &mut subnet.pools) {
        *clients = clients.replaced(&with_members);
    }
}

/// The rules for all hosts without an address. Hosts that get the same share one.
pub fn rules(hosts: &[ImportedHost], report: &mut MigrationReport) -> Vec<ScopeRule> {
    let mut settings = BTreeMap::<Setting, Vec<MacPattern>>::new();
    let mut names = BTreeMap::<MacPattern, Option<String>>::new();
    for host in without_address(hosts) {
        let own = settings_of(host);
        let Some(mac) = host.owner.mac else {
            report_without_mac(host, &own, report);
            continue;
        };
        names.insert(mac.into(), host.owner.description.clone());
        for setting in own {
            let macs = host.owner.macs().map(MacPattern::from);
            settings.entry(setting).or_default().extend(macs);
        }
        report.used(&host.place);
        ledger::mark(
            &ledger::sources(&host.scope.values, &host.scope.rules),
            report,
        );
    }

    let mut audiences = BTreeMap::<Audience, Values>::new();
    for (Setting { rank, key, case }, macs) in settings {
        let clients = case.clients;
        let values = audiences
            .entry(Audience {
                rank,
                macs,
                clients,
            })
            .or_default();
        values.insert(key, case.value);
    }
    let mut rules = Vec::new();
    for (audience, values) in audiences {
        let name = match audience.macs.as_slice() {
            [only] => names.get(only).cloned().flatten(),
            _ => None,
        };
        rules.push(ScopeRule {
            name,
            clients: Clients::macs(audience.macs).and(audience.clients),
            values,
            place: SourcePlace::default(),
        });
    }
    rules
}

fn settings_of(host: &ImportedHost) -> Vec<Setting> {
    let mut cases = cases::of(&host.scope, Clients::clone);
    if let Some(name) = &host.owner.name {
        cases::add(
            &mut cases,
            ScopeKey::Option(HOST_NAME),
            &Clients::EVERYONE,
            name.as_bytes(),
        );
    }
    let mut settings = Vec::new();
    for (key, of_key) in cases {
        for (at, case) in of_key.into_iter().enumerate() {
            let rank = cases::rank(at, &case);
            settings.push(Setting { rank, key, case });
        }
    }
    settings
}

fn report_without_mac(host: &ImportedHost, settings: &[Setting], report: &mut MigrationReport) {
    let mut fields = Vec::from_iter(settings.iter().map(|setting| setting.key.field()));
    if !host.owner.groups.is_empty() {
        fields.push(Field::Everything);
    }
    if fields.is_empty() {
        report.used(&host.place);
        return;
    }
    let text = "Only a host with a MAC can have settings without an address. They are left out.";
    report.note(
        FindingKind::LeftOut,
        &fields,
        &host.place,
        &host.statement(),
        text,
    );
}
