//! The `options` of a subnet: which of them a client gets, and in which form. It does no I/O.

use std::net::Ipv6Addr;

use muster_input::options::is_template;
use muster_input::options6::{self, BYTES_MAX, HEADER_BYTES};
use muster_storage::State;
use muster_storage::model::Subnet6;

use super::message::{Dhcp6Options, Message, MessageType, code};

/// The flags of option 39 (RFC 4704 §4.1). S: the server enters the name into DNS. O: it does not do what the client has
/// asked for. N: it enters nothing.
const BY_SERVER: u8 = 1;
const OVERRIDDEN: u8 = 2;
const NO_UPDATES: u8 = 4;

/// The options for one reply, as they are written in the subnet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SubnetOptions {
    /// Each code with its value, which may be a template.
    values: Vec<(u16, String)>,
    /// The domain for a host name that has none.
    domain: Option<String>,
    fqdn_flags: u8,
}

impl SubnetOptions {
    /// The options that a client has requested. Firmware keeps the boot URL that Muster has chosen for it.
    pub fn requested(
        state: &State,
        subnet: &Subnet6,
        request: &Message,
        address: Ipv6Addr,
        is_firmware: bool,
    ) -> Self {
        use MessageType::{Confirm, Decline, Release};
        if subnet.options.is_empty() || matches!(request.kind, Confirm | Release | Decline) {
            return Self::default();
        }
        let (requested, _) = request
            .options
            .get(code::OPTION_REQUEST)
            .unwrap_or_default()
            .as_chunks();
        let own_fqdn = request.options.get(code::CLIENT_FQDN);
        let is_wanted = |option: u16| match option {
            // All clients get the domain of the subnet, which this replaces.
            code::DOMAIN_LIST => true,
            code::BOOT_URL | code::BOOT_ARGUMENTS if is_firmware => false,
            code::CLIENT_FQDN if own_fqdn.is_some() => true,
            _ => requested.contains(&option.to_be_bytes()),
        };
        let values = subnet.options.iter().filter_map(|(key, value)| {
            let option = options6::code_of(key)
                .ok()
                .filter(|option| is_wanted(*option))?;
            Some((option, value.clone()))
        });
        let zone = state.zone_of_subnet6(subnet);
        let has_name = zone.is_some_and(|zone| state.name_of_address6(zone, address).is_some());
        Self {
            values: values.collect(),
            domain: subnet.domain_name.clone(),
            fqdn_flags: fqdn_flags(own_fqdn, has_name),
        }
    }

    /// The values that must be rendered first.
    pub fn templates(&self) -> impl Iterator<Item = &str> {
        let values = self.values.iter().map(|(_, value)| value.as_str());
        values.filter(|value| is_template(value))
    }

    /// Adds the options to a reply. `rendered` has a result for each of the [templates](Self::templates). Returns why options
    /// were left out: the client still gets its address.
    pub fn add_to(
        &self,
        reply: &mut Dhcp6Options,
        rendered: Vec<Result<String, String>>,
    ) -> Vec<String> {
        let mut rendered = rendered.into_iter();
        let (mut room, mut problems) = (BYTES_MAX, Vec::new());
        for (option, value) in &self.values {
            let text = if is_template(value) {
                rendered
                    .next()
                    .unwrap_or_else(|| Err("its template was not rendered".to_owned()))
            } else {
                Ok(value.clone())
            };
            match text.and_then(|text| self.encode(*option, text.trim())) {
                Ok(bytes) if bytes.is_empty() => reply.0.retain(|sent| sent.code != *option),
                Ok(bytes) if HEADER_BYTES + bytes.len() <= room => {
                    room -= HEADER_BYTES + bytes.len();
                    reply.0.retain(|sent| sent.code != *option);
                    reply.push(*option, bytes);
                }
                Ok(_) => problems.push(format!("option {option}: it does not fit into the reply")),
                Err(problem) => problems.push(format!("option {option}: {problem}")),
            }
        }
        problems
    }

    fn encode(&self, option: u16, text: &str) -> Result<Vec<u8>, String> {
        let encode = |text| options6::encode(option, text).map_err(|problem| problem.to_string());
        if option != code::CLIENT_FQDN || text.is_empty() {
            return encode(text);
        }
        let name = match &self.domain {
            Some(domain) if !text.contains('.') => format!("{text}.{domain}"),
            _ => text.to_owned(),
        };
        Ok([vec![self.fqdn_flags], encode(&name)?].concat())
    }
}

/// Muster has the names of machines in DNS whatever they ask for, and enters no others.
fn fqdn_flags(own_fqdn: Option<&[u8]>, has_name: bool) -> u8 {
    let asked = own_fqdn.and_then(<[u8]>::first);
    let is_overridden = asked.is_some_and(|flags| (flags & BY_SERVER != 0) != has_name);
    let flags = if has_name { BY_SERVER } else { NO_UPDATES };
    if is_overridden {
        flags | OVERRIDDEN
    } else {
        flags
    }
}
