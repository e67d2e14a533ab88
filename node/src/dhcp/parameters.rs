//! The options that a subnet gives its clients: network parameters, and boot data for clients that ask for it.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use muster_input::options::boot::{
    BOOT_FILE, BootSettings, SERVER_NAME, boots_from_muster, deciding, option,
};
use muster_input::options::{self, BadOption, is_template};
use muster_storage::State;
use muster_storage::model::{Member, Subnet, SubnetMode};
use muster_storage::state::{Layer, LayerSource};

use super::decide::PeerView;
use super::firmware::{self, Boot, Overrides};
use super::request::{Firmware, Request};
use crate::boot::first_loader::{FirstLoader, LoaderFiles, LoaderSource, peer_for};

const ROUTERS: u8 = 3;
const HOST_NAME: u8 = 12;
const VENDOR_OPTIONS: u8 = 43;
/// Classless static routes, under both option codes that clients use.
const ROUTES: [u8; 2] = [121, 249];

/// The vendor class of Debian's installer. It takes a boot file for its preseed.
const DEBIAN_INSTALLER: &str = "d-i";

/// Boot data, with what the site has set for the client; only for firmware, and for devices that are meant to get it.
pub fn boot(
    state: &State,
    request: &Request,
    subnet: &Subnet,
    mut layers: Vec<Layer<'_>>,
    view: &PeerView<'_>,
    proxy: bool,
) -> Option<Boot> {
    let client = &request.client;
    let vendor_options = vendor_options(request, subnet, &layers, view);
    layers.truncate(deciding(&layers).len());
    if request.firmware.is_none() {
        return for_device(request, subnet, view, layers).filter(|_| !proxy);
    }
    let mut overrides = Overrides {
        script_by_tftp: view.virtual_ip.is_some(),
        vendor_options,
        keeps_server_name: subnet.keep_option_66,
        site: configured(subnet, &layers, view),
        loader: None,
    };
    // The client goes on to its disk, or to a proxyDHCP server.
    if overrides.site.file.as_deref() == Some("") && !is_proxy_menu(request, subnet, &overrides) {
        return plain(&overrides.site, None).filter(|_| !proxy);
    }
    let loader = firmware::platform_of(request).map(|platform| {
        FirstLoader::of(
            state,
            client.mac,
            subnet.into(),
            platform,
            &loader_files(view),
        )
    });
    let is_loaded = overrides.site.file.is_none() && request.firmware != Some(Firmware::Ipxe);
    let (address, boot_port) = loader_server(
        state,
        request,
        subnet,
        view,
        loader.as_ref().filter(|_| is_loaded),
    );
    overrides.loader = loader.and_then(|loader| loader.special);
    firmware::boot(request, address, boot_port, &overrides, proxy)
}

/// Whether the client gets no configured option 43. That may be the menu of another boot server, which firmware and iPXE
/// would follow instead of loading Muster's file.
fn skips_menu(request: &Request, subnet: &Subnet, layers: &[Layer<'_>]) -> bool {
    subnet.exact_boot_data && request.firmware.is_some() && boots_from_muster(layers)
}

/// Whether a proxy has something for a PXE ROM that gets no file. A Raspberry Pi needs only its option 43.
fn is_proxy_menu(request: &Request, subnet: &Subnet, overrides: &Overrides) -> bool {
    let has_menu = overrides
        .vendor_options
        .as_ref()
        .is_some_and(|menu| !menu.is_empty());
    has_menu
        && overrides.site.is_exact
        && subnet.mode == SubnetMode::Proxy
        && request.firmware == Some(Firmware::Pxe)
}

/// Option 43 for firmware. That of the subnet and of the site is meant for other devices.
fn vendor_options(
    request: &Request,
    subnet: &Subnet,
    layers: &[Layer<'_>],
    view: &PeerView<'_>,
) -> Option<Vec<u8>> {
    if request.firmware.is_none() || skips_menu(request, subnet, layers) {
        return None;
    }
    let special = layers
        .iter()
        .filter(|layer| !matches!(layer.source, LayerSource::Subnet | LayerSource::Site));
    let (key, value) = option(special, VENDOR_OPTIONS)?;
    Some(written(key, value, view).ok()?.1)
}

/// The boot server and the file that layers name.
fn configured(subnet: &Subnet, layers: &[Layer<'_>], view: &PeerView<'_>) -> BootSettings {
    BootSettings::of(subnet, layers, |code, value| {
        rendered(code, value, view).ok()
    })
}

/// Boot data for a switch, a phone or a U-Boot board. It comes from its reservation and from the classes that name it,
/// and the options of its machine override theirs.
fn for_device(
    request: &Request,
    subnet: &Subnet,
    view: &PeerView<'_>,
    mut layers: Vec<Layer<'_>>,
) -> Option<Boot> {
    let is_installer = request.client.traits.vendor_class.as_deref() == Some(DEBIAN_INSTALLER);
    let names_it = |layer: &Layer<'_>| match layer.source {
        _ if subnet.boot_data_for_all => true,
        LayerSource::Reservation(_) => {
            let has = |code| option([layer], code).is_some();
            let has_field = layer.next_server.is_some() || layer.boot_file.is_some();
            has_field || has(SERVER_NAME) || has(BOOT_FILE)
        }
        LayerSource::Class(class) if is_installer => class
            .condition
            .vendor_classes
            .iter()
            .any(|it| it == DEBIAN_INSTALLER),
        LayerSource::Class(class) => class.names_its_clients(),
        LayerSource::Machine(_) | LayerSource::Subnet | LayerSource::Site => false,
    };
    if !layers.iter().any(names_it) {
        return None;
    }
    layers
        .retain(|it| names_it(it) || matches!(it.source, LayerSource::Machine(_)) && !is_installer);
    let usual = subnet
        .next_server
        .or(view.virtual_ip)
        .unwrap_or(view.address);
    plain(&configured(subnet, &layers, view), Some(usual))
}

/// [`firmware::plain`], unless nothing is configured.
fn plain(site: &BootSettings, usual: Option<Ipv4Addr>) -> Option<Boot> {
    Some(firmware::plain(site, usual)).filter(|boot| *boot != Boot::default())
}

/// Where a client fetches its loader. Without one it is the virtual IP or this node: iPXE gets its script there, and the
/// script itself names the nodes that have each file.
fn loader_server(
    state: &State,
    request: &Request,
    subnet: &Subnet,
    view: &PeerView<'_>,
    loader: Option<&FirstLoader>,
) -> (Ipv4Addr, u16) {
    let own = (view.address, view.boot_port);
    let shared = view.virtual_ip.map(|address| (address, view.boot_port));
    let holder_lacks = shared.map(|_| view.holder_lacks);
    match loader.map(|loader| loader.source(state, &loader_files(view), holder_lacks)) {
        None | Some(LoaderSource::VirtualIp) => shared.unwrap_or(own),
        Some(LoaderSource::ThisNode) => own,
        Some(LoaderSource::Peers(peers)) => {
            let reached =
                |peer: &Member| Some((address_for(request, subnet, peer)?, peer.boot_port));
            peer_for(request.client.mac, &peers, reached).unwrap_or(own)
        }
    }
}

fn loader_files<'a>(view: &PeerView<'a>) -> LoaderFiles<'a> {
    LoaderFiles {
        node: view.node,
        live: view.live,
        holds: view.holds,
        lacks: view.lacks,
    }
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
    layers: &[Layer<'_>],
    view: &PeerView<'_>,
) -> BTreeMap<u8, Vec<u8>> {
    let addresses = |list: &[Ipv4Addr]| Vec::from_iter(list.iter().flat_map(Ipv4Addr::octets));
    let mut parameters = BTreeMap::from([
        (1, subnet.cidr.netmask().octets().to_vec()),
        (
            28,
            options::broadcast_address(subnet.cidr).octets().to_vec(),
        ),
    ]);
    for layer in layers.iter().rev() {
        let fields = match layer.source {
            LayerSource::Subnet => {
                let machine = request
                    .client
                    .mac
                    .and_then(|mac| state.machine_with_mac(mac));
                vec![
                    (ROUTERS, addresses(&subnet.routers)),
                    (6, addresses(&subnet.dns_servers)),
                    (
                        15,
                        subnet.domain_name.clone().unwrap_or_default().into_bytes(),
                    ),
                    (
                        HOST_NAME,
                        machine
                            .map(|it| it.name.clone())
                            .unwrap_or_default()
                            .into_bytes(),
                    ),
                ]
            }
            LayerSource::Reservation(it) => {
                vec![(HOST_NAME, it.name.clone().unwrap_or_default().into_bytes())]
            }
            LayerSource::Machine(_) | LayerSource::Class(_) | LayerSource::Site => Vec::new(),
        };
        parameters.extend(fields.into_iter().filter(|(_, value)| !value.is_empty()));
        for (key, value) in layer.options {
            match written(key, value, view) {
                // Boot data, which not every client gets.
                Ok((SERVER_NAME | BOOT_FILE, _)) => {}
                Ok((code, value)) => drop(parameters.insert(code, value)),
                Err(problem) => {
                    tracing::debug!(subnet = subnet.name, error = %problem, "a DHCP option cannot be sent and is left out");
                }
            }
        }
    }
    if skips_menu(request, subnet, layers) {
        parameters.remove(&VENDOR_OPTIONS);
    }
    add_default_route(&mut parameters);
    parameters.retain(|code, value| {
        let wrong =
            *code == HOST_NAME && !std::str::from_utf8(value).is_ok_and(options::is_host_name);
        !value.is_empty() && !wrong
    });
    parameters
}

/// The options that the clients of a subnet get without requesting them.
pub fn always_sent(subnet: &Subnet) -> Vec<u8> {
    let keys = subnet.always_send.iter();
    keys.filter_map(|key| options::always_sent_code(key).ok())
        .collect()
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
