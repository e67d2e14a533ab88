//! Root archives are installed onto storage layouts, and boot.

use anyhow::{Result, ensure};

use super::{ImageSite, has_all};

/// A root file system of empty files, which has all that the checks look for.
pub(super) const MOCK_ROOT: &str = "
mkdir -p root/etc root/boot root/usr/bin root/usr/sbin root/usr/lib64 root/usr/lib/grub/i386-pc
cd root
touch etc/debian_version etc/os-release boot/vmlinuz-6.1.0-1-amd64 usr/lib64/ld-linux-x86-64.so.2 usr/bin/cloud-init
touch usr/sbin/update-initramfs usr/sbin/grub-install usr/sbin/grub-mkconfig usr/lib/grub/i386-pc/kernel.img
mkdir -p usr/lib/modules/6.1.0-1-amd64 usr/lib/systemd/system
touch usr/lib/modules/6.1.0-1-amd64/modules.builtin usr/sbin/netplan
echo '[Install]' >usr/lib/systemd/system/systemd-networkd.service";

#[test]
#[ignore = "needs the lab"]
fn an_archive_that_would_not_boot_is_refused_before_anything_is_built() -> Result<()> {
    ImageSite::with_nodes(1, |site| {
        site.shell(MOCK_ROOT)?;
        let file = site.file("an archive").display().to_string();
        for (options, advice) in [
            ("--gzip -C root . --exclude='vmlinuz*'", "a kernel in /boot"),
            ("--xz -C root . --exclude=i386-pc", "lacks GRUB"),
            ("--zstd -C root . --exclude=cloud-init", "lacks cloud-init"),
            ("--gzip -C root . --exclude=lib64", "--arch"),
            ("--gzip root", "has its files in a folder"),
            ("--gzip key.pub", "no root file system"),
            (
                "--gzip -C root . && truncate -s 100 'an archive'",
                "damaged",
            ),
        ] {
            let (sources, excluded) = options
                .split_once(" --exclude")
                .unwrap_or((options, "=none"));
            site.shell(&format!(
                "tar -cf 'an archive' --exclude{excluded} {sources}"
            ))?;
            let answer = site
                .cluster
                .cli(&["media", "add", "image", "--root", &file])?;
            has_all(&answer.stderr, &[advice])?;
            ensure!(answer.code == 2, "{options}: exit {}", answer.code);
        }
        Ok(())
    })
}

mod long {
    use muster_chaos::lab::machine::{Firmware, Machine};
    use muster_chaos::lab::payload;

    use super::*;
    use crate::emulated::images::{SET_UP, STEP};

    const MIRROR: &str = "
- disks: {size: 6GiB}
  count: 2
  raid: 1
  lvm: true
  volumes:
    - {mount: /boot, size: 512M}
    - {mount: /, size: 2G}
    - {mount: /var, size: 25%, fs: xfs, options: [nodev]}
    - {fs: swap, size: 128M}
    - {mount: /srv}";

    const ENCRYPTED: &str = "
- disks: {serial: system}
  volumes: [{mount: /boot, size: 512M}, {mount: /}]
- disks: {serial: data}
  keep: true
  volumes: [{mount: /data, fs: xfs}]
- disks: [{serial: left}, {serial: right}]
  raid: 1
  lvm: true
  encrypt: false
  keep: true
  volumes: [{mount: /srv}]";

    const PASSPHRASE: &str = "seven-green-herons";

    /// With the kernel for real machines, an emulated one needs more than half an hour for the install.
    fn add_archive(site: &ImageSite) -> Result<()> {
        site.add(&format!(
            "image --root {}",
            payload::debian_root()?.display()
        ))
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_mirror_with_lvm_boots_by_uefi_from_either_disk() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            add_archive(site)?;
            site.set("install-storage", MIRROR)?;
            site.disk("left", 6144)?;
            site.disk("right", 6144)?;
            site.shell("head -c 16M /dev/urandom | tee before >unnamed")?;
            let report =
                site.install(Firmware::Uefi, &["unnamed", "left", "right"], "installed")?;
            ensure!(!report.contains("boot"), "{report}");
            site.shell("cmp before unnamed")?;

            let root = site.root()?;
            let mut machine = site.start(Firmware::Uefi, &["left", "right"])?;
            println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
            let commands = "systemctl is-system-running --wait || systemctl --failed
                hostname; findmnt -n /var; swapon --show; cat /proc/mdstat /proc/cmdline; sync";
            let expected = [
                "running\n",
                "web1\n",
                "vg_web1-var xfs",
                "nodev",
                "partition 128M",
                "[2/2]",
                "no_timer_check",
            ];
            has_all(&site.ssh(&root, commands)?, &expected)?;
            drop(machine);

            for disk in ["left", "right"] {
                let mut machine = site.start(Firmware::Uefi, &[disk])?;
                println!("up on {disk} after {:?}", machine.wait_for(SET_UP, STEP)?);
                let found = site.ssh(
                    &root,
                    "cat /proc/mdstat; findmnt -n /var; findmnt -n /boot/efi",
                )?;
                has_all(&found, &["[2/1]", "xfs", "vfat"])?;
            }
            Ok(())
        })
    }

    /// Writes a file to each kept volume of [`ENCRYPTED`], in the rescue system.
    fn write_files(site: &ImageSite, disks: &[&str]) -> Result<()> {
        site.muster("media add rescue")?;
        site.muster("machines boot web1 --bootenv rescue")?;
        let mut machine = site.start(Firmware::Bios, disks)?;
        machine.wait_for("MUSTER-REPORTED", STEP)?;
        let script = format!(
            "printf %s {PASSPHRASE} | cryptsetup open --key-file - /dev/disk/by-id/nvme-QEMU_NVMe_Ctrl_data-part1 data
            mdadm --assemble --scan </dev/null
            vgchange --activate y vg_web1_srv </dev/null
            for device in /dev/mapper/data /dev/vg_web1_srv/srv; do
                mount $device /mnt
                echo kept >/mnt/file
                umount /mnt
            done"
        );
        site.ssh(&site.root()?, &script).map(drop)
    }

    /// Boots the installed OS, and types the passphrase for the root and for the data disk.
    fn unlock(site: &ImageSite, disks: &[&str]) -> Result<Machine> {
        let mut machine = site.start(Firmware::Bios, disks)?;
        for prompt in ["Please unlock disk root_crypt", "enter passphrase for disk"] {
            machine.wait_for(prompt, STEP)?;
            machine.type_line(PASSPHRASE)?;
        }
        println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
        Ok(machine)
    }

    #[test]
    #[ignore = "needs the lab"]
    fn an_encrypted_root_boots_by_bios_and_kept_disks_survive_a_reinstall() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            add_archive(site)?;
            site.set("install-passphrase", PASSPHRASE)?;
            site.set("install-storage", ENCRYPTED)?;
            let disks = ["system", "data", "left", "right"];
            for (disk, mebibytes) in disks.into_iter().zip([3072, 512, 512, 512]) {
                site.disk(disk, mebibytes)?;
            }
            // The first install ends once it has built the layout, because the rest takes long.
            site.muster("machines install web1 --bootenv image")?;
            site.start(Firmware::Bios, &disks)?
                .wait_for("MUSTER-STEP unpacking", STEP)?;
            site.muster("machines cancel web1")?;
            write_files(site, &disks)?;

            site.shell("cp data before")?;
            site.install(
                Firmware::Bios,
                &["system", "right", "left", "data"],
                "installed",
            )?;
            site.shell("cmp data before")?;
            let _machine = unlock(site, &disks)?;
            let found = site.ssh(
                &site.root()?,
                "grep . /data/file /srv/file; lsblk -rno TYPE,MOUNTPOINT",
            )?;
            has_all(
                &found,
                &[
                    "/data/file:kept",
                    "/srv/file:kept",
                    "crypt /\n",
                    "crypt /data\n",
                    "lvm /srv\n",
                ],
            )
        })
    }
}
