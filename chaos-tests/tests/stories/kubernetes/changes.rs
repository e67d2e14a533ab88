//! Planned changes: fewer and more machines, new certificates, and a new version.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::lab::content;

use super::site::{KubernetesSite, NEW, OLD};

const UPGRADE: &str = "kubernetes-upgrade -l kubernetes=prod --param kubernetes-version";

pub fn a_worker_leaves_and_joins(site: &KubernetesSite) -> Result<()> {
    site.run("kubernetes-leave m4")?;
    site.wait_for_nodes(&["m1", "m2", "m3"])?;
    site.worker().shell(
        "test ! -e /etc/kubernetes/kubelet.conf; test -z \"$(ctr -n k8s.io tasks list -q)\"",
    )?;

    site.text("params set kubernetes-node-address 10.77.0.204 --machine m4")?;
    let job = site.order("kubernetes-join m4")?;
    site.wait_for_failure(job, "bridge needs all Nodes in one network")?;
    site.order_in_vain("kubernetes-leave m3", &format!("locked by job {job}"))?;
    site.text("params unset kubernetes-node-address --machine m4")?;
    site.retry(job, "m4")?;
    site.finish(job)?;
    site.wait_until_whole()
}

pub fn certificates_are_renewed(site: &KubernetesSite) -> Result<()> {
    let (kubeconfig, before) = (site.fetch_kubeconfig()?, served_certificates(site)?);
    site.run("kubernetes-renew -l kubernetes=prod")?;
    let after = served_certificates(site)?;
    ensure!(
        before.iter().all(|old| !after.contains(old)),
        "{before:?}, then {after:?}"
    );
    ensure!(
        site.fetch_kubeconfig()? != kubeconfig,
        "the kubeconfig is the old one"
    );
    site.wait_until_whole()
}

fn served_certificates(site: &KubernetesSite) -> Result<Vec<String>> {
    let script =
        "openssl s_client -connect 127.0.0.1:6443 2>/dev/null | openssl x509 -noout -serial";
    site.control_planes()
        .iter()
        .map(|machine| machine.shell(script))
        .collect()
}

pub fn no_minor_version_is_skipped(site: &KubernetesSite) -> Result<()> {
    // An order is refused without its artifacts.
    let stand_in = site.scratch("stand-in");
    fs::write(&stand_in, "never runs")?;
    for name in ["kubeadm", "kubelet", "kubectl"] {
        content::upload(
            &site.cluster,
            &stand_in,
            &format!("kubernetes/1.35.0/{name}"),
        )?;
    }
    site.run_in_vain(&format!("{UPGRADE}=1.35.0"), "would skip a minor version")?;
    all_run(site, OLD)
}

pub fn an_upgrade_takes_a_snapshot_and_reaches_all_machines(site: &KubernetesSite) -> Result<()> {
    site.upload_version(NEW)?;
    let job = site.run(&format!("{UPGRADE}={NEW}"))?;
    all_run(site, NEW)?;

    let snapshots = site.scratch("snapshots");
    site.text(&format!("jobs files {job} --to {}", snapshots.display()))?;
    let mut found = Vec::new();
    for folder in fs::read_dir(snapshots)? {
        found.extend(fs::read(folder?.path().join("etcd.db"))?);
    }
    let snapshot = String::from_utf8_lossy(&found);
    ensure!(
        snapshot.contains("/registry/deployments/default/web"),
        "the snapshot lacks the objects"
    );
    ensure!(
        !snapshot.contains(&format!("kubernetesVersion: v{NEW}")),
        "the snapshot was taken too late"
    );

    site.fetch_kubeconfig()?;
    site.wait_until_whole()
}

/// The kubelets, the API servers and the profile have this version.
fn all_run(site: &KubernetesSite, version: &str) -> Result<()> {
    let kubelets = site.of_nodes("status.nodeInfo.kubeletVersion")?;
    ensure!(kubelets.matches(version).count() == 4, "{kubelets}");
    for machine in site.control_planes() {
        let server = machine.shell("curl -fsSk --retry 30 --retry-all-errors --retry-delay 2 https://127.0.0.1:6443/version")?;
        ensure!(server.contains(version), "{}: {server}", machine.name());
    }
    let profile: serde_json::Value = site.muster("profiles get kubernetes-prod")?.json()?;
    ensure!(
        profile["params"]["kubernetes-version"] == version,
        "{profile:#}"
    );
    Ok(())
}
