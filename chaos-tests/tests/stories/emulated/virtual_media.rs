//! A machine boots its iPXE ISO into an install, while one of the nodes in the ISO is dead.

use std::fs;
use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::http::{self, Timeouts, Url};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{content, machine_disk, payload, wait_until};
use serde_json::Value;

use crate::{BOOT, MAC, TIMEOUT, with_logs};

const NIC_WITHOUT_ROM: &str = "virtio-net-pci,romfile=";

/// No DHCP server answers, and both iPXE and the installer use a static address.
const WITHOUT_DHCP: &str = r#"kind: subnet
name: lab
cidr: 10.77.0.0/24
mode: "off"
---
kind: reservation
address: 10.77.0.50
mac: "@MAC@"
---
kind: bootenv
name: install
kernel: installer/vmlinuz
initrds: [installer/initrd.img]
installs: true
kernel_args: >-
  no_timer_check console=ttyS0 quiet muster.image=images/disk.img.gz muster.urls={{ machine.urls | join(sep=",") }}
  muster.token={{ machine.token }} ip=10.77.0.50:::255.255.255.0::eth0:none
"#;

cases! {
    bios_is_installed_with_dhcp: is_installed(Firmware::Bios, content::SUBNET);
    uefi_is_installed_without_dhcp: is_installed(Firmware::Uefi, &WITHOUT_DHCP.replace("@MAC@", MAC));
}

fn is_installed(firmware: Firmware, network: &str) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::installer(&cluster, &payload::small_image()?, &[])?;
        content::upload(&cluster, &payload::virtual_media()?, "virtual-media.iso")?;
        cluster.apply(&format!("kind: machine\nname: m1\nmacs: [\"{MAC}\"]\n"))?;
        cluster.apply(network)?;
        let iso = download(&cluster)?;
        cluster
            .cli(&["machines", "install", "m1", "--bootenv", "install"])?
            .ok()?;
        ensure!(download(&cluster)? == iso, "the install changed the ISO");
        cluster.node(0).kill()?;

        let mut machine = boot(&cluster, firmware, &iso)?;
        machine.wait_for("muster: booting from virtual media", BOOT)?;
        machine.wait_for("MUSTER-REPORTED", BOOT)?;
        let described: Value = cluster.cli(&["machines", "get", "m1"])?.json()?;
        ensure!(
            described["install"]["phase"] == "installed",
            "{described:#}"
        );
        drop(machine);

        // An ISO that stays in the drive does not install again.
        let mut machine = boot(&cluster, firmware, &iso)?;
        machine.wait_for("m1 boots its local disk", BOOT).map(drop)
    })
}

/// The ISO of `m1`, once all nodes serve the same bytes.
fn download(cluster: &LabCluster) -> Result<Vec<u8>> {
    let plan: Value = cluster.cli(&["boot", "explain", "m1"])?.json()?;
    let url = plan["virtual_media_url"].as_str();
    let path = Url::parse(url.with_context(|| format!("{plan:#}"))?)?.path;
    let timeouts = Timeouts {
        connect: TIMEOUT,
        silence: TIMEOUT,
    };
    wait_until("the same ISO from all nodes", TIMEOUT, || {
        let mut copies = Vec::new();
        for node in cluster.nodes() {
            let url = format!("{}{path}", node.boot_url());
            let get = || http::get(Ipv4Addr::UNSPECIFIED, &url, timeouts);
            copies.push(cluster.lab().inside(get)?);
        }
        copies.dedup();
        ensure!(copies.len() == 1, "they differ");
        Ok(copies.pop())
    })
}

fn boot(cluster: &LabCluster, firmware: Firmware, iso: &[u8]) -> Result<Machine> {
    let lab = cluster.lab();
    let file = lab.dir().join("m1.iso");
    fs::write(&file, iso)?;
    let drive = format!(
        "file={},if=none,id=cd,format=raw,media=cdrom",
        file.display()
    );
    let disk = machine_disk::empty(lab, 64, machine_disk::VIRTIO)?;
    let mut arguments = vec!["-drive", &drive, "-device", "ide-cd,drive=cd,bootindex=0"];
    arguments.extend(disk.iter().map(String::as_str));
    Machine::with_nic(lab, firmware, MAC, NIC_WITHOUT_ROM, &arguments)
}
