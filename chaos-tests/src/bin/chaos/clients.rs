//! Flags that describe the clients.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Result, bail};
use clap::Args;
use muster_chaos::clients::dhcp::load::Timeouts;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};

/// The clients' network, time-outs and MACs.
#[derive(Args)]
pub struct Clients {
    /// Clients are on the segment of this interface, and broadcast
    #[arg(long, value_name = "IF", conflicts_with = "relay")]
    interface: Option<String>,
    /// This program relays for the clients, from this address of this host (UDP port 67); the servers need a subnet
    /// that contains it
    #[arg(long, value_name = "ADDRESS", requires = "servers")]
    relay: Option<Ipv4Addr>,
    /// Servers that the relay sends to
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',')]
    servers: Vec<Ipv4Addr>,
    /// Seconds that each attempt waits for an answer; after the last a client gives up
    #[arg(
        long,
        value_name = "SECONDS",
        value_delimiter = ',',
        default_value = "4,8,16,32"
    )]
    waits: Vec<f64>,
    /// The clients' MACs are 02:6d:FAMILY:…; a family that was used before is known to the servers
    #[arg(long, default_value_t = 1)]
    family: u8,
}

impl Clients {
    /// Opens the port.
    pub fn open(&self) -> Result<Port> {
        match (&self.interface, self.relay) {
            (Some(interface), _) => Port::direct_on(interface),
            (None, Some(relay)) => Port::relay_at(relay, &self.servers, Vec::new()),
            (None, None) => bail!("say where the clients are: --interface or --relay"),
        }
    }

    /// Clients stay with the chosen server, as firmware does.
    pub fn timeouts(&self) -> Timeouts {
        Timeouts {
            waits: self
                .waits
                .iter()
                .copied()
                .map(Duration::from_secs_f64)
                .collect(),
            restart_after: None,
        }
    }

    /// A client of the family.
    pub fn client(&self, number: u32, pxe: bool) -> LabDhcpClient {
        let client = LabDhcpClient::numbered(self.family, number);
        if pxe { client.pxe() } else { client }
    }
}
