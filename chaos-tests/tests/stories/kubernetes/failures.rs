//! A control plane dies.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::kubernetes_machine::KubernetesMachine;

use super::site::{KubernetesSite, SHARED, eventually};

pub fn a_control_plane_returns_from_its_disk(site: &KubernetesSite) -> Result<()> {
    let machine = &site.control_planes()[1];
    machine.pull_plug()?;
    machine.switch_on()?;
    eventually(
        "its API server and its routes to the pods of the others",
        || {
            machine.shell("curl -fsSk --max-time 5 https://127.0.0.1:6443/readyz")?;
            Ok(machine
                .shell("ip route show root 10.244.0.0/16")?
                .matches(" via ")
                .count()
                == 3)
        },
    )?;
    site.wait_until_whole()
}

pub fn the_machine_with_the_shared_address_is_replaced(site: &KubernetesSite) -> Result<()> {
    let holder = site
        .control_planes()
        .iter()
        .find(|machine| machine.has_address(SHARED));
    let holder = holder.context("no machine has the shared address")?;
    let name = holder.name();
    let replace = format!("kubernetes-replace {name}");
    site.run_in_vain(&replace, "is alive, and is not replaced")?;

    let uid = || site.kubectl(&format!("get node {name} -o jsonpath={{.metadata.uid}}"));
    let old = uid()?;
    holder.wipe()?;
    site.kubectl("annotate service web --overwrite written=meanwhile")?;

    holder.switch_on()?;
    holder.enroll(&site.cluster)?;
    site.run(&replace)?;
    ensure!(uid()? != old, "{name} is still the old Node");
    let members = members_of_etcd(holder)?;
    ensure!(
        members.lines().count() == 3 && members.matches(", started, ").count() == 3,
        "{members}"
    );
    site.wait_until_whole()
}

pub fn members_of_etcd(machine: &KubernetesMachine) -> Result<String> {
    machine.shell(
        "cd /etc/kubernetes/pki/etcd
        /opt/lab/etcdctl --cacert ca.crt --cert server.crt --key server.key --command-timeout 60s member list",
    )
}
