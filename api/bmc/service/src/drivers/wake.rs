//! Wake-on-LAN. The leader need not be in the machine's network, so it asks every node to send within its turn.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, UdpSocket};
use std::time::Duration;

use futures::future::join_all;
use muster_bmc::order::{Fence, NoTurn, OrderEnding};
use muster_raft::Cluster;
use muster_site::node::{HostNetwork, Question, Wake};
use muster_storage::NodeId;
use muster_storage::model::{BmcIdentity, Mac, PowerDriver, PowerPhase, PowerStep, Turn};
use tokio::time::timeout;

/// The port of the service `discard`, as is the custom.
const PORT: u16 = 9;

pub(super) struct Waker {
    macs: Vec<Mac>,
    broadcast: Option<Ipv4Addr>,
}

impl Waker {
    pub fn new(driver: &PowerDriver, macs: Vec<Mac>) -> Self {
        let broadcast = driver.broadcast;
        Self { macs, broadcast }
    }

    /// None if this node did not get the turn.
    pub async fn wake(&self, cluster: &Cluster, fence: &mut impl Fence) -> Option<OrderEnding> {
        let until = cluster.now().plus_secs(Turn::SEND_SECS);
        let wakes = Vec::from_iter(self.macs.iter().map(|mac| Wake {
            mac: *mac,
            broadcast: self.broadcast,
            until,
        }));
        let (phase, why) = match fence.take(PowerStep::On, &BmcIdentity::default()).await {
            Ok(()) => ask_all(cluster, &wakes).await,
            Err(NoTurn::NotNow) => return None,
            Err(NoTurn::Never(why)) => (PowerPhase::Failed, why),
        };
        Some(OrderEnding {
            phase,
            why,
            status: None,
            problem: None,
        })
    }
}

async fn ask_all(cluster: &Cluster, wakes: &[Wake]) -> (PowerPhase, String) {
    let nodes = cluster.read(|state| Vec::from_iter(state.servers().map(|member| member.id)));
    let ask_node = |node| wakes.iter().map(move |wake| ask(cluster, node, *wake));
    let answers = join_all(nodes.into_iter().flat_map(ask_node)).await;
    let reached = BTreeSet::from_iter(answers.iter().flatten().flatten());
    if reached.is_empty() {
        let why = answers
            .into_iter()
            .find_map(Result::err)
            .unwrap_or_default();
        return (
            PowerPhase::Failed,
            format!("no node has sent the Wake-on-LAN packet: {why}"),
        );
    }
    let places = Vec::from_iter(reached.iter().map(ToString::to_string)).join(", ");
    (
        PowerPhase::Done,
        format!(
            "a Wake-on-LAN packet was sent to {places}; Muster cannot tell whether the machine has started"
        ),
    )
}

async fn ask(cluster: &Cluster, node: NodeId, wake: Wake) -> Result<Vec<Ipv4Addr>, String> {
    let question = serde_json::to_vec(&Question::Wake(wake)).map_err(|error| error.to_string())?;
    let answer = timeout(
        Duration::from_secs(Turn::SEND_SECS),
        cluster.ask(node, question.into()),
    )
    .await
    .map_err(|_| "a node does not answer")?
    .map_err(|error| error.to_string())?;
    serde_json::from_slice(&answer).map_err(|error| error.to_string())
}

/// Sends the packet from this node, which is in these networks. Returns where it went.
pub fn send(
    cluster: &Cluster,
    wake: Wake,
    networks: &[HostNetwork],
) -> Result<Vec<Ipv4Addr>, String> {
    let mut addresses = match wake.broadcast {
        Some(address) => vec![address],
        None => Vec::from_iter(networks.iter().map(|network| network.address.broadcast())),
    };
    if cluster.now() >= wake.until {
        return Err("the cluster was too slow; request it again".to_owned());
    }
    let mut why = "the node serves no IPv4 network; set `broadcast` in the driver".to_owned();
    addresses.retain(|address| {
        let sent = broadcast(wake.mac, *address);
        sent.map_err(|error| why = format!("cannot send to {address}: {error}"))
            .is_ok()
    });
    if addresses.is_empty() {
        Err(why)
    } else {
        Ok(addresses)
    }
}

fn broadcast(mac: Mac, address: Ipv4Addr) -> io::Result<()> {
    let packet = [vec![0xff; 6], mac.0.repeat(16)].concat();
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    socket.set_broadcast(true)?;
    socket.set_nonblocking(true)?;
    socket.send_to(&packet, (address, PORT)).map(drop)
}
