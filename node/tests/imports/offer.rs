//! Reads an offer as a client does, and says what counts as a difference between two.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::Ipv4Addr;

use muster_import::Field;
use muster_input::options;

use crate::clients::AskingClient;
use crate::world::{NODE, Read};

const DOMAIN_NAME: u8 = 15;
const BROADCAST_ADDRESS: u8 = 28;
const VENDOR_OPTIONS: u8 = 43;
const LEASE_TIME: u8 = 51;
const SERVER_IDENTIFIER: u8 = 54;
const SERVER_NAME: u8 = 66;
const BOOT_FILE: u8 = 67;

/// Options of the exchange itself, echoes, and those that are compared as lease time and boot data.
const NOT_COMPARED: [u8; 11] = [51, 52, 53, 54, 58, 59, 61, 66, 67, 82, 97];

/// Muster's own option 43 for PXE ROMs: load the file, and show no menu.
const NO_MENU: [u8; 4] = [6, 1, 8, 255];

/// The pools of the grammars lie within the addresses 100 to 149, and 150 to 199.
const POOL_SIZE: u8 = 50;

pub struct Offer {
    pub address: Ipv4Addr,
    pub next_server: Option<Ipv4Addr>,
    /// The fields `sname` and `file`.
    server_name: Option<String>,
    file: Option<String>,
    options: BTreeMap<u8, Vec<u8>>,
}

impl Offer {
    /// Clients take large packets, so the header never has options in it.
    pub fn read(bytes: Vec<u8>) -> Self {
        let read = Read::bytes(bytes);
        Self {
            address: read.address(16),
            next_server: Some(read.address(20)).filter(|address| !address.is_unspecified()),
            server_name: text_of(&read.bytes[44..108]),
            file: text_of(&read.bytes[108..236]),
            options: BTreeMap::from_iter(read.options),
        }
    }

    fn pool(&self) -> [u8; 4] {
        let mut octets = self.address.octets();
        octets[3] /= POOL_SIZE;
        octets
    }

    fn four_octets(&self, code: u8) -> Option<[u8; 4]> {
        self.options.get(&code)?.first_chunk().copied()
    }

    fn lease_secs(&self) -> Option<u32> {
        self.four_octets(LEASE_TIME).map(u32::from_be_bytes)
    }

    fn text(&self, code: u8) -> Option<String> {
        text_of(self.options.get(&code)?)
    }

    /// The file of a client that looks into the header first.
    pub fn boot_file(&self) -> Option<String> {
        self.file.clone().or(self.text(BOOT_FILE))
    }

    /// The file of a client that looks at the option first.
    fn boot_file_option(&self) -> Option<String> {
        self.text(BOOT_FILE).or(self.file.clone())
    }

    fn server_name_option(&self) -> Option<String> {
        self.text(SERVER_NAME).or(self.server_name.clone())
    }

    /// Where the client loads its file. Firmware prefers the header, and devices the option. Without a file, or with a URL,
    /// it is the header alone: boards and scripts know the names of their files.
    fn boot_server(&self, client: &AskingClient) -> Option<Ipv4Addr> {
        if self.boot_file().is_none_or(|file| file.contains("://")) {
            return self.next_server;
        }
        let named: Option<Ipv4Addr> = self.text(SERVER_NAME).and_then(|name| name.parse().ok());
        let server = if client.is_firmware() {
            self.next_server.or(named)
        } else {
            named.or(self.next_server)
        };
        server.or(self.four_octets(SERVER_IDENTIFIER).map(Ipv4Addr::from))
    }

    /// An option as people write it, without the mark that some servers put at its end.
    pub fn option(&self, code: u8) -> Option<String> {
        let value = self.options.get(&code)?.as_slice();
        let plain = match value {
            [plain @ .., 255] if code == VENDOR_OPTIONS => plain,
            [plain @ .., 0] if options::has_text(code) => plain,
            _ => value,
        };
        (!plain.is_empty()).then(|| options::decode(code, plain))
    }
}

fn text_of(bytes: &[u8]) -> Option<String> {
    let text = bytes.split(|byte| *byte == 0).next()?;
    (!text.is_empty()).then(|| String::from_utf8_lossy(text).into_owned())
}

/// What differs.
#[derive(Clone, Copy, Debug)]
pub enum Subject {
    Answer,
    Address,
    LeaseTime,
    BootServer,
    BootFile,
    Option(u8),
}

impl Subject {
    /// Whether a finding with this field tells people of it. A field of the header and its option stand in for each other.
    pub fn is_named_by(self, field: Field) -> bool {
        match (self, field) {
            (_, Field::Everything) | (Self::Option(_), Field::AnyOption) => true,
            (Self::Answer, _) => matches!(field, Field::Answer | Field::Address),
            (Self::Address, _) => matches!(field, Field::Address),
            (Self::LeaseTime, _) => matches!(field, Field::LeaseTime),
            (Self::BootServer | Self::Option(SERVER_NAME), _) => matches!(
                field,
                Field::NextServer | Field::ServerName | Field::Option(SERVER_NAME)
            ),
            (Self::BootFile | Self::Option(BOOT_FILE), _) => {
                matches!(field, Field::File | Field::Option(BOOT_FILE))
            }
            (Self::Option(code), _) => field == Field::Option(code),
        }
    }
}

pub struct Difference {
    pub subject: Subject,
    old: Option<String>,
    new: Option<String>,
}

impl Difference {
    /// None if the values are equal.
    fn of<T: ToString>(subject: Subject, old: Option<T>, new: Option<T>) -> Option<Self> {
        let old = old.map(|value| value.to_string());
        let new = new.map(|value| value.to_string());
        (old != new).then_some(Self { subject, old, new })
    }

    /// Whether it is only the domain name that Kea sends to every client, even to one that does not ask for it.
    pub fn is_unasked_domain(&self, client: &AskingClient) -> bool {
        matches!(self.subject, Subject::Option(DOMAIN_NAME))
            && self.new.is_none()
            && !client.asked().contains(&DOMAIN_NAME)
    }

    /// Whether it is only that the real server names itself as next server.
    pub fn is_own_next_server(&self) -> bool {
        matches!(self.subject, Subject::BootServer)
            && self.new.is_none()
            && self.old == Some(NODE.to_string())
    }

    /// What it has in common with differences that may have the same cause.
    pub fn kind(&self) -> String {
        let how = match (&self.old, &self.new) {
            (Some(_), Some(_)) => "differs",
            (Some(_), None) => "comes only from the real server",
            (None, _) => "comes only from Muster",
        };
        format!("{:?} {how}", self.subject)
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let old = self.old.as_deref().unwrap_or("nothing");
        let new = self.new.as_deref().unwrap_or("nothing");
        write!(f, "the real server gives {old}, and Muster {new}")
    }
}

/// What differs for a client. A fixed address must be the same, and any other from the same pool.
pub fn differences(
    client: &AskingClient,
    old: Option<&Offer>,
    new: Option<&Offer>,
    is_fixed: bool,
) -> Vec<Difference> {
    let old_address = old.map(|offer| offer.address);
    let new_address = new.map(|offer| offer.address);
    let (Some(old), Some(new)) = (old, new) else {
        return Vec::from_iter(Difference::of(Subject::Answer, old_address, new_address));
    };
    if old.pool() != new.pool() || (is_fixed && old.address != new.address) {
        // All else may follow from this.
        return Vec::from_iter(Difference::of(Subject::Address, old_address, new_address));
    }
    let mut found = Vec::from_iter(in_lease_time(client, old, new));
    found.extend(in_boot_data(client, old, new));
    found.extend(in_options(client, old, new));
    found
}

fn in_lease_time(client: &AskingClient, old: &Offer, new: &Offer) -> Option<Difference> {
    // Muster always grants the wish for a shorter lease. That comes from no statement, and hurts nobody.
    if new.lease_secs() == client.wished_secs() && new.lease_secs() < old.lease_secs() {
        return None;
    }
    Difference::of(Subject::LeaseTime, old.lease_secs(), new.lease_secs())
}

fn in_boot_data(client: &AskingClient, old: &Offer, new: &Offer) -> Vec<Difference> {
    let file = Difference::of(Subject::BootFile, old.boot_file(), new.boot_file());
    let mut found = Vec::new();
    if file.is_none() {
        found.extend(Difference::of(
            Subject::BootServer,
            old.boot_server(client),
            new.boot_server(client),
        ));
        if client.asked().contains(&BOOT_FILE) {
            found.extend(Difference::of(
                Subject::Option(BOOT_FILE),
                old.boot_file_option(),
                new.boot_file_option(),
            ));
        }
    }
    found.extend(file);

    if client.asked().contains(&SERVER_NAME) {
        found.extend(Difference::of(
            Subject::Option(SERVER_NAME),
            old.server_name_option(),
            new.server_name_option(),
        ));
    }
    found
}

/// Compares all that the client has asked for, and all that the real server has sent unasked.
fn in_options(client: &AskingClient, old: &Offer, new: &Offer) -> Vec<Difference> {
    let codes = BTreeSet::from_iter(old.options.keys().chain(client.asked()).copied());
    let mut found = Vec::new();
    for code in codes {
        let value = new.options.get(&code).map(Vec::as_slice);
        let is_musters_own = code == BROADCAST_ADDRESS || value == Some(NO_MENU.as_slice());
        let is_only_added = is_musters_own && !old.options.contains_key(&code);
        // dnsmasq always sends the broadcast address. A client that does not ask for it takes it from the mask.
        let is_needless = code == BROADCAST_ADDRESS && !client.asked().contains(&code);
        if !NOT_COMPARED.contains(&code) && !is_only_added && !is_needless {
            let subject = Subject::Option(code);
            found.extend(Difference::of(subject, old.option(code), new.option(code)));
        }
    }
    found
}
