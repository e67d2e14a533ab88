//! A site with numbered machines, and ways to look at it.

use muster_raft::Cluster;
use muster_storage::command::{Bind, DiscoveryCommand};
use muster_storage::model::{Attempt, InstallStatus, InstallVerdict};
use muster_storage::{Command, State};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{Api, client};

pub fn mac(number: usize) -> String {
    format!("52:54:00:00:{:02x}:{:02x}", number >> 8, number & 255)
}

/// Machine `mN`. Those with odd numbers are in rack `r1`, the others in `r0`.
pub fn machine(number: usize) -> Value {
    json!({"kind": "machine", "name": format!("m{number}"), "macs": [mac(number)],
        "labels": {"rack": format!("r{}", number % 2), "slot": number.to_string()}})
}

/// A path of the API with its query.
pub fn url(path: &str, query: &[(&str, &str)]) -> String {
    let url = reqwest::Url::parse_with_params("https://node", query).unwrap();
    format!("/api/v1/{path}?{}", url.query().unwrap_or_default())
}

/// A field of each item of an answer, joined by spaces.
pub fn column(answer: &Value, field: &str) -> String {
    let items = answer["items"].as_array().unwrap().iter();
    items
        .map(|item| item[field].as_str().unwrap_or("-"))
        .collect::<Vec<_>>()
        .join(" ")
}

impl Api {
    /// Machines `m1` to `mN`, a subnet, the installer `deb` and the secure param `secret`.
    pub async fn with_machines(count: usize) -> Self {
        Self::with_machines_on(Cluster::solo().await, count).await
    }

    pub async fn with_machines_on(cluster: Cluster, count: usize) -> Self {
        let api = Self::on(cluster);
        api.call("PUT", "/api/v1/artifacts/vmlinuz", &[], "kernel")
            .await
            .expect(201);
        let base = [
            json!({"kind": "bootenv", "name": "deb", "kernel": "vmlinuz", "installs": true,
                "kernel_args": "rack={{ machine.labels.rack }}"}),
            json!({"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.90-10.77.0.109"]}),
            json!({"kind": "param", "name": "secret", "secure": true}),
        ];
        api.apply(&(1..=count).map(machine).chain(base).collect())
            .await
            .expect(200);
        api
    }

    pub async fn lease(&self, number: usize, host: u8) {
        let mut client = client(&mac(number));
        client.client_id =
            Some(serde_json::from_value(json!(format!("01:{}", mac(number)))).unwrap());
        let bind = Bind {
            client,
            address: [10, 77, 0, host].into(),
            node: self.cluster.node_id(),
            sent: None,
        };
        self.propose(Command::Bind(Box::new(bind))).await;
    }

    /// The agent of `mN` reports disks with these serials. They have data.
    pub async fn report_disks(&self, number: usize, serials: &[&str]) {
        let disks = serials
            .iter()
            .zip('a'..)
            .map(|(serial, letter)| json!({"name": format!("sd{letter}"), "serial": serial, "size_mb": 480_000}));
        let report = json!({"mac": mac(number), "address": "10.77.0.90", "agent": "07".repeat(32),
            "hardware": {"disks": Vec::from_iter(disks)}});
        let machine = self
            .cluster
            .read(|state| state.machine(&format!("m{number}")).unwrap().uuid);
        let inventory = DiscoveryCommand::Inventory {
            machine,
            sighting: serde_json::from_value(report).unwrap(),
        };
        self.propose(inventory.into()).await;
    }

    pub async fn lock(&self, name: &str) {
        self.put(&format!("/api/v1/machines/{name}/lock"), &json!({}))
            .await
            .expect(200);
    }

    pub async fn install(&self, name: &str) {
        self.post(
            &format!("/api/v1/machines/{name}/install"),
            &json!({"bootenv": "deb"}),
        )
        .await
        .expect(201);
    }

    /// The machine boots its installer. Returns its UUID, and the attempt that has begun.
    pub async fn start_install(&self, name: &str) -> (Uuid, Attempt) {
        let install = self
            .cluster
            .read(|state| state.install(state.machine(name)?.uuid).cloned())
            .unwrap();
        let (machine, node) = (install.machine, self.cluster.node_id());
        let attempt = |number| Attempt {
            order: install.order,
            number,
        };
        self.propose(Command::OpenAttempt {
            machine,
            read: attempt(0),
            started: false,
            node,
        })
        .await;
        (machine, attempt(1))
    }

    /// The machine boots its installer, which reports.
    pub async fn finish_install(&self, name: &str, status: InstallStatus, report: &str) {
        let (machine, attempt) = self.start_install(name).await;
        let verdict = Some(InstallVerdict { attempt, status });
        self.propose(Command::Report {
            machine,
            body: report.to_owned(),
            verdict,
            node: None,
        })
        .await;
    }

    pub async fn change(&self, name: &str, fields: Value) {
        self.patch(&format!("/api/v1/machines/{name}"), &fields)
            .await
            .expect(200);
    }

    /// The names of the machines that meet a condition.
    pub async fn names(&self, condition: &str) -> String {
        let found = self
            .get(&url("search/machines", &[("where", condition)]))
            .await;
        column(&found.expect(200).json(), "name")
    }

    pub fn revision(&self) -> u64 {
        self.cluster.read(State::revision).0
    }
}
