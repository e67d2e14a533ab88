//! A client with one URL and a relay with one helper address. Both know only the virtual IP.

use std::fmt::{self, Display};
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use dhcproto::v4::MessageType;
use serde::{Deserialize, Serialize};

use super::dhcp::{LabDhcpClient, Port};
use super::fleet;
use crate::lab::cluster::LabCluster;
use crate::lab::virtual_ip::ADDRESS;
use crate::lab::{LabHost, wait_until};

/// The time between two requests, and how long the relay waits for an answer.
const PACE: Duration = Duration::from_millis(100);

const TIMEOUT: Duration = Duration::from_secs(60);

/// Both clients, on a host of their own.
pub struct OneAddress {
    host: LabHost,
    authority: PathBuf,
    relay: Port,
    client: LabDhcpClient,
    leased: Ipv4Addr,
}

/// The longest times without an answer, in seconds.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Gaps {
    /// Of the API.
    pub api: f64,
    /// Of DHCP.
    pub dhcp: f64,
}

impl Display for Gaps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "longest gap: API {:.1} s, DHCP {:.1} s",
            self.api, self.dhcp
        )
    }
}

impl OneAddress {
    /// Gets a lease through the relay. The cluster must have the lab's subnet.
    pub fn new(cluster: &LabCluster) -> Result<Self> {
        let host = cluster
            .lab()
            .host("one", Some(Ipv4Addr::new(10, 77, 0, 9)))?;
        fleet::widen(&host)?;
        let authority = cluster.lab().dir().join("authority.pem");
        std::fs::copy(cluster.node(0).data_dir().join("ca.pem"), &authority)?;
        let (relay, client) = (
            Port::relay(&host, &[ADDRESS], Vec::new())?,
            LabDhcpClient::numbered(0x3f, 1),
        );
        let ack = relay.bind(&client)?;
        ensure!(
            ack.server() == Some(ADDRESS),
            "the client is to renew at {:?}",
            ack.server()
        );
        Ok(Self {
            host,
            authority,
            relay,
            client,
            leased: ack.address(),
        })
    }

    /// Waits until both have got an answer.
    pub fn wait_served(&self) -> Result<()> {
        wait_until("the API to answer", TIMEOUT, || self.ask_api().map(Some))?;
        wait_until("DHCP to answer", TIMEOUT, || self.renew().map(Some))
    }

    /// Asks all the time while `work` runs, and until both have got an answer after it.
    pub fn during<T>(&self, work: impl FnOnce() -> Result<T>) -> Result<(T, Gaps)> {
        let over = AtomicBool::new(false);
        thread::scope(|scope| {
            let api = scope.spawn(|| longest_gap(&over, || self.ask_api()));
            let dhcp = scope.spawn(|| longest_gap(&over, || self.renew()));
            let done = work();
            over.store(true, Ordering::Relaxed);
            let [api, dhcp] =
                [api, dhcp].map(|it| it.join().map_err(|_| anyhow!("a client broke"))?);
            Ok((
                done?,
                Gaps {
                    api: api?,
                    dhcp: dhcp?,
                },
            ))
        })
    }

    fn ask_api(&self) -> Result<()> {
        let (authority, url) = (
            self.authority.display().to_string(),
            format!("https://{ADDRESS}:8092/ca.pem"),
        );
        let arguments = [
            "-sSf",
            "--connect-timeout",
            "0.4",
            "--max-time",
            "1",
            "--cacert",
            &authority,
            &url,
        ];
        self.host.run("curl", &arguments).map(drop)
    }

    /// A node confirms this lease even without a quorum.
    fn renew(&self) -> Result<()> {
        let request = self.client.renew(self.leased);
        self.relay.send(&request)?;
        let ack = self.relay.wait_for(&request, MessageType::Ack, 3 * PACE)?;
        ack.map(drop).ok_or_else(|| anyhow!("no ACK"))
    }
}

fn longest_gap(over: &AtomicBool, ask: impl Fn() -> Result<()>) -> Result<f64> {
    let (mut last, mut longest) = (Instant::now(), Duration::ZERO);
    loop {
        let is_last = over.load(Ordering::Relaxed);
        match ask() {
            Ok(()) => {
                longest = longest.max(std::mem::replace(&mut last, Instant::now()).elapsed());
                if is_last {
                    return Ok(longest.as_secs_f64());
                }
            }
            Err(error) if last.elapsed() > TIMEOUT => {
                return Err(error.context("the service address is lost"));
            }
            Err(_) => {}
        }
        thread::sleep(PACE);
    }
}
