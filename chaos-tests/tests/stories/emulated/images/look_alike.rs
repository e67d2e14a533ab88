//! Images with the parts and the habits of other distributions boot. `look-alike.sh` makes them of Debian 13.

mod long {
    use std::fs::{self, File};
    use std::time::Duration;

    use anyhow::{Context, Result, anyhow, ensure};
    use muster_chaos::lab::install_site::PACE;
    use muster_chaos::lab::machine::{Firmware, Machine};
    use muster_chaos::lab::{payload, poll_every, run};

    use crate::MAC;
    use crate::emulated::images::tang::{TANG, start_tang, use_tang};
    use crate::emulated::images::{ImageSite, KERNEL_ARGS, SET_UP, has_all};

    /// Outside the pool, so only the param `network` gives it to a machine.
    const ADDRESS: &str = "10.77.0.60";

    const BOOT: Duration = Duration::from_secs(900);

    /// From the end of a boot until SSH answers.
    const LOGIN: Duration = Duration::from_secs(180);

    /// The passphrase is asked for also while Clevis works. This much later, the OS must have started.
    const UNLOCK: Duration = Duration::from_secs(360);

    /// What a console shows when a boot will not go on.
    const DEAD_ENDS: [&str; 6] = [
        "grub rescue>",
        "Kernel panic",
        "MUSTER-FAILED",
        "emergency mode",
        "Emergency Shell",
        "Freezing execution",
    ];

    /// Prints what the habits of an image would spoil.
    const STATE: &str = r#"
        cloud-init status --wait >/dev/null; echo "cloud-init ended with $?"
        systemctl is-system-running --wait; systemctl --failed --no-legend
        echo "kernel $(uname -r)"
        touch /written && echo "root is writable"
        echo "logind is $(systemctl is-active systemd-logind)"
        echo "getty is $(systemctl is-active serial-getty@ttyS0)"
        echo "container: $(systemd-detect-virt --container)"
        echo "own address $(getent ahostsv4 "$(hostname)" | sed 's/ .*//; q')"
        cat /etc/ssh/ssh_host_ed25519_key.pub /proc/mdstat
        lsblk -rno TYPE,MOUNTPOINT
        ip -br -4 address"#;

    const SELINUX: &str = r#"
        getenforce
        ps -o label= -C sshd
        echo "without a label: [$(find / /boot /var -xdev -context '*:unlabeled_t:*' | head -n 20)]"
        echo "with a wrong label: [$(restorecon -nvR /usr/sbin /etc/fstab /etc/shadow /var/lib/cloud/seed 2>&1)]"
        test -e /.autorelabel || echo "no relabelling is due""#;

    /// The path of a file that `look-alike.sh` makes.
    fn file(name: &str) -> Result<String> {
        Ok(payload::look_alike()?.join(name).display().to_string())
    }

    fn read(name: &str) -> Result<String> {
        fs::read_to_string(file(name)?).with_context(|| format!("reading {name}"))
    }

    fn add(site: &ImageSite, system: &str, archive: &str) -> Result<()> {
        site.add(&format!("{system} --root {}", file(archive)?))
    }

    fn use_static_address(site: &ImageSite) -> Result<()> {
        let network = format!(
            "{{ethernets: {{lan: {{match: {{macaddress: '{MAC}'}}, addresses: [{ADDRESS}/24]}}}}}}"
        );
        let call = ["params", "set", "network", &network, "--machine", "web1"];
        site.0.muster(&call).map(drop)
    }

    fn leased_address(site: &ImageSite) -> Result<String> {
        Ok(site.root()?.trim_start_matches("root@").to_owned())
    }

    /// Why this boot will not go on, if that shows already.
    fn dead_end(machine: &mut Machine) -> Option<String> {
        if !machine.is_on() {
            return Some("the machine has restarted or powered off".to_owned());
        }
        let asked = machine.seen("enter passphrase for disk");
        if asked.is_some_and(|at| machine.age() > at + UNLOCK)
            && machine.seen("Cloud-init v.").is_none()
        {
            return Some("the machine waits for its passphrase".to_owned());
        }
        machine.lines_with(&DEAD_ENDS).into_iter().next()
    }

    /// Waits for `text` on the console, without typing, and then runs `story`. A failure has all of the console.
    fn once_up(
        mut machine: Machine,
        text: &str,
        story: impl FnOnce(&mut Machine) -> Result<()>,
    ) -> Result<()> {
        let boot = poll_every(PACE, &format!("{text:?}"), BOOT, || {
            Ok(match machine.seen(text) {
                Some(at) => Some(Ok(at)),
                None => dead_end(&mut machine).map(|reason| Err(anyhow!(reason))),
            })
        });
        let outcome = boot.flatten().and_then(|at| {
            println!("up after {at:?}");
            story(&mut machine)
        });
        outcome.with_context(|| {
            format!(
                "serial port:\n{}{}",
                machine.serial(),
                machine.qemu_errors()
            )
        })
    }

    /// Checks what holds for each image, and returns also what `script` prints. `version` is the file that names the kernel.
    fn inspect(site: &ImageSite, address: &str, version: &str, script: &str) -> Result<String> {
        let found = site
            .0
            .ssh("root", address, &format!("{STATE}\n{script}"), LOGIN)?;
        has_all(
            &found,
            &[
                &format!("kernel {}\n", read(version)?),
                "root is writable",
                "logind is active",
                "getty is active",
                "container: none",
                "ssh-ed25519 ",
            ],
        )?;
        ensure!(!found.contains("cloud-init ended with 1"), "{found}");
        let archived = read("host-key.pub")?;
        let key = archived.split(' ').nth(1).context("no host key")?;
        ensure!(
            !found.contains(key),
            "the machine has the host key of the archive"
        );
        Ok(found)
    }

    /// Installs the newer kernel, and shuts down, because GRUB does not read the journal of a file system.
    fn update_kernel(site: &ImageSite, machine: &mut Machine, address: &str) -> Result<()> {
        let root = format!("root@{address}");
        let package = File::open(file("update.deb")?)?;
        run(site
            .ssh_command(&root)
            .arg("cat >update.deb")
            .stdin(package))?;
        println!(
            "{}",
            site.ssh(&root, "dpkg --install update.deb </dev/null")?
        );
        machine.shut_down(BOOT)
    }

    /// Installs on these disks. The machine has to pass `check` with its own kernel, and again with the newer one.
    fn install_and_update(
        site: &ImageSite,
        disks: &[&str],
        address: impl Fn() -> Result<String>,
        check: impl Fn(&str, &str) -> Result<()>,
    ) -> Result<()> {
        site.install(Firmware::Bios, disks, "installed")?;
        once_up(site.start(Firmware::Bios, disks)?, SET_UP, |machine| {
            check(&address()?, "kernel.version")?;
            update_kernel(site, machine, &address()?)
        })?;
        once_up(site.start(Firmware::Bios, disks)?, SET_UP, |_| {
            check(&address()?, "update.version")
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn el_on_a_mirror_with_lvm_enforces_selinux_also_after_a_kernel_update() -> Result<()> {
        const LAYOUT: &str = "
- disks: [{serial: left}, {serial: right}]
  raid: 1
  lvm: true
  volumes:
    - {mount: /boot, size: 512M, fs: ext4}
    - {mount: /var, size: 256M, fs: ext4}
    - {mount: /, fs: ext4}";
        ImageSite::with_nodes(1, |site| {
            add(site, "image", "el.tar.zst")?;
            use_static_address(site)?;
            site.set("install-storage", LAYOUT)?;
            // The installer finishes the sync of the mirror, so that it slows down no boot.
            site.cluster.apply(
                "kind: template\nname: sync-fast\ncontents: 'modprobe raid1 && echo 200000 >/proc/sys/dev/raid/speed_limit_min'\n",
            )?;
            site.set("install-early", "sync-fast")?;
            site.disk("left", 3072)?;
            site.disk("right", 3072)?;
            let check = |address: &str, version: &str| {
                has_all(
                    &inspect(site, address, version, SELINUX)?,
                    &[
                        "[2/2]",
                        "lvm /\n",
                        "lvm /var\n",
                        &format!("own address {ADDRESS}\n"),
                        "Enforcing\n",
                        ":sshd_t:",
                        "without a label: []",
                        "with a wrong label: []",
                        "no relabelling is due",
                    ],
                )
            };
            install_and_update(site, &["left", "right"], || Ok(ADDRESS.to_owned()), check)
        })
    }

    fn use_encrypted_disk(site: &ImageSite, has_lvm: bool) -> Result<()> {
        let volumes = "[{mount: /boot, size: 512M, fs: ext4}, {mount: /, fs: ext4}]";
        site.set(
            "install-storage",
            &format!("[{{disks: {{serial: system}}, lvm: {has_lvm}, volumes: {volumes}}}]"),
        )?;
        site.set("install-passphrase", "seven-green-herons")?;
        site.disk("system", 3072)
    }

    #[test]
    #[ignore = "needs the lab"]
    fn el_is_opened_with_network_manager_by_a_tang_with_a_short_name() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            add(site, "image", "el.tar.zst")?;
            use_encrypted_disk(site, false)?;
            site.cluster.apply(
                "kind: zone\nname: lab.example\nrecords: [{name: tang, value: 10.77.0.3}]\n",
            )?;
            let resolver = format!(
                "{{dns_servers: [{}], domain_name: lab.example}}",
                site.cluster.node(0).address()
            );
            site.0
                .muster(&["subnets", "patch", "lab", "-p", &resolver])?;
            let (_tang, thumbprint) = start_tang(site)?;
            use_tang(site, "http://tang:7500", &thumbprint)?;

            site.install(Firmware::Bios, &["system"], "installed")?;
            once_up(site.start(Firmware::Bios, &["system"])?, SET_UP, |_| {
                let found = inspect(site, &leased_address(site)?, "kernel.version", "getenforce")?;
                has_all(&found, &["crypt /\n", "Enforcing\n"])
            })
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn ubuntu_is_opened_with_networkd_on_a_bond_also_after_a_kernel_update() -> Result<()> {
        // In the lab, the NIC alone would reach Tang too.
        const BOND: &str = r"
            journalctl -b -o cat | sed -n '/Enslaving/,$p' | grep -q '^Switching root' && echo the initramfs had a bond
            echo networkd is $(systemctl is-active systemd-networkd)";
        ImageSite::with_nodes(1, |site| {
            add(site, "image", "ubuntu.tar.zst")?;
            use_encrypted_disk(site, true)?;
            site.use_bond()?;
            let (_tang, thumbprint) = start_tang(site)?;
            use_tang(site, TANG, &thumbprint)?;
            let check = |address: &str, version: &str| {
                let found = inspect(site, address, version, BOND)?;
                has_all(
                    &found,
                    &[
                        "crypt",
                        "lvm /\n",
                        "the initramfs had a bond",
                        "networkd is active",
                    ],
                )?;
                let mut links = found
                    .lines()
                    .filter(|line| line.contains(" 10.77.0.") && line.contains("/24"));
                ensure!(
                    links.next().is_some_and(|link| link.starts_with("uplink "))
                        && links.next().is_none(),
                    "only the bond of the OS should have an address"
                );
                Ok(())
            };
            install_and_update(site, &["system"], || leased_address(site), check)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn el_runs_diskless_with_a_static_address_its_newest_kernel_and_the_vendors_driver()
    -> Result<()> {
        const DRIVER: &str = "
            cd /sys/module/virtio_net
            echo taint $(cat taint), weight $(cat parameters/napi_weight)
            getenforce";
        ImageSite::with_nodes(1, |site| {
            add(site, "diskless", "el-two-kernels.tar.zst")?;
            site.set(
                "kernel-args",
                &format!("{KERNEL_ARGS} security=selinux enforcing=0"),
            )?;
            use_static_address(site)?;
            site.muster("machines boot web1 --bootenv diskless")?;
            once_up(site.start(Firmware::Bios, &[])?, SET_UP, |_| {
                has_all(
                    &inspect(site, ADDRESS, "kernel.version", DRIVER)?,
                    &[
                        &format!("own address {ADDRESS}\n"),
                        "taint E, weight 48",
                        "Permissive\n",
                    ],
                )
            })
        })
    }

    /// QEMU hands the config over, in place of coreos-installer.
    #[test]
    #[ignore = "needs the lab"]
    fn ignition_applies_the_config_of_fedora_coreos_at_a_first_boot() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            let key = site.file("key.pub");
            site.muster(&format!(
                "params set ssh_authorized_keys -f {}",
                key.display()
            ))?;
            site.set("domain", "lab.example")?;
            site.set("timezone", "Asia/Tokyo")?;
            site.set("ntp-servers", "[ntp.lab.example]")?;
            site.muster("content install fedora-coreos")?;
            let render = ["render", "web1", "fedora-coreos/config.ign"];
            let config = site.file("config.ign");
            fs::write(&config, site.0.muster(&render)?)?;

            let arguments = [
                ("-kernel", file("vmlinuz")?),
                ("-initrd", file("initrd.img")?),
                (
                    "-append",
                    format!(
                        "{KERNEL_ARGS} console=ttyS0 root=/dev/vda ignition.firstboot ignition.platform.id=qemu"
                    ),
                ),
                (
                    "-drive",
                    format!(
                        "file={},format=raw,if=virtio,snapshot=on",
                        file("disk.img")?
                    ),
                ),
                (
                    "-fw_cfg",
                    format!("name=opt/com.coreos/config,file={}", config.display()),
                ),
            ];
            let arguments = arguments
                .into_iter()
                .flat_map(|(option, value)| [option.to_owned(), value]);
            let machine = site.start_with(Firmware::Bios, &[], arguments.collect())?;
            once_up(machine, " login:", |_| {
                let address =
                    poll_every(PACE, "a lease", LOGIN, || leased_address(site).map(Some))?;
                let script = "hostname; date +%Z; cat /etc/chrony.conf; echo unit is $(systemctl is-enabled muster-host-keys)";
                has_all(
                    &site.0.ssh("core", &address, script, LOGIN)?,
                    &[
                        "web1.lab.example\n",
                        "JST\n",
                        "server ntp.lab.example iburst",
                        "unit is enabled",
                    ],
                )
            })
        })
    }
}
