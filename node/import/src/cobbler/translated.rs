//! Which fields have gone into the site. That the import reads a field is not enough: a NIC on DHCP has no use for its
//! gateway. So this looks at what was written, and all other fields are reported.

use std::net::IpAddr;

use serde_json::{Value, json};

use super::blend::{self, Blend, is_on};
use super::nics::Nic;
use crate::dhcp::ImportedHost;

pub const OF_REPO: [&str; 4] = ["mirror", "mirror_locally", "priority", "yumopts"];

/// Those of the settings, a distro or a profile.
pub fn of_level(blend: &Blend) -> Vec<&'static str> {
    let mut fields = Vec::from_iter(blend::READ.split_whitespace());
    if blend.text("breed") != "redhat" {
        fields.retain(|name| !["repos", "source_repos"].contains(name));
    }
    fields
}

/// `network` is its param, or null. `hosts` are its reservations.
pub fn of_system(blend: &Blend, network: &Value, hosts: &[ImportedHost]) -> Vec<&'static str> {
    let sections = network.as_object().into_iter().flat_map(|all| all.values());
    let links = Vec::from_iter(
        sections
            .filter_map(Value::as_object)
            .flat_map(|links| links.values()),
    );
    let has = |key: &str| links.iter().any(|link| link.get(key).is_some());
    let hostname = Some(blend.text("hostname"));
    let mut fields = of_level(blend);
    fields.retain(|name| match *name {
        "gateway" => has("addresses"),
        "name_servers" | "name_servers_search" => has("nameservers"),
        "hostname" => blend.is_debian() || hosts.iter().any(|host| host.owner.name == hostname),
        _ => true,
    });
    fields
}

/// `network` is the param of its system, or null.
pub fn of_nic(nic: &Nic, network: &Value) -> Vec<&'static str> {
    // These make MACs and reservations, or have findings of their own.
    let mut fields = vec![
        "bonding",
        "dns_name",
        "interface_type",
        "ip_address",
        "mac_address",
        "management",
        "static",
    ];
    let link = &network[nic.section()][&nic.name];
    if link.get("mtu").is_some() {
        fields.push("mtu");
    }
    if link.get("infiniband-mode").is_some() {
        fields.push("connected_mode");
    }
    if link.is_object() && nic.master().is_some() {
        fields.extend(["interface_master", "bonding_master"]);
    }
    if link.get("parameters").is_some() {
        fields.push(match nic.section() {
            "bonds" => "bonding_opts",
            _ => "bridge_opts",
        });
    }
    if let Some(routes) = link["routes"].as_array() {
        fields.push("static_routes");
        for name in ["if_gateway", "ipv6_default_gateway"] {
            let via = nic.text(name).parse::<IpAddr>().ok();
            if routes.contains(&json!({"to": "default", "via": via})) {
                fields.push(name);
            }
        }
    }
    if is_on(&nic.text("static")) && has_addresses(nic, network) {
        fields.extend([
            "netmask",
            "subnet",
            "ipv6_address",
            "ipv6_prefix",
            "ipv6_secondaries",
        ]);
    }
    fields
}

/// Whether the interface of a NIC has addresses. That of `eth0:1` is `eth0`.
fn has_addresses(nic: &Nic, network: &Value) -> bool {
    let name = nic.name.split(':').next().unwrap_or_default();
    let mut sections = network.as_object().into_iter().flat_map(|all| all.values());
    sections.any(|links| links[name].get("addresses").is_some())
}
