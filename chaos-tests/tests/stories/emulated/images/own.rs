//! A user brings an image of their own. The installer needs to know nothing about its file systems, and writes only
//! to a disk about which there is no doubt.

use anyhow::{Result, ensure};
use muster_chaos::lab::machine::Firmware;

use super::{Site, has_all};

/// A qcow2 of 8 MiB with a GPT, numbered as in cloud images. Its partitions have nothing that could be mounted.
const IMAGE: &str = "
head -c 8M /dev/urandom >raw
printf 'label: gpt\nraw15: start=2048,size=2048,type=U\nraw1: start=4096,size=8192\n' | sfdisk --quiet raw
qemu-img convert -f raw -O qcow2 raw cloud.img";

#[test]
#[ignore = "needs the lab"]
fn what_is_no_whole_image_is_refused_before_anything_is_built() -> Result<()> {
    Site::run(|site| {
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

    fn add(site: &Site) -> Result<()> {
        site.shell(IMAGE)?;
        site.add(&format!(
            "image --disk {}",
            site.file("cloud.img").display()
        ))
    }

    #[test]
    #[ignore = "needs the lab"]
    fn any_image_gets_its_params_on_a_further_partition() -> Result<()> {
        Site::run(|site| {
            add(site)?;
            site.disk("small", 64)?;
            site.disk("large", 128)?;
            let install = |phase| site.install(Firmware::Bios, &["small", "large"], phase);
            site.set("install-disk", "{size: largest}")?;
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
    fn the_report_says_why_no_disk_fits() -> Result<()> {
        Site::run(|site| {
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
            site.shell("cmp -n 1M tight /dev/zero").map(drop)
        })
    }
}
