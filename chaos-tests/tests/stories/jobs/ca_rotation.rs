//! The disk of a node is lost. The site replaces its keys and its CA, while clients lease and an agent is off.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::container::Container;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::{content, wait_until};
use serde_json::Value;

use super::{JobSite, has};
use crate::guide::Guide;
use crate::{TIMEOUT, curl};

const GUIDE: Guide = Guide(include_str!("../../../../docs/operate/replace-keys.md"));

/// The node that the guide removes.
const LOST: usize = 2;

/// Runs `work` while new clients ask for leases. Each of them must get one.
fn under_load(cluster: &LabCluster, work: impl FnOnce() -> Result<()>) -> Result<()> {
    cluster.apply(content::SUBNET)?;
    let port = Port::direct(&cluster.lab().host("clients", None)?)?;
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let load = scope.spawn(|| {
            let numbers = (0..80)
                .cycle()
                .take_while(|_| !is_over.load(Ordering::Relaxed));
            numbers.into_iter().try_for_each(|number| {
                let client = LabDhcpClient::numbered(1, number);
                let lease = port.bind(&client)?;
                port.send(&client.release(lease.address(), lease.server().context("no server")?))
            })
        });
        let result = work();
        is_over.store(true, Ordering::Relaxed);
        load.join().ok().context("the load has crashed")??;
        result
    })
}

/// Whether a client that has this file as its CA accepts a node.
fn is_accepted(node: &LabNode, ca_file: &Path) -> bool {
    let url = format!("https://{}:8092/healthz", node.address());
    curl(
        node.host(),
        &["--cacert", &ca_file.display().to_string(), &url],
    )
    .is_ok()
}

fn rotate(site: &JobSite, offline: &Container, old_ca: &Path) -> Result<()> {
    let cluster = &site.cluster;
    offline.shell("systemctl stop muster-agent")?;
    let leader = cluster.node(cluster.wait_leader(TIMEOUT)?);
    GUIDE.run(leader, "cluster rotate-keys")?.ok()?;
    GUIDE.run(leader, "cluster rotate-ca --prepare")?.ok()?;
    leader.kill()?;

    let survivor = cluster.running().next().context("no node runs")?;
    wait_until("the agent that runs to have the new CA", TIMEOUT, || {
        let status: Value = GUIDE.run(survivor, "cluster rotate-ca --status")?.json()?;
        ensure!(
            status["agents_not_ready"] == serde_json::json!(["m2"]),
            "{status:#}"
        );
        Ok(Some(()))
    })?;
    let refused = survivor.cli(&["cluster", "rotate-ca", "--wait", "0s"])?;
    ensure!(refused.code != 0, "{refused:?}");
    has(&refused.stderr, "m2")?;
    has(
        &refused.stderr,
        &format!("node `{}` is not live", leader.name()),
    )?;
    ensure!(is_accepted(survivor, old_ca));

    leader.start()?;
    offline.shell("systemctl start muster-agent")?;
    cluster.wait_settled(TIMEOUT)?;
    GUIDE
        .run(survivor, "cluster rotate-ca --yes")?
        .ok()
        .map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn after_a_rotation_under_load_the_lost_disk_opens_nothing() -> Result<()> {
    JobSite::run(4, 2, |site, machines| {
        let (cluster, lab) = (&site.cluster, site.cluster.lab().dir());
        let (first, lost, old_ca) = (cluster.node(0), cluster.node(LOST), lab.join("old.pem"));
        let [passphrase, earlier] =
            ["passphrase", "earlier.tar"].map(|name| lab.join(name).display().to_string());
        fs::write(&passphrase, "a long passphrase\n")?;
        fs::copy(first.data_dir().join("ca.pem"), &old_ca)?;
        first
            .cli(&["backup", &earlier, "--passphrase-file", &passphrase])?
            .ok()?;
        lost.kill()?;
        GUIDE.run(first, "cluster remove")?.ok()?;

        under_load(cluster, || rotate(site, &machines[1], &old_ca))?;
        for node in cluster.running() {
            ensure!(
                is_accepted(node, &first.data_dir().join("ca.pem")) && !is_accepted(node, &old_ca)
            );
        }
        cluster.apply("kind: workflow\nname: short\nsteps: [{task: hello}]\n")?;
        site.wait_for(site.order("short m1 m2")?, "done done")?;

        // Its peers tell it only that it was removed.
        lost.start()?;
        wait_until("it to learn of its removal", TIMEOUT, || {
            Ok(lost.get("/readyz")?.1.contains("was removed").then_some(()))
        })?;
        ensure!(lost.get("/readyz")?.0 == 503);
        lost.kill()?;

        // Its keyring does not open the keys of a present node.
        first.stop(TIMEOUT)?;
        fs::copy(
            lost.data_dir().join("keyring"),
            first.data_dir().join("keyring"),
        )?;
        let recovered = first.cli(&["node", "recover", "--i-know-writes-may-be-lost"])?;
        has(&recovered.stderr, "lacks the cluster's present keyring")?;

        fs::remove_dir_all(first.data_dir())?;
        first
            .cli(&["restore", &earlier, "--passphrase-file", &passphrase])?
            .ok()
            .map(drop)
    })
}
