//! Containers with systemd do the same steps by their agents and by Ansible. Each step writes down when it begins and ends.

use std::fs;
use std::process::Stdio;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::container::Container;
use muster_chaos::lab::{self, payload};

use super::{JobBenchFlags, STEPS, prepare, run_steps};
use crate::table::{median, progress, ratios, table};

const SCRIPT: &str = "date +%s%N >>/root/times; hostname; date +%s%N >>/root/times";

/// Ansible at its fastest without plugins: no facts, kept connections, and no machine waits for another.
const PLAY: &str = "- hosts: all
  gather_facts: false
  strategy: free
  vars:
    ansible_user: root
    ansible_pipelining: true
    ansible_python_interpreter: /usr/bin/python3
    ansible_ssh_common_args: -F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null
  tasks:
";

pub fn run(flags: &JobBenchFlags) -> Result<String> {
    let cluster = LabCluster::found(3)?;
    prepare(&cluster, SCRIPT)?;
    let all = (1..=flags.machines)
        .map(|it| Container::enrolled(&cluster, it))
        .collect::<Result<Vec<_>>>()?;
    let (dir, operator) = (
        cluster.lab().dir(),
        cluster.lab().host("admin", Some([10, 77, 0, 3].into()))?,
    );
    fs::write(
        dir.join("play.yml"),
        format!("{PLAY}{}", format!("    - shell: {SCRIPT}\n").repeat(STEPS)),
    )?;
    let ansible = |machines: &[Container]| {
        let hosts = machines
            .iter()
            .filter_map(|it| it.host().address())
            .map(|it| format!("{it},"));
        let mut command = operator.command("ansible-playbook");
        command.args([
            "--forks",
            &machines.len().to_string(),
            "--inventory",
            &hosts.collect::<String>(),
            "--private-key",
        ]);
        command
            .arg(payload::clean_debian()?.join("root/.ssh/id_ed25519"))
            .arg(dir.join("play.yml"));
        lab::run(
            command
                .env("ANSIBLE_HOME", dir)
                .env("ANSIBLE_SSH_CONTROL_PATH_DIR", dir)
                .env("LC_ALL", "C.UTF-8")
                .stdin(Stdio::null()),
        )
        .map(drop)
    };
    let muster = |machines: &[Container]| {
        run_steps(
            &cluster,
            &Vec::from_iter(machines.iter().map(|it| it.host().name())),
        )
    };

    let mut rows = Vec::new();
    for machines in [&all[..1], &all[..]] {
        let (mut ours, mut theirs) = (Times::default(), Times::default());
        for round in 0..flags.rounds {
            ours.add(machines, muster)?;
            theirs.add(machines, ansible)?;
            progress(
                round,
                flags.rounds,
                &format!("{:.1?} s, Ansible {:.1?} s", ours.seconds, theirs.seconds),
            );
        }
        let ratios = ratios(theirs.seconds.clone(), ours.seconds.clone());
        rows.push(format!(
            "{} | {} | {} | {ratios}",
            machines.len(),
            ours.cells(),
            theirs.cells()
        ));
    }
    let head = "machines | Muster s | between steps, p50 / most ms | Ansible s | between steps, p50 / most ms | ratio | rounds";
    Ok(table("A workflow beside Ansible", head, rows))
}

#[derive(Default)]
struct Times {
    /// Of each round.
    seconds: Vec<f64>,
    /// From the end of each step to the start of the next one.
    gaps_ms: Vec<f64>,
}

impl Times {
    fn add(
        &mut self,
        machines: &[Container],
        run: impl Fn(&[Container]) -> Result<()>,
    ) -> Result<()> {
        let began = Instant::now();
        run(machines)?;
        self.seconds.push(began.elapsed().as_secs_f64());
        for machine in machines {
            let written = machine.shell("cat /root/times; rm /root/times")?;
            let nanos = written
                .lines()
                .map(str::parse)
                .collect::<Result<Vec<i64>, _>>()
                .context("no times")?;
            ensure!(
                nanos.len() == 2 * STEPS,
                "a machine has not done each step once: {written}"
            );
            let (gaps, _) = nanos[1..].as_chunks();
            self.gaps_ms
                .extend(gaps.iter().map(|[from, to]| (to - from) as f64 / 1e6));
        }
        Ok(())
    }

    fn cells(self) -> String {
        let most = self.gaps_ms.iter().copied().fold(0.0, f64::max);
        format!(
            "{:.1} | {:.0} / {most:.0}",
            median(self.seconds),
            median(self.gaps_ms)
        )
    }
}
