//! Machines get addresses, names and boot files by IPv6, from any node.

mod packets;
mod radvd;
mod real_clients;
mod virtual_ip;

use anyhow::Result;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::ipv6::{self, Families};
use muster_chaos::lab::{Lab, LabHost};

use crate::{MAC, with_logs};

/// The address of [`MAC`] on the lab's link.
const OWN: &str = "2001:db8:77:0:5054:ff:fe00:50";

/// Runs a story on three nodes. `settings` are further lines of the subnet.
fn on_site(
    families: Families,
    settings: &str,
    story: impl FnOnce(&LabCluster) -> Result<()>,
) -> Result<()> {
    let cluster = LabCluster::found_in(Lab::with(families)?, 3)?;
    with_logs(&cluster, || {
        let objects = format!(
            "---\nkind: machine\nname: m1\nmacs: ['{MAC}']\n---\nkind: zone\nname: lab.example\n"
        );
        ipv6::serve(&cluster, &format!("{settings}{objects}"))?;
        story(&cluster)
    })
}

/// Runs `ip` with these words.
fn ip(host: &LabHost, words: &str) -> Result<String> {
    host.run("ip", &words.split(' ').collect::<Vec<_>>())
}

/// Gives the interface `eth0` a MAC, and makes its link-local address anew in this mode: `eui64` or `random`.
fn set_mac(host: &LabHost, mac: &str, mode: &str) -> Result<()> {
    ip(host, "link set eth0 down")?;
    ip(
        host,
        &format!("link set eth0 address {mac} addrgenmode {mode}"),
    )?;
    ip(host, "link set eth0 up")?;
    ipv6::wait_link_local(host, "eth0")
}

fn dig(host: &LabHost, server: &str, question: &str) -> Result<String> {
    let server = format!("@{server}");
    let mut arguments = vec!["+short", "+tries=1", "+timeout=2", &server];
    arguments.extend(question.split(' '));
    Ok(host.run("dig", &arguments)?.trim().to_owned())
}
