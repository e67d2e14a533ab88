//! Encrypted machines restart without a person, by Tang and by a TPM. `power::unlock` has the quick stories.

mod long {
    use std::process::Command;

    use anyhow::{Result, ensure};
    use muster_chaos::lab::daemon::Daemon;
    use muster_chaos::lab::machine::{Firmware, Machine};
    use muster_chaos::lab::{payload, wait_until};

    use crate::emulated::images::tang::{TANG, start_tang, use_tang};
    use crate::emulated::images::{ImageSite, SET_UP, STEP, has_all};
    use crate::{TIMEOUT, curl};

    const PASSPHRASE: &str = "seven-green-herons";
    const PROMPT: &str = "Please unlock disk";

    const DISKS: [&str; 2] = ["system", "data"];
    const LAYOUT: &str = "
- disks: {serial: system}
  volumes: [{mount: /boot, size: 512M}, {mount: /}]
- disks: {serial: data}
  keep: true
  volumes: [{mount: /data}]";

    fn prepare(site: &ImageSite) -> Result<()> {
        site.add(&format!("image --root {}", payload::os_image()?.display()))?;
        site.set("install-passphrase", PASSPHRASE)?;
        site.set("install-storage", LAYOUT)?;
        site.disk("system", 3072)?;
        site.disk("data", 256)
    }

    /// Waits for the OS, without typing, and runs a script in it.
    fn comes_up_alone(site: &ImageSite, mut machine: Machine, script: &str) -> Result<String> {
        println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
        let checks = "systemctl is-system-running --wait || systemctl --failed; lsblk -rno TYPE,MOUNTPOINT; ip -br -4 address";
        let found = site.ssh(&site.root()?, &format!("{checks}\n{script}\nsync"))?;
        has_all(&found, &["running\n", "crypt /\n", "crypt /data\n"])?;
        Ok(found)
    }

    #[test]
    #[ignore = "needs the lab"]
    fn by_tang_also_after_a_reinstall_and_without_it_by_the_passphrase() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            prepare(site)?;
            let (tang, thumbprint) = start_tang(site)?;
            use_tang(site, TANG, &thumbprint)?;
            site.install(Firmware::Bios, &DISKS, "installed")?;
            comes_up_alone(
                site,
                site.start(Firmware::Bios, &DISKS)?,
                "echo kept >/data/file",
            )?;

            drop(tang);
            ensure!(curl(&site.operator, &[&format!("{TANG}/adv")]).is_err());
            let mut machine = site.start(Firmware::Bios, &DISKS)?;
            for volume in ["root_crypt", "data_crypt"] {
                machine.wait_for(&format!("{PROMPT} {volume}"), STEP)?;
                machine.type_line(PASSPHRASE)?;
            }
            machine.wait_for(SET_UP, STEP)?;
            drop(machine);

            let (_tang, new_thumbprint) = start_tang(site)?;
            has_all(
                &site.install(Firmware::Bios, &DISKS, "failed")?,
                &["has no key with the thumbprint", "Nothing was erased"],
            )?;
            use_tang(site, TANG, &new_thumbprint)?;
            site.use_bond()?;
            site.install(Firmware::Bios, &DISKS, "installed")?;
            let script = "cat /data/file; clevis luks list -d /dev/disk/by-id/nvme-QEMU_NVMe_Ctrl_data-part1";
            let found = comes_up_alone(site, site.start(Firmware::Bios, &DISKS)?, script)?;
            ensure!(
                found.contains("kept\n")
                    && !found.contains("bond0")
                    && found.matches(TANG).count() == 1,
                "{found}"
            );
            Ok(())
        })
    }

    /// Starts the machine with a TPM, which ends with QEMU and keeps its state.
    fn start_with_tpm(site: &ImageSite) -> Result<(Daemon, Machine)> {
        site.shell("mkdir -p tpm && rm -f tpm/socket")?;
        let mut swtpm = Command::new("swtpm");
        swtpm.current_dir(site.file("tpm"));
        let daemon = Daemon::start(swtpm.args([
            "socket",
            "--tpm2",
            "--tpmstate",
            "dir=.",
            "--ctrl",
            "type=unixio,path=socket",
        ]))?;
        let socket = site.file("tpm/socket");
        wait_until("swtpm to listen", TIMEOUT, || {
            Ok(socket.exists().then_some(()))
        })?;
        let arguments = format!(
            "-chardev socket,id=tpm,path={} -tpmdev emulator,id=tpm,chardev=tpm -device tpm-tis,tpmdev=tpm",
            socket.display()
        );
        let arguments = arguments.split(' ').map(str::to_owned).collect();
        Ok((daemon, site.start_with(Firmware::Uefi, &DISKS, arguments)?))
    }

    #[test]
    #[ignore = "needs the lab"]
    fn by_a_tpm() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            prepare(site)?;
            site.set("install-unlock", "{tpm: true}")?;
            site.muster("machines install web1 --bootenv image")?;
            let (tpm, mut installer) = start_with_tpm(site)?;
            let installed = site.wait_installed(&mut installer, 2 * STEP);
            installed.map_err(|error| error.context(installer.tail()))?;
            drop((installer, tpm));
            let (_tpm, machine) = start_with_tpm(site)?;
            comes_up_alone(site, machine, "").map(drop)
        })
    }
}
