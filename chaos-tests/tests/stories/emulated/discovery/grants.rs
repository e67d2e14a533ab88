//! A machine with two disks loses all of its holder's data, and no disk that was not granted. One story saves a discovery.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use muster_chaos::lab::bmcs::LabBmcs;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::payload;
use muster_chaos::lab::server::LabServer;
use serde_json::Value;

use super::{DiscoverySite, Image, NAME, SERIAL, SMALL};
use crate::power::{bmc_set, machines};
use crate::{BOOT, MAC};

/// How long the machine runs between two looks at its job.
const LOOK: Duration = Duration::from_secs(3);

/// Fills the small disk of the OS and the large one for data.
const WRITE_MARKERS: &str = "for disk in disk[0-9]* data; do
    yes holder-marker | head -c $(stat -c %s $disk) | dd of=$disk bs=1M conv=notrunc status=none
done";

#[test]
#[ignore = "needs the lab"]
fn a_release_leaves_no_marker_and_a_missing_os_disk_costs_no_data_disk() -> Result<()> {
    let image = Image {
        memory_mebibytes: 1024,
        ..SMALL
    };
    DiscoverySite::run(image, |site| {
        let key = site
            .cluster
            .lab()
            .dir()
            .join("key.pub")
            .display()
            .to_string();
        site.muster(&["params", "set", "ssh_authorized_keys", "-f", &key])?;
        site.shell("truncate -s 96M data")?;
        let file = site.cluster.lab().dir().join("data");
        let drive = format!("file={},format=raw,if=none,id=data", file.display());
        let data_disk = [
            "-drive",
            drive.as_str(),
            "-device",
            "nvme,drive=data,serial=DATA1",
        ];

        let bmcs = LabBmcs::start(site.cluster.lab(), 1)?;
        bmcs.get(0).serial = SERIAL.to_owned();
        let mut arguments = site.arguments.clone();
        arguments.extend(data_disk.map(str::to_owned));
        let mut server = LabServer::new(site.cluster.lab(), MAC, arguments, || {
            bmcs.get(0).done.clone()
        });
        is_discovered(site, &mut server, &bmcs.url(0))?;
        is_erased_by_its_release(site, &mut server)?;
        drop(server);
        keeps_its_data_without_its_os_disk(site, &data_disk)
    })
}

/// The machine is off in the end.
fn is_discovered(site: &DiscoverySite, server: &mut LabServer<'_>, bmc: &str) -> Result<()> {
    site.switch_on(bmc)?;
    server.wait_for("muster machines accept", 2 * BOOT)?;
    machines(&site.cluster, &format!("accept {SERIAL} --name {NAME}"))?.ok()?;
    server.wait_for("it waits for an install", BOOT)?;
    let set = format!("{} --accept-certificate", bmc_set(NAME, bmc));
    machines(&site.cluster, &set)?.ok()?;
    machines(&site.cluster, &format!("power off {NAME} --yes"))?.ok()?;
    server.wait_for_bmc(&["on", "off"], BOOT)
}

fn is_erased_by_its_release(site: &DiscoverySite, server: &mut LabServer<'_>) -> Result<()> {
    site.muster(&["media", "add", "rescue"])?;
    site.cluster.upload_agent()?;
    machines(&site.cluster, &format!("offer {NAME} --pool lab"))?.ok()?;
    machines(&site.cluster, "claim --pool lab --holder shop")?.ok()?;
    site.shell(WRITE_MARKERS)?;
    machines(&site.cluster, "release --holder shop --yes")?.ok()?;

    for _ in 0..(4 * BOOT).div_duration_f32(LOOK) as u32 {
        server.run_for(LOOK)?;
        let job: Value = site.cluster.cli(&["jobs", "get", "1"])?.json()?;
        if job["phase"] != "running" {
            ensure!(job["phase"] == "done", "{job:#}\n{}", server.tail());
            let marked = site.shell("grep -l holder-marker disk[0-9]* data || test $? = 1")?;
            ensure!(marked.trim().is_empty(), "the marker is still on {marked}");
            return Ok(());
        }
    }
    bail!("the release has not ended: {}", server.tail())
}

/// Without the disk of the OS, that for data is the smallest.
fn keeps_its_data_without_its_os_disk(site: &DiscoverySite, data_disk: &[&str]) -> Result<()> {
    machines(&site.cluster, &format!("withdraw {NAME}"))?.ok()?;
    let medium = site.cluster.lab().dir().join("medium");
    payload::write_small_medium(&medium)?;
    site.muster(&[
        "media",
        "import",
        &medium.display().to_string(),
        "--as",
        "image",
    ])?;
    site.muster(&["params", "set", "install-disk", "{size: smallest}"])?;
    site.shell("head -c 96M /dev/urandom | tee before >data")?;
    machines(&site.cluster, &format!("install {NAME} --bootenv image"))?.ok()?;

    let mut machine = Machine::start(site.cluster.lab(), Firmware::Bios, MAC, data_disk)?;
    machine.wait_off(2 * BOOT)?;
    let report = machines(&site.cluster, &format!("report {NAME}"))?
        .ok()?
        .stdout;
    ensure!(
        report.contains("S4EVNX0N") && report.contains("needs a new discovery"),
        "{report}\n{}",
        machine.tail()
    );
    site.shell("cmp before data").map(drop)
}
