//! One node with many machines. Each has two bonds, a layout, a BMC, a reservation, a lease, and an inventory with 8 disks and
//! 4 NICs. A rack has 50. A fifth wait for an install, a tenth are in a job, and a tenth in a pool.

use std::fs;
use std::net::Ipv4Addr;
use std::ops::Range;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use dhcproto::v4::relay::RelayInfo;
use muster_chaos::clients::dhcp::load::{self, Arrivals, Task, Timeouts};
use muster_chaos::clients::dhcp::summary::Summary;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::socket::SocketCall;
use muster_chaos::lab::{LabHost, content, node, run};
use serde_json::{Value, json};

const RACK: u32 = 50;

const BASE: &str = r#"
- {kind: settings, name: cluster, no_bmc_polling: true}
- {kind: subnet, name: large, cidr: 10.64.0.0/14, pools: [10.66.0.0-10.67.255.250], lease_secs: 86400}
- {kind: zone, name: lab.example}
- {kind: pool, name: ci}
- {kind: task, name: hello, script: echo hello}
- kind: task
  name: hosts
  groups: {compute: role=install}
  script: |
    {% for it in groups.compute %}echo {{ it.name | shell }}
    {% endfor %}
- kind: profile
  name: all
  params: {ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG bench]}
- kind: medium
  name: image
  system: image
  files: {vmlinuz: stand-in, initrd.img: stand-in}
  boot: {kernel: vmlinuz, initrds: [initrd.img]}
  facts: {root: zstd, root_sha256: "0", root_bytes: "7", family: debian, kernel: 6.1.0, sizes: /usr=900, network: dracut,
    network_by: netplan, tools: bios uefi mdadm lvm2}
- {kind: bootenv, name: discovery, kernel: stand-in}
"#;

pub struct LargeSite {
    pub cluster: LabCluster,
    relay: Port,
    /// The number of the next DHCP client that was never seen.
    next_client: AtomicU32,
}

/// What the agent of one machine posts.
struct AgentRequest {
    number: u32,
    path: &'static str,
    login: String,
    body: Value,
}

fn mac(number: u32, nic: u8) -> String {
    let [_, a, b, c] = number.to_be_bytes();
    format!("02:6d:{nic:02x}:{a:02x}:{b:02x}:{c:02x}")
}

fn address(network: [u8; 2], number: u32) -> Ipv4Addr {
    Ipv4Addr::new(
        network[0],
        network[1],
        (number / 250) as u8,
        (number % 250) as u8 + 2,
    )
}

/// What a rack is used for.
fn role(number: u32) -> &'static str {
    match number / RACK % 10 {
        0 | 4 => "install",
        2 => "job",
        3 => "pool",
        _ => "spare",
    }
}

fn machine(number: u32, bootenv: &str, version: u32) -> Value {
    let ports = Value::from_iter((1..=4).map(|nic| {
        (
            format!("port{nic}"),
            json!({"match": {"macaddress": mac(number, nic)}}),
        )
    }));
    let bond = |first: u8| json!([format!("port{first}"), format!("port{}", first + 1)]);
    let parameters = json!({"mode": "802.3ad", "mii-monitor-interval": 100});
    json!({
        "kind": "machine", "name": format!("m{number}"), "bootenv": bootenv, "profiles": ["all"],
        "macs": Vec::from_iter((1..=4).map(|nic| mac(number, nic))),
        "labels": {"rack": format!("r{}", number / RACK), "role": role(number), "version": version.to_string()},
        "bmc": {"address": address([10, 200], number), "user": "root", "password": format!("secret-{number}")},
        "params": {
            "network": {"ethernets": ports, "bonds": {
                "front": {"interfaces": bond(1), "macaddress": mac(number, 1), "dhcp4": true, "parameters": parameters},
                "back": {"interfaces": bond(3), "addresses": [format!("{}/16", address([172, 16], number))], "parameters": parameters},
            }},
            "install-storage": [{"disks": {"size": "480GB"}, "count": 2, "raid": 1, "lvm": true, "volumes": [{"mount": "/"}]}],
        },
    })
}

fn site_file(numbers: Range<u32>, bootenv: &str, version: u32) -> String {
    let documents = numbers.map(|number| {
        let reservation = json!({"kind": "reservation", "address": address([10, 64], number), "machine": format!("m{number}")});
        format!("---\n{}\n---\n{reservation}\n", machine(number, bootenv, version))
    });
    documents.collect()
}

fn inventory(number: u32) -> AgentRequest {
    let disk = |at: u32| {
        let size = if at < 2 { 480_000 } else { 3_840_000 };
        json!({"name": format!("nvme{at}n1"), "size_mb": size, "model": "MZQL2", "serial": format!("D{number}-{at}"), "blank": true})
    };
    let nic = |nic: u8| json!({"name": format!("eth{nic}"), "mac": mac(number, nic), "driver": "ice", "speed_mbps": 25_000});
    let body = json!({"mac": mac(number, 1), "secret": format!("agent-{number}"), "hardware": {
        "vendor": "Acme", "model": "R1", "serial": format!("S{number}X"), "arch": "x86_64", "cores": 64, "memory_gb": 512,
        "firmware": "uefi", "disks": Vec::from_iter((0..8).map(disk)), "cards": Vec::from_iter((1..=4).map(nic)),
    }});
    AgentRequest {
        number,
        path: "report",
        login: "none".to_owned(),
        body,
    }
}

impl LargeSite {
    pub fn new(machines: u32) -> Result<Self> {
        let cluster = LabCluster::found(1)?;
        let (dir, node) = (cluster.lab().dir().to_owned(), cluster.node(0));
        let host = cluster
            .lab()
            .host("relay", Some(Ipv4Addr::new(10, 77, 0, 2)))?;
        host.play_network("10.64.0.0/14", &[node.host()])?;
        let relay = Port::relay(
            &host,
            &[node.address()],
            vec![RelayInfo::LinkSelection([10, 64, 0, 1].into())],
        )?;
        let rack = (RACK..2 * RACK).map(|number| format!("m{number},{}\n", mac(number, 1)));
        for (name, text) in [
            ("base.yaml", BASE.to_owned()),
            ("passphrase", "seven green herons fly south".to_owned()),
            ("new.yaml", site_file(0..machines, "discovery", 1)),
            ("site.yaml", site_file(0..machines, "local", 1)),
            ("changed.yaml", site_file(0..machines, "local", 2)),
            ("rack.yaml", site_file(RACK..2 * RACK, "local", 1)),
            (
                "rack.csv",
                format!("name,mac\n{}", rack.collect::<String>()),
            ),
        ] {
            fs::write(dir.join(name), text)?;
        }
        content::upload(&cluster, &dir.join("base.yaml"), "stand-in")?;
        let site = Self {
            cluster,
            relay,
            next_client: AtomicU32::new(machines),
        };
        for call in [
            "content install image pools",
            "apply -f base.yaml",
            "apply -f new.yaml",
        ] {
            site.call(call)?;
        }
        let clients = (0..machines).map(|number| Task::acquire(LabDhcpClient::numbered(1, number)));
        load::run(
            &site.relay,
            clients,
            Arrivals::InFlight(64),
            &Timeouts::rom(),
            |_| false,
        )?;
        site.send_as_agents(&host, &Vec::from_iter((0..machines).map(inventory)))?;
        site.call("apply -f site.yaml")?;
        site.call("machines install -l role=install --bootenv image --yes")?;
        site.cluster.upload_agent()?;
        let with_agents =
            (0..machines).filter(|number| role(*number) == "job" || number / RACK == 1);
        let enrollments: Result<Vec<_>> =
            with_agents.map(|number| site.enrollment(number)).collect();
        site.send_as_agents(&host, &enrollments?)?;
        site.call("run hello -l role=job --yes")?;
        site.call("machines offer -l role=pool --pool ci --yes")?;
        Ok(site)
    }

    /// The request by which the agent of a machine enrolls. Nothing follows it, so jobs wait.
    fn enrollment(&self, number: u32) -> Result<AgentRequest> {
        let command = self.cluster.enrollment(&format!("m{number}"))?;
        let value = |name| {
            command
                .split(' ')
                .find_map(|it| it.strip_prefix(name))
                .context("an unknown command")
        };
        let login = format!("{0}:{0}", value("MUSTER_MACHINE=")?);
        Ok(AgentRequest {
            number,
            path: "enroll",
            login,
            body: json!({"token": value("MUSTER_TOKEN=")?}),
        })
    }

    fn send_as_agents(&self, host: &LabHost, requests: &[AgentRequest]) -> Result<()> {
        let node = self.cluster.node(0);
        let config = |AgentRequest {
                          number,
                          path,
                          login,
                          body,
                      }: &AgentRequest| {
            let (from, body) = (address([10, 64], *number), Value::from(body.to_string()));
            let (ca, url) = (
                node.data_dir().join("ca.pem"),
                format!("https://{}:8092/agent/v1/{path}", node.address()),
            );
            format!(
                "url={url}\ninterface={from}\ncacert={}\noauth2-bearer={login}\nfail\ndata={body}\n",
                ca.display()
            )
        };
        let file = self.cluster.lab().dir().join("requests");
        for some in requests.chunks(500) {
            fs::write(
                &file,
                Vec::from_iter(some.iter().map(config)).join("next\n"),
            )?;
            run(host
                .command("curl")
                .args([
                    "-sS",
                    "--fail-early",
                    "--parallel",
                    "--parallel-max",
                    "16",
                    "--config",
                ])
                .arg(&file))?;
        }
        Ok(())
    }

    /// Runs one line of [`super::calls::ALL`].
    pub fn call(&self, line: &str) -> Result<()> {
        if let Some(path) = line.strip_prefix("GET ") {
            return self.read_pages(path);
        }
        let mut command = Command::new(node::binary()?);
        node::clean(&mut command).env("MUSTER_DATA_DIR", self.cluster.node(0).data_dir());
        command.args(
            line.split(' ')
                .map(|word| word.replace("description:", "description: ")),
        );
        let output = command.current_dir(self.cluster.lab().dir()).output()?;
        // These two say by their status what they have found.
        let reports = ["doctor", "status"].contains(&line);
        let said = [output.stderr, output.stdout];
        let said =
            said.map(|text| String::from_iter(text.iter().take(1000).copied().map(char::from)));
        ensure!(
            output.status.success() || reports,
            "{line}: {}: {said:?}",
            output.status
        );
        Ok(())
    }

    /// Reads all pages of a list, but only the first one of events.
    fn read_pages(&self, path: &str) -> Result<()> {
        let mut after = String::new();
        loop {
            let call = SocketCall {
                method: "GET",
                path: &format!("/api/v1/{path}{after}"),
                headers: vec![("Accept", "application/json".to_owned())],
                body: None,
            };
            let answer = call
                .ask(&self.cluster.node(0).socket(), Duration::from_secs(300))
                .map_err(|it| it.error)?;
            ensure!(answer.status == 200, "{path}: {}", answer.body);
            match serde_json::from_str::<Value>(&answer.body)?["next"].as_str() {
                Some(next) if !path.starts_with("events") => after = format!("&after={next}"),
                _ => return Ok(()),
            }
        }
    }

    /// A new client comes every 20 ms, until `is_done`.
    pub fn slowest_lease_ms(&self, is_done: impl Fn() -> bool) -> Result<f64> {
        let next = || (!is_done()).then(|| self.next_client.fetch_add(1, Ordering::Relaxed));
        let clients = std::iter::from_fn(next)
            .map(|number| Task::acquire(LabDhcpClient::numbered(1, number)));
        let began = Instant::now();
        let outcome = load::run(
            &self.relay,
            clients,
            Arrivals::PerSecond(50.0),
            &Timeouts::rom(),
            |_| false,
        )?;
        Ok(Summary::of(&outcome, &(began..Instant::now()))?
            .latency
            .max_ms)
    }
}
