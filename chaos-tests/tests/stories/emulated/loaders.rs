//! Machines boot by other loaders than the iPXE of their ROM, and reach their disks from them.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;
use muster_chaos::lab::machine::{Firmware, Machine};

use crate::{BOOT, MAC, with_logs};

/// Debian's files, and the paths that they are kept under.
const FILES: [(&str, &str); 6] = [
    ("/usr/lib/PXELINUX/pxelinux.0", "bios/pxelinux.0"),
    (
        "/usr/lib/syslinux/modules/bios/ldlinux.c32",
        "bios/ldlinux.c32",
    ),
    ("/usr/lib/syslinux/modules/bios/chain.c32", "bios/chain.c32"),
    (
        "/usr/lib/syslinux/modules/bios/libcom32.c32",
        "bios/libcom32.c32",
    ),
    (
        "/usr/lib/syslinux/modules/bios/libutil.c32",
        "bios/libutil.c32",
    ),
    (
        "/usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed",
        "grubnetx64.efi.signed",
    ),
];

fn prepare(loaders: &str) -> Result<LabCluster> {
    let cluster = LabCluster::found(1)?;
    content::install(&cluster, &[("m1", MAC, "blue")])?;
    for (file, path) in FILES {
        content::upload(&cluster, Path::new(file), path)?;
    }
    set_subnet(&cluster, loaders)?;
    Ok(cluster)
}

fn set_subnet(cluster: &LabCluster, fields: &str) -> Result<()> {
    cluster.apply(&format!("{}{fields}\n", content::SUBNET))
}

fn boots(cluster: &LabCluster, firmware: Firmware, by: &[&str]) -> Result<Duration> {
    let mut machine = Machine::boot(cluster.lab(), firmware, MAC)?;
    let reported = machine.wait_for("MUSTER-REPORTED", BOOT)?;
    let serial = machine.serial();
    for expected in by {
        ensure!(serial.contains(expected), "no {expected:?} in\n{serial}");
    }
    println!("{firmware} by {by:?}: {reported:?}");
    Ok(reported)
}

#[test]
#[ignore = "needs the lab"]
fn pxelinux_boots_a_machine() -> Result<()> {
    let cluster = prepare("loaders: {ipxe-bios: bios/pxelinux.0}")?;
    let by = ["PXELINUX", "muster: m1 boots lab/vmlinuz"];
    with_logs(&cluster, || boots(&cluster, Firmware::Bios, &by).map(drop))
}

mod long {
    use muster_chaos::lab::{machine_disk, payload};

    use super::*;

    fn boots_its_disk(cluster: &LabCluster, firmware: Firmware, by: &str) -> Result<()> {
        let disk = machine_disk::make(cluster.lab(), firmware)?;
        let disk: Vec<&str> = disk.iter().map(String::as_str).collect();
        let mut machine = Machine::start(cluster.lab(), firmware, MAC, &disk)?;
        let booted = machine.wait_for(machine_disk::BOOTED, BOOT)?;
        let asked = machine.seen(by);
        ensure!(
            asked.is_some_and(|asked| asked <= booted),
            "no {by:?} before it:\n{}",
            machine.serial()
        );
        println!("{firmware} by {by:?}: its own disk after {booted:?}");
        Ok(())
    }

    /// Has machine `m1` boot its own disk, in this way.
    fn boot_disk_by(cluster: &LabCluster, how: &str) -> Result<()> {
        let machine = format!("kind: machine\nname: m1\nmacs: [\"{MAC}\"]\nlocal_boot: {how}\n");
        cluster.apply(&machine)
    }

    fn upload_grub(cluster: &LabCluster) -> Result<()> {
        let ours = payload::grub()?;
        for name in ["grubx64.efi", "grub.0"] {
            content::upload(cluster, &ours.join(name), name)?;
        }
        Ok(())
    }

    #[test]
    #[ignore = "needs the lab"]
    fn pxelinux_boots_the_local_disk() -> Result<()> {
        let cluster = prepare("loaders: {ipxe-bios: bios/pxelinux.0}")?;
        with_logs(&cluster, || {
            for how in ["auto", "exit", "sanboot"] {
                boot_disk_by(&cluster, how)?;
                boots_its_disk(&cluster, Firmware::Bios, "PXELINUX")?;
            }
            Ok(())
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn grub_boots_a_machine_and_its_disk() -> Result<()> {
        let cluster = prepare("")?;
        upload_grub(&cluster)?;
        with_logs(&cluster, || {
            // UEFI stops at its menu when GRUB ends.
            for (firmware, loader, ways) in [
                (
                    Firmware::Uefi,
                    "uefi-x64: grubnetx64.efi.signed",
                    &["auto"][..],
                ),
                (Firmware::Uefi, "uefi-x64: grubx64.efi", &["auto"]),
                (Firmware::Bios, "ipxe-bios: grub.0", &["auto", "exit"]),
            ] {
                set_subnet(&cluster, &format!("loaders: {{{loader}}}"))?;
                cluster.apply(&content::machine("m1", MAC, "blue"))?;
                boots(&cluster, firmware, &["muster: m1 boots lab/vmlinuz"])?;
                for how in ways {
                    boot_disk_by(&cluster, how)?;
                    boots_its_disk(&cluster, firmware, "muster: m1 boots its local disk")?;
                }
            }
            Ok(())
        })
    }

    /// UEFI HTTP Boot is told that there is no loader, and goes on to the disk without one.
    #[test]
    #[ignore = "needs the lab"]
    fn uefi_http_finds_the_disk_by_finding_nothing() -> Result<()> {
        let cluster = prepare("")?;
        with_logs(&cluster, || {
            cluster.apply(&format!("kind: machine\nname: m1\nmacs: [\"{MAC}\"]\n"))?;
            boots_its_disk(&cluster, Firmware::UefiHttp, "UEFI HTTPv4")?;
            boot_disk_by(&cluster, "refuse")?;
            boots_its_disk(&cluster, Firmware::Uefi, "UEFI PXEv4")
        })
    }

    /// The iPXE of the ROM loads another, once; advertisements spare both of them a wait for IPv6.
    #[test]
    #[ignore = "needs the lab"]
    fn a_rom_loads_another_ipxe_and_waits_for_no_router() -> Result<()> {
        let loaders = "loaders: {ipxe-bios: undionly.kpxe}";
        let cluster = prepare(loaders)?;
        with_logs(&cluster, || {
            let by = ["undionly.kpxe... ok", "muster: m1 boots lab/vmlinuz"];
            let advertised = boots(&cluster, Firmware::Bios, &by)?;
            cluster.apply(&(content::subnet_without_advertisements() + loaders))?;
            let silent = boots(&cluster, Firmware::Bios, &by)?;
            println!("two stages of iPXE: {silent:?}, with advertisements {advertised:?}");
            // The two waits would take more than 13 s each. The limit leaves a margin for a busy host.
            ensure!(
                advertised + Duration::from_secs(10) < silent,
                "iPXE waited for a router"
            );
            Ok(())
        })
    }

    /// Arguments of all kinds, and what the kernel is to get of them.
    const WRITTEN: &str = "u.a=\"b  c\"\tu.d=${e u.f={g} u.k=$l&m;n (o) `p` u.q=\"r\" <s> *";
    const HANDED: &str = "\"u.a=b c\" u.d=${e u.f={g} u.k=$l&m;n (o) `p` u.q=r <s> * lab.report=";

    #[test]
    #[ignore = "needs the lab"]
    fn the_kernel_gets_one_line_by_every_loader() -> Result<()> {
        let cluster = prepare("")?;
        upload_grub(&cluster)?;
        let report = "lab.report=";
        let written = format!("{WRITTEN} {report}");
        cluster.apply(&content::BOOTENV.replacen(report, &written, 1))?;
        with_logs(&cluster, || {
            for (firmware, loader) in [
                (Firmware::Bios, ""),
                (Firmware::Bios, "ipxe-bios: bios/pxelinux.0"),
                (Firmware::Bios, "ipxe-bios: grub.0"),
                (Firmware::Uefi, ""),
                (Firmware::Uefi, "uefi-x64: grubx64.efi"),
            ] {
                set_subnet(&cluster, &format!("loaders: {{{loader}}}"))?;
                boots(&cluster, firmware, &["ommand line: ", HANDED])?;
            }
            Ok(())
        })
    }
}
