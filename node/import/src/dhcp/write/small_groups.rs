//! Gives what is for a group of few hosts to these hosts. A subnet has no room for a class for each of its hosts.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_model::Condition;

use super::groups::MEMBERS_MIN;
use crate::dhcp::clients::Clients;
use crate::dhcp::{
    Dhcp, HOST_NAME, ImportedHost, ScopeKey, ScopeRule, Subnet, VENDOR_OPTIONS, Values,
};

/// So many rules for small groups stay classes, which show the names that the source has for them.
const KEPT_MAX: usize = 32;

/// The most earlier rules that a host repeats, so that they still count first.
const REPEATED_MAX: usize = 16;

/// These mean something else in a reservation than in a class.
const ONLY_IN_CLASSES: [ScopeKey; 3] = [
    ScopeKey::Ignore,
    ScopeKey::Option(HOST_NAME),
    ScopeKey::Option(VENDOR_OPTIONS),
];

/// A host with an address of its own, by its position and that of its subnet.
#[derive(Clone, Copy)]
struct GroupMember {
    host: usize,
    subnet: usize,
}

/// The groups with their hosts. None stands for a host that has no reservation of its own in one subnet.
struct Groups(BTreeMap<String, Vec<Option<GroupMember>>>);

/// Moves the rules of small groups into their hosts, if there are many. Each client gets the same as before.
pub fn dissolve(dhcp: &mut Dhcp) {
    let groups = Groups::of(dhcp);
    let rules = dhcp.rule_lists().into_iter().flatten();
    if rules
        .filter(|rule| groups.members_for(rule).is_some())
        .count()
        <= KEPT_MAX
    {
        return;
    }
    let Dhcp {
        hosts,
        classes,
        subnets,
        global,
        ..
    } = dhcp;
    let none = Values::new();
    groups.move_rules(classes, hosts, &|_| Some((Vec::new(), &none)));
    for (at, subnet) in subnets.iter_mut().enumerate() {
        groups.move_rules(&mut subnet.scope.rules, hosts, &|member| {
            (member.subnet == at).then(|| (vec![classes.as_slice()], &none))
        });
    }
    groups.move_rules(&mut global.rules, hosts, &|member| {
        let scope = &subnets.get(member.subnet)?.scope;
        Some((
            vec![classes.as_slice(), scope.rules.as_slice()],
            &scope.values,
        ))
    });
}

/// The rules and the values that count for a host before a list of rules.
type Stronger<'a> = (Vec<&'a [ScopeRule]>, &'a Values);

impl Groups {
    fn of(dhcp: &Dhcp) -> Self {
        let mut owners = BTreeMap::<Ipv4Addr, usize>::new();
        for address in dhcp.hosts.iter().flat_map(|host| &host.addresses) {
            *owners.entry(*address).or_default() += 1;
        }
        let mut groups = BTreeMap::<String, Vec<Option<GroupMember>>>::new();
        for (at, host) in dhcp.hosts.iter().enumerate() {
            for group in &host.owner.groups {
                let subnet = match host.addresses.as_slice() {
                    [only] if owners.get(only) == Some(&1) => subnet_with(&dhcp.subnets, *only),
                    _ => None,
                };
                let member = subnet.map(|subnet| GroupMember { host: at, subnet });
                groups.entry(group.clone()).or_default().push(member);
            }
        }
        Self(groups)
    }

    /// The few hosts that a rule can be for. None if it must stay a class.
    fn members_for(&self, rule: &ScopeRule) -> Option<Vec<GroupMember>> {
        if !fits_host(rule) {
            return None;
        }
        rule.clients.demands().iter().find_map(|demand| {
            let Clients::Is(condition) = demand else {
                return None;
            };
            let groups = condition.groups.iter().filter_map(|name| self.0.get(name));
            let members: Option<Vec<GroupMember>> =
                groups.flatten().take(MEMBERS_MIN).copied().collect();
            members.filter(|members| (1..MEMBERS_MIN).contains(&members.len()))
        })
    }

    /// `stronger` gives None for a host for which these rules do not count.
    fn move_rules<'a>(
        &self,
        rules: &mut Vec<ScopeRule>,
        hosts: &mut [ImportedHost],
        stronger: &dyn Fn(GroupMember) -> Option<Stronger<'a>>,
    ) {
        for rule in std::mem::take(rules) {
            let Some(moved) = self.for_hosts(&rule, rules, stronger) else {
                rules.push(rule);
                continue;
            };
            for (member, part) in moved {
                if let Some(host) = hosts.get_mut(member.host) {
                    give(host, part);
                }
            }
        }
    }

    /// The rules that hosts need in the place of one that stands after `kept`. None if it must stay a class.
    fn for_hosts<'a>(
        &self,
        rule: &ScopeRule,
        kept: &[ScopeRule],
        stronger: &dyn Fn(GroupMember) -> Option<Stronger<'a>>,
    ) -> Option<Vec<(GroupMember, ScopeRule)>> {
        let mut moved = Vec::new();
        for member in self.members_for(rule)? {
            let Some((lists, values)) = stronger(member) else {
                continue;
            };
            let mut own = rule.clone();
            own.values.retain(|key, _| !values.contains_key(key));
            let mut earlier = Vec::<ScopeRule>::new();
            for list in lists {
                earlier.extend(overriding(list, &own));
            }
            earlier.extend(overriding(kept, &own));
            if earlier.len() > REPEATED_MAX || !earlier.iter().all(fits_host) {
                return None;
            }
            earlier.push(own);
            moved.extend(earlier.into_iter().map(|part| (member, part)));
        }
        Some(moved)
    }
}

fn subnet_with(subnets: &[Subnet], address: Ipv4Addr) -> Option<usize> {
    subnets
        .iter()
        .position(|subnet| subnet.cidr.contains(&address))
}

fn fits_host(rule: &ScopeRule) -> bool {
    // Four zeros let later rules name the server, which no case of a host can say.
    let server = rule.values.get(&ScopeKey::NextServer);
    server.is_none_or(|server| *server != [0; 4])
        && !ONLY_IN_CLASSES
            .iter()
            .any(|key| rule.values.contains_key(key))
}

/// What earlier rules give to the clients of a later one in its place. It stops when they are too many.
fn overriding(earlier: &[ScopeRule], later: &ScopeRule) -> Vec<ScopeRule> {
    let mut parts = Vec::new();
    for rule in earlier {
        let sets_the_same = rule.values.keys().any(|key| later.values.contains_key(key));
        if sets_the_same && !rule.clients.excludes(&later.clients) {
            let mut part = rule.clone();
            part.clients = part.clients.and(later.clients.clone());
            part.values.retain(|key, _| later.values.contains_key(key));
            parts.push(part);
        }
        if parts.len() > REPEATED_MAX {
            break;
        }
    }
    parts
}

/// Adds a rule that is weaker than all that the host has.
fn give(host: &mut ImportedHost, mut rule: ScopeRule) {
    let for_this_host = |condition: &Condition| {
        let is_member = condition
            .groups
            .iter()
            .any(|group| host.owner.groups.contains(group));
        let clients = if is_member {
            Clients::EVERYONE
        } else {
            Clients::NOBODY
        };
        (!condition.groups.is_empty()).then_some(clients)
    };
    rule.clients = rule.clients.replaced(&for_this_host);
    rule.values
        .retain(|key, _| !host.scope.values.contains_key(key));
    host.scope.rules.push(rule);
}
