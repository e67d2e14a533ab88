//! Who gets the keys of the cluster.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::node::LabNode;

use super::backup::PASSPHRASE;
use super::site::KubernetesSite;

pub fn the_kubeconfig_opens_the_cluster_and_is_recorded(site: &KubernetesSite) -> Result<()> {
    let entries = || {
        Ok::<_, anyhow::Error>(
            site.text("audit list --key profiles/kubernetes-prod")?
                .lines()
                .count(),
        )
    };
    let before = entries()?;
    site.fetch_kubeconfig()?;
    ensure!(entries()? > before, "the read is not in the audit record");

    let servers =
        "get nodes -l node-role.kubernetes.io/control-plane -o jsonpath={.items[*].metadata.name}";
    let servers = site.kubectl(servers)?;
    ensure!(servers == "m1 m2 m3", "the control planes are {servers}");
    site.worker()
        .shell("test ! -e /etc/kubernetes/admin.conf; test ! -e /etc/kubernetes/pki/ca.key")?;

    let left = site.kubectl("get secrets --namespace kube-system -o name")?;
    ensure!(!left.contains("kubeadm-certs"), "a join has left: {left}");
    Ok(())
}

pub fn no_log_has_a_key_or_a_token(site: &KubernetesSite) -> Result<()> {
    let mut jobs = String::new();
    for job in site.jobs.borrow().iter() {
        jobs += &site.story_of(*job)?;
    }
    ensure!(
        jobs.contains("This node has joined the cluster"),
        "the logs are missing: {jobs}"
    );
    let key = jobs
        .split([' ', '\n', '"', '='])
        .find(|word| is_certificate_key(word));
    ensure!(key.is_none(), "a job shows the key {key:?}");

    let mut all = jobs + &site.muster("audit export")?.ok()?.stdout;
    all.extend(site.cluster.nodes().iter().map(LabNode::log));
    for machine in &site.machines {
        all += &machine.shell("journalctl --no-pager --unit 'muster*'")?;
    }
    let mut words = all.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '.');
    let token = words.find(|word| is_token(word));
    ensure!(token.is_none(), "a log has the token {token:?}");

    let kubeconfig = site.secret("kubernetes-admin")?;
    let (_, client_key) = kubeconfig
        .split_once("client-key-data: ")
        .context("no key in the kubeconfig")?;
    let passwords = site.secret("kubernetes-passwords")?;
    let passwords = passwords
        .lines()
        .filter_map(|line| Some(line.split_once('=')?.1));
    for secret in passwords.chain([client_key.trim(), PASSPHRASE, "PRIVATE KEY-----"]) {
        ensure!(!all.contains(secret), "a log has {secret}");
    }
    Ok(())
}

fn is_certificate_key(word: &str) -> bool {
    word.len() == 64 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Such as `abcdef.0123456789abcdef`.
fn is_token(word: &str) -> bool {
    let is_plain = !word.bytes().any(|byte| byte.is_ascii_uppercase());
    is_plain && word.trim_matches('.').split('.').map(str::len).eq([6, 16])
}
