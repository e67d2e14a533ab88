//! A backup, the loss of all control planes, and a restore.

use anyhow::{Context, Result, ensure};

use super::failures::members_of_etcd;
use super::site::{KubernetesSite, eventually};

pub const PASSPHRASE: &str = "correct-horse-battery";
const RESTORE: &str = "kubernetes-restore -l kubernetes=prod";
const STATUS: &str = "kubernetes-status m4";

/// `m1` is the first control plane that Muster tries, and its agent still answers.
pub fn status_and_backup_work_with_a_broken_control_plane(site: &KubernetesSite) -> Result<()> {
    let broken = &site.control_planes()[0];
    site.kubectl("annotate service web --overwrite written=before")?;
    broken.shell("mv /etc/kubernetes/manifests/etcd.yaml /root")?;
    eventually("etcd to stop", || {
        Ok(broken.shell("! pgrep -x etcd").is_ok())
    })?;
    site.run_in_vain(STATUS, "Not all members of etcd are healthy")?;

    site.set("kubernetes-backup-url", "http://backups.example/kubernetes")?;
    site.set("kubernetes-backup-passphrase", PASSPHRASE)?;
    let artifacts = site.text("artifacts list")?.lines().count();
    site.run("kubernetes-backup m4")?;
    ensure!(
        site.text("artifacts list")?.lines().count() == artifacts,
        "the backup is an artifact"
    );
    let files = site.proxy.files.lock();
    let (_, backup) = files
        .iter()
        .find(|(url, _)| url.ends_with(".tar.gpg"))
        .context("no backup has arrived")?;
    let text = String::from_utf8_lossy(backup);
    ensure!(
        !text.contains("PRIVATE KEY") && !text.contains("/registry/"),
        "the backup is not encrypted"
    );
    Ok(())
}

pub fn the_cluster_is_restored_after_all_control_planes_were_lost(
    site: &KubernetesSite,
) -> Result<()> {
    let objects =
        || site.kubectl("get deployments,services -A -o jsonpath={.items[*].metadata.uid}");
    let before = objects()?;
    site.kubectl("annotate service web --overwrite written=after")?;
    reinstall(site, 0)?;
    reinstall(site, 1)?;
    site.run_in_vain(RESTORE, "old control plane m3 still answers")?;

    // Without its label and the virtual IP, only the backup knows of the survivor.
    site.text("machines label m3 kubernetes-")?;
    site.machines[2].shell("systemctl stop keepalived")?;
    site.set("kubernetes-backup-passphrase", "another-passphrase")?;
    let job = site.order(RESTORE)?;
    site.wait_for_failure(job, "kubernetes-backup-passphrase is wrong")?;
    site.set("kubernetes-backup-passphrase", PASSPHRASE)?;
    site.retry(job, "m1")?;
    site.wait_for_failure(job, "m3 still answers at 10.78.0.203")?;
    site.cancel(job)?;

    reinstall(site, 2)?;
    site.text("machines label m3 kubernetes=prod")?;
    // As if Muster had been restored too, from before the cluster existed.
    for param in ["founder", "founded", "admin", "applied"] {
        site.text(&format!(
            "params unset kubernetes-{param} --profile kubernetes-prod"
        ))?;
    }
    site.run(RESTORE)?;

    // This is still the kubeconfig from before the loss.
    ensure!(objects()? == before, "the objects are not the old ones");
    let written = site.kubectl("get service web -o jsonpath={.metadata.annotations.written}")?;
    ensure!(written == "before", "the service was written {written}");
    let members = members_of_etcd(&site.machines[0])?;
    ensure!(members.matches(", started, ").count() == 3, "{members}");
    site.wait_until_whole()
}

fn reinstall(site: &KubernetesSite, index: usize) -> Result<()> {
    let machine = &site.machines[index];
    machine.wipe()?;
    machine.switch_on()?;
    machine.enroll(&site.cluster)
}
