//! The hosts of a site: each has a fixed port, and may have the disk of a node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, TcpListener};

use muster_raft::{Cluster, ClusterError, Start};
use muster_storage::NodeId;
use tempfile::TempDir;
use uuid::Uuid;

use super::plan::{HOSTS, HostPosition};
use crate::common::options;

/// The ports of one site. They are below the ephemeral ones, so that no connection takes one while its node is off.
pub struct Ports {
    first: u16,
}

impl Ports {
    /// A listener keeps other sites out of the block. It is never closed, because a failed history leaves its nodes running.
    pub fn reserve() -> Self {
        let reserve = |guard: u16| {
            std::mem::forget(TcpListener::bind((Ipv4Addr::LOCALHOST, guard)).ok()?);
            Some(Self { first: guard + 1 })
        };
        let mut blocks = (21_000..26_000).step_by(HOSTS + 1);
        blocks.find_map(reserve).expect("a free block of ports")
    }

    pub fn of(&self, host: HostPosition) -> u16 {
        self.first + u16::try_from(host).unwrap()
    }
}

/// The disk of a node, and the node while it runs.
pub struct HistoryDisk {
    pub dir: TempDir,
    pub name: String,
    pub port: u16,
    pub node: Option<Cluster>,
    /// The acknowledged writes that the node has applied.
    pub writes: BTreeSet<String>,
    /// What the node knew when it last went off.
    pub view: LastView,
}

#[derive(Default)]
pub struct LastView {
    pub cluster: Uuid,
    pub own_id: NodeId,
    /// The ports of the other members.
    pub peers: BTreeMap<NodeId, u16>,
}

impl HistoryDisk {
    pub fn empty(name: String, port: u16) -> Self {
        Self {
            dir: tempfile::tempdir().unwrap(),
            name,
            port,
            node: None,
            writes: BTreeSet::new(),
            view: LastView::default(),
        }
    }

    pub async fn start(&mut self, start: Start, witness: bool) -> Result<(), ClusterError> {
        let mut options = options(self.dir.path(), &self.name, start);
        (options.peer_port, options.witness) = (self.port, witness);
        self.node = Some(Cluster::start(options).await?);
        Ok(())
    }

    pub async fn power_off(&mut self) {
        let Some(node) = self.node.take() else {
            return;
        };
        node.stop().await;
        let peers = node.peers().into_iter().filter(|peer| !peer.own);
        self.view = LastView {
            cluster: node.cluster_id(),
            own_id: node.node_id(),
            peers: peers.map(|peer| (peer.id, peer.peer_port)).collect(),
        };
    }
}
