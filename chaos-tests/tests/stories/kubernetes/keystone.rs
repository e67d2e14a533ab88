//! A real OpenStack service runs on the cluster, with a password that Muster has generated.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::payload;
use serde_json::json;

use super::site::{KubernetesSite, eventually};

const VALUES: &str = r#"
kind: template
name: keystone-values
contents: 'adminPassword: "@password:keystone-admin@"'
"#;

pub fn keystone_issues_tokens_before_and_after_a_drain(site: &KubernetesSite) -> Result<()> {
    deploy(site)?;
    let passwords = site.secret("kubernetes-passwords")?;
    let password = passwords
        .lines()
        .find_map(|line| line.strip_prefix("keystone-admin="))
        .context("Muster has generated no password")?;
    wait_for_token(site, password)?;
    let refusal = log_in(site, "wrong")?;
    ensure!(
        refusal.contains(" 401 "),
        "a wrong password gets: {refusal}"
    );

    let before = node_of_pod(site)?;
    site.kubectl(&format!(
        "drain {before} --ignore-daemonsets --timeout=120s"
    ))?;
    wait_for_token(site, password)?;
    let after = node_of_pod(site)?;
    ensure!(!after.contains(&before), "Keystone still runs on {after}");

    // Later chapters would start Keystone again with each drain.
    site.kubectl("scale deployment/keystone -n openstack --replicas=0")?;
    site.kubectl(&format!("uncordon {before}"))?;
    site.wait_until_whole()
}

fn deploy(site: &KubernetesSite) -> Result<()> {
    // A drain needs a second machine that may run it.
    for machine in &site.machines[2..] {
        machine.import_images(&payload::keystone_image()?)?;
        let name = machine.name();
        site.text(&format!(
            "machines label {name} openstack-control-plane=enabled"
        ))?;
    }
    site.upload_chart("keystone", "charts/keystone.tgz")?;
    site.cluster.apply(VALUES)?;
    let releases = json!([{
        "name": "keystone",
        "chart": "charts/keystone.tgz",
        "namespace": "openstack",
        "values": ["keystone-values"],
    }]);
    site.run(&format!(
        "kubernetes-charts -l kubernetes=prod --param kubernetes-charts={releases}"
    ))?;
    Ok(())
}

fn node_of_pod(site: &KubernetesSite) -> Result<String> {
    site.kubectl("get pods -n openstack -l app=keystone -o jsonpath={.items[*].spec.nodeName}")
}

fn wait_for_token(site: &KubernetesSite, password: &str) -> Result<()> {
    eventually("a token from Keystone", || {
        let answer = log_in(site, password)?;
        ensure!(answer.contains("X-Subject-Token: "), "{answer}");
        Ok(true)
    })
}

/// Asks the service for a token, from a machine that does not run it. Returns the answer with its headers.
fn log_in(site: &KubernetesSite, password: &str) -> Result<String> {
    let address =
        site.kubectl("get service keystone -n openstack -o jsonpath={.spec.clusterIP}")?;
    let user = json!({"name": "admin", "domain": {"id": "default"}, "password": password});
    let body = json!({"auth": {"identity": {"methods": ["password"], "password": {"user": user}}}});
    site.machines[0].shell(&format!(
        "curl -sS --include --max-time 30 --json '{body}' http://{address}:5000/v3/auth/tokens"
    ))
}
