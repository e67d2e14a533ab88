//! Gives the spellings that netplan allows one form, so that schemas and templates need to know only that one.
//!
//! The stored value stays as it was written. What cannot be read stays as it is, and its schema refuses it.
//! DHCP takes bonds and static addresses from the result, so reading these differently needs a schema.

mod declared;
mod omission;
mod version_1;

use ipnet::IpNet;
use serde_json::{Map, Value, json};

pub use self::declared::{DeclaredInterface, DeclaredNetwork, InterfaceKind};
pub use self::omission::NetworkOmission;

/// The key around the settings in a whole file.
pub const TOP: &str = "network";

/// The kinds of interfaces, by their keys.
pub const KINDS: [&str; 4] = ["ethernets", "bonds", "bridges", "vlans"];

/// The MTU of a link that names none.
const USUAL_MTU: u64 = 1500;

const TRUTHS: [&str; 8] = [
    "accept-ra",
    "critical",
    "dhcp4",
    "dhcp6",
    "on-link",
    "optional",
    "stp",
    "wakeonlan",
];
const NUMBERS: [&str; 7] = [
    "gratuitous-arp",
    "id",
    "metric",
    "min-links",
    "mtu",
    "priority",
    "table",
];

/// Times, with the milliseconds of their unit.
const TIMES: [(&str, u64); 4] = [
    ("down-delay", 1),
    ("forward-delay", 1000),
    ("mii-monitor-interval", 1),
    ("up-delay", 1),
];

/// Whether the values of a schema are netplan settings.
pub fn is_wanted_by(schema: &Value) -> bool {
    schema["format"] == "netplan"
}

/// The settings in their one form.
pub fn read(written: &Value) -> Value {
    let mut inner = written;
    while let Some(top) = inner.get(TOP) {
        inner = top;
    }
    let Some(settings) = inner.as_object() else {
        return written.clone();
    };
    let mut settings = version_1::convert(settings).unwrap_or_else(|| settings.clone());
    // Each OS uses the service that it has.
    settings.remove("renderer");
    if let Some(version) = settings.get_mut("version").filter(|it| **it == "2") {
        *version = 2.into();
    }
    settings.retain(|_, value| !value.is_null() && *value != json!({}));
    for kind in KINDS {
        let links = settings.get_mut(kind).and_then(Value::as_object_mut);
        for (name, link) in links.into_iter().flatten() {
            if link.is_null() {
                *link = json!({});
            }
            if let Some(link) = link.as_object_mut() {
                read_link(link);
                if kind == "ethernets" {
                    link.entry("match").or_insert_with(|| json!({"name": name}));
                } else if kind == "bridges" {
                    // A bridge for VMs needs no port.
                    link.entry("interfaces").or_insert_with(|| json!([]));
                }
            }
        }
    }
    // A VLAN, a bridge and another VLAN may stand between a link and its NIC.
    for _ in KINDS {
        raise_lower_links(&mut settings);
    }
    settings.into()
}

/// The valid addresses in a list.
pub fn prefixes(list: Option<&Value>) -> impl Iterator<Item = IpNet> {
    let items = list.and_then(Value::as_array).into_iter().flatten();
    items.filter_map(|it| it.as_str()?.parse().ok())
}

fn read_link(link: &mut Map<String, Value>) {
    link.remove("renderer");
    read_words(link);
    for name in ["gateway4", "gateway6"] {
        if let Some(routes) = link
            .get("routes")
            .map_or(Some(Vec::new()), |it| it.as_array().cloned())
            && let Some(via) = link.remove(name)
        {
            let route = json!({"to": "default", "via": via});
            let others = routes.into_iter().filter(|it| *it != route);
            link.insert(
                "routes".to_owned(),
                [route.clone()].into_iter().chain(others).collect(),
            );
        }
    }
    let routes = link.get_mut("routes").and_then(Value::as_array_mut);
    for route in routes
        .into_iter()
        .flatten()
        .filter_map(Value::as_object_mut)
    {
        read_words(route);
        if let Some(Value::String(to)) = route.get_mut("to")
            && let Ok(host) = to.parse::<std::net::IpAddr>()
        {
            to.push_str(if host.is_ipv4() { "/32" } else { "/128" });
        }
    }
    if let Some(parameters) = link.get_mut("parameters").and_then(Value::as_object_mut) {
        // MAAS writes this spelling of early netplan, and a LACP rate for every mode.
        if let Some(count) = parameters.remove("gratuitious-arp") {
            parameters.insert("gratuitous-arp".to_owned(), count);
        }
        if parameters.get("mode").is_some_and(|mode| mode != "802.3ad") {
            parameters.remove("lacp-rate");
        }
        read_words(parameters);
    }
}

/// Netplan takes numbers and truth values in quotes too, and times with a unit.
fn read_words(fields: &mut Map<String, Value>) {
    for (name, value) in fields {
        let Some(word) = value.as_str() else { continue };
        let read = match TIMES.iter().find(|(time, _)| time == name) {
            Some((_, unit)) => time(word, *unit).map(Value::from),
            None if TRUTHS.contains(&name.as_str()) => truth(word).map(Value::from),
            None if NUMBERS.contains(&name.as_str()) => word.parse::<u64>().ok().map(Value::from),
            None => None,
        };
        if let Some(read) = read {
            *value = read;
        }
    }
}

/// The words for true and false of YAML 1.1, which netplan and cloud-init read.
pub fn truth(word: &str) -> Option<bool> {
    match word.to_lowercase().as_str() {
        "true" | "yes" | "on" | "y" => Some(true),
        "false" | "no" | "off" | "n" => Some(false),
        _ => None,
    }
}

fn time(word: &str, unit: u64) -> Option<u64> {
    let (count, each) = match (word.strip_suffix("ms"), word.strip_suffix('s')) {
        (Some(count), _) => (count, 1),
        (None, Some(count)) => (count, 1000),
        (None, None) => (word, unit),
    };
    let millis = count.parse::<u64>().ok()?.checked_mul(each)?;
    millis.is_multiple_of(unit).then(|| millis / unit)
}

/// A VLAN or a bridge with a large MTU needs it on the links below. A bond sets that of its NICs itself.
fn raise_lower_links(settings: &mut Map<String, Value>) {
    let uppers = ["vlans", "bridges"].map(|kind| settings.get(kind).and_then(Value::as_object));
    let mut needs = Vec::new();
    for upper in uppers.into_iter().flatten().flat_map(Map::values) {
        let ports = upper["interfaces"].as_array().into_iter().flatten();
        let lower = ports.chain([&upper["link"]]).filter_map(Value::as_str);
        if let Some(mtu) = upper["mtu"].as_u64().filter(|mtu| *mtu > USUAL_MTU) {
            needs.extend(lower.map(|name| (mtu, name.to_owned())));
        }
    }
    needs.sort_unstable();
    for (mtu, name) in needs.into_iter().rev() {
        let links = settings.values_mut().filter_map(|it| it.get_mut(&name));
        for link in links.filter_map(Value::as_object_mut) {
            link.entry("mtu").or_insert(mtu.into());
        }
    }
}
