//! What the site would lack if some nodes were gone. Rooms, drains, removals, upgrades and drills ask here.

use std::sync::Arc;

use muster_storage::NodeId;
use muster_storage::listing::some_of;
use parking_lot::Mutex;

use crate::artifacts::Artifacts;
use crate::health::{BrokenPath, Paths};
use crate::node::{LocalNode, View};

/// How many networks a message names.
const NAMED_MAX: usize = 5;

/// A network from which machines boot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServedNetwork {
    /// Its name in messages.
    pub name: String,
    /// The live nodes that its machines reach.
    pub nodes: Vec<NodeId>,
}

/// Knows what each node contributes to the site.
pub struct Outages {
    node: Arc<LocalNode>,
    paths: Arc<Paths>,
    artifacts: Arc<Artifacts>,
    networks: Mutex<Vec<ServedNetwork>>,
}

impl Outages {
    /// No network is known yet.
    pub fn new(node: &Arc<LocalNode>, paths: &Arc<Paths>, artifacts: &Arc<Artifacts>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            paths: Arc::clone(paths),
            artifacts: Arc::clone(artifacts),
            networks: Mutex::default(),
        })
    }

    /// Notes what the probes of the boot services have found.
    pub fn set_networks(&self, networks: Vec<ServedNetwork>) {
        *self.networks.lock() = networks;
    }

    /// The site without these nodes, and without those that are not healthy now.
    pub fn without(&self, gone: &[NodeId]) -> Outage<'_> {
        let node = &self.node;
        let is_healthy = |id: &NodeId| match *id == node.id {
            true => node.health.borrow().is_healthy(),
            false => node.peers.is_healthy(id.0),
        };
        let members = node.members().into_iter();
        let (remaining, lost) = members.partition(|id| !gone.contains(id) && is_healthy(id));
        Outage {
            site: self,
            remaining,
            lost,
        }
    }
}

/// The site without some of its nodes.
pub struct Outage<'a> {
    site: &'a Outages,
    remaining: Vec<NodeId>,
    lost: Vec<NodeId>,
}

impl Outage<'_> {
    /// Whether the remaining nodes are a quorum, and reach each other.
    pub fn has_quorum(&self) -> bool {
        let view = self.site.node.view();
        let remains = |voter| self.remaining.contains(&NodeId(voter));
        can_write(&view, &self.site.paths.broken(&view), remains)
    }

    /// Whether one of them serves machines.
    pub fn has_server(&self) -> bool {
        let is_server = |id: &NodeId| !self.site.node.is_witness(id.0);
        self.remaining.iter().any(is_server)
    }

    /// How many artifacts and journal files none of them is known to have.
    pub fn lost_files(&self) -> usize {
        self.site.artifacts.count_lost(&self.lost, &self.remaining)
    }

    /// The networks whose machines reach none of the remaining nodes.
    pub fn lost_networks(&self) -> Vec<ServedNetwork> {
        let mut networks = self.site.networks.lock().clone();
        networks.retain(|network| !network.nodes.iter().any(|id| self.remaining.contains(id)));
        networks
    }

    /// All that the site would lack, in words. None if it would lack nothing.
    pub fn problem(&self) -> Option<String> {
        let mut lacks = Vec::new();
        if !self.has_quorum() {
            lacks.push("the remaining healthy nodes would be no connected quorum".to_owned());
        }
        if self.has_server() {
            lacks.extend(self.lacks_of_servers());
        } else {
            lacks.push("no node would serve machines".to_owned());
        }
        (!lacks.is_empty()).then(|| lacks.join(", and "))
    }

    fn lacks_of_servers(&self) -> impl Iterator<Item = String> {
        let (count, networks) = (self.lost_files(), self.lost_networks());
        let files = (count > 0).then(|| format!("no remaining node has {count} of the files"));
        let networks = (!networks.is_empty()).then(|| {
            let names = some_of(networks.iter().map(|network| &network.name), NAMED_MAX);
            format!("machines in {names} reach no remaining node")
        });
        files.into_iter().chain(networks)
    }
}

/// Whether one of these voters could lead a majority of them, despite the broken paths.
pub fn can_write(view: &View, broken: &[BrokenPath], takes_part: impl Fn(u64) -> bool) -> bool {
    let can_lead = |leader: u64| {
        let is_cut_off = |id: u64| broken.iter().any(|path| path.connects(leader, id));
        takes_part(leader) && view.is_quorum(|id| takes_part(id) && !is_cut_off(id))
    };
    view.all_voters().into_iter().any(can_lead)
}
