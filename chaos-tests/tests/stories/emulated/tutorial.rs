//! The commands of the tutorial take a machine from nothing to `ssh`, beside a router that runs dnsmasq. A small
//! test image takes the place of Debian.

use std::fs::{self, File};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{Lab, LabHost, payload};

use super::pages::{add_image, check_output, install, on_terminal, serve, steps};

const PAGE: &str = include_str!("../../../../docs/start/tutorial.md");

const MAC: &str = "52:54:00:00:00:51";

/// The address that the router gives to the machine.
const ADDRESS: &str = "10.77.0.142";

/// How long an emulated machine may take for one boot on a busy host.
const BOOT: Duration = Duration::from_secs(900);

/// `ssh` would read the files of the real user, and ask about the host key.
const SSH: &str = "ssh -q -F none -i ~/.ssh/id_ed25519 -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=known";

#[test]
#[ignore = "needs the lab"]
fn a_machine_is_installed_beside_a_router_and_reached_by_ssh() -> Result<()> {
    let lab = Lab::new()?;
    let _router = Daemon::router(&lab, &[&format!("--dhcp-host={MAC},{ADDRESS}")])?;
    let host = lab.host("n1", Some([10, 77, 0, 11].into()))?;
    fs::create_dir(lab.dir().join(".ssh"))?;
    let mut steps = steps(PAGE);
    let _node = serve(&host, steps.next().context("the page has no commands")?)?;
    let mut machine = None;
    for (command, expected) in steps {
        let output = match command.strip_prefix("ssh ") {
            Some(rest) => on_terminal(&host, &format!("{SSH} {rest}"))?,
            None if command == "muster media add image --root" => {
                add_image(&host, "--disk", &payload::small_image()?)?
            }
            None if command.ends_with("--wait") => {
                let (output, booted) = install(&host, command, || install_and_boot(&host))?;
                machine = Some(booted);
                output
            }
            None => on_terminal(&host, command)?,
        };
        println!("$ {command}\n{output}");
        check_output(&output, expected)?;
    }
    ensure!(machine.is_some(), "the page installs no machine");
    check_output(
        &on_terminal(&host, "muster ansible-inventory --host web1")?,
        ADDRESS,
    )?;
    Ok(())
}

/// What the reader does at the machine. QEMU ends when the installer restarts it.
fn install_and_boot(host: &LabHost) -> Result<Machine> {
    let disk = host.lab().dir().join("disk");
    File::create(&disk)?.set_len(256 << 20)?;
    let drive = format!("file={},format=raw,if=none,id=disk", disk.display());
    let hardware = [
        "-m",
        "1024",
        "-drive",
        &drive,
        "-device",
        "virtio-blk-pci,drive=disk,bootindex=2",
    ];
    Machine::start(host.lab(), Firmware::Bios, MAC, &hardware)?.wait_off(BOOT)?;
    let mut machine = Machine::start(host.lab(), Firmware::Bios, MAC, &hardware)?;
    machine.wait_for("MUSTER-SSH", BOOT)?;
    Ok(machine)
}
