//! The first node that is back after a power cut.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Result, ensure};
use dhcproto::v4::MessageType;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::ethernet::mac;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};

use crate::{MAC, TIMEOUT, wait_finding, with_logs};

const RESERVED: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 50);
const OTHER_MAC: &str = "52:54:00:00:00:51";
/// How long to wait before concluding that nobody answers.
const SILENCE: Duration = Duration::from_secs(2);

fn reserve(cluster: &LabCluster, mac: &str) -> Result<()> {
    cluster.apply(&format!(
        "kind: reservation\naddress: {RESERVED}\nmac: '{mac}'\n"
    ))
}

fn on_site(is_enabled: bool, story: impl FnOnce(&LabCluster, &Port) -> Result<()>) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        cluster.apply(&format!(
            "kind: settings\nname: cluster\nreservations_without_quorum: {is_enabled}\n"
        ))?;
        reserve(&cluster, MAC)?;
        story(
            &cluster,
            &Port::direct(&cluster.lab().host("clients", None)?)?,
        )
    })
}

/// Kills all nodes and starts the first. Its status, its log and the doctor must say this.
fn come_back_alone(cluster: &LabCluster, said: &str) -> Result<()> {
    cluster.wait_settled(TIMEOUT)?;
    for node in cluster.nodes() {
        node.kill()?;
    }
    cluster.node(0).start()?;
    wait_until(said, TIMEOUT, || {
        let status = cluster.cli(&["cluster", "status", "-o", "table"])?.stdout;
        Ok((status.contains(said) && cluster.node(0).log().contains(said)).then_some(()))
    })?;
    wait_finding(cluster, said)
}

#[test]
#[ignore = "needs the lab"]
fn by_default_it_says_that_it_serves_no_lease() -> Result<()> {
    on_site(false, |cluster, port| {
        let client = LabDhcpClient::new(mac(MAC)?);
        port.bind(&client)?;
        come_back_alone(cluster, "neither grants nor confirms any lease")?;
        ensure!(port.first(&client.discover(), SILENCE)?.is_none());
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn with_the_setting_it_serves_reservations_until_the_others_are_back() -> Result<()> {
    on_site(true, |cluster, port| {
        come_back_alone(cluster, "gives short leases for reservations by MAC")?;
        let client = LabDhcpClient::new(mac(MAC)?);
        let lease = port.bind(&client)?;
        ensure!((lease.address(), lease.seconds()) == (RESERVED, Some(120)));
        ensure!(
            port.first(&LabDhcpClient::numbered(1, 1).discover(), SILENCE)?
                .is_none()
        );

        cluster.node(1).start()?;
        cluster.node(2).start()?;
        cluster.wait_settled(TIMEOUT)?;
        let renewed = port.retransmit_until(&client.reboot(RESERVED), MessageType::Ack)?;
        ensure!((renewed.address(), renewed.seconds()) == (RESERVED, Some(3600)));
        Ok(())
    })
}

/// The simulation waits for the end of the block.
#[test]
#[ignore = "needs the lab"]
fn a_changed_reservation_waits_for_a_node_that_is_down_or_removed() -> Result<()> {
    on_site(true, |cluster, port| {
        let preview = cluster
            .cli(&["reservations", "delete", &RESERVED.to_string(), "--dry-run"])?
            .ok()?;
        ensure!(
            format!("{preview:?}").contains("stays blocked"),
            "{preview:?}"
        );
        cluster.node(2).kill()?;
        reserve(cluster, OTHER_MAC)?;
        wait_finding(cluster, "until node `n3` is back or removed")?;
        let meanwhile = port.bind(&LabDhcpClient::new(mac(OTHER_MAC)?))?;
        ensure!(meanwhile.address() != RESERVED && meanwhile.seconds() == Some(120));
        ensure!(
            cluster
                .cli(&["leases", "why", OTHER_MAC])?
                .stdout
                .contains("still blocked")
        );

        ensure!(cluster.cli(&["cluster", "confirm-off", "n3"])?.code == 3);
        let removed = cluster.cli(&["cluster", "remove", "n3"])?.ok()?;
        ensure!(
            removed.stderr.contains("muster cluster confirm-off n3"),
            "{removed:?}"
        );
        wait_finding(
            cluster,
            "until you confirm that the removed node `n3` is off",
        )?;
        cluster.cli(&["cluster", "confirm-off", "n3"])?.ok()?;
        wait_finding(cluster, "blocked for other clients for up to 130 s")
    })
}

#[test]
#[ignore = "needs the lab"]
fn it_shortens_no_running_lease_but_renews_its_own() -> Result<()> {
    on_site(true, |cluster, _| {
        // The answer to a direct renewal would go to an address that no host of the lab has.
        let relay = cluster.lab().host("relay", Some([10, 77, 0, 5].into()))?;
        let port = Port::relay(&relay, &[cluster.node(0).address()], Vec::new())?;
        let client = LabDhcpClient::new(mac(MAC)?);
        ensure!(port.bind(&client)?.seconds() == Some(3600));
        come_back_alone(cluster, "gives short leases for reservations by MAC")?;
        ensure!(port.first(&client.renew(RESERVED), SILENCE)?.is_none());

        ensure!(port.bind(&client)?.seconds() == Some(120));
        let renewed = port.retransmit_until(&client.renew(RESERVED), MessageType::Ack)?;
        ensure!(renewed.seconds() == Some(120));
        Ok(())
    })
}
