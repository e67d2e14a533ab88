//! Stories about jobs. Their machines are containers with systemd and the real agent.

mod agents;
mod ca_rotation;
mod cluster;
mod exec;
mod faults;
mod operations;
mod rolling;
mod scripts;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::container::Container;
use muster_chaos::lab::node::CliAnswer;
use muster_chaos::lab::wait_until;
use serde_json::Value;

use crate::{BOOT, with_logs};

/// `gated` counts its runs in `/root/runs`, and ends when somebody has made `/root/go`.
const TASKS: &str = r#"
kind: task
name: hello
script: |
  #!/bin/sh
  echo {{ machine.name | shell }}
---
kind: task
name: gated
script: |
  echo {{ job.id }} >>/root/runs
  echo waiting
  until [ -e /root/go ]; do sleep 0.1; done
  rm /root/go
  echo {{ job.id }} >>/root/ends
  # {% for i in range(end=2000) %}So long a script does not come in a few packets. {% endfor %}
"#;

/// A cluster whose machines are `m1`, `m2` …, with the label `rack=r1`.
struct JobSite {
    cluster: LabCluster,
}

impl JobSite {
    fn run(
        nodes: u8,
        machines: u8,
        story: impl FnOnce(&Self, &mut [Container]) -> Result<()>,
    ) -> Result<()> {
        let site = Self {
            cluster: LabCluster::found(nodes)?,
        };
        site.cluster.apply(TASKS)?;
        site.cluster.upload_agent()?;
        with_logs(&site.cluster, || {
            let mut all = (1..=machines)
                .map(|number| Container::enrolled(&site.cluster, number))
                .collect::<Result<Vec<_>>>()?;
            let result = story(&site, &mut all);
            result.with_context(|| {
                let said = all.iter().map(|it| {
                    it.shell("journalctl -n 20 -u muster-agent")
                        .unwrap_or_default()
                });
                said.collect::<String>()
            })
        })
    }

    /// Runs a command line whose arguments have no spaces.
    fn muster(&self, line: &str) -> Result<CliAnswer> {
        self.cluster.cli(&Vec::from_iter(line.split(' ')))
    }

    /// Orders a job, and returns its number.
    fn order(&self, line: &str) -> Result<u64> {
        let job: Value = self.muster(&format!("run {line} --yes"))?.json()?;
        job["id"].as_u64().context("the job has no number")
    }

    /// Waits until the machines of a job have these phases, in the order of their names.
    fn wait_for(&self, job: u64, phases: &str) -> Result<Value> {
        wait_until(&format!("job {job} to be: {phases}"), BOOT, || {
            let found: Value = self.muster(&format!("jobs get {job}"))?.json()?;
            let runs = found["runs"].as_array().context("no runs")?.iter();
            ensure!(
                Vec::from_iter(runs.filter_map(|it| it["phase"].as_str())).join(" ") == phases,
                "{found:#}"
            );
            Ok(Some(found))
        })
    }

    /// What a command prints for people.
    fn text(&self, line: &str) -> Result<String> {
        Ok(self.muster(&format!("{line} -o table"))?.ok()?.stdout)
    }
}

/// How often a file of a machine has the number of a job.
fn count(machine: &Container, file: &str, job: u64) -> usize {
    machine
        .file(file)
        .lines()
        .filter(|it| *it == job.to_string())
        .count()
}

fn wait_for_line(machine: &Container, file: &str, job: u64) -> Result<()> {
    wait_until(&format!("job {job} in {file}"), BOOT, || {
        Ok((count(machine, file, job) > 0).then_some(()))
    })
}

fn has(text: &str, words: &str) -> Result<()> {
    ensure!(text.contains(words), "no {words:?} in: {text}");
    Ok(())
}
