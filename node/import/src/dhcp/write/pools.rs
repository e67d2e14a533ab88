//! The ranges of a subnet become its pools, and those of its classes.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use muster_model::{Class, Pool};

use crate::dhcp::Subnet;
use crate::dhcp::classes::ClassList;
use crate::dhcp::clients::Clients;
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};

/// The pools that the same clients may use.
struct Pools<'a> {
    clients: &'a Clients,
    pools: Vec<Pool>,
    place: &'a SourcePlace,
}

/// Adds a class for each group of clients that has pools of its own. Returns the pools for all.
pub fn write(list: &mut ClassList<'_>, subnet: &Subnet, report: &mut MigrationReport) -> Vec<Pool> {
    let mut groups = by_clients(subnet, report);
    groups.retain(|group| !group.pools.is_empty());
    let all = Vec::from_iter(groups.iter().map(|group| group.clients));
    let mut for_all = Vec::new();
    for Pools {
        clients,
        pools,
        place,
    } in groups
    {
        if *clients == Clients::EVERYONE {
            for_all = pools;
            continue;
        }
        let mut others = all.iter().copied().filter(|other| *other != clients);
        if others.any(|other| !other.excludes(clients)) {
            let ranges = Vec::from_iter(pools.iter().map(ToString::to_string)).join(", ");
            let text =
                "A client that may use this pool gets new addresses only from the first such pool.";
            report.note(
                FindingKind::Differs,
                &[Field::Address],
                place,
                &ranges,
                text,
            );
        }
        list.add(
            Some("pool"),
            clients,
            Class {
                pools,
                ..Class::default()
            },
        );
    }
    for_all
}

/// The usable ranges. No two of them overlap.
fn by_clients<'a>(subnet: &'a Subnet, report: &mut MigrationReport) -> Vec<Pools<'a>> {
    let mut groups = Vec::<Pools<'a>>::new();
    for (range, clients, place) in &subnet.pools {
        let mut note = |kind: FindingKind, text: &str| {
            report.note(kind, &[Field::Address], place, &range.to_string(), text);
        };
        let Some(pool) = usable(*range, subnet.cidr) else {
            note(
                FindingKind::LeftOut,
                "The range is not inside its subnet, and is left out.",
            );
            continue;
        };
        if *clients == Clients::NOBODY {
            note(
                FindingKind::LeftOut,
                "No client of Muster fits the conditions of this range, so it is left out.",
            );
            continue;
        }
        if pool != *range {
            note(
                FindingKind::Differs,
                "The range has the network or the broadcast address. The pool is without it.",
            );
        }
        let of_others = groups.iter().filter(|it| it.clients != clients);
        if of_others
            .flat_map(|it| &it.pools)
            .any(|taken| overlap(pool, *taken))
        {
            note(
                FindingKind::Differs,
                "The range overlaps an earlier one for other clients. The pool is without those addresses.",
            );
        }
        let mut pools = vec![pool];
        for taken in groups.iter().flat_map(|it| &it.pools) {
            pools = pools
                .into_iter()
                .flat_map(|pool| without(pool, *taken))
                .collect();
        }
        match groups.iter_mut().find(|it| it.clients == clients) {
            Some(group) => group.pools.extend(pools),
            None => groups.push(Pools {
                clients,
                pools,
                place,
            }),
        }
    }
    groups
}

/// A range without the network and the broadcast address. None if it is not inside the network.
fn usable(range: Pool, cidr: Ipv4Net) -> Option<Pool> {
    let ends = u32::from(cidr.prefix_len() < 31);
    let pool = Pool {
        first: range
            .first
            .max(Ipv4Addr::from(u32::from(cidr.network()) + ends)),
        last: range
            .last
            .min(Ipv4Addr::from(u32::from(cidr.broadcast()) - ends)),
    };
    let is_inside = cidr.contains(&range.first) && cidr.contains(&range.last);
    (is_inside && pool.first <= pool.last).then_some(pool)
}

fn overlap(one: Pool, other: Pool) -> bool {
    one.first <= other.last && other.first <= one.last
}

/// What remains of a pool before and after another one.
fn without(pool: Pool, taken: Pool) -> Vec<Pool> {
    if !overlap(pool, taken) {
        return vec![pool];
    }
    let mut rest = Vec::new();
    if pool.first < taken.first {
        let last = Ipv4Addr::from(u32::from(taken.first) - 1);
        rest.push(Pool { last, ..pool });
    }
    if taken.last < pool.last {
        let first = Ipv4Addr::from(u32::from(taken.last) + 1);
        rest.push(Pool { first, ..pool });
    }
    rest
}
