//! Finds the DHCP packets of a capture, without holding it in memory.

use std::io::{self, Cursor, Read};
use std::net::Ipv4Addr;

use etherparse::{IpNumber, Ipv4HeaderSlice, UdpHeaderSlice};
use flate2::read::MultiGzDecoder;
use pcap_file::DataLink;
use pcap_file::pcap::PcapReader;
use pcap_file::pcapng::{Block, PcapNgReader};

const SERVER_PORT: u16 = 67;
const IPV4: u16 = 0x0800;
const VLAN_TAGS: [u16; 3] = [0x8100, 0x88a8, 0x9100];

/// Where a packet was seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wire {
    interface: (u32, u32),
    vlans: Vec<u16>,
    /// The capture mixes interfaces, and does not say which it was.
    pub is_mixed: bool,
}

/// A UDP packet from or to the port of DHCP servers.
pub struct CapturedPacket<'a> {
    pub wire: Wire,
    pub source: Ipv4Addr,
    pub is_to_server: bool,
    pub payload: &'a [u8],
}

/// What could not be used.
#[derive(Debug, Default)]
pub struct Losses {
    /// DHCP packets of which the capture has only the start.
    pub cut: usize,
    /// The kind of a link whose packets cannot be read.
    pub other_link: Option<DataLink>,
    /// After how many packets the capture breaks off.
    pub broken_after: Option<usize>,
}

/// Calls `found` for each whole packet. None if this is no capture.
pub fn read(
    input: impl Read,
    mut found: impl FnMut(CapturedPacket<'_>),
) -> io::Result<Option<Losses>> {
    let (start, input) = peek(input)?;
    let (start, input) = match start.starts_with(&[0x1f, 0x8b]) {
        true => peek(MultiGzDecoder::new(input))?,
        false => (start, input),
    };
    let (mut losses, mut count) = (Losses::default(), 0);
    let mut take = |link, interface, frame: &[u8]| {
        count += 1;
        if let Some(packet) = packet(link, interface, frame, &mut losses) {
            found(packet);
        }
    };
    let is_whole = if start == b"\n\r\r\n" {
        let Ok(mut reader) = PcapNgReader::new(input) else {
            return Ok(None);
        };
        let mut links = Vec::new();
        loop {
            let (interface, frame) = match reader.next_block().map(|it| it.map(|it| it.0)) {
                None => break true,
                Some(Err(_)) => break false,
                Some(Ok(Block::EnhancedPacket(it))) => (it.interface_id, it.data),
                Some(Ok(Block::Packet(it))) => (it.interface_id.into(), it.data),
                Some(Ok(Block::SimplePacket(it))) => (0, it.data),
                Some(Ok(other)) => {
                    match other {
                        Block::SectionHeader(_) => links.clear(),
                        Block::InterfaceDescription(it) => links.push(it.linktype),
                        _ => {}
                    }
                    continue;
                }
            };
            match links.get(interface as usize) {
                Some(link) => take(*link, interface, &frame),
                None => break false,
            }
        }
    } else {
        let Ok(mut reader) = PcapReader::new(input) else {
            return Ok(None);
        };
        let link = reader.header().datalink;
        loop {
            match reader.next_raw_packet() {
                None => break true,
                Some(Err(_)) => break false,
                Some(Ok(it)) => take(link, 0, &it.data),
            }
        }
    };
    losses.broken_after = (!is_whole).then_some(count);
    Ok(Some(losses))
}

/// The first four bytes, and all of the input.
fn peek<'a>(mut input: impl Read + 'a) -> io::Result<(Vec<u8>, Box<dyn Read + 'a>)> {
    let mut start = Vec::new();
    input.by_ref().take(4).read_to_end(&mut start)?;
    Ok((start.clone(), Box::new(Cursor::new(start).chain(input))))
}

fn packet<'a>(
    link: DataLink,
    interface: u32,
    frame: &'a [u8],
    losses: &mut Losses,
) -> Option<CapturedPacket<'a>> {
    let short = |at: usize| Some(u16::from_be_bytes(*frame.get(at..)?.first_chunk()?));
    let (mut kind, mut at, index) = match link {
        DataLink::ETHERNET => (short(12)?, 14, 0),
        DataLink::LINUX_SLL => (short(14)?, 16, 0),
        DataLink::LINUX_SLL2 => (
            short(0)?,
            20,
            u32::from_be_bytes(*frame.get(4..)?.first_chunk()?),
        ),
        DataLink::RAW | DataLink::IPV4 => (IPV4, 0, 0),
        other => {
            losses.other_link = Some(other);
            return None;
        }
    };
    let mut vlans = Vec::new();
    while VLAN_TAGS.contains(&kind) {
        // VLAN 0 gives only a priority.
        vlans.extend(Some(short(at)? & 0xfff).filter(|it| *it != 0));
        (kind, at) = (short(at + 2)?, at + 4);
    }
    let ip = Ipv4HeaderSlice::from_slice(frame.get(at..)?).ok()?;
    if kind != IPV4 || ip.protocol() != IpNumber::UDP || ip.fragments_offset().value() != 0 {
        return None;
    }
    let datagram = frame.get(at + ip.slice().len()..)?;
    let udp = UdpHeaderSlice::from_slice(datagram).ok()?;
    let is_to_server = udp.destination_port() == SERVER_PORT;
    if !is_to_server && udp.source_port() != SERVER_PORT {
        return None;
    }
    let payload = datagram.get(udp.slice().len()..udp.length().into());
    losses.cut += usize::from(payload.is_none());
    let wire = Wire {
        interface: (interface, index),
        vlans,
        is_mixed: link == DataLink::LINUX_SLL,
    };
    Some(CapturedPacket {
        wire,
        source: ip.source_addr(),
        is_to_server,
        payload: payload?,
    })
}
