//! A DHCP server that nobody knows of appears beside the cluster.

use anyhow::{Context, Result, ensure};
use dhcproto::v4::{DhcpOption, MessageType};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};
use serde_json::Value;

use crate::{TIMEOUT, with_logs};

#[test]
#[ignore = "needs the lab"]
fn a_foreign_server_is_told_of() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[])?;
        cluster.wait_settled(TIMEOUT)?;
        let host = cluster.lab().host("clients", None)?;
        let port = Port::direct(&host)?;
        // Clients take its offers, by broadcasts that all nodes receive.
        for number in 0..5 {
            let client = LabDhcpClient::numbered(1, number);
            // Retransmits, as clients do.
            let offer = port.retransmit_until(&client.discover(), MessageType::Offer)?;
            let mut taken = client.select(&offer)?;
            let foreign = DhcpOption::ServerIdentifier([10, 77, 0, 9].into());
            taken.opts_mut().insert(foreign);
            port.send(&taken)?;
        }
        let alerts = || {
            let call = ["events", "list", "--kind", "alert", "-o", "json"];
            cluster.node(0).cli(&call)?.json::<Vec<Value>>()
        };
        let counted = || {
            let nodes = cluster.nodes().iter();
            let counts = nodes.map(|node| node.metric("muster_dhcp_foreign_servers_total"));
            anyhow::Ok(counts.collect::<Result<Vec<f64>>>()?.iter().sum::<f64>())
        };
        wait_until("each choice to be counted once", TIMEOUT, || {
            Ok((counted()? >= 5.0).then_some(()))
        })?;
        let told = wait_until("an event", TIMEOUT, || {
            let told = alerts()?;
            Ok((!told.is_empty()).then_some(told))
        })?;
        let event = told.first().context("an event")?;
        let text = |pointer: &str| event.pointer(pointer).and_then(Value::as_str);
        ensure!(
            text("/key") == Some("foreign_server")
                && text("/object/server") == Some("10.77.0.9")
                && text("/object/subnet") == Some("lab"),
            "{event:#}"
        );
        ensure!(counted()? == 5.0, "counted by more nodes than one");
        ensure!(
            told.len() <= 3,
            "each node tells of it once at most: {told:#?}"
        );
        let doctor = cluster.node(1).cli(&["doctor"])?;
        let findings: Vec<Value> = serde_json::from_str(&doctor.stdout)?;
        let rogue = |finding: &Value| {
            let found = finding["finding"].as_str().unwrap_or_default();
            finding["check"] == "rogue-dhcp" && found.contains("10.77.0.9")
        };
        ensure!(
            doctor.code == 1 && findings.iter().any(rogue),
            "whichever node is asked finds it: {findings:#?}"
        );
        Ok(())
    })
}
