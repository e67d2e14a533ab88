//! The last chapter of the demo: the install of the README, with a small test image in place of Debian.

use std::fs::File;

use anyhow::{Context as _, Result};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{payload, run as run_program};

use crate::emulated::BOOT;
use crate::story::Story;

const MAC: &str = "52:54:00:00:00:5a";

/// Installs a machine, and boots it from its disk.
pub fn run(story: &mut Story, cluster: &LabCluster) -> Result<()> {
    story.chapter("web1 is installed, and boots from its disk");
    let dir = cluster.lab().dir();
    let [medium, key, disk] =
        ["medium", "key", "disk"].map(|name| dir.join(name).display().to_string());
    payload::write_small_medium(medium.as_ref())?;
    run_program(
        std::process::Command::new("ssh-keygen")
            .args(["-q", "-t", "ed25519", "-N", "", "-f", &key]),
    )?;
    File::create(&disk)?.set_len(256 << 20)?;
    muster(
        story,
        cluster,
        &[
            "media",
            "import",
            &medium,
            "--as",
            "image",
            "--title",
            "Test image",
        ],
    )?;
    // For an emulated machine without a screen.
    muster(
        story,
        cluster,
        &["params", "set", "console", "ttyS0,115200n8"],
    )?;
    muster(
        story,
        cluster,
        &["params", "set", "kernel-args", "no_timer_check"],
    )?;

    let drive = format!("file={disk},format=raw,if=none,id=disk");
    let hardware = [
        "-drive",
        &drive,
        "-device",
        "virtio-blk-pci,drive=disk,bootindex=2",
    ];
    let public_key = format!("{key}.pub");
    let install = [
        "machines",
        "install",
        "web1",
        "--mac",
        MAC,
        "--bootenv",
        "image",
        "--ssh-key-file",
        &public_key,
    ];
    // It waits in its boot loader until the install is requested.
    let mut machine = Machine::start(cluster.lab(), Firmware::Bios, MAC, &hardware)?;
    muster(
        story,
        cluster,
        &[&install[..], &["--wait", "--timeout", "10m"]].concat(),
    )
    .with_context(|| machine.tail())?;
    machine.wait_off(BOOT)?;
    story.measure("web1: power-on to installed", machine.age());

    let mut machine = Machine::start(cluster.lab(), Firmware::Bios, MAC, &hardware)?;
    let up = machine.wait_for("MUSTER-SSH", BOOT)?;
    story.measure("web1: power-on to its SSH server, from its disk", up);
    muster(story, cluster, &["machines", "list"])?;
    Ok(())
}

/// Runs a command, and shows it with its output.
fn muster(story: &Story, cluster: &LabCluster, arguments: &[&str]) -> Result<()> {
    story.say(&format!("$ muster {}", arguments.join(" ")));
    let answer = cluster.cli(&[arguments, &["-o", "table"]].concat())?.ok()?;
    for line in answer.stdout.lines() {
        println!("            | {line}");
    }
    Ok(())
}
