//! What the image installer refuses before it writes. These tests run its checks on files, and boot no machine.

use std::process::Command;

use anyhow::{Result, ensure};

const CHECKS: &str = include_str!("../../../../../deploy/media/installer-checks.sh");

/// Each case has variables for `checks.sh`, and a part of what it must print.
fn check(cases: &[(&str, &str)]) -> Result<()> {
    for (variables, expected) in cases {
        let dir = tempfile::tempdir()?;
        let file = dir.path().join("installer-checks.sh");
        std::fs::write(&file, CHECKS)?;
        let mut shell = Command::new("sh");
        shell.args(["-c", include_str!("checks.sh"), "checks.sh"]);
        shell.arg(file).arg(variables).current_dir(dir.path());
        let printed = muster_chaos::lab::run(&mut shell)?;
        ensure!(printed.contains(expected), "{variables}: {printed}");
    }
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn an_image_needs_a_disk_with_its_sector_size_and_enough_room() -> Result<()> {
    check(&[
        ("", "accepted"),
        ("table=dos", "accepted"),
        ("sector_size=4096", "disks with 512-byte"),
        ("table=dos sector_size=4096", "disks with 512-byte"),
        ("image_sector_size=4096", "disks with 4096-byte"),
        ("table=dos image_sector_size=4096", "disks with 4096-byte"),
        (
            "table=dos image_sector_size=4096 first_mebibyte=8",
            "disks with 4096-byte",
        ),
        ("image_sector_size=4096 sector_size=4096", "accepted"),
        (
            "table=dos image_sector_size=4096 sector_size=4096",
            "accepted",
        ),
        ("disk_mebibytes=13", "larger than the disk"),
        ("disk_mebibytes=13 seed=user-data", "larger than the disk"),
        ("disk_mebibytes=48 seed=user-data", "needs 36 MiB"),
        ("disk_mebibytes=49 seed=user-data", "accepted"),
    ])
}

#[test]
#[ignore = "needs the lab"]
fn an_image_needs_a_boot_loader_for_the_firmware() -> Result<()> {
    check(&[
        ("firmware=BIOS", "boots only by UEFI"),
        ("firmware=BIOS table=dos", "boots only by UEFI"),
        ("firmware=BIOS boot_code=GRUB", "accepted"),
        (
            "firmware=BIOS table=dos boot_code=parted",
            "boots only by UEFI",
        ),
        (
            "firmware=BIOS table=dos boot_code=parted first_flags=bootable",
            "boots only by UEFI",
        ),
        (
            "firmware=BIOS table=dos boot_code=parted root_flags=bootable",
            "boots only by UEFI",
        ),
        (
            "firmware=BIOS table=dos boot_code=parted root_flags=bootable root_code=SYSLINUX",
            "accepted",
        ),
        ("firmware=BIOS first_type=linux", "accepted"),
        ("firmware=any", "accepted"),
        ("boot_code=GRUB", "accepted"),
        ("boot_code=GRUB first_type=linux", "boots only by BIOS"),
        ("boot_code=GRUB table=dos first_type=c", "accepted"),
        ("boot_code=GRUB first_type=linux firmware=any", "accepted"),
    ])
}

#[test]
#[ignore = "needs the lab"]
fn labels_and_uuids_of_an_image_must_not_be_on_another_disk() -> Result<()> {
    check(&[
        ("other=LABEL=cloud", "accepted"),
        ("other=LABEL=EFI", "accepted"),
        (
            "other='LABEL=cloud\\ root'",
            "/dev/sdb1 has the label cloud_root",
        ),
        (
            "other=UUID=1234-ABCD",
            "muster.allow-duplicates=1234-ABCD to",
        ),
        (
            "other=UUID=1234-ABCD allowed_duplicates=boot,1234-ABCD",
            "accepted",
        ),
        (
            "other=UUID=11111111-1111-4111-8111-111111111111 image_sector_size=4096 sector_size=4096",
            "has the UUID 1111",
        ),
        (
            "other=UUID=11111111-1111-4111-8111-111111111111 table=dos",
            "has the UUID 1111",
        ),
        (
            "other=PARTUUID=22222222-2222-4222-8222-222222222222",
            "has the PARTUUID 2222",
        ),
        (
            "other=LABEL=CIDATA allowed_duplicates=CIDATA",
            "has the label CIDATA",
        ),
    ])
}
