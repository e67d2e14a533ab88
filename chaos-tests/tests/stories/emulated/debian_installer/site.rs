//! A site of three nodes that has the medium of one Debian, added as the tutorial says.

use std::ops::Deref;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::proof::{self, Degree};
use muster_chaos::lab::install_site::{InstallSite, PACE};
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::mirror::Mirror;
use muster_chaos::lab::{poll_every, wait_until};

use crate::MAC;

/// For one step of an emulated installer on a busy host.
pub(super) const STEP: Duration = Duration::from_secs(1200);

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

pub(super) struct DebianInstallSite {
    common: InstallSite,
    os: &'static str,
    pub(super) firmware: Firmware,
}

impl Deref for DebianInstallSite {
    type Target = InstallSite;

    fn deref(&self) -> &InstallSite {
        &self.common
    }
}

impl DebianInstallSite {
    pub(super) fn new(os: &'static str, firmware: Firmware) -> Result<Self> {
        let site = Self {
            common: InstallSite::new(3)?,
            os,
            firmware,
        };
        site.cluster.apply(SUBNET)?;
        let (arch, console): (&[&str], _) = match firmware {
            Firmware::Arm64 => (&["--arch", "arm64"], "ttyAMA0"),
            _ => (&[], "ttyS0,115200n8"),
        };
        site.as_documented("muster params set", &[])?;
        site.as_documented("muster media add", arch)?;
        site.set("console", console)?;
        if firmware == Firmware::SecureBoot {
            site.set("secure-boot", "true")?;
        }
        Ok(site)
    }

    /// Runs the command of the docs that begins so, for this OS and this admin.
    fn as_documented(&self, start: &str, more: &[&str]) -> Result<String> {
        let line = DOCS.lines().find(|line| line.starts_with(start));
        let line = line.with_context(|| format!("the docs have no `{start}`"))?;
        let line = line.replace("debian-13", self.os).replace(
            "~/.ssh/id_ed25519",
            &self.private_key().display().to_string(),
        );
        let words: Vec<_> = line.split(' ').skip(1).collect();
        self.muster(&[&words, more].concat())
    }

    /// Orders the install, and switches on a machine with this hardware.
    pub(super) fn install(&self, mirror: &Mirror, hardware: &[String]) -> Result<Machine> {
        // Only machines in the lab reach this mirror, so it is not the mirror of the site.
        let mirror = format!("{}: {}", self.os, mirror.url());
        self.muster(&["params", "set", "mirror", &mirror, "--machine", "web1"])?;
        let is_first = self.machine()?["install"].is_null();
        let flags: &[&str] = if is_first { &[] } else { &["--reinstall"] };
        self.as_documented("muster machines install", flags)?;
        let hardware = hardware.iter().map(String::as_str);
        let arguments: Vec<_> = ["-m", "1024"].into_iter().chain(hardware).collect();
        Machine::start(self.cluster.lab(), self.firmware, MAC, &arguments)
    }

    /// Waits for a report with this text, or for the install to fail without it. Returns all reports of
    /// this install.
    pub(super) fn wait_report(
        &self,
        machine: &mut Machine,
        text: &str,
        timeout: Duration,
    ) -> Result<String> {
        let order = self.machine()?["install"]["order"].to_string();
        let reports = poll_every(PACE, &format!("a report with {text:?}"), timeout, || {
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
        ensure!(!has_failed, "{}\n{}", self.report()?, machine.tail());
        Ok(())
    }

    pub(super) fn record(&self, degree: Degree) -> Result<()> {
        proof::record(self.os, self.firmware, degree).map(drop)
    }
}
