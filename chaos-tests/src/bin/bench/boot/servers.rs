//! The servers and their clients, each on its own host in one lab.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use muster_chaos::clients::tftp;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{Lab, LabHost, run, wait_until};
use serde_json::Value;

use super::{BootBenchFlags, BootBenchPart, http, installs, media};

/// Where Muster's boot service is.
pub const BOOT_PORT: u16 = 8091;

/// The machines' rendered file.
const FILE: &str = "host.cfg";

/// How long a server may take to be ready.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// Which server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum BootServerKind {
    /// One of three nodes of Muster
    Muster,
    /// nginx, `sendfile on`
    Nginx,
    /// tftpd-hpa
    TftpdHpa,
    /// dnsmasq
    Dnsmasq,
    /// One of three nodes of the binary that `--before` names
    #[value(skip)]
    Before,
}

impl BootServerKind {
    /// All that are measured unless flags say otherwise.
    pub const ALL: [Self; 4] = [Self::Muster, Self::Nginx, Self::TftpdHpa, Self::Dnsmasq];

    /// In tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Muster => "Muster",
            Self::Nginx => "nginx",
            Self::TftpdHpa => "tftpd-hpa",
            Self::Dnsmasq => "dnsmasq",
            Self::Before => "Muster before",
        }
    }
}

/// The running servers.
pub struct Servers {
    /// What the large file and the small file hold.
    large: Vec<u8>,
    pub small: Vec<u8>,
    /// Paths of scripts and of rendered files, one for each machine.
    pub scripts: Vec<String>,
    pub files: Vec<String>,
    pub clients: LabHost,
    others: Vec<Other>,
    cluster: LabCluster,
}

struct Other {
    kind: BootServerKind,
    host: LabHost,
    process: Child,
}

/// The address of a client: firmware has one each.
pub fn client_address(number: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, 100 + (number % 100) as u8)
}

impl Servers {
    /// Starts the chosen servers, all with the same files. Nodes of Muster run this binary, if there is one.
    pub fn start(flags: &BootBenchFlags, binary: Option<&Path>) -> Result<Self> {
        let lab = Lab::new()?;
        let octets = flags.mebibytes << 20;
        let large = noise(octets);
        let small = large[..octets / 16].to_vec();
        let root = lab.dir().join("files");
        fs::create_dir_all(&root).context("making a directory of files")?;
        for (name, octets) in [("large", &large), ("small", &small)] {
            fs::write(root.join(name), octets).with_context(|| format!("writing {name}"))?;
        }
        let clients = lab.host("clients", Some(client_address(0)))?;
        for number in 1..100 {
            let address = format!("{}/24", client_address(number));
            clients.run("ip", &["address", "add", &address, "dev", "eth0"])?;
        }
        let mut others = Vec::new();
        for (number, &kind) in (21..).zip(&flags.servers) {
            if kind != BootServerKind::Muster {
                let address = Ipv4Addr::new(10, 77, 0, number);
                let name = format!("s{number}");
                let host = lab.host(&name, Some(address))?;
                others.push(Other::start(kind, host, &root)?);
            }
        }
        let cluster = LabCluster::found_by(lab, 3, binary)?;
        let mut servers = Self {
            large,
            small,
            scripts: Vec::new(),
            files: Vec::new(),
            clients,
            others,
            cluster,
        };
        servers.provision(flags, &root)?;
        servers.verify(flags)?;
        Ok(servers)
    }

    /// Uploads the files, and creates machines.
    fn provision(&mut self, flags: &BootBenchFlags, root: &Path) -> Result<()> {
        for name in ["large", "small"] {
            let file = root.join(name).display().to_string();
            let path = format!("bench/{name}");
            let call = ["artifacts", "upload", &file, "--path", &path];
            self.cluster.cli(&call)?.ok()?;
        }
        if flags.parts.contains(&BootBenchPart::Media) {
            media::provide(&self.cluster, root, flags.packages, &self.large)?;
        }
        let mut documents = String::from(OBJECTS);
        for number in 0..flags.machines {
            let mac = mac(number);
            documents += &format!(
                "---\nkind: machine\nname: m{number}\nmacs: [\"{mac}\"]\nbootenv: bench\n\
                 params: {{rack: r{}}}\n",
                number / 40
            );
        }
        self.cluster.apply(&documents)?;
        let machines: Vec<Value> = self.cluster.cli(&["machines", "list"])?.json()?;
        ensure!(
            machines.len() == flags.machines,
            "{} machines",
            machines.len()
        );
        for machine in &machines {
            let uuid = machine["uuid"].as_str().context("a machine has a UUID")?;
            self.files.push(format!("/machines/{uuid}/{FILE}"));
        }
        let numbers = 0..flags.machines;
        self.scripts = numbers
            .map(|number| format!("/boot.ipxe?mac={}", mac(number)))
            .collect();
        if flags.parts.contains(&BootBenchPart::Rendered) {
            installs::order(&self.cluster, flags.booting)?;
        }
        self.cluster.wait_settled(TIMEOUT)
    }

    /// A server's address. For Muster it is a follower, which is farther from the log than the leader.
    pub fn address(&self, kind: BootServerKind) -> Ipv4Addr {
        let other = self.others.iter().find(|other| other.kind == kind);
        match other {
            Some(other) => other.host.address().unwrap_or(Ipv4Addr::UNSPECIFIED),
            None => self.cluster.node(2).address(),
        }
    }

    /// Port and path of the large file by HTTP.
    pub fn artifact_url(&self, kind: BootServerKind) -> (u16, &'static str) {
        match kind {
            BootServerKind::Muster => (BOOT_PORT, "/artifacts/bench/large"),
            _ => (80, "/large"),
        }
    }

    /// Path of the small file by TFTP.
    pub fn tftp_path(&self, kind: BootServerKind) -> &'static str {
        match kind {
            BootServerKind::Muster => "artifacts/bench/small",
            _ => "small",
        }
    }

    /// Waits until all serve, and checks what they send: whole files, and the machine's own script and file.
    fn verify(&self, flags: &BootBenchFlags) -> Result<()> {
        let from = client_address(0);
        self.clients
            .inside(|| {
                for &kind in &flags.servers {
                    let server = self.address(kind);
                    let wanted = |part| flags.parts.contains(&part);
                    if wanted(BootBenchPart::Http)
                        && matches!(kind, BootServerKind::Muster | BootServerKind::Nginx)
                    {
                        let (port, path) = self.artifact_url(kind);
                        let large = wait_until(kind.name(), TIMEOUT, || {
                            http::get(from, server, port, path).map(Some)
                        })?;
                        ensure!(large == self.large, "{} gives other octets", kind.name());
                    }
                    if wanted(BootBenchPart::Media)
                        && matches!(kind, BootServerKind::Muster | BootServerKind::Nginx)
                    {
                        let (port, _) = self.artifact_url(kind);
                        media::verify((server, port), flags.packages, &self.large)?;
                    }
                    if wanted(BootBenchPart::Tftp) && kind != BootServerKind::Nginx {
                        let small = wait_until(kind.name(), TIMEOUT, || {
                            tftp::read(from, server, self.tftp_path(kind), &flags.tftp(1)).map(Some)
                        })?;
                        ensure!(small == self.small, "{} gives other octets", kind.name());
                    }
                    if wanted(BootBenchPart::Rendered) && kind == BootServerKind::Muster {
                        for (path, expected) in [
                            (self.scripts.first(), "console=ttyS0 rack=r0"),
                            (self.files.first(), "rack r0"),
                        ] {
                            let path = path.context("there is no machine")?;
                            let text = http::get(from, server, BOOT_PORT, path)?;
                            let text = String::from_utf8_lossy(&text);
                            ensure!(text.contains(expected), "no {expected} in {text}");
                        }
                    }
                }
                Ok(())
            })
            .with_context(|| self.cluster.logs())
    }
}

/// A bootenv whose script and file take a little rendering.
const OBJECTS: &str = r#"kind: subnet
name: bench
cidr: 10.77.0.0/24
pools: [10.77.0.200-10.77.0.250]
---
kind: template
name: host.cfg
contents: |
  # {{ machine.name }}
  {% for mac in machine.macs %}mac {{ mac }}
  {% endfor %}rack {{ params.rack }}
  report {{ machine.url }}/report
---
kind: bootenv
name: bench
kernel: bench/small
initrds: [bench/large]
kernel_args: 'console=ttyS0 rack={{ params.rack }} urls={{ machine.urls | join(sep=",") }}'
files: [{path: host.cfg, template: host.cfg}]
"#;

fn mac(number: usize) -> String {
    let [.., high, low] = number.to_be_bytes();
    format!("52:54:00:77:{high:02x}:{low:02x}")
}

/// Octets that nothing can compress, always the same (SplitMix64).
pub fn noise(length: usize) -> Vec<u8> {
    let mut state = 0_u64;
    let mut octets = Vec::with_capacity(length);
    while octets.len() < length {
        state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        octets.extend((mixed ^ (mixed >> 31)).to_le_bytes());
    }
    octets.truncate(length);
    octets
}

impl Other {
    fn start(kind: BootServerKind, host: LabHost, root: &Path) -> Result<Self> {
        let dir = host.lab().dir().join(host.name());
        fs::create_dir_all(&dir).with_context(|| format!("making {}", dir.display()))?;
        let address = host.address().context("a server has an address")?;
        let mut command = match kind {
            BootServerKind::Nginx => nginx(&host, &dir, root)?,
            BootServerKind::TftpdHpa => {
                let mut command = host.command("in.tftpd");
                command
                    .args(["--foreground", "--user", "root", "--secure"])
                    .args(["--address", &format!("{address}:69")])
                    .arg(root);
                command
            }
            BootServerKind::Dnsmasq | BootServerKind::Muster | BootServerKind::Before => {
                let mut command = host.command("dnsmasq");
                command
                    .args(["--keep-in-foreground", "--conf-file=/dev/null", "--port=0"])
                    .args([
                        "--user=root",
                        "--pid-file=",
                        "--enable-tftp",
                        "--tftp-max=1000",
                    ])
                    .arg(format!("--tftp-root={}", root.display()));
                command
            }
        };
        let log = File::create(dir.join("log")).context("making a log")?;
        let process = command
            .stdout(log.try_clone().context("sharing a log")?)
            .stderr(log)
            .spawn()
            .with_context(|| {
                let name = kind.name();
                format!("starting {name} (`deploy/build/setup.sh bench` installs it)")
            })?;
        Ok(Self {
            kind,
            host,
            process,
        })
    }
}

/// As Debian configures it, without logging requests.
pub fn nginx(host: &LabHost, dir: &Path, root: &Path) -> Result<Command> {
    let place = dir.display();
    let config = format!(
        "daemon off;\nuser root;\nworker_processes auto;\npid {place}/pid;\n\
         error_log {place}/error.log;\n\
         events {{ worker_connections 768; }}\n\
         http {{\n  sendfile on;\n  tcp_nopush on;\n  access_log off;\n\
         client_body_temp_path {place}/body;\n  proxy_temp_path {place}/proxy;\n\
         fastcgi_temp_path {place}/fastcgi;\n  uwsgi_temp_path {place}/uwsgi;\n\
         scgi_temp_path {place}/scgi;\n  keepalive_requests 100000000;\n\
         server {{ listen 80; root {}; }}\n}}\n",
        root.display()
    );
    let file = dir.join("nginx.conf");
    fs::write(&file, config).context("configuring nginx")?;
    let mut command = host.command("nginx");
    command.arg("-p").arg(dir).arg("-c").arg(&file);
    command.arg("-e").arg(dir.join("error.log"));
    // Checks the configuration first.
    run(host
        .command("nginx")
        .args(["-t", "-q", "-p"])
        .arg(dir)
        .arg("-c")
        .arg(&file)
        .arg("-e")
        .arg(dir.join("error.log")))
    .context("nginx (`deploy/build/setup.sh bench` installs it)")?;
    Ok(command)
}

impl Drop for Other {
    fn drop(&mut self) {
        // Its workers go with the lab's namespaces.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
