//! The demo without QEMU. Simulated machines send the DHCP, TFTP and HTTP requests of real firmware, run the boot
//! script, and check each byte of their kernel.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::fleet::progress::Stage;
use muster_chaos::clients::fleet::{self, FleetPlan, Started};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};

use crate::story::{Story, come_back, kill_leader};

const MACHINES: u32 = 24;

const PLAN: FleetPlan = FleetPlan {
    machines: MACHINES,
    spread: Duration::from_secs(6),
    kill_at: None,
    timeout: Duration::from_secs(300),
};

/// A rack boots, and the leader dies in the middle.
pub fn provision(story: &mut Story, cluster: &LabCluster) -> Result<()> {
    story.chapter(&format!(
        "{MACHINES} machines boot by BIOS and UEFI, and the leader dies meanwhile"
    ));
    upload_loaders(cluster)?;
    let (report, ()) =
        fleet::boot_while(cluster, &PLAN, |rack| lose_the_leader(story, cluster, rack))?;
    story.chapter("What the machines saw");
    println!("{report}");
    ensure!(report.good(), "not all machines have booted");
    Ok(())
}

/// The host may have no iPXE. A simulated machine only downloads its loader, so any file will do.
fn upload_loaders(cluster: &LabCluster) -> Result<()> {
    let file = cluster.lab().dir().join("loader");
    std::fs::write(&file, vec![0x90; 100_000]).context("writing a loader")?;
    content::upload(cluster, &file, "undionly.kpxe")?;
    content::upload(cluster, &file, "snponly.efi")
}

fn lose_the_leader(story: &mut Story, cluster: &LabCluster, rack: &Started<'_>) -> Result<()> {
    story.say("the machines are powered on, one after the other");
    wait_until(
        "a quarter of the machines to have their boot script",
        PLAN.timeout,
        || {
            let has_begun = rack.progress.reached(Stage::Script) >= MACHINES as usize / 4;
            Ok((has_begun || (rack.over)()).then_some(()))
        },
    )?;
    show_progress(story, rack);
    let leader = cluster.leader()?;
    let killed = kill_leader(story, cluster, leader)?;

    wait_until("all machines to boot", PLAN.timeout, || {
        Ok((rack.over)().then_some(()))
    })?;
    show_progress(story, rack);
    story.measure(
        "SIGKILL of the leader to the last machine being up",
        killed.elapsed(),
    );
    come_back(story, cluster, leader)
}

fn show_progress(story: &Story, rack: &Started<'_>) {
    let [loaders, scripts, kernels, up] =
        [Stage::Loader, Stage::Script, Stage::Kernel, Stage::Callback]
            .map(|stage| rack.progress.reached(stage));
    story.say(&format!(
        "served so far: {loaders} loaders, {scripts} boot scripts, {kernels} kernels; {up} of {MACHINES} machines are up"
    ));
}
