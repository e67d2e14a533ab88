//! Each installer boots by each firmware, takes its preseed file and reports, also when its node dies.

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::proof::Degree;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::mirror::Mirror;
use muster_chaos::lab::{content, payload};

use super::site::{DebianInstallSite, STEP};
use crate::with_logs;

cases! {
    debian_12_bios_node_dies: story("debian-12", Firmware::Bios, true);
}

mod long {
    use super::*;

    cases! {
        debian_12_uefi_node_dies: story("debian-12", Firmware::Uefi, true);
        debian_12_secure_boot_node_dies: story("debian-12", Firmware::SecureBoot, true);
        debian_12_arm64_node_dies: story("debian-12", Firmware::Arm64, true);
        debian_13_bios_node_dies: story("debian-13", Firmware::Bios, true);
        debian_13_uefi_node_dies: story("debian-13", Firmware::Uefi, true);
        debian_13_secure_boot_node_dies: story("debian-13", Firmware::SecureBoot, true);
        debian_13_arm64_node_dies: story("debian-13", Firmware::Arm64, true);
        debian_12_bios_healthy: story("debian-12", Firmware::Bios, false);
        debian_12_uefi_healthy: story("debian-12", Firmware::Uefi, false);
        debian_12_secure_boot_healthy: story("debian-12", Firmware::SecureBoot, false);
        debian_12_arm64_healthy: story("debian-12", Firmware::Arm64, false);
        debian_13_bios_healthy: story("debian-13", Firmware::Bios, false);
        debian_13_uefi_healthy: story("debian-13", Firmware::Uefi, false);
        debian_13_secure_boot_healthy: story("debian-13", Firmware::SecureBoot, false);
        debian_13_arm64_healthy: story("debian-13", Firmware::Arm64, false);
        debian_13_arm64_by_ipxe_node_dies: arm64_by_ipxe();
    }
}

fn story(os: &'static str, firmware: Firmware, dies: bool) -> Result<()> {
    let site = DebianInstallSite::new(os, firmware)?;
    with_logs(&site.cluster, || start(&site, firmware, dies))
}

/// Without `ipxe-arm64.efi`, which Debian 12 lacks, arm64 machines get GRUB.
fn arm64_by_ipxe() -> Result<()> {
    const LOADER: &str = "ipxe-arm64.efi";
    let site = DebianInstallSite::new("debian-13", Firmware::Arm64)?;
    with_logs(&site.cluster, || {
        content::upload(&site.cluster, &payload::ipxe()?.join(LOADER), LOADER)?;
        start(&site, Firmware::Arm64, true)?;
        let steps = site
            .cluster
            .cli(&["machines", "timeline", "web1"])?
            .ok()?
            .stdout;
        ensure!(steps.contains(LOADER) && !steps.contains("grub"), "{steps}");
        Ok(())
    })
}

fn start(site: &DebianInstallSite, firmware: Firmware, dies: bool) -> Result<()> {
    let mirror = Mirror::serve(site.cluster.lab())?;
    let mut machine = site.install(&mirror, &[])?;
    if dies {
        kill_its_node(site, &mut machine)?;
    }
    let reports = site.wait_report(&mut machine, "has started", STEP)?;
    // It reads the mirror back from its own database, and only the preseed file names it.
    let taken = mirror.url().trim_start_matches("http://");
    ensure!(reports.contains(taken), "no {taken} in {reports}");
    ensure!(site.phase()? != "installed", "the report ended the install");
    let is_enforced = machine.seen("Secure boot enabled").is_some();
    ensure!(
        is_enforced == (firmware == Firmware::SecureBoot),
        "{:?}",
        machine.lines_with(&["ecure"])
    );
    // The table claims the harder case.
    match dies {
        true => site.record(Degree::Started),
        false => Ok(()),
    }
}

/// Takes away the node that has sent the kernel. It is the first one in the kernel's arguments.
fn kill_its_node(site: &DebianInstallSite, machine: &mut Machine) -> Result<()> {
    let lab = site.cluster.lab();
    machine.wait_for("Memory: ", STEP)?;
    let line = machine.lines_with(&["Kernel command line"]).concat();
    let first = line
        .split("http://")
        .nth(1)
        .and_then(|url| url.split(':').next());
    let address = first.with_context(|| format!("no node in {line:?}"))?;
    let node = site.cluster.node_at(address.parse()?);
    let node = site.cluster.node(node.context("no node has its address")?);
    lab.plug(node.name(), false)?;
    node.kill()?;
    ensure!(
        machine.seen("Configuring the network").is_none(),
        "the node died too late"
    );
    Ok(())
}
