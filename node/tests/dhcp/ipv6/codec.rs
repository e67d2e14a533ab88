//! The wire format, against bytes that are written out from RFC 8415 and against generated packets.

use muster_node::dhcp6::message::{Malformed, Relay};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// A Solicit inside one Relay-forward.
const RELAYED_SOLICIT: &str = "
    0c 00 20010db8007800000000000000000001 fe80000000000000505400fffe000050
    0012 0002 7037
    0009 0022
        01 070809
        0001 000a 0003 0001 525400000050
        0003 000c 01020304 00000000 00000000";

/// Its answer in a subnet with the default lease time of an hour.
const RELAYED_ADVERTISE: &str = "
    0d 00 20010db8007800000000000000000001 fe80000000000000505400fffe000050
    0012 0002 7037
    0009 0059
        02 070809
        0002 0012 0004 00000000000000000000000000000000
        0001 000a 0003 0001 525400000050
        0003 0028 01020304 00000708 00000b40
            0005 0018 20010db800780000505400fffe000050 00000e10 00000e10
        0007 0001 ff";

fn bytes(text: &str) -> Vec<u8> {
    hex::decode(text.split_whitespace().collect::<String>()).unwrap()
}

#[test]
fn a_relayed_solicit_gets_the_bytes_of_the_standard() {
    let world = site("- {kind: subnet6, name: far, cidr: '2001:db8:78::/64', lease_secs: 3600}");
    let mut query = relays::from_far(&world);
    query.packet = Dhcp6Packet::decode(&bytes(RELAYED_SOLICIT)).unwrap();
    assert_eq!(
        query.ask(&world).unwrap().reply.encode(),
        Some(bytes(RELAYED_ADVERTISE))
    );
}

#[test]
fn truncated_and_endlessly_nested_packets_are_refused() {
    let whole = bytes(RELAYED_SOLICIT);
    for length in 0..whole.len() {
        let problem = Dhcp6Packet::decode(&whole[..length]).unwrap_err();
        assert!(
            matches!(problem, Malformed::Truncated | Malformed::BadRelay),
            "{length}: {problem}"
        );
    }
    let mut nested = Dhcp6Packet::decode(&whole).unwrap();
    nested.relays = vec![nested.relays[0].clone(); 1000];
    assert_eq!(
        Dhcp6Packet::decode(&nested.encode().unwrap()),
        Err(Malformed::TooManyRelays)
    );
    let wrong_direction = [&[13], &whole[1..]].concat();
    assert_eq!(
        Dhcp6Packet::decode(&wrong_direction),
        Err(Malformed::BadRelay)
    );
    assert_eq!(
        Dhcp6Packet::decode(&[10, 0, 0, 0]),
        Err(Malformed::UnknownType)
    );
}

/// Mostly options that Muster reads, with any bytes.
fn options() -> impl Strategy<Value = Dhcp6Options> {
    let known = proptest::sample::select(vec![1, 2, 3, 5, 15, 16, 18, 25, 61, 79]);
    let code = prop_oneof![4 => known, 1 => 100..u16::MAX];
    let option =
        (code, vec(any::<u8>(), 0..48)).prop_map(|(code, value)| DhcpOption::new(code, value));
    vec(option, 0..8).prop_map(Dhcp6Options)
}

fn packets() -> impl Strategy<Value = Dhcp6Packet> {
    let link = prop_oneof![
        Just(ip6("2001:db8:78::1")),
        Just(Ipv6Addr::UNSPECIFIED),
        any::<Ipv6Addr>()
    ];
    let relay = (any::<u8>(), link, any::<Ipv6Addr>(), options()).prop_map(
        |(hop_count, link_address, peer_address, options)| Relay {
            hop_count,
            link_address,
            peer_address,
            options,
        },
    );
    let kind = proptest::sample::select(MessageType::ALL.to_vec());
    (vec(relay, 0..4), kind, any::<[u8; 3]>(), options()).prop_map(
        |(relays, kind, transaction, options)| Dhcp6Packet {
            relays,
            message: Message {
                kind,
                transaction,
                options,
            },
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 500,
        rng_seed: RngSeed::Fixed(547),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_packet_is_read_as_it_was_written(packet in packets()) {
        prop_assert_eq!(Dhcp6Packet::decode(&packet.encode().unwrap()), Ok(packet));
    }

    #[test]
    fn damaged_bytes_are_refused_or_mean_the_same_when_written_again(
        packet in packets(),
        changes in vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
    ) {
        let mut bytes = packet.encode().unwrap();
        for (position, byte) in changes {
            *position.get_mut(&mut bytes) = byte;
        }
        if let Ok(read) = Dhcp6Packet::decode(&bytes) {
            prop_assert_eq!(Dhcp6Packet::decode(&read.encode().unwrap()), Ok(read));
        }
    }

    #[test]
    fn any_answer_fits_its_request_and_grants_at_most_one_address(noise in packets()) {
        let world = site("");
        let mut query = Query::new(&world, noise.message.kind);
        query.packet.relays = noise.relays;
        query.packet.message.options.0.extend(noise.message.options.0);
        if let Ok(Dhcp6Decision { reply, .. }) = query.ask(&world) {
            prop_assert_eq!(reply.relays.len(), query.packet.relays.len());
            prop_assert_eq!(reply.message.options.get(code::CLIENT_ID), Some(DUID));
            let associations = reply.message.options.all(code::IA_NA).map(|value| Association::decode(value).unwrap());
            let addresses: Vec<Ipv6Addr> = associations.filter_map(|granted| granted.addresses().next()).collect();
            prop_assert!(addresses.len() <= 1);
            prop_assert!(addresses.iter().all(|address| world.state.served_subnet6(*address).is_some()));
        }
    }
}
