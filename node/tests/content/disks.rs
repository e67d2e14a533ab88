//! The script that chooses the disks to erase, in busybox on a made-up `/sys`. Each case also checks what a node predicts from
//! the agent's report.

use std::fs;
use std::process::Command;

use muster_storage::model::{ChooseDisks as _, DiskChoice, Hardware};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::folders::folder;
use crate::site::{ContentTestSite, machine};

/// What every machine here has, and what is no place for an OS.
const OTHERS: &str = "
    bus=pci0/usb1/1-1 disk sda 9000000 serial=STICK
    disk sdr 100 removable=1; disk sds 0; disk sdt 100 ro=1; disk sr0 100; disk pmem0 100; disk mmcblk0boot0 4
    disk nvme0c0n1 1920383 device/serial=FAST hidden=1
    for name in loop0 zram0 md127 dm-0; do disk $name 100; rmdir $root/sys/block/$name/device; done";

const ONE: &str = "disk vda 8589 serial=ONLY";

const SEVERAL: &str = r"
    disk sdb 480103 'device/vpd_pg80=\0000\0200\0000\0044  TWIN1 ' device/wwid=naa.5002538E40A1B2C3 'device/model=An SSD  '
    disk sdc 480103; echo E:ID_SERIAL_SHORT=TWIN12 >$root/run/udev/data/b8:sdc
    disk sdd 500107 serial=SAME; disk sde 512110 serial=SAME
    disk nvme0n1 1920383 'device/serial=FAST    ' wwid=eui.00253885014000aa
    ln -s ../../sdc $root/dev/disk/by-id/ata-twin; : >$root/dev/sdb1";

/// The names of the chosen disks, or the report of failure.
fn choose(site: &ContentTestSite, disks: &str, wanted: &str) -> Result<String, String> {
    let wanted: Option<Value> =
        serde_saphyr::from_str_with_options(wanted, serde_saphyr::serde_yaml!()).unwrap();
    let dir = TempDir::new().unwrap();
    let params = wanted
        .as_ref()
        .map_or(json!({}), |disk| json!({"install-disk": disk}));
    let chosen = run_script(site, &dir, disks, &params);
    let mut names: Option<Vec<&str>> = chosen.as_ref().ok().map(|names| names.split(' ').collect());
    names.iter_mut().for_each(|names| names.sort_unstable());
    // The agent has no udev, and so lacks this serial and knows no multipath daemon.
    let needs_udev = disks == HELD_PATHS || json!(wanted).to_string().contains("TWIN12");
    match reported_hardware(&dir).choose_disks(wanted.as_ref()) {
        _ if needs_udev => {}
        DiskChoice::Erases(predicted) => assert_eq!(
            Some(predicted.iter().map(|disk| disk.name.as_str()).collect()),
            names,
            "{wanted:?} of {disks}"
        ),
        DiskChoice::Stops(why) => assert_eq!(names, None, "{wanted:?} of {disks}: {why}"),
        DiskChoice::Unknown => assert!(json!(wanted).to_string().contains("by-id"), "{wanted:?}"),
    }
    chosen
}

fn reported_hardware(dir: &TempDir) -> Hardware {
    let root = dir.path().join("root");
    fs::copy("../target/bin/muster-agent", root.join("agent")).expect("run `make agent` first");
    let output = Command::new("/usr/sbin/chroot")
        .arg(root)
        .args(["/agent", "hardware"])
        .output();
    serde_json::from_slice(&output.unwrap().stdout).unwrap()
}

fn run_script(
    site: &ContentTestSite,
    dir: &TempDir,
    disks: &str,
    params: &Value,
) -> Result<String, String> {
    site.replace(machine(params));
    let functions = ["common/report.sh", "common/disks.sh"].map(|name| site.render(name).unwrap());
    run_rendered(dir, disks, &functions.concat())
}

fn run_rendered(dir: &TempDir, disks: &str, functions: &str) -> Result<String, String> {
    fs::write(
        dir.path().join("script"),
        format!("set -eu\n{functions}muster_disks"),
    )
    .unwrap();
    let mut bash = Command::new("bash");
    bash.args([
        "-ec",
        &format!(". \"$0\"; machine root\n{OTHERS}\n{disks}\ninside script"),
    ]);
    let output = bash
        .arg(folder("common/tests/machine.sh"))
        .current_dir(dir)
        .output()
        .unwrap();
    let [printed, console] =
        [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    if output.status.success() {
        assert_eq!(console, "");
        return Ok(printed.trim().replace("/dev/", "").replace('\n', " "));
    }
    let report = fs::read_to_string(dir.path().join("root/reports")).expect(&console);
    assert_eq!(printed, "", "{report}");
    assert!(
        report.contains(console.trim()) && report.contains("status=failed"),
        "{console}\n{report}"
    );
    Err(report)
}

#[test]
#[ignore = "needs the lab"]
fn a_disk_is_taken_only_if_there_is_no_doubt() {
    let site = ContentTestSite::start();
    for (disks, wanted, expected) in [
        ("", "null", None),
        (ONE, "null", Some("vda")),
        (ONE, "size: 8GiB", Some("vda")),
        (ONE, "size: 8GB", None),
        (ONE, "size: smallest", Some("vda")),
        (ONE, "serial: OTHER", None),
        (ONE, "serial: '*'", None),
        (ONE, "serial: \"'; echo vda $(echo vda) #\"", None),
        (ONE, "/dev/sda", None),
        (ONE, "serial: STICK", Some("sda")),
        (ONE, "[size: largest, size: largest]", None),
        (SEVERAL, "/dev/sdb", Some("sdb")),
        (SEVERAL, "/dev/sdb1", None),
        (SEVERAL, "/dev/md127", None),
        (SEVERAL, "path: /dev/disk/by-id/ata-twin", Some("sdc")),
        (SEVERAL, "serial: TWIN1", Some("sdb")),
        (SEVERAL, "serial: TWIN12", Some("sdc")),
        (SEVERAL, "serial: FAST", Some("nvme0n1")),
        (SEVERAL, "serial: SAME", None),
        (SEVERAL, "wwn: '0x5002538e40a1b2c3'", Some("sdb")),
        (SEVERAL, "wwn: eui.00253885014000AA", Some("nvme0n1")),
        (SEVERAL, "model: an_ssd", Some("sdb")),
        (SEVERAL, "model: '*SSD*'", Some("sdb")),
        (SEVERAL, "model: BOSS", None),
        (SEVERAL, "size: 465.8G", Some("sdd")),
        (SEVERAL, "size: '465,8G'", Some("sdd")),
        (SEVERAL, "size: 1.7T", Some("nvme0n1")),
        (SEVERAL, "size: 480G", None),
        (SEVERAL, "size: 500 gb", Some("sdd")),
        (SEVERAL, "[size: 447.1G, size: 447.1G]", Some("sdb sdc")),
        (SEVERAL, "size: largest", Some("nvme0n1")),
        (SEVERAL, "size: smallest", None),
        (SEVERAL, "size: 480GB", None),
        (SEVERAL, "size: 500GB", Some("sdd")),
        (SEVERAL, "size: 1.92TB", Some("nvme0n1")),
        (SEVERAL, "size: '>=1TB'", Some("nvme0n1")),
        (SEVERAL, "size: '>=500GB'", None),
        (SEVERAL, "[size: <=480GB, size: <=480GB]", Some("sdb sdc")),
        (SEVERAL, "[size: smallest, size: smallest]", Some("sdb sdc")),
        (SEVERAL, "[size: <=500GB, size: <=500GB]", None),
        (SEVERAL, "[serial: TWIN12, /dev/sdb]", Some("sdc sdb")),
        (SEVERAL, "[serial: TWIN1, /dev/sdb]", None),
        (SEVERAL, "[serial: TWIN1, serial: GONE]", None),
        (SEVERAL, "[serial: SAME, serial: SAME]", None),
    ] {
        let chosen = choose(&site, disks, wanted);
        assert_eq!(chosen.as_deref().ok(), expected, "{wanted}: {chosen:?}");
    }

    let report = choose(&site, ONE, "serial: GONE").unwrap_err();
    assert!(report.contains("needs a new discovery"), "{report}");

    let report = choose(&site, SEVERAL, "null").unwrap_err();
    for part in [
        "has 5 disks",
        "muster params set install-disk",
        "/dev/sdb size=480.103GB serial=TWIN1 wwn=0x5002538e40a1b2c3 model=An SSD\n",
        "serial=STICK wwn= model= (removable",
    ] {
        assert!(report.contains(part), "{part}: {report}");
    }
}

/// Only `blkid` knows the members, as in Muster's image installer.
const INTEL_RAID: &str = "disk sdb 480 serial=A; disk sdc 480 serial=B; intel_raid sdb sdc";
const DDF_AND_DATA: &str = r"disk sdb 480; udev sdb ID_FS_TYPE=ddf_raid_member; disk sdc 960
    printf '\xde\x11\xde\x11%508s' >$root/dev/sdb";
const SOFTWARE_RAID: &str = "disk sdb 480; udev sdb ID_FS_TYPE=linux_raid_member";

/// A storage layout has formatted `sdc` as a disk to keep.
const KEPT_DATA: &str = "disk sdb 480; disk sdc 960 serial=DATA; mkdir $root/sys/block/sdc/sdc1
    echo PARTNAME=muster-keep | tee $root/sys/block/sdc/sdc1/{partition,uevent} >/dev/null";

#[test]
#[ignore = "needs the lab"]
fn an_install_without_a_layout_erases_no_kept_disk() {
    let site = ContentTestSite::start();
    let run = |params: Value| run_script(&site, &TempDir::new().unwrap(), KEPT_DATA, &params);
    assert_eq!(run(json!({"install-disk": "/dev/sdb"})).unwrap(), "sdb");
    for wanted in [json!({"size": "largest"}), json!(["/dev/sdb", "/dev/sdc"])] {
        let report = run(json!({"install-disk": wanted})).unwrap_err();
        assert!(report.contains("/dev/sdc, which has a kept"), "{report}");
    }
    // A disk that was adopted has no such name, so only its layout protects it.
    let layout = json!([
        {"disks": {"size": "largest"}, "volumes": [{"mount": "/"}]},
        {"disks": {"size": "smallest"}, "keep": true, "volumes": [{"mount": "/data"}]},
    ]);
    let report = run(json!({"install-disk": "/dev/sdb", "install-storage": layout})).unwrap_err();
    assert!(report.contains("cannot follow param"), "{report}");
}

#[test]
#[ignore = "needs the lab"]
fn an_install_erases_only_the_kept_disks_that_it_has_given_up() {
    let site = ContentTestSite::start();
    site.replace(machine(&json!({"install-disk": "/dev/sdc"})));
    let report = site.render("common/report.sh").unwrap();
    for (mut seen, is_erased) in [
        (json!({"given_up_disks": ["OTHER", "DATA"]}), true),
        (json!({"gives_up_all_disks": true}), true),
        (json!({"given_up_disks": ["DAT", "DATA2"]}), false),
        (json!({}), false),
    ] {
        seen["name"] = "m1".into();
        let text = format!("{{% set machine = {seen} %}}{{% include \"common/disks.sh\" %}}");
        let functions = format!("{report}{}", site.evaluate(&text));
        match run_rendered(&TempDir::new().unwrap(), KEPT_DATA, &functions) {
            Ok(chosen) => assert!(is_erased && chosen == "sdc", "{seen}: {chosen}"),
            Err(why) => assert!(!is_erased && why.contains("has a kept"), "{seen}: {why}"),
        }
    }
}

/// No multipath daemon runs, as in Debian's installer.
const FREE_PATHS: &str = "for name in sdb sdc; do disk $name 480 serial=LUN wwid=naa.60a1; done";
const HELD_PATHS: &str =
    "for name in sdb sdc; do disk $name 480 serial=LUN; udev $name ID_FS_TYPE=mpath_member; done";
const ONE_PATH: &str = "disk sdb 480 wwid=naa.60a1; udev sdb ID_FS_TYPE=mpath_member";
const SAME_WWN: &str = "for name in sdb sdc; do disk $name 480 serial=$name wwid=eui.01; done";

#[test]
#[ignore = "needs the lab"]
fn raid_members_and_paths_are_not_taken_for_plain_disks() {
    let site = ContentTestSite::start();
    for (disks, wanted, words) in [
        (INTEL_RAID, "null", "model= (firmware RAID member)"),
        (INTEL_RAID, "serial: A", "sdb is a member of a firmware"),
        (INTEL_RAID, "[serial: A, serial: B]", "delete the array"),
        (DDF_AND_DATA, "null", "has 2 disks"),
        (DDF_AND_DATA, "size: smallest", "sdb is a member"),
        (DDF_AND_DATA, "[/dev/sdc, /dev/sdb]", "sdb is a member"),
        (FREE_PATHS, "null", "model= (multipath)"),
        (FREE_PATHS, "serial: LUN", "leave only one path"),
        (FREE_PATHS, "[/dev/sdb, /dev/sdc]", "paths to the same"),
        (HELD_PATHS, "/dev/sdb", "sdb is only one path"),
    ] {
        let report = choose(&site, disks, wanted).unwrap_err();
        assert!(report.contains(words), "{wanted}: {report}");
    }
    for (disks, wanted, expected) in [
        (DDF_AND_DATA, "/dev/sdc", "sdc"),
        (SOFTWARE_RAID, "null", "sdb"),
        (FREE_PATHS, "/dev/sdb", "sdb"),
        (ONE_PATH, "null", "sdb"),
        (SAME_WWN, "[/dev/sdb, /dev/sdc]", "sdb sdc"),
    ] {
        assert_eq!(choose(&site, disks, wanted).unwrap(), expected, "{disks}");
    }
}
