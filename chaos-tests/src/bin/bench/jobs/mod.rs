//! `make bench-jobs`: what many agents cost the nodes, and how long a job takes beside Ansible.

mod agent;
mod ansible;
mod crowd;

use anyhow::{Result, ensure};
use clap::{Args, ValueEnum};
use muster_chaos::lab::cluster::LabCluster;
use serde_json::Value;

/// The steps of the workflow `steps`.
const STEPS: usize = 10;

#[derive(Args)]
pub struct JobBenchFlags {
    /// A run of seconds without Ansible, to test the benchmark.
    #[arg(long)]
    quick: bool,
    /// Only these parts.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = [JobBenchPart::Waiting, JobBenchPart::Workflow, JobBenchPart::Ansible])]
    parts: Vec<JobBenchPart>,
    /// Simulated agents in the parts `waiting` and `workflow`.
    #[arg(long, default_value_t = 10_000)]
    agents: u32,
    /// Containers in the part `ansible`.
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u8).range(1..=54))]
    machines: u8,
    /// How often DHCP and Ansible are measured.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of each measurement of DHCP. The agents wait six times as long.
    #[arg(long, default_value_t = 10.0)]
    seconds: f64,
}

/// A part of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum JobBenchPart {
    /// Simulated agents wait, also beside DHCP clients
    Waiting,
    /// Simulated agents do a workflow
    Workflow,
    /// Containers do the same steps by real agents and by Ansible
    Ansible,
}

pub fn run(mut flags: JobBenchFlags) -> Result<()> {
    if flags.quick {
        flags.parts.retain(|it| *it != JobBenchPart::Ansible);
        (flags.agents, flags.rounds, flags.seconds) = (150, 1, 1.0);
    }
    if flags.parts.iter().any(|it| *it != JobBenchPart::Ansible) {
        println!("{}", crowd::run(&flags)?);
    }
    if flags.parts.contains(&JobBenchPart::Ansible) {
        println!("{}", ansible::run(&flags)?);
    }
    Ok(())
}

/// Gives a cluster the agent, and the workflow `steps` with this script in each step.
fn prepare(cluster: &LabCluster, script: &str) -> Result<()> {
    let (script, steps) = (Value::from(script), ["{task: step}"; STEPS].join(", "));
    cluster.upload_agent()?;
    cluster.apply(&format!("kind: task\nname: step\nscript: {script}\n---\nkind: workflow\nname: steps\nsteps: [{steps}]\n"))
}

/// Runs that workflow to its end.
fn run_steps(cluster: &LabCluster, machines: &[&str]) -> Result<()> {
    let answer = cluster.cli(&[&["run", "steps", "--yes", "--wait"], machines].concat())?;
    ensure!(answer.code == 0, "{}\n{}", answer.stderr, cluster.logs());
    Ok(())
}
