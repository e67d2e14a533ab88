//! Three etcd members on loopback, and gRPC clients of the one that leads.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use muster_chaos::clients::tls::{Credentials, TlsTarget};
use rcgen::{BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair};
use tonic::transport::Channel;

use super::load::Caller;
use super::process::{Process, free_ports};
use super::{CHANNELS, VALUE_BYTES};

mod proto {
    #![allow(missing_docs, clippy::all)]
    tonic::include_proto!("etcdserverpb");
}
use proto::kv_client::KvClient;
use proto::maintenance_client::MaintenanceClient;

const TIMEOUT: Duration = Duration::from_secs(60);

/// How fast a lost leader is noticed.
#[derive(Clone, Copy)]
pub enum Timing {
    /// etcd's defaults: heartbeats every 100 ms, election after one to two seconds. With less it loses its leader under
    /// load.
    Default,
    /// Heartbeats every 60 ms, as Muster, and this election time-out in milliseconds. An election starts after once to
    /// twice that.
    Election(u16),
}

/// Three members.
pub struct EtcdCluster {
    members: Vec<EtcdMember>,
    credentials: Credentials,
}

struct EtcdMember {
    client: SocketAddr,
    process: Process,
}

impl EtcdCluster {
    /// Starts three members on empty directories; does not wait.
    pub fn start(dir: &Path, timing: Timing) -> Result<Self> {
        fs::create_dir_all(dir).with_context(|| format!("making {}", dir.display()))?;
        let credentials = certify(dir)?;
        let ports: [u16; 6] = free_ports()?;
        let (clients, peers) = ports.split_at(3);
        let url = |port: u16| format!("https://127.0.0.1:{port}");
        let initial: Vec<String> = peers
            .iter()
            .enumerate()
            .map(|(number, port)| format!("e{number}={}", url(*port)))
            .collect();
        let mut members = Vec::new();
        for (number, (client, peer)) in clients.iter().zip(peers).enumerate() {
            let name = format!("e{number}");
            let mut command = Command::new("etcd");
            command
                .arg("--data-dir")
                .arg(dir.join(&name))
                .args(["--name", &name])
                .args(["--listen-client-urls", &url(*client)])
                .args(["--advertise-client-urls", &url(*client)])
                .args(["--listen-peer-urls", &url(*peer)])
                .args(["--initial-advertise-peer-urls", &url(*peer)])
                .args(["--initial-cluster", &initial.join(",")])
                .args(["--logger", "zap", "--client-cert-auth"])
                .arg("--peer-client-cert-auth");
            if let Timing::Election(millis) = timing {
                command.args(["--heartbeat-interval", "60"]);
                command.args(["--election-timeout", &millis.to_string()]);
            }
            for (flag, file) in [
                ("--cert-file", "own.pem"),
                ("--key-file", "own.key"),
                ("--trusted-ca-file", "ca.pem"),
                ("--peer-cert-file", "own.pem"),
                ("--peer-key-file", "own.key"),
                ("--peer-trusted-ca-file", "ca.pem"),
            ] {
                command.arg(flag).arg(dir.join(file));
            }
            let log = dir.join(format!("{name}.log"));
            members.push(EtcdMember {
                client: SocketAddr::from((Ipv4Addr::LOCALHOST, *client)),
                process: Process::start(&name, command, &log)
                    .context("is etcd-server installed? `deploy/build/setup.sh bench` does")?,
            });
        }
        Ok(Self {
            members,
            credentials,
        })
    }

    /// Waits until a write through each member succeeds.
    pub async fn wait_serving(&self) -> Result<()> {
        for member in 0..self.members.len() {
            self.wait_member(member).await?;
        }
        Ok(())
    }

    /// Waits until a write through this member succeeds: then it has applied it, and all before.
    pub async fn wait_member(&self, member: usize) -> Result<()> {
        let start = Instant::now();
        loop {
            let attempt = async {
                let mut put = EtcdClient::new(self.channel(member).await?, 0, true);
                put.call().await
            };
            let failed = match tokio::time::timeout(Duration::from_secs(5), attempt).await {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(error)) => error,
                Err(late) => late.into(),
            };
            if start.elapsed() > TIMEOUT {
                return Err(failed.context("waiting for etcd"));
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    async fn channel(&self, member: usize) -> Result<Channel> {
        let address = self.members[member].client;
        let target = TlsTarget::new(address, "localhost", &self.credentials, b"h2")?;
        target.channel().await
    }

    /// The leader.
    pub async fn leader(&self) -> Result<usize> {
        let start = Instant::now();
        while start.elapsed() < TIMEOUT {
            for member in 0..self.members.len() {
                let Ok(channel) = self.channel(member).await else {
                    continue;
                };
                let mut maintenance = MaintenanceClient::new(channel);
                let Ok(status) = maintenance.status(proto::StatusRequest {}).await else {
                    continue;
                };
                let status = status.into_inner();
                let own = status.header.map(|header| header.member_id);
                if status.leader != 0 && own == Some(status.leader) {
                    return Ok(member);
                }
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        bail!("waited for etcd to have a leader");
    }

    /// The process of a member.
    pub fn process(&mut self, member: usize) -> &mut Process {
        &mut self.members[member].process
    }

    /// Clients of the leader that write, or read linearizably.
    pub async fn callers(&self, count: usize, write: bool) -> Result<Vec<EtcdClient>> {
        let leader = self.leader().await?;
        let mut channels = Vec::new();
        for _ in 0..CHANNELS.min(count) {
            channels.push(self.channel(leader).await?);
        }
        Ok((0..count)
            .zip(channels.into_iter().cycle())
            .map(|(number, channel)| EtcdClient::new(channel, number, write))
            .collect())
    }

    /// A client of this member.
    pub async fn session(&self, member: usize) -> Result<EtcdClient> {
        Ok(EtcdClient::new(self.channel(member).await?, 0, true))
    }
}

/// A client that puts or gets one key.
#[derive(Clone)]
pub struct EtcdClient {
    kv: KvClient<Channel>,
    key: Bytes,
    write: bool,
}

impl EtcdClient {
    fn new(channel: Channel, number: usize, write: bool) -> Self {
        // All read the same key.
        let key = format!("c{}", if write { number } else { 0 });
        Self {
            kv: KvClient::new(channel),
            key: key.into(),
            write,
        }
    }
}

impl Caller for EtcdClient {
    async fn call(&mut self) -> Result<()> {
        let key = self.key.clone();
        if self.write {
            let value = "v".repeat(VALUE_BYTES).into();
            self.kv.put(proto::PutRequest { key, value }).await?;
            return Ok(());
        }
        let request = proto::RangeRequest {
            key,
            serializable: false,
        };
        let found = self.kv.range(request).await?.into_inner();
        ensure!(found.count == 1, "{} keys were found", found.count);
        Ok(())
    }
}

/// One authority, and one certificate for members and clients alike.
fn certify(dir: &Path) -> Result<Credentials> {
    let ca_key = KeyPair::generate().context("making a key")?;
    let mut ca = CertificateParams::default();
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca_pem = ca
        .self_signed(&ca_key)
        .context("making an authority")?
        .pem();
    let issuer = Issuer::new(ca, ca_key);

    let key = KeyPair::generate().context("making a key")?;
    let names = ["localhost".to_owned(), "127.0.0.1".to_owned()];
    let mut params = CertificateParams::new(names).context("naming a certificate")?;
    params.extended_key_usages = vec![
        ExtendedKeyUsagePurpose::ServerAuth,
        ExtendedKeyUsagePurpose::ClientAuth,
    ];
    let own = params
        .signed_by(&key, &issuer)
        .context("making a certificate")?
        .pem();
    let key = key.serialize_pem();
    for (file, pem) in [("ca.pem", &ca_pem), ("own.pem", &own), ("own.key", &key)] {
        fs::write(dir.join(file), pem).with_context(|| format!("writing {file}"))?;
    }
    Ok(Credentials {
        ca: ca_pem,
        own: Some((own, key)),
    })
}
