//! Nodes that replicate well, but that machines do not reach.

use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use dhcproto::v4::MessageType;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::one_address::OneAddress;
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{LabHost, content, virtual_ip, wait_until};
use serde_json::Value;

use crate::{MAC, TIMEOUT, curl, wait_finding, with_logs};

/// Waits until the status of every node has so many warnings.
fn wait_warnings(cluster: &LabCluster, count: usize) -> Result<()> {
    wait_until("the warnings", TIMEOUT, || {
        for node in cluster.nodes() {
            let status: Value = node.cli(&["cluster", "status"])?.json()?;
            ensure!(
                status["warnings"].as_array().map_or(0, Vec::len) == count,
                "{status}"
            );
        }
        Ok(Some(()))
    })
}

/// The node from which the boot script of `server` loads the kernel last.
fn last_resort(client: &LabHost, server: &str) -> Result<String> {
    let script = curl(client, &[&format!("{server}/boot.ipxe?mac={MAC}")])?;
    let last = script.lines().rfind(|line| line.starts_with("kernel "));
    let url = last.and_then(|line| line.split_once("http://")?.1.split_once(':'));
    Ok(url.with_context(|| script.clone())?.0.to_owned())
}

#[test]
#[ignore = "needs the lab"]
fn a_node_behind_a_firewall_loses_the_virtual_ip_and_comes_last() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[("m1", MAC, "blue")])?;
        let holder = virtual_ip::set(&cluster)?;
        let (blocked, clients) = (cluster.node(holder), OneAddress::new(&cluster)?);
        let firewall = network::block_boot_ports(blocked.host(), None)?;
        wait_finding(
            &cluster,
            &format!("node `{}` answers neither TFTP nor HTTP", blocked.name()),
        )?;
        wait_warnings(&cluster, 1)?;
        wait_until("the virtual IP to move", TIMEOUT, || {
            Ok((virtual_ip::holder(&cluster)? != holder).then_some(()))
        })?;
        clients.wait_served()?;
        ensure!(blocked.get("/readyz")?.0 == 200 && blocked.metric("muster_healthy")? == 1.0);
        ensure!(blocked.metric("muster_unreachable_addresses")? == 1.0);
        for node in cluster.nodes() {
            ensure!(last_resort(node.host(), &node.boot_url())? == blocked.address().to_string());
        }
        let port = Port::direct(&cluster.lab().host("firmware", None)?)?;
        for client in (0..12).map(|number| LabDhcpClient::numbered(7, number).pxe()) {
            let offer = port.retransmit_until(&client.discover(), MessageType::Offer)?;
            ensure!(
                offer.server() != Some(blocked.address()),
                "the blocked node answers first"
            );
        }

        // Now the site lets no node probe another.
        let pairs = cluster
            .running()
            .flat_map(|to| cluster.running().map(move |from| (to.host(), from.host())));
        let _rules = pairs
            .map(|(to, from)| network::block_boot_ports(to, Some(from)))
            .collect::<Result<Vec<_>>>()?;
        firewall.heal();
        wait_warnings(&cluster, 0)?;
        clients.wait_served()
    })
}

fn ip(host: &LabHost, command: &str) -> Result<()> {
    host.run("ip", &Vec::from_iter(command.split(' ')))
        .map(drop)
}

/// Gives each node a second NIC, on a switch for the machines.
pub fn provisioning_switch(cluster: &LabCluster) -> Result<LabHost> {
    let switch = cluster.lab().host("tor", None)?;
    ip(&switch, "link add vlan up type bridge")?;
    ip(&switch, "address add 10.88.0.5/24 dev vlan")?;
    for (node, last) in cluster.nodes().iter().zip(11..) {
        node.host().cable("eth1", &switch, node.name())?;
        ip(
            &switch,
            &format!("link set dev {} master vlan up", node.name()),
        )?;
        ip(
            node.host(),
            &format!("address add {}/24 dev eth1", Ipv4Addr::new(10, 88, 0, last)),
        )?;
        ip(node.host(), "link set eth1 up")?;
    }
    cluster.apply(
        "kind: subnet\nname: rack\ncidr: 10.88.0.0/24\npools: [10.88.0.100-10.88.0.199]\n",
    )?;
    Ok(switch)
}

#[test]
#[ignore = "needs the lab"]
fn a_wrong_vlan_and_a_lost_carrier_are_reported() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[("m1", MAC, "blue")])?;
        let switch = provisioning_switch(&cluster)?;
        for (name, address) in [("n2", "10.88.0.12"), ("n3", "10.88.0.13")] {
            ip(&switch, &format!("link set dev {name} nomaster"))?;
            wait_finding(
                &cluster,
                &format!("at {address}; check its firewall and the VLAN"),
            )?;
            ensure!(last_resort(&switch, "http://10.88.0.11:8091")? == address);
            ip(&switch, &format!("link set dev {name} master vlan"))?;
            wait_warnings(&cluster, 0)?;
        }
        for name in ["n2", "n3"] {
            ip(&switch, &format!("link set dev {name} down"))?;
            wait_finding(&cluster, &format!("node `{name}` has no carrier"))?;
        }
        let drained = cluster.cli(&["cluster", "drain", "n1"])?.ok()?;
        ensure!(
            drained
                .stderr
                .contains("machines in 10.88.0.0/24 reach only node `n1`"),
            "{drained:?}"
        );
        Ok(())
    })
}
