//! The names that the old server has published go to Muster and back, with the commands of the guide. None is ever absent.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use dhcproto::v4::{DhcpOption, MessageType};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::dns_server::{self, DnsProduct, DnsServer, KeyPolicy, NO_TRANSFERS, OPEN};
use muster_chaos::lab::node::{CliAnswer, LabNode};
use muster_chaos::lab::virtual_ip::ADDRESS;
use muster_chaos::lab::wait_until;

use super::{ISC, KEA, KEA_DDNS_CONFIG, MigratingSite, OFF, ON, OldServerKind, RunningOldServer};
use crate::dhcp::dns_update::{FORWARD, REVERSE, doctor};
use crate::guide::Guide;
use crate::{TIMEOUT, with_logs};

cases! {
    isc_and_bind: move_in_and_back(&ISC_WITH_DNS, DnsProduct::Bind);
    isc_and_knot: move_in_and_back(&ISC_WITH_DNS, DnsProduct::Knot);
    isc_and_power_dns: move_in_and_back(&ISC_WITH_DNS, DnsProduct::PowerDns);
    kea_and_bind: move_in_and_back(&KEA_WITH_DNS, DnsProduct::Bind);
    a_key_of_dhcpd_loses_no_name_in_bind: with_the_key_of_dhcpd(DnsProduct::Bind);
    a_key_of_dhcpd_loses_no_name_in_knot: with_the_key_of_dhcpd(DnsProduct::Knot);
}

const GUIDE: Guide = Guide(include_str!(
    "../../../../../docs/guides/network/dns-updates.md"
));

const ZONE: &str = "hall1.example.org";

const ISC_WITH_DNS: OldServerKind = OldServerKind {
    config: r#"authoritative; ping-check off;
        ddns-update-style standard; ddns-domainname "hall1.example.org"; update-static-leases on; allow client-updates;
        key muster { algorithm hmac-sha256; secret "SECRET"; }
        zone example.org. { primary 10.77.0.53; key muster; }
        zone 77.10.in-addr.arpa. { primary 10.77.0.53; key muster; }
        subnet 10.77.0.0 netmask 255.255.255.0 { range 10.77.0.100 LAST; }
        host nas { hardware ethernet 02:00:00:00:00:20; fixed-address 10.77.0.20; }
        host lp { hardware ethernet 02:00:00:00:00:21; fixed-address 10.77.0.21; ddns-hostname "printer"; }"#,
    ..ISC
};

const KEA_WITH_DNS: OldServerKind = OldServerKind {
    config: r#"{"Dhcp4": {
        "interfaces-config": {"interfaces": ["eth0"], "dhcp-socket-type": "udp"},
        "lease-database": {"type": "memfile", "name": "LEASES"},
        "sanity-checks": {"lease-checks": "fix"},
        "dhcp-ddns": {"enable-updates": true}, "ddns-qualifying-suffix": "hall1.example.org",
        "subnet4": [{"id": 7, "subnet": "10.77.0.0/24", "pools": [{"pool": "10.77.0.100-LAST"}], "reservations": [
            {"hw-address": "02:00:00:00:00:20", "ip-address": "10.77.0.20"},
            {"hw-address": "02:00:00:00:00:21", "ip-address": "10.77.0.21", "hostname": "printer"}]}]}}"#,
    ..KEA
};

const KEA_DDNS: &str = r#"{"DhcpDdns": {
    "tsig-keys": [{"name": "muster", "algorithm": "HMAC-SHA256", "secret": "SECRET"}],
    "forward-ddns": {"ddns-domains": [{"name": "example.org.", "key-name": "muster", "dns-servers": [{"ip-address": "10.77.0.53"}]}]},
    "reverse-ddns": {"ddns-domains": [{"name": "77.10.in-addr.arpa.", "key-name": "muster", "dns-servers": [{"ip-address": "10.77.0.53"}]}]}}}"#;

/// Names of an earlier time: one whose client is gone, and an AAAA record that somebody has added.
const BY_OTHERS: [&str; 3] = [
    "add ghost.hall1.example.org. 300 A 10.77.0.30",
    "add ghost.hall1.example.org. 300 TXT 31a5e0c1d2b3a4958677685940312f1e0d",
    "add pc1.hall1.example.org. 300 AAAA 2001:db8::1",
];

/// How many clients of the pool there are at first.
const POOL_CLIENTS: u32 = 30;

fn named(mut client: LabDhcpClient, name: &str) -> LabDhcpClient {
    client.options.push(DhcpOption::Hostname(name.to_owned()));
    client
}

/// The clients by their names in DNS. They identify themselves in each of the ways that a DHCID record knows.
fn clients() -> BTreeMap<String, LabDhcpClient> {
    let mut all = BTreeMap::new();
    for number in 0..POOL_CLIENTS {
        let client = LabDhcpClient::numbered(1, number);
        let mac = client.mac;
        let (name, client) = match number % 3 {
            0 => (
                format!("DESKTOP-{number}"),
                client.with_id(&[&[1], &mac[..]].concat()),
            ),
            1 => (format!("pc{number}"), client),
            _ => (
                format!("vm{number}"),
                client.with_id(&[&[255, 0, 0, 0, 1, 0, 3, 0, 1], &mac[..]].concat()),
            ),
        };
        all.insert(name.to_lowercase(), named(client, &name));
    }
    let fixed = |last| LabDhcpClient::new([2, 0, 0, 0, 0, last]);
    all.insert("nas".to_owned(), named(fixed(0x20), "nas"));
    all.insert("printer".to_owned(), named(fixed(0x21), "vendor-0001"));
    all
}

/// The names that must resolve, in both directions.
struct ExpectedNames<'a> {
    server: &'a DnsServer,
    addresses: Mutex<BTreeMap<String, Ipv4Addr>>,
}

impl ExpectedNames<'_> {
    fn addresses(&self) -> MutexGuard<'_, BTreeMap<String, Ipv4Addr>> {
        self.addresses
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn check(&self, addresses: &BTreeMap<String, Ipv4Addr>) -> Result<()> {
        let (mut queries, mut expected) = (Vec::new(), String::new());
        for (name, address) in addresses {
            queries.extend([
                format!("{name}.{ZONE}"),
                "-x".to_owned(),
                address.to_string(),
            ]);
            expected += &format!("{address}\n{name}.{ZONE}.\n");
        }
        let queries = Vec::from_iter(queries.iter().map(String::as_str));
        let answers = self.server.ask(&queries)?.to_lowercase();
        ensure!(
            answers.trim() == expected.trim(),
            "the server answers\n{answers}\nand not\n{expected}"
        );
        Ok(())
    }

    /// Gives a client its lease, and waits for its name.
    fn add(&self, port: &Port, name: &str, client: &LabDhcpClient) -> Result<()> {
        let new = BTreeMap::from([(name.to_owned(), port.bind(client)?.address())]);
        wait_until(name, TIMEOUT, || self.check(&new).map(Some))?;
        self.addresses().extend(new);
        Ok(())
    }

    /// Asks for all names again and again while a story runs.
    fn watch(&self, story: impl FnOnce() -> Result<()>) -> Result<()> {
        let is_over = AtomicBool::new(false);
        thread::scope(|scope| {
            let watcher = scope.spawn(|| {
                loop {
                    let is_last = is_over.load(Ordering::SeqCst);
                    // The lock keeps a story from ending a name during a round.
                    self.check(&self.addresses())?;
                    if is_last {
                        return anyhow::Ok(());
                    }
                    thread::sleep(std::time::Duration::from_millis(20));
                }
            });
            let result = story();
            is_over.store(true, Ordering::SeqCst);
            let watched = watcher.join().map_err(|_| anyhow!("the watcher broke"))?;
            watched.context("a name was absent").and(result)
        })
    }

    /// Releases the lease of a client, and waits until nothing is left of its name.
    fn end(&self, port: &Port, name: &str, client: &LabDhcpClient) -> Result<()> {
        let address = self.addresses().remove(name);
        port.send(&client.release(address.context("no such name")?, ADDRESS))?;
        wait_until(&format!("the end of {name}"), TIMEOUT, || {
            let mut left = self.records()?;
            left.retain(|record| record.contains(&format!("{name}.{ZONE}")));
            // A foreign AAAA record stays, and Muster keeps the name for its client.
            if left.iter().any(|record| record.contains(" aaaa ")) {
                left.retain(|record| record.contains(" a ") || record.contains(" ptr "));
            }
            ensure!(left.is_empty(), "{left:#?}");
            Ok(Some(()))
        })
    }

    fn records(&self) -> Result<Vec<String>> {
        let records = [self.server.records(FORWARD)?, self.server.records(REVERSE)?];
        Ok(records
            .iter()
            .flatten()
            .map(|record| record.to_lowercase())
            .collect())
    }

    /// How many names of clients have a DHCID record.
    fn claimed(&self) -> Result<usize> {
        let records = self.server.records(FORWARD)?;
        Ok(records
            .iter()
            .filter(|record| record.contains(" DHCID "))
            .count())
    }
}

impl MigratingSite<'_> {
    /// Kea sends its updates through a second daemon.
    fn start_ddns_daemon(&self) -> Result<Option<Daemon>> {
        if self.kind.format != "kea" {
            return Ok(None);
        }
        let (dir, config) = (self.cluster.lab().dir(), self.path(KEA_DDNS_CONFIG));
        fs::write(&config, KEA_DDNS.replace("SECRET", dns_server::SECRET))?;
        let log = File::create(dir.join("ddns.log"))?;
        let mut command = self.host.command("kea-dhcp-ddns");
        command
            .args(["-c", &config])
            .stdout(log.try_clone()?)
            .stderr(log);
        command.envs(["KEA_PIDFILE_DIR", "KEA_LOCKFILE_DIR"].map(|name| (name, dir)));
        let daemon = Daemon::start(&mut command)?;
        wait_until("kea-dhcp-ddns to run", TIMEOUT, || {
            let log = fs::read_to_string(dir.join("ddns.log"))?;
            ensure!(log.contains("DHCP_DDNS_STARTED"), "{log}");
            Ok(Some(()))
        })?;
        Ok(Some(daemon))
    }

    fn set_publish(&self, from: &str, to: &str) -> Result<()> {
        let file = self.path("site/zones.yaml");
        let [from, to] = [from, to].map(|mode| format!("publish: {mode}"));
        GUIDE.line(&format!("sed -i 's/{from}/{to}/' site/zones.yaml"))?;
        Ok(fs::write(
            &file,
            fs::read_to_string(&file)?.replace(&from, &to),
        )?)
    }

    fn dry_run(&self) -> Result<CliAnswer> {
        GUIDE.line(&format!("muster zones adopt {ZONE} --dry-run"))?;
        self.cluster
            .cli(&["zones", "adopt", ZONE, "--dry-run", "-o", "table"])
    }
}

fn adopt(node: &LabNode) -> Result<()> {
    node.cli(&["zones", "adopt", ZONE])?.ok().map(drop)
}

/// The server takes only the first bytes from the leader, so the leader dies with some of the names adopted.
fn cut_over_while_the_leader_dies(
    site: &MigratingSite<'_>,
    old: RunningOldServer<'_>,
    names: &ExpectedNames<'_>,
) -> Result<()> {
    let index = site.cluster.wait_leader(TIMEOUT)?;
    let (leader, other) = (site.cluster.node(index), site.cluster.node((index + 1) % 3));
    let limit = format!(
        "add table ip limits; add chain ip limits input {{ type filter hook input priority 0; }}; \
         add rule ip limits input ip saddr {} tcp dport 53 quota over 40 kbytes drop",
        leader.address()
    );
    let claimed = names.claimed()?;
    adopt(other)?;
    site.set_publish("paused", "all")?;
    names.server.host().run("nft", &[&limit])?;
    site.take_over(old)?;
    thread::scope(|scope| {
        let command = scope.spawn(|| adopt(other));
        wait_until("the first adoption", TIMEOUT, || {
            Ok((names.claimed()? < claimed).then_some(()))
        })?;
        leader.kill()?;
        ensure!(names.claimed()? > 1, "the leader has died too late");
        command.join().map_err(|_| anyhow!("the command broke"))?
    })?;
    names
        .server
        .host()
        .run("nft", &["delete table ip limits"])?;
    leader.start()?;
    leader.wait_serving(TIMEOUT)
}

fn move_in_and_back(kind: &OldServerKind, make: DnsProduct) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let mut server = DnsServer::new(cluster.lab(), make)?;
        server.start("hmac-sha256", &[(FORWARD, OPEN), (REVERSE, OPEN)])?;
        let site = MigratingSite::new(kind, 60, &cluster)?;
        let _ddns = site.start_ddns_daemon()?;
        let (old, port, mut clients) = (site.prepare()?, site.port()?, clients());
        let names = ExpectedNames {
            server: &server,
            addresses: Mutex::default(),
        };
        for (name, client) in &clients {
            names.add(&port, name, client)?;
        }
        server.update(&BY_OTHERS)?;
        let mut old_again = None;
        names.watch(|| {
            site.import_leases()?;
            check_dry_run(&site, &names)?;
            cut_over_while_the_leader_dies(&site, old, &names)?;
            live_with_muster(&site, &port, &names, &mut clients)?;

            site.set_publish("all", "paused")?;
            site.switch(ON, OFF)?;
            GUIDE.line(&format!("muster zones hand-back {ZONE} --to isc"))?;
            site.run(&format!("zones hand-back {ZONE} --to {}", kind.format))?;
            ensure!(names.claimed()? == clients.len(), "{:#?}", names.records()?);
            old_again = Some(site.start_old_server()?);
            let addresses = names.addresses().clone();
            for (name, address) in addresses {
                port.retransmit_until(&clients[&name].reboot(address), MessageType::Ack)?;
            }
            Ok(())
        })?;
        // The old server removes only a name that has the DHCID record which it would make itself.
        for name in ["desktop-3", "pc4", "vm5", "newcomer"] {
            wait_until("the old server to write the name", TIMEOUT, || {
                let mut records = names.records()?;
                records.retain(|record| record.contains(&format!("ptr {name}.{ZONE}")));
                ensure!(
                    records.iter().all(|record| !record.contains(" 60 ")),
                    "{records:?}"
                );
                Ok(Some(()))
            })?;
            names.end(&port, name, &clients[name])?;
        }
        Ok(())
    })
}

fn check_dry_run(site: &MigratingSite<'_>, names: &ExpectedNames<'_>) -> Result<()> {
    let before = names.records()?;
    let listed = site.dry_run()?.ok()?.stdout;
    for (name, state) in [
        ("pc1", "adoptable"),
        ("printer", "adoptable"),
        ("ghost", "unknown"),
    ] {
        let mut lines = listed
            .lines()
            .filter(|line| line.starts_with(&format!("{name}.{ZONE}")));
        ensure!(lines.any(|line| line.contains(state)), "{name}: {listed}");
    }
    ensure!(
        names.records()? == before,
        "the dry run has changed the zone"
    );
    Ok(())
}

/// A fixed host is adopted when it next asks, one client comes, one goes, and one comes back. The zone gets a fixed record.
fn live_with_muster(
    site: &MigratingSite<'_>,
    port: &Port,
    names: &ExpectedNames<'_>,
    clients: &mut BTreeMap<String, LabDhcpClient>,
) -> Result<()> {
    doctor(site.cluster, "does not know: ghost.hall1.example.org", true)?;
    port.bind(&clients["nas"])?;
    wait_until("the last claim to go", TIMEOUT, || {
        Ok((names.claimed()? == 0).then_some(()))
    })?;
    clients.insert(
        "newcomer".to_owned(),
        named(LabDhcpClient::numbered(2, 0), "NewComer"),
    );
    names.add(port, "newcomer", &clients["newcomer"])?;
    let gone = clients.remove("pc7").context("no such client")?;
    names.end(port, "pc7", &gone)?;
    names.end(port, "pc1", &clients["pc1"])?;
    names.add(port, "pc1", &clients["pc1"])?;
    let alias = "records: [{name: storage, value: 10.77.0.21}]";
    site.cluster
        .cli(&["zones", "patch", ZONE, "-p", alias])?
        .ok()?;
    wait_until("the fixed record", TIMEOUT, || {
        let found = names.server.ask(&[&format!("storage.{ZONE}")])?;
        Ok(found.contains("10.77.0.21").then_some(()))
    })?;
    let records = names.records()?;
    for record in BY_OTHERS {
        let value = record.rsplit(' ').next().unwrap_or_default();
        ensure!(
            records.iter().any(|found| found.contains(value)),
            "{record} is gone"
        );
    }
    Ok(())
}

/// dhcpd needs neither transfers nor TXT records.
fn with_the_key_of_dhcpd(make: DnsProduct) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let mut server = DnsServer::new(cluster.lab(), make)?;
        let only = |types| KeyPolicy {
            types,
            ..NO_TRANSFERS
        };
        server.start(
            "hmac-sha256",
            &[(FORWARD, only(&["A", "DHCID"])), (REVERSE, only(&["PTR"]))],
        )?;
        let site = MigratingSite::new(&ISC_WITH_DNS, 60, &cluster)?;
        let (old, port, clients) = (site.prepare()?, site.port()?, clients());
        let names = ExpectedNames {
            server: &server,
            addresses: Mutex::default(),
        };
        names.add(&port, "pc1", &clients["pc1"])?;
        let before = names.records()?;
        site.set_publish("paused", "all")?;
        site.take_over(old)?;
        let refused = site.dry_run()?;
        for permission in [
            "TXT records in example.org",
            "transfer example.org",
            "TXT records in 77.10.in-addr.arpa",
        ] {
            ensure!(
                refused.code == 1 && refused.stderr.contains(permission),
                "{refused:?}"
            );
        }
        ensure!(!refused.stderr.contains("DHCID") && adopt(cluster.node(0)).is_err());

        site.run(&format!("zones patch {ZONE} -p {{\"adopt_names\":true}}"))?;
        doctor(&cluster, "pc1.hall1.example.org", true)?;
        ensure!(names.records()? == before, "{:#?}", names.records()?);
        Ok(())
    })
}
