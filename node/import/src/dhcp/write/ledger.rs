//! Marks the statements whose values are written.

use crate::dhcp::clients::Clients;
use crate::dhcp::{Dhcp, ScopeRule, Subnet, Values};
use crate::report::{MigrationReport, SourcePlace};

/// Tells the ledger what each statement decides, and takes out the rules that are for nobody. Their statements are
/// reported, unless they count elsewhere.
pub fn take_over(dhcp: &mut Dhcp, report: &mut MigrationReport) {
    for values in dhcp.all_values() {
        for (key, source) in values.sources() {
            report.decides(source, &[key.field()]);
        }
    }
    for rules in dhcp.rule_lists() {
        for rule in rules.extract_if(.., |rule| rule.clients == Clients::NOBODY) {
            let fields = Vec::from_iter(rule.values.keys().map(|key| key.field()));
            report.decides(&rule.place, &fields);
        }
    }
}

/// The statements from which values and rules come.
pub fn sources(values: &Values, rules: &[ScopeRule]) -> Vec<SourcePlace> {
    let of_rules = rules.iter().flat_map(|rule| rule.values.sources());
    let of_values = values.sources().chain(of_rules).map(|(_, source)| source);
    let conditions = rules.iter().map(|rule| &rule.place);
    of_values.chain(conditions).cloned().collect()
}

pub fn sources_of_subnet(subnet: &Subnet) -> Vec<SourcePlace> {
    let mut all = sources(&subnet.scope.values, &subnet.scope.rules);
    all.extend(subnet.pools.iter().map(|(_, _, place)| place.clone()));
    all
}

pub fn mark(sources: &[SourcePlace], report: &mut MigrationReport) {
    for source in sources {
        report.used(source);
    }
}
