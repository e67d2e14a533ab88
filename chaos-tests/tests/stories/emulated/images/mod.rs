//! The OSes `image`, `diskless`, `rescue` and `memtest`, with the commands of their guides in `docs/guides/os/`.

mod bond;
mod checks;
mod containers;
mod debian;
mod diskless;
mod look_alike;
mod memtest;
mod own;
mod repository;
mod rescue;
mod root;
mod tang;
mod unlock;
mod user_data;

use std::fs::File;
use std::ops::Deref;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::install_site::InstallSite;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{content, run, wait_until};
use serde_json::Value;

use crate::{MAC, with_logs};

/// For each step. On a busy host, an emulated machine needs many minutes to write a gigabyte.
const STEP: Duration = Duration::from_secs(1800);

/// In the last message of cloud-init.
const SET_UP: &str = "Datasource DataSourceNoCloud";

/// With random addresses QEMU translates each new process anew, and later stalls for minutes while it discards that code,
/// so that systemd's generators time out.
const KERNEL_ARGS: &str = "no_timer_check norandmaps";

/// A site with a subnet, and shorter ways to run commands.
struct ImageSite(InstallSite);

impl Deref for ImageSite {
    type Target = InstallSite;

    fn deref(&self) -> &InstallSite {
        &self.0
    }
}

impl ImageSite {
    fn run(story: impl FnOnce(&Self) -> Result<()>) -> Result<()> {
        Self::with_nodes(3, story)
    }

    fn with_nodes(nodes: u8, story: impl FnOnce(&Self) -> Result<()>) -> Result<()> {
        let site = Self(InstallSite::new(nodes)?);
        site.cluster.apply(content::SUBNET)?;
        with_logs(&site.cluster, || story(&site))
    }

    /// Runs a command line of `muster` whose arguments have no spaces.
    fn muster(&self, line: &str) -> Result<()> {
        let words: Vec<&str> = line.split(' ').collect();
        self.0.muster(&words).map(drop)
    }

    /// Adds a medium, and sets the params with which the story sees the machine and logs in.
    fn add(&self, arguments: &str) -> Result<()> {
        self.muster(&format!("media add {arguments}"))?;
        self.set_access()
    }

    fn set_access(&self) -> Result<()> {
        let key = self.file("key.pub");
        self.muster(&format!(
            "params set ssh_authorized_keys -f {}",
            key.display()
        ))?;
        self.set("kernel-args", KERNEL_ARGS)?;
        self.set("console", "ttyS0,115200n8")
    }

    /// Kills the node from which a machine loads its image, and sees the machine go on with another. Returns that node.
    fn kill_sender(&self, machine: &mut Machine) -> Result<usize> {
        machine.wait_for("MUSTER-KERNEL", STEP)?;
        machine.slow_link(20)?;
        machine.wait_for("MUSTER-IMAGE", STEP)?;
        let index = wait_until("the sender of the image", STEP, || {
            let said = machine.lines_with(&["MUSTER-IMAGE"]).concat();
            let mut nodes = self.cluster.nodes().iter();
            Ok(nodes.position(|node| said.contains(&format!("{}:", node.address()))))
        })?;
        let node = self.cluster.node(index);
        node.kill()?;
        machine.slow_link(1000)?;
        machine.wait_for(
            &format!("MUSTER-RETRY {}:8091 failed at", node.address()),
            STEP,
        )?;
        Ok(index)
    }

    /// Lets `web1` boot and run on a bond with one member.
    fn use_bond(&self) -> Result<()> {
        let network = format!(
            "{{ethernets: {{port: {{match: {{macaddress: '{MAC}'}}}}}}, \
             bonds: {{uplink: {{interfaces: [port], macaddress: '{MAC}', dhcp4: true, parameters: {{mode: active-backup}}}}}}}}"
        );
        for (param, value) in [
            ("network", network.as_str()),
            ("install-interface", "uplink"),
        ] {
            self.0
                .muster(&["params", "set", param, value, "--machine", "web1"])?;
        }
        Ok(())
    }

    /// Root at the address that `web1` has leased.
    fn root(&self) -> Result<String> {
        self.root_at(MAC)
    }

    fn root_at(&self, mac: &str) -> Result<String> {
        let leases: Vec<Value> = self.cluster.cli(&["leases", "list"])?.json()?;
        let lease = leases.iter().find(|lease| lease["mac"] == mac);
        let address = lease.and_then(|lease| lease["address"].as_str());
        Ok(format!(
            "root@{}",
            address.with_context(|| format!("{mac} has no lease"))?
        ))
    }

    /// Runs a script on the operator's host, among the files of the story.
    fn shell(&self, script: &str) -> Result<String> {
        let mut shell = self.operator.command("sh");
        run(shell.current_dir(self.file("")).args(["-ec", script]))
    }

    /// Runs a script at `USER@ADDRESS`. It tries only once.
    fn ssh(&self, target: &str, script: &str) -> Result<String> {
        std::fs::write(self.file("script"), script)?;
        let mut ssh = self.ssh_command(target);
        run(ssh
            .arg("timeout 900 sh -e")
            .stdin(File::open(self.file("script"))?))
    }

    /// Makes an empty NVMe disk. Its serial is also the name of its file. A serial that ends in `-4kn` gives it
    /// 4096-byte sectors.
    fn disk(&self, serial: &str, mebibytes: u64) -> Result<()> {
        Ok(File::create(self.file(serial))?.set_len(mebibytes << 20)?)
    }

    /// Switches `web1` on. It tries the network first, and then these disks.
    fn start(&self, firmware: Firmware, disks: &[&str]) -> Result<Machine> {
        self.start_with(firmware, disks, Vec::new())
    }

    /// The same, with further arguments to QEMU.
    fn start_with(
        &self,
        firmware: Firmware,
        disks: &[&str],
        mut arguments: Vec<String>,
    ) -> Result<Machine> {
        // QEMU takes the last size.
        arguments.splice(..0, ["-m".to_owned(), "1024".to_owned()]);
        for (place, serial) in (2..).zip(disks) {
            let file = self.file(serial);
            let size = if serial.ends_with("-4kn") { 4096 } else { 512 };
            let sectors = format!("logical_block_size={size},physical_block_size={size}");
            arguments.extend([
                "-drive".to_owned(),
                format!("file={},format=raw,if=none,id={serial}", file.display()),
                "-device".to_owned(),
                format!("nvme,drive={serial},serial={serial},bootindex={place},{sectors}"),
            ]);
        }
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        Machine::start(self.cluster.lab(), firmware, MAC, &arguments)
    }

    /// Orders an install, also over an earlier one. It has to end in `phase`. Returns its report.
    fn install(&self, firmware: Firmware, disks: &[&str], phase: &str) -> Result<String> {
        self.muster("machines install web1 --bootenv image --reinstall")?;
        self.run_installer(firmware, disks, phase)
    }

    /// Boots `web1` for an install that has been ordered.
    fn run_installer(&self, firmware: Firmware, disks: &[&str], phase: &str) -> Result<String> {
        let mut machine = self.start(firmware, disks)?;
        machine.wait_off(STEP)?;
        let web1 = self.machine()?;
        ensure!(
            web1["install"]["phase"] == phase,
            "{web1:#}\n{}",
            machine.serial()
        );
        println!("{phase} after {:?}", machine.age());
        self.report()
    }
}

fn has_all(text: &str, expected: &[&str]) -> Result<()> {
    println!("{text}");
    for part in expected {
        ensure!(text.contains(part), "no {part:?} in:\n{text}");
    }
    Ok(())
}
