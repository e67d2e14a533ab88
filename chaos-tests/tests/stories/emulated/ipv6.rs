//! On a network without IPv4, real UEFI firmware boots the OSes that Muster builds.

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::ipv6::{self, Families};
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::payload;
use muster_chaos::lab::{self, Lab, LabHost, machine_disk};
use serde_json::Value;

use crate::{BOOT, MAC, with_logs};

/// The address of [`MAC`] on the lab's link.
const OWN: &str = "2001:db8:77:0:5054:ff:fe00:50";

/// Slow enough to interrupt the image of 13 MB.
const SLOW_MEGABITS: u32 = 20;

/// Three nodes, and an operator whose SSH key the site has.
struct Ipv6Site {
    cluster: LabCluster,
    operator: LabHost,
}

impl Ipv6Site {
    /// `settings` are further lines of the subnet.
    fn run(settings: &str, story: impl FnOnce(&Self) -> Result<()>) -> Result<()> {
        let cluster = LabCluster::found_in(Lab::with(Families::Ipv6)?, 3)?;
        let operator = cluster.lab().host("admin", Some([10, 77, 0, 3].into()))?;
        let site = Self { cluster, operator };
        with_logs(&site.cluster, || {
            ipv6::serve(&site.cluster, settings)?;
            site.shell("ssh-keygen -q -t ed25519 -N '' -f key")?;
            story(&site)
        })
    }

    /// Runs a command line of `muster` whose arguments have no spaces.
    fn muster(&self, line: &str) -> Result<String> {
        let words: Vec<&str> = line.split(' ').collect();
        Ok(self.cluster.cli(&words)?.ok()?.stdout)
    }

    fn json(&self, line: &str) -> Result<Value> {
        let words: Vec<&str> = line.split(' ').collect();
        self.cluster.cli(&words)?.json()
    }

    /// Runs a script on the operator's host, among the files of the story.
    fn shell(&self, script: &str) -> Result<String> {
        let mut shell = self.operator.command("sh");
        let dir = self.cluster.lab().dir();
        lab::run(shell.current_dir(dir).args(["-ec", script]))
    }

    /// Sets the params with which the story sees the machine and logs in. A medium declares them.
    fn set_params(&self) -> Result<()> {
        let key = self.cluster.lab().dir().join("key.pub");
        let key = format!("ssh_authorized_keys -f {}", key.display());
        for param in [&key, "kernel-args no_timer_check", "console ttyS0,115200n8"] {
            self.muster(&format!("params set {param}"))?;
        }
        Ok(())
    }

    /// Adds the machine `m1`. Its first NIC is not the one that it boots from.
    fn add_machine(&self) -> Result<()> {
        let macs = format!("['52:54:00:00:00:4f', '{MAC}']");
        self.cluster
            .apply(&format!("kind: machine\nname: m1\nmacs: {macs}\n"))
    }

    /// Imports the small image with the installer for virtual machines, as `media add image` would build them.
    fn import_small_image(&self) -> Result<()> {
        let folder = self.cluster.lab().dir().join("medium");
        payload::write_small_medium(&folder)?;
        self.muster(&format!("media import {} --as image", folder.display()))
            .map(drop)
    }

    fn start(&self, firmware: Firmware, arguments: &[String]) -> Result<Machine> {
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        Machine::start(self.cluster.lab(), firmware, MAC, &arguments)
    }

    fn ensure_installed(&self, machine: &Machine) -> Result<()> {
        let m1 = self.json("machines get m1")?;
        let serial = machine.serial();
        ensure!(m1["install"]["phase"] == "installed", "{m1:#}\n{serial}");
        println!("installed {:?} after power-on", machine.age());
        Ok(())
    }

    fn ssh(&self, command: &str) -> Result<String> {
        let options = "-F none -i key -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
        self.shell(&format!("timeout 900 ssh {options} root@{OWN} '{command}'"))
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_machine_is_installed_while_the_node_that_sends_its_image_dies() -> Result<()> {
    Ipv6Site::run(
        &format!("service_address: {}\n", ipv6::VIRTUAL_IP),
        |site| {
            site.import_small_image()?;
            site.set_params()?;
            site.add_machine()?;
            site.muster("machines install m1 --bootenv image")?;
            ipv6::holder(&site.cluster)?;
            let disk = machine_disk::empty(site.cluster.lab(), 128, machine_disk::VIRTIO)?;

            let mut machine = site.start(Firmware::Uefi, &disk)?;
            machine.wait_for("Start PXE over IPv6", BOOT)?;
            machine.wait_for(&format!("MUSTER-ADDRESS {OWN} on"), BOOT)?;
            machine.slow_link(SLOW_MEGABITS)?;
            machine.wait_for("MUSTER-IMAGE", BOOT)?;
            let place_of = |node: &lab::node::LabNode| format!("[{}]:8091", node.advertised());
            let sender = lab::wait_until("the sender of the image", BOOT, || {
                let line = machine.lines_with(&["MUSTER-IMAGE"]).concat();
                let mut nodes = site.cluster.running();
                Ok(nodes.find(|node| line.contains(&place_of(node))))
            })?;
            sender.kill()?;
            machine.slow_link(1000)?;
            machine.wait_for(&format!("MUSTER-RETRY {} failed", place_of(sender)), BOOT)?;
            machine.wait_for("MUSTER-REPORTED", BOOT)?;
            machine.wait_off(BOOT)?;
            site.ensure_installed(&machine)?;
            drop(machine);

            ensure_dhcp6_on_the_boot_nic(site)?;
            let mut machine = site.start(Firmware::Uefi, &machine_disk::before_network(&disk))?;
            machine.wait_for("MUSTER-DISK", BOOT).map(drop)
        },
    )
}

/// Reads cloud-init's network configuration from the last partition of the disk.
fn ensure_dhcp6_on_the_boot_nic(site: &Ipv6Site) -> Result<()> {
    let text = site.shell("mtype -i \"$(echo *disk*)@@93M\" ::network-config")?;
    let config: Value = serde_json::from_str(&text)?;
    let nic = &config["ethernets"]["card1"];
    ensure!(
        nic["match"]["macaddress"] == MAC && nic["dhcp6"] == true && nic["optional"] == false,
        "{text}"
    );
    ensure!(!text.contains("dhcp4"), "{text}");
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn an_unknown_machine_is_discovered() -> Result<()> {
    Ipv6Site::run("discovery: true\n", |site| {
        let agent = payload::agent()?;
        site.muster(&format!("media add discovery --agent {}", agent.display()))?;
        site.set_params()?;
        let serial = ["-smbios", "type=1,serial=7XK2Q53"].map(str::to_owned);
        let mut machine = site.start(Firmware::Uefi, &serial)?;
        let reported = machine.wait_for("muster machines accept", 2 * BOOT)?;
        println!("discovered after {reported:?}");
        site.muster("machines accept 7XK2Q53 --name m1")?;
        machine.wait_for("it waits for an install", BOOT)?;
        let hardware = site.json("machines hardware m1")?;
        ensure!(hardware["cards"][0]["mac"] == MAC, "{hardware:#}");
        Ok(())
    })
}

mod long {
    use anyhow::Context;

    use super::*;

    /// For each step of a whole Debian on a busy host.
    const STEP: std::time::Duration = BOOT.saturating_mul(6);

    /// Uploads the agent, and returns QEMU's arguments for enough memory.
    fn prepare_debian(site: &Ipv6Site, os: &str) -> Result<Vec<String>> {
        site.muster(&format!("media add {os}"))?;
        site.muster(&format!("agent upload {}", payload::agent()?.display()))?;
        site.set_params()?;
        site.add_machine()?;
        Ok(vec!["-m".to_owned(), "1024".to_owned()])
    }

    fn runs_a_task(site: &Ipv6Site) -> Result<()> {
        site.cluster
            .apply("kind: task\nname: mark\nscript: |\n  #!/bin/sh\n  echo done >/tmp/mark\n")?;
        // A job is refused until the machine has an agent.
        lab::wait_until("the agent to enroll", STEP, || {
            site.muster("run mark m1").map(Some)
        })?;
        site.muster("jobs wait 1")?;
        let mark = site.ssh("cat /tmp/mark")?;
        ensure!(mark == "done\n", "{mark}");
        Ok(())
    }

    /// OVMF tries HTTP Boot by IPv4 first, which cannot be switched off.
    #[test]
    #[ignore = "needs the lab"]
    fn http_boot_starts_the_rescue_system_and_its_agent() -> Result<()> {
        Ipv6Site::run("", |site| {
            let memory = prepare_debian(site, "rescue")?;
            site.muster("machines boot m1 --bootenv rescue")?;
            let mut machine = site.start(Firmware::UefiHttp, &memory)?;
            machine.wait_for("Start HTTP Boot over IPv6", STEP)?;
            println!("up after {:?}", machine.wait_for("MUSTER-REPORTED", STEP)?);
            let report = site.muster("machines report m1")?;
            ensure!(report.contains(&format!("ssh root@{OWN},")), "{report}");
            runs_a_task(site)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn the_debian_image_keeps_the_address_and_runs_the_agent() -> Result<()> {
        Ipv6Site::run("", |site| {
            let memory = prepare_debian(site, "image")?;
            site.muster("params set install-agent true")?;
            site.muster("machines install m1 --bootenv image")?;
            let disk = machine_disk::empty(site.cluster.lab(), 4096, machine_disk::VIRTIO)?;
            let mut machine = site.start(Firmware::Uefi, &[&memory[..], &disk].concat())?;
            machine.wait_off(STEP)?;
            site.ensure_installed(&machine)?;
            drop(machine);

            let disk = machine_disk::before_network(&disk);
            let mut machine = site.start(Firmware::Uefi, &[memory, disk].concat())?;
            let set_up = machine.wait_for("Datasource DataSourceNoCloud", STEP)?;
            println!("set up after {set_up:?}");
            runs_a_task(site).with_context(|| machine.tail())
        })
    }
}
