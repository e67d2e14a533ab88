//! The installer of Debian 13 writes the named disks and no other. The params are in `fixtures/debian/CASE.yaml`.
//!
//! The lab's mirror has stand-ins for a few parts of the installer: see `chaos-tests/scripts/stand-in-udebs.sh`.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::proof::Degree;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::mirror::Mirror;
use muster_chaos::lab::payload;
use serde_json::Value;

use super::site::{DebianInstallSite, STEP};
use crate::with_logs;

const OS: &str = "debian-13";

/// Where the cases put the machine.
const ADDRESS: &str = "10.77.0.60";

/// The serial numbers of the machine's disks. No case names the first.
const DISKS: [&str; 3] = ["data", "left", "right"];

/// How far a case goes.
#[derive(Clone, Copy)]
enum End {
    /// The installer lists the disks and stops.
    Refused,
    /// The file systems are made and mounted.
    Partitioned,
    /// The machine restarts, and `fixtures/debian/CASE.sh` passes by SSH as this user.
    Reached(&'static str),
}

mod long {
    use super::*;

    cases! {
        unnamed: story(Firmware::Bios, &[("unnamed", End::Refused)]);
        plain: story(Firmware::Bios, &[("plain", End::Reached("root"))]);
        server: story(Firmware::SecureBoot, &[("server", End::Reached("root"))]);
        used_disks_by_bios: layouts_in_turn(Firmware::Bios, End::Partitioned);
        used_disks_by_uefi: layouts_in_turn(Firmware::Uefi, End::Reached("admin"));
    }
}

/// Each layout is written over what the one before has left on the disks.
fn layouts_in_turn(firmware: Firmware, last: End) -> Result<()> {
    let [lvm, raid1, encrypted] =
        ["lvm", "raid1", "encrypted"].map(|name| (name, End::Partitioned));
    story(firmware, &[lvm, encrypted, raid1, ("lvm", last)])
}

fn story(firmware: Firmware, installs: &[(&str, End)]) -> Result<()> {
    let site = DebianInstallSite::new(OS, firmware)?;
    with_logs(&site.cluster, || {
        let (mirror, hardware) = (mirror(&site)?, hardware(&site)?);
        installs.iter().try_for_each(|(name, end)| {
            install(&site, (&mirror, &hardware), name, *end).with_context(|| format!("case {name}"))
        })
    })
}

fn install(
    site: &DebianInstallSite,
    (mirror, hardware): (&Mirror, &[String]),
    name: &str,
    end: End,
) -> Result<()> {
    let own = fixture(&format!("{name}.yaml"))?;
    site.cluster
        .apply(&format!("{}---\n{own}", fixture("lab.yaml")?))?;
    let mut machine = site.install(mirror, hardware)?;
    site.wait_report(&mut machine, "has started", STEP)?;
    match end {
        End::Refused => {
            site.wait_report(&mut machine, "has 3 disks", STEP)?;
            ensure!(site.phase()? == "failed", "the install goes on");
            machine.wait_for("serial=right", STEP)?;
            DISKS.iter().try_for_each(|disk| is_untouched(site, disk))
        }
        End::Partitioned => {
            partition(site, &mut machine, name)?;
            drop(machine);
            site.cluster.cli(&["machines", "cancel", "web1"])?.ok()?;
            is_untouched(site, "data")
        }
        End::Reached(user) => {
            partition(site, &mut machine, name)?;
            finish(site, &mut machine)?;
            let script = fixture(&format!("{name}.sh"))?;
            println!("{}", site.ssh(user, ADDRESS, &script, STEP)?);
            is_untouched(site, "data")?;
            site.record(Degree::Installed)
        }
    }
}

fn partition(site: &DebianInstallSite, machine: &mut Machine, name: &str) -> Result<()> {
    site.wait_report(machine, "erases /dev/vdb", STEP)?;
    site.wait_screen(machine, "Installing the base system")?;
    println!(
        "{name} is partitioned {} s after power-on",
        machine.age().as_secs()
    );
    Ok(())
}

/// The machine reports while a node is dead, restarts, asks the network again and boots its disk.
fn finish(site: &DebianInstallSite, machine: &mut Machine) -> Result<()> {
    site.wait_report(machine, "The base system is on the disk", 3 * STEP)?;
    site.cluster.node(site.cluster.leader()?).kill()?;
    site.wait_report(machine, "Debian is installed", 3 * STEP)?;
    let sent_to_disk = match site.firmware {
        // It is offered a file that does not exist, so no loader runs that could say why.
        Firmware::SecureBoot => "signed/none.efi",
        _ => "boots its local disk",
    };
    machine.wait_for(sent_to_disk, STEP)?;
    machine.wait_for("web1 login:", STEP)?;
    ensure!(site.phase()? == "installed", "the install has not ended");
    Ok(())
}

fn mirror(site: &DebianInstallSite) -> Result<Mirror> {
    let medium: Value = site.cluster.cli(&["media", "get", OS])?.json()?;
    let fact = |name| {
        let value = medium.pointer(&format!("/facts/{name}"));
        value
            .and_then(Value::as_str)
            .with_context(|| format!("no {name} in {medium}"))
    };
    let udebs = payload::udebs(fact("suite")?, fact("kernel")?)?;
    Mirror::serve_with(site.cluster.lab(), Some(udebs))
}

/// A machine that really restarts, with empty disks. After the network it boots the second one.
fn hardware(site: &DebianInstallSite) -> Result<Vec<String>> {
    let mut arguments = ["-action", "reboot=reset", "-m", "2048"]
        .map(str::to_owned)
        .to_vec();
    for (serial, order) in DISKS.into_iter().zip([4, 2, 3]) {
        let path = disk(site, serial);
        fs::File::create(&path)?.set_len(12_000_000_000)?;
        let path = path.display();
        arguments.extend([
            "-drive".to_owned(),
            format!("file={path},format=raw,cache=unsafe,if=none,id={serial}"),
            "-device".to_owned(),
            format!("virtio-blk-pci,drive={serial},serial={serial},bootindex={order}"),
        ]);
    }
    Ok(arguments)
}

fn disk(site: &DebianInstallSite, serial: &str) -> PathBuf {
    site.cluster.lab().dir().join(format!("{serial}.disk"))
}

fn is_untouched(site: &DebianInstallSite, serial: &str) -> Result<()> {
    let written = fs::metadata(disk(site, serial))?.blocks();
    ensure!(written == 0, "the disk {serial} was written to");
    Ok(())
}

fn fixture(name: &str) -> Result<String> {
    let path = Path::new("fixtures/debian").join(name);
    fs::read_to_string(&path).with_context(|| format!("reading {}", path.display()))
}
