//! The container image, by the commands of the manual, in Docker on a machine of the lab.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::kubernetes_machine::KubernetesMachine;
use muster_chaos::lab::{Lab, content, node, run, wait_until};
use muster_chaos::project;

use crate::guide::Guide;
use crate::{TIMEOUT, built};

const GUIDE: Guide = Guide(include_str!("../../../docs/start/install.md"));

/// The address of the host in the guide.
const EXAMPLE_ADDRESS: &str = "192.0.2.11";

/// Gives a machine what a clone has after `make deb`, and the base image that it would pull.
fn prepare(lab: &Lab, machine: &KubernetesMachine) -> Result<()> {
    let (clone, archive) = (lab.dir().join("clone"), lab.dir().join("clone.tar"));
    fs::create_dir_all(&clone)?;
    run(Command::new(project::file("deploy/deb/build.sh"))
        .env("MUSTER_AGENT", built("muster-agent")?)
        .arg(node::binary()?)
        .arg(clone.join("target/package"))
        .arg("--fast"))?;
    let mut tar = Command::new("tar");
    tar.arg("--create").arg("--file").arg(&archive);
    tar.arg("--directory").arg(&clone).arg("target");
    run(tar
        .arg("--directory")
        .arg(project::file(""))
        .arg("deploy/container"))?;
    machine.feed(&["tar", "--extract", "--directory", "/root"], &archive)?;
    machine
        .shell("docker import /opt/lab/base.tar debian:bookworm-slim")
        .map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn the_trial_cluster_starts_and_a_node_on_the_hosts_network_gives_a_lease() -> Result<()> {
    let lab = Lab::new()?;
    let machine = KubernetesMachine::with_docker(&lab)?;
    prepare(&lab, &machine)?;
    let address = machine.address();
    let shell = |script: &str| {
        let script = script.replace(EXAMPLE_ADDRESS, &address.to_string());
        machine.shell(&format!("cd /root\n{script}"))
    };
    let compose = "docker compose -f deploy/container/compose.yaml";
    shell(GUIDE.line(&format!("{compose} up"))?)?;
    wait_until("three healthy nodes", TIMEOUT, || {
        let status = shell(GUIDE.line(&format!("{compose} exec"))?)?;
        ensure!(status.matches(" voter ").count() == 2, "{status}");
        let health = shell("docker ps --format '{{.Status}}'")?;
        Ok((health.matches("(healthy)").count() == 3).then_some(()))
    })?;
    shell(&format!("{compose} down"))?;

    let wait_serving = || {
        wait_until("the node to serve", TIMEOUT, || {
            shell("docker exec muster muster cluster status").map(Some)
        })
    };
    shell(GUIDE.block("docker run")?)?;
    wait_serving()?;
    let subnet = content::subnet_without_advertisements();
    shell(&format!(
        "docker exec --interactive muster muster apply -f - <<END\n{subnet}END"
    ))?;
    shell(GUIDE.block("docker stop")?)?;
    wait_serving()?;
    let lease =
        Port::direct(&lab.host("client", None)?)?.bind(&LabDhcpClient::numbered(1, 1).pxe())?;
    ensure!(lease.server() == Some(address), "{lease:?}");
    Ok(())
}
