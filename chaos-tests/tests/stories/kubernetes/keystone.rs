//! A real OpenStack service runs on the cluster, with a password that Muster has generated.

use std::fs::File;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::{content, payload, run};
use muster_chaos::project;
use serde_json::json;

use super::site::{Site, eventually, fixture};

/// The machines that may run Keystone. A drain needs a second one.
const HOSTS: [&str; 2] = ["m3", "m4"];

const VALUES: &str = r#"
kind: template
name: keystone-values
contents: 'adminPassword: "@password:keystone-admin@"'
"#;

pub fn keystone_issues_tokens_before_and_after_a_drain(site: &Site) -> Result<()> {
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

fn deploy(site: &Site) -> Result<()> {
    for name in HOSTS {
        import_image(site, name)?;
        site.text(&format!(
            "machines label {name} openstack-control-plane=enabled"
        ))?;
    }
    let chart = site.scratch("keystone.tgz");
    run(Command::new("tar")
        .arg("-czf")
        .arg(&chart)
        .arg("-C")
        .arg(fixture(""))
        .arg("keystone"))?;
    content::upload(&site.cluster, &chart, "charts/keystone.tgz")?;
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

/// The lab has no registry to pull from.
fn import_image(site: &Site, machine: &str) -> Result<()> {
    let script = project::file("chaos-tests/scripts/kubernetes-machine.sh");
    run(Command::new(script)
        .arg("run")
        .arg(site.scratch(machine))
        .args(["ctr", "--namespace", "k8s.io", "images", "import", "-"])
        .stdin(File::open(payload::keystone_image()?)?))?;
    Ok(())
}

fn node_of_pod(site: &Site) -> Result<String> {
    site.kubectl("get pods -n openstack -l app=keystone -o jsonpath={.items[*].spec.nodeName}")
}

fn wait_for_token(site: &Site, password: &str) -> Result<()> {
    eventually("a token from Keystone", || {
        let answer = log_in(site, password)?;
        ensure!(answer.contains("X-Subject-Token: "), "{answer}");
        Ok(true)
    })
}

/// Asks the service for a token, from a machine that does not run it. Returns the answer with its headers.
fn log_in(site: &Site, password: &str) -> Result<String> {
    let address =
        site.kubectl("get service keystone -n openstack -o jsonpath={.spec.clusterIP}")?;
    let user = json!({"name": "admin", "domain": {"id": "default"}, "password": password});
    let body = json!({"auth": {"identity": {"methods": ["password"], "password": {"user": user}}}});
    site.machines[0].shell(&format!(
        "curl -sS --include --max-time 30 --json '{body}' http://{address}:5000/v3/auth/tokens"
    ))
}
