//! Who gets no answer. In a source the first rule counts, and may allow what a later one denies. In Muster no class takes
//! `ignore` back. So each denial leaves out the clients that an earlier rule allows.

use crate::dhcp::clients::Clients;
use crate::dhcp::{Dhcp, Scope, ScopeKey, ScopeRule, Values};
use crate::report::SourcePlace;

/// Afterwards [`ScopeKey::Ignore`] stands only in rules of its own, which deny, and whose order does not matter.
pub fn resolve(dhcp: &mut Dhcp) {
    let mut allowed = Clients::NOBODY;
    let of_classes = take_from_rules(&mut dhcp.classes);
    dhcp.classes.extend(denials(&of_classes, &mut allowed));
    // A subnet can allow what the whole server denies, so each gets these.
    let global = take_from_scope(&mut dhcp.global);
    for subnet in &mut dhcp.subnets {
        let mut rules = take_from_scope(&mut subnet.scope);
        rules.extend(global.iter().cloned());
        subnet
            .scope
            .rules
            .extend(denials(&rules, &mut allowed.clone()));
    }
}

/// Takes out all that a scope says about answers, in its order.
fn take_from_scope(scope: &mut Scope) -> Vec<ScopeRule> {
    let mut taken = take_from_rules(&mut scope.rules);
    if scope.values.contains_key(&ScopeKey::Ignore) {
        taken.push(ScopeRule {
            name: Some("ignored".to_owned()),
            clients: Clients::EVERYONE,
            values: scope.values.take(ScopeKey::Ignore),
            place: SourcePlace::default(),
        });
    }
    taken
}

fn take_from_rules(rules: &mut [ScopeRule]) -> Vec<ScopeRule> {
    let mut taken = Vec::new();
    for rule in rules
        .iter_mut()
        .filter(|it| it.values.contains_key(&ScopeKey::Ignore))
    {
        taken.push(ScopeRule {
            name: rule.name.clone(),
            clients: rule.clients.clone(),
            values: rule.values.take(ScopeKey::Ignore),
            place: rule.place.clone(),
        });
    }
    taken
}

/// The rules that deny. The clients of the others are added to `allowed`.
fn denials(rules: &[ScopeRule], allowed: &mut Clients) -> Vec<ScopeRule> {
    let mut denials = Vec::new();
    for rule in rules {
        if allows(&rule.values) {
            *allowed = std::mem::replace(allowed, Clients::NOBODY).or(rule.clients.clone());
        } else {
            denials.push(ScopeRule {
                clients: rule.clients.clone().and(allowed.clone().negated()),
                ..rule.clone()
            });
        }
    }
    denials
}

fn allows(values: &Values) -> bool {
    values.get(&ScopeKey::Ignore).is_some_and(Vec::is_empty)
}
