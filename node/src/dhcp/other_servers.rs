//! Who else serves DHCP on a link. `muster init`, the warning before a subnet is written, and the doctor all ask this.

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use super::foreign::is_foreign;
use super::interfaces::Interface;
use super::{DhcpServer, search};
use crate::ports::{self, WantedPort};

/// The identifiers of the DHCP servers on a link that are not nodes of this cluster.
pub(super) struct OtherServers {
    /// Another program on this host, such as the dnsmasq of libvirt. It has the same address as the node.
    pub on_host: Option<Ipv4Addr>,
    /// Those on other hosts.
    pub elsewhere: Vec<Ipv4Addr>,
}

impl DhcpServer {
    /// The servers that answer a probe within this time.
    pub(super) async fn others_on(
        &self,
        interface: &Interface,
        wait: Duration,
    ) -> io::Result<OtherServers> {
        let answered = search::servers(interface, wait).await?;
        let mut on_host = interface
            .addresses
            .iter()
            .copied()
            .find(|own| answered.contains(own));
        // Another node may have answered with a virtual IP that this host holds.
        if on_host.is_some() && !self.shares_port().await {
            on_host = None;
        }
        let now = self.cluster.now();
        let elsewhere = self.cluster.read(|state| {
            let servers = answered
                .into_iter()
                .filter(|server| Some(*server) != on_host);
            servers
                .filter(|server| is_foreign(state, *server, now))
                .collect()
        });
        Ok(OtherServers { on_host, elsewhere })
    }

    /// Whether another process on this host listens on the DHCP port. The kernel does not say on which interface.
    pub(super) async fn shares_port(&self) -> bool {
        let wanted = WantedPort {
            service: ports::DHCP,
            protocol: "udp",
            port: dhcproto::v4::SERVER_PORT,
        };
        let listen = self.cluster.listen_addresses().clone();
        let found = tokio::task::spawn_blocking(move || ports::look(&[wanted], &listen)).await;
        found.is_ok_and(|found| found.iter().any(|port| !port.others.is_empty()))
    }
}
