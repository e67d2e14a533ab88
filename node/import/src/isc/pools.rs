//! The ranges of each subnet, who may use them, and what their clients get.

use std::collections::BTreeMap;

use muster_model as model;

use super::IscTranslator;
use super::declarations::{IscDeclarations, Pool};
use super::layers::{Layer, fields_of};
use super::syntax::Statement;
use crate::dhcp::clients::Clients;
use crate::dhcp::comparisons::NoCondition;
use crate::lookup;
use crate::report::{Field, SourcePlace};

/// What a permit decides.
const PERMITTED: [Field; 2] = [Field::Answer, Field::Address];

/// The pools of one subnet.
#[derive(Default)]
pub struct Pools {
    pub ranges: Vec<(model::Pool, Clients, SourcePlace)>,
    /// Their settings, each for the clients that get an address from that pool.
    pub layers: Vec<Layer>,
}

/// A pool that has a range in a subnet.
struct Present<'a> {
    statement: &'a Statement,
    clients: Clients,
    layers: Vec<&'a Layer>,
}

/// In a pool, `allow` and `deny` say who may use it.
pub fn is_permit(statement: &Statement) -> bool {
    matches!(statement.first(), "allow" | "deny")
}

impl IscTranslator<'_, '_> {
    /// For each subnet, in their order. `members` are those of the classes.
    pub(super) fn pools(
        &mut self,
        server: &IscDeclarations<'_>,
        members: &BTreeMap<String, Clients>,
    ) -> Vec<Pools> {
        let mut all = Vec::from_iter(server.subnets.iter().map(|_| Pools::default()));
        let mut present = BTreeMap::<usize, Vec<Present<'_>>>::new();
        for pool in &server.pools {
            let clients = self.permitted(pool.statement, members);
            let mut served = Vec::new();
            for statement in ranges_of(pool.statement) {
                if let Some((subnet, range)) = self.range(server, pool, statement) {
                    all[subnet]
                        .ranges
                        .push((range, clients.clone(), statement.place.clone()));
                    if !served.contains(&subnet) {
                        served.push(subnet);
                    }
                }
            }
            for subnet in served {
                present.entry(subnet).or_default().push(Present {
                    statement: pool.statement,
                    clients: clients.clone(),
                    layers: server.layers([pool.block]),
                });
            }
        }
        for (subnet, pools) in present {
            all[subnet].layers = self.layers_of_pools(&pools);
        }
        all
    }

    /// The position of its subnet, and its addresses.
    fn range(
        &mut self,
        server: &IscDeclarations<'_>,
        pool: &Pool<'_>,
        statement: &Statement,
    ) -> Option<(usize, model::Pool)> {
        let mut words = statement.words();
        if words.contains(&"dynamic-bootp") {
            let text = "Muster does not answer clients that know only BOOTP.";
            self.differs(statement, &[Field::Answer], text);
        }
        words.retain(|word| !matches!(*word, "range" | "dynamic-bootp"));
        let found =
            addresses(&words).and_then(|range| Some((subnet_of(server, pool, range)?, range)));
        if found.is_none() {
            self.refuse(
                statement,
                "This is no range inside its subnet, and is left out.",
            );
        }
        found
    }

    /// The clients that may use a pool: those whom any `allow` names, if there is one, and no `deny`.
    fn permitted(&mut self, pool: &Statement, members: &BTreeMap<String, Clients>) -> Clients {
        let mut allowed = None;
        let mut denied = Clients::NOBODY;
        for permit in pool.inner().iter().filter(|inner| is_permit(inner)) {
            let named = self.named_by(permit, members).ok_or(NoCondition::Unknown);
            let clients = self.clients_of(permit, named, &PERMITTED);
            if permit.first() == "allow" {
                allowed = Some(allowed.unwrap_or(Clients::NOBODY).or(clients));
            } else {
                denied = denied.or(clients);
            }
        }
        allowed.unwrap_or(Clients::EVERYONE).and(denied.negated())
    }

    fn named_by(&self, permit: &Statement, members: &BTreeMap<String, Clients>) -> Option<Clients> {
        let known = &self.definitions.known;
        match permit.words()[..] {
            [_, "members", "of", _] => members.get(&permit.text(3)).cloned(),
            [_, "known-clients"] | [_, "known", "clients"] => Some(known.clone()),
            [_, "unknown-clients" | "unknown"] | [_, "unknown", "clients"] => {
                Some(known.clone().negated())
            }
            // dhcpd authenticates nobody, and Muster answers no BOOTP.
            [_, "all" | "unauthenticated", "clients"] => Some(Clients::EVERYONE),
            [_, "authenticated", "clients"] | [_, "dynamic", "bootp", "clients"] => {
                Some(Clients::NOBODY)
            }
            _ => None,
        }
    }

    /// Muster has no settings for a range. So those of a pool go to the clients that get their addresses from it.
    fn layers_of_pools(&mut self, pools: &[Present<'_>]) -> Vec<Layer> {
        let mut layers = Vec::new();
        for pool in pools.iter().filter(|pool| !pool.layers.is_empty()) {
            let alike = pools.iter().filter(|other| other.clients == pool.clients);
            if alike.count() > 1 {
                let text = "The same clients may use another range too. They get the settings of this pool, whichever address they have.";
                self.differs(
                    pool.statement,
                    &fields_of(pool.layers.iter().copied()),
                    text,
                );
            }
            let clients = users_of(pool, pools);
            for layer in &pool.layers {
                layers.push(layer.narrowed(&clients, Some("in-pool")));
            }
        }
        layers
    }
}

/// The clients that get new addresses from a pool. Muster takes the first pool that names a client, or else those for all.
fn users_of(pool: &Present<'_>, pools: &[Present<'_>]) -> Clients {
    let is_for_all = pool.clients == Clients::EVERYONE;
    let mut users = pool.clients.clone().and(Clients::reserved().negated());
    for other in pools.iter().map(|other| &other.clients) {
        if *other == pool.clients && !is_for_all {
            break;
        }
        if *other != Clients::EVERYONE && !other.excludes(&users) {
            users = users.and(other.clone().negated());
        }
    }
    users
}

fn ranges_of(pool: &Statement) -> impl Iterator<Item = &Statement> {
    let statements = std::iter::once(pool).chain(pool.inner());
    statements.filter(|statement| statement.first() == "range")
}

/// One address, or two in any order.
fn addresses(words: &[&str]) -> Option<model::Pool> {
    let (one, other) = match *words {
        [only] => (only, only),
        [one, other] => (one, other),
        _ => return None,
    };
    let one = lookup::address(one)?;
    let other = lookup::address(other)?;
    Some(model::Pool {
        first: one.min(other),
        last: one.max(other),
    })
}

/// The position of the subnet that has a range, among those of the network in which the pool stands.
fn subnet_of(server: &IscDeclarations<'_>, pool: &Pool<'_>, range: model::Pool) -> Option<usize> {
    let network = pool.network?;
    server.subnets.iter().position(|subnet| {
        subnet.cidr.contains(&range.first)
            && server.chain(subnet.block).any(|block| block == network)
    })
}
