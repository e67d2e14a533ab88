//! A cluster is upgraded from the last release, one node at a time, half way back and forward again, while machines
//! boot and an operator writes. No boot fails, no acknowledged write is lost, and no write needs more than one retry.
//! An install that the old version has stored boots after `finalize`. Each version reads the other's backups and snapshots.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::clients::fleet::{self, FleetPlan};
use muster_chaos::clients::one_address::OneAddress;
use muster_chaos::clients::writers::Acknowledged;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::{Lab, content, virtual_ip, wait_until};
use serde_json::Value;

use super::{Binaries, finalize};
use crate::{MAC, TIMEOUT, reporting_installer, with_logs};

/// The machine whose install is requested before the upgrade, and boots after it.
const LATE: &str = "late";

/// How a node is taken down.
#[derive(Clone, Copy, Debug)]
pub enum Swap {
    /// As the documentation says.
    Drained,
    /// As a power cut does.
    Killed,
}

/// One way through the upgrade.
#[derive(Clone, Copy, Debug)]
struct Variant {
    /// Indexes of the nodes, in the order in which they are upgraded.
    order: [usize; 3],
    /// Whether the first of them leads, or the last.
    leader_first: bool,
    /// How nodes are taken down, in turns.
    swaps: [Swap; 2],
}

/// The leader goes first, and every second node is killed.
fn leader_first(order: [usize; 3]) -> Result<()> {
    upgrade(Variant {
        order,
        leader_first: true,
        swaps: [Swap::Killed, Swap::Drained],
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_cluster_is_upgraded_while_it_serves() -> Result<()> {
    leader_first([1, 0, 2])
}

mod long {
    use super::*;

    cases! {
        in_order_n1_n2_n3: both_ways([0, 1, 2]);
        in_order_n1_n3_n2: both_ways([0, 2, 1]);
        in_order_n2_n1_n3: both_ways([1, 0, 2]);
        in_order_n2_n3_n1: both_ways([1, 2, 0]);
        in_order_n3_n1_n2: both_ways([2, 0, 1]);
        in_order_n3_n2_n1: both_ways([2, 1, 0]);
    }

    fn both_ways(order: [usize; 3]) -> Result<()> {
        upgrade(Variant {
            order,
            leader_first: false,
            swaps: [Swap::Drained; 2],
        })
        .context("with the leader last")?;
        leader_first(order).context("with the leader first")
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_virtual_ip_goes_from_version_to_version() -> Result<()> {
    /// The node that is not upgraded. It has the highest id, so it takes the address from those that drain.
    const OLD: usize = 2;
    let Binaries { old, new } = Binaries::both()?;
    let cluster = LabCluster::found_with(3, &old)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        virtual_ip::set(&cluster)?;
        let clients = OneAddress::new(&cluster)?;
        let wait_served_by = |nodes: &[usize]| -> Result<()> {
            wait_until("the address to move", TIMEOUT, || {
                let holder = virtual_ip::holder(&cluster)?;
                Ok(nodes.contains(&holder).then_some(()))
            })?;
            clients.wait_served()
        };
        let upgraded = [0, 1];
        for node in upgraded {
            swap(&cluster, node, &new, Swap::Drained)?;
            clients.wait_served()?;
        }
        cluster.node(OLD).kill()?;
        wait_served_by(&upgraded)?;

        cluster.node(OLD).start()?;
        cluster.wait_settled(TIMEOUT)?;
        for node in upgraded {
            cluster.node(node).stop(TIMEOUT)?;
        }
        wait_served_by(&[OLD])
    })
}

/// The log of a restored cluster begins after the backup, so a joining node gets a snapshot.
#[test]
#[ignore = "needs the lab"]
fn backups_and_snapshots_go_from_version_to_version() -> Result<()> {
    let Binaries { old, new } = Binaries::both()?;
    let dir = tempfile::tempdir().context("making a directory")?;
    let place = |name: &str| dir.path().join(name).display().to_string();
    let passphrase = place("passphrase");
    fs::write(&passphrase, "correct horse\n").context("writing the passphrase")?;
    let sealed =
        |verb: &str, file: &str| [verb, file, "--passphrase-file", &passphrase].map(str::to_owned);

    let first = LabCluster::found_with(1, &old)?;
    first.apply("kind: profile\nname: kept\n")?;
    let backup = place("backup");
    call(first.node(0), &sealed("backup", &backup))?;
    drop(first);

    for (giver, taker) in [(&old, &new), (&new, &old)] {
        let mut cluster = restored(giver, giver, &sealed("restore", &backup))?;
        let joiner = cluster.prepare_joiner()?;
        with_logs(&cluster, || {
            let node = cluster.node(joiner);
            // An older leader admits no newer node. So this one reads the snapshot from its disk, in place of lost rows.
            node.set_binary(&old);
            node.start()?;
            cluster.wait_settled(TIMEOUT)?;
            node.kill()?;
            fs::remove_dir_all(node.data_dir().join("state")).context("removing the rows")?;
            node.set_binary(taker);
            node.start()?;
            cluster.wait_settled(TIMEOUT)?;
            call(node, &["profiles", "get", "kept"])?;
            let log = node.log();
            ensure!(log.matches("installed a snapshot").count() >= 2, "{log}");
            invariant::same_everywhere(&cluster)
        })
        .with_context(|| format!("from {} to {}", giver.display(), taker.display()))?;
        let again = place(&format!("of {}", taker.display()).replace('/', "-"));
        call(cluster.node(0), &sealed("backup", &again))?;
        drop(cluster);
        // Only the new version reads its backups, but both run what it restores.
        let back = restored(&new, taker, &sealed("restore", &again))?;
        call(back.node(0), &["profiles", "get", "kept"])?;
    }
    Ok(())
}

/// Restores a cluster of one with one binary, and runs it with another.
fn restored(restorer: &Path, runner: &Path, restore: &[String]) -> Result<LabCluster> {
    let mut cluster = LabCluster::empty(Lab::new()?);
    let founder = cluster.prepare_founder()?;
    let node = cluster.node(founder);
    node.set_binary(restorer);
    call(node, restore)?;
    node.set_binary(runner);
    node.start()?;
    node.wait_serving(TIMEOUT)?;
    Ok(cluster)
}

fn call(node: &LabNode, arguments: &[impl AsRef<str>]) -> Result<()> {
    let arguments: Vec<&str> = arguments.iter().map(AsRef::as_ref).collect();
    node.cli(&arguments)?.ok().map(drop)
}

fn upgrade(variant: Variant) -> Result<()> {
    let binaries = Binaries::both()?;
    let cluster = LabCluster::found_with(3, &binaries.old)?;
    with_logs(&cluster, || {
        let old_schema = schema(cluster.node(0))?;
        let [first, second, third] = variant.order;
        cluster.transfer(if variant.leader_first { first } else { third })?;
        let plan = FleetPlan {
            machines: 60,
            spread: Duration::from_secs(30),
            kill_at: None,
            timeout: Duration::from_secs(300),
        };
        let (report, written) = fleet::boot_while(&cluster, &plan, |_| {
            request_install(&cluster)?;
            writing(&cluster, || {
                let Binaries { old, new } = &binaries;
                let steps = [
                    (first, new),
                    (second, new),
                    (second, old),
                    (second, new),
                    (third, new),
                ];
                for ((node, binary), how) in steps.into_iter().zip(variant.swaps.iter().cycle()) {
                    swap(&cluster, node, binary, *how)?;
                }
                Ok(())
            })
        })?;
        println!(
            "{variant:?}: {} writes, none failed\n{report}",
            written.objects.len()
        );
        ensure!(report.good(), "{report}");
        written.find_everywhere(&cluster)?;
        raise(&cluster, old_schema, third, &binaries)?;
        finish_install(&cluster)?;
        written.find_everywhere(&cluster)?;
        invariant::same_everywhere(&cluster)
    })
}

fn request_install(cluster: &LabCluster) -> Result<()> {
    let kernel = cluster.lab().dir().join("kernel");
    fs::write(&kernel, "kernel").context("writing the kernel")?;
    content::upload(cluster, &kernel, "kernel")?;
    cluster.apply(&format!("kind: machine\nname: {LATE}\nmacs: ['{MAC}']\n"))?;
    cluster.apply(&reporting_installer::objects(LATE))?;
    let install = ["machines", "install", LATE, "--bootenv", "installer"];
    call(cluster.node(0), &install)
}

fn finish_install(cluster: &LabCluster) -> Result<()> {
    reporting_installer::boot(cluster, LATE, "done")?;
    let machine: Value = cluster.cli(&["machines", "get", LATE])?.json()?;
    ensure!(machine["install"]["phase"] == "installed", "{machine:#}");
    Ok(())
}

/// Takes a node down, starts it with another binary, and waits for the cluster.
pub fn swap(cluster: &LabCluster, node: usize, binary: &Path, how: Swap) -> Result<()> {
    let it = cluster.node(node);
    match how {
        Swap::Drained => {
            let other = cluster.node((node + 1) % 3);
            other
                .cli(&["cluster", "drain", it.name(), "--wait", "10s"])?
                .ok()?;
            it.stop(TIMEOUT)?;
        }
        Swap::Killed => {
            it.kill()?;
        }
    }
    it.set_binary(binary);
    it.start()?;
    cluster.wait_settled(TIMEOUT)
}

/// Writes without a pause while something happens. A write that fails is tried once more, on another
/// node, and has to succeed then.
fn writing(cluster: &LabCluster, happens: impl FnOnce() -> Result<()>) -> Result<Acknowledged> {
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let writes = scope.spawn(|| {
            let mut objects = Vec::new();
            while !stop.load(Ordering::Relaxed) {
                let number = objects.len();
                let name = format!("upgrade-{number}");
                if let Err(error) = create(cluster, number, &name) {
                    create(cluster, number + 1, &name)
                        .with_context(|| format!("again, after: {error:#}"))?;
                }
                objects.push(name);
            }
            anyhow::Ok(objects)
        });
        let happened = happens();
        stop.store(true, Ordering::Relaxed);
        let objects = writes.join().map_err(|_| anyhow!("the writer broke"))?;
        // This error explains that of the writer, so it comes first.
        happened?;
        Ok(Acknowledged {
            objects: objects?,
            ..Acknowledged::default()
        })
    })
}

fn create(cluster: &LabCluster, node: usize, name: &str) -> Result<()> {
    let node = cluster.node(node % 3);
    let call = ["--timeout", "5s", "profiles", "apply", "-f", "-"];
    node.cli_with(&call, &format!("name: {name}\n"))?.ok()?;
    Ok(())
}

/// The schema by which a node works.
fn schema(node: &LabNode) -> Result<u64> {
    let status = node.status()?;
    status
        .rest
        .get("schema")
        .and_then(Value::as_u64)
        .context("no schema in the status")
}

/// The new schema holds once all nodes have the new version and an operator says so, and not before. From then on the
/// old version does not start.
fn raise(cluster: &LabCluster, old_schema: u64, back: usize, binaries: &Binaries) -> Result<()> {
    let schemas = || cluster.running().map(schema).collect::<Result<Vec<_>>>();
    let before = schemas()?;
    ensure!(before == [old_schema; 3], "{before:?} before `finalize`");
    cluster.cli(&["cluster", "upgrade", "check"])?.ok()?;
    finalize(cluster)?;
    cluster.wait_settled(TIMEOUT)?;
    let (_, progress) = cluster.node(0).get("/api/v1/cluster/upgrade")?;
    let newest = serde_json::from_str::<Value>(&progress)?["supported_schema"].as_u64();
    let (after, newest) = (schemas()?, newest.context(progress)?);
    ensure!(
        newest > old_schema && after == [newest; 3],
        "{before:?}, then {after:?}"
    );

    // Nobody may replay the entries of the old schema.
    for node in cluster.running() {
        wait_until("the log to be cut", TIMEOUT, || {
            let log = node.log();
            let since_start = log.rsplit("caught up with the cluster").next();
            Ok(since_start
                .filter(|it| it.contains("shortening the log"))
                .map(drop))
        })?;
    }

    let node = cluster.node(back);
    node.stop(TIMEOUT)?;
    node.set_binary(&binaries.old);
    node.start()?;
    let code = node.wait_end(TIMEOUT)?;
    ensure!(code.is_some_and(|code| code != 0), "it ended with {code:?}");
    let said = node.log_tail(20);
    ensure!(said.contains("start a newer muster"), "{said}");
    node.set_binary(&binaries.new);
    node.start()?;
    cluster.wait_settled(TIMEOUT)
}
