//! One live node holds the IPv6 virtual IP.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::lab::ipv6::{self, Families, VIRTUAL_IP};
use muster_chaos::lab::{content, virtual_ip, wait_until};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{dig, ip, on_site};
use crate::TIMEOUT;

#[test]
#[ignore = "needs the lab"]
fn tftp_and_dns_survive_the_death_of_the_holder() -> Result<()> {
    on_site(
        Families::Ipv6,
        &format!("service_address: {VIRTUAL_IP}\n"),
        |cluster| {
            let (lab, holder) = (cluster.lab(), ipv6::holder(cluster)?);
            let mut loader = vec![0u8; 1 << 20];
            StdRng::seed_from_u64(6).fill(&mut loader[..]);
            let (sent, received) = (lab.dir().join("sent"), lab.dir().join("received"));
            fs::write(&sent, &loader)?;
            content::upload(cluster, &sent, "big.efi")?;
            let route = ip(cluster.node(holder).host(), "-6 route get 2001:db8:77::5")?;
            ensure!(
                !route.contains(&format!("src {VIRTUAL_IP} ")),
                "the node connects from the virtual IP: {route}"
            );

            let client = lab.host("client", Some([10, 77, 0, 5].into()))?;
            lab.slow("client", 2)?;
            let mut curl = client.command("curl");
            curl.args(["--silent", "--show-error", "--max-time", "60", "--output"])
                .arg(&received);
            let mut transfer = curl.arg(format!("tftp://[{VIRTUAL_IP}]/big.efi")).spawn()?;
            let length = || anyhow::Ok(fs::metadata(&received)?.len());
            wait_until("a quarter of the file", TIMEOUT, || {
                Ok((length()? > 1 << 18).then_some(()))
            })?;
            cluster.node(holder).kill()?;
            ensure!(
                length()? < 1 << 20,
                "the transfer ended before the node did"
            );
            ensure!(transfer.wait()?.success(), "the transfer failed");
            ensure!(fs::read(&received)? == loader, "the file is damaged");

            wait_until("the address to leave the dead node", TIMEOUT, || {
                Ok((ipv6::holder(cluster)? != holder).then_some(()))
            })?;
            ensure!(
                dig(&client, &VIRTUAL_IP.to_string(), "n1.lab.example AAAA")? == "2001:db8:77::11"
            );
            Ok(())
        },
    )
}

#[test]
#[ignore = "needs the lab"]
fn no_node_takes_an_address_that_another_host_has() -> Result<()> {
    on_site(Families::Ipv6, "", |cluster| {
        let old_server = cluster.lab().host("old", Some(virtual_ip::ADDRESS))?;
        ipv6::wait_link_local(&old_server, "eth0")?;
        cluster.apply(&format!("{}service_address: {VIRTUAL_IP}\n", ipv6::SUBNET))?;
        wait_until("a node to see the other host", TIMEOUT, || {
            let status = cluster.node(0).status()?;
            Ok(status.rest["service_addresses"][0]["other_host"]
                .as_str()
                .map(drop))
        })?;
        ensure!(virtual_ip::hosts_with(cluster, VIRTUAL_IP.into())?.is_empty());
        cluster.lab().remove_host(old_server)?;
        ipv6::holder(cluster).map(drop)
    })
}
