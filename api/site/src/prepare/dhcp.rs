//! Warnings about DHCP settings that are accepted, but may not do what people expect.

use std::net::Ipv4Addr;

use muster_input::options::boot::{BOOT_FILE, SERVER_NAME};
use muster_input::options::{self, WrittenOption};
use muster_storage::State;
use muster_storage::model::{Class, LeaseState, Object, Subnet, SubnetMode};
use muster_storage::state::addresses_in;

/// The option for routers.
const ROUTER: u8 = 3;

const VENDOR_OPTIONS: u8 = 43;

/// Warnings about `object`, which is stored or about to be.
pub(super) fn warnings(_: &State, object: &Object) -> Vec<String> {
    let mut warnings = Vec::new();
    let written = options::written(object);
    for (place, key, value) in &written {
        if is_host_name_option(key) && !value.is_empty() && !may_be_host_name(value) {
            let name = format!("`{value}` is not a valid host name");
            warnings.push(format!("{place}.{key}: {name}, so clients do not get it"));
        } else if options::may_be_octets(key)
            && !value.is_empty()
            && value.bytes().all(|it| it.is_ascii_digit())
        {
            warnings.push(format!(
                "{place}.{key}: clients get `{value}` as text; to send bytes, write them as 0x01040a or 01:04:0a"
            ));
        }
    }
    match object {
        Object::Machine(machine) if !options::is_host_name(&machine.name) => {
            warnings.push(format!(
                "name: `{}` is not a valid host name, so DHCP does not send it to the machine",
                machine.name
            ));
        }
        Object::Settings(settings) => {
            warnings.extend(settings.dhcp.classes.iter().flat_map(literal_stars))
        }
        Object::Subnet(subnet) => {
            warnings.extend(said_twice(subnet));
            warnings.extend(subnet.classes.iter().flat_map(literal_stars));
            if subnet.mode == SubnetMode::Proxy {
                warnings.extend(unsent_by_proxy(object));
            }
            let outside = subnet
                .routers
                .iter()
                .filter(|it| !subnet.cidr.contains(*it));
            warnings.extend(outside.map(|router| {
                format!(
                    "routers: {router} is not inside {}, so clients may not reach it",
                    subnet.cidr
                )
            }));
        }
        _ => {}
    }
    warnings
}

/// Unlike in a search, a `*` in a class is a wildcard only at the end. Changing that would change whom stored classes match.
fn literal_stars(class: &Class) -> impl Iterator<Item = String> {
    let (name, condition) = (&class.name, &class.condition);
    let patterns = condition
        .vendor_classes
        .iter()
        .chain(&condition.user_classes);
    let literal =
        patterns.filter(|pattern| pattern.strip_suffix('*').unwrap_or(pattern).contains('*'));
    literal.map(move |pattern| format!("class `{name}`: `*` is a wildcard only at the end, so `{pattern}` needs a real `*` in what the client sends; write the beginning in full, or match `architectures`"))
}

/// Warnings about addresses in `object` that something else uses.
pub(super) fn clashes(state: &State, object: &Object) -> Vec<String> {
    let mut warnings = Vec::new();
    match object {
        Object::Reservation(reservation) => {
            let address = reservation.address;
            if let Some(fixed) = state.withheld_from(reservation) {
                warnings.push(format!("{address} is {fixed}, and no client gets it"));
            } else if let Some(node) = state.node_with(address) {
                let name = &node.name;
                warnings.push(format!(
                    "{address} is the address of node `{name}`, so no other client gets it"
                ));
            }
        }
        Object::Subnet(subnet) => warnings.extend(in_use(state, subnet, &options::written(object))),
        _ => {}
    }
    warnings
}

/// Warns about the options of a reservation, a machine or the site, if only subnets in proxy mode could send them.
pub(super) fn behind_proxy(state: &State, object: &Object) -> Vec<String> {
    let is_proxied = || match object {
        Object::Reservation(reservation) => state.is_proxied(reservation.address),
        Object::Machine(_) | Object::Settings(_) => {
            let modes = state.all::<Subnet>().map(|subnet| subnet.mode);
            let mut serving = modes.filter(|mode| *mode != SubnetMode::Off).peekable();
            serving.peek().is_some() && serving.all(|mode| mode == SubnetMode::Proxy)
        }
        _ => false,
    };
    unsent_by_proxy(object)
        .filter(|_| is_proxied())
        .into_iter()
        .collect()
}

/// Names the options of an object that proxy mode does not send.
fn unsent_by_proxy(object: &Object) -> Option<String> {
    let is_for_all = matches!(object, Object::Subnet(_) | Object::Settings(_));
    let is_sent = |(place, key, _): &WrittenOption<'_>| match options::code_of(key) {
        Ok(SERVER_NAME | BOOT_FILE) | Err(_) => true,
        // PXE ROMs do not get that of the subnet or the site.
        Ok(VENDOR_OPTIONS) => !is_for_all || place.contains("classes["),
        Ok(code) => options::is_sent_by_proxy(code),
    };
    let written = options::written(object);
    let unsent = written
        .iter()
        .filter(|option| !option.2.is_empty() && !is_sent(option));
    let fields: Vec<String> = unsent
        .map(|(place, key, _)| format!("{place}.{key}"))
        .collect();
    (!fields.is_empty()).then(|| {
        format!(
            "{}: not sent in proxy mode, which sends only boot data and the options 17 and 208 to 211; set other \
             options on the DHCP server that hands out the addresses",
            fields.join(", ")
        )
    })
}

/// Warnings about conditions that name a class which does not exist.
pub(super) fn unknown_classes(state: &State, object: &Object) -> Vec<String> {
    match object {
        Object::Subnet(subnet) => Class::missing_in(&subnet.classes, &state.site_dhcp().classes),
        Object::Settings(settings) => Class::missing_in(&settings.dhcp.classes, &[]),
        _ => Vec::new(),
    }
}

fn is_host_name_option(key: &str) -> bool {
    options::code_of(key) == Ok(12)
}

fn may_be_host_name(value: &str) -> bool {
    options::is_template(value) || options::is_host_name(value)
}

/// Fields that have no effect, because an option sets the same thing.
fn said_twice(subnet: &Subnet) -> Vec<String> {
    let fields = [
        (3, "routers", subnet.routers.is_empty()),
        (6, "dns_servers", subnet.dns_servers.is_empty()),
        (15, "domain_name", subnet.domain_name.is_none()),
    ];
    let twice = fields.into_iter().filter_map(|(code, field, is_empty)| {
        let mut names = subnet.options.keys();
        let option = names.find(|name| options::code_of(name) == Ok(code))?;
        let text =
            format!("{field}: clients get `options.{option}` instead; keep only one of them");
        (!is_empty).then_some(text)
    });
    twice.collect()
}

/// The servers in a subnet, each with its field.
pub(super) fn servers(subnet: &Subnet, written: &[WrittenOption<'_>]) -> Vec<(String, Ipv4Addr)> {
    let lists = [
        ("dns_servers", subnet.dns_servers.as_slice()),
        ("foreign_servers", &subnet.foreign_servers),
        ("next_server", subnet.next_server.as_slice()),
    ];
    let fields = lists.into_iter().flat_map(|(place, addresses)| {
        let each = addresses.iter();
        each.map(move |address| (place.to_owned(), *address))
    });
    let mut servers: Vec<(String, Ipv4Addr)> = fields.collect();
    for (class, at) in subnet.classes.iter().zip(0..) {
        let place = || format!("classes[{at}].next_server");
        servers.extend(class.next_server.map(|address| (place(), address)));
    }
    servers.extend(in_options(written));
    servers
}

/// The servers in DHCP options, each with its field.
pub(super) fn in_options(written: &[WrittenOption<'_>]) -> Vec<(String, Ipv4Addr)> {
    let mut servers = Vec::new();
    let written = written
        .iter()
        .filter(|(_, key, _)| options::code_of(key) != Ok(ROUTER));
    for (place, key, value) in written {
        let addresses = addresses_in(value).map(|address| (format!("{place}.{key}"), address));
        servers.extend(addresses);
    }
    servers
}

/// Routers and servers whose addresses are leased to clients or reserved for them.
fn in_use(state: &State, subnet: &Subnet, written: &[WrittenOption<'_>]) -> Vec<String> {
    let leased_to = |address: Ipv4Addr| {
        let lease = &state.lease(address)?.object;
        (lease.state == LeaseState::Bound).then(|| lease.client.to_string())
    };
    let routers = subnet.routers.iter().filter_map(|address| {
        if state.is_reserved(*address) {
            return Some(format!("routers: {address} is reserved for a client, which will no longer get it"));
        }
        let client = leased_to(*address)?;
        Some(format!(
            "routers: {address} is leased to {client}, which gets another address at its next request"
        ))
    });
    let servers = servers(subnet, written)
        .into_iter()
        .filter_map(|(place, address)| {
            let client = leased_to(address).filter(|_| !state.is_reserved(address))?;
            Some(format!(
                "{place}: {address} is leased to {client}; if that is the server, reserve the address for it"
            ))
        });
    routers.chain(servers).collect()
}

/// Says where an object has boot data that only firmware gets.
pub(super) fn withheld(object: &Object) -> Option<String> {
    let places: Vec<String> = match object {
        Object::Machine(machine) => options::has_boot_data(&machine.options)
            .then(|| "options".to_owned())
            .into_iter()
            .collect(),
        Object::Subnet(subnet) if !subnet.boot_data_for_all => {
            let classes = subnet.classes.iter().enumerate().filter(|(_, class)| {
                let has_boot_data = class.next_server.is_some()
                    || class.boot_file.is_some()
                    || options::has_boot_data(&class.options);
                // Only firmware says its architecture.
                has_boot_data
                    && !class.names_its_clients()
                    && class.condition.architectures.is_empty()
            });
            let own = options::has_boot_data(&subnet.options).then(|| "options".to_owned());
            own.into_iter()
                .chain(subnet.next_server.map(|_| "next_server".to_owned()))
                .chain(subnet.boot_file.as_ref().map(|_| "boot_file".to_owned()))
                .chain(classes.map(|(at, _)| format!("classes[{at}]")))
                .collect()
        }
        _ => Vec::new(),
    };
    (!places.is_empty()).then(|| {
        format!(
            "{}: only PXE firmware, HTTP boot and iPXE always get this boot server and file; a switch or a U-Boot board needs \
             a class that names it in `vendor_classes`, `user_classes` or `macs`, and gets those of that class or of its machine; \
             or set `boot_data_for_all` in the subnet",
            places.join(", ")
        )
    })
}
