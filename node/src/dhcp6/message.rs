//! The wire format of DHCPv6 (RFC 8415 §8, §9 and §21).
//!
//! `dhcproto` 0.15 reads the message inside every relay message as another relay message, so this is our own codec.

use std::net::Ipv6Addr;

/// The most relays around one message. RFC 8415 allows 8, and RFC 3315 allowed 32.
const RELAYS_MAX: usize = 32;

const RELAY_FORWARD: u8 = 12;
const RELAY_REPLY: u8 = 13;

/// The codes of the options that Muster reads or writes.
pub mod code {
    /// The DUID of the client.
    pub const CLIENT_ID: u16 = 1;
    /// The DUID of the server.
    pub const SERVER_ID: u16 = 2;
    /// An identity association for addresses.
    pub const IA_NA: u16 = 3;
    /// An identity association for temporary addresses.
    pub const IA_TA: u16 = 4;
    /// An address inside an identity association.
    pub const IA_ADDRESS: u16 = 5;
    /// The options that the client wants.
    pub const OPTION_REQUEST: u16 = 6;
    /// How much clients should prefer this server.
    pub const PREFERENCE: u16 = 7;
    /// The message inside a relay message.
    pub const RELAY_MESSAGE: u16 = 9;
    /// A [`Dhcp6StatusCode`](super::Dhcp6StatusCode) and a text.
    pub const STATUS: u16 = 13;
    /// The user classes of the client.
    pub const USER_CLASS: u16 = 15;
    /// An enterprise number and the vendor classes.
    pub const VENDOR_CLASS: u16 = 16;
    /// The interface of a relay.
    pub const INTERFACE_ID: u16 = 18;
    /// DNS servers (RFC 3646).
    pub const DNS_SERVERS: u16 = 23;
    /// The domain search list (RFC 3646).
    pub const DOMAIN_LIST: u16 = 24;
    /// An identity association for delegated prefixes.
    pub const IA_PD: u16 = 25;
    /// When a client without an address should ask again.
    pub const REFRESH_TIME: u16 = 32;
    /// The name of the client, and who enters it into DNS (RFC 4704).
    pub const CLIENT_FQDN: u16 = 39;
    /// The URL of the boot file (RFC 5970).
    pub const BOOT_URL: u16 = 59;
    /// The arguments for the boot file (RFC 5970).
    pub const BOOT_ARGUMENTS: u16 = 60;
    /// The architectures of the client (RFC 5970).
    pub const ARCHITECTURE: u16 = 61;
    /// The MAC of the client, as its relay saw it (RFC 6939).
    pub const CLIENT_LINK_LAYER: u16 = 79;
    /// Says that a relay, or the one before it, does not use port 547 (RFC 8357).
    pub const RELAY_PORT: u16 = 135;
}

/// The type of a message between a client and a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageType {
    /// A client looks for servers.
    Solicit = 1,
    /// A server answers a Solicit.
    Advertise = 2,
    /// A client takes an address.
    Request = 3,
    /// A client asks whether it is still on the same link.
    Confirm = 4,
    /// A client extends its address at its server.
    Renew = 5,
    /// A client extends its address at any server.
    Rebind = 6,
    /// A server answers any other message.
    Reply = 7,
    /// A client gives its address back.
    Release = 8,
    /// A client has found its address in use.
    Decline = 9,
    /// A client asks for options only.
    InformationRequest = 11,
}

impl MessageType {
    /// All of them.
    pub const ALL: [Self; 10] = [
        Self::Solicit,
        Self::Advertise,
        Self::Request,
        Self::Confirm,
        Self::Renew,
        Self::Rebind,
        Self::Reply,
        Self::Release,
        Self::Decline,
        Self::InformationRequest,
    ];

    /// Its word in metrics and logs.
    pub fn label(self) -> &'static str {
        match self {
            Self::Solicit => "solicit",
            Self::Advertise => "advertise",
            Self::Request => "request",
            Self::Confirm => "confirm",
            Self::Renew => "renew",
            Self::Rebind => "rebind",
            Self::Reply => "reply",
            Self::Release => "release",
            Self::Decline => "decline",
            Self::InformationRequest => "information_request",
        }
    }

    /// The type of the relay messages that carry it.
    fn relay_type(self) -> u8 {
        match self {
            Self::Advertise | Self::Reply => RELAY_REPLY,
            _ => RELAY_FORWARD,
        }
    }
}

/// A status code (§21.13).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dhcp6StatusCode {
    /// It has worked.
    Success = 0,
    /// The server has no address for this identity association.
    NoAddresses = 2,
    /// An address does not belong to the link of the client.
    NotOnLink = 4,
    /// The server has no prefix to delegate.
    NoPrefixes = 6,
}

impl Dhcp6StatusCode {
    /// The option, with a text for the log of the client.
    pub fn option(self) -> DhcpOption {
        let text = match self {
            Self::Success => "success",
            Self::NoAddresses => "a NIC gets one address",
            Self::NotOnLink => "this address is not on the link",
            Self::NoPrefixes => "this server delegates no prefixes",
        };
        DhcpOption::new(
            code::STATUS,
            [&(self as u16).to_be_bytes(), text.as_bytes()].concat(),
        )
    }
}

/// Why a packet cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// It ends inside a header or an option.
    #[error("the packet is truncated")]
    Truncated,
    /// It has more relays around it than any network has.
    #[error("the packet has more than {RELAYS_MAX} relay messages")]
    TooManyRelays,
    /// A relay message has no message inside, or one for the other direction.
    #[error("a relay message does not contain a fitting message")]
    BadRelay,
    /// Muster does not know its type.
    #[error("the message has an unknown type")]
    UnknownType,
}

impl Malformed {
    /// Its word in metrics.
    pub fn label(self) -> &'static str {
        match self {
            Self::Truncated => "truncated",
            Self::TooManyRelays => "too_many_relays",
            Self::BadRelay => "bad_relay",
            Self::UnknownType => "unknown_type",
        }
    }
}

/// One option.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DhcpOption {
    /// One of [`code`], or any other.
    pub code: u16,
    /// Its bytes.
    pub value: Vec<u8>,
}

impl DhcpOption {
    /// An option with these bytes.
    pub fn new(code: u16, value: impl Into<Vec<u8>>) -> Self {
        Self {
            code,
            value: value.into(),
        }
    }
}

/// The options of a message, a relay or an identity association, in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dhcp6Options(pub Vec<DhcpOption>);

impl Dhcp6Options {
    /// The value of the first option with this code.
    pub fn get(&self, code: u16) -> Option<&[u8]> {
        self.all(code).next()
    }

    /// The values of all options with this code.
    pub fn all(&self, code: u16) -> impl Iterator<Item = &[u8]> {
        let found = self.0.iter().filter(move |option| option.code == code);
        found.map(|option| option.value.as_slice())
    }

    /// Adds an option at the end.
    pub fn push(&mut self, code: u16, value: impl Into<Vec<u8>>) {
        self.0.push(DhcpOption::new(code, value));
    }

    fn decode(mut bytes: &[u8]) -> Result<Self, Malformed> {
        let mut options = Self::default();
        while !bytes.is_empty() {
            let code = u16::from_be_bytes(take(&mut bytes)?);
            options.push(code, take_counted(&mut bytes)?);
        }
        Ok(options)
    }

    /// None if a value is too long for an option.
    fn encode(&self, bytes: &mut Vec<u8>) -> Option<()> {
        for option in &self.0 {
            bytes.extend(option.code.to_be_bytes());
            bytes.extend(u16::try_from(option.value.len()).ok()?.to_be_bytes());
            bytes.extend(&option.value);
        }
        Some(())
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N], Malformed> {
    let (first, rest) = bytes.split_first_chunk().ok_or(Malformed::Truncated)?;
    *bytes = rest;
    Ok(*first)
}

/// Takes a length of two bytes, and so many bytes after it.
fn take_counted<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], Malformed> {
    let length = u16::from_be_bytes(take(bytes)?);
    let (value, rest) = bytes
        .split_at_checked(length.into())
        .ok_or(Malformed::Truncated)?;
    *bytes = rest;
    Ok(value)
}

/// The items of a list of user or vendor classes (§21.15), up to the first damaged one.
pub fn classes(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || take_counted(&mut bytes).ok())
}

/// The value of an option IA_NA or IA_PD (§21.4, §21.21).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Association {
    /// The IAID, which the client chooses.
    pub id: [u8; 4],
    /// T1: when the client should renew, in seconds.
    pub renew_secs: u32,
    /// T2: when the client should ask any server, in seconds.
    pub rebind_secs: u32,
    /// Its addresses and its status.
    pub options: Dhcp6Options,
}

impl Association {
    /// Reads the value of the option.
    pub fn decode(mut bytes: &[u8]) -> Result<Self, Malformed> {
        Ok(Self {
            id: take(&mut bytes)?,
            renew_secs: u32::from_be_bytes(take(&mut bytes)?),
            rebind_secs: u32::from_be_bytes(take(&mut bytes)?),
            options: Dhcp6Options::decode(bytes)?,
        })
    }

    /// The value of the option. None if an option inside is too long.
    pub fn encode(&self) -> Option<Vec<u8>> {
        let mut bytes = [
            self.id,
            self.renew_secs.to_be_bytes(),
            self.rebind_secs.to_be_bytes(),
        ]
        .concat();
        self.options.encode(&mut bytes)?;
        Some(bytes)
    }

    /// Its addresses.
    pub fn addresses(&self) -> impl Iterator<Item = Ipv6Addr> {
        let values = self.options.all(code::IA_ADDRESS);
        values.filter_map(|value| value.first_chunk::<16>().copied().map(Ipv6Addr::from))
    }

    /// Adds an address that is preferred and valid for so many seconds (§21.6).
    pub fn add_address(&mut self, address: Ipv6Addr, secs: u32) {
        let lifetime = secs.to_be_bytes();
        self.options.push(
            code::IA_ADDRESS,
            [&address.octets()[..], &lifetime, &lifetime].concat(),
        );
    }
}

/// A message between a client and a server (§8).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// Its type.
    pub kind: MessageType,
    /// The transaction id, which the answer repeats.
    pub transaction: [u8; 3],
    /// Its options.
    pub options: Dhcp6Options,
}

/// What one relay has put around a message (§9).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relay {
    /// How many relays came before it.
    pub hop_count: u8,
    /// An address on the link from which it got the message, or `::`.
    pub link_address: Ipv6Addr,
    /// The client or relay from which it got the message.
    pub peer_address: Ipv6Addr,
    /// Its options, without the message.
    pub options: Dhcp6Options,
}

/// The payload of a UDP datagram: a message inside any number of relay messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dhcp6Packet {
    /// The relays, the one next to the server first.
    pub relays: Vec<Relay>,
    /// The message.
    pub message: Message,
}

impl Dhcp6Packet {
    /// Reads a packet of either direction.
    pub fn decode(bytes: &[u8]) -> Result<Self, Malformed> {
        let (mut relays, mut relay_types) = (Vec::new(), Vec::new());
        let mut inner = bytes.to_vec();
        while let [relay_type @ (RELAY_FORWARD | RELAY_REPLY), rest @ ..] = inner.as_slice() {
            if relays.len() == RELAYS_MAX {
                return Err(Malformed::TooManyRelays);
            }
            let (relay, message) = Relay::decode(rest)?;
            relays.push(relay);
            relay_types.push(*relay_type);
            inner = message;
        }
        let message = Message::decode(&inner)?;
        if relay_types
            .iter()
            .any(|relay_type| *relay_type != message.kind.relay_type())
        {
            return Err(Malformed::BadRelay);
        }
        Ok(Self { relays, message })
    }

    /// Its bytes. None if it is too long for the option of a relay message.
    pub fn encode(&self) -> Option<Vec<u8>> {
        let Message {
            kind,
            transaction,
            options,
        } = &self.message;
        let mut bytes = vec![*kind as u8];
        bytes.extend(transaction);
        options.encode(&mut bytes)?;
        for relay in self.relays.iter().rev() {
            let inner = Dhcp6Options(vec![DhcpOption::new(code::RELAY_MESSAGE, bytes)]);
            bytes = vec![kind.relay_type(), relay.hop_count];
            bytes.extend(relay.link_address.octets());
            bytes.extend(relay.peer_address.octets());
            relay.options.encode(&mut bytes)?;
            inner.encode(&mut bytes)?;
        }
        Some(bytes)
    }
}

impl Relay {
    /// Reads what follows the type. Returns the relay and the message inside.
    fn decode(mut bytes: &[u8]) -> Result<(Self, Vec<u8>), Malformed> {
        let [hop_count] = take(&mut bytes)?;
        let link_address = Ipv6Addr::from(take::<16>(&mut bytes)?);
        let peer_address = Ipv6Addr::from(take::<16>(&mut bytes)?);
        let (messages, others): (Vec<_>, Vec<_>) = Dhcp6Options::decode(bytes)?
            .0
            .into_iter()
            .partition(|option| option.code == code::RELAY_MESSAGE);
        let message = messages.into_iter().next().ok_or(Malformed::BadRelay)?;
        let relay = Self {
            hop_count,
            link_address,
            peer_address,
            options: Dhcp6Options(others),
        };
        Ok((relay, message.value))
    }
}

impl Message {
    fn decode(mut bytes: &[u8]) -> Result<Self, Malformed> {
        let [number] = take(&mut bytes)?;
        let known = MessageType::ALL
            .into_iter()
            .find(|kind| *kind as u8 == number);
        Ok(Self {
            kind: known.ok_or(Malformed::UnknownType)?,
            transaction: take(&mut bytes)?,
            options: Dhcp6Options::decode(bytes)?,
        })
    }
}
