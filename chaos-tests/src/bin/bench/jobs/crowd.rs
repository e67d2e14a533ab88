//! Many simulated agents on three nodes: what they cost while they wait, and how fast they do a workflow.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use muster_chaos::clients::tls::{Credentials, TlsTarget};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::socket::SocketCall;
use muster_chaos::lab::{LabHost, wait_until};
use muster_model::Revision;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

use super::agent::{Agent, Counts};
use super::{JobBenchFlags, JobBenchPart, STEPS, prepare, run_steps};
use crate::dhcp::Setup;
use crate::table::{median, progress, ratios, table};

/// Machines in one apply, and machines that enroll at a time.
const BUNDLE: usize = 1000;
const ENROLLING: usize = 32;

/// Agents come one after the other, as the machines of a site do. Their first handshakes share the processors of the nodes.
const BETWEEN_AGENTS: Duration = Duration::from_millis(3);

const PATIENCE: Duration = Duration::from_secs(300);

pub fn run(flags: &JobBenchFlags) -> Result<String> {
    let (_, files) = getrlimit(Resource::RLIMIT_NOFILE)?;
    ensure!(
        files > u64::from(flags.agents) + 1000,
        "each agent needs an open file; raise `ulimit -Hn`"
    );
    setrlimit(Resource::RLIMIT_NOFILE, files, files)?;
    let mut setup = Setup::new("")?;
    prepare(&setup.cluster, "echo {{ machine.name }}")?;
    let host = setup
        .cluster
        .lab()
        .host("agents", Some([10, 77, 0, 3].into()))?;
    // The threads of the runtime stay in the network in which they were started.
    let runtime = host.inside(|| Ok(Builder::new_multi_thread().enable_all().build()?))?;
    let agents = enroll(&setup.cluster, (&host, &runtime), flags.agents)?;

    let mut tables = Vec::new();
    if flags.parts.contains(&JobBenchPart::Waiting) {
        tables.push(wait(
            &setup.cluster,
            &runtime,
            &agents,
            6.0 * flags.seconds,
        )?);
        tables.push(beside_dhcp(&mut setup, &runtime, &agents, flags)?);
    }
    if flags.parts.contains(&JobBenchPart::Workflow) {
        tables.push(work(&setup.cluster, &runtime, &agents)?);
    }
    Ok(tables.join("\n"))
}

fn beside_dhcp(
    setup: &mut Setup,
    runtime: &Runtime,
    agents: &[Agent],
    flags: &JobBenchFlags,
) -> Result<String> {
    let (mut with, mut without) = (Vec::new(), Vec::new());
    for round in 0..flags.rounds {
        wait_hung_up(&setup.cluster)?;
        without.push(setup.p99_ms(flags.seconds)?);
        let _running = start(runtime, agents)?;
        with.push(setup.p99_ms(flags.seconds)?);
        progress(
            round,
            flags.rounds,
            &format!("DHCP {with:.1?}, without agents {without:.1?}"),
        );
    }
    let dhcp = format!(
        "{} | {:.1} | {:.1} | {}",
        agents.len(),
        median(with.clone()),
        median(without.clone()),
        ratios(with, without)
    );
    Ok(table(
        "DHCP beside agents that wait",
        "agents | DHCP p99 ms | without them | ratio | rounds",
        [dhcp],
    ))
}

fn wait(cluster: &LabCluster, runtime: &Runtime, agents: &[Agent], seconds: f64) -> Result<String> {
    // Memory that enrolling has freed would hide what the agents take.
    for node in cluster.nodes() {
        node.stop(PATIENCE)?;
        node.start()?;
        cluster.wait_settled(PATIENCE)?;
    }
    let before = Usage::of(cluster)?;
    let _running = start(runtime, agents)?;
    let arrived = Usage::of(cluster)?;
    std::thread::sleep(Duration::from_secs_f64(seconds));
    let after = Usage::of(cluster)?;
    let row = format!(
        "{} | {seconds} | {:.1} | {} | {:.2}",
        agents.len(),
        (after.memory_kib as f64 - before.memory_kib as f64) * 1.024 / agents.len() as f64,
        after.entries - arrived.entries,
        (after.processor - arrived.processor).as_secs_f64() / seconds
    );
    eprintln!("while they wait: {row}");
    Ok(table(
        "Agents that wait",
        "agents | seconds | KB of memory for each | entries in the log | processors",
        [row],
    ))
}

fn work(cluster: &LabCluster, runtime: &Runtime, agents: &[Agent]) -> Result<String> {
    let (_running, counts) = start(runtime, agents)?;
    let (before, began) = (Usage::of(cluster)?, Instant::now());
    run_steps(cluster, &["-l", "rack=r1"])?;
    let (seconds, after) = (began.elapsed().as_secs_f64(), Usage::of(cluster)?);
    let scripts = counts.scripts.load(Ordering::Relaxed);
    ensure!(
        scripts == agents.len() * STEPS,
        "{scripts} scripts were given out"
    );
    let row = format!(
        "{} | {seconds:.1} | {:.0} | {:.0?} | {} | {} | {}",
        agents.len(),
        scripts as f64 / seconds,
        after.processor - before.processor,
        after.entries - before.entries,
        counts.repeated.load(Ordering::Relaxed),
        after.leader_changes - before.leader_changes
    );
    Ok(table(
        "A workflow on all agents",
        "agents | seconds | steps a second | processor time | entries in the log | repeated requests | changes of the leader",
        [row],
    ))
}

/// Waits until the nodes have closed the connections of agents that have stopped.
fn wait_hung_up(cluster: &LabCluster) -> Result<()> {
    wait_until("the nodes to close their connections", PATIENCE, || {
        for pid in cluster.nodes().iter().filter_map(LabNode::pid) {
            let files = std::fs::read_dir(format!("/proc/{pid}/fd"))?.count();
            ensure!(files < 200, "a node has {files} open files");
        }
        Ok(Some(()))
    })
}

/// What all nodes together have used.
struct Usage {
    memory_kib: u64,
    processor: Duration,
    entries: u64,
    leader_changes: f64,
}

impl Usage {
    fn of(cluster: &LabCluster) -> Result<Self> {
        let nodes = || cluster.nodes().iter();
        let status = cluster.node(cluster.wait_leader(PATIENCE)?).status()?;
        Ok(Self {
            memory_kib: nodes()
                .map(|it| it.memory_kib("RssAnon"))
                .sum::<Result<_>>()?,
            processor: nodes().map(LabNode::processor_time).sum::<Result<_>>()?,
            entries: Revision(status.revision).log_index(),
            leader_changes: cluster.node(0).metric("muster_raft_leader_changes_total")?,
        })
    }
}

/// Returns when all agents wait. They stop when their set is dropped.
fn start(runtime: &Runtime, agents: &[Agent]) -> Result<(JoinSet<()>, Arc<Counts>)> {
    let (mut running, counts) = (JoinSet::new(), Arc::new(Counts::default()));
    for agent in agents {
        let (agent, counts) = (agent.clone(), Arc::clone(&counts));
        running.spawn_on(async move { agent.serve(&counts).await }, runtime.handle());
        std::thread::sleep(BETWEEN_AGENTS);
    }
    wait_until("all agents to wait", PATIENCE, || {
        Ok((counts.arrived.load(Ordering::Relaxed) == agents.len()).then_some(()))
    })?;
    Ok((running, counts))
}

/// Makes so many machines. Each node gets a third of their agents.
fn enroll(
    cluster: &LabCluster,
    (host, runtime): (&LabHost, &Runtime),
    count: u32,
) -> Result<Vec<Agent>> {
    let machine = |number: u32| {
        let [_, a, b, c] = number.to_be_bytes();
        format!(
            "---\nkind: machine\nname: m{number}\nmacs: ['52:54:01:{a:02x}:{b:02x}:{c:02x}']\nlabels: {{rack: r1}}\n"
        )
    };
    for first in (0..count).step_by(BUNDLE) {
        cluster.apply(&(first..count).take(BUNDLE).map(machine).collect::<String>())?;
    }
    cluster.wait_settled(PATIENCE)?;
    let authority = Credentials {
        ca: std::fs::read_to_string(cluster.node(0).data_dir().join("ca.pem"))?,
        own: None,
    };
    let from = Ipv4Addr::UNSPECIFIED;
    let target = |node: &LabNode| {
        let target = TlsTarget::new(
            (node.address(), 8092).into(),
            &node.address().to_string(),
            &authority,
            b"http/1.1",
        )?;
        Ok((node.socket(), TlsTarget { from, ..target }))
    };
    let nodes = cluster
        .nodes()
        .iter()
        .map(target)
        .collect::<Result<Vec<_>>>()?;
    let one = |number: u32| {
        let (socket, node) = &nodes[number as usize % nodes.len()];
        let invite = SocketCall {
            method: "POST",
            path: &format!("/api/v1/machines/m{number}/agent"),
            body: Some("{}".to_owned()),
            ..SocketCall::default()
        };
        let answer = invite.ask(socket, PATIENCE).map_err(|it| it.error)?.body;
        let invitation: Value = serde_json::from_str(&answer)?;
        runtime.block_on(Agent::enroll(
            node.clone(),
            invitation["command"].as_str().context(answer)?,
        ))
    };
    host.inside(|| {
        std::thread::scope(|scope| {
            let share = |first: u32| {
                scope.spawn(move || {
                    (first..count)
                        .step_by(ENROLLING)
                        .map(one)
                        .collect::<Result<Vec<_>>>()
                })
            };
            let threads = Vec::from_iter((0..).take(ENROLLING).map(share));
            let shares = threads
                .into_iter()
                .map(|it| it.join().map_err(|_| anyhow!("an agent panicked"))?);
            Ok(shares.collect::<Result<Vec<_>>>()?.concat())
        })
    })
}
