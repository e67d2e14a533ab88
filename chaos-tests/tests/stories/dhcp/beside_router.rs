//! A new site, with and without a router that already hands out addresses.

use anyhow::{Result, ensure};
use dhcproto::v4::MessageType;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::wait_until;
use serde_json::Value;

use crate::{TIMEOUT, with_logs};

/// The advice of the doctor's finding about another DHCP server, if it has one.
fn advice(cluster: &LabCluster) -> Result<Option<String>> {
    let findings: Vec<Value> = serde_json::from_str(&cluster.cli(&["doctor", "--probe"])?.stdout)?;
    let rogue = findings
        .iter()
        .find(|finding| finding["check"] == "rogue-dhcp");
    Ok(rogue.map(|finding| finding["next"].to_string()))
}

#[test]
#[ignore = "needs the lab"]
fn a_second_dhcp_server_is_refused_and_proxy_mode_satisfies_the_doctor() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    let _router = Daemon::router(cluster.lab(), &[])?;
    with_logs(&cluster, || {
        let refusal = cluster
            .node(0)
            .cli_with(&["apply", "-f", "-"], content::SUBNET)?
            .stderr;
        ensure!(
            refusal.contains("DHCP server 10.77.0.1 ") && refusal.contains("mode: proxy"),
            "{refusal}"
        );
        ensure!(cluster.cli(&["subnets", "get", "lab"])?.ok().is_err());
        cluster.apply(&format!(
            "{}foreign_servers: [10.77.0.1]\n",
            content::SUBNET
        ))?;
        cluster.apply(content::SUBNET)?;

        // dnsmasq answers nobody while it pings an address for the last probe.
        let next = wait_until("the doctor to find the router", TIMEOUT, || {
            advice(&cluster)
        })?;
        ensure!(
            next.contains("muster subnets patch lab -p 'mode: proxy'"),
            "{next}"
        );
        cluster
            .cli(&["subnets", "patch", "lab", "-p", "mode: proxy"])?
            .ok()?;
        ensure!(advice(&cluster)?.is_none());
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn without_a_router_init_makes_muster_the_dhcp_server_once() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let init = |file: &str| {
            let out = cluster.lab().dir().join(file).display().to_string();
            cluster.cli(&[
                "init",
                "--yes",
                "--ssh-key",
                "none",
                "--dns",
                "10.77.0.2",
                "--out",
                &out,
            ])
        };
        init("site.yaml")?.ok()?;
        let subnet: Value = cluster.cli(&["subnets", "get", "net-10-77-0-0"])?.json()?;
        ensure!(
            subnet["routers"][0] == "10.77.0.1" && subnet["dns_servers"][0] == "10.77.0.2",
            "{subnet:#}"
        );

        let host = cluster.lab().host("clients", None)?;
        Port::direct(&host)?.retransmit_until(
            &LabDhcpClient::numbered(1, 0).discover(),
            MessageType::Offer,
        )?;

        for (file, refusal) in [("site.yaml", "exists"), ("again.yaml", "already set up")] {
            let again = init(file)?;
            ensure!(
                again.code != 0 && again.stderr.contains(refusal),
                "{}",
                again.stderr
            );
        }
        Ok(())
    })
}
