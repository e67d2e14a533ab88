//! Writes the configuration of each make of DNS server.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use anyhow::Result;

use super::{ADMIN_SECRET, DnsProduct, KeyPolicy, SECRET};
use crate::lab::{LabHost, run};

const EMPTY_ZONE: &str =
    "@ 60 SOA ns.invalid. root.invalid. 1 3600 600 86400 60\n@ 60 NS ns.invalid.\n";

const PDNS_SCHEMA: &str = "/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql";

/// What a server is started with.
pub(super) struct DnsServerConfig<'a> {
    pub host: &'a LabHost,
    pub dir: &'a Path,
    pub address: Ipv4Addr,
    pub algorithm: &'a str,
    pub zones: &'a [(&'a str, KeyPolicy)],
}

impl DnsServerConfig<'_> {
    /// Returns the command that runs the server in the foreground.
    pub fn write(&self, make: DnsProduct) -> Result<Command> {
        let mut new_zones = Vec::new();
        for (zone, _) in self.zones {
            if !self.dir.join(zone).exists() {
                fs::write(self.dir.join(zone), EMPTY_ZONE)?;
                new_zones.push(*zone);
            }
        }
        match make {
            DnsProduct::Bind => self.bind(),
            DnsProduct::Knot => self.knot(),
            DnsProduct::PowerDns => self.power_dns(&new_zones),
        }
    }

    fn bind(&self) -> Result<Command> {
        let Self {
            address, algorithm, ..
        } = self;
        let mut config = format!(
            "options {{ directory \"{}\"; pid-file none; session-keyfile none; recursion no; notify no; \
             dnssec-validation no; querylog yes; listen-on {{ {address}; }}; listen-on-v6 {{ none; }}; }};\n\
             controls {{ }};\n\
             key muster {{ algorithm {algorithm}; secret \"{SECRET}\"; }};\n\
             key admin {{ algorithm hmac-sha256; secret \"{ADMIN_SECRET}\"; }};\n",
            self.dir.display()
        );
        for (zone, grant) in self.zones {
            let mut policy = "grant admin zonesub ANY;".to_owned();
            if let Some(name) = grant.denied_name {
                policy += &format!(" deny muster name {name} ANY;");
            }
            // With any policy, BIND takes an empty update. A secondary has none.
            let updates = match grant.types.join(" ").as_str() {
                "" => String::new(),
                types => format!("update-policy {{ {policy} grant muster zonesub {types}; }};"),
            };
            let transfers = if grant.transfers { "key muster;" } else { "" };
            config += &format!(
                "zone \"{zone}\" {{ type primary; file \"{zone}\"; {updates} \
                 allow-transfer {{ key admin; {transfers} }}; }};\n"
            );
        }
        let (file, program) = (self.dir.join("named.conf"), self.dir.join("named"));
        fs::write(&file, config)?;
        // Debian's AppArmor profile goes by the path of the program, and allows no other directory.
        if !program.exists() {
            fs::copy("/usr/sbin/named", &program)?;
        }
        let mut command = self.host.command(program);
        command.args(["-g", "-n", "1", "-c"]).arg(file);
        Ok(command)
    }

    fn knot(&self) -> Result<Command> {
        let (
            Self {
                address, algorithm, ..
            },
            dir,
        ) = (self, self.dir.display());
        let mut acls = String::new();
        let mut zones = String::new();
        for (at, (zone, grant)) in self.zones.iter().enumerate() {
            let mut own = vec!["admin".to_owned()];
            if !grant.types.is_empty() {
                let types = grant.types.join(", ");
                acls += &format!(
                    "  - id: update{at}\n    key: muster\n    action: update\n    update-type: [{types}]\n"
                );
                own.push(format!("update{at}"));
            }
            own.extend(grant.transfers.then(|| "transfer".to_owned()));
            zones += &format!(
                "  - domain: {zone}\n    file: {dir}/{zone}\n    zonefile-sync: -1\n    acl: [{}]\n",
                own.join(", ")
            );
        }
        let config = format!(
            "server:\n  listen: {address}@53\n  rundir: {dir}\n  udp-workers: 1\n  tcp-workers: 2\n\
             log:\n  - target: stderr\n    any: info\n\
             database:\n  storage: {dir}\n\
             key:\n  - id: muster\n    algorithm: {algorithm}\n    secret: {SECRET}\n  \
             - id: admin\n    algorithm: hmac-sha256\n    secret: {ADMIN_SECRET}\n\
             acl:\n  - id: admin\n    key: admin\n    action: [update, transfer]\n  \
             - id: transfer\n    key: muster\n    action: transfer\n{acls}\
             zone:\n{zones}"
        );
        let file = self.dir.join("knot.conf");
        fs::write(&file, config)?;
        let mut command = self.host.command("knotd");
        command.arg("-c").arg(file);
        Ok(command)
    }

    fn power_dns(&self, new_zones: &[&str]) -> Result<Command> {
        let (address, dir) = (self.address, self.dir.display());
        let config = format!(
            "launch=gsqlite3\ngsqlite3-database={dir}/pdns.db\ngsqlite3-dnssec=yes\nlocal-address={address}\n\
             socket-dir={dir}\ndnsupdate=yes\nallow-axfr-ips=\nsecurity-poll-suffix=\ndisable-syslog=yes\n"
        );
        fs::write(self.dir.join("pdns.conf"), config)?;
        let database = self.dir.join("pdns.db");
        if !database.exists() {
            let schema = format!(".read {PDNS_SCHEMA}");
            run(self.host.command("sqlite3").arg(database).arg(schema))?;
        }
        let util = |arguments: &[&str]| pdnsutil(self.host, self.dir, arguments);
        for zone in new_zones {
            util(&["load-zone", zone, &format!("{dir}/{zone}")])?;
        }
        util(&["delete-tsig-key", "muster"])?;
        util(&["import-tsig-key", "muster", self.algorithm, SECRET])?;
        util(&["import-tsig-key", "admin", "hmac-sha256", ADMIN_SECRET])?;
        for (zone, grant) in self.zones {
            util(&["set-meta", zone, "ALLOW-DNSUPDATE-FROM", "10.77.0.0/24"])?;
            for (setting, has_muster) in [
                ("TSIG-ALLOW-DNSUPDATE", !grant.types.is_empty()),
                ("TSIG-ALLOW-AXFR", grant.transfers),
            ] {
                let mut arguments = vec!["set-meta", zone, setting, "admin"];
                arguments.extend(has_muster.then_some("muster"));
                util(&arguments)?;
            }
        }
        let mut command = self.host.command("pdns_server");
        command.arg(format!("--config-dir={dir}"));
        Ok(command)
    }
}

pub(super) fn pdnsutil(host: &LabHost, dir: &Path, arguments: &[&str]) -> Result<()> {
    let config = format!("--config-dir={}", dir.display());
    run(host.command("pdnsutil").arg(config).args(arguments)).map(drop)
}
