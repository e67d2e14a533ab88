//! The output of the demo, and the chapters that both of its forms have.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use serde_json::Value;

/// The output, and the times for the summary.
pub struct Story {
    begun: Instant,
    measured: Vec<(String, Duration)>,
}

impl Story {
    pub fn begin() -> Self {
        Self {
            begun: Instant::now(),
            measured: Vec::new(),
        }
    }

    pub fn sum_up(&self) {
        println!("\nMeasured:");
        for (what, took) in &self.measured {
            println!("  {:>7.2} s  {what}", took.as_secs_f64());
        }
    }

    pub fn chapter(&self, title: &str) {
        println!("\n== {title}");
    }

    pub fn say(&self, text: &str) {
        println!("[{:>7.2} s] {text}", self.begun.elapsed().as_secs_f64());
    }

    pub fn measure(&mut self, what: &str, took: Duration) {
        self.say(&format!("{what}: {:.2} s", took.as_secs_f64()));
        self.measured.push((what.to_owned(), took));
    }
}

/// Kills the leader and waits for the next one. Returns the time of the kill.
pub fn kill_leader(story: &mut Story, cluster: &LabCluster, leader: usize) -> Result<Instant> {
    let node = cluster.node(leader);
    let killed = node.kill()?;
    story.say(&format!("SIGKILL to {}, the leader", node.name()));
    let next = cluster.wait_leader(Duration::from_secs(60))?;
    story.measure(
        "SIGKILL of the leader to the next one, as the command line sees it",
        killed.elapsed(),
    );
    story.say(&format!("{} leads", cluster.node(next).name()));
    Ok(killed)
}

/// The dead node misses a change, returns, and has it.
pub fn come_back(story: &mut Story, cluster: &LabCluster, dead: usize) -> Result<()> {
    story.chapter("The dead node returns");
    let node = cluster.node(dead);
    story.say("$ muster machines patch m1 -f -   (while it is away: color red)");
    let survivor = cluster.running().next().context("no node runs")?;
    survivor
        .cli_with(
            &["machines", "patch", "m1", "-f", "-"],
            "params: {color: red}\n",
        )?
        .ok()?;
    let revision = survivor.status()?.revision;

    let began = Instant::now();
    node.start()?;
    story.say(&format!("{} is started again", node.name()));
    node.wait_applied(revision, Duration::from_secs(60))?;
    story.measure(
        "restart of the dead node to having all that it missed",
        began.elapsed(),
    );
    cluster.wait_settled(Duration::from_secs(60))?;
    let rendered = node.cli(&["render", "m1", "hello.cfg"])?.ok()?.stdout;
    ensure!(
        rendered.contains("param red"),
        "{} renders {rendered:?}",
        node.name()
    );
    story.say(&format!(
        "{} would now serve: {}",
        node.name(),
        rendered.trim()
    ));

    invariant::one_owner_everywhere(cluster)?;
    story.say("all three nodes hold the same leases, each with one owner");
    show_status(story, cluster)
}

pub fn show_status(story: &Story, cluster: &LabCluster) -> Result<()> {
    let status = cluster.cli(&["cluster", "status"])?.ok()?.stdout;
    let status: Value = serde_json::from_str(&status).context("reading the status")?;
    story.say("$ muster cluster status");
    let Some(nodes) = status["nodes"].as_array() else {
        bail!("no nodes in {status}")
    };
    for node in nodes {
        let field = |name: &str| match &node[name] {
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        println!(
            "            | {:<4} {:<12} {:<8} revision {:<8} lag {:<4} live {}",
            field("name"),
            field("address"),
            field("role"),
            field("revision"),
            field("lag"),
            field("live")
        );
    }
    Ok(())
}
