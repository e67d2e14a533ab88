//! What one host gets, key by key. In this form hosts can be compared, so that what they share is said once.

use std::collections::BTreeMap;

use crate::dhcp::clients::Clients;
use crate::dhcp::{Scope, ScopeKey, ScopeRule, Values};
use crate::report::SourcePlace;

/// The value that a host gets if it is among these clients.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClientCase {
    pub clients: Clients,
    pub value: Vec<u8>,
}

/// The cases of each key. The first that fits counts, so only the last can be for everyone.
pub type Cases = BTreeMap<ScopeKey, Vec<ClientCase>>;

/// The cases of a scope. `simplified` says what a condition comes to for this host.
pub fn of(scope: &Scope, simplified: impl Fn(&Clients) -> Clients) -> Cases {
    let mut cases = Cases::new();
    for rule in &scope.rules {
        let clients = simplified(&rule.clients);
        for (key, value) in rule.values.iter() {
            add(&mut cases, *key, &clients, value);
        }
    }
    for (key, value) in scope.values.iter() {
        add(&mut cases, *key, &Clients::EVERYONE, value);
    }
    cases
}

/// Adds a case after the others, unless it could never count.
pub fn add(cases: &mut Cases, key: ScopeKey, clients: &Clients, value: &[u8]) {
    if *clients == Clients::NOBODY {
        return;
    }
    let of_key = cases.entry(key).or_default();
    if of_key
        .last()
        .is_none_or(|last| last.clients != Clients::EVERYONE)
    {
        of_key.push(ClientCase {
            clients: clients.clone(),
            value: value.to_vec(),
        });
    }
}

/// The value, if it depends on no condition.
pub fn fixed(cases: &[ClientCase]) -> Option<&Vec<u8>> {
    match cases {
        [only] if only.clients == Clients::EVERYONE => Some(&only.value),
        _ => None,
    }
}

/// Where a case stands among all cases of a host. Those for everyone come last, and so make one class.
pub fn rank(at: usize, case: &ClientCase) -> usize {
    match case.clients == Clients::EVERYONE {
        true => usize::MAX,
        false => at,
    }
}

/// Rules that give these cases to the `hosts`.
pub fn rules(cases: &Cases, hosts: &Clients) -> Vec<ScopeRule> {
    let mut ranked = BTreeMap::<(usize, &Clients), Values>::new();
    for (key, of_key) in cases {
        for (at, case) in of_key.iter().enumerate() {
            let values = ranked.entry((rank(at, case), &case.clients)).or_default();
            values.insert(*key, case.value.clone());
        }
    }
    let mut rules = Vec::new();
    for ((_, clients), values) in ranked {
        rules.push(ScopeRule {
            name: None,
            clients: hosts.clone().and(clients.clone()),
            values,
            place: SourcePlace::default(),
        });
    }
    rules
}
