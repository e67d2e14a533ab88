//! Clients behind relays, and how their MACs are found.

use muster_node::dhcp6::message::Relay;

use super::*;

const FAR_LINK: &str = "2001:db8:78::1";
const REMOTE_ID: u16 = 37;

fn relay(hop_count: u8, link: &str, peer: &str, options: &[(u16, &[u8])]) -> Relay {
    Relay {
        hop_count,
        link_address: ip6(link),
        peer_address: ip6(peer),
        options: Options(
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
    let outer = relay(1, "::", FAR_LINK, &[(code::INTERFACE_ID, b"uplink")]);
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
