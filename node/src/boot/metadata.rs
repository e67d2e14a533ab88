//! The default metadata of a machine, used when its bootenv has no file of that name: cloud-init's NoCloud data source
//! (`meta-data`, `user-data`, `vendor-data`, `network-config`), Ignition (`ignition.json`), and its params
//! (`params.json`).

use std::net::IpAddr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use muster_input::options;
use muster_input::params::ssh_keys::keys_or_lines;
use muster_input::user_data::UserData;
use muster_storage::State;
use muster_storage::model::{Machine, MachineClaim, Object};
use muster_storage::state::os_host_name;
use serde_json::{Map, Value, json};

/// The file that has all params.
pub const PARAMS: &str = "params.json";

/// The names of all these files.
pub const NAMES: [&str; 6] = [
    "meta-data",
    "user-data",
    "vendor-data",
    "network-config",
    "ignition.json",
    PARAMS,
];

/// The param with the authorized SSH keys: a list, or a text with one key on each line.
const SSH_KEYS: &str = muster_input::params::ssh_keys::PARAM;

/// Where cloud-init finds these files on a disk. A client that fetches them below this path writes them there.
const ON_DISK: &str = "var/lib/cloud/seed/nocloud/";

/// The text at a path for a client with this address, if there is one.
/// YAML files are written as JSON, which is valid YAML.
pub fn text(
    state: &State,
    machine: &Machine,
    params: &Map<String, Value>,
    path: &str,
    client: IpAddr,
) -> Option<String> {
    let on_disk = path.strip_prefix(ON_DISK);
    let cloud_config = |value: Value| format!("#cloud-config\n{value:#}\n");
    let claimed = user_data(state, machine, params);
    Some(match on_disk.unwrap_or(path) {
        "meta-data" => {
            let mut meta = json!({"instance-id": machine.uuid});
            if let Some(name) = host_name(state, machine) {
                meta["local-hostname"] = name.into();
            }
            document(&meta)
        }
        "user-data" => match claimed {
            Some(text) => text.to_owned(),
            None => cloud_config(own_config(state, machine, params)),
        },
        // Cloud-init merges both, and lets the user data win.
        "vendor-data" if claimed.is_some() => cloud_config(own_config(state, machine, params)),
        "vendor-data" => cloud_config(json!({})),
        "network-config" => document(&network(state, machine, on_disk.is_some(), client)),
        "ignition.json" => document(&ignition(state, machine, ssh_keys(params), claimed)),
        PARAMS => document(&Value::Object(params.clone())),
        _ => return None,
    })
}

/// The user data that came with the claim or the install of a machine. A site may mean something else by a param of this name.
pub fn user_data<'a>(
    state: &State,
    machine: &Machine,
    params: &'a Map<String, Value>,
) -> Option<&'a str> {
    let text = params.get(MachineClaim::USER_DATA)?.as_str()?;
    let claim = state.claim_of(machine.uuid);
    let is_brought = claim.is_some_and(|claim| claim.sealed.contains_key(MachineClaim::USER_DATA))
        || state.has_secret_user_data(machine.uuid)
        // The site has declared the param as secure, so only its format tells.
        || machine.sealed.contains_key(MachineClaim::USER_DATA) && UserData::is_recognised(text);
    is_brought.then_some(text)
}

/// Whether the file at a path has this user data in it.
pub fn shows_user_data(path: &str, user_data: &str) -> bool {
    match path.strip_prefix(ON_DISK).unwrap_or(path) {
        "user-data" | PARAMS => true,
        "ignition.json" => is_ignition(user_data),
        _ => false,
    }
}

fn is_ignition(user_data: &str) -> bool {
    serde_json::from_str::<Value>(user_data).is_ok_and(|config| config["ignition"].is_object())
}

/// The host name and the keys, for cloud-init.
fn own_config(state: &State, machine: &Machine, params: &Map<String, Value>) -> Value {
    let mut config = json!({});
    if let Some(name) = host_name(state, machine) {
        config["hostname"] = name.as_str().into();
        if let Some(domain) = domain(state, machine) {
            config["fqdn"] = format!("{name}.{domain}").into();
        }
    }
    let keys = ssh_keys(params);
    if !keys.is_empty() {
        config[SSH_KEYS] = keys.into();
    }
    config
}

fn document(value: &Value) -> String {
    format!("{value:#}\n")
}

/// The first label of a machine's name, which may be a full domain name. None if it is not a valid host name.
fn host_name(state: &State, machine: &Machine) -> Option<String> {
    let label = machine.name.split('.').next()?;
    let is_other = |object: &Object| match object {
        Object::Machine(other) => other.uuid != machine.uuid,
        Object::Reservation(named) => state.kept_for(machine).all(|own| own != named.address),
        _ => false,
    };
    // `gpu_01` must not call itself like another host `gpu-01`. A name that is fine as it is keeps its letter case.
    let takes_hyphens =
        label.contains('_') && !state.namesakes(&machine.name).into_iter().any(is_other);
    options::is_host_name(&machine.name).then(|| match takes_hyphens {
        true => os_host_name(label),
        false => label.to_owned(),
    })
}

/// The domain from the machine's name, or else from the subnet of its lease or of its IPv6 address.
fn domain(state: &State, machine: &Machine) -> Option<String> {
    if let Some((_, domain)) = machine.name.split_once('.') {
        return Some(domain.to_owned());
    }
    let mut leases = state.leases_on_nics(machine);
    let of_ipv6 = || {
        let address = *state.taken_addresses6(machine).first()?;
        state.subnet6_with(address)?.domain_name.clone()
    };
    leases
        .find_map(|lease| state.subnet(&lease.subnet)?.domain_name.clone())
        .or_else(of_ipv6)
}

/// The network configuration: DHCP on every NIC, for addresses, routes and name servers. A client in an IPv6 subnet
/// gets DHCPv6 instead, because some OSes do not finish their boot while they wait for DHCPv4.
///
/// NICs keep their names, because the NIC that fetches this file is busy and cannot be renamed. The copy on disk is
/// read before any NIC is busy. It names the boot NIC, because cloud-init before 22.2 writes its files by the given
/// names. It does not name the others: cloud-init stops if a NIC that it should name is missing.
fn network(state: &State, machine: &Machine, on_disk: bool, client: IpAddr) -> Value {
    let ipv6 = match client.to_canonical() {
        IpAddr::V6(address) => state.served_subnet6(address).map(|_| address),
        IpAddr::V4(_) => None,
    };
    let in_use = match ipv6 {
        Some(address) => state.nic_at6(address),
        None => state.leases_on_nics(machine).find_map(|lease| lease.mac),
    };
    let boots = in_use
        .filter(|mac| ipv6.is_none() || machine.macs.contains(mac))
        .or(machine.macs.first().copied());
    let nics = machine.macs.iter().enumerate().map(|(position, mac)| {
        let name = format!("card{position}");
        let mut nic = json!({"match": {"macaddress": mac.to_string()}});
        if ipv6.is_some() {
            nic["dhcp6"] = true.into();
        } else {
            nic["dhcp4"] = true.into();
            nic["dhcp-identifier"] = "mac".into();
        }
        // The other NICs may be unplugged.
        nic["optional"] = (boots != Some(*mac)).into();
        if on_disk && boots == Some(*mac) {
            nic["set-name"] = name.as_str().into();
        }
        (name, nic)
    });
    json!({"version": 2, "ethernets": nics.collect::<Map<_, _>>()})
}

fn ignition(state: &State, machine: &Machine, keys: Vec<String>, user_data: Option<&str>) -> Value {
    let mut config = json!({"ignition": {"version": "3.3.0"}});
    // The values of a merged config win.
    if let Some(text) = user_data.filter(|text| is_ignition(text)) {
        let source = format!("data:;base64,{}", BASE64_STANDARD.encode(text));
        config["ignition"]["config"] = json!({"merge": [{"source": source}]});
    }
    if let Some(name) = host_name(state, machine) {
        config["storage"] = json!({"files": [{
            "path": "/etc/hostname",
            "mode": 0o644,
            "overwrite": true,
            "contents": {"source": format!("data:,{name}")},
        }]});
    }
    if !keys.is_empty() {
        config["passwd"] = json!({"users": [{"name": "core", "sshAuthorizedKeys": keys}]});
    }
    config
}

fn ssh_keys(params: &Map<String, Value>) -> Vec<String> {
    params.get(SSH_KEYS).map(keys_or_lines).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    const CLIENT: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn machine(name: &str) -> Machine {
        serde_json::from_value(json!({
            "name": name, "uuid": "6ba7b810-9dad-11d1-80b4-00c04fd430c8",
            "macs": ["52:54:00:00:00:50", "52:54:00:00:00:51"],
        }))
        .unwrap()
    }

    fn parsed(name: &str, params: &Value, path: &str) -> Value {
        let params = params.as_object().unwrap();
        let text = text(&State::default(), &machine(name), params, path, CLIENT).unwrap();
        serde_saphyr::from_str(&text).unwrap()
    }

    #[test]
    fn a_machine_is_told_its_name_its_keys_and_its_network() {
        let none = json!({});
        let meta = parsed("m1", &none, "meta-data");
        assert_eq!(meta["instance-id"], "6ba7b810-9dad-11d1-80b4-00c04fd430c8");
        assert_eq!(meta["local-hostname"], "m1");
        assert_eq!(parsed("m1", &none, "user-data"), json!({"hostname": "m1"}));
        let user = parsed("m1.lab.example", &none, "user-data");
        assert_eq!(user, json!({"hostname": "m1", "fqdn": "m1.lab.example"}));
        for keys in [
            json!(["ssh-ed25519 a", " b "]),
            json!("ssh-ed25519 a\n\nb\n"),
            json!(["ssh-ed25519 a\nb"]),
        ] {
            let params = json!({SSH_KEYS: keys});
            let expected = json!(["ssh-ed25519 a", "b"]);
            assert_eq!(parsed("m1", &params, "user-data")[SSH_KEYS], expected);
            let ignition = parsed("m1", &params, "ignition.json");
            assert_eq!(
                ignition["passwd"]["users"][0]["sshAuthorizedKeys"],
                expected
            );
        }
        let network = parsed("m1", &none, "network-config");
        let nic = &network["ethernets"]["card1"];
        assert_eq!(nic["match"]["macaddress"], "52:54:00:00:00:51");
        assert!(!network.to_string().contains("set-name"), "{network}");
        let network = parsed("m1", &none, "var/lib/cloud/seed/nocloud/network-config");
        assert_eq!(network["ethernets"]["card0"]["set-name"], "card0");
        let params = json!({"a": {"b": 1}});
        assert_eq!(parsed("m1", &params, "params.json"), params);
        assert_eq!(parsed("m1", &none, "vendor-data"), json!({}));
    }

    #[test]
    fn only_an_ignition_config_is_merged_into_the_default_one() {
        let merged = json!({"merge": [{"source": "data:;base64,eyJpZ25pdGlvbiI6e319"}]});
        for (data, expected) in [(r#"{"ignition":{}}"#, merged), ("#!/bin/sh", Value::Null)] {
            let config = ignition(&State::default(), &machine("m1"), Vec::new(), Some(data));
            assert_eq!(config["ignition"]["config"], expected);
            assert_eq!(shows_user_data("ignition.json", data), expected.is_object());
        }
    }

    #[test]
    fn user_and_vendor_data_say_what_they_are() {
        for name in ["user-data", "vendor-data"] {
            let text = text(&State::default(), &machine("m1"), &Map::new(), name, CLIENT).unwrap();
            assert!(text.starts_with("#cloud-config\n"), "{text}");
        }
        for (name, there) in NAMES
            .iter()
            .map(|name| (*name, true))
            .chain([("other", false)])
        {
            let text = text(&State::default(), &machine("m1"), &Map::new(), name, CLIENT);
            assert_eq!(text.is_some(), there, "{name}");
        }
    }
}
