//! What Muster knows reaches what runs on the cluster.

use anyhow::{Result, ensure};
use muster_chaos::lab::payload;

use super::site::{KubernetesSite, eventually, fixture};

const CHARTS: &str = "kubernetes-charts -l kubernetes=prod";
const FORGET_PASSWORDS: &str = "params unset kubernetes-passwords --profile kubernetes-prod";

pub fn charts_get_facts_and_keep_their_passwords(site: &KubernetesSite) -> Result<()> {
    site.upload_chart("chart", "charts/facts.tgz")?;
    site.upload("helm")?;
    // Kubernetes refuses the second label.
    site.text("machines label m4 shop=enabled port=Ethernet1/7")?;
    site.run(CHARTS)?;

    let place =
        site.kubectl("get pods -n shop -l app=first -o jsonpath={.items[*].spec.nodeName}")?;
    ensure!(place == "m4", "the chart runs on {place:?}");
    let facts = site.kubectl("get configmap first -n shop -o jsonpath={.data.machines}")?;
    for machine in &site.machines {
        ensure!(
            facts.contains(&machine.address().to_string()),
            "{} is not in {facts}",
            machine.name()
        );
    }
    let (first, second) = (password(site, "first")?, password(site, "second")?);
    let kept = site.secret("kubernetes-passwords")?;
    ensure!(
        first != second && kept.contains(&format!("shop={first}")),
        "{first}, {second}: {kept}"
    );

    kill_helm_in_an_upgrade(site)?;
    // As after a restore of Muster from an older backup.
    site.text(FORGET_PASSWORDS)?;
    site.set("greeting", "again")?;
    site.run(CHARTS)?;
    let greeting = site.kubectl("get configmap first -n shop -o jsonpath={.data.greeting}")?;
    ensure!(greeting == "again", "the greeting is {greeting}");
    ensure!(
        password(site, "first")? == first,
        "the password has changed"
    );
    Ok(())
}

pub fn lost_passwords_are_not_made_again(site: &KubernetesSite) -> Result<()> {
    let passwords = site.secret("kubernetes-passwords")?;
    site.text(FORGET_PASSWORDS)?;
    site.kubectl("delete secret muster-passwords -n kube-system --ignore-not-found")?;
    let job = site.order(CHARTS)?;
    site.wait_for_failure(job, "these passwords are unknown: shop")?;
    site.set("kubernetes-passwords", &passwords)?;
    site.retry(job, "m1")?;
    site.finish(job)
}

/// Leaves the release `first` pending: Helm waits for a pod that fits on no Node.
fn kill_helm_in_an_upgrade(site: &KubernetesSite) -> Result<()> {
    let upgrade = "upgrade first -n shop --wait --reuse-values --set nodeSelector.shop=nowhere";
    let mut command = site
        .cluster
        .lab()
        .on_switch(payload::kubernetes()?.join("helm"));
    command.args(upgrade.split(' ')).arg(fixture("chart"));
    command
        .env("KUBECONFIG", site.scratch("prod.conf"))
        .env("HOME", site.scratch("helm"));
    let mut helm = command.spawn()?;
    let pending = eventually("the release to be pending", || {
        Ok(!site
            .kubectl("get secrets -n shop -l status=pending-upgrade -o name")?
            .is_empty())
    });
    helm.kill()?;
    helm.wait()?;
    pending
}

fn password(site: &KubernetesSite, release: &str) -> Result<String> {
    let field = "go-template={{.data.password|base64decode}}";
    site.kubectl(&format!("get secret {release} -n shop -o {field}"))
}
