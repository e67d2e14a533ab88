//! What holds in all of the files, wherever it stands: the site's own options, and which clients have a `host`.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::Ipv4Net;
use muster_input::options;
use muster_model::{Mac, MacPattern};

use super::syntax::Statement;
use crate::dhcp::clients::Clients;
use crate::dhcp::comparisons::{IPXE, Sent};
use crate::dhcp::values::Type;
use crate::lookup;

/// The option spaces that dhcpd has by itself.
const BUILT_IN_SPACES: [&str; 9] = [
    "agent",
    "dhcp6",
    "fqdn",
    "isc",
    "nwip",
    "server",
    "vendor",
    "vendor-class",
    "vsio",
];

/// An option or a sub-option that the site defines.
pub struct OwnOption {
    pub code: u8,
    pub types: Vec<Type>,
}

pub struct Definitions {
    options: BTreeMap<String, OwnOption>,
    /// For an option space, the option that holds its sub-options.
    pub outer_options: BTreeMap<String, u8>,
    /// Spaces with wide codes or lengths, and those inside another space.
    unusual_spaces: BTreeSet<String>,
    /// The clients that have a `host`, whichever network its address is in. Pools and `if` call these known.
    pub known: Clients,
    /// The clients whose `host` counts in their network. Outside of pools, `deny unknown-clients` spares only these.
    pub with_host_here: Clients,
    /// The NICs of the hosts that have an address.
    pub fixed_macs: BTreeSet<MacPattern>,
    /// Whether any statement tells known clients from others.
    pub asks_for_known: bool,
}

impl Definitions {
    pub fn of(statements: &[Statement]) -> Self {
        let mut all = Vec::new();
        for statement in statements {
            statement.visit(&mut |inner| all.push(inner));
        }
        let mut definitions = Self {
            options: BTreeMap::new(),
            outer_options: BTreeMap::new(),
            unusual_spaces: BTreeSet::from(BUILT_IN_SPACES.map(str::to_owned)),
            known: Clients::NOBODY,
            with_host_here: Clients::NOBODY,
            fixed_macs: BTreeSet::new(),
            asks_for_known: false,
        };
        for statement in &all {
            definitions.add(statement);
        }
        definitions.add_hosts(&all);
        definitions
    }

    pub fn own_option(&self, name: &str) -> Option<&OwnOption> {
        self.options.get(name)
    }

    /// Whether the sub-options of a space are sent as code, length and value, right inside an option.
    pub fn is_plain_space(&self, space: &str) -> bool {
        !self.unusual_spaces.contains(space)
    }

    /// The code of the option in which a client sends or gets what has this name.
    pub fn code(&self, name: &str) -> Option<u8> {
        if let Some((space, _)) = name.split_once('.') {
            // iPXE sends its sub-options together, so each stands for the whole option.
            let outer = self.outer_options.get(space).copied();
            return outer.filter(|code| *code == IPXE);
        }
        let own = self.own_option(name).map(|option| option.code);
        let number = name
            .strip_prefix("option-")
            .or(name.strip_prefix("unknown-"));
        own.or_else(|| options::number_of(name))
            .or_else(|| number?.parse().ok())
    }

    /// What a condition means by the name of an option.
    pub fn sent(&self, name: &str) -> Option<Sent> {
        let code = self.code(name)?;
        // The only sub-options that have a code are those of iPXE.
        if name.contains('.') {
            return Some(Sent::IpxeFeature(self.own_option(name)?.code));
        }
        Some(Sent::Option(code))
    }

    fn add(&mut self, statement: &Statement) {
        let words = statement.words();
        let is_about_known = |word: &&str| word.trim_end_matches("-clients").ends_with("known");
        self.asks_for_known |= words.iter().any(is_about_known);
        match words[..] {
            ["option", "space", space, ref layout @ ..] if has_wide_fields(layout) => {
                self.unusual_spaces.insert(space.to_owned());
            }
            ["option", name, "code", code, "=", ref form @ ..] => self.add_option(name, code, form),
            _ => {}
        }
    }

    fn add_option(&mut self, name: &str, code: &str, form: &[&str]) {
        let code = code.parse::<u8>().ok();
        if let [.., "encapsulate", space] = *form {
            match code {
                Some(code) if form.len() == 2 && !name.contains('.') => {
                    self.outer_options.insert(space.to_owned(), code);
                }
                _ => {
                    self.unusual_spaces.insert(space.to_owned());
                }
            }
        }
        if let Some(code) = code {
            let types = form.iter().copied().filter_map(type_of).collect();
            self.options
                .insert(name.to_owned(), OwnOption { code, types });
        }
    }

    fn add_hosts(&mut self, all: &[&Statement]) {
        let networks = Vec::from_iter(all.iter().copied().filter_map(network));
        let mut roaming = Vec::new();
        // Those that can ask in a network in which they have no reservation.
        let mut away = Vec::new();
        for host in all.iter().filter(|statement| statement.first() == "host") {
            let Some(mac) = host.inner().iter().find_map(nic) else {
                continue;
            };
            if host.has("fixed-address") {
                self.fixed_macs.insert(mac);
            } else {
                roaming.push(mac);
            }
            if !matches!(networks[..], [only] if has_address_in(host, only)) {
                away.push(mac);
            }
        }
        self.known = Clients::reserved().or(Clients::macs(away));
        self.with_host_here = Clients::reserved().or(Clients::macs(roaming));
    }
}

/// The network of a `subnet`.
pub fn network(statement: &Statement) -> Option<Ipv4Net> {
    let ["subnet", address, "netmask", mask] = statement.words()[..] else {
        return None;
    };
    let cidr = Ipv4Net::with_netmask(lookup::address(address)?, lookup::address(mask)?).ok()?;
    (cidr.addr() == cidr.network()).then_some(cidr)
}

fn nic(statement: &Statement) -> Option<MacPattern> {
    let ["hardware", "ethernet", mac] = statement.words()[..] else {
        return None;
    };
    mac.parse::<Mac>().ok().map(MacPattern::from)
}

fn has_address_in(host: &Statement, cidr: Ipv4Net) -> bool {
    let statements = host.inner().iter();
    let lists = statements.filter(|inner| inner.first() == "fixed-address");
    let mut addresses = lists.flat_map(Statement::words).filter_map(lookup::address);
    addresses.any(|address| cidr.contains(&address))
}

/// Reads the end of `option space x code width 2 length width 1`.
fn has_wide_fields(layout: &[&str]) -> bool {
    layout
        .windows(2)
        .any(|pair| matches!(*pair, ["width", bytes] if bytes != "1"))
}

/// The type that a word of a definition stands for. Words such as `array of` only say that types repeat.
fn type_of(word: &str) -> Option<Type> {
    match word {
        "ip-address" => Some(Type::Address),
        "text" | "domain-name" => Some(Type::Text),
        "string" | "encapsulate" => Some(Type::Bytes),
        "boolean" => Some(Type::Bool),
        "domain-list" => Some(Type::Domains),
        "8" => Some(Type::Number(1)),
        "16" => Some(Type::Number(2)),
        "32" => Some(Type::Number(4)),
        _ => None,
    }
}
