//! A real BIND, Knot or PowerDNS, as the site's own DNS server.

mod config;

use std::collections::BTreeSet;
use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};

use self::config::DnsServerConfig;
use super::daemon::Daemon;
use super::{Lab, LabHost, run, wait_until};

/// Its address.
pub const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 53);

/// The secret of its key `muster`.
pub const SECRET: &str = "dGhlIGtleSBvZiB0aGUgbGFiLCBhbmQgbm8gc2VjcmV0";

/// The secret of the key `admin`, with which a story plays the server's administrator.
const ADMIN_SECRET: &str = "dGhlIGtleSBvZiB0aGUgYWRtaW5pc3RyYXRvcg==";

const TIMEOUT: Duration = Duration::from_secs(60);

/// Which program a server is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DnsProduct {
    /// Debian's `bind9`.
    Bind,
    /// Debian's `knot`.
    Knot,
    /// Debian's `pdns-server`, with SQLite.
    PowerDns,
}

/// What the key `muster` may do in a zone.
#[derive(Clone, Copy, Debug)]
pub struct KeyPolicy {
    /// The types that it may update. PowerDNS allows all types, or none.
    pub types: &'static [&'static str],
    /// Whether it may transfer the zone.
    pub transfers: bool,
    /// A name that it may not update. Only BIND has this.
    pub denied_name: Option<&'static str>,
}

/// All that Muster needs, and no more.
pub const OPEN: KeyPolicy = KeyPolicy {
    types: &["A", "AAAA", "PTR", "TXT", "DHCID"],
    transfers: true,
    denied_name: None,
};

/// The same without transfers.
pub const NO_TRANSFERS: KeyPolicy = KeyPolicy {
    transfers: false,
    ..OPEN
};

/// Only transfers.
pub const READ_ONLY: KeyPolicy = KeyPolicy { types: &[], ..OPEN };

/// The server. It is killed when this is dropped.
pub struct DnsServer {
    make: DnsProduct,
    host: LabHost,
    address: Ipv4Addr,
    dir: PathBuf,
    process: Option<Daemon>,
}

impl DnsServer {
    /// Plugs in its host.
    pub fn new(lab: &Lab, make: DnsProduct) -> Result<Self> {
        Self::at(lab, make, "dns", ADDRESS)
    }

    /// Plugs in the host of a further server.
    pub fn at(lab: &Lab, make: DnsProduct, name: &str, address: Ipv4Addr) -> Result<Self> {
        let dir = lab.dir().join(name);
        fs::create_dir_all(&dir)?;
        Ok(Self {
            make,
            host: lab.host(name, Some(address))?,
            address,
            dir,
            process: None,
        })
    }

    /// Its host.
    pub fn host(&self) -> &LabHost {
        &self.host
    }

    /// Starts it anew with these zones. `algorithm` is that of the key `muster`. Zones keep their records.
    pub fn start(&mut self, algorithm: &str, zones: &[(&str, KeyPolicy)]) -> Result<()> {
        self.kill();
        let config = DnsServerConfig {
            host: &self.host,
            dir: &self.dir,
            address: self.address,
            algorithm,
            zones,
        };
        let mut command = config.write(self.make)?;
        command.stderr(fs::File::create(self.dir.join("log"))?);
        self.process = Some(Daemon::start(&mut command)?);
        wait_until("the DNS server to have its zones", TIMEOUT, || {
            for (zone, _) in zones {
                let soa = self.ask(&["+tcp", zone, "SOA"])?;
                ensure!(soa.contains("ns.invalid"), "{}", self.log());
            }
            Ok(Some(()))
        })
    }

    /// The values in the answers to these queries of `dig`, one on each line.
    pub fn ask(&self, queries: &[&str]) -> Result<String> {
        let server = format!("@{}", self.address);
        let arguments = [&["-r", "+short", &server], queries].concat();
        self.host.run("dig", &arguments)
    }

    /// Deletes the records of a name and type. In PowerDNS its own tool does that, and leaves the serial as it is.
    pub fn delete(&self, zone: &str, name: &str, kind: &str) -> Result<()> {
        match self.make {
            DnsProduct::Bind | DnsProduct::Knot => self.update(&[&format!("delete {name} {kind}")]),
            DnsProduct::PowerDns => {
                let relative = name.trim_end_matches(zone).trim_end_matches('.');
                config::pdnsutil(
                    &self.host,
                    &self.dir,
                    &["delete-rrset", zone, relative, kind],
                )
            }
        }
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// What it has logged since its start. BIND has a line for each query and update.
    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }

    /// Sends these lines of `nsupdate` as the administrator, each a command such as `add NAME TTL TYPE VALUE`.
    pub fn update(&self, lines: &[&str]) -> Result<()> {
        let script = self.dir.join("nsupdate");
        fs::write(
            &script,
            format!("server {}\n{}\nsend\n", self.address, lines.join("\n")),
        )?;
        run(self
            .host
            .command("nsupdate")
            .args(["-v", "-y", &admin_key()])
            .arg(script))
        .map(drop)
    }

    /// The records of a zone other than its SOA and NS, each as `NAME TTL TYPE VALUE`.
    pub fn records(&self, zone: &str) -> Result<BTreeSet<String>> {
        let server = format!("@{}", self.address);
        let arguments = [
            "-r",
            "-y",
            &admin_key(),
            "+noall",
            "+answer",
            "+noclass",
            &server,
            zone,
            "AXFR",
        ];
        let text = self.host.run("dig", &arguments)?;
        ensure!(text.contains("SOA"), "no transfer of {zone}: {text}");
        let lines = text
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>());
        let records =
            lines.filter(|words| !matches!(words.get(2), None | Some(&("SOA" | "NS" | "TSIG"))));
        Ok(records.map(|words| words.join(" ")).collect())
    }
}

fn admin_key() -> String {
    format!("hmac-sha256:admin:{ADMIN_SECRET}")
}
