//! What must be true of a site at the end.

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::wait_until;
use serde_json::Value;

use super::floor::Floor;
use crate::BOOT;

pub fn all(cluster: &LabCluster, floor: &Floor, job: &str) -> Result<()> {
    are_installed(cluster, floor.count())?;
    job_is_done(cluster, job, floor.count())?;
    // One comparison of a large site can take all the time that the check allows.
    wait_until("the same state on all nodes", BOOT, || {
        invariant::same_everywhere(cluster).map(Some)
    })?;
    have_own_addresses(cluster, floor)?;
    (0..floor.count()).try_for_each(|number| did_all_once(floor, number))
}

fn are_installed(cluster: &LabCluster, count: usize) -> Result<()> {
    let machines: Vec<Value> = cluster.cli(&["machines", "list"])?.json()?;
    ensure!(machines.len() == count, "{} machines", machines.len());
    for machine in machines {
        ensure!(machine["install"]["phase"] == "installed", "{machine:#}");
    }
    for list in [["machines", "discovered"], ["expected", "list"]] {
        let left: Vec<Value> = cluster.cli(&list)?.json()?;
        ensure!(left.is_empty(), "{list:?} still has {:?}", left.first());
    }
    Ok(())
}

fn job_is_done(cluster: &LabCluster, job: &str, count: usize) -> Result<()> {
    cluster
        .cli(&["jobs", "wait", job, "--timeout", "5m"])?
        .ok()?;
    let job: Value = cluster.cli(&["jobs", "get", job])?.json()?;
    let runs = job["runs"].as_array().context("the job has no runs")?;
    ensure!(runs.len() == count, "the job has {} machines", runs.len());
    for run in runs {
        ensure!(run["phase"] == "done", "{run:#}");
    }
    Ok(())
}

/// Each server uses an address that is leased to it. So no two use the same.
fn have_own_addresses(cluster: &LabCluster, floor: &Floor) -> Result<()> {
    let leases = invariant::bound(cluster.node(0))?;
    for number in 0..floor.count() {
        let mac = floor.bmcs.get(number).mac.clone();
        let address = floor.record(number).address.context("no address")?;
        let holder = leases.get(&address).and_then(|(holder, _)| holder.as_str());
        ensure!(
            holder == Some(mac.as_str()),
            "p{number} uses {address}, which is leased to {holder:?}"
        );
    }
    Ok(())
}

fn did_all_once(floor: &Floor, number: usize) -> Result<()> {
    let done = floor.bmcs.get(number).done.clone();
    ensure!(
        done.contains(&"on"),
        "the controller of p{number} has done {done:?}"
    );
    let record = floor.record(number).clone();
    let own = format!("echo p{number}");
    let is_own = |script: &String| script.lines().any(|line| line == own);
    ensure!(
        record.installs == 1 && record.scripts.len() == 1 && record.scripts.iter().all(is_own),
        "p{number}: {record:?}"
    );
    Ok(())
}
