//! A real Debian is installed on an empty disk and boots to its login prompt, with its
//! own name, network and SSH key from rendered files, on hardware such as servers have: UEFI, an Intel
//! NIC, NVMe.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::install_site::InstallSite;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{content, machine_disk, payload};

use super::install_disk::for_servers;
use crate::{MAC, with_logs};

/// For each step. An emulated machine writes an image of 900 MiB in a few minutes.
const STEP: Duration = Duration::from_secs(600);

/// Outside the pool: only the rendered file can have told the machine.
const ADDRESS: &str = "10.77.0.60";

const HOSTNAME: &str = "{{ machine.name }}\n";
const KEYS: &str = "{{ params.ssh_key }}\n";
const NETWORK: &str = "[Match]\nType=ether\n\n[Network]\nAddress={{ params.address }}/24\n\
                       Gateway=10.77.0.1\nLinkLocalAddressing=no\n";

mod long {
    cases! {
        debian_is_installed_and_reached_by_ssh: super::install_and_log_in();
    }
}

fn install_and_log_in() -> Result<()> {
    let image = payload::debian_image()?;
    let site = InstallSite::new(3)?;
    let cluster = &site.cluster;
    with_logs(cluster, || {
        let files = [
            ("etc/hostname", HOSTNAME),
            ("etc/systemd/network/lan.network", NETWORK),
            ("root/.ssh/authorized_keys", KEYS),
        ];
        content::installer(cluster, &image, &files)?;
        for_servers(cluster)?;
        cluster.apply(&format!(
            "kind: machine\nname: web1\nmacs: [\"{MAC}\"]\nparams:\n  address: {ADDRESS}\n  \
             ssh_key: {}\n",
            site.public_key()?
        ))?;
        let order = ["machines", "install", "web1", "--bootenv", "install"];
        cluster.cli(&order)?.ok()?;

        let disk = machine_disk::empty(cluster.lab(), 4096, "nvme,serial=1")?;
        let mut disk: Vec<&str> = disk.iter().map(String::as_str).collect();
        disk.extend(["-m", "1024"]);
        let start = || Machine::with_nic(cluster.lab(), Firmware::Uefi, MAC, "e1000e", &disk);
        let mut machine = start()?;
        machine.wait_for("MUSTER-REPORTED", STEP)?;
        site.wait_installed(&mut machine, STEP)
            .with_context(|| machine.tail())?;
        show("installed", &machine, &["MUSTER-"]);
        drop(machine);

        let mut machine = start()?;
        machine.wait_for("web1 login:", STEP)?;
        let told = ["boots its local disk", "GRUB", "Linux version", "login:"];
        show("booted from its disk", &machine, &told);
        let began = Instant::now();
        let script = "systemctl is-system-running --wait; hostname; . /etc/os-release; echo $PRETTY_NAME; \
                      ip -brief -4 address show scope global; findmnt -n -o SOURCE,FSTYPE,SIZE /";
        let answer = site.ssh("root", ADDRESS, script, STEP)?;
        println!("by SSH, {:?} after the prompt:", began.elapsed());
        for line in answer.lines() {
            println!("| {line}");
        }
        for expected in ["web1", "Debian GNU/Linux 12", ADDRESS, "/dev/nvme0n1p1"] {
            ensure!(answer.contains(expected), "no {expected} in {answer}");
        }
        Ok(())
    })
}

fn show(what: &str, machine: &Machine, needles: &[&str]) {
    println!("{what}, {:?} after power-on:", machine.age());
    // The kernel's own messages begin with their time; its command line holds all words.
    let lines = machine.lines_with(needles);
    for line in lines.iter().filter(|line| !line.contains("ommand line")) {
        println!("| {line}");
    }
}
