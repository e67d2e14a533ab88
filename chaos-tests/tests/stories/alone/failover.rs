//! A steady stream of clients with the time-outs of PXE ROMs, while nodes die and links fail: none gives up, and none
//! is late by more than an election.

use std::time::Duration;

use anyhow::{Result, ensure};
use muster_chaos::clients::dhcp::load::Timeouts;
use muster_chaos::clients::dhcp::stream::Stream;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::faults::outage::{self, Outage};
use muster_chaos::lab::cluster::LabCluster;

use crate::with_logs;

/// How long each outage lasts, and the time after it.
const EACH: Duration = Duration::from_secs(5);

/// More addresses than clients.
const SUBNET: &str = "kind: subnet
name: lab
cidr: 10.77.0.0/16
pools: [10.77.16.0-10.77.31.255]
";

#[test]
#[ignore = "needs the lab"]
fn no_client_gives_up() -> Result<()> {
    serve_through(&[Outage::KillLeader, Outage::Split, Outage::CutFollower])
}

fn serve_through(outages: &[Outage]) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(SUBNET)?;
        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        let stream = Stream {
            per_second: 20.0,
            timeouts: Timeouts::rom(),
            bound: Duration::from_millis(1500),
        };
        let clients = (0..).map(|number| LabDhcpClient::numbered(1, number).pxe());
        let report = outage::run_all(
            &cluster,
            &port,
            &stream,
            clients,
            outages,
            EACH,
            &mut |_| {},
        )?;
        println!("{report}");
        ensure!(report.good(), "{report}");
        Ok(())
    })
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn no_client_gives_up_in_any_outage() -> Result<()> {
        serve_through(clap::ValueEnum::value_variants())
    }
}
