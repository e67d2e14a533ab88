//! The management controller of a machine, as people name it.

use std::fmt;
use std::net::Ipv6Addr;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{BmcSsh, Mac, Sha256};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::records::Sealed;
use crate::rules::{check_name, invalid, is_host};

/// The longest address, user or password, in bytes.
const TEXT_MAX: usize = 255;

/// What the id of a machine in a driver may have besides letters and digits.
const ID_SEPARATORS: [char; 5] = ['-', '_', '.', ':', '/'];

/// The BMC that powers a machine on and off.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Bmc {
    /// Its host name, IP address or URL. Or its MAC, if it has a lease from this cluster. With a `driver`: the
    /// machine's outlet, VM or MAC.
    #[schemars(extend("examples" = ["10.77.1.50"]))]
    pub address: String,
    /// The power driver of a machine that has no BMC. It needs no `user` and no `password`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["lab"]), transform = kept_by_put)]
    pub driver: Option<String>,
    /// The user with which nodes log in. It is empty only with a `driver`.
    #[serde(default)]
    #[schemars(skip_serializing_if = "String::is_empty", extend("examples" = ["root"]))]
    pub user: String,
    /// The password of this user. It is stored encrypted, and no answer shows it. A new address or certificate needs it
    /// again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["seven-green-herons"]))]
    pub password: Option<String>,
    /// The password, encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub password_sealed: Option<Sealed>,
    /// How nodes talk to it. Default: what the URL says; else Redfish if there is a `certificate`, and IPMI if not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["redfish"]))]
    pub protocol: Option<BmcProtocol>,
    /// The SHA-256 of its TLS certificate. By Redfish, the password goes to no other one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["6923dd1bc0460082c5d55a831908c24a282860b7f1cd6c2b79cf1bc8857c639c"]))]
    pub certificate: Option<Sha256>,
    /// Reach the serial console by SSH instead of IPMI. A change needs the password again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [{"vendor": "dell", "host_key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG"}]))]
    #[schemars(transform = kept_by_put)]
    pub ssh: Option<Box<BmcSsh>>,
    /// Boot by virtual media instead of PXE, also in claims, jobs and releases. This needs Redfish.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub virtual_media: bool,
    /// Do not poll it for its power state, health and firmware.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub no_polling: bool,
}

impl fmt::Debug for Bmc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Bmc({} at {})", self.user, self.address)
    }
}

/// How nodes talk to a BMC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum BmcProtocol {
    /// Redfish, over TLS.
    Redfish,
    /// IPMI 2.0.
    Ipmi,
}

impl BmcProtocol {
    /// The protocol that is named. Without one, it is Redfish if a certificate was accepted.
    pub fn in_use(named: Option<Self>, certificate: Option<Sha256>) -> Self {
        match (named, certificate) {
            (Some(protocol), _) => protocol,
            (None, Some(_)) => Self::Redfish,
            (None, None) => Self::Ipmi,
        }
    }
}

impl FromStr for BmcProtocol {
    type Err = String;

    /// Also reads the names that MAAS, Ironic and Metal3 have for their drivers.
    fn from_str(text: &str) -> Result<Self, String> {
        let word = text.trim().to_ascii_lowercase();
        match word.as_str() {
            "ipmi" | "ipmitool" | "ipmilan" | "lanplus" | "lan_2_0" => Ok(Self::Ipmi),
            "https" => Ok(Self::Redfish),
            _ if word == "http" || word.ends_with("+http") => {
                Err("plain HTTP would show the password to the network; use https://".to_owned())
            }
            _ if word.contains("redfish") => Ok(Self::Redfish),
            _ => Err(format!(
                "`{text}` is not a protocol of BMCs; use redfish or ipmi"
            )),
        }
    }
}

/// The parts of [`Bmc::address`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BmcAddress {
    /// Who it is.
    pub host: BmcHost,
    /// The port, if it is not that of the protocol.
    pub port: Option<u16>,
    /// What the scheme of a URL says.
    pub protocol: Option<BmcProtocol>,
    /// The path of the system, for a Redfish service that has several.
    pub system: Option<String>,
}

/// How a BMC is found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BmcHost {
    /// By a host name or an IP address.
    Name(String),
    /// By the lease of this MAC.
    Leased(Mac),
}

impl FromStr for BmcAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // The text is not repeated, because it has a password.
        if text.contains('@') {
            return Err("must not have a user or a password in it; give them apart".to_owned());
        }
        let (protocol, rest) = match text.split_once("://") {
            Some((scheme, rest)) => (Some(scheme.parse()?), rest),
            None => (None, text),
        };
        let wrong = || format!("`{text}` is not a host, a URL or a MAC; write it as in 10.77.1.50");
        let (place, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (host, port) = host_and_port(place).ok_or_else(wrong)?;
        let path = path
            .split(['#', '?'])
            .next()
            .unwrap_or_default()
            .trim_end_matches('/');
        let is_for_os = path.starts_with("/redfish/v1/Systems/");
        if protocol.is_none() && !path.is_empty() && !path.starts_with("/redfish")
            || !path.chars().all(|c| c.is_ascii_graphic())
        {
            return Err(wrong());
        }
        Ok(Self {
            host,
            port,
            protocol: protocol.or((!path.is_empty()).then_some(BmcProtocol::Redfish)),
            system: is_for_os.then(|| path.to_owned()),
        })
    }
}

fn host_and_port(text: &str) -> Option<(BmcHost, Option<u16>)> {
    if let Ok(mac) = text.parse() {
        return Some((BmcHost::Leased(mac), None));
    }
    let (host, port) = match text.rsplit_once(':') {
        Some((host, port)) if text.parse::<Ipv6Addr>().is_err() && !text.ends_with(']') => {
            (host, Some(port.parse().ok().filter(|port| *port != 0)?))
        }
        _ => (text, None),
    };
    let host = host.trim_start_matches('[').trim_end_matches(']');
    // The resolver would read `10.1.5` and `010.1.1.5` as other addresses than people mean.
    let is_numbers = host.chars().all(|c| c.is_ascii_digit() || c == '.');
    let is_valid = match is_numbers {
        true => host.parse::<std::net::Ipv4Addr>().is_ok(),
        false => is_host(host.trim_end_matches('.')),
    };
    is_valid.then(|| (BmcHost::Name(host.to_ascii_lowercase()), port))
}

impl Bmc {
    /// Why all else that a BMC does is refused.
    pub const ONLY_POWER: &str = "this needs a BMC, and the machine has only a power driver";

    /// The parts of its address, with the protocol if that is said anywhere.
    pub fn place(&self) -> Result<BmcAddress, String> {
        if self.driver.is_some() {
            return Err(Self::ONLY_POWER.to_owned());
        }
        let place: BmcAddress = self.address.parse()?;
        match (place.protocol, self.protocol) {
            (Some(one), Some(other)) if one != other => {
                Err("its URL and `protocol` name different protocols; leave out one".to_owned())
            }
            (one, other) => Ok(BmcAddress {
                protocol: one.or(other),
                ..place
            }),
        }
    }

    /// The same text for all spellings of its address.
    pub fn key(&self) -> Option<String> {
        if let Some(driver) = &self.driver {
            // Services may take `03` for `3`, and `A/1` for `a-1`.
            let parts = self
                .address
                .split(ID_SEPARATORS)
                .filter(|part| !part.is_empty());
            let parts = Vec::from_iter(parts.map(|part| part.trim_start_matches('0')));
            return Some(format!(
                "driver:{driver} {}",
                parts.join("-").to_ascii_lowercase()
            ));
        }
        let place = self.place().ok()?;
        let host = match place.host {
            BmcHost::Name(name) => name,
            BmcHost::Leased(mac) => mac.to_string(),
        };
        let port = place
            .port
            .filter(|it| ![443, 623].contains(it))
            .unwrap_or(0);
        Some(format!(
            "{host} {port} {}",
            place.system.unwrap_or_default()
        ))
    }

    fn against_with_driver(&self, driver: &str) -> Vec<Rejection> {
        let mut found = Vec::from_iter(check_name("bmc.driver", driver).err());
        let id = &self.address;
        // It becomes a part of a URL, in which it must not lead to another path.
        let is_id = id.len() <= TEXT_MAX
            && id.starts_with(|first: char| first.is_ascii_alphanumeric())
            && id
                .chars()
                .all(|letter| letter.is_ascii_alphanumeric() || ID_SEPARATORS.contains(&letter))
            && !id.contains("..");
        if !is_id {
            found.push(invalid("bmc.address", "must be an outlet, a VM or a MAC: letters and digits, with `-`, `_`, `.`, `:` or `/` between them"));
        }
        let only_of_bmcs = [
            ("bmc.user", !self.user.is_empty()),
            (
                "bmc.password",
                self.password.is_some() || self.password_sealed.is_some(),
            ),
            ("bmc.protocol", self.protocol.is_some()),
            ("bmc.certificate", self.certificate.is_some()),
            ("bmc.ssh", self.ssh.is_some()),
            ("bmc.virtual_media", self.virtual_media),
        ];
        for (field, _) in only_of_bmcs.into_iter().filter(|(_, is_set)| *is_set) {
            found.push(invalid(
                field,
                "is only for a BMC; set it or `bmc.driver` to null",
            ));
        }
        found
    }

    /// The reasons not to write it.
    pub fn against(&self) -> Vec<Rejection> {
        if let Some(driver) = &self.driver {
            return self.against_with_driver(driver);
        }
        let texts = [
            ("bmc.address", Some(&self.address)),
            ("bmc.user", Some(&self.user)),
            ("bmc.password", self.password.as_ref()),
        ];
        let is_wrong = |text: &String| {
            !(1..=TEXT_MAX).contains(&text.len()) || text.contains(char::is_control)
        };
        let wrong = texts
            .into_iter()
            .filter(|(_, text)| text.is_some_and(is_wrong));
        let problem = format!("must have 1 to {TEXT_MAX} bytes, on one line");
        let mut found = Vec::from_iter(wrong.map(|(field, _)| invalid(field, &problem)));
        if found.is_empty() {
            found.extend(self.place().err().map(|why| invalid("bmc.address", &why)));
        }
        if self.virtual_media
            && self
                .place()
                .is_ok_and(|place| place.protocol == Some(BmcProtocol::Ipmi))
        {
            found.push(invalid(
                "bmc.virtual_media",
                "needs Redfish, but the BMC is used by IPMI",
            ));
        }
        found.extend(self.ssh.as_deref().and_then(BmcSsh::against));
        found
    }
}
