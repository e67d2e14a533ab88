//! A restored cluster goes on publishing its names, although the DNS server is ahead of the backup.

use std::fs;

use anyhow::{Result, ensure};
use dhcproto::v4::DhcpOption;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;
use muster_chaos::lab::dns_server::{DnsProduct, DnsServer, OPEN};

use super::{
    FORWARD, REVERSE, doctor, expect, host, large_site, lease, metric, patch, patch_zone, reserve,
    unreserve, zone,
};
use crate::{TIMEOUT, with_logs};

/// The paths of the backup and of its passphrase.
fn backup_files(cluster: &LabCluster) -> [String; 2] {
    ["backup", "passphrase"].map(|name| cluster.lab().dir().join(name).display().to_string())
}

fn back_up(cluster: &LabCluster) -> Result<()> {
    let [file, passphrase] = backup_files(cluster);
    fs::write(&passphrase, "a long passphrase\n")?;
    let command = ["backup", &file, "--passphrase-file", &passphrase];
    cluster.node(0).cli(&command)?.ok()?;
    Ok(())
}

/// Replaces the data of the stopped node with the backup, and starts the node.
fn restore(cluster: &LabCluster, flags: &[&str]) -> Result<()> {
    let ([file, passphrase], node) = (backup_files(cluster), cluster.node(0));
    fs::remove_dir_all(node.data_dir())?;
    let command = ["restore", &file, "--passphrase-file", &passphrase];
    node.cli(&[&command, flags].concat())?.ok()?;
    node.start()?;
    node.wait_serving(TIMEOUT)
}

#[test]
#[ignore = "needs the lab"]
fn a_restored_cluster_keeps_the_names_of_unknown_leases_for_one_lease_time() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let mut server = DnsServer::new(cluster.lab(), DnsProduct::Bind)?;
        let (zones, node) = ([FORWARD, REVERSE], cluster.node(0));
        server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
        cluster.apply(&format!("{}---\n{}", content::SUBNET, zone()))?;
        cluster.apply("{kind: reservation, address: 10.77.0.23, mac: '02:00:00:00:00:23'}")?;
        back_up(&cluster)?;

        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        let laptop = host("laptop", lease(&port, 1, "laptop")?);
        let mut fixed = LabDhcpClient::new([2, 0, 0, 0, 0, 0x23]);
        fixed.options.push(DhcpOption::Hostname("nas".to_owned()));
        let nas = host("nas", port.bind(&fixed)?.address());
        let reused = lease(&port, 2, "former")?;
        reserve(&cluster, "later", 21)?;
        let (former, later) = (host("former", reused), host("later", [10, 77, 0, 21]));
        expect(
            &server,
            &zones,
            "the names",
            &[&laptop, &nas, &former, &later],
        )?;

        node.stop(TIMEOUT)?;
        restore(&cluster, &[])?;
        cluster.cli(&["cluster", "resume"])?.ok()?;
        expect(&server, &zones, "the restore", &[&laptop, &nas, &former])?;

        let [.., last] = reused.octets();
        reserve(&cluster, "next", last)?;
        let next = host("next", reused);
        expect(
            &server,
            &zones,
            "a new name of an address",
            &[&laptop, &nas, &next],
        )?;
        patch(&cluster, "subnets", "lab", "lease_secs: 1")?;
        expect(&server, &zones, "the end of the lease time", &[&next])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_restored_cluster_leaves_the_names_that_were_handed_back_since_the_backup() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let mut server = DnsServer::new(cluster.lab(), DnsProduct::Bind)?;
        let zones = [FORWARD, REVERSE];
        server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
        cluster.apply(&format!("{}---\n{}", content::SUBNET, zone()))?;
        patch_zone(&cluster, "adopt_names: true")?;
        reserve(&cluster, "web", 21)?;
        let web = host("web", [10, 77, 0, 21]);
        expect(&server, &zones, "the name", &[&web])?;
        back_up(&cluster)?;
        let hand_back = ["zones", "hand-back", "lab.example.org", "--to", "kea"];
        cluster.cli(&hand_back)?.ok()?;
        let mut claim = Vec::from_iter(server.records(FORWARD)?);
        claim.retain(|record| record.contains(" DHCID "));
        ensure!(claim.len() == 1, "{claim:?}");

        cluster.node(0).stop(TIMEOUT)?;
        restore(&cluster, &[])?;
        cluster.cli(&["cluster", "resume"])?.ok()?;
        reserve(&cluster, "next", 22)?;
        let next = host("next", [10, 77, 0, 22]);
        expect(&server, &zones, "the restore", &[&web, &claim, &next])?;
        unreserve(&cluster, 21)?;
        unreserve(&cluster, 22)?;
        expect(&server, &zones, "the end of both hosts", &[&web, &claim])?;

        reserve(&cluster, "web", 21)?;
        cluster.cli(&["zones", "adopt", "lab.example.org"])?.ok()?;
        expect(&server, &zones, "the adoption", &[&web])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_restored_cluster_owns_its_records_and_sends_only_what_has_changed() -> Result<()> {
    /// Enough for a transfer of several messages.
    const HOSTS: u32 = 1000;
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let mut server = DnsServer::new(cluster.lab(), DnsProduct::Bind)?;
        let (zones, node) = ([FORWARD, REVERSE], cluster.node(0));
        let config = zones.map(|zone| (zone, OPEN));
        server.start("hmac-sha256", &config)?;
        let (site, many) = large_site(HOSTS);
        cluster.apply(&site)?;
        expect(&server, &zones, "all hosts", &[&many])?;

        cluster.cli(&["cluster", "rotate-keys"])?.ok()?;
        back_up(&cluster)?;
        reserve(&cluster, "later", 21)?;
        expect(
            &server,
            &zones,
            "a later name",
            &[&many, &host("later", [10, 77, 0, 21])],
        )?;

        node.stop(TIMEOUT)?;
        server.start("hmac-sha256", &config)?;
        restore(&cluster, &[])?;
        let adoption = cluster.cli(&["zones", "adopt", "lab.example.org", "--dry-run"])?;
        ensure!(adoption.stderr.contains("cluster resume"), "{adoption:?}");
        ensure!(!server.log().contains("key muster"), "{}", server.log());
        cluster.cli(&["cluster", "resume"])?.ok()?;
        expect(&server, &zones, "the restore", &[&many])?;
        metric(&cluster, "muster_dns_update_delay_seconds", |secs| {
            secs == 0.0
        })?;
        doctor(&cluster, "dns-updates", false)?;
        let log = server.log();
        let requests = log
            .lines()
            .filter(|line| line.contains("key muster"))
            .count();
        ensure!(requests < 100, "{log}");

        node.stop(TIMEOUT)?;
        restore(&cluster, &["--without-receivers"])?;
        let listed = cluster.cli(&["zones", "list"])?.stdout;
        ensure!(listed.contains(r#""paused""#), "{listed}");
        Ok(())
    })
}
