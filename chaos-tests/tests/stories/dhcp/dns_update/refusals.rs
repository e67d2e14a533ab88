//! What a server refuses stops nothing else, whether or not it signs the refusal.

use anyhow::Result;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;
use muster_chaos::lab::dns_server::{
    self, DnsProduct, DnsServer, KeyPolicy, NO_TRANSFERS, OPEN, READ_ONLY,
};

use super::{
    FORWARD, REVERSE, doctor, expect, host, metric, patch_zone, pause, reserve, unreserve,
    wait_idle, with_each_make, zone,
};
use crate::with_logs;

with_each_make! {
    names_arrive_without_a_reverse_zone_and_without_transfers
    a_refused_name_keeps_its_ptr_record
}

fn names_arrive_without_a_reverse_zone_and_without_transfers(make: DnsProduct) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let mut server = DnsServer::new(cluster.lab(), make)?;
        server.start("hmac-sha512", &[(FORWARD, NO_TRANSFERS)])?;
        let forward = zone().replace("tsig_key:", "publish: forward, tsig_key:");
        cluster.apply(&format!("{}---\n{forward}", content::SUBNET))?;
        reserve(&cluster, "early", 21)?;
        doctor(&cluster, "does not accept the key", true)?;

        patch_zone(&cluster, "tsig_algorithm: hmac-sha512")?;
        let early = host("early", [10, 77, 0, 21])[..1].to_vec();
        expect(&server, &[FORWARD], "a name alone", &[&early])?;
        doctor(&cluster, "does not transfer example.org", true)?;

        patch_zone(&cluster, "publish: all")?;
        doctor(&cluster, "has no zone for 0.77.10.in-addr.arpa", true)?;
        reserve(&cluster, "late", 22)?;
        let late = host("late", [10, 77, 0, 22])[..1].to_vec();
        expect(&server, &[FORWARD], "a later name", &[&early, &late])?;
        doctor(&cluster, "does not accept the key", false)
    })
}

/// A new task knows no markers without a transfer, so only the error reply tells it about the name.
fn a_refused_name_keeps_its_ptr_record(make: DnsProduct) -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE];
        let mut server = DnsServer::new(cluster.lab(), make)?;
        server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
        cluster.apply(&format!("{}---\n{}", content::SUBNET, zone()))?;
        reserve(&cluster, "web", 21)?;
        let web = host("web", [10, 77, 0, 21]);
        expect(&server, &zones, "the name", &[&web])?;

        pause(&cluster)?;
        // To Knot, a key that may do nothing in the zone is a wrong key.
        let closed = KeyPolicy {
            types: if make == DnsProduct::Knot {
                &["AAAA"]
            } else {
                &[]
            },
            ..NO_TRANSFERS
        };
        server.start("hmac-sha256", &[(FORWARD, closed), (REVERSE, OPEN)])?;
        patch_zone(&cluster, "publish: all")?;
        doctor(&cluster, "dns-updates", true)?;
        wait_idle(&cluster)?;
        expect(&server, &zones, "the refusal", &[&web])?;

        // With a transfer, the task knows that the old name is still there.
        pause(&cluster)?;
        let closed = KeyPolicy {
            transfers: true,
            ..closed
        };
        server.start("hmac-sha256", &[(FORWARD, closed), (REVERSE, OPEN)])?;
        reserve(&cluster, "www", 21)?;
        patch_zone(&cluster, "publish: all")?;
        doctor(&cluster, "www.lab.example.org", true)?;
        wait_idle(&cluster)?;
        expect(&server, &zones, "the refused rename", &[&web])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_ptr_record_is_removed_if_bind_refuses_its_replacement() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let zones = [FORWARD, REVERSE];
        let mut server = DnsServer::new(cluster.lab(), DnsProduct::Bind)?;
        server.start("hmac-sha256", &zones.map(|zone| (zone, OPEN)))?;
        cluster.apply(&format!("{}---\n{}", content::SUBNET, zone()))?;
        reserve(&cluster, "web", 21)?;
        reserve(&cluster, "db", 22)?;
        let (web, db) = (host("web", [10, 77, 0, 21]), host("db", [10, 77, 0, 22]));
        expect(&server, &zones, "the names", &[&web, &db])?;

        let [of_web, of_db] = [21, 22].map(|last| {
            format!("{{name: 10.77.0.{last}, type: PTR, value: new_name.example.net}}")
        });
        patch_zone(&cluster, &format!("records: [{of_web}]"))?;
        let web = web[..1].to_vec();
        expect(&server, &zones, "the refusal", &[&web, &db])?;
        doctor(&cluster, "PTR record to a name with an underscore", true)?;

        // Without a transfer, a new task does not know the old record.
        pause(&cluster)?;
        server.start("hmac-sha256", &zones.map(|zone| (zone, NO_TRANSFERS)))?;
        patch_zone(
            &cluster,
            &format!("{{publish: all, records: [{of_web}, {of_db}]}}"),
        )?;
        expect(
            &server,
            &zones,
            "the second refusal",
            &[&web, &db[..1].to_vec()],
        )
    })
}

#[test]
#[ignore = "needs the lab"]
fn doctor_says_what_bind_refuses_and_the_rest_is_published() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let mut server = DnsServer::new(cluster.lab(), DnsProduct::Bind)?;
        let picky = KeyPolicy {
            denied_name: Some("boss.lab.example.org"),
            ..NO_TRANSFERS
        };
        server.start("hmac-sha512", &[(FORWARD, picky)])?;
        cluster.apply(&format!("{}---\n{}", content::SUBNET, zone()))?;
        reserve(&cluster, "boss", 21)?;
        reserve(&cluster, "clerk", 22)?;
        doctor(&cluster, "BADKEY", true)?;
        patch_zone(
            &cluster,
            "{tsig_algorithm: hmac-sha512, tsig_secret: d3Jvbmcgc2VjcmV0}",
        )?;
        doctor(&cluster, "BADSIG", true)?;
        metric(&cluster, "muster_dns_update_up", |up| up == 0.0)?;

        // Nothing listens at the first server.
        let servers = format!("['{0}:54', {0}]", dns_server::ADDRESS);
        patch_zone(
            &cluster,
            &format!(
                "{{update_servers: {servers}, tsig_secret: {}}}",
                dns_server::SECRET
            ),
        )?;
        let clerk = host("clerk", [10, 77, 0, 22]);
        expect(
            &server,
            &[FORWARD],
            "the allowed name",
            &[&clerk[..1].to_vec()],
        )?;
        doctor(
            &cluster,
            "answers REFUSED to updates of example.org for boss.lab.example.org",
            true,
        )?;
        doctor(&cluster, "has no zone for 0.77.10.in-addr.arpa", true)?;
        doctor(&cluster, "does not transfer example.org", true)?;

        // Without a transfer, the task that follows new settings still recognises its names.
        server.start("hmac-sha1", &[(FORWARD, picky), (REVERSE, READ_ONLY)])?;
        patch_zone(&cluster, "tsig_algorithm: hmac-sha1")?;
        doctor(
            &cluster,
            "answers REFUSED to updates of 77.10.in-addr.arpa",
            true,
        )?;
        unreserve(&cluster, 22)?;
        expect(&server, &[FORWARD], "an ended name", &[])?;

        server.start("hmac-sha1", &[(FORWARD, OPEN), (REVERSE, OPEN)])?;
        expect(
            &server,
            &[FORWARD, REVERSE],
            "the open server",
            &[&host("boss", [10, 77, 0, 21])],
        )?;
        doctor(&cluster, "dns-updates", false)
    })
}
