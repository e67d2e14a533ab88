//! Takes the steps of a history on real nodes, and keeps its own record of the acknowledged writes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::time::Duration;

use muster_raft::{Cluster, ClusterError, Start, Survivor, restore};
use muster_storage::NodeId;
use muster_storage::command::PowerCommand;
use tempfile::TempDir;
use uuid::Uuid;

use super::host::{HistoryDisk, Ports};
use super::plan::{HostPosition, OperatorPlan, OperatorStep};
use crate::common::{found, has, proposal, until, voters, write};

const PASSPHRASE: &str = "a long passphrase";

pub struct HistorySite {
    pub plan: OperatorPlan,
    ports: Ports,
    disks: BTreeMap<HostPosition, HistoryDisk>,
    /// Numbers the nodes and the writes.
    counter: u32,
    /// The acknowledged writes that the present cluster must have.
    writes: BTreeSet<String>,
    /// The backup, with the writes in it.
    backup: Option<(TempDir, BTreeSet<String>)>,
    /// The member that was recovered, by the cluster that was given up for it.
    recovered: BTreeMap<Uuid, NodeId>,
}

impl HistorySite {
    /// Three nodes, on the first three hosts.
    pub async fn start(wants_witness: bool) -> Self {
        let mut site = Self {
            plan: OperatorPlan::new(wants_witness),
            ports: Ports::reserve(),
            disks: BTreeMap::new(),
            counter: 0,
            writes: BTreeSet::new(),
            backup: None,
            recovered: BTreeMap::new(),
        };
        site.erase(0).await.start(found(), false).await.unwrap();
        site.take(OperatorStep::Join(1)).await;
        site.take(OperatorStep::Join(2)).await;
        site
    }

    /// Takes a step, and makes a write if the cluster has a quorum afterwards.
    pub async fn take(&mut self, step: OperatorStep) {
        match step {
            OperatorStep::PowerOff(host) => self.disk(host).power_off().await,
            OperatorStep::PowerOn(host) => self.power_on(host).await,
            OperatorStep::Remove(host) => self.remove(host).await,
            OperatorStep::Join(host) => self.join(host, step).await,
            OperatorStep::Replace { old, new } => {
                self.join(new, step).await;
                self.replace(old, new).await;
            }
            OperatorStep::RenewCertificate(host) => {
                let node = self.node(host);
                let renewed = node.renew_certificates(Some(node.node_id())).await;
                renewed.unwrap();
            }
            OperatorStep::PrepareRotation => self.prepare_rotation().await,
            OperatorStep::Rotate => self.rotate().await,
            OperatorStep::Recover(host) => self.recover(host).await,
            OperatorStep::BackUp => self.back_up().await,
            OperatorStep::Restore { host, spared } => self.restore(host, spared).await,
        }
        self.plan.take(step);
        if self.plan.has_quorum() {
            self.write().await;
        }
    }

    /// Starts all nodes. Only the present cluster may lease then, and it must have all of its writes.
    pub async fn check_with_all_nodes_on(mut self) {
        let cluster = self.power_off_all().await;
        let former = self.plan.disks.iter().copied();
        let former = former.filter(|host| !self.plan.members.contains_key(host));
        let former = Vec::from_iter(former.filter(|host| self.is_in_reach(*host, cluster)));
        let members = Vec::from_iter(self.plan.members.keys().copied());
        for host in former.iter().chain(&members) {
            self.power_on(*host).await;
        }
        self.plan.running = members.iter().copied().collect();
        self.write().await;
        for node in self.running_members() {
            let lost = Vec::from_iter(self.writes.iter().filter(|write| !has(&node, write)));
            assert!(lost.is_empty(), "{} lacks {lost:?}", node.node_name());
            assert_eq!((node.cluster_id(), node.fault()), (cluster, None));
        }
        for node in former.iter().filter_map(|it| self.disks[it].node.as_ref()) {
            let kind = match node.cluster_id() == cluster {
                true => "removed",
                false => "superseded",
            };
            let what = format!("the {kind} node {} has stopped", node.node_name());
            until(&what, || node.fault().is_some() || node.is_removed()).await;
            until(&what, || !node.has_quorum()).await;
            assert!(!node.may_serve_reservations_alone());
        }
        self.power_off_all().await;
    }

    /// Whether a former member finds the present cluster where it looks. If not, the manual has its disk erased.
    fn is_in_reach(&self, host: HostPosition, present: Uuid) -> bool {
        let view = &self.disks[&host].view;
        let is_answered = |port: &u16| {
            let mut hosts = self.plan.members.keys();
            hosts.any(|host| self.ports.of(*host) == *port)
        };
        match self.recovered.get(&view.cluster) {
            Some(member) if view.cluster != present => {
                view.peers.get(member).is_some_and(is_answered)
            }
            _ => view.peers.values().any(is_answered),
        }
    }

    fn disk(&mut self, host: HostPosition) -> &mut HistoryDisk {
        self.disks.get_mut(&host).unwrap()
    }

    fn node(&self, host: HostPosition) -> Cluster {
        self.disks[&host].node.clone().unwrap()
    }

    fn running_members(&self) -> Vec<Cluster> {
        let hosts = self.plan.running_members();
        hosts.map(|host| self.node(host)).collect()
    }

    /// The node at which the operator runs commands.
    fn asked(&self) -> Cluster {
        self.running_members().remove(0)
    }

    fn next_name(&mut self, prefix: &str) -> String {
        self.counter += 1;
        format!("{prefix}{}", self.counter)
    }

    async fn erase(&mut self, host: HostPosition) -> &mut HistoryDisk {
        if let Some(mut old) = self.disks.remove(&host) {
            old.power_off().await;
        }
        let disk = HistoryDisk::empty(self.next_name("n"), self.ports.of(host));
        self.disks.entry(host).or_insert(disk)
    }

    /// A superseded node refuses to start, and says why.
    async fn power_on(&mut self, host: HostPosition) {
        let is_member = self.plan.members.contains_key(&host);
        match self.disk(host).start(Start::Resume, false).await {
            Err(ClusterError::Diverged(why)) if !is_member => {
                assert!(why.contains("recovered"), "{why}")
            }
            started => started.unwrap(),
        }
    }

    /// Returns the id of the present cluster.
    async fn power_off_all(&mut self) -> Uuid {
        for disk in self.disks.values_mut() {
            disk.power_off().await;
        }
        let member = self.plan.members.keys().next().unwrap();
        self.disks[member].view.cluster
    }

    /// Waits until the running members have the write and the present keys, and work together.
    async fn write(&mut self) {
        let (name, nodes) = (self.next_name("w"), self.running_members());
        for node in &nodes {
            let what = format!("the member {} has a quorum", node.node_name());
            until(&what, || node.has_quorum()).await;
        }
        write(&nodes[0], &name).await;
        self.writes.insert(name.clone());
        let is_settled = |node: &Cluster| {
            let status = node.status();
            let healthy = status.nodes.iter().filter(|it| it.health.is_healthy());
            let trusted = node.read(|state| Some(state.cluster()?.trusted_pem()));
            has(node, &name)
                && healthy.count() == nodes.len()
                && voters(node) == self.plan.members.len()
                && node.keyring().is_ok()
                && trusted == Some(node.ca_pem())
        };
        for node in &nodes {
            let what = format!("the member {} has caught up", node.node_name());
            until(&what, || is_settled(node)).await;
        }
        for host in Vec::from_iter(self.plan.running_members()) {
            self.disk(host).writes = self.writes.clone();
        }
    }

    async fn join(&mut self, host: HostPosition, step: OperatorStep) {
        let (asked, is_witness) = (self.asked(), self.plan.joins_as_witness(step));
        let token = asked.join_token(Duration::from_secs(600), asked.actor());
        let start = Start::Join {
            peers: vec![format!("127.0.0.1:{}", asked.peer_port())],
            token: token.await.unwrap(),
        };
        let disk = self.erase(host).await;
        disk.start(start, is_witness).await.unwrap();
        let mut nodes = self.running_members();
        nodes.push(self.node(host));
        for node in &nodes {
            let all_vote = || voters(node) == self.plan.members.len() + 1;
            until("the new node votes", all_vote).await;
        }
    }

    async fn remove(&mut self, host: HostPosition) {
        let mut others = self.plan.running_members().filter(|other| *other != host);
        let asked = self.node(others.next().unwrap());
        let removed = asked.remove(&self.disks[&host].name, asked.actor()).await;
        removed.unwrap();
    }

    async fn replace(&mut self, old: HostPosition, new: HostPosition) {
        let (asked, old_name) = (self.node(new), &self.disks[&old].name);
        let replaced = match self.plan.running.contains(&old) {
            true => asked.remove(old_name, asked.actor()).await,
            false => {
                let new_name = asked.node_name();
                asked.replace(old_name, new_name, asked.actor()).await
            }
        };
        replaced.unwrap();
    }

    async fn prepare_rotation(&self) {
        let asked = self.asked();
        let begun = asked.begin_ca_rotation(asked.actor().into()).await;
        begun.unwrap();
    }

    async fn rotate(&self) {
        self.prepare_rotation().await;
        let asked = self.asked();
        let next = asked.read(|state| state.cluster()?.next_ca_sha256());
        let finished = asked.finish_ca_rotation(next.unwrap(), asked.actor().into());
        finished.await.unwrap();
    }

    async fn recover(&mut self, host: HostPosition) {
        for member in Vec::from_iter(self.plan.members.keys().copied()) {
            self.disk(member).power_off().await;
        }
        let disk = &self.disks[&host];
        self.recovered.insert(disk.view.cluster, disk.view.own_id);
        self.writes = disk.writes.clone();
        let survivor = Survivor::open(disk.dir.path()).unwrap();
        survivor.recover().unwrap();
        self.resume(host).await;
    }

    async fn back_up(&mut self) {
        let (asked, dir) = (self.asked(), tempfile::tempdir().unwrap());
        let file = File::create(dir.path().join("backup")).unwrap();
        let backup = tokio::task::spawn_blocking(move || asked.backup(PASSPHRASE, false, file));
        backup.await.unwrap().unwrap();
        self.backup = Some((dir, self.writes.clone()));
    }

    async fn restore(&mut self, host: HostPosition, spared: Option<HostPosition>) {
        self.power_off_all().await;
        self.disks.retain(|host, _| Some(*host) == spared);
        self.erase(host).await;
        let (disk, (dir, writes)) = (&self.disks[&host], self.backup.as_ref().unwrap());
        let (file, data) = (dir.path().join("backup"), disk.dir.path());
        restore(&file, data, PASSPHRASE, &disk.name, |_| Vec::new()).unwrap();
        self.writes = writes.clone();
        self.resume(host).await;
    }

    /// Starts the one node of a new cluster, and lifts its pause.
    async fn resume(&mut self, host: HostPosition) {
        self.disk(host).start(Start::Resume, false).await.unwrap();
        let node = self.node(host);
        until("the new cluster has started", || node.caught_up_once()).await;
        let resumed = node.propose(proposal(PowerCommand::Resume.into())).await;
        resumed.unwrap().result.unwrap();
    }
}
