//! What no longer answers after a change of a zone or of the settings: names, forwarders, virtual IPs and classes.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_input::options;
use muster_storage::model::{Class, NextServer, Object, ObjectKind, PublishMode, Settings, Zone};

use super::super::dhcp;
use super::{SiteImpact, some_of, subnet6_asks_nodes};

/// The kinds that can name a virtual IP. The most important ones come first, because a text names only a few.
const NAMING: [ObjectKind; 5] = [
    ObjectKind::Subnet,
    ObjectKind::Settings,
    ObjectKind::Zone,
    ObjectKind::Reservation,
    ObjectKind::Machine,
];

/// The names that go with a zone, or with some of its subnets.
pub(super) fn of_zone(site: &SiteImpact<'_>, key: &str) -> Option<String> {
    let old = site.state.get::<Zone>(key)?;
    let new = site.after::<Zone>(key);
    if new.is_some_and(|new| new.subnets == old.subnets) {
        return None;
    }
    let is_dropped = |subnet: &Object| {
        let name = subnet.key();
        old.covers_named(&name) && !new.is_some_and(|new| new.covers_named(&name))
    };
    let mut lost = Vec::new();
    if new.is_none() && !old.records.is_empty() {
        lost.push("its fixed records".to_owned());
    }
    if let Some(subnets) = subnets_where(site, is_dropped) {
        lost.push(format!("the hosts in {subnets}"));
    }
    let lost = (!lost.is_empty()).then(|| format!("{} no longer resolve", lost.join(" and ")));
    let has_published =
        !old.update_servers.is_empty() && old.publish != Some(PublishMode::Withdraw);
    if new.is_some() || !has_published {
        return lost;
    }
    let at_nodes = lost
        .map(|lost| format!("{lost} at the nodes; "))
        .unwrap_or_default();
    Some(format!(
        "{at_nodes}its published records stay on {}; to remove them, first set `publish: withdraw`",
        old.update_servers.join(", ")
    ))
}

pub(super) fn of_settings(site: &SiteImpact<'_>, key: &str) -> Vec<String> {
    let new = site.after::<Settings>(key);
    let mut texts = of_virtual_ips(site, new);
    texts.extend(of_forwarders(site, new));
    texts.extend(of_classes(site, new));
    texts
}

/// The subnets whose classes name a class of the site that is removed.
fn of_classes(site: &SiteImpact<'_>, new: Option<&Settings>) -> Option<String> {
    let old = &site.state.site_dhcp().classes;
    let kept = new
        .map(|settings| settings.dhcp.classes.as_slice())
        .unwrap_or_default();
    if old == kept {
        return None;
    }
    let loses_one = |subnet: &Object| {
        let Object::Subnet(subnet) = subnet else {
            return false;
        };
        let before = Class::missing_in(&subnet.classes, old);
        let after = Class::missing_in(&subnet.classes, kept);
        after.iter().any(|missing| !before.contains(missing))
    };
    let subnets = subnets_where(site, loses_one)?;
    Some(format!(
        "dhcp.classes: a removed class is still named in {subnets}; no client matches it there, and such a subnet shows \
         `available: false`"
    ))
}

fn of_forwarders(site: &SiteImpact<'_>, new: Option<&Settings>) -> Option<String> {
    let has_some = new.is_some_and(|it| !it.dns_forwarders.is_empty());
    if has_some || site.state.dns_forwarders().is_empty() {
        return None;
    }
    let asks_nodes = |subnet: &Object| match subnet {
        Object::Subnet(subnet) => options::subnet_asks_nodes(site.state, subnet),
        Object::Subnet6(subnet) => subnet6_asks_nodes(site.state, subnet),
        _ => false,
    };
    let subnets = subnets_where(site, asks_nodes)?;
    Some(format!(
        "dns_forwarders: without them, the clients in {subnets} cannot resolve names outside the zones"
    ))
}

fn of_virtual_ips(site: &SiteImpact<'_>, new: Option<&Settings>) -> Vec<String> {
    let old = site.state.virtual_ipv4s();
    // Settings without the field leave the list as it is.
    let kept = new.map(|it| it.virtual_ips.as_deref().unwrap_or(old));
    let kept = kept.unwrap_or_default();
    // The places that name each removed address. `None` stands for a hidden one.
    let mut removed: BTreeMap<Ipv4Addr, Vec<Option<String>>> = old
        .iter()
        .filter(|old| kept.iter().all(|it| it.addr() != old.addr()))
        .map(|old| (old.addr(), Vec::new()))
        .collect();
    if removed.is_empty() {
        return Vec::new();
    }
    for object in NAMING.into_iter().flat_map(|kind| site.all_after(kind)) {
        for (field, address) in servers(object) {
            if let Some(places) = removed.get_mut(&address) {
                places.push(site.name_of(object).map(|it| format!("{field} of {it}")));
            }
        }
    }
    let texts = removed.into_iter().map(|(address, places)| {
        // Nobody knows which relays and programs use it, so this is always said.
        let text =
            format!("service_addresses: relays and clients that use {address} get no answer");
        match places.len() {
            0 => text,
            count => {
                let places = some_of(places.into_iter().flatten(), count);
                format!("{text}; it is still in {places}")
            }
        }
    });
    texts.collect()
}

/// The addresses to which an object sends clients, each with its field.
fn servers(object: &Object) -> Vec<(String, Ipv4Addr)> {
    let written = options::written(object);
    let mut servers = match object {
        Object::Subnet(subnet) => dhcp::servers(subnet, &written),
        _ => dhcp::in_options(&written),
    };
    servers.retain(|(field, _)| field != "foreign_servers");
    let mut add = |field: &str, address: Option<Ipv4Addr>| {
        servers.extend(address.map(|it| (field.to_owned(), it)));
    };
    match object {
        Object::Settings(settings) => {
            for class in &settings.dhcp.classes {
                add("dhcp.classes", class.next_server);
            }
            for name in &settings.site_names {
                add("site_names", name.parse().ok());
            }
        }
        Object::Zone(zone) => {
            for record in &zone.records {
                add("records", record.value.trim().parse().ok());
            }
        }
        Object::Reservation(reservation) => add("next_server", reservation.next_server),
        Object::Machine(machine) => {
            if let Some(NextServer::At(address)) = &machine.next_server {
                add("next_server", Some(*address));
            }
        }
        _ => {}
    }
    servers
}

/// The names of the subnets of both families that meet a condition after the change, if there are any.
fn subnets_where(site: &SiteImpact<'_>, is_meant: impl Fn(&Object) -> bool) -> Option<String> {
    let mut subnets = site.all_after(ObjectKind::Subnet);
    subnets.extend(site.all_after(ObjectKind::Subnet6));
    subnets.retain(|subnet| is_meant(subnet));
    let names = subnets.iter().filter_map(|it| site.name_of(it));
    (!subnets.is_empty()).then(|| some_of(names, subnets.len()))
}
