//! What the import of a large site costs.

use std::net::Ipv4Addr;

use serde_json::json;

use crate::lists::{NetBox, subnets};

const ADDRESSES: u32 = 12_000;

/// The clock ticks that this thread has computed. Unlike the time of day, they do not depend on other load.
fn cpu_ticks() -> u64 {
    let stat = std::fs::read_to_string("/proc/thread-self/stat").unwrap();
    // `utime` is the twelfth field after the name; see proc(5).
    let (_, fields) = stat.rsplit_once(')').unwrap();
    fields.split_whitespace().nth(11).unwrap().parse().unwrap()
}

/// The ticks for a site whose addresses with the status DHCP are in so many ranges.
fn cost_with(ranges: u32) -> u64 {
    let address = |number| format!("{}/16", Ipv4Addr::from_bits(0x0a01_0001 + number));
    let mut netbox = NetBox::new();
    netbox.how.dhcp_addresses = true;
    netbox.server("m1", 1);
    netbox.prefix("10.1.0.0/16", json!({}));
    for number in 0..ADDRESSES {
        netbox.address(&address(number), None, json!({"status": {"value": "dhcp"}}));
    }
    let size = ADDRESSES / ranges;
    for first in (0..ranges).map(|range| range * size) {
        netbox.range(&address(first), &address(first + size - 1), json!({}));
    }
    let start = cpu_ticks();
    let imported = netbox.import();
    assert_eq!(subnets(&imported)[0].pools.len(), ranges as usize);
    cpu_ticks() - start
}

#[test]
fn the_cost_of_an_address_does_not_grow_with_the_number_of_pools() {
    let (one, many) = (cost_with(1), cost_with(2000));
    assert!(many < 4 * one, "{many} ticks against {one}");
}
