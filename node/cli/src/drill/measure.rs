//! Runs the synthetic clients during a drill, and watches for a new leader.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use muster_client::outbound;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::client::{Dhcp, Prober, Turns, Web};
use super::millis;
use super::report::Attempt;
use super::site::DrillSite;
use crate::{CliConnection, CliError};
use muster_types::cluster::SYNTHETIC;

/// Pause between two attempts at a service.
const PACE: Duration = Duration::from_millis(100);

/// Pause between two questions for the leader.
const LOOK: Duration = Duration::from_millis(20);

/// The HTTP client for the API. It trusts the same authority as the command itself.
pub fn https(connection: &CliConnection) -> Result<reqwest::Client, CliError> {
    let here = connection.data_dir.join("ca.pem");
    let file = connection.ca_file.as_ref().unwrap_or(&here);
    let failed = |error: &dyn std::fmt::Display| {
        CliError::Usage(format!(
            "cannot use the certificate in {}: {error}; name the cluster's ca.pem with --ca-file",
            file.display()
        ))
    };
    let pem = std::fs::read(file).map_err(|error| failed(&error))?;
    let trusted = reqwest::Certificate::from_pem_bundle(&pem).map_err(|error| failed(&error))?;
    let builder = outbound::http().no_proxy().tls_certs_only(trusted);
    builder.build().map_err(|error| failed(&error))
}

/// The running clients, one for each service.
pub struct Measuring {
    begun: Instant,
    stop: CancellationToken,
    tasks: BTreeMap<String, JoinHandle<(Prober, Vec<Attempt>)>>,
}

/// Starts to measure all services. Also returns the services that cannot be measured, with the
/// reasons.
pub async fn begin(
    site: &DrillSite,
    https: &reqwest::Client,
    begun: Instant,
) -> (Measuring, BTreeMap<String, String>) {
    let stop = CancellationToken::new();
    let (mut tasks, mut not_measured) = (BTreeMap::new(), BTreeMap::new());
    let web = |scheme, path: String, servers| {
        let turns = Turns::new(servers);
        let http = https.clone();
        Prober::Http(Web {
            http,
            scheme,
            path,
            turns,
        })
    };
    let script = format!("/boot.ipxe?mac={SYNTHETIC}");
    let mut clients = vec![
        (
            "api",
            web("https", "/readyz".to_owned(), site.at(|it| Some(it.api))),
        ),
        ("http", web("http", script, site.at(|it| it.boot))),
        ("tftp", Prober::Tftp(Turns::new(site.at(|it| it.tftp)))),
    ];
    let dhcp = async {
        let link = site.link.clone()?;
        let servers = site
            .at(|it| it.dhcp)
            .into_iter()
            .filter(SocketAddr::is_ipv4);
        let dhcp = Dhcp::new(servers.collect(), link).await;
        dhcp.map_err(|error| error.to_string())
    };
    match dhcp.await {
        Ok(dhcp) => clients.push(("dhcp", Prober::Dhcp(dhcp))),
        Err(why) => {
            not_measured.insert("dhcp".to_owned(), why);
        }
    }
    for (name, client) in clients {
        let task = tokio::spawn(ask_again(client, stop.clone(), begun));
        tasks.insert(name.to_owned(), task);
    }
    (Measuring { begun, stop, tasks }, not_measured)
}

async fn ask_again(
    mut client: Prober,
    stop: CancellationToken,
    begun: Instant,
) -> (Prober, Vec<Attempt>) {
    let mut attempts = Vec::new();
    while !stop.is_cancelled() {
        let from = millis(begun.elapsed());
        let done = client.attempt().await;
        attempts.push(Attempt {
            from,
            until: millis(begun.elapsed()),
            done,
        });
        tokio::select! {
            () = stop.cancelled() => break,
            () = tokio::time::sleep(PACE) => {}
        }
    }
    (client, attempts)
}

impl Measuring {
    /// Stops all clients. Returns their attempts, and for how many milliseconds they ran.
    pub async fn end(self) -> (BTreeMap<String, Vec<Attempt>>, u64) {
        self.stop.cancel();
        let mut all = BTreeMap::new();
        let mut dhcp_client = None;
        for (name, task) in self.tasks {
            let (client, attempts) = task.await.ok().unzip();
            all.insert(name, attempts.unwrap_or_default());
            if let Some(Prober::Dhcp(dhcp)) = client {
                dhcp_client = Some(dhcp);
            }
        }
        let length = millis(self.begun.elapsed());
        if let Some(dhcp) = dhcp_client {
            let _ = dhcp.finish().await;
        }
        (all, length)
    }
}

/// Finds out who leads, by asking the nodes that have a quorum.
pub struct Leaders {
    /// The client that asks.
    pub http: reqwest::Client,
    /// The API of each node.
    pub nodes: Vec<SocketAddr>,
    /// Name of the node that fails.
    pub old: String,
}

impl Leaders {
    /// Waits until a node names another leader. Returns the time, in milliseconds since the drill
    /// began.
    pub async fn next(&self, begun: Instant) -> u64 {
        loop {
            if self.last().await.is_some_and(|leader| leader != self.old) {
                return millis(begun.elapsed());
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// The leader, as named by a node that has a quorum.
    pub async fn last(&self) -> Option<String> {
        let asked = self.nodes.iter().map(|node| async move {
            let url = format!("https://{node}/readyz");
            let answer = self
                .http
                .get(url)
                .timeout(Duration::from_millis(300))
                .send();
            let answer = answer.await.ok().filter(|it| it.status().is_success())?;
            let leader = answer.headers().get("muster-leader")?;
            leader.to_str().ok().map(str::to_owned)
        });
        let told = futures::future::join_all(asked).await;
        let mut told = told.into_iter().flatten();
        let first = told.next()?;
        // A node that has not heard of the new leader yet names the old one.
        let newer = told.find(|leader| *leader != self.old);
        Some(if first == self.old {
            newer.unwrap_or(first)
        } else {
            first
        })
    }
}
