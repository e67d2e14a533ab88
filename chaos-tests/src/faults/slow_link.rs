//! A long or narrow link between nodes. Not every kernel has netem, so what a node sends to its peers is routed into a
//! TUN device, and a thread sends it on later. Machines reach the node as fast as before.

use std::fs::File;
use std::io::Read as _;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsRawFd as _;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nix::errno::Errno;
use nix::libc;
use nix::sys::socket::setsockopt;
use nix::sys::socket::sockopt::SndBufForce;
use socket2::{Domain, Socket, Type};

use crate::lab::LabHost;
use crate::lab::cluster::PEER_PORT;

const DEVICE: &str = "slow0";
/// The routing table that leads into the device.
const TABLE: u8 = 77;
/// Packets on their way. Further ones wait in the kernel, or are dropped there.
const PACKETS_MAX: usize = 16_384;

/// An IPv4 packet, and when it arrives.
type DelayedPacket = (Instant, Vec<u8>);

/// Slows down what one host sends to other nodes, until it is dropped.
#[derive(Debug)]
#[must_use = "the link is fast again when this is dropped"]
pub struct SlowLink {
    host: LabHost,
}

impl SlowLink {
    /// Between two hosts with such a link, a round trip takes `round_trip`.
    pub fn new(host: &LabHost, round_trip: Duration, megabits: u32) -> Result<Self> {
        let (device, socket) = host.inside(|| {
            let socket = Socket::new(Domain::IPV4, Type::RAW, Some(libc::IPPROTO_RAW.into()))?;
            // Packets that wait for ARP count against this.
            setsockopt(&socket, SndBufForce, &(16 << 20))?;
            socket.bind_device(Some(b"eth0"))?;
            Ok((open_device()?, socket))
        })?;
        let link = Self { host: host.clone() };
        let (sender, packets) = sync_channel(PACKETS_MAX);
        thread::spawn(move || take_packets(device, round_trip / 2, &sender));
        thread::spawn(move || send_packets(&socket, packets));

        // Answers arrive on another interface than the one that leads to their sender.
        host.run("sysctl", &["-qw", "net.ipv4.conf.eth0.rp_filter=2"])?;
        limit_rate(host, DEVICE, megabits)?;
        let address = host.address().context("a node without an address")?;
        for command in [
            format!("link set {DEVICE} up"),
            format!("route add default dev {DEVICE} src {address} table {TABLE}"),
            format!("rule add ipproto tcp dport {PEER_PORT} table {TABLE}"),
            format!("rule add ipproto tcp sport {PEER_PORT} table {TABLE}"),
        ] {
            host.run("ip", &Vec::from_iter(command.split(' ')))?;
        }
        Ok(link)
    }
}

impl Drop for SlowLink {
    fn drop(&mut self) {
        // This removes the route, and ends both threads.
        let _ = self.host.run("ip", &["link", "delete", DEVICE]);
    }
}

/// Limits what a host sends on an interface. A full link delays each packet by 50 ms, and then drops packets.
pub fn limit_rate(host: &LabHost, interface: &str, megabits: u32) -> Result<()> {
    let command = format!(
        "qdisc replace dev {interface} root tbf rate {megabits}mbit burst 32kb latency 50ms"
    );
    host.run("tc", &Vec::from_iter(command.split(' ')))
        .map(drop)
}

fn open_device() -> Result<File> {
    let file = File::options()
        .read(true)
        .write(true)
        .open("/dev/net/tun")?;
    // An `ifreq` has the name, and then the flags.
    let mut request = [0; size_of::<libc::ifreq>()];
    request[..DEVICE.len()].copy_from_slice(DEVICE.as_bytes());
    let flags = i16::try_from(libc::IFF_TUN | libc::IFF_NO_PI)?;
    request[libc::IFNAMSIZ..][..2].copy_from_slice(&flags.to_ne_bytes());
    // SAFETY: the kernel reads and writes one `ifreq`, and the buffer has that size.
    let result = unsafe { libc::ioctl(file.as_raw_fd(), libc::TUNSETIFF, request.as_mut_ptr()) };
    Errno::result(result).context("creating a TUN device")?;
    Ok(file)
}

fn take_packets(mut device: File, delay: Duration, sender: &SyncSender<DelayedPacket>) {
    let mut buffer = [0; 2048];
    while let Ok(length) = device.read(&mut buffer) {
        let is_ipv4 = buffer[0] >> 4 == 4;
        if is_ipv4
            && sender
                .send((Instant::now() + delay, buffer[..length].to_vec()))
                .is_err()
        {
            return;
        }
    }
}

fn send_packets(socket: &Socket, packets: Receiver<DelayedPacket>) {
    for (due, packet) in packets {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        if let Some(destination) = packet.get(16..).and_then(<[u8]>::first_chunk::<4>) {
            let destination = SocketAddrV4::new(Ipv4Addr::from(*destination), 0);
            // A packet for a peer that is cut off is lost, and must not hold up those for the others.
            let _ = socket.send_to_with_flags(&packet, &destination.into(), libc::MSG_DONTWAIT);
        }
    }
}
