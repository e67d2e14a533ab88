//! blivet, with which Anaconda partitions disks, builds Muster's layouts in a virtual machine. Each layout is built twice:
//! on blank disks, and on those that the first run has left.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::folders::{VALUES, merged, oses, repository};
use crate::process::said;
use crate::site::{ContentTestSite, machine};

const PASSPHRASE: &str = "seven-green-herons";

/// What some RAID controllers and USB bridges report: 32,760 sectors.
const ODD_IO_SIZE: &str = ",opt_io_size=16773120";

#[derive(Clone, Copy)]
enum Firmware {
    Bios,
    Uefi,
}

/// A virtual machine whose disks last from one install to the next.
struct Guest {
    dir: TempDir,
    os: PathBuf,
    firmware: Firmware,
    /// The serial of each disk, and further properties for QEMU.
    disks: Vec<(&'static str, &'static str)>,
}

impl Guest {
    fn new(firmware: Firmware) -> Self {
        let script = repository().join("chaos-tests/scripts/blivet-guest.sh");
        let cache = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
        let cache = cache.unwrap_or_else(|| std::env::home_dir().unwrap().join(".cache"));
        let os = cache.join("muster/blivet-guest");
        run(Command::new(script).arg(&os));
        Self {
            dir: TempDir::new_in("/var/tmp").unwrap(),
            os,
            firmware,
            disks: Vec::new(),
        }
    }

    fn add_disk(&mut self, serial: &'static str, gigabytes: u64, properties: &'static str) {
        let file = File::create(self.dir.path().join(serial)).unwrap();
        file.set_len(gigabytes * 1_000_000_000).unwrap();
        self.disks.push((serial, properties));
    }

    /// Packs the %pre of a kickstart for these params, with the scripts that run it.
    fn prepare(&self, params: &Value) {
        let site = ContentTestSite::start();
        let os = oses().find(|os| os.name == "rocky-10").unwrap();
        assert_eq!(
            site.assign(os, &machine(&merged(&VALUES.base, params))),
            None
        );
        let kickstart = site.render("el/ks.cfg").unwrap();
        let (_, rest) = kickstart.split_once("%pre --erroronfail\n").unwrap();
        let (script, _) = rest.split_once("\n%end").unwrap();
        fs::write(self.dir.path().join("prepare"), script).unwrap();
        let secret = format!("--encrypted --luks-version=luks2 --passphrase={PASSPHRASE}");
        fs::write(self.dir.path().join("secret"), secret).unwrap();
        let mut tar = Command::new("tar");
        tar.args(["-cf", "case.tar", "prepare", "secret", "-C"]);
        tar.arg(repository().join("node/tests/content/blivet"));
        run(tar.args(["run", "build.py"]).current_dir(&self.dir));
    }

    /// The lines that the guest has marked as results, sorted. The error is its whole console.
    fn install(&self) -> Result<Vec<String>, String> {
        let mut qemu = Command::new("timeout");
        qemu.args(["1800", "qemu-system-x86_64", "-accel", "tcg", "-m", "2048"]);
        qemu.args(["-nographic", "-no-reboot", "-nic", "none"]);
        qemu.arg("-kernel").arg(self.os.join("vmlinuz"));
        qemu.arg("-initrd").arg(self.os.join("initrd.img"));
        qemu.args(["-append", "console=ttyS0 quiet panic=-1 mitigations=off"]);
        if let Firmware::Uefi = self.firmware {
            qemu.args(["-bios", "/usr/share/ovmf/OVMF.fd"]);
        }
        let root = self.os.join("root.img").display().to_string();
        for (file, id) in [(root.as_str(), "root"), ("case.tar", "case")] {
            qemu.args([
                "-drive",
                &format!("file={file},id={id},if=none,format=raw,readonly=on"),
            ]);
            qemu.args(["-device", &format!("virtio-blk-pci,drive={id}")]);
        }
        for (serial, properties) in &self.disks {
            let drive = format!(
                "file={serial},id={serial},if=none,format=raw,cache=unsafe,discard=unmap,detect-zeroes=unmap"
            );
            qemu.args(["-drive", &drive]);
            qemu.args([
                "-device",
                &format!("virtio-blk-pci,drive={serial},serial={serial}{properties}"),
            ]);
        }
        let console = run(qemu.current_dir(&self.dir));
        let results = console
            .lines()
            .filter_map(|line| line.trim().strip_prefix("MUSTER-"));
        let mut results = Vec::from_iter(results.map(str::to_owned));
        if !results.contains(&"EXIT 0".to_owned()) {
            return Err(console);
        }
        results.retain(|line| !line.starts_with("EXIT") && !line.starts_with("KERNEL"));
        results.sort();
        Ok(results)
    }

    /// `expected` leaves out the partitions that Muster adds. `RUN` in it stands for the number of the install.
    fn check_two_installs(&self, params: &Value, expected: &[&str]) {
        self.prepare(params);
        let mut expected = [expected, &["MOUNT /boot ext4"]].concat();
        if let Firmware::Uefi = self.firmware {
            expected.push("MOUNT /boot/efi vfat");
        }
        expected.sort_unstable();
        for number in ["1", "2"] {
            let built = self
                .install()
                .unwrap_or_else(|console| panic!("install {number}:\n{console}"));
            assert_eq!(
                built,
                Vec::from_iter(expected.iter().map(|line| line.replace("RUN", number)))
            );
        }
    }
}

fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", said(&output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn layout(yaml: &str) -> Value {
    json!({"install-storage": serde_saphyr::from_str_with_options::<Value>(yaml, serde_saphyr::serde_yaml!()).unwrap()})
}

fn layout_of_the_guide() -> Value {
    let guide = fs::read_to_string(repository().join("docs/guides/os/storage-layouts.md")).unwrap();
    let (_, rest) = guide.split_once("```yaml\n").unwrap();
    layout(rest.split_once("```").unwrap().0)
}

fn the_layout_of_the_guide_is_built(firmware: Firmware) {
    let mut guest = Guest::new(firmware);
    guest.add_disk("left", 60, "");
    guest.add_disk("right", 64, "");
    guest.add_disk("data", 1100, "");
    let expected = [
        "MOUNT / ext4",
        "MOUNT /var xfs",
        "MOUNT /home ext4",
        "MOUNT /data xfs",
        "KEPT /data RUN",
        "GROUP vg_m1",
    ];
    guest.check_two_installs(&layout_of_the_guide(), &expected);
}

/// An array has the name of its volume group, and a volume group that of a file in /dev.
const HARD_LAYOUT: &str = "
- name: vg0
  disks: [{serial: left}, {serial: right}]
  raid: 1
  lvm: true
  volumes: [{mount: /, size: 5G, fs: xfs}, {fs: swap, size: 256M}, {mount: /var}]
- {name: log, disks: {serial: log}, lvm: true, encrypt: false, volumes: [{mount: /var/log}]}
- disks: remaining
  count: 3
  raid: 5
  encrypt: false
  volumes: [{mount: /srv, size: 30%}, {mount: /opt, size: 700M}, {mount: /home}]
- {disks: {serial: data}, keep: true, encrypt: false, volumes: [{mount: /data, options: [prjquota]}]}";

fn odd_names_and_alignments_are_built(firmware: Firmware) {
    let mut guest = Guest::new(firmware);
    for serial in ["left", "right"] {
        guest.add_disk(serial, 12, ODD_IO_SIZE);
    }
    for serial in ["log", "first", "second", "third", "data"] {
        guest.add_disk(serial, 2, ODD_IO_SIZE);
    }
    let params = merged(
        &layout(HARD_LAYOUT),
        &json!({"install-passphrase": PASSPHRASE}),
    );
    let expected = [
        "MOUNT / xfs",
        "MOUNT /var ext4",
        "MOUNT /var/log ext4",
        "MOUNT /srv ext4",
        "MOUNT /opt ext4",
        "MOUNT /home ext4",
        "MOUNT /data ext4",
        "KEPT /data RUN",
        "SWAP",
        "GROUP vg0",
        "GROUP log_2",
    ];
    guest.check_two_installs(&params, &expected);
}

mod long {
    use std::os::unix::fs::FileExt;

    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn the_layout_of_the_guide_is_built_by_bios() {
        the_layout_of_the_guide_is_built(Firmware::Bios);
    }

    #[test]
    #[ignore = "needs the lab"]
    fn the_layout_of_the_guide_is_built_by_uefi() {
        the_layout_of_the_guide_is_built(Firmware::Uefi);
    }

    #[test]
    #[ignore = "needs the lab"]
    fn odd_names_and_alignments_are_built_by_bios() {
        odd_names_and_alignments_are_built(Firmware::Bios);
    }

    #[test]
    #[ignore = "needs the lab"]
    fn odd_names_and_alignments_are_built_by_uefi() {
        odd_names_and_alignments_are_built(Firmware::Uefi);
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_kept_volume_that_cannot_be_mounted_stops_the_install_before_the_erase() {
        let mut guest = Guest::new(Firmware::Bios);
        guest.add_disk("system", 12, "");
        guest.add_disk("data", 1, "");
        let [os, data] = ["system", "data"].map(|serial| guest.dir.path().join(serial));
        // blkid reads only the superblock, and still knows the file system without its root folder.
        run(Command::new("/usr/sbin/mke2fs")
            .args(["-q", "-t", "ext4"])
            .arg(&data));
        run(Command::new("/usr/sbin/debugfs")
            .args(["-w", "-R", "clri <2>"])
            .arg(&data));
        guest.prepare(&layout(
            "[{disks: {serial: system}, volumes: [{mount: /}]}, {disks: {serial: data}, keep: true, volumes: [{mount: /data}]}]",
        ));
        let written_at = || fs::metadata(&data).unwrap().modified().unwrap();
        let before = written_at();

        let console = guest.install().unwrap_err();
        assert!(console.contains("cannot be mounted"), "{console}");
        assert_eq!(written_at(), before);
        let mut start = [1; 4096];
        File::open(os)
            .unwrap()
            .read_exact_at(&mut start, 0)
            .unwrap();
        assert_eq!(start, [0; 4096]);
    }
}
