//! A sample site for the console: racks of simulated machines whose installs are done, running, late or failed. The
//! machines go through the whole network boot. This module simulates their installer.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};

use super::machine::Content;
use super::progress::Os;
use super::{FleetPlan, TIMEOUT, fleet_host, pattern, run};
use crate::clients::dhcp::LabDhcpClient;
use crate::clients::ethernet::mac_text;
use crate::lab::cluster::LabCluster;
use crate::lab::{LabHost, content};

/// The installer of the simulated machines.
const INSTALLER: &str = include_str!("../../../fixtures/racks/installer.yaml");
/// The other objects of the site.
const SITE: &str = include_str!("../../../fixtures/racks/site.yaml");

/// One letter for each machine of each rack: Installed, Under way, Late, Failed, or `.` for no install.
const FATES: [&str; 3] = ["IIIIIIIIIIII", "IIUUULUUFULU", "UUFU........"];

/// The host that the machines are on, and what they boot.
#[derive(Debug)]
pub struct Racks {
    host: LabHost,
    content: Content,
    under_way: Vec<Os>,
}

impl Racks {
    /// Creates the bootenv `lab-install` in a cluster.
    pub fn new(cluster: &LabCluster) -> Result<Self> {
        let [kernel, initrd] = [1, 2].map(|seed| pattern(64 << 10, seed));
        for (octets, name) in [(&kernel, "vmlinuz"), (&initrd, "initrd.img")] {
            let file = cluster.lab().dir().join(format!("racks-{name}"));
            fs::write(&file, octets).with_context(|| format!("writing {}", file.display()))?;
            content::upload(cluster, &file, &format!("lab-install/{name}"))?;
        }
        cluster.apply(INSTALLER)?;
        Ok(Self {
            host: fleet_host(cluster.lab())?,
            content: Content { kernel, initrd },
            under_way: Vec::new(),
        })
    }

    /// Switches machines on, and waits until the installer of each has called back.
    pub fn boot(&self, clients: &[LabDhcpClient]) -> Result<Vec<Os>> {
        let machines = u32::try_from(clients.len())?;
        let plan = FleetPlan {
            machines,
            spread: Duration::from_millis(150) * machines,
            kill_at: None,
            timeout: 2 * TIMEOUT,
        };
        let (results, _) = run(
            &self.host,
            &plan,
            clients,
            &self.content,
            &Default::default(),
        )?;
        let oses = results.into_iter().map(|it| {
            let why = format!("a machine has not booted: {:?}", it.setbacks);
            it.os.context(why)
        });
        oses.collect()
    }

    /// Boots a machine whose install is requested, and reports its success.
    pub fn install(&self, client: LabDhcpClient) -> Result<()> {
        for os in self.boot(&[client])? {
            self.report(&os, Some("done"), "installed")?;
        }
        Ok(())
    }

    /// Creates the racks in the subnet `lab`, and installs them. The late machines are late after 40 s.
    pub fn fill(&mut self, cluster: &LabCluster) -> Result<()> {
        let (mut documents, mut ordered) = (vec![SITE.to_owned()], Vec::new());
        for (rack, fates) in (1..).zip(FATES) {
            for (slot, fate) in (1..).zip(fates.chars()) {
                let (name, client) = (
                    format!("r{rack}-m{slot:02}"),
                    LabDhcpClient::numbered(9, rack << 8 | slot),
                );
                let role = ["db", "web", "web", "storage"][slot as usize % 4];
                documents.push(format!(
                    "kind: machine\nname: {name}\nmacs: [\"{}\"]\nlabels: {{rack: r{rack}, role: {role}}}\n\
                     profiles: [servers]\nparams: {{install-disk: {{serial: S4EV{rack}{slot:03}}}}}\n",
                    mac_text(client.mac)
                ));
                ordered.extend((fate != '.').then_some((name, client, fate)));
            }
        }
        cluster.cli(&["content", "install", "common"])?.ok()?;
        cluster.apply(&documents.join("---\n"))?;
        let names = Vec::from_iter(ordered.iter().map(|it| it.0.as_str())).join(",");
        let chosen = format!("name in ({names})");
        let order = [
            "machines",
            "install",
            "--bootenv",
            "lab-install",
            "--attempts",
            "1",
            "--yes",
        ];
        cluster
            .cli(&[&order[..], &["--where", &chosen]].concat())?
            .ok()?;
        let oses = self.boot(&Vec::from_iter(ordered.iter().map(|it| it.1.clone())))?;
        for ((_, _, fate), os) in ordered.iter().zip(oses) {
            match fate {
                'I' => self.report(&os, Some("done"), "installed on /dev/nvme0n1")?,
                'F' => self.report(
                    &os,
                    Some("failed"),
                    "no disk has the serial of `install-disk`",
                )?,
                'U' => self.under_way.push(os),
                _ => {}
            }
        }
        cluster
            .cli(&[
                "machines",
                "lock",
                "r1-m04",
                "--reason",
                "Runs the database",
            ])?
            .ok()?;
        self.go_on()
    }

    /// Sends a report for each running install, so that it does not become late.
    pub fn go_on(&self) -> Result<()> {
        let mut oses = self.under_way.iter();
        oses.try_for_each(|it| self.report(it, None, "the installer writes the disk"))
    }

    /// Sends a report to the first node that accepts it. A report with a status ends the install.
    fn report(&self, os: &Os, status: Option<&str>, text: &str) -> Result<()> {
        let value = |name| os.args.iter().find_map(|it| it.strip_prefix(name));
        let send = |url: &str| {
            let mut curl = self.host.command("curl");
            curl.args(["-fsS", "-m", "20", "--noproxy", "*", "--data-raw", text]);
            curl.args(["--interface", &os.address.to_string()]);
            match status.zip(value("lab.token=")) {
                Some((status, token)) => curl.args([
                    "--oauth2-bearer",
                    token,
                    &format!("{url}/report?status={status}"),
                ]),
                None => curl.arg(format!("{url}/report")),
            };
            crate::lab::run(&mut curl).ok()
        };
        let mut urls = value("lab.urls=").unwrap_or_default().split(',');
        urls.find_map(send)
            .map(drop)
            .context("no node takes a report")
    }
}
