//! The param `network` of a system, in the terms of netplan.

use std::net::{IpAddr, Ipv4Addr};

use ipnet::{IpNet, Ipv4Net};
use muster_input::macs::is_cut_off;
use muster_model::{Mac, is_host_name};
use serde_json::{Map, Value, json};

use super::blend::{Blend, field, field_texts, is_on};
use super::infiniband;
use super::nics::Nic;
use crate::report::MigrationReport;

/// In the order of the numbers that Linux also takes for them.
const BOND_MODES: [&str; 7] = [
    "balance-rr",
    "active-backup",
    "balance-xor",
    "broadcast",
    "802.3ad",
    "balance-tlb",
    "balance-alb",
];
const HASH_POLICIES: [&str; 5] = ["layer2", "layer3+4", "layer2+3", "encap2+3", "encap3+4"];

/// What Linux allows.
const NAME_MAX: usize = 15;
const MTU_MIN: u16 = 576;

/// The settings of one interface.
type CobblerInterface = Map<String, Value>;

/// Why a system has no param `network`.
type Problem = &'static str;

/// The param, unless DHCP on plain NICs says it all.
pub fn param(
    system: &str,
    nics: &[Nic],
    blend: &Blend,
    report: &mut MigrationReport,
) -> Option<Value> {
    let nics = Vec::from_iter(nics.iter().filter(|it| it.kind() != "bmc"));
    if nics.iter().all(|it| is_plain(it)) {
        return None;
    }
    let mut network = json!({});
    let mut gateway = blend.text("gateway").parse::<IpAddr>().ok();
    for nic in nics.iter().filter(|it| !it.name.contains(':')) {
        match link(nic, &nics, blend, &mut gateway, report) {
            Ok(link) => network[nic.section()][&nic.name] = link.into(),
            Err(problem) => {
                let text = format!("The machine has no param `network`: {problem}.");
                report.left_out(&nic.record.place, &format!("{system} {}", nic.name), text);
                return None;
            }
        }
    }
    infiniband::match_ports(system, &nics, &mut network, report);
    let with_address = nics
        .iter()
        .find(|it| is_static(it) && !it.text("ip_address").is_empty());
    if let (Some(gateway), Some(nic)) = (gateway, with_address) {
        let text = "The gateway is in no network of a static address, and is left out.";
        report.left_out(&nic.record.place, &format!("{system} {gateway}"), text);
    }
    network.get("ethernets").is_some().then_some(network)
}

fn is_static(nic: &Nic) -> bool {
    is_on(&nic.text("static"))
}

fn is_plain(nic: &Nic) -> bool {
    let has_more = ["mtu", "static_routes"]
        .iter()
        .any(|it| field(&nic.record, it).is_some());
    nic.section() == "ethernets" && !nic.is_infiniband && !is_static(nic) && !has_more
}

/// One interface. It takes the gateway of the system if it reaches it.
fn link(
    nic: &Nic,
    nics: &[&Nic],
    blend: &Blend,
    gateway: &mut Option<IpAddr>,
    report: &mut MigrationReport,
) -> Result<CobblerInterface, Problem> {
    let mut link = device(nic, nics, report)?;
    if let Ok(mtu @ MTU_MIN..) = nic.text("mtu").parse::<u16>() {
        link.insert("mtu".into(), mtu.into());
    }
    // A member of a bond or a bridge has no addresses.
    if let Some(master) = nic.master() {
        if nics.iter().all(|it| it.name != master) {
            return Err("its bond or bridge does not exist");
        }
        return Ok(link);
    }
    let mut addresses = Vec::new();
    for alias in nics {
        // `eth0:1` is one more address of `eth0`.
        if alias.name.split(':').next() == Some(nic.name.as_str()) && is_static(alias) {
            let more = addresses_of(alias);
            addresses
                .extend(more.ok_or("a static address or its netmask is missing or malformed")?);
        }
    }
    let routes = routes(nic, &addresses, gateway)?;
    if !is_static(nic) {
        link.insert("dhcp4".into(), true.into());
    }
    if !routes.is_empty() {
        link.insert("routes".into(), routes.into());
    }
    if !addresses.is_empty() {
        let texts = addresses.iter().map(ToString::to_string);
        link.insert("addresses".into(), texts.collect());
        if let Some(servers) = name_servers(blend)? {
            link.insert("nameservers".into(), servers);
        }
    }
    Ok(link)
}

/// What an interface is made of.
fn device(
    nic: &Nic,
    nics: &[&Nic],
    report: &mut MigrationReport,
) -> Result<CobblerInterface, Problem> {
    let name = &nic.name;
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_.-".contains(c);
    if name.len() > NAME_MAX
        || !name.starts_with(|c: char| c.is_ascii_alphabetic())
        || !name.chars().all(is_allowed)
    {
        return Err("Linux takes no such name for an interface");
    }
    if nic.is_infiniband {
        return Ok(infiniband::link(nic));
    }
    let members = nics.iter().filter(|it| it.master().as_ref() == Some(name));
    let members = Vec::from_iter(members.map(|it| it.name.as_str()));
    let mut link = CobblerInterface::new();
    match nic.section() {
        "vlans" => {
            let (below, id) = name.rsplit_once('.').unwrap_or_default();
            if nics.iter().all(|it| it.name != below) {
                return Err("the VLAN has no interface");
            }
            let Ok(id @ 1..=4094) = id.parse::<u16>() else {
                return Err("the VLAN has no valid number");
            };
            link.insert("id".into(), id.into());
            link.insert("link".into(), below.into());
        }
        "ethernets" => {
            let text = nic.text("mac_address");
            if let Ok(mac) = text.parse::<Mac>()
                && !is_cut_off(&text)
            {
                link.insert("match".into(), json!({"macaddress": mac}));
                link.insert("set-name".into(), name.as_str().into());
            }
        }
        "bonds" if members.is_empty() => return Err("the bond has no NICs"),
        _ => {
            link.insert(
                "parameters".into(),
                parameters(nic, &members, report).into(),
            );
            link.insert("interfaces".into(), members.into());
        }
    }
    Ok(link)
}

/// The routes of an interface. Its own gateway counts before that of the system.
fn routes(
    nic: &Nic,
    addresses: &[IpNet],
    of_system: &mut Option<IpAddr>,
) -> Result<Vec<Value>, Problem> {
    let mut gateways = Vec::new();
    for field in ["if_gateway", "ipv6_default_gateway"] {
        if let Ok(via) = nic.text(field).parse::<IpAddr>()
            && addresses
                .iter()
                .any(|it| it.addr().is_ipv4() == via.is_ipv4())
        {
            gateways.push(via);
        }
    }
    let reached = of_system.take_if(|via| addresses.iter().any(|it| it.contains(&*via)));
    if !gateways.iter().any(IpAddr::is_ipv4) {
        gateways.extend(reached);
    }
    let mut routes = Vec::from_iter(
        gateways
            .iter()
            .map(|via| json!({"to": "default", "via": via})),
    );
    for route in field_texts(&nic.record, "static_routes") {
        let (to, via) = route.split_once(':').unwrap_or_default();
        let (Ok(to), Ok(via)) = (to.parse::<Ipv4Net>(), via.parse::<Ipv4Addr>()) else {
            return Err("a static route is malformed");
        };
        routes.push(json!({"to": to.to_string(), "via": via}));
    }
    Ok(routes)
}

fn name_servers(blend: &Blend) -> Result<Option<Value>, Problem> {
    let servers: Result<Vec<IpAddr>, _> = blend
        .list("name_servers")
        .iter()
        .map(|it| it.parse())
        .collect();
    let servers = servers.map_err(|_| "a name server is no address")?;
    let search = blend.list("name_servers_search");
    if !search
        .iter()
        .all(|it| is_host_name(it) && !it.contains('_'))
    {
        return Err("a search domain is malformed");
    }
    let has_any = !servers.is_empty() || !search.is_empty();
    Ok(has_any.then(|| json!({"addresses": servers, "search": search})))
}

/// None if one is malformed.
fn addresses_of(nic: &Nic) -> Option<Vec<IpNet>> {
    let mut all = Vec::new();
    let address = nic.text("ip_address");
    if !address.is_empty() {
        let mask = nic.either("netmask", "subnet").parse().ok();
        let prefix = mask.and_then(|it| ipnet::ipv4_mask_to_prefix(it).ok());
        all.push(with_prefix(&address, prefix)?);
    }
    let prefix = nic.text("ipv6_prefix").parse().unwrap_or(64);
    let mut six = vec![nic.text("ipv6_address")];
    six.extend(field_texts(&nic.record, "ipv6_secondaries"));
    for address in six.iter().filter(|it| !it.is_empty()) {
        all.push(with_prefix(address, Some(prefix))?);
    }
    Some(all)
}

/// An address may have its own prefix.
fn with_prefix(address: &str, prefix: Option<u8>) -> Option<IpNet> {
    let whole = address.parse().ok();
    whole.or_else(|| IpNet::new(address.parse().ok()?, prefix?).ok())
}

/// The options of a bond or a bridge.
fn parameters(nic: &Nic, members: &[&str], report: &mut MigrationReport) -> Map<String, Value> {
    let is_bond = nic.section() == "bonds";
    let parameter = |word: &str| -> Option<(&str, Value)> {
        let (key, value) = word.split_once('=')?;
        let number = value.parse::<usize>().ok();
        let one_of = |names: &[&str]| {
            names
                .iter()
                .find(|it| **it == value)
                .or_else(|| names.get(number?))
                .map(|it| json!(it))
        };
        Some(match (is_bond, key) {
            (true, "mode") => ("mode", one_of(&BOND_MODES)?),
            (true, "lacp_rate") => ("lacp-rate", one_of(&["slow", "fast"])?),
            (true, "xmit_hash_policy") => ("transmit-hash-policy", one_of(&HASH_POLICIES)?),
            (true, "primary") if members.contains(&value) => ("primary", value.into()),
            (true, "miimon") => ("mii-monitor-interval", number?.into()),
            (true, "updelay") => ("up-delay", number?.into()),
            (true, "downdelay") => ("down-delay", number?.into()),
            (false, "stp") => ("stp", is_on(value).into()),
            (false, "delay") => ("forward-delay", number.filter(|it| *it <= 30)?.into()),
            _ => return None,
        })
    };
    let field = if is_bond {
        "bonding_opts"
    } else {
        "bridge_opts"
    };
    let options = nic.text(field).to_lowercase();
    let mut all = Map::new();
    for word in options.split([' ', ',']).filter(|it| !it.is_empty()) {
        if let Some((key, value)) = parameter(word) {
            all.insert(key.to_owned(), value);
        } else {
            let text = "The param `network` has no such option for a bond or a bridge.";
            report.left_out(&nic.record.place, word, text);
        }
    }
    all
}
