//! Finds an install that needs a mirror with a host name, on a network where DHCP names no DNS server.

use std::net::IpAddr;

use muster_input::options;
use muster_storage::State;
use muster_storage::model::{Machine, Subnet, SubnetMode};
use reqwest::Url;

/// The DHCP option with the DNS servers.
const DNS_SERVERS: u8 = 6;

/// With one of these params, the installer may not need DHCP's DNS servers.
const OTHER_WAYS: [&str; 3] = ["http-proxy", "network", "network-hook"];

/// The warning, if the installer of this bootenv could not look up its mirror.
pub fn missing(state: &State, machine: &Machine, bootenv: &str) -> Option<String> {
    let param = |name: &str| state.plain_param(Some(machine), state.install_param(name));
    let medium = state.medium_of(bootenv, Some(machine))?;
    let chosen = param("mirror").and_then(|mirrors| mirrors.get(medium.os.as_ref()?)?.as_str());
    let mirror = Url::parse(chosen.or(medium.mirror.as_deref())?).ok()?;
    let host = mirror.domain()?;
    let subnets = possible_subnets(state, machine);
    let first = subnets.first()?;
    let has_other_way = OTHER_WAYS.into_iter().any(|name| param(name).is_some())
        || state.kept_for(machine).any(|address| {
            state
                .reservation_at(address)
                .is_some_and(|kept| has_dns_option(kept.options.keys()))
        });
    (!has_other_way && subnets.iter().all(|subnet| lacks_dns(subnet))).then(|| {
        format!(
            "its OS takes packages from {host}, but subnet `{0}` has no DNS servers; run \
             `muster subnets patch {0} -p 'dns_servers: [ADDRESS]'`",
            first.name
        )
    })
}

/// The subnet of the machine's address. A machine that has none yet may boot in any.
fn possible_subnets<'a>(state: &'a State, machine: &Machine) -> Vec<&'a Subnet> {
    match state.primary_address(machine, state.time()) {
        Some(IpAddr::V4(address)) => Vec::from_iter(state.subnet_with(&[address], address)),
        Some(IpAddr::V6(_)) => Vec::new(),
        None => state
            .all::<Subnet>()
            .filter(|subnet| subnet.mode != SubnetMode::Off)
            .collect(),
    }
}

fn lacks_dns(subnet: &Subnet) -> bool {
    let of_classes = subnet.classes.iter().flat_map(|class| class.options.keys());
    !matches!(subnet.mode, SubnetMode::Proxy | SubnetMode::Off)
        && subnet.dns_servers.is_empty()
        && !has_dns_option(subnet.options.keys().chain(of_classes))
}

fn has_dns_option<'a>(mut names: impl Iterator<Item = &'a String>) -> bool {
    names.any(|name| options::code_of(name) == Ok(DNS_SERVERS))
}
