//! The demo with real firmware and a Debian kernel in QEMU. The CPU is emulated, so only the gaps matter, not the boot
//! times.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::payload::Payload;
use muster_chaos::lab::{self, content};

use crate::story::{Story, come_back, kill_leader};

/// An emulated machine beside three nodes on two cores takes half a minute; a busy host, longer.
pub const BOOT: Duration = Duration::from_secs(300);

/// Megabits a second. The kernel of 14 MB then takes six seconds, long enough to interrupt.
const SLOW: u32 = 20;

/// A machine of the demo.
pub struct DemoMachine {
    pub name: &'static str,
    pub mac: &'static str,
    pub firmware: Firmware,
    pub color: &'static str,
}

pub const M1: DemoMachine = DemoMachine {
    name: "m1",
    mac: "52:54:00:00:00:50",
    firmware: Firmware::Bios,
    color: "blue",
};
pub const M2: DemoMachine = DemoMachine {
    name: "m2",
    mac: "52:54:00:00:00:51",
    firmware: Firmware::Uefi,
    color: "green",
};

/// Machines boot by BIOS and UEFI, then one while the leader dies. The last one is installed.
pub fn provision(story: &mut Story, cluster: &LabCluster) -> Result<()> {
    let payload = Payload::assemble()?;
    story.chapter("What to boot, by the command line");
    create(story, cluster, "subnets", content::SUBNET)?;
    create(story, cluster, "templates", content::TEMPLATE)?;
    for (file, path) in [
        (payload.kernel(), content::KERNEL),
        (payload.initrd(), content::INITRD),
    ] {
        let file = file.display().to_string();
        story.say(&format!("$ muster artifacts upload {file} --path {path}"));
        cluster
            .cli(&["artifacts", "upload", &file, "--path", path])?
            .ok()?;
    }
    create(story, cluster, "bootenvs", content::BOOTENV)?;
    for plan in [&M1, &M2] {
        let machine = content::machine(plan.name, plan.mac, plan.color);
        create(story, cluster, "machines", &machine)?;
    }

    boot(story, cluster, &M1)?;
    boot(story, cluster, &M2)?;
    let dead = lose_the_leader(story, cluster)?;
    come_back(story, cluster, dead)?;
    crate::install::run(story, cluster)
}

/// A machine boots and nothing breaks.
fn boot(story: &mut Story, cluster: &LabCluster, plan: &DemoMachine) -> Result<()> {
    story.chapter(&format!("{} boots by {}", plan.name, plan.firmware));
    let mut machine = power_on(story, cluster, plan)?;
    wait_for_kernel(story, cluster, &mut machine)?;
    come_up(story, &mut machine, plan, "")
}

fn power_on(story: &mut Story, cluster: &LabCluster, plan: &DemoMachine) -> Result<Machine> {
    let machine = Machine::boot(cluster.lab(), plan.firmware, plan.mac)?;
    story.say(&format!("{} is powered on", plan.name));
    Ok(machine)
}

/// Waits until the machine asks for its kernel, and says whom it asks.
fn wait_for_kernel(
    story: &mut Story,
    cluster: &LabCluster,
    machine: &mut Machine,
) -> Result<usize> {
    machine.wait_for("/artifacts/lab/vmlinuz", BOOT)?;
    let address = asked(&machine.serial(), "/artifacts/lab/vmlinuz")
        .context("no node in the kernel's URL")?;
    let node = cluster
        .node_at(address)
        .with_context(|| format!("no node has {address}"))?;
    story.say(&format!(
        "it asks {} for its kernel",
        cluster.node(node).name()
    ));
    Ok(node)
}

/// Waits until the machine has shown its file, called back and switched itself off.
fn come_up(story: &mut Story, machine: &mut Machine, plan: &DemoMachine, how: &str) -> Result<()> {
    let shown = machine.wait_for(&format!("MUSTER-PAYLOAD hello {} from ", plan.name), BOOT)?;
    machine.wait_for("MUSTER-REPORTED", BOOT)?;
    machine.wait_off(BOOT)?;
    let lines = machine.lines_with(&["http://", "MUSTER-"]);
    // The kernel's own messages start with their time; its command line is long and comes twice.
    for line in lines.iter().filter(|line| !line.starts_with('[')) {
        println!("            | {line}");
    }
    let expected = format!("param {}", plan.color);
    let payload = machine.lines_with(&["MUSTER-PAYLOAD"]).join("\n");
    ensure!(
        payload.trim_end().ends_with(&expected),
        "{payload:?} does not end with {expected:?}"
    );
    let what = format!(
        "{} ({}{how}): power-on to its rendered file in user space",
        plan.name, plan.firmware
    );
    story.measure(&what, shown);
    Ok(())
}

/// The leader dies while a machine fetches its kernel from it; returns the dead node.
fn lose_the_leader(story: &mut Story, cluster: &LabCluster) -> Result<usize> {
    story.chapter("The leader dies while a machine boots through it");
    let mut machine = power_on(story, cluster, &M1)?;
    machine.slow_link(SLOW)?;
    let server = wait_for_kernel(story, cluster, &mut machine)?;
    let name = cluster.node(server).name();
    if cluster.leader()? != server {
        story.say(&format!(
            "$ muster cluster transfer {name}   (so that it is the leader that dies)"
        ));
        cluster.transfer(server)?;
    }
    ensure!(
        machine.seen("Linux version").is_none(),
        "the kernel was there before its server could die"
    );
    let killed = kill_leader(story, cluster, server)?;

    let urls: Vec<String> = cluster
        .running()
        .map(|node| format!("{}/artifacts/lab/vmlinuz", node.boot_url()))
        .collect();
    let went_on = lab::wait_until("the machine to ask another node", BOOT, || {
        Ok(urls.iter().find_map(|url| machine.seen(url)))
    })
    .with_context(|| machine.serial())?;
    let gap = (machine.powered_on() + went_on).saturating_duration_since(killed);
    story.measure(
        "SIGKILL of the leader to the machine asking another node for its kernel",
        gap,
    );
    come_up(
        story,
        &mut machine,
        &M1,
        &format!(", link slowed to {SLOW} Mbit/s, leader killed"),
    )?;
    Ok(server)
}

fn create(story: &Story, cluster: &LabCluster, resource: &str, document: &str) -> Result<()> {
    let name = document
        .lines()
        .find_map(|line| line.strip_prefix("name: "))
        .unwrap_or_default();
    story.say(&format!("$ muster {resource} create -f -   # {name}"));
    let node = cluster.running().next().context("no node runs")?;
    node.cli_with(&[resource, "create", "-f", "-"], document)?
        .ok()
        .map(drop)
}

/// The node that the first URL with this path names.
fn asked(serial: &str, path: &str) -> Option<Ipv4Addr> {
    let before = &serial[..serial.find(path)?];
    let url = &before[before.rfind("http://")? + "http://".len()..];
    url.split([':', '/']).next()?.parse().ok()
}
