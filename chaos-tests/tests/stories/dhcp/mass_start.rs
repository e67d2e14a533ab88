//! Power returns to a data centre: nodes and machines start at once.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::clients::dhcp::load::{self, Arrivals, Task, Timeouts};
use muster_chaos::clients::dhcp::summary::Latency;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::wait_until;
use nix::sys::signal::Signal;

use crate::{TIMEOUT, with_logs};

const SUBNET: &str = "\
kind: subnet
name: hall
cidr: 10.77.0.0/16
pools: [10.77.64.0-10.77.127.255]
lease_secs: 3600
";

/// Machines come out of their self-tests within this time.
const SPREAD_SECS: u32 = 5;

/// Counts packets that were too old when they were looked at.
const STALE: &str =
    "muster_dhcp_outcomes_total{type=\"discover\",outcome=\"silence\",reason=\"stale\"}";

/// The clients have the time-outs of ROMs and do not restart. No client may give up.
#[test]
#[ignore = "needs the lab"]
fn all_machines_are_served_after_a_power_cut() -> Result<()> {
    start_at_once(2_000)
}

fn start_at_once(machines: u32) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(SUBNET)?;
        cluster.wait_settled(TIMEOUT)?;
        let port = Port::direct(&cluster.lab().host("hall", None)?)?;
        for node in cluster.nodes() {
            node.kill()?;
        }
        for node in cluster.nodes() {
            node.start()?;
        }
        let tasks = (0..machines).map(|number| Task::acquire(LabDhcpClient::numbered(1, number)));
        let arrivals = Arrivals::PerSecond(f64::from(machines / SPREAD_SECS));
        let outcome = load::run(&port, tasks, arrivals, &Timeouts::rom(), |_| false)?;
        let took = Latency::of(outcome.given.iter().map(|one| one.took))?;
        println!(
            "{} of {machines} served, {} repeats, {took}",
            outcome.given.len(),
            outcome.repeats
        );
        load::one_owner(&outcome.given)?;
        ensure!(outcome.gave_up.is_empty(), "{:?}", outcome.gave_up);
        ensure!(outcome.given.len() == machines as usize);
        invariant::one_owner_everywhere(&cluster)
    })
}

/// Nodes that were stopped for a while drop stale requests, and answer new ones.
#[test]
#[ignore = "needs the lab"]
fn what_waited_for_too_long_is_not_answered() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(SUBNET)?;
        cluster.wait_settled(TIMEOUT)?;
        let port = Port::direct(&cluster.lab().host("hall", None)?)?;
        for node in cluster.nodes() {
            node.freeze()?;
        }
        let discover = LabDhcpClient::numbered(1, 1).discover();
        let sent = Instant::now();
        port.send(&discover)?;
        // The request becomes stale.
        let answer = port.first(&discover, Duration::from_secs(4))?;
        ensure!(answer.is_none(), "a stopped node answers");
        for node in cluster.nodes() {
            node.signal(Signal::SIGCONT)?;
        }
        wait_until("all nodes to have seen the old packet", TIMEOUT, || {
            for node in cluster.nodes() {
                if node.metric(STALE)? < 1.0 {
                    return Ok(None);
                }
            }
            Ok(Some(()))
        })?;
        let answer = port.first(&discover, Duration::ZERO)?;
        ensure!(answer.is_none(), "answered after {:?}", sent.elapsed());
        port.bind(&LabDhcpClient::numbered(1, 2)).map(|_| ())
    })
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn ten_thousand_machines_are_served_after_a_power_cut() -> Result<()> {
        start_at_once(10_000)
    }
}
