//! A machine is installed: the installer writes an image to its disk, calls back and reboots. Then the disk boots, and
//! is not overwritten again.

use std::fs;
use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::payload::{self, Installer};
use muster_chaos::lab::{content, machine_disk, wait_until};
use serde_json::Value;

use crate::{BOOT, MAC, TIMEOUT, with_logs};

/// Slow enough to interrupt the image of 13 MB.
const SLOW: u32 = 20;

/// Enough for the small image.
const MEBIBYTES: u64 = 64;

const HOSTNAME: (&str, &str) = ("etc/hostname", "{{ machine.name }}\n");

/// By UEFI, which then boots the disk without the network: it would ask there by IPv6 too, for a minute.
#[test]
#[ignore = "needs the lab"]
fn a_machine_is_installed_and_boots_its_disk() -> Result<()> {
    let cluster = prepare()?;
    with_logs(&cluster, || {
        let disk = machine_disk::empty(cluster.lab(), MEBIBYTES, machine_disk::VIRTIO)?;
        order(&cluster)?;
        let mut machine = start(&cluster, Firmware::Uefi, &disk)?;
        finish(&cluster, &mut machine)?;
        drop(machine);
        let disk = machine_disk::before_network(&disk);
        let mut machine = start(&cluster, Firmware::Uefi, &disk)?;
        let booted = machine.wait_for("MUSTER-DISK m1", BOOT)?;
        println!("its own disk after {booted:?}");
        Ok(())
    })
}

/// With several disks and none named, the install fails.
#[test]
#[ignore = "needs the lab"]
fn no_disk_is_written_over_by_guess() -> Result<()> {
    let cluster = prepare()?;
    with_logs(&cluster, || {
        let mut disks = machine_disk::empty(cluster.lab(), MEBIBYTES, machine_disk::VIRTIO)?;
        let place = cluster.lab().dir().join("other-disk");
        let data = vec![1; 1 << 20];
        fs::write(&place, &data)?;
        let other = format!("file={},if=none,id=other,format=raw", place.display());
        disks.extend(["-drive", &other, "-device", "nvme,drive=other,serial=1"].map(str::to_owned));
        order(&cluster)?;
        let mut machine = start(&cluster, Firmware::Bios, &disks)?;
        machine.wait_off(BOOT)?;
        let said = machine.lines_with(&["MUSTER-FAILED"]).join("\n");
        println!("{said}");
        ensure!(
            said.contains("/dev/vda (0 GB") && said.contains("/dev/nvme0n1 (0 GB"),
            "{}",
            machine.serial()
        );
        ensure!(fs::read(&place)? == data, "it was written over");
        let install = install(&cluster)?;
        ensure!(install["phase"] == "failed", "{install:#}");
        Ok(())
    })
}

/// The node that sends the image dies: another goes on where it was.
#[test]
#[ignore = "needs the lab"]
fn the_node_that_sends_the_image_dies() -> Result<()> {
    let cluster = prepare()?;
    with_logs(&cluster, || {
        let disk = machine_disk::empty(cluster.lab(), MEBIBYTES, machine_disk::VIRTIO)?;
        order(&cluster)?;
        let mut machine = start(&cluster, Firmware::Bios, &disk)?;
        machine.wait_for("MUSTER-KERNEL", BOOT)?;
        machine.slow_link(SLOW)?;
        machine.wait_for("MUSTER-IMAGE", BOOT)?;
        // The rest of that line may still be on its way.
        let server = wait_until("a whole line", BOOT, || sender(&machine).map(Some))?;
        let node = cluster.node_at(server).context("no node has its address")?;
        let killed = cluster.node(node).kill()?;
        machine.slow_link(1000)?;
        machine.wait_for(&format!("MUSTER-RETRY {server}:8091 failed at"), BOOT)?;
        machine.wait_for("MUSTER-WRITTEN", BOOT)?;
        println!("written {:?} after the death of {server}", killed.elapsed());
        ensure!(
            sender(&machine)? != server,
            "nobody else sent anything:\n{}",
            machine.serial()
        );
        finish(&cluster, &mut machine)?;
        drop(machine);
        cluster.node(node).start()?;
        cluster.wait_settled(TIMEOUT)?;
        boots_its_disk(&mut start(&cluster, Firmware::Bios, &disk)?)?;
        invariant::same_everywhere(&cluster)
    })
}

fn prepare() -> Result<LabCluster> {
    let cluster = LabCluster::found(3)?;
    content::installer(&cluster, &payload::small_image()?, &[HOSTNAME])?;
    cluster.apply(&format!("kind: machine\nname: m1\nmacs: [\"{MAC}\"]\n"))?;
    Ok(cluster)
}

/// Puts the installer for real hardware in the place of that for virtual machines.
pub(super) fn for_servers(cluster: &LabCluster) -> Result<()> {
    let installer = Installer::for_servers()?;
    content::upload(cluster, &installer.kernel(), "installer/vmlinuz")?;
    content::upload(cluster, &installer.initrd(), "installer/initrd.img")
}

fn order(cluster: &LabCluster) -> Result<()> {
    let order = ["machines", "install", "m1", "--bootenv", "install"];
    cluster.cli(&order)?.ok().map(drop)
}

fn install(cluster: &LabCluster) -> Result<Value> {
    let described: Value = cluster.cli(&["machines", "get", "m1"])?.json()?;
    ensure!(described["bootenv"] == "local", "{described:#}");
    Ok(described["install"].clone())
}

fn start(cluster: &LabCluster, firmware: Firmware, disk: &[String]) -> Result<Machine> {
    let disk: Vec<&str> = disk.iter().map(String::as_str).collect();
    Machine::start(cluster.lab(), firmware, MAC, &disk)
}

/// Waits until the machine has called back and reboots, which switches it off here.
fn finish(cluster: &LabCluster, machine: &mut Machine) -> Result<()> {
    machine.wait_for("MUSTER-REPORTED", BOOT)?;
    machine.wait_off(BOOT)?;
    for line in machine.lines_with(&["MUSTER-"]) {
        println!("| {line}");
    }
    println!("installed {:?} after power-on", machine.age());
    let install = install(cluster)?;
    ensure!(install["phase"] == "installed", "{install:#}");
    Ok(())
}

/// It asks the network first, and then boots its disk, which has its name.
fn boots_its_disk(machine: &mut Machine) -> Result<()> {
    let booted = machine.wait_for("MUSTER-DISK m1", BOOT)?;
    let asked = machine.seen("boots its local disk");
    ensure!(
        asked.is_some_and(|asked| asked < booted),
        "it did not ask first:\n{}",
        machine.serial()
    );
    machine.wait_off(BOOT)?;
    println!("its own disk after {booted:?}");
    Ok(())
}

/// The node that sent the last piece of the image.
fn sender(machine: &Machine) -> Result<Ipv4Addr> {
    let lines = machine.lines_with(&["MUSTER-IMAGE"]);
    let place = lines.last().and_then(|line| line.rsplit(' ').next());
    let place = place
        .and_then(|place| place.strip_suffix(":8091"))
        .context("no image")?;
    place
        .parse()
        .with_context(|| format!("{place} is no address"))
}

mod long {
    use super::*;

    /// The installer for real hardware, on a NIC and a disk such as servers have. Another NIC, from which the
    /// machine is said to have booted, is asked first, and is given no lease.
    #[test]
    #[ignore = "needs the lab"]
    fn a_server_is_installed_and_boots_its_disk() -> Result<()> {
        let cluster = prepare()?;
        with_logs(&cluster, || {
            for_servers(&cluster)?;
            let bootenv: Value = cluster.cli(&["bootenvs", "get", "install"])?.json()?;
            let arguments = bootenv["kernel_args"].as_str().context("no arguments")?;
            let patch = ["bootenvs", "patch", "install", "-f", "-"];
            let changes = format!("kernel_args: '{arguments} BOOTIF=01-52-54-00-00-00-51'\n");
            cluster.node(0).cli_with(&patch, &changes)?.ok()?;

            let disk = machine_disk::empty(cluster.lab(), MEBIBYTES, "nvme,serial=1")?;
            let nic = "e1000e,netdev=other,mac=52:54:00:00:00:51,romfile=";
            let other = ["-netdev", "hubport,id=other,hubid=1", "-device", nic];
            let arguments: Vec<&str> = disk.iter().map(String::as_str).chain(other).collect();
            let start =
                || Machine::with_nic(cluster.lab(), Firmware::Uefi, MAC, "e1000e", &arguments);
            order(&cluster)?;
            let mut machine = start()?;
            finish(&cluster, &mut machine)?;
            let deaf = machine.seen("52:54:00:00:00:51) got no lease");
            ensure!(
                deaf.is_some() && deaf < machine.seen("MUSTER-LEASE"),
                "the other card was not asked first:\n{}",
                machine.serial()
            );
            drop(machine);
            boots_its_disk(&mut start()?)
        })
    }
}
