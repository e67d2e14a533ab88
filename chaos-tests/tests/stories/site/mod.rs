//! A full site: its machines are discovered, switched on, installed and given a task. In each of the three phases, one
//! more node is drained and restarted. The story prints its times.
//!
//! The operator has a list of serials and BMCs, and no MACs. The BMCs insist on P-384, the slowest key exchange.
//! `MUSTER_SITE_MACHINES` sets the size of the long test.

mod checks;
mod floor;
mod server;

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::bmcs::{PASSWORD, USER};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};
use serde_json::Value;

use self::floor::{Floor, Stage};
use crate::{BOOT, TIMEOUT, with_logs};

const NODES: u8 = 3;

/// The machines with one label `rack`. They are installed by one command.
const RACK: usize = 200;

/// The time between two looks at the servers.
const LOOK: Duration = Duration::from_millis(250);

const TASK: &str = "kind: task\nname: hello\nscript: 'echo {{ machine.name }}'\n";

const BOND: &str = "kind: machine
name: pNUMBER
macs: ['FIRST']
params:
  network:
    ethernets: {first: {match: {macaddress: 'FIRST'}}, second: {match: {macaddress: 'SECOND'}}}
    bonds:
      bond0:
        interfaces: [first, second]
        parameters: {mode: 802.3ad, lacp-rate: fast}
        dhcp4: true
        routes: [{to: 198.51.100.0/24, via: 192.0.2.1, on-link: true}]
        nameservers: {addresses: [192.0.2.53]}
";

const LAYOUT: &str = "  install-storage:
    - disks: [{serial: LEFTNUMBER}, {serial: RIGHTNUMBER}]
      raid: 1
      lvm: true
      volumes: [{mount: /, size: 30G}, {mount: /var, size: 25%, fs: xfs}, {mount: /home}]
    - {disks: {serial: DATANUMBER}, keep: true, volumes: [{mount: /data, fs: xfs}]}
";

cases! {
    forty_machines_come_into_service_while_nodes_restart: site(40);
}

mod long {
    #[test]
    #[ignore = "needs the lab"]
    fn ten_thousand_machines_come_into_service_while_nodes_restart() -> anyhow::Result<()> {
        match std::env::var("MUSTER_SITE_MACHINES") {
            Ok(count) => super::site(count.parse()?),
            Err(_) => super::site(10_000),
        }
    }
}

fn site(count: usize) -> Result<()> {
    let cluster = LabCluster::found(NODES)?;
    let floor = Floor::new(&cluster, count)?;
    let mut operator = Operator {
        cluster: &cluster,
        floor: &floor,
        began: Instant::now(),
        ends: Vec::new(),
        peaks_kib: [None; NODES as usize],
        planned_leaders: 1,
    };
    with_logs(&cluster, || {
        operator.prepare()?;
        floor.play(|| operator.bring_into_service())
    })
}

struct Operator<'a> {
    cluster: &'a LabCluster,
    floor: &'a Floor,
    began: Instant,
    /// When each phase has ended.
    ends: Vec<(&'static str, Duration)>,
    /// The most memory that each node had before its restart. None until then.
    peaks_kib: [Option<u64>; NODES as usize],
    /// The founder, and one for each leader that was restarted.
    planned_leaders: usize,
}

impl Operator<'_> {
    fn prepare(&mut self) -> Result<()> {
        let program = self.cluster.lab().dir().join("made-up-agent");
        fs::write(&program, "made up")?;
        content::upload(self.cluster, &program, "muster/agent-x86_64")?;
        self.cluster
            .cli(&["params", "set", "install-agent", "true"])?
            .ok()?;
        self.cluster.apply(TASK)?;
        let expected = Vec::from_iter((0..self.floor.count()).map(|number| self.expected(number)));
        for rack in expected.chunks(RACK) {
            self.cluster.apply(&rack.join("---\n"))?;
        }
        self.cluster.wait_settled(BOOT)?;
        self.end("preparation");
        Ok(())
    }

    fn expected(&self, number: usize) -> String {
        let bmcs = &self.floor.bmcs;
        let serial = bmcs.get(number).serial.clone();
        let url = bmcs.url(number);
        let certificate = &bmcs.certificate;
        let rack = number / RACK;
        format!(
            "kind: expected\nname: p{number}\nserial: {serial}\nlabels: {{rack: r{rack}}}\n\
             bmc: {{address: '{url}', user: {USER}, password: {PASSWORD}, certificate: '{certificate}'}}\n"
        )
    }

    /// Gives each machine a bond of its own, and maybe a storage layout.
    fn apply_params(&self, has_layout: bool) -> Result<()> {
        let machine = |number: usize| {
            let mac = &self.floor.bmcs.get(number).mac;
            let second = format!("02:ff:00:00:{:02x}:{:02x}", number >> 8, number & 0xff);
            let mut text = BOND
                .replace("NUMBER", &number.to_string())
                .replace("FIRST", mac)
                .replace("SECOND", &second);
            if has_layout {
                text += &LAYOUT.replace("NUMBER", &number.to_string());
            }
            text
        };
        let machines = Vec::from_iter((0..self.floor.count()).map(machine));
        for rack in machines.chunks(RACK) {
            self.cluster.apply(&rack.join("---\n"))?;
        }
        self.cluster.wait_settled(BOOT).map(drop)
    }

    fn bring_into_service(&mut self) -> Result<()> {
        let (cluster, floor) = (self.cluster, self.floor);
        self.phase("discovery", Stage::WaitsForPower, |_| Ok(()))?;

        self.apply_params(false)?;
        self.end("bonds");

        // Two racks are under way at a time. With more, servers would wait for a thread until their boots stall.
        let mut ordered = 0;
        self.phase("power and installs", Stage::WaitsForTask, |reached| {
            if ordered < floor.count() && ordered <= reached + RACK {
                install(cluster, ordered / RACK)?;
                ordered += RACK;
            }
            Ok(())
        })?;

        // The simulated installer writes a disk image, which takes no layout. So the layouts come only now.
        self.apply_params(true)?;
        self.end("layouts");

        let job: Value = cluster
            .cli(&["run", "hello", "-l", "rack", "--yes"])?
            .json()?;
        let job = job["id"].as_u64().context("the job has no number")?;
        self.phase("task", Stage::Done, |_| Ok(()))?;

        println!("{}", self.figures()?);
        checks::all(cluster, floor, &job.to_string())
    }

    /// Waits until all servers have reached a stage, and restarts a node when a third has. Meanwhile it tells `tend`
    /// how many have.
    fn phase(
        &mut self,
        name: &'static str,
        goal: Stage,
        mut tend: impl FnMut(usize) -> Result<()>,
    ) -> Result<()> {
        let floor = self.floor;
        let mut work = || {
            wait_for(floor, floor.count() / 3, goal, &mut tend)?;
            self.restart_next(goal)?;
            wait_for(floor, floor.count(), goal, &mut tend)
        };
        work().with_context(|| format!("in the phase `{name}`:\n{}", floor.behind(goal)))?;
        self.end(name);
        Ok(())
    }

    /// Restarts the leader, or another node if the leader has had its turn. When it is down, all servers may go on.
    fn restart_next(&mut self, goal: Stage) -> Result<()> {
        let cluster = self.cluster;
        let leader = cluster.wait_leader(BOOT)?;
        let mut indexes = std::iter::once(leader).chain(0..self.peaks_kib.len());
        let index = indexes.find(|index| self.peaks_kib[*index].is_none());
        let index = index.context("all nodes were restarted already")?;
        let node = cluster.node(index);
        self.planned_leaders += usize::from(index == leader);
        wait_until("a node to be drained", BOOT, || {
            cluster
                .cli(&["cluster", "drain", node.name(), "--wait", "10s"])?
                .ok()
                .map(Some)
        })?;
        self.peaks_kib[index] = Some(node.memory_kib("VmHWM")?);
        let status = node.stop(TIMEOUT)?;
        ensure!(status.success(), "{} has ended with {status}", node.name());
        self.floor.allow(goal);
        node.start()?;
        cluster.wait_settled(BOOT)?;
        let elapsed = self.began.elapsed();
        println!(
            "{elapsed:.0?}: {} is restarted; it led: {}",
            node.name(),
            index == leader
        );
        Ok(())
    }

    fn end(&mut self, phase: &'static str) {
        let elapsed = self.began.elapsed();
        println!("{elapsed:.0?}: end of {phase}");
        self.ends.push((phase, elapsed));
    }

    /// How often a node has become the leader although nobody had asked for that.
    fn unplanned_elections(&self) -> Result<usize> {
        let has_won =
            |line: &&str| line.contains("the leader changed") && line.contains("leading=true");
        let nodes = self.cluster.nodes().iter();
        let wins = nodes.map(|node| node.log().lines().filter(has_won).count());
        let wins: usize = wins.sum();
        ensure!(wins > 0, "no log says that its node has become the leader");
        Ok(wins.saturating_sub(self.planned_leaders))
    }

    /// The seconds of the phases and the memory of the nodes, as tables.
    fn figures(&self) -> Result<String> {
        let mut text = format!(
            "\n| {} machines | seconds |\n|---|---:|\n",
            self.floor.count()
        );
        let mut last = Duration::ZERO;
        for (phase, end) in self.ends.iter().copied() {
            text += &format!("| {phase} | {} |\n", (end - last).as_secs());
            last = end;
        }
        text += &format!("| total | {} |\n\n", last.as_secs());
        text += &format!("Unplanned elections: {}\n\n", self.unplanned_elections()?);
        text += "| node | peak MiB | final MiB |\n|---|---:|---:|\n";
        for (node, before) in self.cluster.nodes().iter().zip(self.peaks_kib) {
            let peak = node.memory_kib("VmHWM")?.max(before.unwrap_or_default());
            let now = node.memory_kib("VmRSS")?;
            text += &format!("| {} | {} | {} |\n", node.name(), peak / 1024, now / 1024);
        }
        Ok(text)
    }
}

/// Orders the installs of a rack. The command may be repeated.
fn install(cluster: &LabCluster, rack: usize) -> Result<()> {
    let line = format!(
        "machines install -l rack=r{rack} --bootenv image --power --at-once 100 --no-wait --yes"
    );
    let words = Vec::from_iter(line.split(' '));
    wait_until("the order for a rack", TIMEOUT, || {
        cluster.cli(&words)?.ok().map(Some)
    })
    .map(drop)
}

/// Waits until so many servers have reached a stage. Fails if no further one does for long.
fn wait_for(
    floor: &Floor,
    wanted: usize,
    goal: Stage,
    tend: &mut impl FnMut(usize) -> Result<()>,
) -> Result<()> {
    let mut most = 0;
    let mut since = Instant::now();
    loop {
        let reached = floor.reached(goal);
        if reached >= wanted {
            return Ok(());
        }
        if reached > most {
            most = reached;
            since = Instant::now();
        }
        ensure!(
            since.elapsed() < BOOT,
            "{reached} servers have reached {goal:?}, and no more for {BOOT:?}"
        );
        tend(reached)?;
        std::thread::sleep(LOOK);
    }
}
