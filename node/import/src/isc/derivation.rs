//! Turns a formula into rules. Its inputs can come from different blocks: a class chooses an option space, and a subnet
//! has the values. Muster only knows whole values, so there is a rule for each combination of layers that a client can meet.

use std::collections::BTreeSet;

use super::formulas::{Formula, Inputs, LeaseTimes};
use super::layers::{Layer, Variable};
use crate::dhcp::clients::Clients;
use crate::dhcp::{ScopeRule, Values};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};

/// How many more combinations than layers a scope may have. Sites have a few; each independent `if` can double them.
const FURTHER_CASES_MAX: usize = 1000;

pub const LONGER_LEASE: &str = "A client that asks for a longer lease gets the usual lease time.";

/// The layers that are weaker than a host, in the order in which they count.
pub struct Scopes<'a> {
    pub classes: Vec<&'a Layer>,
    pub subnets: Vec<SubnetLayers<'a>>,
    pub global: Vec<&'a Layer>,
}

pub struct SubnetLayers<'a> {
    pub pools: Vec<&'a Layer>,
    /// With those of the blocks around it.
    pub own: Vec<&'a Layer>,
}

/// Rules for clients that can be in any subnet.
pub enum Spread {
    Same(Vec<ScopeRule>),
    BySubnet(Vec<Vec<ScopeRule>>),
}

pub struct Derivation<'a> {
    pub formula: Formula,
    /// Only the layers that have an input.
    scopes: Scopes<'a>,
    /// The statements that have a part in any rule.
    pub used: BTreeSet<SourcePlace>,
}

impl<'a> Derivation<'a> {
    pub fn new(formula: Formula, all: &Scopes<'a>) -> Self {
        let subnet = |subnet: &SubnetLayers<'a>| SubnetLayers {
            pools: with_inputs(&formula, &subnet.pools),
            own: with_inputs(&formula, &subnet.own),
        };
        let scopes = Scopes {
            classes: with_inputs(&formula, &all.classes),
            subnets: all.subnets.iter().map(subnet).collect(),
            global: with_inputs(&formula, &all.global),
        };
        Self {
            formula,
            scopes,
            used: BTreeSet::new(),
        }
    }

    /// Whether clients without a host get nothing from it.
    pub fn is_only_for_hosts(&self) -> bool {
        matches!(self.formula, Formula::HostName)
    }

    pub fn of_site(&mut self, report: &mut MigrationReport) -> Vec<ScopeRule> {
        let own = self.scopes.global.clone();
        self.rules(&own, &[], "", report)
    }

    pub fn of_subnet(&mut self, subnet: usize, report: &mut MigrationReport) -> Vec<ScopeRule> {
        let own = self.in_subnet(subnet);
        let weaker = self.scopes.global.clone();
        self.rules(&own, &weaker, "", report)
    }

    pub fn of_classes(&mut self, report: &mut MigrationReport) -> Spread {
        let own = self.scopes.classes.clone();
        self.in_all_subnets(&own, &[], "", report)
    }

    /// For a host with an address, which is from no pool.
    pub fn of_fixed_host(
        &mut self,
        own: &[&Layer],
        label: &str,
        subnet: Option<usize>,
        report: &mut MigrationReport,
    ) -> Vec<ScopeRule> {
        let own = with_inputs(&self.formula, own);
        if own.is_empty() && !self.is_only_for_hosts() {
            return Vec::new();
        }
        let mut weaker = self.scopes.classes.clone();
        if let Some(subnet) = subnet {
            weaker.extend(&self.scopes.subnets[subnet].own);
        }
        weaker.extend(&self.scopes.global);
        self.rules(&own, &weaker, label, report)
    }

    pub fn of_roaming_host(
        &mut self,
        own: &[&Layer],
        label: &str,
        report: &mut MigrationReport,
    ) -> Spread {
        let own = with_inputs(&self.formula, own);
        let classes = self.scopes.classes.clone();
        self.in_all_subnets(&own, &classes, label, report)
    }

    fn in_subnet(&self, subnet: usize) -> Vec<&'a Layer> {
        let SubnetLayers { pools, own } = &self.scopes.subnets[subnet];
        pools.iter().chain(own).copied().collect()
    }

    /// `between` are weaker than `own`, and stronger than the subnets.
    fn in_all_subnets(
        &mut self,
        own: &[&Layer],
        between: &[&Layer],
        label: &str,
        report: &mut MigrationReport,
    ) -> Spread {
        if own.is_empty() && !self.is_only_for_hosts() {
            return Spread::Same(Vec::new());
        }
        let mut in_subnets =
            Vec::from_iter((0..self.scopes.subnets.len()).map(|subnet| self.in_subnet(subnet)));
        if in_subnets.iter().all(Vec::is_empty) {
            in_subnets = vec![Vec::new()];
        }
        let mut lists = Vec::new();
        for in_subnet in in_subnets {
            let mut weaker = between.to_vec();
            weaker.extend(in_subnet);
            weaker.extend(self.scopes.global.iter().copied());
            lists.push(self.rules(own, &weaker, label, report));
        }
        spread(lists)
    }

    /// The rules for the clients of the layers `own`. Others are left to the rules of the weaker scopes.
    fn rules(
        &mut self,
        own: &[&Layer],
        weaker: &[&Layer],
        label: &str,
        report: &mut MigrationReport,
    ) -> Vec<ScopeRule> {
        let mut layers = own.to_vec();
        layers.extend(weaker.iter().copied());
        // No weaker scope has rules for what only hosts get.
        let starts = if self.is_only_for_hosts() {
            layers.len()
        } else {
            own.len()
        };
        let Some(cases) = Search::run(&self.formula, &layers, starts) else {
            self.give_up(own, report);
            return Vec::new();
        };
        let mut rules = Vec::new();
        for case in &cases {
            if matches!(self.formula, Formula::LeaseTime) {
                report_longer_leases(&case.inputs, report);
            }
            rules.extend(self.rules_of(case, label));
        }
        without_repeats(rules)
    }

    fn rules_of(&mut self, case: &LayerCase<'_>, label: &str) -> Vec<ScopeRule> {
        let key = self.formula.key();
        let mut rules = Vec::new();
        for outcome in self.formula.outcomes(&case.inputs, label) {
            let mut values = Values::from([(key, outcome.value)]);
            for setting in case.inputs.values() {
                values.add_source(key, &setting.place);
                self.used.insert(setting.place.clone());
            }
            rules.push(ScopeRule {
                name: case.name.map(str::to_owned),
                clients: case.clients.clone().and(outcome.clients),
                values,
                place: SourcePlace::default(),
            });
        }
        rules.retain(|rule| rule.clients != Clients::NOBODY);
        rules
    }

    fn give_up(&mut self, own: &[&Layer], report: &mut MigrationReport) {
        let text = "Too many conditions together decide this value, so it is left out.";
        let fields = [self.formula.key().field()];
        for setting in own.iter().flat_map(|layer| &layer.settings) {
            if self.formula.needs(&setting.variable, &Inputs::new()) {
                report.note(
                    FindingKind::LeftOut,
                    &fields,
                    &setting.place,
                    &setting.subject,
                    text,
                );
                self.used.insert(setting.place.clone());
            }
        }
    }
}

fn with_inputs<'a>(formula: &Formula, layers: &[&'a Layer]) -> Vec<&'a Layer> {
    let none = Inputs::new();
    let has_input = |layer: &&Layer| {
        let mut settings = layer.settings.iter();
        settings.any(|setting| formula.needs(&setting.variable, &none))
    };
    layers.iter().copied().filter(has_input).collect()
}

fn report_longer_leases(inputs: &Inputs<'_>, report: &mut MigrationReport) {
    let times = LeaseTimes::of(inputs);
    if let Some(setting) = inputs.get(&Variable::DefaultLease)
        && times.is_raised
    {
        let text = "dhcpd raises this time to `min-lease-time`, which is 300 seconds by default, and so does the import. For a shorter lease, set `lease_secs`.";
        report.check(&setting.place, &setting.subject, text);
    }
    let max = inputs.get(&Variable::MaxLease);
    if let Some(setting) = max.or_else(|| inputs.values().next())
        && times.longest > times.usual
    {
        report.note(
            FindingKind::Differs,
            &[Field::LeaseTime],
            &setting.place,
            &setting.subject,
            LONGER_LEASE,
        );
    }
}

/// Clients that meet the same layers.
#[derive(Clone)]
struct LayerCase<'a> {
    name: Option<&'a str>,
    clients: Clients,
    inputs: Inputs<'a>,
}

/// Finds all cases. A case stands before those that have fewer of its layers, so the first that fits a client is right.
struct Search<'f, 'a> {
    formula: &'f Formula,
    /// All that the layers set.
    variables: BTreeSet<&'a Variable>,
    cases: Vec<LayerCase<'a>>,
    cases_max: usize,
}

impl<'f, 'a> Search<'f, 'a> {
    /// The cases that have one of the first `starts` layers. None if they are too many.
    fn run(
        formula: &'f Formula,
        layers: &[&'a Layer],
        starts: usize,
    ) -> Option<Vec<LayerCase<'a>>> {
        let settings = layers.iter().copied().flat_map(|layer| &layer.settings);
        let mut search = Self {
            formula,
            variables: settings.map(|setting| &setting.variable).collect(),
            cases: Vec::new(),
            cases_max: layers.len() + FURTHER_CASES_MAX,
        };
        let everyone = LayerCase {
            name: None,
            clients: Clients::EVERYONE,
            inputs: Inputs::new(),
        };
        search.split(everyone, layers, starts)?;
        Some(search.cases)
    }

    /// Splits a case by each of the first `count` layers.
    fn split(&mut self, case: LayerCase<'a>, layers: &[&'a Layer], count: usize) -> Option<()> {
        let mut variables = self.variables.iter();
        let is_open = variables.any(|variable| self.formula.needs(variable, &case.inputs));
        // Thousands of subclasses would otherwise each look at all the others.
        let count = if is_open { count } else { 0 };
        for (at, layer) in layers.iter().copied().take(count).enumerate() {
            let Some(narrower) = self.with(&case, layer) else {
                continue;
            };
            let weaker = &layers[at + 1..];
            self.split(narrower, weaker, weaker.len())?;
            if case.clients.implies(&layer.clients) {
                // No client of the case is left.
                return Some(());
            }
        }
        if !case.inputs.is_empty() {
            self.cases.push(case);
        }
        (self.cases.len() <= self.cases_max).then_some(())
    }

    /// Those of a case that meet a weaker layer too. None if there are none, or if the layer changes nothing.
    fn with(&self, case: &LayerCase<'a>, layer: &'a Layer) -> Option<LayerCase<'a>> {
        let mut added = Inputs::new();
        for setting in &layer.settings {
            if self.formula.needs(&setting.variable, &case.inputs) {
                added.insert(&setting.variable, setting);
            }
        }
        if added.is_empty() || case.clients.excludes(&layer.clients) {
            return None;
        }
        let mut narrower = case.clone();
        narrower.name = case.name.or(layer.name.as_deref());
        narrower.clients = narrower.clients.and(layer.clients.clone());
        narrower.inputs.extend(added);
        Some(narrower)
    }
}

/// Drops each rule whose clients get the same from the next one.
fn without_repeats(rules: Vec<ScopeRule>) -> Vec<ScopeRule> {
    let mut kept = Vec::<ScopeRule>::new();
    for rule in rules.into_iter().rev() {
        match kept.last_mut() {
            Some(next) if *next.values == *rule.values && rule.clients.implies(&next.clients) => {
                next.values.add(rule.values);
            }
            _ => kept.push(rule),
        }
    }
    kept.reverse();
    kept
}

/// One list for all subnets if theirs say the same.
fn spread(lists: Vec<Vec<ScopeRule>>) -> Spread {
    if !lists
        .windows(2)
        .all(|pair| say_the_same(&pair[0], &pair[1]))
    {
        return Spread::BySubnet(lists);
    }
    let mut lists = lists.into_iter();
    let mut common = lists.next().unwrap_or_default();
    for list in lists {
        // Each list has the statements of its own subnet.
        for (kept, rule) in common.iter_mut().zip(list) {
            kept.values.add(rule.values);
        }
    }
    Spread::Same(common)
}

fn say_the_same(one: &[ScopeRule], other: &[ScopeRule]) -> bool {
    let is_same = |(one, other): (&ScopeRule, &ScopeRule)| {
        one.clients == other.clients && *one.values == *other.values
    };
    one.len() == other.len() && one.iter().zip(other).all(is_same)
}
