//! Machines with a pending install of the built-in `debian-12`. For each of their scripts a node commits the attempt,
//! checks the params, and renders the kernel arguments and all files.

use std::net::Ipv4Addr;
use std::time::Instant;

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;

use super::http;
use super::load::BootLoadClient;
use super::servers::{BOOT_PORT, client_address};

/// Only the script of an install has this. One that tells the machine to wait is much cheaper.
const OF_INSTALLER: &str = "preseed/early_command";

/// A medium whose files are stand-ins, because nobody fetches them.
const MEDIUM: &str = "kind: medium
name: debian-12
system: debian-12
files: {linux: bench/small, initrd.gz: bench/large}
boot: {kernel: linux, initrds: [initrd.gz]}
mirror: http://mirror.example.org/debian
facts: {form: netboot, suite: bookworm}
";

const SSH_KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG bench";

fn mac(number: usize) -> String {
    format!("52:54:00:78:00:{number:02x}")
}

/// Orders an install for one machine for each client. An install starts only for the machine's own address.
pub fn order(cluster: &LabCluster, clients: usize) -> Result<()> {
    cluster.cli(&["content", "install", "debian-12"])?.ok()?;
    let mut documents = String::from(MEDIUM);
    for number in 0..clients {
        let (mac, address) = (mac(number), client_address(number));
        documents += &format!(
            "---\nkind: machine\nname: d{number}\nmacs: ['{mac}']\nlabels: {{os: debian}}\n\
             params: {{ssh_authorized_keys: [{SSH_KEY}]}}\n\
             ---\nkind: reservation\naddress: {address}\nmac: '{mac}'\n"
        );
    }
    cluster.apply(&documents)?;
    let install = "machines install -l os=debian --bootenv debian-12 --yes";
    cluster.cli(&Vec::from_iter(install.split(' ')))?.ok()?;
    Ok(())
}

/// Fetches the script of the client's machine again and again, each time on a new connection.
pub fn get_script_repeatedly(client: &mut BootLoadClient, server: Ipv4Addr) -> Result<()> {
    let path = format!("/boot.ipxe?mac={}", mac(client.number));
    while !client.is_over() {
        let since = Instant::now();
        let script = http::get(client.address, server, BOOT_PORT, &path)?;
        client.answered(since);
        let script = String::from_utf8_lossy(&script);
        ensure!(script.contains(OF_INSTALLER), "no installer in {script}");
    }
    Ok(())
}
