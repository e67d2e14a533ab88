//! Rules become classes, as few and as simple as their order allows.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_input::options;
use muster_model::Class;

use crate::dhcp::classes::ClassList;
use crate::dhcp::clients::Clients;
use crate::dhcp::{ScopeKey, ScopeRule, Values};

/// How many earlier rules are looked at to make a later one simpler. So the work for a rule does not grow with the site.
const LOOKED_AT_MAX: usize = 64;

/// For each key, the names of the classes that set it.
pub type Setters = BTreeMap<ScopeKey, Vec<String>>;

/// Adds the classes for rules that are in their order.
pub fn write(list: &mut ClassList<'_>, rules: Vec<ScopeRule>) -> Setters {
    let mut setters = Setters::new();
    for rule in joined(rules) {
        let class = class_of(&rule.values);
        if class == Class::default() {
            continue;
        }
        let name = list.add(rule.name.as_deref(), &rule.clients, class);
        for key in rule.values.keys() {
            setters.entry(*key).or_default().push(name.clone());
        }
    }
    setters
}

/// Rules for the same clients become one, unless a rule between them sets the same.
fn joined(rules: Vec<ScopeRule>) -> Vec<ScopeRule> {
    let mut joined = Vec::<ScopeRule>::new();
    for mut rule in rules {
        if rule.clients == Clients::NOBODY || rule.values.is_empty() {
            continue;
        }
        // The first class counts, so an `else` need not exclude the clients for which all of it is decided.
        let latest = joined.iter().rev().take(LOOKED_AT_MAX);
        let decided = latest.filter(|earlier| decides_all(earlier, &rule));
        let decided = Vec::from_iter(decided.map(|earlier| &earlier.clients));
        rule.clients = rule.clients.after(&decided);

        let latest = joined.iter_mut().rev().take(LOOKED_AT_MAX);
        let mut reachable = latest.take_while(|earlier| !is_in_the_way(earlier, &rule));
        match reachable.find(|earlier| earlier.clients == rule.clients) {
            Some(same) => {
                let earlier = std::mem::replace(&mut same.values, rule.values);
                same.values.add(earlier);
            }
            None => joined.push(rule),
        }
    }
    joined
}

/// Whether a later rule can change nothing for the clients of an earlier one.
fn decides_all(earlier: &ScopeRule, later: &ScopeRule) -> bool {
    // Four zeros may stand for no server, which no class says.
    let is_set = |key: &ScopeKey| {
        earlier
            .values
            .get(key)
            .is_some_and(|value| *value != [0; 4])
    };
    later
        .values
        .keys()
        .all(|key| *key != ScopeKey::Ignore && is_set(key))
}

fn is_in_the_way(earlier: &ScopeRule, later: &ScopeRule) -> bool {
    earlier.clients != later.clients
        && earlier
            .values
            .keys()
            .any(|key| later.values.contains_key(key))
}

pub fn keys_of(rules: &[ScopeRule]) -> BTreeSet<ScopeKey> {
    rules
        .iter()
        .flat_map(|rule| rule.values.keys().copied())
        .collect()
}

/// A class that gives these values.
pub fn class_of(values: &Values) -> Class {
    let mut class = Class::default();
    for (key, value) in values.iter() {
        let four = value.first_chunk::<4>().copied();
        match key {
            ScopeKey::Option(code) => {
                let text = match value.is_empty() {
                    true => String::new(),
                    false => options::decode(*code, value),
                };
                class.options.insert(options::name_of(*code), text);
            }
            ScopeKey::File => class.boot_file = Some(String::from_utf8_lossy(value).into_owned()),
            ScopeKey::LeaseSecs => {
                class.lease_secs = four.map(|secs| u32::from_be_bytes(secs).max(1))
            }
            ScopeKey::NextServer => {
                class.next_server = four.map(Ipv4Addr::from).filter(|it| !it.is_unspecified())
            }
            ScopeKey::Ignore => class.ignore = !value.is_empty(),
        }
    }
    class
}
