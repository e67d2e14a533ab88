//! Keeps a copy of a node's data directory, as in a cloned VM, from serving as the same member. Two such voters could
//! each vote in one term.
//!
//! Every call says at which address its sender listens. A caller is refused if that is not the recorded address, and
//! the member is live at another one. A node that has only moved is live nowhere else. A refused copy never starts
//! again, because its log lacks what the member has acknowledged since.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use muster_storage::model::{Alert, AlertKind};
use muster_storage::{Command, NodeId};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use tonic::Status;

use crate::node::LocalNode;
use crate::peer::PeerRefusal;
use crate::proposals::Proposals;
use crate::wire::proto;

/// A refusal counts when it is repeated after so long. By then peers know if the member has only just stopped.
pub const DOUBT: Duration = Duration::from_secs(1);

/// How long a node that starts at a new address waits for an answer from its old one.
const ANSWER_WAIT: Duration = Duration::from_secs(2);

/// The most copies that a node remembers.
const REFUSED_MAX: usize = 64;

/// Refuses copies, and raises one alert for each.
pub struct Copies {
    node: Arc<LocalNode>,
    proposals: Arc<Proposals>,
    /// When each copy was first refused. None once its alert is raised.
    refused: Mutex<BTreeMap<(u64, SocketAddr), Option<Instant>>>,
}

impl Copies {
    pub fn new(node: &Arc<LocalNode>, proposals: &Arc<Proposals>) -> Self {
        Self {
            node: Arc::clone(node),
            proposals: Arc::clone(proposals),
            refused: Mutex::default(),
        }
    }

    /// Checks a caller that listens at `address`.
    pub fn check(&self, from: u64, address: Option<SocketAddr>) -> Result<(), Status> {
        let node = &self.node;
        let (Some(copy), Some(recorded)) = (address, recorded(node, from)) else {
            return Ok(());
        };
        let is_own = from == node.id.0;
        let live_at = if is_own {
            Some(node.options.peer_address())
        } else if copy == recorded {
            None
        } else {
            let contact = node.peers.contact(from).filter(|it| it.live());
            contact.map(|it| it.status.address.parse().unwrap_or(recorded))
        };
        let Some(live_at) = live_at.filter(|it| *it != copy) else {
            return Ok(());
        };
        let mut refused = self.refused.lock();
        if refused.len() >= REFUSED_MAX {
            refused.clear();
        }
        let first = refused.entry((from, copy)).or_insert(Some(Instant::now()));
        if first
            .take_if(|first| is_own || first.elapsed() >= DOUBT)
            .is_some()
        {
            self.raise_alert(from, live_at, copy);
        }
        Err(PeerRefusal::copy_of(live_at))
    }

    fn raise_alert(&self, member: u64, address: SocketAddr, copy: SocketAddr) {
        let node = &self.node;
        let name = node
            .memory
            .read(|state| Some(state.member(NodeId(member))?.name.clone()));
        let member = name.unwrap_or_default();
        tracing::error!(member, %address, %copy, "a copy of a node's data directory was started, and is refused");
        let (address, copy) = (address.to_string(), copy.to_string());
        let alert = Command::Alert(Box::new(Alert {
            node: node.id,
            trouble: AlertKind::NodeCopied {
                member,
                address,
                copy,
            },
        }));
        if node.memory.read(|state| state.check_needs(&alert)).is_ok() {
            let (proposals, actor) = (Arc::clone(&self.proposals), node.actor());
            // If it cannot be written, the log has it.
            node.spawn(async move { drop(proposals.command(actor, alert).await) });
        }
    }
}

fn recorded(node: &LocalNode, id: u64) -> Option<SocketAddr> {
    node.memory.roster(|roster| {
        let member = roster.member(NodeId(id))?;
        Some(SocketAddr::new(member.address, member.peer_port))
    })
}

/// Why this node must not serve, if a peer has refused it as a copy.
pub fn why_refused(node: &LocalNode, status: &Status) -> Option<String> {
    let message = status.message();
    (PeerRefusal::of(status) == Some(PeerRefusal::Copy)).then(|| {
        format!(
            "{message}, so the data directory at {} is a copy; to make this host a node of its own, move the files in {} aside and join \
             under another --node-name",
            node.options.peer_address(),
            node.options.data_dir.display()
        )
    })
}

/// Asks the recorded address of a node that starts at another one. Returns why it must not serve, if it is a copy.
pub async fn ask_former_address(node: &LocalNode) -> Option<String> {
    recorded(node, node.id.0).filter(|it| *it != node.options.peer_address())?;
    let mut former = node.links.to(node.id.0).ok()?.fast;
    node.links.forget(node.id.0);
    let answer = timeout(ANSWER_WAIT, former.is_draining(proto::IsDrainingRequest {})).await;
    why_refused(node, &answer.ok()?.err()?)
}
