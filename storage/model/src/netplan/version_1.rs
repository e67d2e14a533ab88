//! Turns version 1 of cloud-init's network settings into netplan. MAAS, curtin and Proxmox write that version.
//!
//! A key without a counterpart is carried over as it is, so that the schema refuses it by its name.

use std::net::IpAddr;

use ipnet::IpNet;
use serde_json::{Map, Value, json};

type NetplanFields = Map<String, Value>;

/// The keys of a link, and what netplan calls them.
const KEYS: [(&str, &str); 6] = [
    ("bond_interfaces", "interfaces"),
    ("bridge_interfaces", "interfaces"),
    ("mac_address", "macaddress"),
    ("params", "parameters"),
    ("vlan_id", "id"),
    ("vlan_link", "link"),
];

/// The parameters of bonds and bridges that netplan calls otherwise. Both lists lack `bond-` and `bridge_`.
const PARAMETERS: [(&str, &str); 9] = [
    ("bridgeprio", "priority"),
    ("downdelay", "down-delay"),
    ("fail-over-mac", "fail-over-mac-policy"),
    ("fd", "forward-delay"),
    ("miimon", "mii-monitor-interval"),
    ("num-grat-arp", "gratuitous-arp"),
    ("primary-reselect", "primary-reselect-policy"),
    ("updelay", "up-delay"),
    ("xmit-hash-policy", "transmit-hash-policy"),
];

/// The settings as netplan, if they are of version 1.
pub fn convert(settings: &NetplanFields) -> Option<NetplanFields> {
    settings
        .get("version")
        .filter(|it| **it == 1 || **it == "1")?;
    let entries = settings.get("config")?.as_array()?;
    let mut links = Vec::new();
    let mut others = Vec::new();
    for entry in entries {
        let mut entry = entry.as_object()?.clone();
        let kind = match entry.remove("type")?.as_str()? {
            "physical" => "ethernets",
            "infiniband" => {
                // Netplan has no section for IPoIB. The mode marks the port, whatever it is called.
                entry.entry("infiniband-mode").or_insert("datagram".into());
                "ethernets"
            }
            "bond" => "bonds",
            "bridge" => "bridges",
            "vlan" => "vlans",
            other => {
                others.push((other.to_owned(), entry));
                continue;
            }
        };
        let name = entry.remove("name")?.as_str()?.to_owned();
        links.push((kind, name, link(kind, entry)));
    }
    let mut converted = NetplanFields::from_iter([("version".to_owned(), 2.into())]);
    let lacks =
        |it: &NetplanFields| it.contains_key("addresses") && !it.contains_key("nameservers");
    let lacking = Vec::from_iter(
        links
            .iter()
            .filter(|it| lacks(&it.2))
            .map(|it| it.1.clone()),
    );
    for (kind, entry) in others {
        let is_placed = match kind.as_str() {
            "nameserver" => place_nameservers(&entry, &lacking, &mut links),
            "route" => place_route(entry.clone(), &mut links),
            _ => false,
        };
        if !is_placed {
            converted.insert(kind, entry.into());
        }
    }
    for (kind, name, link) in links {
        converted.entry(kind).or_insert_with(|| json!({}))[name] = link.into();
    }
    Some(converted)
}

fn link(kind: &str, mut entry: NetplanFields) -> NetplanFields {
    // MAAS repeats the name here.
    entry.remove("id");
    let subnets = items(entry.remove("subnets"));
    let set = entry.into_iter().filter(|(_, value)| !value.is_null());
    let mut link: NetplanFields = set.map(|(key, it)| (renamed(&KEYS, &key), it)).collect();
    if kind == "ethernets"
        && let Some(mac) = link.remove("macaddress")
    {
        link.insert("match".to_owned(), json!({"macaddress": mac}));
    }
    if let Some(Value::Object(parameters)) = link.get_mut("parameters") {
        let renamed = std::mem::take(parameters).into_iter().map(|(key, it)| {
            let key = key.replace('_', "-");
            let short = key.trim_start_matches("bond-");
            (
                renamed(&PARAMETERS, short.trim_start_matches("bridge-")),
                it,
            )
        });
        *parameters = renamed.collect();
    }
    for subnet in subnets {
        match subnet {
            Value::Object(subnet) => add_subnet(&mut link, subnet),
            other => push(&mut link, "subnets", other),
        }
    }
    link
}

fn add_subnet(link: &mut NetplanFields, mut subnet: NetplanFields) {
    let kind = subnet.remove("type").unwrap_or_default();
    let setting = match kind.as_str().unwrap_or_default() {
        "dhcp" | "dhcp4" => Some(("dhcp4", true.into())),
        "dhcp6" | "ipv6_dhcpv6-stateful" | "ipv6_dhcpv6-stateless" => Some(("dhcp6", true.into())),
        "static" | "static6" | "manual" | "ipv6_slaac" => None,
        _ => Some(("type", kind)),
    };
    link.extend(setting.map(|(key, value)| (key.to_owned(), value)));
    if let Some(address) = with_prefix(&mut subnet, "address") {
        push(link, "addresses", address);
    }
    if let Some(via) = subnet.remove("gateway") {
        let mut route = json!({"to": "default", "via": via});
        if let Some(metric) = subnet.remove("metric") {
            route["metric"] = metric;
        }
        push(link, "routes", route);
    }
    for given in items(subnet.remove("routes")) {
        let converted = given.as_object().cloned().map(route);
        push(link, "routes", converted.map_or(given, Value::from));
    }
    add_nameservers(
        link,
        subnet.remove("dns_nameservers"),
        subnet.remove("dns_search"),
    );
    // These follow from the rest.
    subnet.retain(|key, value| {
        !["broadcast", "ipv4", "ipv6"].contains(&key.as_str())
            && (key != "control" || value != "auto")
    });
    link.extend(subnet);
}

fn route(mut route: NetplanFields) -> NetplanFields {
    let to = with_prefix(&mut route, "destination").or_else(|| with_prefix(&mut route, "network"));
    route.extend(to.map(|it| ("to".to_owned(), it)));
    if let Some(via) = route.remove("gateway") {
        route.insert("via".to_owned(), via);
    }
    route
}

/// Takes an address out, together with its `netmask` or `prefix`.
fn with_prefix(fields: &mut NetplanFields, key: &str) -> Option<Value> {
    let address = fields.remove(key)?;
    let mask = fields.remove("netmask").or_else(|| fields.remove("prefix"));
    let (Some(text), Some(mask)) = (address.as_str().filter(|it| !it.contains('/')), mask) else {
        return Some(address);
    };
    let mask = mask
        .as_str()
        .map_or_else(|| mask.to_string(), str::to_owned);
    let length = mask.parse::<IpAddr>().ok();
    let length = length.and_then(|it| ipnet::ip_mask_to_prefix(it).ok());
    Some(format!("{text}/{}", length.map_or(mask, |it| it.to_string())).into())
}

fn add_nameservers(link: &mut NetplanFields, addresses: Option<Value>, search: Option<Value>) {
    for (key, given) in [("addresses", addresses), ("search", search)] {
        for item in items(given) {
            if let Value::Object(all) = link.entry("nameservers").or_insert_with(|| json!({})) {
                push(all, key, item);
            }
        }
    }
}

/// Gives name servers to the link that they name, or else to those with addresses that are `lacking` their own.
fn place_nameservers(
    entry: &NetplanFields,
    lacking: &[String],
    links: &mut [(&str, String, NetplanFields)],
) -> bool {
    let named = entry.get("interface");
    let mut is_placed = named.is_none();
    for (_, name, link) in links {
        if named.map_or(lacking.contains(name), |it| it == name.as_str()) {
            let [addresses, search] = ["address", "search"].map(|key| entry.get(key).cloned());
            add_nameservers(link, addresses, search);
            is_placed = true;
        }
    }
    is_placed
}

/// Gives a route to the link on which its gateway is.
fn place_route(mut entry: NetplanFields, links: &mut [(&str, String, NetplanFields)]) -> bool {
    entry.remove("id");
    let route = route(entry);
    let via = route.get("via").and_then(Value::as_str);
    let via = via.and_then(|it| it.parse::<IpAddr>().ok());
    let has_gateway = |link: &NetplanFields| {
        let mut networks = super::prefixes(link.get("addresses"));
        networks.any(|it: IpNet| via.is_some_and(|via| it.contains(&via)))
    };
    let found = links.iter_mut().find(|(_, _, link)| has_gateway(link));
    found
        .map(|(_, _, link)| push(link, "routes", route.into()))
        .is_some()
}

fn renamed(names: &[(&str, &str)], key: &str) -> String {
    let found = names.iter().find(|(old, _)| *old == key);
    found.map_or(key, |(_, new)| new).to_owned()
}

/// The items of a list. One item may stand without the list.
fn items(value: Option<Value>) -> Vec<Value> {
    match value {
        Some(Value::Array(items)) => items,
        Some(Value::Null) | None => Vec::new(),
        Some(one) => vec![one],
    }
}

fn push(fields: &mut NetplanFields, key: &str, item: Value) {
    if let Value::Array(items) = fields.entry(key).or_insert_with(|| json!([]))
        && !items.contains(&item)
    {
        items.push(item);
    }
}
