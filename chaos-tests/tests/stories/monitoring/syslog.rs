//! A real rsyslog and a webhook get every entry of the audit record, also when the leader dies.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Child;

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{LabHost, wait_until};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use serde_json::{Value, json};

use crate::{TIMEOUT, with_logs};

const RECEIVERS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 9);

/// Runs until it is dropped.
struct Rsyslog(Child);

impl Rsyslog {
    /// Starts it with the configuration in the manual, and its files in `dir`.
    fn start(host: &LabHost, dir: &Path) -> Result<Self> {
        let manual = include_str!("../../../../docs/guides/automation/syslog.md");
        let config = manual
            .split("```")
            .find(|it| it.contains("imtcp"))
            .context("the manual's example")?;
        // The lab has no name server to ask for the names of clients.
        let config = config.replace("global(", "global(net.enableDNS=\"off\" ");
        let place = dir.to_string_lossy();
        fs::write(
            dir.join("rsyslog.conf"),
            config
                .replace("/etc/rsyslog.d", &place)
                .replace("/var/log", &place),
        )?;
        let child = host
            .command("rsyslogd")
            .args(["-n", "-iNONE", "-f"])
            .arg(dir.join("rsyslog.conf"))
            .spawn();
        child.map(Self).context("starting rsyslogd")
    }
}

impl Drop for Rsyslog {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Writes the files of a private authority and of the server. Returns the authority's certificate.
fn certify(dir: &Path) -> Result<String> {
    let (ca_key, key) = (KeyPair::generate()?, KeyPair::generate()?);
    let mut authority = CertificateParams::default();
    authority.distinguished_name.push(DnType::CommonName, "Lab");
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca = authority.self_signed(&ca_key)?.pem();
    let server = CertificateParams::new([RECEIVERS.to_string()])?
        .signed_by(&key, &Issuer::new(authority, ca_key))?;
    fs::write(dir.join("ca.pem"), &ca)?;
    fs::write(dir.join("server.pem"), server.pem())?;
    fs::write(dir.join("server.key"), key.serialize_pem())?;
    Ok(ca)
}

/// The next event that is posted, and the connection that waits for the answer.
fn posted(listener: &TcpListener) -> Result<(Value, TcpStream)> {
    let (stream, _) = wait_until("a webhook", TIMEOUT, || Ok(Some(listener.accept()?)))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut reader = BufReader::new(stream);
    let head: Vec<String> = reader
        .by_ref()
        .lines()
        .map_while(Result::ok)
        .take_while(|it| !it.is_empty())
        .collect();
    let length = head
        .iter()
        .find_map(|it| it.strip_prefix("content-length: "));
    let mut body = vec![0; length.context("a length")?.parse()?];
    reader.read_exact(&mut body)?;
    Ok((serde_json::from_slice(&body)?, reader.into_inner()))
}

/// Accepts events until `events` has `count` of them. Drops duplicates by their id, as a receiver does.
fn accept(listener: &TcpListener, events: &mut Vec<Value>, count: usize) -> Result<()> {
    for _ in 0..100 {
        let (event, mut stream) = posted(listener)?;
        stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n")?;
        if events.iter().all(|it| it["id"] != event["id"]) {
            events.push(event);
        }
        if events.len() == count {
            return Ok(());
        }
    }
    anyhow::bail!("only copies come after {events:?}")
}

fn wait_logged(dir: &Path, events: &[Value]) -> Result<()> {
    wait_until("rsyslog to have the same entries", TIMEOUT, || {
        let log = fs::read_to_string(dir.join("muster-audit.jsonl"))?;
        let entries = log
            .lines()
            .map(serde_json::from_str)
            .collect::<Result<Vec<Value>, _>>()?;
        ensure!(
            events.iter().all(|it| entries.contains(&it["data"])),
            "it has {log}"
        );
        Ok(Some(()))
    })
}

#[test]
#[ignore = "needs the lab"]
fn receivers_miss_nothing_when_the_leader_dies() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let (host, dir) = (
            cluster.lab().host("receivers", Some(RECEIVERS))?,
            cluster.lab().dir(),
        );
        let settings =
            json!({"kind": "settings", "syslog": {"address": RECEIVERS, "ca": certify(dir)?}});
        let rsyslog = Rsyslog::start(&host, dir)?;
        let listener = host.inside(|| Ok(TcpListener::bind((RECEIVERS, 80))?))?;
        listener.set_nonblocking(true)?;

        // The secret comes from a file of its own.
        let hook = json!({"kind": "webhook", "name": "cmdb", "url": format!("http://{RECEIVERS}/"), "events": "profile"});
        let (site, secrets) = (
            json!([settings, hook]).to_string(),
            dir.join("secrets.yaml"),
        );
        let refused = cluster.node(0).cli_with(&["apply", "-f", "-"], &site)?;
        ensure!(refused.stderr.contains("--secrets FILE"), "{refused:?}");
        fs::write(&secrets, "kind: webhook\nname: cmdb\nsecret: hush\n")?;
        cluster
            .node(0)
            .cli_with(
                &["apply", "-f", "-", "--secrets", &secrets.to_string_lossy()],
                &site,
            )?
            .ok()?;

        let create = |name: &str| cluster.apply(&format!("kind: profile\nname: {name}\n"));
        let mut events = Vec::new();
        create("before")?;
        accept(&listener, &mut events, 1)?;
        wait_logged(dir, &events)?;

        // Neither receiver has taken this entry when the leader dies.
        drop(rsyslog);
        create("during")?;
        let _unanswered = posted(&listener)?;
        let leader = cluster.wait_leader(TIMEOUT)?;
        cluster.node(leader).kill()?;
        let _rsyslog = Rsyslog::start(&host, dir)?;
        cluster.wait_leader(TIMEOUT)?;
        create("after")?;
        accept(&listener, &mut events, 3)?;
        let keys: Vec<_> = events.iter().map(|it| it["data"]["key"].clone()).collect();
        ensure!(keys == ["before", "during", "after"], "{keys:?}");
        wait_logged(dir, &events)?;

        cluster.node(leader).start()?;
        cluster.wait_settled(TIMEOUT)?;
        invariant::same_everywhere(&cluster)
    })
}
