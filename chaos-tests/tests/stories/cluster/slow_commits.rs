//! While commits are slow, only one node proposes each lease.

use std::time::Duration;

use anyhow::{Result, ensure};
use dhcproto::v4::MessageType;
use muster_chaos::checks::invariant;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::faults::disk::LoopDisk;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{Lab, content, wait_until};

use crate::{TIMEOUT, with_logs};

const CLIENTS: u32 = 30;
/// How long commits take: longer than all nodes wait for their turn, and shorter than a client waits.
const SLOW: Duration = Duration::from_millis(1200);
const APPLIED: &str = "muster_raft_proposals_applied_total";

#[test]
#[ignore = "needs the lab"]
fn slow_commits_do_not_multiply_the_proposals() -> Result<()> {
    let lab = Lab::new()?;
    let disks = [
        LoopDisk::for_node(&lab, "n2")?,
        LoopDisk::for_node(&lab, "n3")?,
    ];
    let cluster = LabCluster::found_in(lab, 3)?;
    with_logs(&cluster, || {
        cluster.apply(content::WIDE_SUBNET)?;
        cluster.transfer(0)?;
        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        let mut requests = Vec::new();
        for client in (0..CLIENTS).map(|number| LabDhcpClient::numbered(1, number)) {
            let offer = port.retransmit_until(&client.discover(), MessageType::Offer)?;
            requests.push(client.select(&offer)?);
        }
        let leader = cluster.node(0);
        let before = leader.metric(APPLIED)?;

        let hanging = [disks[0].hang()?, disks[1].hang()?];
        for request in &requests {
            port.send(request)?;
        }
        ensure!(
            port.replies(&requests[0], SLOW)?.is_empty(),
            "a commit was quick"
        );
        drop(hanging);
        wait_until("all leases", TIMEOUT, || {
            Ok((invariant::bound(leader)?.len() == requests.len()).then_some(()))
        })?;
        cluster.wait_settled(TIMEOUT)?;
        let per_lease = (leader.metric(APPLIED)? - before) / f64::from(CLIENTS);
        ensure!(per_lease < 1.3, "{per_lease} proposals for each lease");
        println!("{per_lease} proposals for each lease");
        Ok(())
    })
}
