//! Runs a real server in a network namespace, and lets clients ask it from another one.
//!
//! Nobody waits for a client that gets no answer. The last packet comes from a relay that no configuration knows. A server
//! takes packets in their order, so when it logs that one, it has answered all others.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::net::{Ipv4Addr, UdpSocket};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use muster_import::ImportSource;
use nix::sched::{CloneFlags, CpuSet, sched_getcpu, sched_setaffinity, setns, unshare};
use nix::unistd::Pid;

use crate::clients::{AskingClient, ClientAttachment, RELAY};
use crate::offer::Offer;
use crate::world::{NODE, TestPacket};

/// Only what is broken takes so long.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The clients' end of the link. The server has the address that Muster takes over from it.
const ROUTER: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 254);

/// The sender of the last packet. Each server's `finished` has one of these.
const LAST_MAC: [u8; 6] = [0x02, 0, 0, 0, 0xff, 0xff];
const UNKNOWN_RELAY: Ipv4Addr = Ipv4Addr::new(10, 99, 0, 1);

/// Where the transaction stands in a packet.
const XID: std::ops::Range<usize> = 4..8;

pub struct ReferenceServer {
    pub name: &'static str,
    pub source: ImportSource,
    command: &'static str,
    /// What it logs when it serves, and about the last packet.
    ready: &'static str,
    finished: &'static str,
}

pub const ISC: ReferenceServer = ReferenceServer {
    name: "isc",
    source: ImportSource::Isc,
    command: "dhcpd -f -d --no-pid -cf server.conf -lf leases server",
    ready: "Server starting service",
    finished: "10.99.0.1",
};

pub const KEA: ReferenceServer = ReferenceServer {
    name: "kea",
    source: ImportSource::Kea,
    command: "kea-dhcp4 -c server.conf",
    ready: "DHCP4_STARTED",
    finished: "02:00:00:00:ff:ff",
};

pub const DNSMASQ: ReferenceServer = ReferenceServer {
    name: "dnsmasq",
    source: ImportSource::Dnsmasq,
    command: "dnsmasq -d -C server.conf --dhcp-leasefile=leases",
    ready: "dnsmasq-dhcp: DHCP, ",
    finished: "10.99.0.1",
};

/// The sockets of the clients. The thread that has made them is in the namespace of the server.
pub struct Lab {
    direct: UdpSocket,
    relay: UdpSocket,
}

impl Lab {
    pub fn new() -> Self {
        stay_on_one_core();
        let of_server = new_namespace();
        let of_clients = new_namespace();
        let path = format!("/proc/{}/fd/{}", std::process::id(), of_server.as_raw_fd());
        ip(&format!(
            "link add clients type veth peer name server netns {path}"
        ));
        ip(&format!("address add {ROUTER}/24 dev clients"));
        ip(&format!("address add {RELAY}/24 dev clients"));
        ip("link set clients up");
        ip("route add default dev clients");
        let lab = Self {
            direct: socket(Ipv4Addr::UNSPECIFIED, 68),
            relay: socket(RELAY, 67),
        };

        enter(&of_server);
        ip(&format!("address add {NODE}/24 dev server"));
        ip("link set lo up");
        ip("link set server up");
        ip(&format!("route add default via {ROUTER}"));

        enter(&of_clients);
        wait_for_link("clients");
        enter(&of_server);
        wait_for_link("server");
        lab
    }

    /// What a new server with this configuration offers to each client.
    pub fn ask(
        &self,
        server: &ReferenceServer,
        configuration: &str,
        clients: &[AskingClient],
    ) -> Result<Vec<Option<Offer>>, String> {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("server.conf"), configuration).unwrap();
        fs::write(dir.path().join("leases"), "").unwrap();
        let mut running = RunningServer::start(server, dir.path());
        running.wait_for(server.ready)?;
        for (xid, client) in (0_u32..).zip(clients) {
            let mut packet = client.discover(client.wish);
            packet.header[XID].copy_from_slice(&xid.to_be_bytes());
            self.send(client.link, &packet);
        }
        let last = TestPacket::discover(LAST_MAC).giaddr(UNKNOWN_RELAY);
        self.send(ClientAttachment::Relayed, &last);
        let finished = running.wait_for(server.finished);
        drop(running);
        // Also after a failure, so that the next server does not get these replies.
        let replies = self.replies();
        finished?;

        let mut offers = Vec::from_iter(clients.iter().map(|_| None));
        for reply in replies {
            let xid = u32::from_be_bytes(reply[XID].try_into().unwrap());
            offers[xid as usize] = Some(Offer::read(reply));
        }
        Ok(offers)
    }

    fn send(&self, link: ClientAttachment, packet: &TestPacket) {
        let sent = match link {
            ClientAttachment::Direct => self
                .direct
                .send_to(&packet.bytes(), (Ipv4Addr::BROADCAST, 67)),
            ClientAttachment::Relayed => self.relay.send_to(&packet.bytes(), (NODE, 67)),
        };
        sent.unwrap();
    }

    /// All that the server has sent. An empty packet goes the same way, and marks the end.
    fn replies(&self) -> Vec<Vec<u8>> {
        let sender = socket(Ipv4Addr::UNSPECIFIED, 0);
        let mut replies = Vec::new();
        for (receiver, address) in [(&self.direct, (ROUTER, 68)), (&self.relay, (RELAY, 67))] {
            sender.send_to(&[], address).unwrap();
            loop {
                let mut buffer = [0; 1500];
                match receiver.recv(&mut buffer).expect("the mark of the end") {
                    0 => break,
                    length => replies.push(buffer[..length].to_vec()),
                }
            }
        }
        replies
    }
}

/// Packets keep their order only on one core. The servers inherit this.
fn stay_on_one_core() {
    let mut cores = CpuSet::new();
    cores.set(sched_getcpu().unwrap()).unwrap();
    sched_setaffinity(Pid::from_raw(0), &cores).unwrap();
}

/// Moves this thread into a new namespace.
fn new_namespace() -> File {
    unshare(CloneFlags::CLONE_NEWNET).expect("root, to make a network namespace");
    File::open("/proc/thread-self/ns/net").unwrap()
}

fn enter(namespace: &File) {
    setns(namespace, CloneFlags::CLONE_NEWNET).unwrap();
}

fn ip(arguments: &str) -> String {
    let output = Command::new("ip").args(arguments.split(' ')).output();
    let output = output.unwrap();
    assert!(output.status.success(), "ip {arguments}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn wait_for_link(name: &str) {
    let deadline = Instant::now() + TIMEOUT;
    while !ip(&format!("link show {name}")).contains("state UP") {
        assert!(Instant::now() < deadline, "the link `{name}` stays down");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn socket(address: Ipv4Addr, port: u16) -> UdpSocket {
    let socket = UdpSocket::bind((address, port)).unwrap();
    socket.set_broadcast(true).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    socket
}

/// A server that runs until this is dropped.
struct RunningServer {
    process: Child,
    log: BufReader<UnixStream>,
}

impl RunningServer {
    fn start(server: &ReferenceServer, dir: &Path) -> Self {
        // Unlike a pipe, a socket can be read with a time-out.
        let (log, output) = UnixStream::pair().unwrap();
        log.set_read_timeout(Some(TIMEOUT)).unwrap();
        let output = OwnedFd::from(output);
        let (program, arguments) = server.command.split_once(' ').unwrap();
        let process = Command::new(program)
            .args(arguments.split(' '))
            .current_dir(dir)
            .env("KEA_PIDFILE_DIR", dir)
            .env("KEA_LOCKFILE_DIR", dir)
            .stdout(output.try_clone().unwrap())
            .stderr(output)
            .spawn()
            .expect("the server; `make setup` installs it");
        Self {
            process,
            log: BufReader::new(log),
        }
    }

    fn wait_for(&mut self, text: &str) -> Result<(), String> {
        let mut logged = String::new();
        while !logged.contains(text) {
            if !matches!(self.log.read_line(&mut logged), Ok(1..)) {
                return Err(format!("the server has not logged `{text}`:\n{logged}"));
            }
        }
        Ok(())
    }
}

impl Drop for RunningServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
