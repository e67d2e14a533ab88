//! Gives the blocks to [`crate::dhcp`] in dhcpd's order. For a client dhcpd runs the whole file, the blocks around its
//! subnet, the subnet, the pool, its classes from the last to the first, and its host. The last value counts.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_model::{MacPattern, Match};

use super::IscTranslator;
use super::declarations::{self, Declared, IscDeclarations, ROOT};
use super::derivation::{Derivation, LONGER_LEASE, Scopes, Spread, SubnetLayers};
use super::formulas::Formula;
use super::layers::{Layer, Setting, Variable, scope_of};
use super::pools::Pools;
use crate::dhcp::clients::Clients;
use crate::dhcp::{ImportedHost, OldDhcpService, Scope, ScopeKey, ScopeRule, Subnet, Values};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};

impl IscTranslator<'_, '_> {
    pub(super) fn translate(&mut self, server: &IscDeclarations<'_>) {
        let classes = self.classes(server);
        let pools = self.pools(server, &classes.members);
        let scopes = scopes_of(server, &classes.layers, &pools);
        let all = server.layers(server.all_blocks());
        let formulas = Formula::all(&all, &self.definitions);
        let mut rules = Rules::new(formulas, &scopes);

        let report = &mut self.import.report;
        let global = rules.of_site(&scopes.global, report);
        self.import.dhcp.global.add(scope_of(global));
        let (of_classes, in_subnets) = rules.of_classes(&scopes, report);
        self.import.dhcp.classes.extend(of_classes);

        for (at, of_classes) in in_subnets.into_iter().enumerate() {
            let mut scope = scope_of(rules.of_subnet(&scopes, at, &mut self.import.report));
            scope.rules.splice(0..0, of_classes);
            self.add_subnet(server, &server.subnets[at], scope, &pools[at]);
        }
        let networks = Networks::of(server);
        for declared in &server.hosts {
            match self.host(declared.statement) {
                Some(host) if host.addresses.is_empty() => {
                    self.add_roaming_host(server, *declared, host, &mut rules)
                }
                Some(host) => self.add_fixed_host(&networks, *declared, &host, &mut rules),
                None => {}
            }
        }
        rules.finish(&mut self.import.report);
        self.report_rival_addresses();
    }

    fn add_subnet(
        &mut self,
        server: &IscDeclarations<'_>,
        declared: &declarations::Subnet<'_>,
        scope: Scope,
        pools: &Pools,
    ) {
        let Some(statement) = declared.statement else {
            let mut subnets = self.import.dhcp.subnets.iter_mut();
            if let Some(subnet) = subnets.find(|subnet| subnet.cidr == declared.cidr) {
                subnet.scope.add(scope);
                subnet.pools.extend(pools.ranges.iter().cloned());
            }
            return;
        };
        let layers = server.layers(server.chain(declared.block).chain([ROOT]));
        let has = |variable: Variable| !for_everyone(&layers, &variable).is_empty();
        if !has(Variable::DefaultLease) && !has(Variable::MaxLease) {
            self.differs(statement, &[Field::LeaseTime], LONGER_LEASE);
        }
        let matching = match self.flag(&layers, &Variable::IgnoresIdentifiers) {
            Some(true) => Match::Mac,
            Some(false) | None => Match::Auto,
        };
        let checks_conflicts = self.flag(&layers, &Variable::Pings).unwrap_or(true);
        self.import.dhcp.subnets.push(Subnet {
            shared_network: declared.shared_network.clone(),
            pools: pools.ranges.clone(),
            scope,
            matching,
            checks_conflicts,
            ..Subnet::new(
                declared.cidr,
                OldDhcpService::Addresses,
                statement.place.clone(),
            )
        });
    }

    /// A flag that Muster has only for a whole subnet. Statements that set it for some clients stay unused.
    fn flag(&mut self, layers: &[&Layer], variable: &Variable) -> Option<bool> {
        let settings = for_everyone(layers, variable);
        for setting in &settings {
            self.import.report.used(&setting.place);
        }
        settings.first().map(|setting| setting.is_on())
    }

    /// Adds a host once for each address, because the subnet of the address decides what it inherits.
    fn add_fixed_host(
        &mut self,
        networks: &Networks<'_>,
        declared: Declared<'_>,
        host: &ImportedHost,
        rules: &mut Rules<'_>,
    ) {
        let label = declared.statement.text(1);
        for address in &host.addresses {
            let subnet = networks.with(*address);
            let own = networks.layers_of(declared, subnet);
            let report = &mut self.import.report;
            if networks.is_in_other_subnet(declared, subnet) {
                let text = "The host stands in another subnet than that of its address. As before, it gets the settings of both.";
                declared
                    .statement
                    .note(FindingKind::Check, &[], text, report);
            }
            let scope = scope_of(rules.of_fixed_host(&own, &label, subnet, report));
            self.import.dhcp.hosts.push(ImportedHost {
                addresses: vec![*address],
                scope,
                ..host.clone()
            });
        }
    }

    fn add_roaming_host(
        &mut self,
        server: &IscDeclarations<'_>,
        declared: Declared<'_>,
        host: ImportedHost,
        rules: &mut Rules<'_>,
    ) {
        self.report_inherited(server, declared);
        let own = server.brought_everywhere(declared.block);
        let mut own_rules = rules.of_roaming_host(&own, declared, &mut self.import.report);
        // Where the NIC has a host with an address, only that one counts.
        let nic = host.owner.mac.map(MacPattern::from);
        if nic.is_some_and(|nic| self.definitions.fixed_macs.contains(&nic)) {
            for rule in &mut own_rules {
                rule.clients = rule.clients.clone().and(Clients::reserved().negated());
            }
        }
        let scope = scope_of(own_rules);
        self.import.dhcp.hosts.push(ImportedHost { scope, ..host });
    }
}

fn scopes_of<'a>(
    server: &'a IscDeclarations<'_>,
    classes: &'a [Layer],
    pools: &'a [Pools],
) -> Scopes<'a> {
    let mut subnets = Vec::new();
    for (subnet, pools) in server.subnets.iter().zip(pools) {
        subnets.push(SubnetLayers {
            pools: pools.layers.iter().collect(),
            own: server.layers(server.chain(subnet.block)),
        });
    }
    Scopes {
        classes: classes.iter().collect(),
        subnets,
        global: server.layers([ROOT]),
    }
}

/// The statements that set a variable without a condition. The first counts.
fn for_everyone<'a>(layers: &[&'a Layer], variable: &Variable) -> Vec<&'a Setting> {
    let layers = layers
        .iter()
        .copied()
        .filter(|layer| layer.is_for_everyone());
    let settings = layers.flat_map(|layer| layer.settings.iter().rev());
    settings
        .filter(|setting| setting.variable == *variable)
        .collect()
}

/// Finds the subnets of addresses.
struct Networks<'a> {
    server: &'a IscDeclarations<'a>,
    /// The positions of the subnets, by their first addresses.
    positions: BTreeMap<Ipv4Addr, usize>,
    /// The blocks of all subnets.
    blocks: BTreeSet<usize>,
}

impl<'a> Networks<'a> {
    fn of(server: &'a IscDeclarations<'a>) -> Self {
        let mut positions = BTreeMap::new();
        for (position, subnet) in server.subnets.iter().enumerate() {
            positions.entry(subnet.cidr.network()).or_insert(position);
        }
        Self {
            server,
            positions,
            blocks: server.subnets.iter().map(|subnet| subnet.block).collect(),
        }
    }

    fn with(&self, address: Ipv4Addr) -> Option<usize> {
        let (_, position) = self.positions.range(..=address).next_back()?;
        let cidr = self.server.subnets[*position].cidr;
        cidr.contains(&address).then_some(*position)
    }

    /// The blocks of a host that dhcpd has not yet run for the subnet of its address.
    fn blocks_of(&self, host: Declared<'_>, subnet: usize) -> Vec<usize> {
        let server = self.server;
        let shared = Vec::from_iter(server.chain(server.subnets[subnet].block));
        let chain = server.chain(host.block);
        chain.filter(|block| !shared.contains(block)).collect()
    }

    fn layers_of(&self, host: Declared<'_>, subnet: Option<usize>) -> Vec<&'a Layer> {
        match subnet {
            Some(subnet) => self.server.layers(self.blocks_of(host, subnet)),
            None => self.server.brought_everywhere(host.block),
        }
    }

    fn is_in_other_subnet(&self, host: Declared<'_>, subnet: Option<usize>) -> bool {
        let blocks = subnet.map(|subnet| self.blocks_of(host, subnet));
        blocks
            .iter()
            .flatten()
            .any(|block| self.blocks.contains(block))
    }
}

/// Makes the rules of each scope: one for what each layer sends as it is, and those of the formulas.
struct Rules<'a> {
    derivations: Vec<Derivation<'a>>,
    /// What only a formula may give.
    computed: BTreeSet<ScopeKey>,
    /// The statements that were left to the formulas, with their subjects.
    inputs: BTreeMap<SourcePlace, String>,
}

impl<'a> Rules<'a> {
    fn new(formulas: Vec<Formula>, scopes: &Scopes<'a>) -> Self {
        let derivation = |formula| Derivation::new(formula, scopes);
        let derivations = Vec::from_iter(formulas.into_iter().map(derivation));
        let for_all = derivations
            .iter()
            .filter(|derivation| !derivation.is_only_for_hosts());
        let computed = for_all.map(|derivation| derivation.formula.key()).collect();
        Self {
            derivations,
            computed,
            inputs: BTreeMap::new(),
        }
    }

    fn for_all_clients(&mut self) -> impl Iterator<Item = &mut Derivation<'a>> {
        let all = self.derivations.iter_mut();
        all.filter(|derivation| !derivation.is_only_for_hosts())
    }

    fn of_site(&mut self, layers: &[&Layer], report: &mut MigrationReport) -> Vec<ScopeRule> {
        let mut rules = self.plain(layers);
        for derivation in self.for_all_clients() {
            rules.extend(derivation.of_site(report));
        }
        rules
    }

    fn of_subnet(
        &mut self,
        scopes: &Scopes<'_>,
        subnet: usize,
        report: &mut MigrationReport,
    ) -> Vec<ScopeRule> {
        let mut rules = self.plain(&scopes.subnets[subnet].pools);
        rules.extend(self.plain(&scopes.subnets[subnet].own));
        for derivation in self.for_all_clients() {
            rules.extend(derivation.of_subnet(subnet, report));
        }
        rules
    }

    /// The rules for the whole site, and for each subnet those that depend on it.
    fn of_classes(
        &mut self,
        scopes: &Scopes<'_>,
        report: &mut MigrationReport,
    ) -> (Vec<ScopeRule>, Vec<Vec<ScopeRule>>) {
        let mut rules = self.plain(&scopes.classes);
        let mut in_subnets = vec![Vec::new(); scopes.subnets.len()];
        for derivation in self.for_all_clients() {
            match derivation.of_classes(report) {
                Spread::Same(same) => rules.extend(same),
                Spread::BySubnet(lists) => {
                    for (in_subnet, list) in in_subnets.iter_mut().zip(lists) {
                        in_subnet.extend(list);
                    }
                }
            }
        }
        (rules, in_subnets)
    }

    fn of_fixed_host(
        &mut self,
        own: &[&Layer],
        label: &str,
        subnet: Option<usize>,
        report: &mut MigrationReport,
    ) -> Vec<ScopeRule> {
        let mut rules = Vec::new();
        for derivation in &mut self.derivations {
            rules.extend(derivation.of_fixed_host(own, label, subnet, report));
        }
        rules.extend(self.plain(own));
        rules
    }

    fn of_roaming_host(
        &mut self,
        own: &[&Layer],
        host: Declared<'_>,
        report: &mut MigrationReport,
    ) -> Vec<ScopeRule> {
        let label = host.statement.text(1);
        let mut rules = Vec::new();
        for derivation in &mut self.derivations {
            match derivation.of_roaming_host(own, &label, report) {
                Spread::Same(same) => rules.extend(same),
                Spread::BySubnet(lists) => {
                    let text = "This depends on the subnet in which the host asks. Muster gives it the same in all.";
                    let fields = [derivation.formula.key().field()];
                    host.statement
                        .note(FindingKind::Differs, &fields, text, report);
                    let first = lists.into_iter().find(|list| !list.is_empty());
                    rules.extend(first.unwrap_or_default());
                }
            }
        }
        rules.extend(self.plain(own));
        rules
    }

    /// A rule for each layer, with what it sends as it is.
    fn plain(&mut self, layers: &[&Layer]) -> Vec<ScopeRule> {
        let mut rules = Vec::new();
        for layer in layers {
            let values = self.values_of(layer);
            if !values.is_empty() {
                rules.push(ScopeRule {
                    name: layer.name.clone(),
                    clients: layer.clients.clone(),
                    values,
                    place: SourcePlace::default(),
                });
            }
        }
        rules
    }

    fn values_of(&mut self, layer: &Layer) -> Values {
        let mut values = Values::new();
        for setting in &layer.settings {
            match setting.variable {
                Variable::Sent(key) if !self.computed.contains(&key) => {
                    values.set(key, setting.value.clone(), &setting.place);
                }
                Variable::Pings | Variable::IgnoresIdentifiers => {}
                // The ledger reports what stands under a condition that Muster cannot say.
                _ if layer.clients == Clients::NOBODY => {}
                _ => {
                    self.inputs
                        .insert(setting.place.clone(), setting.subject.clone());
                }
            }
        }
        values
    }

    /// Reports the inputs that no formula has needed.
    fn finish(self, report: &mut MigrationReport) {
        let text = "No client gets this: other statements override it, or it lacks the host, the option space or the values that it is for.";
        for (place, subject) in &self.inputs {
            let mut derivations = self.derivations.iter();
            if !derivations.any(|derivation| derivation.used.contains(place)) {
                report.note(FindingKind::NoEffect, &[], place, subject, text);
            }
        }
    }
}
