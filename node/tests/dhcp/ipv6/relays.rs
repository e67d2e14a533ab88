//! Clients behind relays, and how their MACs are found.

use std::time::{Duration, Instant};

use muster_node::dhcp6::copied_duids::CopiedDuids;
use muster_node::dhcp6::message::Relay;

use super::*;

const FAR_LINK: &str = "2001:db8:78::1";
const REMOTE_ID: u16 = 37;

fn relay(hop_count: u8, link: &str, peer: &str, options: &[(u16, &[u8])]) -> Relay {
    Relay {
        hop_count,
        link_address: ip6(link),
        peer_address: ip6(peer),
        options: Dhcp6Options(
            options
                .iter()
                .map(|(code, value)| DhcpOption::new(*code, *value))
                .collect(),
        ),
    }
}

/// A Solicit through these relays, the one next to the node first.
pub(super) fn through(world: &World, relays: Vec<Relay>) -> Query {
    let mut query = Query::new(world, MessageType::Solicit);
    query.packet.relays = relays;
    query.arrival.source = ip6("2001:db8:77::1");
    query.arrival.destination = ip6("2001:db8:77::11");
    query.arrival.frame_source = None;
    query
}

/// A Solicit from the subnet `far`.
pub(super) fn from_far(world: &World) -> Query {
    through(world, vec![relay(0, FAR_LINK, LINK_LOCAL, &[])])
}

#[test]
fn nested_relays_get_their_fields_and_interface_ids_back() {
    let world = site("");
    let outer = relay(
        1,
        "::",
        FAR_LINK,
        &[
            (code::INTERFACE_ID, b"uplink"),
            (code::RELAY_PORT, b"\x10\0"),
        ],
    );
    let inner = relay(0, FAR_LINK, LINK_LOCAL, &[(code::INTERFACE_ID, b"port 7")]);
    let mut sent = inner.clone();
    sent.options.push(REMOTE_ID, *b"\0\0\0\x09leaf");
    let reply = through(&world, vec![outer.clone(), sent])
        .ask(&world)
        .unwrap()
        .reply;
    assert_eq!(reply.relays, [outer, inner]);
}

#[test]
fn the_innermost_link_address_that_is_set_selects_the_subnet() {
    let world = site("");
    let far = "2001:db8:78:0:5054:ff:fe00:50";
    for (outer, inner, expected) in [
        ("2001:db8:77::1", FAR_LINK, far),
        (FAR_LINK, "::", far),
        ("::", "::", OWN),
    ] {
        let relays = vec![
            relay(1, outer, "fe80::1", &[]),
            relay(0, inner, LINK_LOCAL, &[]),
        ];
        assert_eq!(
            through(&world, relays).address(&world),
            expected,
            "{outer} {inner}"
        );
    }
    let unknown = through(&world, vec![relay(0, "2001:db8:99::1", LINK_LOCAL, &[])]);
    assert_eq!(unknown.ask(&world), Err(Silence::NoSubnet));
}

#[test]
fn option_79_beats_the_link_local_address_which_beats_the_duid() {
    let world = site("");
    let option_79: &[(u16, &[u8])] = &[(code::CLIENT_LINK_LAYER, b"\0\x01\x52\x54\0\0\0\x79")];
    let infiniband: &[(u16, &[u8])] = &[(code::CLIENT_LINK_LAYER, b"\0\x20\x52\x54\0\0\0\x79")];
    let with_time: &[u8] = b"\0\x01\0\x01time\x52\x54\0\0\0\x01";
    let without_time: &[u8] = b"\0\x03\0\x01\x52\x54\0\0\0\x03";
    for (options, peer, duid, last_byte) in [
        (option_79, LINK_LOCAL, with_time, "79"),
        (infiniband, LINK_LOCAL, with_time, "50"),
        (&[], LINK_LOCAL, with_time, "50"),
        (&[], "fe80::1234", with_time, "1"),
        (&[], "fe80::1234", without_time, "3"),
    ] {
        let query =
            through(&world, vec![relay(0, FAR_LINK, peer, options)]).with(code::CLIENT_ID, duid);
        assert_eq!(
            query.address(&world),
            format!("2001:db8:78:0:5054:ff:fe00:{last_byte}"),
            "{options:?} {peer}"
        );
    }
}

#[test]
fn on_the_link_the_frame_beats_the_link_local_address() {
    let world = site("");
    let mut query = Query::new(&world, MessageType::Solicit);
    query.arrival.source = ip6("fe80::5054:ff:fe00:51");
    assert_eq!(query.address(&world), OWN);
    query.arrival.frame_source = None;
    assert_eq!(query.address(&world), "2001:db8:77:0:5054:ff:fe00:51");
}

#[test]
fn a_client_without_a_mac_keeps_an_address_that_is_no_nics() {
    let world = site("");
    let query = through(&world, vec![relay(0, FAR_LINK, "fe80::1234", &[])]);
    let address = query.address(&world);
    assert!(address.starts_with("2001:db8:78:"), "{address}");
    assert_eq!(world.state.nic_at6(ip6(&address)), None);
    assert_eq!(
        query
            .clone()
            .with(code::IA_NA, association([9; 4], &[]))
            .address(&world),
        address
    );
    assert_ne!(
        query
            .with(code::CLIENT_ID, *b"\0\x04fedcba9876543210")
            .address(&world),
        address
    );
}

#[test]
fn a_relay_without_a_global_link_address_is_known_by_its_interface() {
    let world = site(
        "
- {kind: subnet6, name: a, cidr: '2001:db8:a::/64', relay_interfaces: [{interface_id: vlan10}]}
- {kind: subnet6, name: b, cidr: '2001:db8:b::/64', relay_interfaces: [{interface_id: vlan10, link_address: 'fe80::b'}]}
- {kind: subnet6, name: c, cidr: '2001:db8:c::/64', relay_interfaces: [{link_address: 'fe80::c'}, {interface_id: '0x01000000'}]}
- {kind: subnet6, name: d, cidr: '2001:db8:d::/64', mode: 'off', relay_interfaces: [{interface_id: vlan13}]}
",
    );
    let rows: [(&str, &[u8], Option<u16>); 9] = [
        ("fe80::1", b"vlan10", Some(0xa)),
        ("::", b"vlan10", Some(0xa)),
        ("fe80::b", b"vlan10", Some(0xb)),
        ("fe80::c", b"vlan10", Some(0xa)),
        ("fe80::c", b"vlan12", Some(0xc)),
        ("fe80::1", &[1, 0, 0, 0], Some(0xc)),
        (FAR_LINK, b"vlan10", Some(0x78)),
        ("fe80::c", b"vlan13", None),
        ("fe80::1", b"vlan14", None),
    ];
    for (link, id, expected) in rows {
        let query = through(
            &world,
            vec![relay(0, link, LINK_LOCAL, &[(code::INTERFACE_ID, id)])],
        );
        let subnet = query.ask(&world).map(|answer| answer.address.segments()[2]);
        assert_eq!(subnet, expected.ok_or(Silence::NoSubnet), "{link} {id:?}");
    }
}

#[test]
fn the_interface_of_a_lightweight_relay_counts_only_if_no_outer_relay_names_a_link() {
    let world = site(
        "
- {kind: subnet6, name: a, cidr: '2001:db8:a::/64', relay_interfaces: [{interface_id: port7}]}
- {kind: subnet6, name: b, cidr: '2001:db8:b::/64', relay_interfaces: [{link_address: 'fe80::b'}]}
",
    );
    for (outer, expected) in [
        (FAR_LINK, Some(0x78)),
        ("fe80::b", Some(0xb)),
        ("fe80::c", None),
        ("::", Some(0xa)),
    ] {
        let relays = vec![
            relay(1, outer, "fe80::1", &[]),
            relay(0, "::", LINK_LOCAL, &[(code::INTERFACE_ID, b"port7")]),
        ];
        let answer = through(&world, relays).ask(&world);
        let subnet = answer.map(|answer| answer.address.segments()[2]);
        assert_eq!(subnet, expected.ok_or(Silence::NoSubnet), "{outer}");
    }
}

#[test]
fn hosts_that_take_turns_at_renewing_one_address_are_reported() {
    use MessageType::{Renew, Request};
    let world = site("");
    let (a, b, c) = ("fe80::a", "fe80::b", "fe80::c");
    let option_79: &[(u16, &[u8])] = &[(code::CLIENT_LINK_LAYER, b"\0\x01\x52\x54\0\0\0\x79")];
    let clones = &[(a, Request), (b, Request), (a, Renew)][..];
    let stages_of_a_boot = &[
        (a, Request),
        (b, Request),
        (b, Renew),
        (c, Request),
        (c, Renew),
    ][..];
    for (exchanges, options, is_reported) in [
        (clones, &[][..], true),
        (clones, option_79, false),
        (stages_of_a_boot, &[], false),
    ] {
        let (mut duids, now) = (CopiedDuids::default(), Instant::now());
        for (host, kind) in exchanges {
            let mut query = through(&world, vec![relay(0, FAR_LINK, host, options)]);
            query.packet.message = Query::new(&world, *kind).packet.message;
            if let Some(grant) = query.ask(&world).unwrap().grant_by_duid {
                duids.note(grant, now);
            }
        }
        let hosts = duids.shared(now).pop().map(|shared| shared.hosts);
        assert_eq!(
            hosts,
            is_reported.then(|| [ip6(a), ip6(b)]),
            "{exchanges:?}"
        );
        assert_eq!(duids.shared(now + Duration::from_secs(30 * 86_400)), []);
    }
}
