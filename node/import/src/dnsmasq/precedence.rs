//! Which line counts if several give a client the same thing. Here the lines become rules, the strongest first.

use std::collections::BTreeMap;

use super::options::{Origin, Setting};
use super::tags::{Holders, Need};
use crate::dhcp::clients::Clients;
use crate::dhcp::{SERVER_NAME, Scope, ScopeKey, ScopeRule, Values};
use crate::report::MigrationReport;

/// The lines of a server, as they count in one subnet.
pub struct Precedence<'a> {
    pub settings: &'a [Setting],
    /// The tags that a client has before it gets an address.
    pub early: &'a Holders<'a>,
    /// These, and the tags of its range.
    pub all: &'a Holders<'a>,
}

impl Precedence<'_> {
    /// All that a proxy does.
    pub fn for_proxy(&self) -> Vec<ScopeRule> {
        let mut rules = self.for_booting();
        rules.extend(self.rules_of(Origin::Fallback));
        rules
    }

    pub fn for_addresses(&self, report: &mut MigrationReport) -> Vec<ScopeRule> {
        let mut rules = self.for_booting();
        rules.extend(self.rules_of(Origin::WithoutMenu));
        rules.extend(self.sub_options(report));
        self.report_doubles(&rules, report);
        rules.extend(self.options());
        rules.extend(self.rules_of(Origin::Fallback));
        rules
    }

    /// Who gets an answer, and what they boot.
    fn for_booting(&self) -> Vec<ScopeRule> {
        let mut rules = Vec::new();
        for setting in self.of(Origin::Ignore) {
            rules.push(rule(setting, self.early.fitting(&setting.needs)));
        }
        // Firmware takes the first item of a menu.
        rules.extend(self.rules_of(Origin::Menu));
        rules.extend(self.boots());
        rules
    }

    /// For lines of which the first counts.
    fn rules_of(&self, origin: Origin) -> Vec<ScopeRule> {
        let settings = self.of(origin);
        Vec::from_iter(settings.map(|setting| rule(setting, self.clients(setting))))
    }

    fn of(&self, origin: Origin) -> impl DoubleEndedIterator<Item = &Setting> {
        self.settings.iter().filter(move |it| it.origin == origin)
    }

    fn clients(&self, setting: &Setting) -> Clients {
        let fitting = self.all.fitting(&setting.needs);
        fitting.and(setting.clients.clone())
    }

    /// The last line with tags that fits counts, and else the last without any.
    fn boots(&self) -> Vec<ScopeRule> {
        let mut boots = Vec::from_iter(self.of(Origin::Boot).rev());
        boots.sort_by_key(|boot| boot.needs.is_empty());
        let rules = boots.into_iter().map(|it| rule(it, self.clients(it)));
        with_own_server_names(rules.collect())
    }

    /// Lines whose tags fit without that of the range count first, then those that need it, then those without tags.
    /// Among equals the last counts.
    fn options(&self) -> Vec<ScopeRule> {
        let mut for_clients = Vec::new();
        let mut for_ranges = Vec::new();
        let mut for_all = Vec::new();
        for setting in self.of(Origin::Option).rev() {
            let clients = self.clients(setting);
            let early = self.early.fitting(&setting.needs);
            if setting.needs.is_empty() {
                for_all.push(rule(setting, clients));
            } else if early == clients {
                for_clients.push(rule(setting, clients));
            } else {
                for_clients.push(rule(setting, early.and(clients.clone())));
                for_ranges.push(rule(setting, clients));
            }
        }
        [for_clients, for_ranges, for_all].concat()
    }

    /// A client gets all sub-options that fit, in one option. So those for everyone are added to each other rule.
    fn sub_options(&self, report: &mut MigrationReport) -> Vec<ScopeRule> {
        let mut by_option = BTreeMap::<ScopeKey, BTreeMap<Clients, Vec<&Setting>>>::new();
        for setting in self.of(Origin::SubOption).rev() {
            let clients = self.clients(setting);
            if clients == Clients::NOBODY {
                continue;
            }
            for key in setting.values.keys() {
                let by_clients = by_option.entry(*key).or_default();
                by_clients.entry(clients.clone()).or_default().push(setting);
            }
        }
        let mut rules = Vec::new();
        for (key, mut by_clients) in by_option {
            let for_all = by_clients.remove(&Clients::EVERYONE).unwrap_or_default();
            if by_clients.len() > 1 {
                // A client has one vendor, but it may have many tags.
                let settings = by_clients.values().flatten();
                for setting in settings.filter(|it| !it.needs.is_empty()) {
                    let text = "A client that also fits lines with other conditions gets the sub-options of only one condition.";
                    setting.line.differs(report, &[key.field()], text);
                }
            }
            for (clients, mut parts) in by_clients {
                parts.extend(&for_all);
                rules.extend(joined(key, clients, &parts));
            }
            rules.extend(joined(key, Clients::EVERYONE, &for_all));
        }
        rules
    }

    /// An option of `dhcp-option` does not give way to one that dnsmasq makes of other lines.
    fn report_doubles(&self, stronger: &[ScopeRule], report: &mut MigrationReport) {
        let mut receivers = BTreeMap::<ScopeKey, Vec<&Clients>>::new();
        for rule in stronger {
            for key in rule.values.keys().filter(|it| **it != ScopeKey::NextServer) {
                receivers.entry(*key).or_default().push(&rule.clients);
            }
        }
        for setting in self.of(Origin::Option) {
            let clients = self.clients(setting);
            let of_keys = setting.values.keys().filter_map(|key| receivers.get(key));
            let mut others = of_keys.flatten().copied();
            if others.any(|other| other.clone().and(clients.clone()) != Clients::NOBODY) {
                let text = "Some clients got this option twice, also from `dhcp-boot`, `pxe-service` or sub-options. In Muster they get only the other value.";
                setting.line.differs(report, &[], text);
            }
        }
    }
}

fn rule(setting: &Setting, clients: Clients) -> ScopeRule {
    ScopeRule {
        name: class_name(&setting.needs),
        clients,
        values: setting.values.clone(),
        place: setting.line.place.clone(),
    }
}

fn class_name(needs: &[Need]) -> Option<String> {
    let word = |need: &Need| match need.is_negated {
        true => format!("not-{}", need.tag),
        false => need.tag.clone(),
    };
    let words = Vec::from_iter(needs.iter().map(word));
    (!words.is_empty()).then(|| words.join("-"))
}

/// One rule that gives all these sub-options. None if there are none.
fn joined(key: ScopeKey, clients: Clients, parts: &[&Setting]) -> Option<ScopeRule> {
    let mut joined = rule(parts.first()?, clients);
    for part in parts.iter().skip(1) {
        let bytes = part.values.get(&key).into_iter().flatten();
        joined.values.entry(key).or_default().extend(bytes);
        joined.values.add_source(key, &part.line.place);
    }
    Some(joined)
}

/// One `dhcp-boot` counts as a whole. So if it names no server, its clients must not get the name from a weaker one.
fn with_own_server_names(boots: Vec<ScopeRule>) -> Vec<ScopeRule> {
    let key = ScopeKey::Option(SERVER_NAME);
    if !boots.iter().any(|boot| boot.values.contains_key(&key)) {
        return boots;
    }
    let mut rules = Vec::new();
    let mut without_name = Clients::NOBODY;
    for mut boot in boots {
        let name = boot.values.take(key);
        if name.is_empty() {
            without_name = without_name.or(boot.clients.clone());
        } else {
            rules.push(ScopeRule {
                clients: boot.clients.clone().and(without_name.clone().negated()),
                values: name,
                ..boot.clone()
            });
        }
        rules.push(boot);
    }
    rules
}

/// The first rule for everyone gives the value of the scope. Later ones stay with it, as overridden statements.
pub fn scope(rules: Vec<ScopeRule>) -> Scope {
    let mut scope = Scope::default();
    for mut rule in rules {
        if rule.clients == Clients::NOBODY {
            continue;
        }
        take_overridden(&mut rule.values, &mut scope.values);
        if rule.clients == Clients::EVERYONE {
            scope.values.add(rule.values);
        } else if !rule.values.is_empty() {
            scope.rules.push(rule);
        }
    }
    scope
}

fn take_overridden(weaker: &mut Values, stronger: &mut Values) {
    let mut keys = Vec::from_iter(weaker.keys().copied());
    keys.retain(|key| stronger.contains_key(key));
    for key in keys {
        let overridden = weaker.take(key);
        for (_, source) in overridden.sources() {
            stronger.add_source(key, source);
        }
    }
}
