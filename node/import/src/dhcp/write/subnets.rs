//! Writes a subnet, with the classes that keep the old server's order between it and the site.

use std::net::Ipv4Addr;

use muster_input::options;
use muster_model::{self as model, ConflictDetection, Object, ObjectKind, SubnetMode};

use super::boot::{BootData, FILE_OPTION, keeps_boot_data};
use super::rules::{self, Setters};
use super::{MASK, pools};
use crate::dhcp::classes::{Owner, SiteClasses};
use crate::dhcp::clients::Clients;
use crate::dhcp::{
    DNS_SERVERS, DOMAIN_NAME, OldDhcpService, ROUTERS, Scope, ScopeKey, ScopeRule, Subnet,
    VENDOR_OPTIONS, Values,
};
use crate::report::{Field, MigrationReport};
use crate::site::{ImportedSite, plain_name};

const BROADCAST: ScopeKey = ScopeKey::Option(28);

/// Firmware gets this option only from a class.
const FOR_VENDORS: ScopeKey = ScopeKey::Option(VENDOR_OPTIONS);

/// What the settings do not have, or have for other subnets too.
const NOT_IN_SETTINGS: [ScopeKey; 4] = [
    MASK,
    ScopeKey::File,
    ScopeKey::LeaseSecs,
    ScopeKey::NextServer,
];

/// What all subnets share.
pub struct SubnetDefaults {
    pub classes: SiteClasses,
    /// The classes of the site that must override those of a subnet.
    pub overriding: Setters,
    /// The rules with which each subnet begins, because the site does not have them.
    pub first_rules: Vec<ScopeRule>,
    /// What a subnet overrides. The settings have it.
    pub global: Scope,
    pub boot: BootData,
}

impl SubnetDefaults {
    /// Returns whether the site has taken it.
    pub fn write_subnet(
        &mut self,
        old: &Subnet,
        has_hosts: bool,
        always_send: Vec<String>,
        site: &mut ImportedSite,
        report: &mut MigrationReport,
    ) -> bool {
        let boot = self.boot.with(&old.scope);
        boot.explain(old, site, report);
        let mode = mode_at_switch(old, has_hosts);
        if mode.is_none() {
            let text =
                "The old server gives no addresses here, so the subnet stays off at the cutover.";
            report.check(&old.place, &old.cidr.to_string(), text);
        }

        let mut all_rules = self.first_rules.clone();
        for rule in self.rules_of(old) {
            all_rules.extend(self.yielding(rule));
        }
        let fields = with_values(old, self.values_of(old));
        let mut list = self.classes.list_for(Owner::Subnet);
        rules::write(&mut list, all_rules);
        let pools = pools::write(&mut list, old, report);

        let wanted = old.name.clone().unwrap_or_else(|| old.cidr.to_string());
        let name = site.free_name(ObjectKind::Subnet, &wanted);
        let subnet = model::Subnet {
            name: name.clone(),
            pools,
            classes: list.finish(),
            boot_data_for_all: old.service == OldDhcpService::Addresses && boot.is_set,
            keep_option_66: keeps_boot_data(old) && boot.has_server_name,
            exact_boot_data: keeps_boot_data(old) && boot.is_set,
            always_send,
            ..fields
        };
        report.decides(&old.place, &[Field::Everything]);
        let is_added = site.add(Object::Subnet(Box::new(subnet)), &old.place, report);
        if is_added && let Some(mode) = mode {
            site.modes.insert(name, mode);
        }
        is_added
    }

    /// The rules of a subnet, and one for those of its values that only a class can give.
    fn rules_of(&self, old: &Subnet) -> Vec<ScopeRule> {
        let mut rules = old.scope.rules.clone();
        // The classes of the site would override these fields of the subnet.
        let mut keys = rules::keys_of(&self.global.rules);
        let mut values = old.scope.values.clone();
        if old.service == OldDhcpService::Addresses {
            keys.insert(FOR_VENDORS);
            if let Some(value) = self.global.values.get(&FOR_VENDORS)
                && !values.contains_key(&FOR_VENDORS)
            {
                values.insert(FOR_VENDORS, value.clone());
                rules.extend(
                    self.global
                        .rules
                        .iter()
                        .map(|rule| part_of(rule, FOR_VENDORS)),
                );
            }
        }
        values.retain(|key, _| keys.contains(key));
        rules.push(ScopeRule {
            name: Some("subnet".to_owned()),
            clients: Clients::EVERYONE,
            values,
            place: old.place.clone(),
        });
        rules
    }

    /// A rule of a subnet in parts, each of which leaves out the clients for which a class of the site must count.
    fn yielding(&self, mut rule: ScopeRule) -> Vec<ScopeRule> {
        let mut parts = Vec::new();
        for (key, names) in &self.overriding {
            if *key != ScopeKey::Ignore && rule.values.contains_key(key) {
                let overridden = Clients::is(|it| it.classes = names.clone());
                let mut part = part_of(&rule, *key);
                part.clients = part.clients.and(overridden.negated());
                parts.push(part);
                rule.values.remove(key);
            }
        }
        parts.push(rule);
        parts
    }

    /// What a subnet gives to all its clients.
    fn values_of(&self, old: &Subnet) -> Values {
        let mut values = old.scope.values.clone();
        for key in NOT_IN_SETTINGS {
            if let Some(value) = self.global.values.get(&key) {
                values.entry(key).or_insert_with(|| value.clone());
            }
        }
        // Without this, firmware would get a loader of Muster.
        if keeps_boot_data(old) && !self.global.values.contains_key(&FILE_OPTION) {
            values.entry(FILE_OPTION).or_default();
        }
        for (key, usual) in [
            (MASK, old.cidr.netmask()),
            (BROADCAST, options::broadcast_address(old.cidr)),
        ] {
            let is_usual = values
                .get(&key)
                .is_some_and(|value| *value == usual.octets());
            let overrides_site = key == BROADCAST && self.global.values.contains_key(&key);
            if is_usual && !overrides_site {
                values.remove(&key);
            }
        }
        values
    }
}

/// What a rule says about one key.
fn part_of(rule: &ScopeRule, key: ScopeKey) -> ScopeRule {
    let mut part = rule.clone();
    part.values = part.values.take(key);
    part
}

/// A subnet that is off, and has neither a name nor pools nor classes yet.
fn with_values(old: &Subnet, mut values: Values) -> model::Subnet {
    let routers = addresses(&take_field(&mut values, ROUTERS));
    let dns_servers = addresses(&take_field(&mut values, DNS_SERVERS));
    let domain_name = String::from_utf8_lossy(&take_field(&mut values, DOMAIN_NAME)).into_owned();
    let others = rules::class_of(&values);
    model::Subnet {
        description: old.description.clone(),
        cidr: old.cidr,
        routers,
        dns_servers,
        domain_name: Some(domain_name).filter(|it| !it.is_empty()),
        lease_secs: others.lease_secs,
        options: others.options,
        next_server: others.next_server,
        boot_file: others.boot_file,
        mode: SubnetMode::Off,
        matching: old.matching,
        shared_network: old.shared_network.as_deref().map(plain_name),
        rapid_commit: old.rapid_commit,
        conflict_detection: match old.checks_conflicts {
            true => ConflictDetection::Background,
            false => ConflictDetection::Off,
        },
        ..model::Subnet::default()
    }
}

/// Takes out an option for which a subnet has a field. An empty one stays, because it takes that of the site away.
fn take_field(values: &mut Values, code: u8) -> Vec<u8> {
    let key = ScopeKey::Option(code);
    match values.get(&key).is_some_and(Vec::is_empty) {
        true => Vec::new(),
        false => values.remove(&key).unwrap_or_default(),
    }
}

fn addresses(bytes: &[u8]) -> Vec<Ipv4Addr> {
    bytes
        .as_chunks::<4>()
        .0
        .iter()
        .copied()
        .map(Ipv4Addr::from)
        .collect()
}

/// None if the subnet stays off.
fn mode_at_switch(old: &Subnet, has_hosts: bool) -> Option<SubnetMode> {
    // In a shared network, one that is off would silence the others.
    let is_unused = old.pools.is_empty() && !has_hosts && old.shared_network.is_none();
    match old.service {
        OldDhcpService::Proxy => Some(SubnetMode::Proxy),
        OldDhcpService::None => None,
        OldDhcpService::Addresses | OldDhcpService::Provisioning => {
            (!is_unused).then_some(SubnetMode::Full)
        }
    }
}
