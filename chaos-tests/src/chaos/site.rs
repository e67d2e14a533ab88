//! The cluster under test. Each node has its own disk and wall clock, and members change.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::endpoints::Endpoints;
use super::hardware::Hardware;
use super::plan::FaultTarget;
use crate::clients::fleet;
use crate::faults::clock::WallClock;
use crate::faults::disk::LoopDisk;
use crate::faults::slow_disk::SlowDisk;
use crate::faults::slow_link::SlowLink;
use crate::lab::cluster::LabCluster;
use crate::lab::node::{LabNode, binary};
use crate::lab::{Lab, wait_until};

/// How long the cluster may take to recover after a fault.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// How long a new node may take to vote.
const JOINING: Duration = Duration::from_secs(60);

/// One cluster in a lab of its own.
#[derive(Debug)]
pub struct ChaosSite {
    // Declared before the disks, so that the processes are dropped first.
    /// The processes.
    pub cluster: LabCluster,
    /// The disk of each node; None for nodes that were removed.
    disks: Vec<Option<LoopDisk>>,
    /// The wall clock of each node.
    clocks: Vec<WallClock>,
    /// The seed of the hardware, if the site is slow.
    slow_seed: Option<u64>,
    slow_links: Vec<SlowLink>,
    /// Nodes that belong to the cluster.
    members: Vec<usize>,
    /// The members, as clients see them.
    pub endpoints: Arc<Endpoints>,
    /// The other binary, for upgrades and rollbacks, and which nodes run it.
    other: Option<PathBuf>,
    on_other: Vec<bool>,
}

impl ChaosSite {
    /// Founds a cluster of `size` nodes.
    pub fn found(size: u8, other: Option<PathBuf>, slow_seed: Option<u64>) -> Result<Self> {
        let mut site = Self {
            cluster: LabCluster::empty(Lab::new()?),
            disks: Vec::new(),
            clocks: Vec::new(),
            slow_seed,
            slow_links: Vec::new(),
            members: Vec::new(),
            endpoints: Arc::default(),
            other,
            on_other: Vec::new(),
        };
        for number in 0..size {
            let index = match number {
                0 => site.cluster.prepare_founder()?,
                _ => site.cluster.prepare_joiner()?,
            };
            site.equip(index)?;
            site.cluster.node(index).start()?;
            if number == 0 {
                site.cluster.node(index).wait_serving(TIMEOUT)?;
            }
            site.members.push(index);
        }
        site.settle()?;
        site.show();
        Ok(site)
    }

    /// Gives a new node a disk, a clock and a route to all clients.
    fn equip(&mut self, index: usize) -> Result<()> {
        let lab = self.cluster.lab().clone();
        let node = self.cluster.node(index);
        fleet::widen(node.host())?;
        let disk = LoopDisk::for_node(&lab, node.name())?;
        let clock = WallClock::at(lab.dir().join(format!("{}.clock", node.name())))?;
        ensure!(self.disks.len() == index, "nodes are added in order");
        self.disks.push(Some(disk));
        self.on_other.push(false);
        let mut environment = clock.environment();
        if let Some(hardware) = self.slow_seed.map(|seed| Hardware::draw(seed, index)) {
            eprintln!("{} has {hardware}", node.name());
            let disk = SlowDisk::of(node.host())?;
            disk.set(hardware.sync)?;
            environment = disk.environment(environment);
            self.slow_links.push(SlowLink::new(
                node.host(),
                hardware.round_trip,
                hardware.megabits,
            )?);
        }
        self.cluster
            .node_mut(index)
            .set_program(&binary()?, &environment);
        self.clocks.push(clock);
        Ok(())
    }

    /// Tells clients who the members are.
    fn show(&self) {
        self.endpoints.set(&self.cluster, &self.members);
    }

    /// A node of the cluster.
    pub fn node(&self, index: usize) -> &LabNode {
        self.cluster.node(index)
    }

    /// Nodes that belong to the cluster.
    pub fn members(&self) -> &[usize] {
        &self.members
    }

    /// The disk of a node.
    pub fn disk(&self, index: usize) -> Result<&LoopDisk> {
        let disk = self.disks.get(index).and_then(Option::as_ref);
        disk.context("a node without a disk")
    }

    /// Replaces the disk of a node by the result of `change`. The node must be stopped.
    pub fn change_disk(
        &mut self,
        index: usize,
        change: impl FnOnce(LoopDisk) -> Result<LoopDisk>,
    ) -> Result<()> {
        let slot = self.disks.get_mut(index).context("a node without a disk")?;
        let disk = slot.take().context("a node without a disk")?;
        *slot = Some(change(disk)?);
        Ok(())
    }

    /// The wall clock of a node.
    pub fn clock(&self, index: usize) -> Result<&WallClock> {
        self.clocks.get(index).context("a node without a clock")
    }

    /// The nodes with these roles now. Without a leader, the first node stands in.
    pub fn find(&self, who: &[FaultTarget]) -> Vec<usize> {
        let known = self.cluster.wait_leader(Duration::from_secs(5)).ok();
        let leader = known.filter(|index| self.members.contains(index));
        let leader = leader.or_else(|| self.members.first().copied());
        let mut followers = self.members.clone();
        followers.retain(|index| Some(*index) != leader);
        let found = who.iter().filter_map(|who| match who {
            FaultTarget::Leader => leader,
            FaultTarget::Follower(number) => followers.get(usize::from(*number)).copied(),
        });
        found.collect()
    }

    /// The members that are not among these.
    pub fn others(&self, than: &[usize]) -> Vec<usize> {
        let members = self.members.iter().copied();
        members.filter(|index| !than.contains(index)).collect()
    }

    /// Starts nodes that were killed.
    pub fn start(&self, killed: &[usize]) -> Result<()> {
        for index in killed {
            self.node(*index).start()?;
        }
        Ok(())
    }

    /// Restarts members that ended by themselves, and returns them.
    pub fn ended(&self) -> Result<Vec<String>> {
        let mut ended = Vec::new();
        for node in self.members.iter().map(|index| self.node(*index)) {
            if !node.is_running() {
                ended.push(format!("{}: {}", node.name(), node.log_tail(5)));
                node.start()?;
            }
        }
        Ok(ended)
    }

    /// Waits until all members serve, and see each other as live voters.
    pub fn settle(&self) -> Result<()> {
        let waited = wait_until("the cluster to be whole", TIMEOUT, || {
            let mut first = None;
            for node in self.members.iter().map(|index| self.node(*index)) {
                let status = node.quick_status()?;
                let leader = status.leader_name().map(str::to_owned);
                let leader = leader.with_context(|| format!("{} knows no leader", node.name()))?;
                let first = first.get_or_insert_with(|| leader.clone());
                ensure!(
                    *first == leader,
                    "{first} leads, and {leader} by {}",
                    node.name()
                );
                for member in &status.nodes {
                    ensure!(member.live, "{} sees {} as dead", node.name(), member.name);
                    ensure!(member.role != "learner", "{} is a learner", member.name);
                }
                let count = status.nodes.len();
                ensure!(
                    count == self.members.len(),
                    "{} counts {count}",
                    node.name()
                );
                let (ready, _) = node.get("/readyz")?;
                ensure!(ready == 200, "{} is not ready", node.name());
            }
            Ok(Some(()))
        });
        waited.context("the cluster is not whole in time")
    }

    /// Adds a node, and waits until it votes.
    pub fn join(&mut self) -> Result<usize> {
        let index = self.begin_join()?;
        wait_until("a new node to vote", JOINING, || {
            let status = self.node(index).quick_status()?;
            let mut nodes = status.nodes.iter();
            let own = nodes.find(|member| member.name == self.node(index).name());
            let own = own.context("it does not know itself")?;
            Ok((own.role != "learner").then_some(()))
        })?;
        self.members.push(index);
        self.show();
        Ok(index)
    }

    /// Starts a new node that begins to join. Clients are not told of it yet.
    pub fn begin_join(&mut self) -> Result<usize> {
        let index = self.cluster.prepare_joiner()?;
        self.equip(index)?;
        self.node(index).start()?;
        Ok(index)
    }

    /// Notes that one member has replaced another.
    pub fn exchange(&mut self, old: usize, new: Option<usize>) -> Result<()> {
        self.members.retain(|index| *index != old);
        self.members.extend(new);
        self.show();
        if self.node(old).is_running() {
            self.node(old).kill()?;
        }
        let disk = self.disks.get_mut(old).and_then(Option::take);
        disk.map_or(Ok(()), LoopDisk::discard)
    }

    /// Calls the command line on one of the members other than these.
    pub fn order(&self, besides: &[usize], arguments: &[&str]) -> Result<()> {
        let asked = self.others(besides);
        let asked = asked.first().context("nobody to ask")?;
        self.node(*asked).cli(arguments)?.ok().map(drop)
    }

    /// Stops a node cleanly and starts it with the binary that it did not run.
    pub fn upgrade(&mut self, index: usize) -> Result<String> {
        let other = self.other.clone().context("no other binary")?;
        let on_other = self.on_other.get_mut(index).context("an unknown node")?;
        *on_other = !*on_other;
        let (program, name) = match *on_other {
            true => (other, "the other binary"),
            false => (binary()?, "the first binary"),
        };
        self.node(index).stop(TIMEOUT)?;
        let node = self.node(index);
        node.set_binary(&program);
        node.start()?;
        Ok(name.to_owned())
    }

    /// Copies the logs of all nodes to a directory.
    pub fn keep_logs(&self, to: &std::path::Path) -> Result<()> {
        for node in self.cluster.nodes() {
            let file = to.join(format!("{}.log", node.name()));
            fs::write(&file, node.log()).with_context(|| format!("writing {}", file.display()))?;
        }
        Ok(())
    }
}
