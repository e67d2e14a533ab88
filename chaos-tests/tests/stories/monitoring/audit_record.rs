//! The audit record stays whole through an upgrade, many leases, restarts, a damaged file, and a backup and restore.
//! It takes little memory however long it is.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port, load};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::socket::SocketCall;
use muster_chaos::lab::{Lab, wait_until};
use serde_json::{Value, json};

use crate::upgrade::{Binaries, finalize};
use crate::{TIMEOUT, release_until, with_logs};

const SITE: &str = "\
{kind: subnet, name: lab, cidr: 10.77.0.0/16, pools: [10.77.64.0-10.77.127.255], lease_secs: 3600}
---
{kind: user, name: alice, password: correct horse, roles: [admin]}
";

/// How many clients have a lease at the same time.
const AT_ONCE: u32 = 50;

#[test]
#[ignore = "needs the lab"]
fn the_record_stays_whole_and_says_who_removed_the_node() -> Result<()> {
    // Small limits make small files.
    let limits =
        "{kind: settings, name: cluster, journal: {audit_entries: 1000, lease_bytes: 200000}}";
    stays_whole(600, 3, Some(limits))
}

/// Runs the story with `leases` leases, and `hundreds` × 100 changes after the removal.
fn stays_whole(leases: u32, hundreds: u32, settings: Option<&str>) -> Result<()> {
    let Binaries { old, new } = Binaries::both()?;
    let dir = tempfile::tempdir()?;
    let [backup, passphrase] =
        ["backup", "passphrase"].map(|name| dir.path().join(name).display().to_string());
    fs::write(&passphrase, "correct horse\n")?;
    let with_backup = |node: &LabNode, verb: &str| {
        let done: Value = node
            .cli(&[verb, &backup, "--passphrase-file", &passphrase])?
            .json()?;
        ensure!(done["journal_missing"] == json!([]), "{done:#}");
        Ok(())
    };

    let cluster = LabCluster::found_with(4, &old)?;
    let head = with_logs(&cluster, || {
        cluster.apply(SITE)?;
        for node in cluster.nodes() {
            node.stop(TIMEOUT)?;
            node.set_binary(&new);
            node.start()?;
            cluster.wait_settled(TIMEOUT)?;
        }
        finalize(&cluster)?;
        if let Some(settings) = settings {
            cluster.apply(settings)?;
        }
        cluster.transfer(0)?;
        cluster.node(3).stop(TIMEOUT)?;
        remove_as_alice(cluster.node(1))?;
        let report: Value = cluster.cli(&["audit", "verify"])?.json()?;
        let head = report["head"].as_str().context("no head")?.to_owned();
        // So the removal is sealed into a file, too.
        (0..hundreds).try_for_each(|version| write_profiles(cluster.node(0), 100, version))?;

        take_and_release(&cluster, leases)?;
        for node in &cluster.nodes()[..3] {
            node.kill()?;
            node.start()?;
            cluster.wait_settled(TIMEOUT)?;
        }
        cluster
            .running()
            .try_for_each(|node| check(node, &head, leases))?;
        invariant::same_everywhere(&cluster)?;

        // Only the last node keeps good files.
        for node in &cluster.nodes()[..2] {
            for file in blobs(node)? {
                fs::write(&file, vec![0; fs::read(&file)?.len()])?;
            }
        }
        let damaged = cluster.node(0);
        check_remover(damaged)?;
        with_backup(damaged, "backup")?;
        cluster.node(2).stop(TIMEOUT)?;
        let (status, body) = damaged.get("/api/v1/audit?kind=node")?;
        ensure!(
            status == 503 && body.contains("n3 may have the file"),
            "{body}"
        );
        cluster.node(2).start()?;
        cluster.wait_settled(TIMEOUT)?;
        let found = damaged.cli(&["audit", "verify"])?;
        ensure!(
            found.code == 1 && found.stderr.contains("was changed on node n1"),
            "{found:?}"
        );
        check(damaged, &head, leases)?;
        Ok(head)
    })?;
    drop(cluster);

    let mut cluster = LabCluster::empty(Lab::new()?);
    let founder = cluster.prepare_founder()?;
    with_backup(cluster.node(founder), "restore")?;
    cluster.node(founder).start()?;
    cluster.node(founder).wait_serving(TIMEOUT)?;
    cluster.add_joiner()?;
    cluster.add_joiner()?;
    with_logs(&cluster, || {
        cluster.wait_settled(TIMEOUT)?;
        cluster.running().try_for_each(wait_files)?;
        the_only_copy_stays(&cluster)?;
        cluster.node(founder).stop(TIMEOUT)?;
        cluster.wait_settled(TIMEOUT)?;
        cluster
            .running()
            .try_for_each(|node| check(node, &head, leases))
    })
}

/// The first node cannot be removed while the others cannot store the files.
fn the_only_copy_stays(cluster: &LabCluster) -> Result<()> {
    let (first, mut blocked) = (cluster.node(0), BTreeSet::new());
    for node in &cluster.nodes()[1..] {
        node.stop(TIMEOUT)?;
        for file in blobs(node)? {
            let folder = file.parent().context("no folder")?;
            if blocked.insert(folder.to_owned()) {
                fs::remove_dir_all(folder)?;
                fs::write(folder, "")?;
            }
        }
        node.start()?;
        cluster.wait_settled(TIMEOUT)?;
    }
    wait_until("the doctor to miss the files", TIMEOUT, || {
        let findings = first.cli(&["doctor"])?.stdout;
        Ok((findings.matches("the node lacks").count() == 2).then_some(()))
    })?;
    let refused = first.cli(&["cluster", "remove", first.name(), "--wait", "1s"])?;
    ensure!(
        refused.code != 0 && refused.stderr.contains("audit-1 to"),
        "{refused:?}"
    );
    blocked.iter().try_for_each(fs::remove_file)?;
    cluster.running().try_for_each(wait_files)
}

fn remove_as_alice(follower: &LabNode) -> Result<()> {
    let (ca, url) = (
        follower.data_dir().join("ca.pem"),
        format!("https://{}:8092/api/v1/nodes/n4", follower.address()),
    );
    let call = [
        "--cacert",
        &ca.display().to_string(),
        "--user",
        "alice:correct horse",
        "-X",
        "DELETE",
        &url,
    ];
    crate::curl(follower.host(), &call).map(drop)
}

fn take_and_release(cluster: &LabCluster, leases: u32) -> Result<()> {
    let relay = cluster.lab().host("relay", Some([10, 77, 0, 2].into()))?;
    // A second, slow node could bind an address again after its release, which would be one more lease.
    let port = Port::relay(&relay, &[cluster.node(1).address()], Vec::new())?;
    for round in 0..leases / AT_ONCE {
        // 10,000 machines take turns.
        let clients: Vec<LabDhcpClient> = (0..AT_ONCE)
            .map(|n| LabDhcpClient::numbered(7, (round * AT_ONCE + n) % 10_000))
            .collect();
        let given = load::acquire(&port, &clients, 32, |_| false)?.given;
        ensure!(
            given.len() == clients.len(),
            "only {} clients were served",
            given.len()
        );
        let applied = cluster
            .running()
            .map(|node| Ok(node.quick_status()?.revision))
            .collect::<Result<Vec<u64>>>()?;
        cluster
            .node(0)
            .wait_applied(applied.into_iter().max().unwrap_or_default(), TIMEOUT)?;
        let release = || {
            given.iter().try_for_each(|it| {
                port.send(
                    &LabDhcpClient::new(it.mac)
                        .release(it.address, it.server.context("no server")?),
                )
            })
        };
        release_until("all addresses to be released", release, || {
            Ok(cluster.node(0).metric("muster_dhcp_leases{")? == 0.0)
        })?;
    }
    Ok(())
}

/// Adds `count` entries to the record, provided that each call has another `version`.
fn write_profiles(node: &LabNode, count: u32, version: u32) -> Result<()> {
    let profiles = (0..count).map(
        |n| json!({"kind": "profile", "name": format!("p{n}"), "params": {"version": version}}),
    );
    let call = SocketCall {
        method: "POST",
        path: "/api/v1/apply",
        body: Some(Value::from_iter(profiles).to_string()),
        ..SocketCall::default()
    };
    let answer = call
        .ask(&node.socket(), TIMEOUT)
        .map_err(|failed| failed.error)?;
    ensure!(answer.status == 200, "{}", answer.body);
    Ok(())
}

fn blobs(node: &LabNode) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for fan in fs::read_dir(node.data_dir().join("artifacts"))? {
        for file in fs::read_dir(fan?.path())? {
            files.push(file?.path());
        }
    }
    Ok(files)
}

fn wait_files(node: &LabNode) -> Result<()> {
    wait_until("a node to have the files of the journal", TIMEOUT, || {
        let is_sealed = node.metric("muster_journal_bytes{stream=\"leases\"}")? > 0.0;
        Ok((is_sealed && node.metric("muster_journal_files_missing")? == 0.0).then_some(()))
    })
}

fn check(node: &LabNode, head: &str, leases: u32) -> Result<()> {
    wait_files(node)?;
    let report: Value = node.cli(&["audit", "verify", "--head", head])?.json()?;
    let (audit, tenures) = (&report["streams"][0], &report["streams"][3]);
    ensure!(
        audit["first"] == 1 && audit["files"] != 0 && tenures["entries"] == leases,
        "{report:#}"
    );
    check_remover(node)
}

fn check_remover(node: &LabNode) -> Result<()> {
    let found: Vec<Value> = node
        .cli(&[
            "audit", "list", "--kind", "nodes", "--key", "n4", "--action", "deleted",
        ])?
        .json()?;
    ensure!(
        matches!(&found[..], [it] if it["actor"] == "alice" && it["origin"]["node"] == "n2"),
        "{found:#?}"
    );
    Ok(())
}

/// Too short to compare memory, which the long variant does.
#[test]
#[ignore = "needs the lab"]
fn a_record_of_thousands_of_entries_is_sealed_and_verified() -> Result<()> {
    memory_growth(1, 12).map(drop)
}

/// The buffers of RocksDB rise and fall by 50 MB, so the size of the heap is the median of so many rounds.
const ROUNDS_MEASURED: u32 = 1000;

/// The resident megabytes of a node's heap. That leaves out its program, which the kernel drops and reloads.
fn heap_megabytes(node: &LabNode) -> Result<f64> {
    Ok(f64::from(u32::try_from(node.memory_kib("RssAnon")?)?) * 1024.0 / 1e6)
}

/// Writes 200 entries in each round. Returns the megabytes by which the heap grew after the warm-up.
fn memory_growth(warm_up: u32, rounds: u32) -> Result<f64> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let node = cluster.node(0);
        let megabytes_after = |versions: std::ops::Range<u32>| {
            let mut samples = Vec::new();
            for version in versions.clone() {
                write_profiles(node, 200, version)?;
                let left = versions.end - version;
                if left < ROUNDS_MEASURED && left % 25 == 1 {
                    samples.push(heap_megabytes(node)?);
                }
            }
            wait_until("the tail to be sealed", TIMEOUT, || {
                Ok((node.metric("muster_journal_tail_bytes")? < f64::from(1 << 20)).then_some(()))
            })?;
            samples.sort_by(f64::total_cmp);
            anyhow::Ok(samples[samples.len() / 2])
        };
        let empty = heap_megabytes(node)?;
        // The events fill up first, as they do without an audit log.
        let before = megabytes_after(0..warm_up)?;
        let after = megabytes_after(warm_up..warm_up + rounds)?;
        let report: Value = node.cli(&["audit", "verify"])?.json()?;
        let entries = &report["streams"][0]["entries"];
        let disk = node.metric("muster_journal_bytes")? / 1e6;
        println!(
            "{entries} entries take {disk:.1} MB on disk; heap: {empty:.1} MB empty, {before:.1} MB warm, {after:.1} MB now"
        );
        ensure!(
            entries.as_u64() >= Some(u64::from(rounds) * 200),
            "{report:#}"
        );
        Ok(after - before)
    })
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn the_record_stays_whole_with_100_000_leases() -> Result<()> {
        stays_whole(100_000, 21, None)
    }

    /// Needs a release build to end within minutes.
    #[test]
    #[ignore = "needs the lab"]
    fn a_long_record_takes_little_memory() -> Result<()> {
        let grown = memory_growth(3000, 5000)?;
        // The index of keys has two numbers of four bytes for each entry.
        ensure!(grown < 20.0 + 8.0, "the heap grew by {grown:.1} MB");
        Ok(())
    }
}
