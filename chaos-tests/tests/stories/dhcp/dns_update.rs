//! A zone publishes its names to a real BIND, Knot or PowerDNS, whatever fails meanwhile, and leaves the records of others
//! alone.

mod refusals;
mod restore;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Result, ensure};
use dhcproto::v4::DhcpOption;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::dns_server::{self, DnsProduct, DnsServer, NO_TRANSFERS, OPEN, READ_ONLY};
use muster_chaos::lab::ipv6::{self, Families};
use muster_chaos::lab::{Lab, content, wait_until};

use crate::{MAC, TIMEOUT, with_logs};

/// Declares a module of tests for each story, with one test for each make of server.
macro_rules! with_each_make {
    ($($story:ident)*) => {$(
        mod $story {
            use muster_chaos::lab::dns_server::DnsProduct;

            cases! {
                bind: super::$story(DnsProduct::Bind);
                knot: super::$story(DnsProduct::Knot);
                power_dns: super::$story(DnsProduct::PowerDns);
            }
        }
    )*};
}
pub(super) use with_each_make;

with_each_make! {
    the_records_are_right_after_leases_a_rename_an_expiry_a_restart_and_a_killed_leader
    what_others_write_at_a_published_name_stays_as_it_is
    publishing_returns_to_the_primary_from_a_server_that_takes_no_updates
    names_below_a_wildcard_alias_are_published_and_withdrawn_without_transfers
    the_same_record_of_another_cluster_is_a_conflict
    a_machine_has_its_primary_address_and_the_name_of_its_os
}

/// The zone of the server. Muster's zone is a domain inside it.
pub(super) const FORWARD: &str = "example.org";
pub(super) const REVERSE: &str = "77.10.in-addr.arpa";
const REVERSE6: &str = "8.b.d.0.1.0.0.2.ip6.arpa";

/// The IPv6 address of [`MAC`], and its reverse name.
const ADDRESS6: &str = "2001:db8:77:0:5054:ff:fe00:50";
const NAME6: &str = "0.5.0.0.0.0.e.f.f.f.0.0.4.5.0.5.0.0.0.0.7.7.0.0.8.b.d.0.1.0.0.2.ip6.arpa.";

/// What others change on the server is found by a check that runs every half minute.
const CHECKED: Duration = Duration::from_secs(120);

fn zone() -> String {
    format!(
        "{{kind: zone, name: lab.example.org, update_servers: [{}], tsig_key: muster, tsig_secret: {}}}",
        dns_server::ADDRESS,
        dns_server::SECRET
    )
}

fn patch(cluster: &LabCluster, kind: &str, key: &str, fields: &str) -> Result<()> {
    cluster
        .cli(&[kind, "patch", key, "-p", fields])?
        .ok()
        .map(drop)
}

fn patch_zone(cluster: &LabCluster, fields: &str) -> Result<()> {
    patch(cluster, "zones", "lab.example.org", fields)
}

fn reserve(cluster: &LabCluster, name: &str, last: u8) -> Result<()> {
    cluster.apply(&format!(
        "{{kind: reservation, address: 10.77.0.{last}, mac: '52:54:00:00:01:{last:02x}', name: {name}}}"
    ))
}

fn unreserve(cluster: &LabCluster, last: u8) -> Result<()> {
    let address = format!("10.77.0.{last}");
    cluster
        .cli(&["reservations", "delete", &address])?
        .ok()
        .map(drop)
}

fn lease(port: &Port, number: u32, name: &str) -> Result<Ipv4Addr> {
    let mut client = LabDhcpClient::numbered(7, number);
    client.options.push(DhcpOption::Hostname(name.to_owned()));
    Ok(port.bind(&client)?.address())
}

/// The A and the PTR record of a host.
fn host(name: &str, address: impl Into<Ipv4Addr>) -> Vec<String> {
    let address = address.into();
    let [.., last] = address.octets();
    vec![
        format!("{name}.lab.example.org. 60 A {address}"),
        format!("{last}.0.77.10.in-addr.arpa. 60 PTR {name}.lab.example.org."),
    ]
}

fn host6(name: &str) -> Vec<String> {
    vec![
        format!("{name}.lab.example.org. 60 AAAA {ADDRESS6}"),
        format!("{NAME6} 60 PTR {name}.lab.example.org."),
    ]
}

fn lines(records: &[&str]) -> Vec<String> {
    records.iter().map(ToString::to_string).collect()
}

/// Waits until the zones have exactly these records, apart from those of the nodes, and no marker without records.
fn expect(server: &DnsServer, zones: &[&str], what: &str, expected: &[&Vec<String>]) -> Result<()> {
    let expected: BTreeSet<String> = expected.iter().copied().flatten().cloned().collect();
    wait_until(what, CHECKED, || {
        let mut found = BTreeSet::new();
        for zone in zones {
            found.extend(server.records(zone)?);
        }
        for marker in found
            .iter()
            .filter_map(|record| record.strip_prefix("_muster."))
        {
            let name = format!("{} ", marker.split(' ').next().unwrap_or_default());
            ensure!(
                found.iter().any(|record| record.starts_with(&name)),
                "only a marker: {marker}"
            );
        }
        let is_of_node =
            |record: &str| (1..=3).any(|node| record.contains(&format!("n{node}.lab.")));
        found.retain(|record| !record.starts_with("_muster.") && !is_of_node(record));
        let missing: Vec<_> = expected.difference(&found).collect();
        let surplus: Vec<_> = found.difference(&expected).collect();
        ensure!(
            found == expected,
            "missing: {missing:#?}, surplus: {surplus:#?}"
        );
        Ok(Some(()))
    })
}

/// Waits until `doctor` says a text, or no longer says it.
pub(super) fn doctor(cluster: &LabCluster, text: &str, is_said: bool) -> Result<()> {
    wait_until(&format!("doctor about `{text}`"), CHECKED, || {
        let said = cluster.cli(&["doctor"])?.stdout;
        ensure!(
            said.contains(r#""check""#) && said.contains(text) == is_said,
            "{said}"
        );
        Ok(Some(()))
    })
}

fn metric(cluster: &LabCluster, name: &str, is_right: impl Fn(f64) -> bool) -> Result<()> {
    wait_until(name, TIMEOUT, || {
        let value = cluster.node(cluster.leader()?).metric(name)?;
        ensure!(is_right(value), "it is {value}");
        Ok(Some(()))
    })
}

fn the_records_are_right_after_leases_a_rename_an_expiry_a_restart_and_a_killed_leader(
    make: DnsProduct,
) -> Result<()> {
    let cluster = LabCluster::found_in(Lab::with(Families::Both)?, 3)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE, REVERSE6];
        let mut server = DnsServer::new(cluster.lab(), make)?;
        let config = zones.map(|zone| (zone, OPEN));
        server.start("hmac-sha256", &config)?;
        let foreign = lines(&["www.lab.example.org. 300 A 192.0.2.80"]);
        server.update(&[&format!("add {}", foreign[0])])?;
        let machine = format!("{{kind: machine, name: web1, macs: ['{MAC}']}}");
        cluster.apply(&format!(
            "{}---\n{machine}\n---\n{}",
            content::SUBNET,
            zone()
        ))?;
        ipv6::serve(&cluster, "")?;

        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        let address = port
            .bind(&LabDhcpClient::new([0x52, 0x54, 0, 0, 0, 0x50]))?
            .address();
        let web1 = cluster.lab().client(MAC)?;
        web1.run("sysctl", &["-w", "net.ipv6.conf.eth0.disable_ipv6=0"])?;
        ipv6::wait_link_local(&web1, "eth0")?;
        let mut dhclient = web1.command("dhclient");
        dhclient.args([
            "-6",
            "-d",
            "--no-pid",
            "-cf",
            "/dev/null",
            "-sf",
            "/bin/true",
            "-lf",
        ]);
        dhclient
            .arg(cluster.lab().dir().join("leases6"))
            .arg("eth0");
        let _dhclient = Daemon::start(dhclient.stderr(Stdio::null()))?;
        let laptop = host("laptop", lease(&port, 1, "Laptop")?);
        lease(&port, 2, "www")?;
        let (web, web6) = (host("web1", address), host6("web1"));
        expect(
            &server,
            &zones,
            "the leases",
            &[&foreign, &laptop, &web, &web6],
        )?;
        doctor(&cluster, "did not make for www.lab.example.org", true)?;
        let conflicts = r#"muster_dns_update_names{zone="lab.example.org",state="conflict""#;
        metric(&cluster, conflicts, |count| count == 1.0)?;

        cluster.cli(&["machines", "rename", "web1", "db1"])?.ok()?;
        let db = [host("db1", address), host6("db1")].concat();
        let tablet = host("tablet", lease(&port, 1, "tablet")?);
        expect(&server, &zones, "the new names", &[&foreign, &db, &tablet])?;

        patch(&cluster, "settings", "cluster", "lease_margin_secs: 1")?;
        patch(&cluster, "subnets", "lab", "lease_secs: 15")?;
        let guest = host("guest", lease(&port, 3, "guest")?);
        patch(&cluster, "subnets", "lab", "lease_secs: 3600")?;
        expect(
            &server,
            &zones,
            "a short lease",
            &[&foreign, &db, &tablet, &guest],
        )?;
        expect(&server, &zones, "its expiry", &[&foreign, &db, &tablet])?;

        // DHCP goes on without the server, and both the new and the ended name follow.
        server.kill();
        let phone = host("phone", lease(&port, 1, "phone")?);
        doctor(&cluster, "10.77.0.53:53 cannot be reached", true)?;
        metric(&cluster, "muster_dns_update_delay_seconds", |secs| {
            secs > 0.0
        })?;
        server.start("hmac-sha256", &config)?;
        expect(
            &server,
            &zones,
            "the restart of the server",
            &[&foreign, &db, &phone],
        )?;

        // Only the leader that is killed has known that these names are on the server.
        server.kill();
        cluster.cli(&["machines", "delete", "db1"])?.ok()?;
        let watch = host("watch", lease(&port, 1, "watch")?);
        cluster.node(cluster.wait_leader(TIMEOUT)?).kill()?;
        cluster.wait_leader(TIMEOUT)?;
        let printer = host("printer", lease(&port, 4, "printer")?);
        server.start("hmac-sha256", &config)?;
        expect(
            &server,
            &zones,
            "the new leader",
            &[&foreign, &watch, &printer],
        )?;
        doctor(&cluster, "cannot be reached", false)?;
        metric(&cluster, "muster_dns_update_delay_seconds", |secs| {
            secs == 0.0
        })?;

        patch_zone(&cluster, "publish: withdraw")?;
        expect(&server, &zones, "the withdrawal", &[&foreign])?;
        metric(&cluster, "muster_dns_update_names", |count| count == 0.0)?;
        ensure!(server.records(FORWARD)?.len() == 1 && server.records(REVERSE)?.is_empty());
        ensure!(
            cluster
                .nodes()
                .iter()
                .all(|node| !node.log().contains(dns_server::SECRET))
        );
        Ok(())
    })
}

fn what_others_write_at_a_published_name_stays_as_it_is(make: DnsProduct) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE];
        let mut server = DnsServer::new(cluster.lab(), make)?;
        server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
        let before = lines(&[
            "*.lab.example.org. 300 A 192.0.2.1",
            "alias.lab.example.org. 300 CNAME example.org.",
            "static.lab.example.org. 300 A 10.77.0.26",
            "edited.lab.example.org. 300 TXT \"rack 7\"",
        ]);
        before
            .iter()
            .try_for_each(|record| server.update(&[&format!("add {record}")]))?;
        cluster.apply(&format!("{}---\n{}", content::SUBNET, zone()))?;
        let names = ["edited", "shared", "dual", "lost", "alias", "static"];
        names
            .into_iter()
            .zip(21..)
            .try_for_each(|(name, last)| reserve(&cluster, name, last))?;
        let at = |name: &str, last: u8| host(name, [10, 77, 0, last]);
        let of_static = at("static", 26).split_off(1);
        let made = [
            at("edited", 21),
            at("shared", 22),
            at("dual", 23),
            at("lost", 24),
        ]
        .concat();
        expect(
            &server,
            &zones,
            "the free names",
            &[&before, &made, &of_static],
        )?;
        doctor(&cluster, "did not make for alias.lab.example.org\"", true)?;

        let later = lines(&[
            "edited.lab.example.org. 60 A 192.0.2.21",
            "shared.lab.example.org. 60 A 192.0.2.22",
            "dual.lab.example.org. 600 AAAA 2001:db8::23",
        ]);
        server.update(&[
            "delete edited.lab.example.org A",
            "delete lost.lab.example.org A",
        ])?;
        later
            .iter()
            .try_for_each(|record| server.update(&[&format!("add {record}")]))?;
        for (name, last) in [("shared", 22), ("dual", 23)] {
            reserve(&cluster, name, last + 10)?;
            unreserve(&cluster, last)?;
        }
        let made = [at("lost", 24), at("dual", 33)].concat();
        expect(
            &server,
            &zones,
            "the edits",
            &[&before, &later, &made, &of_static],
        )?;
        doctor(
            &cluster,
            "edited.lab.example.org, shared.lab.example.org",
            true,
        )?;

        server.delete(FORWARD, "shared.lab.example.org", "A")?;
        let (later, made) = (
            vec![later[0].clone(), later[2].clone()],
            [made, at("shared", 32)].concat(),
        );
        expect(
            &server,
            &zones,
            "a freed name",
            &[&before, &later, &made, &of_static],
        )?;

        patch_zone(&cluster, "ttl_secs: 120")?;
        let longer = [made, of_static].concat();
        let longer = longer
            .iter()
            .map(|record| record.replace(" 60 ", " 120 "))
            .collect();
        expect(&server, &zones, "a new TTL", &[&before, &later, &longer])?;
        patch_zone(&cluster, "publish: withdraw")?;
        expect(&server, &zones, "the withdrawal", &[&before, &later])
    })
}

fn publishing_returns_to_the_primary_from_a_server_that_takes_no_updates(
    make: DnsProduct,
) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE];
        let config = zones.map(|zone| (zone, OPEN));
        let mut primary = DnsServer::new(cluster.lab(), make)?;
        primary.start("hmac-sha256", &config)?;
        let mut second =
            DnsServer::at(cluster.lab(), make, "second", Ipv4Addr::new(10, 77, 0, 54))?;
        let read_only = zones.map(|zone| (zone, READ_ONLY));
        second.start("hmac-sha256", &read_only)?;
        let both = zone().replace(']', ", 10.77.0.54]");
        cluster.apply(&format!("{}---\n{both}", content::SUBNET))?;
        reserve(&cluster, "early", 21)?;
        let early = host("early", [10, 77, 0, 21]);
        expect(&primary, &zones, "the first name", &[&early])?;

        primary.kill();
        reserve(&cluster, "late", 22)?;
        doctor(&cluster, "10.77.0.54:53 takes no updates: it answers", true)?;
        metric(&cluster, "muster_dns_update_up", |up| up == 0.0)?;
        primary.start("hmac-sha256", &config)?;
        let late = host("late", [10, 77, 0, 22]);
        expect(&primary, &zones, "its restart", &[&early, &late])?;
        doctor(&cluster, "dns-updates", false)
    })
}

/// Pauses the zone, and waits until its task has ended with all that it knew.
fn pause(cluster: &LabCluster) -> Result<()> {
    metric(cluster, "muster_dns_update_up", |up| up == 1.0)?;
    patch_zone(cluster, "publish: paused")?;
    metric(cluster, "muster_dns_update_up", |up| up == 0.0)
}

fn names_below_a_wildcard_alias_are_published_and_withdrawn_without_transfers(
    make: DnsProduct,
) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE];
        let config = zones.map(|zone| (zone, NO_TRANSFERS));
        let mut server = DnsServer::new(cluster.lab(), make)?;
        server.start("hmac-sha256", &config[1..])?;
        cluster.apply(content::SUBNET)?;
        reserve(&cluster, "web", 21)?;
        cluster.apply(&zone())?;
        doctor(&cluster, "has no zone for lab.example.org", true)?;
        wait_idle(&cluster)?;
        ensure!(
            server.records(REVERSE)?.is_empty(),
            "a PTR record to nothing"
        );

        pause(&cluster)?;
        server.start("hmac-sha256", &config)?;
        let wildcard = lines(&["*.example.org. 300 CNAME www.example.net."]);
        server.update(&[&format!("add {}", wildcard[0])])?;
        patch_zone(&cluster, "publish: all")?;
        let web = host("web", [10, 77, 0, 21]);
        expect(&server, &zones, "the name", &[&wildcard, &web])?;

        pause(&cluster)?;
        patch_zone(&cluster, "publish: withdraw")?;
        expect(&server, &zones, "the withdrawal", &[&wildcard])?;
        doctor(&cluster, "does not transfer example.org", true)
    })
}

fn the_same_record_of_another_cluster_is_a_conflict(make: DnsProduct) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE];
        let mut server = DnsServer::new(cluster.lab(), make)?;
        server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
        server.update(&[
            "add web.lab.example.org. 60 A 10.77.0.21",
            "add _muster.web.lab.example.org. 60 TXT owner=0123456789abcdef ttl=60 A=10.77.0.21",
        ])?;
        cluster.apply(&format!("{}---\n{}", content::SUBNET, zone()))?;
        reserve(&cluster, "web", 21)?;
        doctor(&cluster, "did not make for web.lab.example.org", true)
    })
}

/// A site with so many named reservations, and their records.
fn large_site(hosts: u32) -> (String, Vec<String>) {
    let mut site = format!(
        "{{kind: subnet, name: big, cidr: 10.77.64.0/18}}\n---\n{}---\n{}",
        content::SUBNET,
        zone()
    );
    let mut records = Vec::new();
    for number in 0..hosts {
        let (high, low) = (64 + number / 200, 1 + number % 200);
        let name = format!("h{number}.lab.example.org");
        let address = format!("10.77.{high}.{low}");
        site += &format!(
            "\n---\n{{kind: reservation, address: {address}, mac: '02:00:00:00:{high:02x}:{low:02x}', name: {name}}}"
        );
        records.push(format!("{name}. 60 A {address}"));
        records.push(format!("{low}.{high}.77.10.in-addr.arpa. 60 PTR {name}."));
    }
    (site, records)
}

fn a_machine_has_its_primary_address_and_the_name_of_its_os(make: DnsProduct) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE];
        let mut server = DnsServer::new(cluster.lab(), make)?;
        server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
        let machine = format!(
            "{{kind: machine, name: gpu_01, macs: ['{MAC}']}}\n---\n\
             {{kind: subnet, name: storage, cidr: 10.77.1.0/24}}\n---\n\
             {{kind: reservation, address: 10.77.0.21, mac: '{MAC}'}}\n---\n\
             {{kind: reservation, address: 10.77.1.21, mac: '{MAC}'}}"
        );
        cluster.apply(&format!(
            "{}---\n{machine}\n---\n{}",
            content::SUBNET,
            zone()
        ))?;
        let mut records = host("gpu-01", [10, 77, 0, 21]);
        records.push("21.1.77.10.in-addr.arpa. 60 PTR gpu-01.lab.example.org.".to_owned());
        // BIND takes no underscore in a host name.
        if make != DnsProduct::Bind {
            records.push("gpu_01.lab.example.org. 60 A 10.77.0.21".to_owned());
        }
        expect(&server, &zones, "the machine", &[&records])?;
        wait_idle(&cluster)?;
        doctor(&cluster, "dns-updates", false)?;

        // No address of the machine may lead to the host that takes its name.
        reserve(&cluster, "gpu-01", 22)?;
        let mut taken = host("gpu-01", [10, 77, 0, 22]);
        if make == DnsProduct::Bind {
            doctor(&cluster, "example.org for gpu_01.lab.example.org", true)?;
        } else {
            taken.extend(host("gpu_01", [10, 77, 0, 21]));
            taken.push("21.1.77.10.in-addr.arpa. 60 PTR gpu_01.lab.example.org.".to_owned());
        }
        expect(&server, &zones, "the other host", &[&taken])?;

        unreserve(&cluster, 22)?;
        expect(&server, &zones, "the machine again", &[&records])
    })
}

/// Waits until the leader has worked through all names.
fn wait_idle(cluster: &LabCluster) -> Result<()> {
    let waiting = r#"muster_dns_update_names{zone="lab.example.org",state="waiting""#;
    metric(cluster, waiting, |count| count == 0.0)
}

mod long {
    use std::time::Instant;

    use super::*;

    with_each_make!(ten_thousand_hosts_are_published);

    /// The time is printed for the performance page.
    fn ten_thousand_hosts_are_published(make: DnsProduct) -> Result<()> {
        const HOSTS: u32 = 10_000;
        let cluster = LabCluster::found(3)?;
        with_logs(&cluster, || {
            let zones = [FORWARD, REVERSE];
            let mut server = DnsServer::new(cluster.lab(), make)?;
            server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
            let (site, records) = large_site(HOSTS);
            cluster.apply(&site.replace("tsig_key:", "publish: paused, tsig_key:"))?;
            let start = Instant::now();
            patch_zone(&cluster, "publish: all")?;
            let published = r#"muster_dns_update_names{zone="lab.example.org",state="published""#;
            wait_until("all names", Duration::from_secs(1800), || {
                let count = cluster.node(cluster.leader()?).metric(published)?;
                Ok((count >= f64::from(2 * HOSTS)).then_some(()))
            })?;
            println!("{make:?} has {HOSTS} hosts after {:.0?}", start.elapsed());
            expect(&server, &zones, "all hosts", &[&records])
        })
    }
}
