//! A cluster of one with a boot service, and objects to serve.

#![allow(dead_code, missing_docs, clippy::unwrap_used, clippy::expect_used)]

pub mod http;
pub mod iso;
pub mod pcap;
pub mod quorum;
pub mod tftp;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use muster_node::boot;
use muster_node::spans::Spans;
use muster_raft::Cluster;
use muster_storage::command::{Bind, DhcpClient, PutMode};
use muster_storage::model::{Artifact, NodeId, Object, Sha256};
use muster_storage::{Actor, Command, Proposal, ProposalOutcome, RequestId};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

pub use http::BootHttpAnswer;

pub const MAC: &str = "52:54:00:00:00:50";
pub const UUID: &str = "6ba7b810-9dad-11d1-80b4-00c04fd430c8";

/// Where the node says that it is: clients may have any other address of 127.0.0.0/8.
pub const NODE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 254);

/// Ends with the test.
pub struct BootTestSite {
    pub cluster: Cluster,
    pub address: SocketAddr,
    /// Base URL as scripts have it.
    pub url: String,
    pub stop: CancellationToken,
    pub dir: tempfile::TempDir,
    pub recorder: boot::Recorder,
    pub isos: boot::Isos,
    service: tokio::task::JoinHandle<()>,
}

impl BootTestSite {
    pub async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let cluster = Cluster::solo_in(dir.path()).await;
        Self::on(cluster, dir).await
    }

    pub async fn on(cluster: Cluster, dir: tempfile::TempDir) -> Self {
        let loaders = dir.path().join("loaders");
        std::fs::create_dir_all(loaders.join("subdir")).unwrap();
        std::fs::write(loaders.join("undionly.kpxe"), "loader").unwrap();
        std::fs::create_dir(dir.path().join("secret")).unwrap();
        std::fs::write(dir.path().join("secret/key"), "secret").unwrap();
        let mut member = cluster.read(|state| state.members().next().unwrap().clone());
        (member.address, member.identifiers) = (NODE.into(), vec![NODE]);
        let url = SocketAddr::new(member.address, member.boot_port);
        let url = format!("http://{url}");
        propose(&cluster, Command::UpdateMember(Box::new(member))).await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let stop = CancellationToken::new();
        let recorder = boot::Recorder::start(cluster.clone(), Spans::default(), stop.clone());
        let isos = boot::Isos::default();
        let options = boot::BootServiceOptions {
            isos: isos.clone(),
            boot_port: address.port(),
            advertise: IpAddr::V4(Ipv4Addr::LOCALHOST),
            loader_dir: loaders,
            recorder: recorder.clone(),
        };
        let service = boot::serve_on(listener, cluster.clone(), options, stop.clone());
        let service = tokio::spawn(service);
        Self {
            cluster,
            address,
            url,
            stop,
            dir,
            recorder,
            isos,
            service,
        }
    }

    pub fn loaders(&self) -> std::path::PathBuf {
        self.dir.path().join("loaders")
    }

    pub async fn get(&self, path: &str) -> BootHttpAnswer {
        self.send("GET", path, &[], b"").await
    }

    pub async fn send(
        &self,
        method: &str,
        path: &str,
        headers: &[&str],
        body: &[u8],
    ) -> BootHttpAnswer {
        let mut connection = http::BootHttpConnection::open(self.address).await;
        connection.send(method, path, headers, body).await
    }

    /// Waits for the service to have stopped.
    pub async fn ended(self) {
        tokio::time::timeout(Duration::from_secs(5), self.service)
            .await
            .expect("it stops")
            .unwrap();
    }

    pub async fn propose(&self, command: Command) -> ProposalOutcome {
        propose(&self.cluster, command).await
    }

    /// Writes an object given as `{"KIND": {…}}`.
    pub async fn apply(&self, json: &str) {
        let object: Object = serde_json::from_str(json).unwrap();
        let mode = PutMode::Apply;
        self.propose(Command::Put { object, mode }).await;
    }

    /// Stores bytes as an artifact.
    pub async fn artifact(&self, path: &str, bytes: &[u8]) -> Sha256 {
        let mut writer = self.cluster.blobs().writer().unwrap();
        writer.write(bytes).unwrap();
        let (sha256, size) = writer.finish(None).unwrap();
        let path = path.to_owned();
        let object = Object::Artifact(Artifact {
            path,
            sha256,
            size,
            ..Artifact::default()
        });
        let mode = PutMode::Apply;
        self.propose(Command::Put { object, mode }).await;
        sha256
    }

    /// Machine `m1` with bootenv `lab`; its artifacts are not made.
    pub async fn lab_machine(&self) {
        for object in [
            r#"{"template": {"name": "hello.cfg", "contents": "hello {{ machine.name }} color {{ params.color }}\n"}}"#.to_owned(),
            r#"{"bootenv": {"name": "lab", "kernel": "lab/vmlinuz", "initrds": ["lab/initrd.img"],
                "kernel_args": "console=ttyS0 report={{ machine.url }}/report",
                "files": [{"path": "hello.cfg", "template": "hello.cfg"}]}}"#.to_owned(),
            format!(r#"{{"machine": {{"name": "m1", "macs": ["{MAC}"], "uuid": "{UUID}", "bootenv": "lab", "params": {{"color": "blue"}}}}}}"#),
        ] {
            self.apply(&object).await;
        }
    }

    /// The same with what it boots, and with the address of the tests' own client.
    pub async fn lab(&self) {
        self.artifact("lab/vmlinuz", b"kernel").await;
        self.artifact("lab/initrd.img", b"initrd").await;
        self.lab_machine().await;
        self.lease("127.0.0.1", MAC).await;
    }

    /// Leases an address of 127.0.0.0/8.
    pub async fn lease(&self, address: &str, mac: &str) {
        self.apply(r#"{"subnet": {"name": "loopback", "cidr": "127.0.0.0/8", "pools": ["127.0.0.1-127.0.0.9"]}}"#).await;
        self.lease_in(address, mac).await;
    }

    /// Leases an address of a subnet that is there.
    pub async fn lease_in(&self, address: &str, mac: &str) {
        let address: Ipv4Addr = address.parse().unwrap();
        let client = DhcpClient {
            mac: Some(mac.parse().unwrap()),
            client_id: None,
            boots: true,
            link: vec![address],
            requested: Some(address),
            lease_secs: None,
            hostname: None,
            relay: None,
            traits: Default::default(),
        };
        let bind = Bind {
            client,
            address,
            node: NodeId(1),
            sent: None,
        };
        self.propose(Command::Bind(Box::new(bind))).await;
    }

    /// What machine `m1` reported last.
    pub async fn report(&self) -> Option<String> {
        let machine = UUID.parse().unwrap();
        self.cluster
            .read(|state| state.report(machine).map(|report| report.body.clone()))
    }
}

async fn propose(cluster: &Cluster, command: Command) -> ProposalOutcome {
    propose_as(cluster, "test", command).await
}

pub async fn propose_as(cluster: &Cluster, actor: &str, command: Command) -> ProposalOutcome {
    let proposal = Proposal::new(RequestId(Uuid::new_v4()), Actor(actor.to_owned()), command);
    let outcome = cluster.propose(proposal).await.unwrap();
    assert!(outcome.result.is_ok(), "{outcome:?}");
    outcome
}

/// A file in a directory, made with its parents.
pub fn write(dir: &Path, name: &str, contents: &str) {
    let path = dir.join(name);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, contents).unwrap();
}

/// Waits until it is so.
pub async fn until(what: &str, is_so: impl Fn() -> bool) {
    let waiting = async {
        while !is_so() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let waited = tokio::time::timeout(Duration::from_secs(30), waiting).await;
    waited.unwrap_or_else(|_| panic!("{what}"));
}
