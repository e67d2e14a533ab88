//! A real BIND, as the site's own DNS server.

use std::collections::BTreeSet;
use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::daemon::Daemon;
use super::{Host, Lab, run, wait_until};

/// Its address.
pub const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 53);

/// The secret of its key `muster`.
pub const SECRET: &str = "dGhlIGtleSBvZiB0aGUgbGFiLCBhbmQgbm8gc2VjcmV0";

/// The options of a zone that lets that key do all that Muster needs, and no more.
pub const OPEN: &str = "update-policy { grant muster zonesub A AAAA PTR TXT; grant admin zonesub ANY; }; allow-transfer { key muster; key admin; };";

/// The key with which a story plays the server's administrator.
const ADMIN_KEY: &str = "hmac-sha256:admin:dGhlIGtleSBvZiB0aGUgYWRtaW5pc3RyYXRvcg==";

const TIMEOUT: Duration = Duration::from_secs(60);

/// The server. It is killed when this is dropped.
pub struct Bind {
    host: Host,
    address: Ipv4Addr,
    dir: PathBuf,
    process: Option<Daemon>,
}

impl Bind {
    /// Plugs in its host.
    pub fn new(lab: &Lab) -> Result<Self> {
        Self::at(lab, "bind", ADDRESS)
    }

    /// Plugs in the host of a further server.
    pub fn at(lab: &Lab, name: &str, address: Ipv4Addr) -> Result<Self> {
        let dir = lab.dir().join(name);
        fs::create_dir_all(&dir)?;
        // Debian's AppArmor profile goes by the path of the program, and allows no other directory.
        fs::copy("/usr/sbin/named", dir.join("named"))?;
        Ok(Self {
            host: lab.host(name, Some(address))?,
            address,
            dir,
            process: None,
        })
    }

    /// Starts it anew with these zones and their options. `algorithm` is that of the key `muster`. Zones keep their records.
    pub fn start(&mut self, algorithm: &str, zones: &[(&str, &str)]) -> Result<()> {
        self.kill();
        let address = self.address;
        let admin_secret = ADMIN_KEY.rsplit(':').next().unwrap_or_default();
        let mut config = format!(
            "options {{ directory \"{}\"; pid-file none; session-keyfile none; recursion no; notify no; \
             dnssec-validation no; querylog yes; listen-on {{ {address}; }}; listen-on-v6 {{ none; }}; }};\n\
             controls {{ }};\n\
             key muster {{ algorithm {algorithm}; secret \"{SECRET}\"; }};\n\
             key admin {{ algorithm hmac-sha256; secret \"{admin_secret}\"; }};\n",
            self.dir.display()
        );
        for (name, options) in zones {
            config += &format!("zone \"{name}\" {{ type primary; file \"{name}\"; {options} }};\n");
            if !self.dir.join(name).exists() {
                let apex =
                    "@ 60 SOA ns.invalid. root.invalid. 1 3600 600 86400 60\n@ 60 NS ns.invalid.\n";
                fs::write(self.dir.join(name), apex)?;
            }
        }
        fs::write(self.dir.join("named.conf"), config)?;
        let mut command = self.host.command(self.dir.join("named"));
        command
            .args(["-g", "-n", "1", "-c"])
            .arg(self.dir.join("named.conf"));
        command.stderr(fs::File::create(self.dir.join("log"))?);
        self.process = Some(Daemon::start(&mut command)?);
        wait_until("BIND to run", TIMEOUT, || {
            let log = self.log();
            ensure!(log.contains("all zones loaded"), "{log}");
            Ok(Some(()))
        })
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// What it has logged since its start, with a line for each query and update.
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
            .args(["-y", ADMIN_KEY])
            .arg(script))
        .map(drop)
    }

    /// The records of a zone other than its SOA and NS, each as `NAME TTL TYPE VALUE`.
    pub fn records(&self, zone: &str) -> Result<BTreeSet<String>> {
        let server = format!("@{}", self.address);
        let arguments = [
            "-r", "-y", ADMIN_KEY, "+noall", "+answer", "+noclass", &server, zone, "AXFR",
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
