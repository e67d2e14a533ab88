//! The whole life of a cluster, and a worker with its own kernel.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{ROUTER, payload, run};
use serde_json::json;

use super::site::{KubernetesSite, OLD, eventually};

const WORKER: &str = "m9";
const ADDRESS: &str = "10.77.0.209";
const MAC: &str = "52:54:00:00:01:09";
const ENROLLED: &str = "MUSTER-ENROLLED";
/// Long enough for an emulated boot on a busy host.
const BOOT: Duration = Duration::from_secs(900);
/// The memory limit of the pod, in bytes.
const LIMIT: &str = "134217728";

#[test]
#[ignore = "needs the lab"]
fn a_cluster_is_created_changed_repaired_and_upgraded() -> Result<()> {
    super::tell(&KubernetesSite::prepare(3, 4, 3)?, super::LIFE)
}

/// The lab's containers share the kernel of the host, and so its version of cgroups.
#[test]
#[ignore = "needs the lab"]
fn an_emulated_debian_13_worker_with_cgroup_v2_joins_and_runs_a_pod() -> Result<()> {
    let site = KubernetesSite::prepare(1, 1, 1)?;
    site.upload_version(OLD)?;
    // The worker has only one NIC.
    site.set("kubernetes-address", "10.77.0.250")?;
    site.run("kubernetes-create -l kubernetes=prod")?;
    site.fetch_kubeconfig()?;

    let worker = boot_worker(&site)?;
    join_and_run_pod(&site).with_context(|| site.logs() + &worker.tail())
}

fn join_and_run_pod(site: &KubernetesSite) -> Result<()> {
    site.run(&format!("kubernetes-join {WORKER}"))?;
    site.wait_for_nodes(&["m1", WORKER])?;
    let os = site.kubectl(&format!(
        "get node {WORKER} -o jsonpath={{.status.nodeInfo.osImage}}"
    ))?;
    ensure!(os.contains("trixie"), "the worker runs {os}");

    let container = json!({
        "name": "limit",
        "image": "busybox:1.35",
        // Only cgroup v2 has this file.
        "command": ["cat", "/sys/fs/cgroup/memory.max"],
        "resources": {"limits": {"memory": LIMIT}},
    });
    let pod = json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "limit"},
        "spec": {"nodeName": WORKER, "restartPolicy": "OnFailure", "containers": [container]},
    });
    let manifest = site.scratch("limit.json");
    fs::write(&manifest, pod.to_string())?;
    site.kubectl(&format!("apply -f {}", manifest.display()))?;
    eventually("the pod to print its memory limit", || {
        let printed = site.kubectl("logs limit")?;
        ensure!(printed.trim() == LIMIT, "it prints {printed:?}");
        Ok(true)
    })
}

/// Boots the worker, and waits until it has the agent.
fn boot_worker(site: &KubernetesSite) -> Result<Machine> {
    site.cluster.apply(&format!(
        "kind: machine\nname: {WORKER}\nmacs: ['{MAC}']\nlabels: {{kubernetes: prod}}\n"
    ))?;
    let debian = payload::kubernetes_debian_13()?;
    let file = |name: &str| debian.join(name).display().to_string();
    let (kernel, initrd) = (file("vmlinuz"), file("initrd.img"));
    let (os, lab) = (drive(&debian.join("disk.img")), drive(&lab_disk(site)?));
    let arguments: [[&str; 2]; 7] = [
        ["-m", "1536"],
        ["-uuid", "5d0f7c1e-3b52-4a86-9c47-e1a2b6d80009"],
        ["-kernel", &kernel],
        ["-initrd", &initrd],
        [
            "-append",
            "console=ttyS0 quiet rw net.ifnames=0 mitigations=off",
        ],
        ["-drive", &os],
        ["-drive", &lab],
    ];
    let mut worker = Machine::start(
        site.cluster.lab(),
        Firmware::Bios,
        MAC,
        arguments.as_flattened(),
    )?;
    worker.wait_for(ENROLLED, BOOT)?;
    Ok(worker)
}

/// A disk whose file stays unchanged.
fn drive(image: &Path) -> String {
    format!("file={},format=raw,if=virtio,snapshot=on", image.display())
}

/// Makes the worker's `/opt/lab`: the servers that its images link to, and the script that it runs at boot.
fn lab_disk(site: &KubernetesSite) -> Result<PathBuf> {
    let (folder, image) = (site.scratch("worker"), site.scratch("worker.img"));
    let programs = payload::kubernetes()?;
    fs::create_dir_all(folder.join(OLD))?;
    for server in ["coredns".to_owned(), format!("{OLD}/kube-proxy")] {
        fs::copy(programs.join(&server), folder.join(&server))?;
    }
    let enroll = site.cluster.enrollment(WORKER)?;
    let script = format!(
        "hostname {WORKER}
        echo '127.0.1.1 {WORKER}' >>/etc/hosts
        echo 'nameserver {ROUTER}' >/etc/resolv.conf
        ip link set eth0 up
        ip address add {ADDRESS}/24 broadcast + dev eth0
        ip route add default via {ROUTER}
        {enroll}
        echo {ENROLLED} >/dev/console\n"
    );
    fs::write(folder.join("start.sh"), script)?;
    run(Command::new("mke2fs")
        .args(["-q", "-t", "ext4", "-d"])
        .args([&folder, &image])
        .arg("512M"))?;
    Ok(image)
}
