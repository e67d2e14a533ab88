//! A user brings an image of their own. The installer needs to know nothing about its file systems, and writes only
//! to a disk about which there is no doubt.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::machine::{Firmware, Machine};
use serde_json::json;

use super::debian::HASH;
use super::{ImageSite, STEP, has_all};
use crate::MAC;

/// A qcow2 of 8 MiB with a GPT, numbered as in cloud images. Its partitions have nothing that could be mounted.
const IMAGE: &str = "
head -c 8M /dev/urandom >raw
printf 'label: gpt\nraw15: start=2048,size=2048,type=U\nraw1: start=4096,size=8192\n' | sfdisk --quiet raw
qemu-img convert -f raw -O qcow2 raw cloud.img";

/// An image for 4096-byte sectors, and a disk with an old root file system of the same label.
const IMAGE_4KN: &str = "
truncate -s 16M raw old
printf 'g\nn\n1\n256\n+8M\nw\n' | fdisk --sector-size 4096 raw
mke2fs -qF -b 4096 -L cloudimg-rootfs -E offset=1048576 raw 8M
mke2fs -qF -L cloudimg-rootfs old";

/// An image without boot code in its MBR, and a disk with data.
const IMAGE_UEFI: &str = "
truncate -s 8M raw
printf 'label: gpt\nstart=2048,size=8192,type=U\n' | sfdisk --quiet raw
mkfs.fat --offset 2048 raw 4096
mmd -i raw@@1M ::EFI ::EFI/BOOT ::EFI/ubuntu
for loader in BOOT/BOOTX64.EFI ubuntu/shimx64.efi; do mcopy -i raw@@1M key.pub ::EFI/$loader; done
head -c 64M /dev/urandom | tee before >used";

#[test]
#[ignore = "needs the lab"]
fn what_is_no_whole_image_is_refused_before_anything_is_built() -> Result<()> {
    ImageSite::run(|site| {
        site.shell(IMAGE)?;
        let file = site.file("a file").display().to_string();
        for (making, advice) in [
            ("true", "no such file"),
            ("touch 'a file'", "no partition table"),
            ("tar czf 'a file' raw", "unpack it"),
            ("gzip -1 <raw | head -c 1M >'a file'", "download it again"),
            (
                "qemu-img create -f qcow2 -b raw -F raw 'a file'",
                "another file",
            ),
            ("printf %32774s CD001 >'a file'", "muster media import"),
        ] {
            site.shell(making)?;
            let answer = site
                .cluster
                .cli(&["media", "add", "image", "--disk", &file])?;
            has_all(&answer.stderr, &[advice])?;
            ensure!(answer.code == 2, "{making}: exit {}", answer.code);
        }
        Ok(())
    })
}

mod long {
    use super::*;

    fn add(site: &ImageSite) -> Result<()> {
        site.shell(IMAGE)?;
        site.add(&format!(
            "image --disk {}",
            site.file("cloud.img").display()
        ))
    }

    #[test]
    #[ignore = "needs the lab"]
    fn any_image_gets_its_params_on_a_further_partition() -> Result<()> {
        ImageSite::run(|site| {
            add(site)?;
            site.disk("small", 64)?;
            site.disk("large", 128)?;
            let install = |phase| site.install(Firmware::Bios, &["small", "large"], phase);
            site.set("install-disk", "{size: largest}")?;
            // The hash comes by HTTPS, through the agent.
            site.cluster.upload_agent()?;
            site.set("root-password-hash", HASH)?;
            install("installed")?;
            let found = site.shell(
            "cmp -i 1M -n 5M raw large; sfdisk --verify large; blkid --probe --offset 93M large
             for file in user-data meta-data network-config; do MTOOLS_SKIP_CHECK=1 mtype -i large@@93M ::$file; done",
        )?;
            has_all(
                &found,
                &[
                    "No errors",
                    " LABEL=\"CIDATA\"",
                    "ssh-ed25519",
                    HASH,
                    "instance-id",
                    "dhcp4",
                ],
            )?;

            // The partition of the first install is in the way only if it would stay.
            install("installed")?;
            site.set("install-disk", "{serial: small}")?;
            has_all(&install("failed")?, &["has the label CIDATA"])?;
            site.shell("cmp -n 64M small /dev/zero").map(drop)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_4kn_image_is_written_over_a_bond_once_its_label_is_unique() -> Result<()> {
        ImageSite::run(|site| {
            site.shell(IMAGE_4KN)?;
            site.add(&format!("image --disk {}", site.file("raw").display()))?;
            site.disk("new-4kn", 128)?;
            site.set("install-disk", "{serial: new-4kn}")?;
            let network = json!({
                "version": 2,
                "ethernets": {"left": {"match": {"macaddress": MAC}}},
                "bonds": {"bond0": {"interfaces": ["left"], "dhcp4": true, "parameters": {"mode": "active-backup"}}},
            });
            site.set("network", &network.to_string())?;
            site.set("install-interface", "bond0")?;
            let install = |phase| site.install(Firmware::Bios, &["new-4kn", "old"], phase);
            has_all(&install("failed")?, &["has the label cloudimg-rootfs"])?;
            site.shell("cmp -n 128M new-4kn /dev/zero; e2label old data")?;

            install("installed")?;
            let found =
                site.shell("cmp -i 1M -n 8M raw new-4kn; blkid --probe --offset 93M new-4kn")?;
            has_all(&found, &[" LABEL=\"CIDATA\"", "BLOCK_SIZE=\"4096\""])
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_uefi_image_leaves_a_bios_machine_its_disk_and_gets_a_boot_entry() -> Result<()> {
        ImageSite::run(|site| {
            site.shell(IMAGE_UEFI)?;
            site.add(&format!("image --disk {}", site.file("raw").display()))?;
            let report = site.install(Firmware::Bios, &["used"], "failed")?;
            has_all(&report, &["boots only by UEFI", "Nothing was erased"])?;
            site.shell("cmp before used")?;

            site.muster("machines install web1 --bootenv image --reinstall")?;
            let mut machine = site.start(Firmware::Uefi, &["used"])?;
            machine.wait_off(STEP)?;
            let console = machine.serial();
            let number_after = |start: &str, text: &str| {
                let (_, rest) = text.split_once(start)?;
                rest.get(..4).map(str::to_owned)
            };
            let entry = machine.lines_with(&["Installed by Muster"]).concat();
            has_all(&console, &[r"\EFI\ubuntu\shimx64.efi"])?;
            let network = number_after("BootCurrent: ", &console).context("no current entry")?;
            let disk = number_after("Boot", &entry).context("no new entry")?;
            has_all(&console, &[&format!("BootOrder: {network},{disk}")])
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn usb_disks_are_seen_only_on_request_and_emmc_if_it_is_alone() -> Result<()> {
        ImageSite::run(|site| {
            add(site)?;
            let drive = |name| {
                format!(
                    "file={},format=raw,if=none,id={name}",
                    site.file(name).display()
                )
            };
            site.disk("card", 128)?;
            site.disk("stick", 64)?;
            let devices = format!(
                "-drive {} -device sdhci-pci -device sd-card,drive=card -drive {} -device qemu-xhci -device usb-storage,drive=stick",
                drive("card"),
                drive("stick"),
            );
            let install = || {
                site.muster("machines install web1 --bootenv image --reinstall")?;
                let devices: Vec<&str> = devices.split(' ').collect();
                Machine::start(site.cluster.lab(), Firmware::Bios, MAC, &devices)?
                    .wait_off(STEP)?;
                site.report()
            };
            has_all(&install()?, &["installed"])?;
            site.shell("cmp -i 1M -n 5M raw card")?;
            site.set("install-kernel-args", "muster.drivers=usb")?;
            has_all(&install()?, &["/dev/sda size=0.067GB"])?;
            site.shell("cmp -n 64M stick /dev/zero").map(drop)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn the_report_says_why_no_disk_fits() -> Result<()> {
        ImageSite::run(|site| {
            add(site)?;
            site.disk("tiny", 4)?;
            site.disk("tight", 40)?;
            let fails = |disks| site.install(Firmware::Bios, disks, "failed");
            let listed = [
                "serial=tiny",
                "serial=tight",
                "muster params set install-disk",
            ];
            has_all(&fails(&["tiny", "tight"])?, &listed)?;
            site.shell("cmp -n 4M tiny /dev/zero; cmp -n 40M tight /dev/zero")?;
            has_all(&fails(&["tiny"])?, &["larger than the disk"])?;
            has_all(&fails(&["tight"])?, &["needs 36 MiB"])?;
            site.shell("cmp -n 4M tiny /dev/zero; cmp -n 40M tight /dev/zero")
                .map(drop)
        })
    }
}
