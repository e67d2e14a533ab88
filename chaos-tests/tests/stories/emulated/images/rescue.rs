//! The rescue system comes up, reports and is reached, also when the node that sends it dies. It changes no disk.

use anyhow::{Result, ensure};
use muster_chaos::checks::proof::{self, Degree};
use muster_chaos::lab::machine::{Firmware, Machine};

use super::debian::HASH;
use super::{ImageSite, STEP, has_all};
use crate::BOOT;

/// Leaves a RAID and a volume group, which most OSes start as soon as they see them.
const WORK: &str = "
mdadm --create /dev/md0 --run --level 1 --raid-devices 2 /dev/disk/by-id/nvme-*_raid missing
echo secret | cryptsetup open --type plain /dev/md0 open
mkfs.ext4 -q /dev/mapper/open
fsck -fn /dev/mapper/open
vgcreate data /dev/disk/by-id/nvme-*_lvm
lvcreate --size 8M data
smartctl --health /dev/disk/by-id/nvme-*_lvm
sync";

/// Leaves a program that has a file open for writing.
const WRITE: &str = "
mkfs.ext4 -q /dev/nvme0n1
mount /dev/nvme0n1 /mnt
setsid sleep 9999 </dev/null >/mnt/open 2>&1 &";

#[test]
#[ignore = "needs the lab"]
fn it_comes_up_by_bios_and_shuts_down_by_the_button() -> Result<()> {
    ImageSite::run(|site| {
        site.add("rescue")?;
        site.set("root-password-hash", HASH)?;
        site.muster("machines boot web1 --bootenv rescue")?;
        site.disk("data", 32)?;
        let mut machine = site.start(Firmware::Bios, &["data"])?;
        is_reached(site, &mut machine)?;
        // The hash comes by HTTPS, after the report.
        let has_password = format!("until grep -qF 'root:{HASH}:' /etc/shadow; do sleep 1; done");
        site.ssh(&site.root()?, &has_password)?;
        site.ssh(&site.root()?, WRITE)?;
        machine.shut_down(BOOT)?;
        let file_system = site.shell("/sbin/dumpe2fs -h data")?;
        ensure!(!file_system.contains("needs_recovery"), "{file_system}");
        Ok(())
    })
}

/// The report has the address and the host key that SSH then finds.
fn is_reached(site: &ImageSite, machine: &mut Machine) -> Result<()> {
    println!("up after {:?}", machine.wait_for("MUSTER-REPORTED", STEP)?);
    machine.wait_for(" login:", STEP)?;
    let root = site.root()?;
    has_all(&site.ssh(&root, "hostname")?, &["web1-rescue"])?;
    let key = site.shell("ssh-keygen -l -f known | grep -o 'SHA256:[^ ]*'")?;
    has_all(&site.report()?, &[&root, key.trim()])
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn its_tools_work_and_it_leaves_disks_alone_while_a_node_dies() -> Result<()> {
        ImageSite::run(|site| {
            site.add("rescue")?;
            site.muster("machines boot web1 --bootenv rescue")?;
            site.disk("raid", 32)?;
            site.disk("lvm", 32)?;
            let mut machine = site.start(Firmware::Uefi, &["raid", "lvm"])?;
            is_reached(site, &mut machine)?;
            has_all(&site.ssh(&site.root()?, "passwd --status")?, &["root L"])?;
            site.ssh(&site.root()?, WORK)?;
            drop(machine);
            site.shell("sha256sum raid lvm >sums")?;

            let mut machine = site.start(Firmware::Bios, &["raid", "lvm"])?;
            site.kill_sender(&mut machine)?;
            is_reached(site, &mut machine)?;
            let devices = site.ssh(&site.root()?, "lsblk -nr -e 7 -o TYPE,FSTYPE | sort")?;
            ensure!(
                devices == "disk LVM2_member\ndisk linux_raid_member\n",
                "{devices}"
            );
            site.shell("sha256sum --check sums")?;
            proof::record("rescue", Firmware::Uefi, Degree::Started).map(drop)?;
            proof::record("rescue", Firmware::Bios, Degree::Started).map(drop)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn it_comes_up_under_secure_boot() -> Result<()> {
        ImageSite::run(|site| {
            site.add("rescue")?;
            site.set("secure-boot", "true")?;
            site.muster("machines boot web1 --bootenv rescue")?;
            let mut machine = site.start(Firmware::SecureBoot, &[])?;
            is_reached(site, &mut machine)?;
            machine.wait_for("Secure boot enabled", STEP)?;
            proof::record("rescue", Firmware::SecureBoot, Degree::Started).map(drop)
        })
    }
}
