//! Ansible gets its inventory from three nodes, one of which is dead.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, node, run};

use crate::{TIMEOUT, with_logs};

const SITE: &str = r#"
{kind: param, name: key, secure: true}
---
{kind: profile, name: Web-EU, params: {key: seven-green-herons, motd: "{{ 6*7 }}", disks: [{name: "{% if %}"}]}}
---
kind: machine
name: web1
macs: ["52:54:00:00:00:51"]
profiles: [Web-EU]
labels: {rack: r-1, status: "{{ 6*7 }}", owners: "ann,bob"}
params: {ansible_connection: nothing, odd: {__ansible_vault: x, "{{ 6*7 }}": 1, port: 80}}
---
{kind: machine, name: web2, macs: ["52:54:00:00:00:52"], labels: {rack: r2}}
---
{kind: reservation, address: 10.77.0.51, machine: web1}
"#;

#[test]
#[ignore = "needs the lab"]
fn ansible_gets_groups_addresses_and_params_and_evaluates_none_of_them() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(&format!("{}---{SITE}", content::SUBNET))?;
        let token = cluster
            .cli(&["users", "token", "admin", "-o", "table"])?
            .ok()?
            .stdout;
        let urls = Vec::from_iter(
            cluster
                .nodes()
                .iter()
                .map(|it| format!("https://{}:8092", it.address())),
        );
        let (host, script) = (
            cluster.lab().host("desk", Some([10, 77, 0, 5].into()))?,
            cluster.lab().dir().join("muster.sh"),
        );
        fs::write(
            &script,
            format!(
                "#!/bin/sh\nexec {} ansible-inventory --cobbler-groups \"$@\"\n",
                node::binary()?.display()
            ),
        )?;
        fs::set_permissions(&script, fs::Permissions::from_mode(0o755))?;
        cluster.node(0).kill()?;
        cluster.wait_leader(TIMEOUT)?;

        let mut ansible = host.command("ansible");
        let message = "msg='{{ ansible_host }} {{ muster_params }} {{ muster_labels.status }} {{ ansible_connection }}'";
        node::clean(&mut ansible)
            .args([
                "label_rack_r_1:&profile_Web_EU:&cobbler_web_eu:&cobbler_bob:&muster",
                "-c",
                "local",
                "-m",
                "debug",
                "-a",
                message,
                "-i",
            ])
            .arg(&script)
            .env("MUSTER_ENDPOINT", urls.join(","))
            .env("MUSTER_CA_FILE", cluster.node(1).data_dir().join("ca.pem"))
            .env("MUSTER_TOKEN", token.trim())
            .env("ANSIBLE_INVENTORY_UNPARSED_FAILED", "true")
            .env("HOME", cluster.lab().dir())
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::null());
        let said = run(&mut ansible)?;
        let expected = "10.77.0.51 {'ansible_connection': 'nothing', 'disks': [{'name': '{% if %}'}], \
            'motd': '{{ 6*7 }}', 'odd': {'port': 80}} {{ 6*7 }} local";
        ensure!(said.contains(expected) && !said.contains("web2"), "{said}");
        Ok(())
    })
}
