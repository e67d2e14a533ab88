//! An operator asks any node why a client has the address that it has, or none.

use anyhow::{Context, Result, ensure};
use dhcproto::v4::MessageType;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::ethernet::mac_text;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};
use serde_json::Value;

use crate::{TIMEOUT, with_logs};

#[test]
#[ignore = "needs the lab"]
fn any_node_tells_the_story_of_a_lease() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[])?;
        let host = cluster.lab().host("clients", None)?;
        let port = Port::direct(&host)?;
        let client = LabDhcpClient::numbered(1, 0);
        let lease = port.bind(&client)?;
        let (mac, address) = (mac_text(client.mac), lease.address().to_string());
        // A client that moved: only the node that sent the NAK remembers it, but all show it.
        port.retransmit_until(&client.reboot([192, 168, 9, 9].into()), MessageType::Nak)?;
        for node in cluster.nodes() {
            for key in [&mac, &address] {
                let story: Value = node.cli(&["leases", "why", key, "-o", "json"])?.json()?;
                let text = |pointer: &str| story.pointer(pointer).and_then(Value::as_str);
                ensure!(
                    text("/leases/0/rule") == Some("pool")
                        && text("/history/0/what") == Some("bound")
                        && text("/history/0/mac") == Some(&mac)
                        && text("/history/0/node").is_some(),
                    "{}, {key}: {story:#}",
                    node.name()
                );
                ensure!(
                    text("/now/0/outcome") == Some("offer")
                        && text("/now/0/address") == Some(&address)
                        && text("/now/0/rule") == Some("binding"),
                    "{}, {key}: {story:#}",
                    node.name()
                );
            }
            let refused = wait_until("the NAK to be told of", TIMEOUT, || {
                let story: Value = node.cli(&["leases", "why", &mac, "-o", "json"])?.json()?;
                Ok(story.pointer("/refusals/0").cloned())
            })?;
            ensure!(
                refused.get("outcome") == Some(&"nak".into())
                    && refused.get("address") == Some(&"192.168.9.9".into()),
                "{refused:#}"
            );
        }
        let people = cluster.node(0).cli(&["leases", "why", &address])?.ok()?;
        ensure!(people.stdout.contains(&mac), "{}", people.stdout);

        // Exactly one node logs each change.
        let logged = wait_until("the lease to be logged", TIMEOUT, || {
            let logs: Vec<String> = cluster.nodes().iter().map(|node| node.log()).collect();
            let lines = logs.iter().flat_map(|log| log.lines());
            let bound: Vec<String> = lines
                .filter(|line| line.contains("lease bound") && line.contains(&mac))
                .map(str::to_owned)
                .collect();
            Ok((!bound.is_empty()).then_some(bound))
        })?;
        ensure!(logged.len() == 1, "{logged:#?}");
        let line = logged.first().context("a line")?;
        for part in [&address, "revision", "rule", "node"] {
            ensure!(line.contains(part), "no {part} in {line}");
        }

        let used: f64 = cluster
            .node(0)
            .metric("muster_dhcp_pool_taken{subnet=\"lab\"")?;
        ensure!(used >= 1.0, "{used} addresses are taken");
        Ok(())
    })
}
