//! Opens the TCP port of the API or of the boot service: on all addresses of the host, or on those of `--listen` and on
//! the virtual IPs.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use muster_api::server::Listeners;
use muster_raft::ListenAddresses;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::virtual_ip::{EssentialService, VirtualIps};

/// How often the virtual IPs are read. The socket of a new one must be open before a node takes it.
const RESCAN: Duration = Duration::from_millis(100);

/// How many connections may wait in the kernel: all machines of a rack may start at once.
const BACKLOG: i32 = 1024;

/// The port of a service.
#[derive(Clone, Copy)]
pub struct TcpPort {
    /// Whose it is.
    pub service: EssentialService,
    /// Its number.
    pub port: u16,
    /// Sets the options that connections inherit.
    pub configure: fn(&Socket) -> io::Result<()>,
}

impl TcpPort {
    /// Opens the port, until the result is dropped.
    pub fn open(self, listen: &ListenAddresses, virtual_ips: &VirtualIps) -> io::Result<Listeners> {
        let Some(listed) = listen.listed() else {
            return self.bind_all().map(Listeners::from);
        };
        let mut own = BTreeMap::new();
        for &address in listed {
            let named =
                |error: io::Error| io::Error::new(error.kind(), format!("{address}: {error}"));
            own.insert(address, Arc::new(self.bind(address).map_err(named)?));
        }
        let (sender, sockets) = watch::channel(Vec::from_iter(own.values().cloned()));
        tokio::spawn(self.follow(own, virtual_ips.clone(), sender));
        Ok(Listeners::new(sockets))
    }

    /// Adds a socket for each virtual IP to those that are `open`. A port that is taken is tried again.
    async fn follow(
        self,
        mut open: BTreeMap<IpAddr, Arc<TcpListener>>,
        virtual_ips: VirtualIps,
        sender: watch::Sender<Vec<Arc<TcpListener>>>,
    ) {
        let listed = BTreeSet::from_iter(open.keys().copied());
        let mut logged = BTreeSet::new();
        while timeout(RESCAN, sender.closed()).await.is_err() {
            let wanted = &listed | &virtual_ips.addresses();
            let before = BTreeSet::from_iter(open.keys().copied());
            open.retain(|address, _| wanted.contains(address));
            let mut closed = BTreeSet::new();
            for &address in wanted.difference(&before) {
                match self.bind(address) {
                    Ok(socket) => {
                        open.insert(address, Arc::new(socket));
                    }
                    Err(error) => {
                        if !logged.contains(&address) {
                            tracing::warn!(%address, port = self.port, %error, "cannot listen at this virtual IP");
                        }
                        closed.insert(address);
                    }
                }
            }
            if !open.keys().eq(before.iter()) {
                sender.send_replace(Vec::from_iter(open.values().cloned()));
            }
            logged.clone_from(&closed);
            virtual_ips.set_closed(self.service, closed);
        }
    }

    /// One socket for IPv6 and IPv4, or for IPv4 alone where the system has no IPv6.
    fn bind_all(self) -> io::Result<TcpListener> {
        match self.bind(Ipv6Addr::UNSPECIFIED.into()) {
            Err(error) if error.kind() != io::ErrorKind::AddrInUse => {
                self.bind(Ipv4Addr::UNSPECIFIED.into())
            }
            bound => bound,
        }
    }

    /// The host need not have the address yet.
    fn bind(self, address: IpAddr) -> io::Result<TcpListener> {
        let local = SocketAddr::new(address, self.port);
        let socket = Socket::new(
            Domain::for_address(local),
            Type::STREAM,
            Some(Protocol::TCP),
        )?;
        if address.is_ipv6() {
            socket.set_only_v6(false)?;
        }
        if !address.is_unspecified() {
            // Linux applies this option to IPv6 too.
            socket.set_freebind_v4(true)?;
        }
        socket.set_reuse_address(true)?;
        socket.bind(&local.into())?;
        (self.configure)(&socket)?;
        socket.set_nonblocking(true)?;
        socket.listen(BACKLOG)?;
        TcpListener::from_std(socket.into())
    }
}
