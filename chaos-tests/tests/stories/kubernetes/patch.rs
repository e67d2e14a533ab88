//! Updates of the OS and of the container runtime.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::lab::{content, payload};

use super::site::{KubernetesSite, eventually, fixture};

pub fn machines_are_patched_one_at_a_time(site: &KubernetesSite) -> Result<()> {
    let offer = fs::read_to_string(fixture("offer-update.sh"))?;
    for machine in &site.machines {
        machine.shell(&offer)?;
    }
    upload_runtime(site)?;

    let job = site.order("kubernetes-patch -l kubernetes=prod")?;
    for machine in &site.machines {
        let must_reboot = ["m1", "m4"].contains(&machine.name());
        eventually(&format!("the update of {}", machine.name()), || {
            let is_updated = match must_reboot {
                true => !machine.is_on(),
                false => machine.shell("test -e /srv/updates/cordoned").is_ok(),
            };
            Ok(is_updated || site.phase(job)? != "running")
        })?;
        if must_reboot {
            ensure!(
                !machine.is_on(),
                "{} has not rebooted: {}",
                machine.name(),
                site.story_of(job)?
            );
            machine.switch_on()?;
        }
    }
    site.finish(job)?;

    for machine in &site.machines {
        let (name, cordoned) = (machine.name(), machine.shell("cat /srv/updates/cordoned")?);
        ensure!(
            cordoned.trim() == format!("node/{name}"),
            "cordoned while {name} was updated: {cordoned}"
        );
        machine.shell("test -e /srv/updates/runc-has-run")?;
    }
    eventually("all Nodes to report the new containerd", || {
        let runtimes = site.of_nodes("status.nodeInfo.containerRuntimeVersion")?;
        Ok(runtimes.matches("containerd://1.7.").count() == 4)
    })?;
    site.wait_until_whole()
}

fn upload_runtime(site: &KubernetesSite) -> Result<()> {
    let containerd = payload::kubernetes()?.join("containerd.tar.gz");
    content::upload(
        &site.cluster,
        &containerd,
        "kubernetes/containerd/1.7.24/containerd.tar.gz",
    )?;
    site.set("kubernetes-containerd-version", "1.7.24")?;

    let runc = site.scratch("runc");
    let script = r#"#!/bin/sh
        [ "$1" = --version ] || [ ! -d /srv/updates ] || : >/srv/updates/runc-has-run
        exec /usr/sbin/runc "$@""#;
    fs::write(&runc, script)?;
    content::upload(&site.cluster, &runc, "kubernetes/runc/1.1.5/runc")?;
    site.set("kubernetes-runc-version", "1.1.5")
}
