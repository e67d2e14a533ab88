//! The options that a subnet gives its clients: network parameters, and boot data for clients that ask for it.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use muster_render::options::{self, BadOption, is_template};
use muster_storage::State;
use muster_storage::model::{Class, Member, Sha256, Subnet};
use muster_storage::state::{SignedLoader, UsualLoader};

use super::decide::PeerView;
use super::firmware::{self, Boot, Overrides};
use super::request::{Firmware, Request};
use crate::boot::loaders::{names, standard};

const ROUTERS: u8 = 3;
const HOST_NAME: u8 = 12;
const VENDOR_OPTIONS: u8 = 43;
const BOOT_SERVER_NAME: u8 = 66;
const BOOT_FILE: u8 = 67;
/// Classless static routes, under both option codes that clients use.
const ROUTES: [u8; 2] = [121, 249];

/// The vendor class of Debian's installer. It takes a boot file for its preseed.
const DEBIAN_INSTALLER: &str = "d-i";

/// Boot data, with what the subnet, the client's classes and its machine override; only for firmware, and for devices
/// that a class names.
pub fn boot(
    state: &State,
    request: &Request,
    subnet: &Subnet,
    view: &PeerView<'_>,
    proxy: bool,
) -> Option<Boot> {
    if request.firmware.is_none() {
        return for_device(state, request, subnet, view).filter(|_| !proxy);
    }
    let client = &request.client;
    let is = |code: u8| move |(key, _): &(&str, &str)| options::code_of(key) == Ok(code);
    let text = |code: u8| {
        let (_, value) = state.options_of(client, subnet).filter(is(code)).last()?;
        rendered(code, value, view).ok()
    };
    // Option 43 of the subnet itself is meant for other devices, not for PXE ROMs.
    let vendor_options = || {
        let special = state.special_options_of(client, subnet);
        let (key, value) = special.filter(is(VENDOR_OPTIONS)).last()?;
        written(key, value, view).ok().map(|(_, value)| value)
    };
    let chosen = firmware::platform_of(request)
        .and_then(|platform| state.loader(client.mac, subnet, platform));
    let signed = signed_loader(state, request, subnet, view, chosen.is_some());
    let in_medium = signed.as_ref().and_then(|signed| signed.sha256);
    let overrides = Overrides {
        next_server: state.next_server_of(client, subnet),
        server_name: text(BOOT_SERVER_NAME),
        file: text(BOOT_FILE),
        loader: signed.map(|it| it.loader).or_else(|| chosen.cloned()),
        script_by_tftp: view.service_address.is_some(),
        vendor_options: vendor_options(),
    };
    let (address, boot_port) =
        loader_server(state, request, subnet, view, &overrides, in_medium.as_ref());
    firmware::boot(request, address, boot_port, &overrides, proxy)
}

/// Boot data for a switch, a phone or a U-Boot board. It comes from the classes that name the client, and the options
/// of its machine override theirs.
fn for_device(
    state: &State,
    request: &Request,
    subnet: &Subnet,
    view: &PeerView<'_>,
) -> Option<Boot> {
    let client = &request.client;
    let is_installer = client.traits.vendor_class.as_deref() == Some(DEBIAN_INSTALLER);
    let is_meant = |class: &&Class| match is_installer {
        true => class
            .condition
            .vendor_classes
            .iter()
            .any(|it| it == DEBIAN_INSTALLER),
        false => class.names_its_clients(),
    };
    let classes = state.classes_of(client, subnet).map(|(_, class)| class);
    let has_boot_data =
        |class: &&Class| class.next_server.is_some() || options::has_boot_data(&class.options);
    let classes: Vec<&Class> = classes.filter(is_meant).collect();
    classes.first()?;
    let machine = client.mac.and_then(|mac| state.machine_with_mac(mac));
    let own = machine.filter(|_| !is_installer).map(|it| &it.options);
    if !classes.iter().any(has_boot_data) && !own.is_some_and(options::has_boot_data) {
        return None;
    }
    let text = |code: u8| {
        let mut all = own
            .into_iter()
            .chain(classes.iter().map(|it| &it.options))
            .flatten();
        let (_, value) = all.find(|(key, _)| options::code_of(key) == Ok(code))?;
        rendered(code, value, view).ok()
    };
    let (server_name, file) = (text(BOOT_SERVER_NAME), text(BOOT_FILE).unwrap_or_default());
    let needs_server = !file.is_empty() && !file.contains("://") && server_name.is_none();
    let server = classes.iter().find_map(|it| it.next_server);
    let server = server.or_else(|| server_name.as_deref()?.parse().ok());
    Some(Boot {
        server: server.or(needs_server.then(|| {
            subnet
                .next_server
                .or(view.service_address)
                .unwrap_or(view.address)
        })),
        server_name,
        file,
        options: Vec::new(),
    })
}

/// The shim or GRUB of a medium, if the client is to load that.
fn signed_loader(
    state: &State,
    request: &Request,
    subnet: &Subnet,
    view: &PeerView<'_>,
    is_chosen: bool,
) -> Option<SignedLoader> {
    let platform = firmware::platform_of(request).filter(|it| it.is_uefi64())?;
    let is_missing = |name| (view.lacks)(name) && state.artifact(name).is_none();
    let usual = match is_chosen {
        true => UsualLoader::Chosen,
        false if names(standard(platform).name).all(is_missing) => UsualLoader::Missing,
        false => UsualLoader::Ipxe,
    };
    state.signed_loader((request.client.mac?, Some(subnet)), platform.arch(), usual)
}

/// Where a client fetches its loader: from the service address, or from this node, if it has the file. Otherwise from another
/// node that has the artifact, or whose loader directory should have the file. iPXE gets its script
/// from this node, and the script itself names the nodes that have each file.
fn loader_server(
    state: &State,
    request: &Request,
    subnet: &Subnet,
    view: &PeerView<'_>,
    overrides: &Overrides,
    in_medium: Option<&Sha256>,
) -> (Ipv4Addr, u16) {
    let own = (view.address, view.boot_port);
    let shared = view.service_address.map(|it| (it, view.boot_port));
    let loads = overrides.file.is_none() && request.firmware != Some(Firmware::Ipxe);
    let Some(platform) = firmware::platform_of(request).filter(|_| loads) else {
        return shared.unwrap_or(own);
    };
    let loader = firmware::loader(platform, overrides.loader.as_ref());
    let mut artifacts = names(loader).filter_map(|name| state.artifact(name));
    let artifact = in_medium.or_else(|| Some(&artifacts.next()?.sha256));
    let is_file = !loader.contains('/');
    // Any holder can send an artifact, if need be from a peer.
    if let Some(shared) =
        shared.filter(|_| artifact.is_some() || !is_file || !names(loader).all(view.holder_lacks))
    {
        return shared;
    }
    let is_here = match artifact {
        _ if is_file && names(loader).any(|name| !(view.lacks)(name)) => true,
        Some(sha256) => (view.holds)(view.node, sha256),
        // A URL, or a file that is not uploaded yet: no node has it.
        None => !is_file,
    };
    if is_here {
        return own;
    }
    let others = state
        .members()
        .filter(|it| it.id != view.node && (view.live)(it.id));
    let holders: Vec<(Ipv4Addr, u16)> = others
        .filter(|member| artifact.is_none_or(|sha256| (view.holds)(member.id, sha256)))
        .filter_map(|member| Some((address_for(request, subnet, member)?, member.boot_port)))
        .collect();
    // Spreads the clients over all these nodes.
    let turn = request.client.mac.map_or(0, |mac| usize::from(mac.0[5]));
    let chosen = turn.checked_rem(holders.len());
    chosen
        .and_then(|chosen| holders.get(chosen).copied())
        .unwrap_or(own)
}

/// The address at which a client reaches another node: in its own network, or behind a relay the advertised one.
fn address_for(request: &Request, subnet: &Subnet, member: &Member) -> Option<Ipv4Addr> {
    let advertised = match member.address {
        IpAddr::V4(address) if request.relayed() => Some(address),
        _ => None,
    };
    member.address_in(&subnet.cidr).or(advertised)
}

/// Network parameters by code. If an option cannot be sent, only that one is left out.
pub fn network(
    state: &State,
    request: &Request,
    subnet: &Subnet,
    view: &PeerView<'_>,
) -> BTreeMap<u8, Vec<u8>> {
    let addresses = |list: &[Ipv4Addr]| -> Vec<u8> {
        list.iter().flat_map(|address| address.octets()).collect()
    };
    let domain = subnet.domain_name.clone().unwrap_or_default();
    let mut parameters = BTreeMap::from([
        (1, subnet.cidr.netmask().octets().to_vec()),
        (3, addresses(&subnet.routers)),
        (6, addresses(&subnet.dns_servers)),
        (15, domain.into_bytes()),
        (28, subnet.cidr.broadcast().octets().to_vec()),
    ]);
    let machine = request
        .client
        .mac
        .and_then(|mac| state.machine_with_mac(mac));
    if let Some(machine) = machine {
        parameters.insert(HOST_NAME, machine.name.clone().into_bytes());
    }
    for (key, value) in state.options_of(&request.client, subnet) {
        match written(key, value, view) {
            // Boot data, which not every client gets.
            Ok((BOOT_SERVER_NAME | BOOT_FILE, _)) => {}
            Ok((code, value)) => {
                parameters.insert(code, value);
            }
            Err(problem) => {
                tracing::debug!(subnet = subnet.name, error = %problem, "a DHCP option cannot be sent and is left out");
            }
        }
    }
    add_default_route(&mut parameters);
    parameters.retain(|code, value| {
        let wrong =
            *code == HOST_NAME && !std::str::from_utf8(value).is_ok_and(options::is_host_name);
        !value.is_empty() && !wrong
    });
    parameters
}

/// Clients that understand classless routes ignore the option with the routers (RFC 3442). So they
/// need a default route among the classless ones.
fn add_default_route(parameters: &mut BTreeMap<u8, Vec<u8>>) {
    let routers = parameters.get(&ROUTERS);
    let Some(router) = routers.and_then(|it| it.first_chunk::<4>()).copied() else {
        return;
    };
    for code in ROUTES {
        if let Some(routes) = parameters.get_mut(&code)
            && options::has_default_route(routes) == Some(false)
        {
            routes.push(0);
            routes.extend(router);
        }
    }
}

fn written(key: &str, value: &str, view: &PeerView<'_>) -> Result<(u8, Vec<u8>), BadOption> {
    let code = options::code_of(key)?;
    let text = rendered(code, value, view)?;
    Ok((code, options::encode(code, &text)?))
}

fn rendered(code: u8, value: &str, view: &PeerView<'_>) -> Result<String, BadOption> {
    if is_template(value) {
        (view.render)(value).map_err(|problem| BadOption::Template { code, problem })
    } else {
        Ok(value.to_owned())
    }
}
