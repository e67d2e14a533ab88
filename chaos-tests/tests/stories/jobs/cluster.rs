//! The life of a cluster whose programs are stand-ins: `m1` and `m2` are control planes, and `m3` is a worker.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::lab::container::Container;
use muster_chaos::lab::{content, wait_until};
use muster_storage::model::Sha256;
use serde_json::Value;

use super::{JobSite, has};
use crate::BOOT;

const EVENTS: &str = "/root/k8s/events";

/// The key of the cluster, on the machines that were given it.
const ADMIN: &str = "/root/k8s/admin";

#[test]
#[ignore = "needs the lab"]
fn a_cluster_is_created_upgraded_and_repaired() -> Result<()> {
    JobSite::run(1, 3, |site, machines| {
        prepare(site)?;
        create(site, machines)?;
        upgrade(site, machines)?;
        snapshot(site)?;
        replace(site, machines)?;
        ensure!(machines[2].file(ADMIN).is_empty(), "the worker has the key");
        Ok(())
    })
}

fn prepare(site: &JobSite) -> Result<()> {
    site.cluster.apply(include_str!("cluster.yaml"))?;
    for name in ["m1", "m2"] {
        site.muster(&format!(
            "machines label {name} k8s=prod k8s-role=control-plane"
        ))?
        .ok()?;
    }
    site.muster("machines label m3 k8s=prod")?.ok()?;
    let file = site.cluster.lab().dir().join("kubeadm");
    for version in ["1.33", "1.34"] {
        fs::write(&file, version)?;
        content::upload(&site.cluster, &file, &format!("k8s/{version}/kubeadm"))?;
    }
    Ok(())
}

/// A second order for other machines joins them, and founds no second cluster.
fn create(site: &JobSite, machines: &[Container]) -> Result<()> {
    site.wait_for(site.order("k8s-create m1")?, "done")?;
    site.wait_for(site.order("k8s-create m2 m3")?, "done done")?;
    let events = Vec::from_iter(machines.iter().map(|it| it.file(EVENTS)));
    ensure!(events[0].starts_with("init\ntoken for m2\n"), "{events:?}");
    ensure!(
        events[1].starts_with("join as control-plane with m1-invites-m2\n"),
        "{events:?}"
    );
    ensure!(
        events[2].starts_with("join as worker with ") && events[2].ends_with("-invites-m3\n"),
        "{events:?}"
    );
    let profile: Value = site.muster("profiles get k8s-prod")?.json()?;
    ensure!(profile["params"]["k8s-founder"] == "m1", "{profile:#}");
    Ok(())
}

fn upgrade(site: &JobSite, machines: &[Container]) -> Result<()> {
    let order = "k8s-upgrade -l k8s=prod --param k8s-version=";
    let refused = site.muster(&format!("run {order}1.35 --yes"))?;
    has(
        &refused.stderr,
        "artifact `k8s/1.35/kubeadm` does not exist",
    )?;

    machines[2].shell("touch /root/broken")?;
    let job = site.order(&format!("{order}1.34"))?;
    site.wait_for(job, "done done failed")?;
    let control_planes = || machines[0].file(EVENTS) + &machines[1].file(EVENTS);
    has(&control_planes(), "uncordon m3 after a failure\n")?;
    has(&machines[0].file(EVENTS), "upgrade apply\n")?;
    has(&machines[0].file(EVENTS), "drain m2\nuncordon m2\n")?;
    has(&machines[1].file(EVENTS), "upgrade node\nkubelet\n")?;
    ensure!(
        !machines[0].file(EVENTS).contains("upgrade node"),
        "m1 was upgraded twice"
    );

    machines[2].shell("rm /root/broken")?;
    site.muster(&format!("jobs retry {job}"))?.ok()?;
    site.wait_for(job, "done done done")?;
    let events = control_planes();
    ensure!(events.matches("drain m3\n").count() == 2, "{events}");
    has(&events, "uncordon m3\n")?;
    ensure!(
        machines[2].file("/root/k8s/kubeadm") == "1.34",
        "m3 has the old program"
    );
    Ok(())
}

/// A control plane makes the file for the worker, and says its digest.
fn snapshot(site: &JobSite) -> Result<()> {
    let job = site.order("k8s-snapshot m3")?;
    let ended = site.wait_for(job, "done")?;
    let dir = site.cluster.lab().dir().join("snapshots");
    site.muster(&format!("jobs files {job} --to {}", dir.display()))?
        .ok()?;
    let fetched = Sha256::of(&fs::read(dir.join("m3/etcd.db"))?).to_string();
    ensure!(
        ended["runs"][0]["results"][0]["message"] == fetched,
        "{fetched}: {ended:#}"
    );
    Ok(())
}

/// The founder dies, and comes back with an empty disk.
fn replace(site: &JobSite, machines: &mut [Container]) -> Result<()> {
    let key = machines[0].file(ADMIN);
    machines[0].shell("rm -r /root/k8s")?;
    machines[0].pull_plug()?;
    machines[1].shell(&format!("rm {ADMIN}"))?;
    let job = site.order("k8s-replace m1 --param k8s-version=1.34")?;
    wait_until("m2 to delete m1", BOOT, || {
        Ok(machines[1]
            .file(EVENTS)
            .contains("delete m1\n")
            .then_some(()))
    })?;
    ensure!(
        !key.is_empty() && machines[1].file(ADMIN) == key,
        "the key has not outlived the founder"
    );
    machines[0].switch_on()?;
    site.wait_for(job, "done")?;
    has(
        &machines[0].file(EVENTS),
        "join as control-plane with m2-invites-m1\n",
    )
}
