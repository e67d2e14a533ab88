//! The clients that ask each configuration. The grammars know their MACs, vendor classes and networks.

use std::fmt;
use std::net::Ipv4Addr;

use muster_storage::Mac;

use crate::world::TestPacket;

/// The relay in the network `10.77.1.0/24`.
pub const RELAY: Ipv4Addr = Ipv4Addr::new(10, 77, 1, 254);

/// The options that the grammars set. A board asks for few of them, and finds its boot data in the header.
const ASKED: &[u8] = &[1, 3, 6, 12, 15, 17, 26, 28, 42, 43, 66, 67, 119, 121, 239];
const ASKED_BY_BOARD: &[u8] = &[1, 3, 6, 17];

/// Wishes for a lease time: below and above all finite times in the grammars.
const SHORT_SECS: u32 = 900;
const LONG_SECS: u32 = 2_000_000;

/// The grammars have hosts with these numbers. One of them has a second NIC.
const HOSTS: std::ops::RangeInclusive<u8> = 1..=7;
const HOST_WITH_RADIO: u8 = 6;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum ClientAttachment {
    Direct,
    Relayed,
}

impl ClientAttachment {
    /// The third octet of its addresses.
    pub fn number(self) -> u8 {
        match self {
            Self::Direct => 0,
            Self::Relayed => 1,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Device {
    Laptop,
    WantsShortLease,
    WantsLongLease,
    Bios,
    Uefi,
    Ipxe,
    /// It lists its features, with HTTP.
    IpxeWithHttp,
    Phone,
    Switch,
    AccessPoint,
    Board,
}

const DEVICES: [Device; 11] = [
    Device::Laptop,
    Device::WantsShortLease,
    Device::WantsLongLease,
    Device::Bios,
    Device::Uefi,
    Device::Ipxe,
    Device::IpxeWithHttp,
    Device::Phone,
    Device::Switch,
    Device::AccessPoint,
    Device::Board,
];

pub struct AskingClient {
    pub device: Device,
    pub link: ClientAttachment,
    mac: [u8; 6],
    /// Its number, if a configuration may have a host for it.
    pub host: Option<u8>,
    /// The address that it asks for.
    pub wish: Option<Ipv4Addr>,
}

/// All clients, in the order in which they ask.
pub fn all() -> Vec<AskingClient> {
    let mut clients = Vec::new();
    for link in [ClientAttachment::Direct, ClientAttachment::Relayed] {
        // These find out who may use which pool. They come first, while their addresses are free.
        let devices = [Device::Laptop, Device::Phone, Device::Bios];
        for (offset, device) in (0_u8..).zip(devices) {
            for in_pool in [110, 160] {
                let mut client = AskingClient::unknown(device, link, clients.len());
                client.wish = Some(Ipv4Addr::new(10, 77, link.number(), in_pool + offset));
                clients.push(client);
            }
        }
        for device in DEVICES {
            clients.push(AskingClient::unknown(device, link, clients.len()));
        }
        let devices = [
            Device::Bios,
            Device::Ipxe,
            Device::Phone,
            Device::WantsLongLease,
        ];
        for host in HOSTS {
            let device = devices[usize::from(host) % devices.len()];
            clients.push(AskingClient::known(Device::Laptop, link, host, 0));
            clients.push(AskingClient::known(device, link, host, 0));
        }
        clients.push(AskingClient::known(
            Device::Laptop,
            link,
            HOST_WITH_RADIO,
            1,
        ));
    }
    clients
}

impl AskingClient {
    fn unknown(device: Device, link: ClientAttachment, number: usize) -> Self {
        let number = u8::try_from(number).unwrap();
        let mac = match device {
            Device::Phone => [0x00, 0x04, 0xf2, 0, 0, number],
            _ => [0x02, 0, 0, 0, 0, number],
        };
        Self {
            device,
            link,
            mac,
            host: None,
            wish: None,
        }
    }

    fn known(device: Device, link: ClientAttachment, host: u8, nic: u8) -> Self {
        Self {
            device,
            link,
            mac: [0x52, 0x54, 0, 0, nic, host],
            host: Some(host),
            wish: None,
        }
    }

    pub fn is_firmware(&self) -> bool {
        matches!(
            self.device,
            Device::Bios | Device::Uefi | Device::Ipxe | Device::IpxeWithHttp
        )
    }

    pub fn asked(&self) -> &'static [u8] {
        match self.device {
            Device::Board => ASKED_BY_BOARD,
            _ => ASKED,
        }
    }

    pub fn wished_secs(&self) -> Option<u32> {
        match self.device {
            Device::WantsShortLease => Some(SHORT_SECS),
            Device::WantsLongLease => Some(LONG_SECS),
            _ => None,
        }
    }

    /// Its DISCOVER, with a wish for this address.
    pub fn discover(&self, wish: Option<Ipv4Addr>) -> TestPacket {
        let plain = TestPacket::discover(self.mac).broadcast_flag();
        let mut packet = match self.device {
            Device::Bios => plain.pxe(0),
            Device::Uefi => plain.pxe(7),
            Device::Ipxe => plain.ipxe(),
            Device::IpxeWithHttp => plain.ipxe().option(175, &[19, 1, 1, 21, 1, 1]),
            Device::Phone => plain.option(60, b"phone"),
            Device::Switch => plain.option(60, b"switch"),
            Device::AccessPoint => plain.option(60, b"access-point"),
            Device::Laptop | Device::WantsShortLease | Device::WantsLongLease | Device::Board => {
                plain
            }
        };
        packet = packet.option(55, self.asked());
        packet = packet.option(57, &1500_u16.to_be_bytes());
        if let Some(address) = wish {
            packet = packet.option(50, &address.octets());
        }
        if let Some(secs) = self.wished_secs() {
            packet = packet.option(51, &secs.to_be_bytes());
        }
        if self.link == ClientAttachment::Relayed {
            packet = packet.giaddr(RELAY);
            if self.device == Device::Switch {
                packet = packet.option(82, b"\x01\x05port7");
            }
        }
        packet
    }
}

impl fmt::Display for AskingClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:?}, {:?})", Mac(self.mac), self.device, self.link)?;
        match self.wish {
            Some(address) => write!(f, " that asks for {address}"),
            None => Ok(()),
        }
    }
}
