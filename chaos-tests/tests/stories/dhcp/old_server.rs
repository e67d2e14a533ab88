//! Muster takes the configuration, the address and the leases of a real DHCP server, and gives the last two back.
//! No client notices.

mod names;
mod under_load;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::ops::Range;
use std::process::Child;

use anyhow::{Context, Result, ensure};
use dhcproto::v4::MessageType;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::dns_server;
use muster_chaos::lab::virtual_ip::{self, ADDRESS};
use muster_chaos::lab::{LabHost, wait_until};

use crate::{TIMEOUT, with_logs};

cases! {
    isc: move_in_and_back(&ISC);
    kea: move_in_and_back(&KEA);
    dnsmasq: move_in_and_back(&DNSMASQ);
}

/// A server. `LEASES` and `CONFIG` stand for its files, `SECRET` for its key, and `LAST` for the end of its pool.
struct OldServerKind {
    format: &'static str,
    command: &'static str,
    config: &'static str,
    /// What it logs when it serves.
    ready: &'static str,
}

const ISC: OldServerKind = OldServerKind {
    format: "isc",
    command: "dhcpd -f -d --no-pid -cf CONFIG -lf LEASES eth0",
    config: r#"authoritative; ping-check off; option ntp-servers 10.77.0.9;
        class "pxe" { match if substring(option vendor-class-identifier, 0, 9) = "PXEClient"; filename "old.0"; next-server 10.77.0.9; }
        subnet 10.77.0.0 netmask 255.255.255.0 { range 10.77.0.100 LAST; option routers 10.77.0.254; }"#,
    ready: "Server starting service",
};

const KEA: OldServerKind = OldServerKind {
    format: "kea",
    command: "kea-dhcp4 -c CONFIG",
    config: r#"{"Dhcp4": {
        "interfaces-config": {"interfaces": ["eth0"], "dhcp-socket-type": "udp"},
        "lease-database": {"type": "memfile", "name": "LEASES"},
        "sanity-checks": {"lease-checks": "fix"},
        "option-data": [{"name": "routers", "data": "10.77.0.254"}, {"name": "ntp-servers", "data": "10.77.0.9"}],
        "client-classes": [{"name": "pxe", "test": "substring(option[60].hex, 0, 9) == 'PXEClient'", "boot-file-name": "old.0", "next-server": "10.77.0.9"}],
        "subnet4": [{"id": 7, "subnet": "10.77.0.0/24", "pools": [{"pool": "10.77.0.100-LAST"}]}]}}"#,
    ready: "DHCP4_STARTED",
};

const DNSMASQ: OldServerKind = OldServerKind {
    format: "dnsmasq",
    command: "dnsmasq -d -C CONFIG",
    config: "port=0\nno-ping\ndhcp-leasefile=LEASES\ndhcp-range=10.77.0.100,LAST,255.255.255.0\n\
        dhcp-option=3,10.77.0.254\ndhcp-vendorclass=set:pxe,PXEClient\ndhcp-boot=tag:pxe,old.0,,10.77.0.9\n",
    ready: "IP range",
};

/// How an import writes the mode of a subnet, before the switch and after it.
const OFF: &str = "mode: \"off\" # ";
const ON: &str = "mode: ";

const LEASES: &str = "old.leases";
const KEA_DDNS_CONFIG: &str = "kea-dhcp-ddns.conf";

/// An old server that runs, at the address that Muster will take.
struct RunningOldServer<'a> {
    host: &'a LabHost,
    process: Child,
}

impl<'a> RunningOldServer<'a> {
    fn start(site: &'a MigratingSite<'_>) -> Result<Self> {
        let (kind, host) = (site.kind, &site.host);
        let file = |name| host.lab().dir().join(name);
        let filled = |text: &str| {
            text.replace("LAST", &format!("10.77.0.{}", 99 + site.pool))
                .replace("SECRET", dns_server::SECRET)
                .replace("LEASES", &site.path(LEASES))
                .replace("CONFIG", &site.path("old.conf"))
        };
        fs::write(file("old.conf"), filled(kind.config))?;
        host.run(
            "ip",
            &["address", "add", &format!("{ADDRESS}/24"), "dev", "eth0"],
        )?;
        let (program, arguments) = kind.command.split_once(' ').context("a command")?;
        let log = File::create(file("old.log"))?;
        let process = host
            .command(program)
            .args(arguments.split(' ').map(filled))
            .envs(["KEA_PIDFILE_DIR", "KEA_LOCKFILE_DIR"].map(|it| (it, host.lab().dir())))
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        let running = Self { host, process };
        wait_until("the old server to serve", TIMEOUT, || {
            let log = fs::read_to_string(file("old.log"))?;
            ensure!(log.contains(kind.ready), "{log}");
            Ok(Some(()))
        })?;
        Ok(running)
    }

    /// Captures what the server receives and sends.
    fn capture(host: &'a LabHost, file: &str) -> Result<Self> {
        let log = host.lab().dir().join("tcpdump.log");
        let mut command = host.command("tcpdump");
        command.args([
            "-Z",
            "root",
            "-U",
            "--immediate-mode",
            // With the default length, the buffer has room for only eight packets in this mode.
            "--snapshot-length=2048",
            "-i",
            "any",
            "-w",
            file,
            "udp port 67",
        ]);
        let running = Self {
            host,
            process: command.stderr(File::create(&log)?).spawn()?,
        };
        wait_until("tcpdump to listen", TIMEOUT, || {
            Ok(fs::read_to_string(&log)?
                .contains("listening on")
                .then_some(()))
        })?;
        Ok(running)
    }
}

impl Drop for RunningOldServer<'_> {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        let _ = self.host.run("ip", &["address", "flush", "dev", "eth0"]);
    }
}

/// The steps of docs/guides/migrate/from-a-dhcp-server.md.
struct MigratingSite<'a> {
    kind: &'a OldServerKind,
    /// The number of addresses in the pool.
    pool: u32,
    cluster: &'a LabCluster,
    host: LabHost,
    relay: LabHost,
}

impl<'a> MigratingSite<'a> {
    fn new(kind: &'a OldServerKind, pool: u32, cluster: &'a LabCluster) -> Result<Self> {
        Ok(Self {
            kind,
            pool,
            cluster,
            host: cluster.lab().host("old", None)?,
            relay: cluster.lab().host("relay", Some([10, 77, 0, 5].into()))?,
        })
    }

    fn path(&self, name: &str) -> String {
        let path = self.cluster.lab().dir().join(name);
        path.to_string_lossy().into_owned()
    }

    fn run(&self, line: &str) -> Result<String> {
        let words = Vec::from_iter(line.split(' '));
        Ok(self.cluster.cli(&words)?.ok()?.stdout)
    }

    /// A relay that knows one server.
    fn port(&self) -> Result<Port> {
        Port::relay(&self.relay, &[ADDRESS], Vec::new())
    }

    /// Starts the old server without leases, and applies its imported configuration.
    fn prepare(&self) -> Result<RunningOldServer<'_>> {
        fs::write(self.path(LEASES), "")?;
        let old = RunningOldServer::start(self)?;
        let (format, config, out) = (self.kind.format, self.path("old.conf"), self.path("site"));
        let second_config = self.path(KEA_DDNS_CONFIG);
        let config = match fs::exists(&second_config)? {
            true => format!("{config} {second_config}"),
            false => config,
        };
        self.run(&format!(
            "import {format} {config} --out {out} --server {ADDRESS}/24 --offline"
        ))?;
        self.switch(OFF, OFF)?;
        Ok(old)
    }

    fn switch(&self, from: &str, to: &str) -> Result<()> {
        let file = self.path("site/subnets.yaml");
        fs::write(&file, fs::read_to_string(&file)?.replace(from, to))?;
        let mut line = format!("apply -f {}", self.path("site"));
        let secrets = self.path("site.secrets.yaml");
        if fs::exists(&secrets)? {
            line += &format!(" --secrets {secrets}");
        }
        self.run(&line)?;
        self.cluster.wait_settled(TIMEOUT)
    }

    /// Returns how many leases the old server has.
    fn import_leases(&self) -> Result<usize> {
        let answer = self.run(&format!("leases import {}", self.path(LEASES)))?;
        ensure!(!answer.contains("moves"), "{answer}");
        Ok(answer.matches("\"result\"").count())
    }

    /// Kills the old server. Returns how many leases it had.
    fn take_over(&self, old: RunningOldServer<'_>) -> Result<usize> {
        drop(old);
        let count = self.import_leases()?;
        self.switch(OFF, ON)?;
        virtual_ip::set(self.cluster)?;
        Ok(count)
    }

    fn give_back(&self) -> Result<RunningOldServer<'_>> {
        self.switch(ON, OFF)?;
        self.start_old_server()
    }

    fn start_old_server(&self) -> Result<RunningOldServer<'_>> {
        self.cluster
            .apply("{kind: settings, name: cluster, service_addresses: []}")?;
        wait_until("the nodes to give up the address", TIMEOUT, || {
            Ok(virtual_ip::hosts(self.cluster)?.is_empty().then_some(()))
        })?;
        let leases = self.run(&format!("leases export --format {}", self.kind.format))?;
        fs::write(self.path(LEASES), leases)?;
        let old = RunningOldServer::start(self)?;
        self.relay.run("ip", &["neighbour", "flush", "all"])?;
        Ok(old)
    }
}

/// Clients behind the relay, and the address that each of them has.
struct Clients {
    port: Port,
    addresses: BTreeMap<u32, Ipv4Addr>,
}

impl Clients {
    /// Every second one has an identifier, with the bytes that lease files escape. Some are firmware.
    fn client(number: u32) -> LabDhcpClient {
        let client = LabDhcpClient::numbered(1, number);
        let client = if number % 10 == 1 {
            client.pxe()
        } else {
            client
        };
        match number % 2 {
            0 => client.with_id(&[0xff, b'"', b'\\', b',', b'\n', 0, number as u8]),
            _ => client,
        }
    }

    /// They begin with a DISCOVER. A client that has an address must get it again, and nobody that of another.
    fn start(&mut self, numbers: Range<u32>) -> Result<()> {
        for number in numbers {
            let address = self.port.bind(&Self::client(number))?.address();
            let owner = self
                .addresses
                .iter()
                .find(|it| *it.1 == address)
                .map(|it| *it.0);
            let before = self.addresses.insert(number, address);
            ensure!(
                owner == before.map(|_| number),
                "client {number} had {before:?}, and got {address} of {owner:?}"
            );
        }
        Ok(())
    }

    fn renew(&self, numbers: Range<u32>) -> Result<()> {
        for (number, address) in self.addresses.range(numbers) {
            let ack = self
                .port
                .retransmit_until(&Self::client(*number).renew(*address), MessageType::Ack)?;
            ensure!(
                ack.address() == *address,
                "client {number} renewed {address}, and got {}",
                ack.address()
            );
        }
        Ok(())
    }
}

fn move_in_and_back(kind: &OldServerKind) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let site = MigratingSite::new(kind, 40, &cluster)?;
        let mut clients = Clients {
            port: site.port()?,
            addresses: BTreeMap::new(),
        };
        let old = site.prepare()?;
        let capture = RunningOldServer::capture(&site.host, &site.path("old.pcap"))?;
        clients.start(0..10)?;
        assert_eq!(site.import_leases()?, 10);
        wait_until("the capture to have all clients", TIMEOUT, || {
            let answer = site.run(&format!("dhcp compare {} -o table", site.path("old.pcap")))?;
            ensure!(answer.contains("The same from Muster: 10."), "{answer}");
            Ok(Some(()))
        })?;
        clients.start(10..20)?;

        drop(capture);
        assert_eq!(site.take_over(old)?, 20);
        // New clients come first, and five of the old ones stay silent.
        clients.start(20..30)?;
        clients.renew(0..10)?;
        clients.start(10..15)?;
        assert_eq!(site.import_leases()?, 20);

        let _old = site.give_back()?;
        clients.start(30..40)?;
        clients.renew(0..25)?;
        clients.start(15..30)
    })
}
