//! A small cluster whose first job meets many mistakes. Its programs come from a mirror behind the proxy, its pod network
//! from a chart, and its virtual IP is not in the network of its Nodes.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use muster_chaos::lab::{payload, run};
use serde_json::json;

use super::site::{CREATE, KubernetesSite, NEW, OLD, SHARED, eventually};

const MIRROR: &str = "http://mirror.example";
const KUBEADM: &str = "kubernetes-kubeadm";

pub fn one_job_is_retried_after_each_mistake(site: &KubernetesSite) -> Result<()> {
    describe_cluster(site)?;
    site.text("machines label m2 kubernetes-role=master")?;
    site.order_in_vain(CREATE, "the role `master` is unknown")?;
    site.text("machines label m2 kubernetes-role=worker")?;

    site.machines[1].shell("touch /usr/bin/kubelet")?;
    site.set("kubernetes-services", "10.244.128.0/20")?;
    site.cluster
        .apply("{kind: reservation, address: 10.77.0.250, mac: '52:54:00:00:09:09'}")?;
    site.set("kubernetes-address", "10.77.0.250")?;
    let correct = site.edit(KUBEADM, |kinds| {
        kinds["KubeletConfiguration"]["maxPod"] = json!(50)
    })?;
    site.set("kubernetes-version", NEW)?;

    let job = site.order(CREATE)?;
    site.wait_for_failure(job, "a kubelet from a package")?;
    site.muster("exec m2 -- rm /usr/bin/kubelet")?.ok()?;
    site.retry(job, "m2")?;

    site.wait_for_failure(job, "overlaps kubernetes-services")?;
    site.wait_for_failure(job, "10.77.0.250 is reserved for")?;
    site.set("kubernetes-services", "10.96.0.0/12")?;
    site.set("kubernetes-address", &SHARED.to_string())?;
    site.retry(job, "m1")?;

    site.wait_for_failure(job, "unknown field \"maxPod\"")?;
    site.machines[0].shell("test ! -e /etc/keepalived; test ! -e /var/lib/muster-kubernetes")?;
    site.set(KUBEADM, &correct)?;
    site.retry(job, "m1")?;

    // The proxy has no registry.
    site.wait_for_failure(job, "kubeadm init has failed")?;
    let story = site.story_of(job)?;
    ensure!(story.contains("ERROR ImagePull"), "{story}");
    site.set("kubernetes-version", OLD)?;
    site.upload(&format!("{OLD}/images.tar"))?;
    site.retry(job, "m1")?;
    site.finish(job)?;
    site.fetch_kubeconfig()?;
    site.wait_for_nodes(&["m1", "m2"])
}

fn describe_cluster(site: &KubernetesSite) -> Result<()> {
    fill_mirror(site)?;
    site.set("kubernetes-mirror", MIRROR)?;
    for machine in &site.machines {
        let (name, address) = (machine.name(), machine.address());
        site.text(&format!(
            "params set kubernetes-node-address {address} --machine {name}"
        ))?;
    }
    // As on a disk of its own.
    site.machines[0].shell("mkdir -p /var/lib/etcd/lost+found")?;
    // Nobody approves the certificates of the kubelets, so `kubectl exec` fails.
    site.edit(KUBEADM, |kinds| {
        kinds["KubeletConfiguration"]["serverTLSBootstrap"] = json!(true)
    })?;

    site.upload("helm")?;
    site.upload_chart("network", "charts/network.tgz")?;
    site.set("kubernetes-pod-network", "none")?;
    let releases = json!([
        {"name": "later", "chart": "charts/not-uploaded.tgz"},
        {"name": "network", "chart": "charts/network.tgz", "values": ["network-values"], "pod_network": true},
    ]);
    site.set("kubernetes-charts", &releases.to_string())
}

fn fill_mirror(site: &KubernetesSite) -> Result<()> {
    let mut files = site.proxy.files.lock();
    for version in [OLD, NEW] {
        for program in ["kubeadm", "kubelet", "kubectl"] {
            let file = payload::kubernetes()?.join(version).join(program);
            let url = format!("{MIRROR}/v{version}/bin/linux/amd64/{program}");
            let checksum = run(Command::new("sha256sum").arg(&file))?;
            files.insert(format!("{url}.sha256"), checksum.into_bytes());
            files.insert(url, fs::read(file)?);
        }
    }
    Ok(())
}

pub fn each_kind_of_traffic_takes_its_own_way(site: &KubernetesSite) -> Result<()> {
    let holder = site.machines[0].shell(&format!("ip -oneline address show to {SHARED}"))?;
    ensure!(holder.contains("eth1"), "the virtual IP is on {holder}");
    let pods =
        site.kubectl("get pods -A -l k8s-app=kube-dns -o jsonpath={.items[*].status.podIP}")?;
    ensure!(
        pods.starts_with("10.244.20"),
        "the chart has not given out {pods}"
    );
    let requests = site.proxy.requests.lock().concat();
    ensure!(
        requests.contains("CONNECT "),
        "containerd has not asked the proxy for images"
    );
    ensure!(
        !requests.contains("CONNECT 10."),
        "the cluster talks through the proxy: {requests}"
    );
    Ok(())
}

pub fn a_second_run_applies_settings_or_names_the_difference(site: &KubernetesSite) -> Result<()> {
    site.text("params set no-proxy images.example")?;
    site.set("kubernetes-router-id", "77")?;
    let before = site.edit(KUBEADM, |kinds| {
        kinds["KubeletConfiguration"]["maxPods"] = json!(50)
    })?;
    let job = site.order(CREATE)?;
    site.wait_for_failure(job, "now maxPods: 50")?;
    site.machines[0].shell("grep 'virtual_router_id 77' /etc/keepalived/keepalived.conf")?;
    site.machines[1]
        .shell("grep -z ^NO_PROXY=.*images.example /proc/$(pgrep -x containerd)/environ")?;
    site.set(KUBEADM, &before)?;
    site.retry(job, "m1")?;
    site.finish(job)
}

pub fn status_fails_before_certificates_expire(site: &KubernetesSite) -> Result<()> {
    // Servers may have restarted when the virtual IP was away.
    site.kubectl("wait pods -n kube-system -l tier=control-plane --for condition=Ready")?;
    let story = site.story_of(site.run("kubernetes-status m2")?)?;
    ensure!(
        story.contains(&format!("prod is healthy: 2 Nodes with {OLD}")),
        "{story}"
    );
    site.run_in_vain(
        "kubernetes-status m2 --param kubernetes-expiry-days=400",
        "run kubernetes-renew",
    )
}

pub fn an_unsafe_upgrade_of_etcd_is_refused(site: &KubernetesSite) -> Result<()> {
    // The lab keeps etcd at its version in these two places.
    site.edit(KUBEADM, |kinds| kinds["UpgradeConfiguration"] = json!({}))?;
    site.machines[0].shell(
        "export KUBECONFIG=/etc/kubernetes/admin.conf
        kubectl get configmap kubeadm-config -n kube-system -o yaml | grep -v imageTag | kubectl replace -f -",
    )?;
    let upgrade = format!("kubernetes-upgrade -l kubernetes=prod --param kubernetes-version={NEW}");
    site.run_in_vain(&upgrade, "safe only from 3.5.26 on, but prod has 3.5.16")
}

pub fn a_dead_worker_leaves_for_good(site: &KubernetesSite) -> Result<()> {
    site.machines[1].pull_plug()?;
    let job = site.order("kubernetes-leave m2")?;
    eventually("the job to wait for the dead machine", || {
        let shown = site.text(&format!("jobs get {job}"))?;
        Ok(shown
            .lines()
            .any(|line| line.starts_with("m2 ") && line.contains("kubernetes-reset")))
    })?;
    site.text(&format!("jobs skip {job} m2"))?;
    site.finish(job)?;
    site.wait_for_nodes(&["m1"])
}
