//! Failover with slow disks and long or full links. The simulation checks the times; here they are only printed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::tftp::{self, Settings};
use muster_chaos::faults::network;
use muster_chaos::faults::slow_disk;
use muster_chaos::faults::slow_link::{SlowLink, limit_rate};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::{Lab, content, virtual_ip, wait_until};
use nix::sys::signal::Signal;

use crate::{MAC, TIMEOUT, wait_finding, with_logs};

const LEADER_CHANGES: &str = "muster_raft_leader_changes_total";

/// New clients, one after the other.
struct Newcomers {
    port: Port,
    count: u32,
}

impl Newcomers {
    fn of(cluster: &LabCluster) -> Result<Self> {
        cluster.apply(content::WIDE_SUBNET)?;
        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        Ok(Self { port, count: 0 })
    }

    fn bind(&mut self) -> Result<()> {
        self.count += 1;
        self.port
            .bind(&LabDhcpClient::numbered(1, self.count))
            .map(drop)
    }

    /// Clients get leases for so many seconds, while no node sees an election.
    fn bind_without_election(&mut self, cluster: &LabCluster, secs: u64) -> Result<()> {
        let (before, began) = (leader_changes(cluster)?, Instant::now());
        while began.elapsed().as_secs() < secs {
            self.bind()?;
        }
        let after = leader_changes(cluster)?;
        ensure!(
            after == before,
            "leader changes: {before:?}, then {after:?}"
        );
        Ok(())
    }
}

fn leader_changes(cluster: &LabCluster) -> Result<Vec<f64>> {
    cluster
        .running()
        .map(|node| node.metric(LEADER_CHANGES))
        .collect()
}

/// GRUB takes a script without a size for a missing one.
fn serves_grub(cluster: &LabCluster) -> Result<()> {
    cluster.apply(&format!("kind: machine\nname: m1\nmacs: ['{MAC}']\n"))?;
    let address = [10, 77, 0, 5].into();
    let machine = cluster.lab().host("machine", Some(address))?;
    let path = format!("grub.cfg-01-{}", MAC.replace(':', "-"));
    for node in cluster.nodes() {
        machine.inside(|| tftp::read(address, node.address(), &path, &Settings::OVMF))?;
    }
    Ok(())
}

/// The site warns of its slowness. It survives the end of its leader's process, and then the loss of its leader's host.
fn survives_its_leaders(
    cluster: &LabCluster,
    warning: &str,
    (metric, least): (&str, f64),
) -> Result<()> {
    let mut clients = Newcomers::of(cluster)?;
    clients.bind_without_election(cluster, 6)?;
    wait_finding(cluster, warning)?;
    let status = cluster
        .cli(&["cluster", "status", "-o", "table"])?
        .ok()?
        .stdout;
    println!("{status}");
    ensure!(status.contains(warning) && cluster.node(0).metric(metric)? >= least);
    serves_grub(cluster)?;
    for is_host_lost in [false, true] {
        let leader = cluster.node(cluster.leader()?);
        let cut = is_host_lost
            .then(|| network::cut(leader.host()))
            .transpose()?;
        let killed = leader.kill()?;
        clients.bind()?;
        println!(
            "host lost: {is_host_lost}; the first new lease after {:?}",
            killed.elapsed()
        );
        clients.bind_without_election(cluster, 6)?;
        drop(cut);
        leader.start()?;
        cluster.wait_settled(TIMEOUT)?;
    }
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn a_leader_is_replaced_although_syncs_take_500_ms() -> Result<()> {
    let cluster = slow_disk::found_cluster(Lab::new()?, Duration::from_millis(500))?;
    with_logs(&cluster, || {
        survives_its_leaders(
            &cluster,
            "a disk sync on node `n2` takes",
            ("muster_disk_sync_seconds", 0.5),
        )
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_leader_is_replaced_although_round_trips_take_250_ms() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let links = cluster
            .running()
            .map(|node| SlowLink::new(node.host(), Duration::from_millis(250), 100));
        let _links = links.collect::<Result<Vec<_>>>()?;
        let metric = ("muster_peer_round_trip_seconds{peer=\"n2\"", 0.25);
        survives_its_leaders(
            &cluster,
            "a round trip between nodes `n1` and `n2` takes",
            metric,
        )
    })
}

#[test]
#[ignore = "needs the lab"]
fn downloads_that_fill_every_link_cause_no_election() -> Result<()> {
    const DOWNLOADS_PER_NODE: usize = 24;
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let mut clients = Newcomers::of(&cluster)?;
        let holder = virtual_ip::set(&cluster)?;
        let image = cluster.lab().dir().join("image");
        fs::write(&image, vec![7; 30 << 20])?;
        content::upload(&cluster, &image, "image")?;
        let rack = cluster.lab().host("rack", Some([10, 77, 0, 5].into()))?;
        let mut downloads = Vec::new();
        for node in cluster.nodes() {
            limit_rate(node.host(), "eth0", 20)?;
            let mut curl = rack.command("curl");
            curl.args(["--no-progress-meter", "--parallel", "--parallel-immediate"]);
            for _ in 0..DOWNLOADS_PER_NODE {
                curl.args([
                    "--output",
                    "/dev/null",
                    &format!("{}/artifacts/image", node.boot_url()),
                ]);
            }
            downloads.push(Daemon::start(&mut curl)?);
        }
        clients.bind_without_election(&cluster, 30)?;
        let round_trips = cluster.node(0).metric("muster_peer_round_trip_seconds")?;
        println!(
            "{} leases; two round trips take {round_trips} s",
            clients.count
        );
        ensure!(round_trips > 0.1, "the links are not full");
        ensure!(
            virtual_ip::holder(&cluster)? == holder,
            "the virtual IP has moved"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn busy_cores_and_a_short_stall_cause_no_election() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let mut clients = Newcomers::of(&cluster)?;
        let before = leader_changes(&cluster)?;
        let leader = cluster.leader()?;
        cluster.node(leader).freeze()?;
        // The length of the stall.
        thread::sleep(Duration::from_millis(550));
        cluster.node(leader).signal(Signal::SIGCONT)?;

        let is_over = AtomicBool::new(false);
        thread::scope(|scope| {
            for _ in 0..8 * thread::available_parallelism()?.get() {
                scope.spawn(|| {
                    while !is_over.load(Ordering::Relaxed) {
                        std::hint::spin_loop();
                    }
                });
            }
            let served = clients.bind_without_election(&cluster, 10);
            is_over.store(true, Ordering::Relaxed);
            served
        })?;
        ensure!(
            leader_changes(&cluster)? == before,
            "the stall has caused an election"
        );

        cluster.transfer((leader + 1) % 3)?;
        let once_more = Vec::from_iter(before.iter().map(|count| count + 1.0));
        wait_until("an election to be counted once", TIMEOUT, || {
            Ok((leader_changes(&cluster)? == once_more).then_some(()))
        })
    })
}
