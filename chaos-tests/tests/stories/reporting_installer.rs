//! An installer that only reports how it has ended, for the machine with [`MAC`].

use std::net::Ipv4Addr;

use anyhow::{Context, Result};
use muster_chaos::lab::cluster::LabCluster;

use crate::{MAC, curl};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 50);

/// The bootenv `installer`, which needs the artifact `kernel`, and the reservation of the machine.
pub fn objects(machine: &str) -> String {
    let arguments = "url={{ machine.url }} token={{ machine.token }}";
    format!(
        "kind: bootenv\nname: installer\nkernel: kernel\nkernel_args: '{arguments}'\ninstalls: true\n---\n\
         kind: reservation\naddress: {ADDRESS}\nmachine: {machine}\n"
    )
}

/// Reads the boot script and reports `done` or `failed`, as an installer would.
pub fn boot(cluster: &LabCluster, machine: &str, status: &str) -> Result<()> {
    let host = cluster.lab().host(machine, Some(ADDRESS))?;
    let url = format!("{}/boot.ipxe?mac={MAC}", cluster.node(0).boot_url());
    let script = curl(&host, &[&url])?;
    let argument = |name: &str| {
        let mut words = script.split_whitespace();
        let value = words.find_map(|word| word.strip_prefix(name));
        value.with_context(|| format!("no {name} in {script}"))
    };
    let url = format!("{}/report?status={status}", argument("url=")?);
    let bearer = format!("Authorization: Bearer {}", argument("token=")?);
    curl(&host, &["--header", &bearer, "--data", status, &url]).map(drop)
}
