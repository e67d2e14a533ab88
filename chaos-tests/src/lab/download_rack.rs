//! Hosts that download an image with the real agent, as the initrds of booting machines do.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result};

use super::cluster::LabCluster;
use super::{LabHost, content, payload, run};

const SITE: &str = "kind: subnet
name: lab
cidr: 10.77.0.0/24
pools: [10.77.0.250-10.77.0.254]
---
kind: bootenv
name: download
kernel: kernel
kernel_args: 'urls={{ machine.urls | join(sep=\",\") }} token={{ machine.token }}'
";

/// A cluster with machines.
pub struct DownloadRack {
    /// At most 150.
    pub machines: Vec<DownloadingMachine>,
    /// The nodes.
    pub cluster: LabCluster,
}

/// A host with what its kernel would have been given.
pub struct DownloadingMachine {
    /// It has the name of the machine.
    pub host: LabHost,
    /// Its URLs on the nodes, with commas between them.
    pub urls: String,
    token: String,
}

impl DownloadRack {
    /// Founds a cluster, and gives each machine its boot script.
    pub fn new(nodes: u8, machines: u8) -> Result<Self> {
        let cluster = LabCluster::found(nodes)?;
        let kernel = cluster.lab().dir().join("kernel");
        fs::write(&kernel, "nobody boots this")?;
        content::upload(&cluster, &kernel, "kernel")?;
        let (mut site, mut hosts) = (SITE.to_owned(), Vec::new());
        for number in 0..machines {
            let (mac, address) = (
                format!("52:54:00:79:00:{number:02x}"),
                Ipv4Addr::new(10, 77, 0, 100 + number),
            );
            site += &format!(
                "---\n{{kind: machine, name: m{number}, macs: ['{mac}'], bootenv: download}}\n\
                 ---\n{{kind: reservation, address: {address}, mac: '{mac}'}}\n"
            );
            hosts.push((
                cluster.lab().host(&format!("m{number}"), Some(address))?,
                mac,
            ));
        }
        cluster.apply(&site)?;
        cluster.wait_settled(Duration::from_secs(60))?;
        let nodes = cluster.nodes().iter().map(|node| node.host());
        fix_neighbours(&Vec::from_iter(
            nodes.chain(hosts.iter().map(|(host, _)| host)),
        ))?;
        let machines = hosts
            .into_iter()
            .map(|(host, mac)| DownloadingMachine::boot(&cluster, host, &mac));
        let machines = machines.collect::<Result<_>>()?;
        Ok(Self { machines, cluster })
    }

    /// Uploads a file, and waits until all nodes have it and the digests of its pieces.
    pub fn upload(&self, file: &Path, path: &str) -> Result<()> {
        content::upload(&self.cluster, file, path)?;
        for node in self.cluster.nodes() {
            let url = format!("{}/.pieces/artifacts/{path}", node.boot_url());
            node.host()
                .run("curl", &["-fsS", "--retry", "9", "-o", "/dev/null", &url])?;
        }
        Ok(())
    }

    /// Limits the links of all nodes and machines.
    pub fn limit_links(&self, megabits: u32) -> Result<()> {
        let nodes = self.cluster.nodes().iter().map(|node| node.host());
        let mut hosts = nodes.chain(self.machines.iter().map(|it| &it.host));
        hosts.try_for_each(|host| host.limit_link(megabits))
    }
}

impl DownloadingMachine {
    fn boot(cluster: &LabCluster, host: LabHost, mac: &str) -> Result<Self> {
        // DHCP spreads the machines over the nodes.
        let number = host.address().context("a machine has no address")?.octets()[3];
        let node = cluster.node(usize::from(number) % cluster.nodes().len());
        let url = format!("{}/boot.ipxe?mac={mac}", node.boot_url());
        let script = host.run("curl", &["-fsS", &url])?;
        let argument = |name| {
            let found = script
                .split_whitespace()
                .find_map(|word| word.strip_prefix(name));
            found
                .map(str::to_owned)
                .with_context(|| format!("no {name} in {script}"))
        };
        let (urls, token) = (argument("urls=")?, argument("token=")?);
        Ok(Self { host, urls, token })
    }

    /// A file of this machine in the lab's directory.
    pub fn file(&self, ending: &str) -> PathBuf {
        self.host
            .lab()
            .dir()
            .join(format!("{}.{ending}", self.host.name()))
    }

    /// `muster-agent download`, which prints into its file `log`.
    pub fn download(&self, image: &str) -> Result<Command> {
        let mut command = self.host.command(payload::agent()?);
        command
            .args(["download", image])
            .stderr(File::create(self.file("log"))?);
        command
            .env("MUSTER_URLS", &self.urls)
            .env("MUSTER_TOKEN", &self.token);
        Ok(command)
    }
}

/// The kernel has one limit for the neighbours that all namespaces learn, which a hundred hosts exceed.
fn fix_neighbours(hosts: &[&LabHost]) -> Result<()> {
    let mut batch = String::new();
    for host in hosts {
        let mac = host.run("cat", &["/sys/class/net/eth0/address"])?;
        let address = host.address().context("a host has no address")?;
        batch += &format!(
            "neighbour replace {address} lladdr {} dev eth0\n",
            mac.trim()
        );
    }
    let file = tempfile::NamedTempFile::new()?;
    fs::write(&file, batch)?;
    hosts
        .iter()
        .try_for_each(|host| run(host.command("ip").arg("-batch").arg(file.path())).map(drop))
}
