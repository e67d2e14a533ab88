//! A node sends heartbeats but does not replicate. The others serve, and every tool says what is wrong.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::{LabCluster, PEER_PORT};
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::wait_until;
use serde_json::Value;

use super::operator::{wait_all_healthy, wait_finding, wait_health, write_profile};
use crate::{TIMEOUT, with_logs};

#[test]
#[ignore = "needs the lab"]
fn a_leader_behind_a_small_mtu_steps_down_and_doctor_suggests_the_mtu() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.transfer(0)?;
        let (broken, other) = (cluster.node(0), cluster.node(1));
        let limit = network::limit_mtu(broken.host(), 1400)?;
        write_profile(other, "large", 2000)?;
        write_profile(cluster.node(2), "larger", 20_000)?;
        ensure!(other.quick_status()?.leader_name() != Some(broken.name()));
        wait_finding(other, "health", "MTU")?;
        wait_health(other, broken, "large_packets_lost")?;
        is_out_of_service(&cluster, broken)?;

        limit.heal();
        wait_all_healthy(&cluster)?;
        invariant::same_everywhere(&cluster)
    })
}

#[test]
#[ignore = "needs the lab"]
fn with_the_peer_port_of_a_node_blocked_the_others_serve_and_name_the_port() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        // The blocked node leads in the first round, and follows in the second.
        for leader in [0, 1] {
            cluster.transfer(leader)?;
            let blocked = cluster.node(0);
            let block = network::block_port(blocked.host(), PEER_PORT)?;
            for other in [1, 2] {
                write_profile(cluster.node(other), &format!("p-{leader}-{other}"), 10)?;
            }
            wait_health(cluster.node(1), blocked, "port_blocked")?;
            wait_finding(cluster.node(1), "health", &PEER_PORT.to_string())?;
            is_out_of_service(&cluster, blocked)?;

            block.heal();
            wait_all_healthy(&cluster)?;
        }
        invariant::same_everywhere(&cluster)
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_leader_is_not_drained_while_its_followers_cannot_replicate_to_each_other() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.transfer(0)?;
        let _limit =
            network::limit_mtu_between(cluster.node(1).host(), cluster.node(2).host(), 1400)?;
        wait_until("upgrade check to name the MTU", TIMEOUT, || {
            let check = cluster.cli(&["cluster", "upgrade", "check"])?;
            Ok((check.code == 1 && check.stderr.contains("MTU")).then_some(()))
        })?;
        let drain = cluster.cli(&["cluster", "drain", "n1"])?;
        ensure!(drain.code != 0 && drain.stderr.contains("MTU"), "{drain:?}");
        write_profile(cluster.node(1), "large", 2000)
    })
}

/// The node is live but not ready, and no other node may be taken away.
fn is_out_of_service(cluster: &LabCluster, broken: &LabNode) -> Result<()> {
    let (ready, reason) = broken.get("/readyz")?;
    ensure!(ready == 503, "/readyz answers {ready}: {reason}");
    ensure!(broken.get("/healthz")?.0 == 200, "/healthz fails");
    ensure!(broken.metric("muster_healthy")? < 0.5, "it says healthy");
    let other = cluster.node(2);
    let drain = other.cli(&["cluster", "drain", other.name()])?;
    ensure!(
        drain.code != 0 && drain.stderr.contains(broken.name()),
        "{drain:?}"
    );
    let check = other.cli(&["cluster", "upgrade", "check"])?;
    ensure!(
        check.code != 0 && check.stderr.contains(broken.name()),
        "{check:?}"
    );
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn doctor_names_a_cluster_that_was_founded_on_an_unmounted_volume() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let founder = cluster.node(0);
        founder.stop(TIMEOUT)?;
        let volume = cluster.lab().dir().join("volume");
        fs::rename(founder.data_dir(), &volume)?;
        founder.start()?;
        founder.wait_serving(TIMEOUT)?;
        let address = founder.address().to_string();
        wait_finding(cluster.node(1), "second-cluster", &address)?;
        wait_finding(founder, "second-cluster", "not mounted")?;

        founder.stop(TIMEOUT)?;
        fs::remove_dir_all(founder.data_dir())?;
        fs::rename(&volume, founder.data_dir())?;
        founder.start()?;
        wait_all_healthy(&cluster)?;
        let findings: Vec<Value> = serde_json::from_str(&cluster.node(1).cli(&["doctor"])?.stdout)?;
        let is_left = |finding: &Value| finding["check"] == "second-cluster";
        ensure!(!findings.iter().any(is_left), "{findings:?}");
        Ok(())
    })
}
