//! Says once what many reservations share: they join a group, and a class gives it to the group.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use super::cases::{self, Cases, ClientCase};
use super::hosts::Reserved;
use crate::dhcp::clients::Clients;
use crate::dhcp::{ImportedHost, ScopeKey, ScopeRule};

/// Fewer hosts than this are easier to read if each has all its settings.
pub const MEMBERS_MIN: usize = 8;

/// Takes what is shared out of the reservations, and returns the rules of their groups.
pub fn share(all: &mut BTreeMap<Ipv4Addr, Reserved>, hosts: &[ImportedHost]) -> Vec<ScopeRule> {
    let of_source = hosts.iter().flat_map(|host| &host.owner.groups);
    let mut groups = Groups {
        taken: of_source.cloned().collect(),
        names: BTreeMap::new(),
        rules: Vec::new(),
    };
    for reserved in all.values_mut() {
        // A denial must be able to name those whom it spares.
        let answers = reserved.cases.get(&ScopeKey::Ignore);
        if let Some(answers) = answers.filter(|it| it.iter().any(|case| case.value.is_empty())) {
            let shared = Cases::from([(ScopeKey::Ignore, answers.clone())]);
            groups.join(reserved, "answered", shared);
        }
    }
    let parts = common_parts(all);
    let mut members = BTreeMap::<&Cases, usize>::new();
    for part in &parts {
        *members.entry(part).or_default() += 1;
    }
    for (reserved, part) in all.values_mut().zip(&parts) {
        if !part.is_empty() && members.get(part).is_some_and(|count| *count >= MEMBERS_MIN) {
            groups.join(reserved, "group", part.clone());
        }
    }
    groups.rules
}

/// For each reservation, those of its cases that many have.
fn common_parts(all: &BTreeMap<Ipv4Addr, Reserved>) -> Vec<Cases> {
    let mut counts = BTreeMap::<(ScopeKey, &[ClientCase]), usize>::new();
    for (key, of_key) in all.values().flat_map(|reserved| &reserved.cases) {
        *counts.entry((*key, of_key.as_slice())).or_default() += 1;
    }
    let mut parts = Vec::new();
    for reserved in all.values() {
        let mut part = Cases::new();
        // Without a subnet there may be no place for the class.
        for (key, of_key) in reserved.cases.iter().filter(|_| reserved.has_subnet) {
            if counts
                .get(&(*key, of_key.as_slice()))
                .is_some_and(|count| *count >= MEMBERS_MIN)
            {
                part.insert(*key, of_key.clone());
            }
        }
        parts.push(part);
    }
    parts
}

/// The groups that were made so far.
struct Groups {
    /// The names of the source's own groups.
    taken: BTreeSet<String>,
    names: BTreeMap<Cases, String>,
    rules: Vec<ScopeRule>,
}

impl Groups {
    /// Moves these cases of a reservation to the group that has them.
    fn join(&mut self, reserved: &mut Reserved, word: &str, shared: Cases) {
        reserved.cases.retain(|key, _| !shared.contains_key(key));
        let name = match self.names.get(&shared).cloned() {
            Some(name) => name,
            None => self.add(word, shared),
        };
        reserved.reservation.groups.push(name);
    }

    fn add(&mut self, word: &str, shared: Cases) -> String {
        let mut name = format!("{word}-{}", self.names.len() + 1);
        while self.taken.contains(&name) {
            name.push('x');
        }
        self.rules
            .extend(cases::rules(&shared, &Clients::group(&name)));
        self.names.insert(shared, name.clone());
        name
    }
}
