//! Muster, machines with two networks behind a proxy, and what an operator does with them.

use std::cell::RefCell;
use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::kubernetes_machine::{KubernetesMachine, add_second_network};
use muster_chaos::lab::node::CliAnswer;
use muster_chaos::lab::payload::{self, KUBERNETES_VERSIONS};
use muster_chaos::lab::{content, run, wait_until};
use muster_chaos::project;
use serde_json::Value;

use super::proxy::Proxy;

pub const CREATE: &str = "kubernetes-create -l kubernetes=prod";
/// The address of the API. The default route of the machines is in their other network.
pub const SHARED: Ipv4Addr = Ipv4Addr::new(10, 78, 0, 250);
/// The version with which the cluster is founded.
pub const OLD: &str = KUBERNETES_VERSIONS[0];
/// The version after its upgrade.
pub const NEW: &str = KUBERNETES_VERSIONS[1];
/// Long enough for Kubernetes on a busy host.
const PATIENCE: Duration = Duration::from_secs(600);

pub struct KubernetesSite {
    pub machines: Vec<KubernetesMachine>,
    pub cluster: LabCluster,
    pub proxy: Arc<Proxy>,
    /// The numbers of all jobs so far.
    pub jobs: RefCell<Vec<u64>>,
}

impl KubernetesSite {
    /// Does all that the manual asks for before `kubernetes-create`, except for the uploads.
    pub fn prepare(nodes: u8, machines: u8, control_planes: u8) -> Result<Self> {
        let cluster = LabCluster::found(nodes)?;
        cluster.upload_agent()?;
        cluster.apply(content::SUBNET)?;
        add_second_network(cluster.lab())?;
        let machines = (1..=machines).map(|number| KubernetesMachine::enrolled(&cluster, number));
        let site = Self {
            machines: machines.collect::<Result<_>>()?,
            proxy: Proxy::start(cluster.lab())?,
            cluster,
            jobs: RefCell::default(),
        };
        let folder = project::file("deploy/content").display().to_string();
        for pack in ["kubernetes", "operations"] {
            site.cluster
                .cli(&["content", "install", pack, "-f", &folder])?
                .ok()?;
        }
        site.text(&format!("params set http-proxy {}", Proxy::url()))?;
        site.cluster
            .apply(&fs::read_to_string(fixture("site.yaml"))?)?;
        site.set("kubernetes-version", OLD)?;
        site.set("kubernetes-address", &SHARED.to_string())?;
        site.text("machines label -l rack=r1 kubernetes=prod --yes")?;
        for number in 1..=control_planes {
            site.text(&format!(
                "machines label m{number} kubernetes-role=control-plane"
            ))?;
        }
        Ok(site)
    }

    pub fn upload_version(&self, version: &str) -> Result<()> {
        for name in ["kubeadm", "kubelet", "kubectl", "images.tar"] {
            self.upload(&format!("{version}/{name}"))?;
        }
        Ok(())
    }

    /// Uploads a file of [`payload::kubernetes`] to where the workflows look for it.
    pub fn upload(&self, path: &str) -> Result<()> {
        let file = payload::kubernetes()?.join(path);
        content::upload(&self.cluster, &file, &format!("kubernetes/{path}"))
    }

    /// Packs a folder of the fixtures, and uploads it.
    pub fn upload_chart(&self, folder: &str, path: &str) -> Result<()> {
        let chart = self.scratch("chart.tgz");
        run(Command::new("tar")
            .arg("-czf")
            .arg(&chart)
            .arg("-C")
            .arg(fixture(""))
            .arg(folder))?;
        content::upload(&self.cluster, &chart, path)
    }

    pub fn control_planes(&self) -> &[KubernetesMachine] {
        &self.machines[..3]
    }

    pub fn worker(&self) -> &KubernetesMachine {
        &self.machines[3]
    }

    /// A path in the folder of the lab.
    pub fn scratch(&self, name: &str) -> PathBuf {
        self.cluster.lab().dir().join(name)
    }

    /// Runs a command line whose arguments have no spaces.
    pub fn muster(&self, line: &str) -> Result<CliAnswer> {
        self.cluster.cli(&Vec::from_iter(line.split(' ')))
    }

    /// What a command prints for people.
    pub fn text(&self, line: &str) -> Result<String> {
        Ok(self.muster(&format!("{line} -o table"))?.ok()?.stdout)
    }

    /// Sets a param in the profile of the cluster.
    pub fn set(&self, param: &str, value: &str) -> Result<()> {
        self.text(&format!(
            "params set {param} {value} --profile kubernetes-prod"
        ))
        .map(drop)
    }

    /// Changes a part of a param in the profile of the cluster, and returns its value from before.
    pub fn edit(&self, param: &str, change: impl FnOnce(&mut Value)) -> Result<String> {
        let mut profile: Value = self.muster("profiles get kubernetes-prod")?.json()?;
        let value = &mut profile["params"][param];
        let before = value.to_string();
        change(value);
        self.set(param, &value.to_string())?;
        Ok(before)
    }

    /// A secure param in the profile of the cluster.
    pub fn secret(&self, param: &str) -> Result<String> {
        self.text(&format!("profiles secrets kubernetes-prod {param}"))
    }

    /// Orders a job, and returns its number.
    pub fn order(&self, line: &str) -> Result<u64> {
        let answer: Value = self.muster(&format!("run {line} --yes"))?.json()?;
        let job = answer["id"].as_u64().context("the job has no number")?;
        self.jobs.borrow_mut().push(job);
        Ok(job)
    }

    /// Waits until a job has ended or is paused, and fails unless it is done.
    pub fn finish(&self, job: u64) -> Result<()> {
        let ended = self.muster(&format!("jobs wait {job} --timeout 30m"))?.ok();
        ended
            .map(drop)
            .with_context(|| self.story_of(job).unwrap_or_else(|error| error.to_string()))
    }

    /// Runs a job to its end, and returns its number.
    pub fn run(&self, line: &str) -> Result<u64> {
        let job = self.order(line)?;
        self.finish(job)?;
        Ok(job)
    }

    /// Orders a job that must be refused with these words.
    pub fn order_in_vain(&self, line: &str, words: &str) -> Result<()> {
        let refusal = self.order(line).err().context("the job has started")?;
        ensure!(format!("{refusal:#}").contains(words), "{refusal:#}");
        Ok(())
    }

    /// Waits until a job has stopped, and `muster jobs get` gives these words as the reason.
    pub fn wait_for_failure(&self, job: u64, words: &str) -> Result<()> {
        ensure!(self.finish(job).is_err(), "job {job} is done");
        let shown = self.text(&format!("jobs get {job}"))?;
        ensure!(
            shown.contains(words),
            "no {words:?} in: {}",
            self.story_of(job)?
        );
        Ok(())
    }

    pub fn retry(&self, job: u64, machine: &str) -> Result<()> {
        self.text(&format!("jobs retry {job} {machine}")).map(drop)
    }

    pub fn phase(&self, job: u64) -> Result<Value> {
        let mut found: Value = self.muster(&format!("jobs get {job}"))?.json()?;
        Ok(found["phase"].take())
    }

    pub fn cancel(&self, job: u64) -> Result<()> {
        self.text(&format!("jobs cancel {job}"))?;
        eventually("the job to be cancelled", || {
            Ok(self.phase(job)? == "cancelled")
        })
    }

    /// Runs a job that must stop with these words, and cancels it.
    pub fn run_in_vain(&self, line: &str, words: &str) -> Result<()> {
        let job = self.order(line)?;
        self.wait_for_failure(job, words)?;
        self.cancel(job)
    }

    /// All that somebody sees who may read a job.
    pub fn story_of(&self, job: u64) -> Result<String> {
        let logs = self.muster(&format!("jobs logs {job} -o table"))?.stdout;
        Ok(logs + &self.text(&format!("jobs get {job}"))?)
    }

    /// Fetches the kubeconfig that [`KubernetesSite::kubectl`] uses.
    pub fn fetch_kubeconfig(&self) -> Result<String> {
        let kubeconfig = self.secret("kubernetes-admin")?;
        fs::write(self.scratch("prod.conf"), &kubeconfig)?;
        Ok(kubeconfig)
    }

    /// Runs `kubectl` outside of the cluster until it succeeds. Its arguments have no spaces.
    pub fn kubectl(&self, line: &str) -> Result<String> {
        let program = payload::kubernetes()?.join(OLD).join("kubectl");
        let mut command = self.cluster.lab().on_switch(program);
        command.arg("--kubeconfig").arg(self.scratch("prod.conf"));
        command.arg("--cache-dir").arg(self.scratch("kubectl"));
        command.arg("--request-timeout=20s").args(line.split(' '));
        slowly(line, || run(&mut command).map(Some))
    }

    /// One field of all Nodes, in the order of their names.
    pub fn of_nodes(&self, field: &str) -> Result<String> {
        self.kubectl(&format!("get nodes -o jsonpath={{.items[*].{field}}}"))
    }

    /// Waits until exactly these Nodes exist, and are ready for pods.
    pub fn wait_for_nodes(&self, names: &[&str]) -> Result<()> {
        eventually(&format!("the Nodes {names:?}"), || {
            let table = self.kubectl("get nodes --no-headers")?;
            let found = table
                .lines()
                .map(|line| Vec::from_iter(line.split_whitespace().take(2)));
            ensure!(
                found.eq(names.iter().map(|name| vec![*name, "Ready"])),
                "{table}"
            );
            Ok(true)
        })
    }

    /// Waits until all four Nodes are ready, and a pod of `web.yaml` reaches its service by name.
    pub fn wait_until_whole(&self) -> Result<()> {
        self.wait_for_nodes(&["m1", "m2", "m3", "m4"])?;
        let url = "http://web.default.svc.cluster.local/hostname";
        let answer = self.kubectl(&format!(
            "exec deployment/web -- timeout 3 wget -q -O - {url}"
        ))?;
        ensure!(answer.starts_with("web-"), "the service says: {answer}");
        Ok(())
    }

    /// The last lines of all logs, to explain a failure.
    pub fn logs(&self) -> String {
        let machines = self.machines.iter().map(KubernetesMachine::logs);
        self.cluster.logs() + &machines.collect::<String>()
    }
}

pub fn fixture(name: &str) -> PathBuf {
    project::file("chaos-tests/fixtures/kubernetes").join(name)
}

pub fn eventually(what: &str, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
    slowly(what, || Ok(holds()?.then_some(())))
}

/// As `wait_until`, but only once a second: these probes would take a core from Kubernetes.
fn slowly<T>(what: &str, mut probe: impl FnMut() -> Result<Option<T>>) -> Result<T> {
    wait_until(what, PATIENCE, || {
        let found = probe();
        if !matches!(found, Ok(Some(_))) {
            std::thread::sleep(Duration::from_secs(1));
        }
        found
    })
}
