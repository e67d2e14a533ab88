//! All nodes are killed at once while clients and operators write; what was acknowledged is found.

use anyhow::{Context, Result};
use muster_chaos::checks::invariant;
use muster_chaos::clients::writers;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;

use crate::{TIMEOUT, with_logs};

/// Writes before the failure.
const LEASES: usize = 200;
const OBJECTS: usize = 4;

#[test]
#[ignore = "needs the lab"]
fn nothing_acknowledged_is_lost_by_sigkill_of_all() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::WIDE_SUBNET)?;
        for round in 0..2 {
            let (acknowledged, ()) = writers::during(&cluster, round, |load| {
                load.wait(LEASES, OBJECTS, TIMEOUT)?;
                kill_all(&cluster)
            })?;
            for node in cluster.nodes() {
                node.start()?;
            }
            cluster.wait_settled(TIMEOUT)?;
            acknowledged.find_everywhere(&cluster)?;
            invariant::same_everywhere(&cluster)?;
            println!("round {round}: {acknowledged}, all found");
        }
        Ok(())
    })
}

/// SIGKILL to all before any is waited for.
fn kill_all(cluster: &LabCluster) -> Result<()> {
    for node in cluster.nodes() {
        node.signal(nix::sys::signal::Signal::SIGKILL)?;
    }
    for node in cluster.nodes() {
        node.kill().context("burying a node")?;
    }
    Ok(())
}
