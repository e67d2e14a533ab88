//! Who has a port, as the kernel tells in `/proc`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use muster_raft::ListenAddresses;
use procfs::net::{self, TcpState, UdpState};
use procfs::process::{FDTarget, all_processes};
use serde::{Deserialize, Serialize};

/// A port, and who has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Port {
    /// What is served on it.
    pub service: String,
    /// `udp` or `tcp`.
    pub protocol: String,
    /// Its number.
    pub port: u16,
    /// Processes other than the node that have it.
    pub others: Vec<Process>,
}

/// A process.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Process {
    /// Absent without the right to look.
    pub pid: Option<i32>,
    /// Name of its program.
    pub name: Option<String>,
    /// User that it runs as.
    pub uid: u32,
}

/// The name of the service whose port a node can share with another server.
pub const DHCP: &str = "DHCP";

/// A service and where it listens.
#[derive(Clone, Copy, Debug)]
pub struct WantedPort {
    /// What it is.
    pub service: &'static str,
    /// `udp` or `tcp`.
    pub protocol: &'static str,
    /// The port.
    pub port: u16,
}

/// A socket that waits for peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Listening {
    address: SocketAddr,
    uid: u32,
    inode: u64,
}

/// Who has each port at an address in `listen`, beside this process and those that it began.
pub fn look(wanted: &[WantedPort], listen: &ListenAddresses) -> Vec<Port> {
    let sockets = BTreeMap::from([("udp", bound_udp()), ("tcp", listening_tcp())]);
    let on = |wanted: &WantedPort| {
        let sockets = sockets.get(wanted.protocol).into_iter().flatten();
        let port = wanted.port;
        sockets
            .filter(move |it| it.address.port() == port)
            .filter(|it| {
                let address = it.address.ip().to_canonical();
                address.is_unspecified() || listen.includes(address)
            })
            .copied()
            .collect::<Vec<_>>()
    };
    let inodes: BTreeSet<u64> = wanted.iter().flat_map(on).map(|it| it.inode).collect();
    let owners = owners(&inodes);
    let own = i32::try_from(std::process::id()).ok();
    wanted
        .iter()
        .map(|wanted| {
            let others: BTreeSet<Process> = on(wanted)
                .into_iter()
                .map(|socket| {
                    let owner = owners.get(&socket.inode);
                    Process {
                        pid: owner.map(|(pid, _)| *pid),
                        name: owner.map(|(_, name)| name.clone()),
                        uid: socket.uid,
                    }
                })
                .filter(|process| process.pid.is_none() || process.pid != own)
                .collect();
            Port {
                service: wanted.service.to_owned(),
                protocol: wanted.protocol.to_owned(),
                port: wanted.port,
                others: others.into_iter().collect(),
            }
        })
        .collect()
}

/// A UDP socket that is not connected has the state `Close`.
fn bound_udp() -> Vec<Listening> {
    let sockets = [net::udp(), net::udp6()].into_iter().flatten().flatten();
    let waiting = sockets.filter(|socket| socket.state == UdpState::Close);
    Vec::from_iter(waiting.map(|socket| Listening {
        address: socket.local_address,
        uid: socket.uid,
        inode: socket.inode,
    }))
}

fn listening_tcp() -> Vec<Listening> {
    let sockets = [net::tcp(), net::tcp6()].into_iter().flatten().flatten();
    let waiting = sockets.filter(|socket| socket.state == TcpState::Listen);
    Vec::from_iter(waiting.map(|socket| Listening {
        address: socket.local_address,
        uid: socket.uid,
        inode: socket.inode,
    }))
}

/// The processes that have these sockets open, as far as this one may look.
fn owners(inodes: &BTreeSet<u64>) -> BTreeMap<u64, (i32, String)> {
    let mut found = BTreeMap::new();
    for process in all_processes().into_iter().flatten().flatten() {
        for file in process.fd().into_iter().flatten().flatten() {
            if let FDTarget::Socket(inode) = file.target
                && inodes.contains(&inode)
                && let Ok(stat) = process.stat()
            {
                found.insert(inode, (stat.pid, stat.comm));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream, UdpSocket};
    use std::os::fd::AsFd;

    use super::*;

    fn is_among(sockets: &[Listening], socket: impl AsFd) -> bool {
        let inode = rustix::fs::fstat(socket).unwrap().st_ino;
        sockets.iter().any(|listed| listed.inode == inode)
    }

    #[test]
    fn sockets_that_wait_are_told_from_those_that_do_not() {
        let [bound, connected] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        connected.connect(bound.local_addr().unwrap()).unwrap();
        assert!(is_among(&bound_udp(), &bound));
        assert!(!is_among(&bound_udp(), &connected));
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        assert!(is_among(&listening_tcp(), &listener));
        assert!(!is_among(&listening_tcp(), &stream));
    }

    #[test]
    fn a_port_of_this_process_is_nobody_elses() {
        let socket = UdpSocket::bind("127.0.0.1:0");
        let port = socket
            .as_ref()
            .map(|it| it.local_addr().map(|it| it.port()));
        let Ok(Ok(port)) = port else {
            panic!("no port")
        };
        let wanted = WantedPort {
            service: "test",
            protocol: "udp",
            port,
        };
        assert_eq!(look(&[wanted], &ListenAddresses::default())[0].others, []);
    }
}
