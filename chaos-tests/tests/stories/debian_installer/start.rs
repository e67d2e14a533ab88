//! Each installer boots by each firmware, takes its preseed file and reports, also when its node dies.

use anyhow::{Context, Result, ensure};
use muster_chaos::archive::Archive;
use muster_chaos::machine::{Firmware, Machine};
use muster_chaos::proof::Degree;

use super::site::{STEP, Site};
use super::tell_chosen;
use crate::tell;

const FIRMWARE: [(&str, Firmware); 4] = [
    ("bios", Firmware::Bios),
    ("uefi", Firmware::Uefi),
    ("secure-boot", Firmware::SecureBoot),
    ("arm64", Firmware::Arm64),
];

#[test]
fn the_installer_takes_its_preseed_and_reports() -> Result<()> {
    let mut cases = Vec::new();
    for (fate, dies) in [("death", true), ("healthy", false)] {
        for system in ["debian-12", "debian-13"] {
            cases.extend(FIRMWARE.map(|(name, firmware)| {
                (format!("{system}-{name}-{fate}"), (system, firmware, dies))
            }));
        }
    }
    tell_chosen(cases, |(system, firmware, dies)| {
        let site = Site::new(system, firmware)?;
        tell(&site.cluster, || start(&site, firmware, dies))
    })
}

fn start(site: &Site, firmware: Firmware, dies: bool) -> Result<()> {
    let mirror = Archive::serve(site.cluster.lab())?;
    let mut machine = site.install(&mirror, &[])?;
    if dies {
        end_its_node(site, &mut machine)?;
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
fn end_its_node(site: &Site, machine: &mut Machine) -> Result<()> {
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
