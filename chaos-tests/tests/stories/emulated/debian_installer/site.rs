//! Three nodes with the medium of one system, the machine `web1`, and an admin with an SSH key.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::proof::{self, Arch, Degree};
use muster_chaos::lab::cluster::Cluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::mirror::Mirror;
use muster_chaos::lab::{Host, wait_until};
use serde_json::Value;

use crate::MAC;

/// For one step of an emulated installer on a busy host.
pub(super) const STEP: Duration = Duration::from_secs(1200);

/// The time between two questions to the cluster. Asking all the time would take a processor from the machine.
const PACE: Duration = Duration::from_secs(5);

/// It has neither a router nor a name server: the installer must not ask for them.
const SUBNET: &str = "\
kind: subnet
name: lab
cidr: 10.77.0.0/24
pools: [10.77.0.100-10.77.0.199]
router_advertisement: true
";

/// Its last section has the commands for Debian's installer.
const DOCS: &str = include_str!("../../../../../docs/start/tutorial.md");

pub(super) struct Site {
    pub(super) cluster: Cluster,
    admin: Host,
    key: String,
    system: &'static str,
    pub(super) firmware: Firmware,
}

impl Site {
    pub(super) fn new(system: &'static str, firmware: Firmware) -> Result<Self> {
        let cluster = Cluster::found(3)?;
        let admin = cluster.lab().host("admin", Some([10, 77, 0, 3].into()))?;
        let key = cluster.lab().dir().join("ssh-key").display().to_string();
        admin.run("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-f", &key])?;
        cluster.apply(&format!(
            "{SUBNET}---\nkind: machine\nname: web1\nmacs: [\"{MAC}\"]\n"
        ))?;
        let site = Self {
            cluster,
            admin,
            key,
            system,
            firmware,
        };
        let (arch, console): (&[&str], _) = match firmware {
            Firmware::Arm64 => (&["--arch", "arm64"], "ttyAMA0"),
            _ => (&[], "ttyS0,115200n8"),
        };
        site.as_documented("muster params set", &[])?;
        site.as_documented("muster media add", arch)?;
        site.muster(&["params", "set", "console", console])?;
        if firmware == Firmware::SecureBoot {
            site.muster(&["params", "set", "secure-boot", "true"])?;
        }
        Ok(site)
    }

    /// Runs the command of the docs that begins so, for this system and this admin.
    fn as_documented(&self, start: &str, more: &[&str]) -> Result<String> {
        let line = DOCS.lines().find(|line| line.starts_with(start));
        let line = line.with_context(|| format!("the docs have no `{start}`"))?;
        let line = line
            .replace("debian-13", self.system)
            .replace("~/.ssh/id_ed25519", &self.key);
        let words: Vec<_> = line.split(' ').skip(1).collect();
        self.muster(&[&words, more].concat())
    }

    fn muster(&self, arguments: &[&str]) -> Result<String> {
        Ok(self.cluster.cli(arguments)?.ok()?.stdout)
    }

    /// Orders the install, and switches on a machine with this hardware.
    pub(super) fn install(&self, mirror: &Mirror, hardware: &[String]) -> Result<Machine> {
        // Only machines in the lab reach this mirror, so it is not the mirror of the site.
        let mirror = format!("{}: {}", self.system, mirror.url());
        self.muster(&["params", "set", "mirror", &mirror, "--machine", "web1"])?;
        self.as_documented("muster machines install", &[])?;
        let hardware = hardware.iter().map(String::as_str);
        let arguments: Vec<_> = ["-m", "1024"].into_iter().chain(hardware).collect();
        Machine::start(self.cluster.lab(), self.firmware, MAC, &arguments)
    }

    /// The phase of the install.
    pub(super) fn phase(&self) -> Result<Value> {
        self.of_install("phase")
    }

    fn of_install(&self, field: &str) -> Result<Value> {
        let described: Value = self.cluster.cli(&["machines", "get", "web1"])?.json()?;
        described["install"]
            .get(field)
            .cloned()
            .context("no install")
    }

    /// Waits for a report with this text, or for the install to fail without it. Returns all reports of
    /// this install.
    pub(super) fn wait_report(
        &self,
        machine: &mut Machine,
        text: &str,
        timeout: Duration,
    ) -> Result<String> {
        let order = self.of_install("order")?.to_string();
        let reports = wait_until(&format!("a report with {text:?}"), timeout, || {
            std::thread::sleep(PACE);
            let is_over = !machine.is_on() || self.phase()? == "failed";
            let reports =
                self.muster(&["events", "list", "--kind", "report", "--after", &order])?;
            Ok((is_over || reports.contains(text)).then_some(reports))
        })
        .with_context(|| machine.tail())?;
        ensure!(
            reports.contains(text),
            "no {text:?} in {reports}\n{}",
            machine.tail()
        );
        println!("{text:?} {} s after power-on", machine.age().as_secs());
        Ok(reports)
    }

    /// Waits for a text on the console, unless the install fails first.
    pub(super) fn wait_screen(&self, machine: &mut Machine, text: &str) -> Result<()> {
        let has_failed = wait_until(&format!("{text:?} on the console"), 3 * STEP, || {
            let is_there = machine.wait_for(text, PACE).is_ok();
            let has_failed = !machine.is_on() || self.phase()? == "failed";
            Ok((is_there || has_failed).then_some(has_failed))
        })
        .with_context(|| machine.tail())?;
        ensure!(
            !has_failed,
            "{}\n{}",
            self.muster(&["machines", "report", "web1"])?,
            machine.tail()
        );
        Ok(())
    }

    /// Runs a script at `USER@ADDRESS`, as soon as SSH answers there.
    pub(super) fn ssh(&self, target: &str, script: &str) -> Result<String> {
        let options = [
            "-oStrictHostKeyChecking=no",
            "-oUserKnownHostsFile=/dev/null",
            "-oBatchMode=yes",
            "-oConnectTimeout=60",
        ];
        let ssh = |script| {
            let call = ["-i", &self.key, target, script];
            self.admin.run("ssh", &[options, call].concat())
        };
        wait_until("SSH to answer", STEP, || ssh("true").map(Some))?;
        ssh(script)
    }

    pub(super) fn record(&self, degree: Degree) -> Result<()> {
        let (arch, firmware) = match self.firmware {
            Firmware::Bios => (Arch::X86_64, proof::Firmware::Bios),
            Firmware::Uefi | Firmware::UefiHttp | Firmware::UefiHttpThenPxe => {
                (Arch::X86_64, proof::Firmware::Uefi)
            }
            Firmware::SecureBoot => (Arch::X86_64, proof::Firmware::SecureBoot),
            Firmware::Arm64 => (Arch::Arm64, proof::Firmware::Uefi),
        };
        proof::record(self.system, arch, firmware, degree)
    }
}
