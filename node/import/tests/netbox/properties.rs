//! What holds for the import of any site, and for each later one of a running sync.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use ipnet::IpNet;
use muster_import::Imported;
use muster_model::{Listed as _, Member, Object, Reservation};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value;

use crate::cluster::NetboxCluster;
use crate::drawn::Dice;
use crate::lists::{NetBox, mac, machines, subnets};

/// More choices than the largest site takes, with its edits.
const CHOICES: usize = 1024;

proptest! {
    // `PROPTEST_CASES` draws more sites.
    #![proptest_config(ProptestConfig {
        cases: 48,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn every_import_applies_and_accounts_for_each_address_and_prefix(choices in vec(any::<u8>(), CHOICES)) {
        let mut dice = Dice::new(choices);
        let mut cluster = NetboxCluster::new(&dice.nodes());
        let mut netbox = dice.site();
        let first = sync(&netbox, &mut cluster);
        dice.edit(&mut netbox);
        let second = sync(&netbox, &mut cluster);
        prop_assert!(source_ids(&first).is_subset(&source_ids(&second)), "a machine is lost: {}", second.report());
        check_subnets_stay(&netbox, &first, &second);
        check_lost_ranges_cost_no_pool(&mut netbox, &second);
    }
}

fn sync(netbox: &NetBox, cluster: &mut NetboxCluster) -> Imported {
    let imported = netbox.import();
    let report = imported.report();
    assert!(
        !report.contains("It is left out: "),
        "an object is invalid: {report}"
    );
    cluster.sync(&imported).unwrap();
    check_offers(&imported, cluster);
    for prefix in &netbox.prefixes {
        let mut subnets = subnets(&imported).into_iter();
        let is_imported = subnets.any(|subnet| subnet.cidr.to_string() == prefix["prefix"]);
        let is_named = is_named(&imported, "ipam/prefixes", prefix);
        assert!(is_imported || is_named, "{prefix}: {report}");
    }
    for address in &netbox.addresses {
        let is_named = is_named(&imported, "ipam/ip-addresses", address);
        assert!(
            is_imported(&imported, address) || is_named,
            "{address}: {report}"
        );
        assert!(!is_given_away(&imported, address), "{address}: {report}");
    }

    let again = netbox.import();
    assert_eq!(again.objects, imported.objects);
    assert_eq!(again.findings, imported.findings);
    assert_eq!(cluster.sync(&again), Ok(0));
    imported
}

/// No client is offered the address of a router, nor that of a node unless it is that node. Other reservations are served.
fn check_offers(imported: &Imported, cluster: &NetboxCluster) {
    let nodes: Vec<&Member> = cluster.state.members().collect();
    let routers = subnets(imported)
        .into_iter()
        .flat_map(|subnet| &subnet.routers);
    let of_nodes = nodes.iter().flat_map(|node| &node.identifiers);
    let fixed: BTreeSet<Ipv4Addr> = routers.chain(of_nodes).copied().collect();
    let reservations = || imported.objects.iter().filter_map(Reservation::of);
    let stranger = mac(250).parse().unwrap();
    for client in reservations().flat_map(Reservation::macs).chain([stranger]) {
        let mut forbidden = fixed.clone();
        for node in nodes.iter().filter(|node| node.macs.contains(&client)) {
            forbidden.retain(|ip| is_router(imported, *ip) || !node.identifiers.contains(ip));
        }
        for wanted in &fixed {
            let offered = cluster.offer(client, *wanted);
            assert!(
                !offered.is_some_and(|ip| forbidden.contains(&ip)),
                "{client} is offered {offered:?}"
            );
        }
    }
    for reservation in reservations().filter(|reservation| !fixed.contains(&reservation.address)) {
        if cluster
            .state
            .problems(&Object::Reservation(reservation.clone()))
            .is_empty()
        {
            let offered = cluster.offer(reservation.mac.unwrap(), reservation.address);
            assert!(
                offered.is_some_and(|ip| is_reserved(imported, ip)),
                "{reservation:?}: {offered:?}"
            );
        }
    }
}

/// A subnet stays while NetBox has its prefix as an active one of the site.
fn check_subnets_stay(netbox: &NetBox, first: &Imported, second: &Imported) {
    for subnet in subnets(first) {
        let is_listed = netbox.prefixes.iter().any(|prefix| {
            subnet.cidr.to_string() == prefix["prefix"]
                && prefix["status"]["value"] == "active"
                && prefix.get("site").is_none()
        });
        let stays = subnets(second)
            .iter()
            .any(|later| later.cidr == subnet.cidr);
        assert!(
            stays || !is_listed,
            "{} is lost: {}",
            subnet.cidr,
            second.report()
        );
    }
}

/// If NetBox lists no range any more, the import is refused, or has all addresses of the pools still.
fn check_lost_ranges_cost_no_pool(netbox: &mut NetBox, before: &Imported) {
    netbox.ranges.clear();
    match netbox.try_import() {
        Ok(after) => {
            for pool in subnets(before).into_iter().flat_map(|subnet| &subnet.pools) {
                let stays = (pool.first..=pool.last).all(|ip| is_in_pool(&after, ip));
                assert!(stays, "{pool} is lost: {}", after.report());
            }
        }
        Err(refusal) => assert!(refusal.to_string().contains("no IP range"), "{refusal}"),
    }
}

fn source_ids(imported: &Imported) -> BTreeSet<&String> {
    let machines = machines(imported).into_iter();
    machines
        .map(|machine| &machine.labels["muster/source-id"])
        .collect()
}

fn is_named(imported: &Imported, list: &str, object: &Value) -> bool {
    let mut findings = imported.findings.iter();
    findings.any(|finding| finding.file == list && object["id"] == finding.line)
}

fn ipv4(address: &Value) -> Option<Ipv4Addr> {
    match address["address"].as_str().unwrap().parse().unwrap() {
        IpNet::V4(own) => Some(own.addr()),
        IpNet::V6(_) => None,
    }
}

fn is_reserved(imported: &Imported, ip: Ipv4Addr) -> bool {
    let mut reservations = imported.objects.iter().filter_map(Reservation::of);
    reservations.any(|reservation| reservation.address == ip)
}

fn is_router(imported: &Imported, ip: Ipv4Addr) -> bool {
    subnets(imported)
        .iter()
        .any(|subnet| subnet.routers.contains(&ip))
}

fn is_in_pool(imported: &Imported, ip: Ipv4Addr) -> bool {
    let mut pools = subnets(imported)
        .into_iter()
        .flat_map(|subnet| &subnet.pools);
    pools.any(|pool| pool.contains(ip))
}

/// Whether an address has become what NetBox says that it is.
fn is_imported(imported: &Imported, address: &Value) -> bool {
    ipv4(address).is_some_and(|ip| {
        address["assigned_object_type"] == "dcim.interface" && is_reserved(imported, ip)
            || address["tags"][0]["slug"] == "gateway" && is_router(imported, ip)
            || address["status"]["value"] == "dhcp" && is_in_pool(imported, ip)
    })
}

/// Whether any client could get an address that is in use. One of a VRF is only looked at if a device has it.
fn is_given_away(imported: &Imported, address: &Value) -> bool {
    let is_in_use = address["status"]["value"] != "dhcp"
        && (address["vrf"].is_null() || address["assigned_object_type"] == "dcim.interface");
    ipv4(address)
        .is_some_and(|ip| is_in_use && is_in_pool(imported, ip) && !is_reserved(imported, ip))
}
