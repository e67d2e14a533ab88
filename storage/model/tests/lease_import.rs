//! Leases of another server: what an import keeps, and what it never takes.

use std::collections::BTreeMap;

use muster_model::command::{DhcpClient, OldLease};
use muster_model::state::{Adoption, Grant, Move};
use muster_model::{Command, LeaseRule, LeaseState, NodeId, Object, Octets, SubnetMode};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::lease_world::*;

/// A lease that was given `ago` seconds ago, and has `left` more.
fn old(world: &World, mac: u8, host: u8, ago: u32, left: u32) -> OldLease {
    let now = u32::try_from(world.now.0 / 1000).unwrap();
    OldLease {
        address: ip(host),
        mac: Some(mac_of(mac)),
        client_id: None,
        hostname: None,
        renewed_secs: Some(now - ago),
        until_secs: now + left,
    }
}

/// Imports leases, and returns what was foreseen.
fn import(world: &mut World, leases: &[OldLease]) -> Vec<(Adoption, Option<Move>)> {
    let foreseen = world.state.foresee_import(leases, world.now);
    let (node, leases) = (NodeId(1), leases.to_vec());
    world
        .apply(Command::ImportLeases { node, leases })
        .result
        .unwrap();
    foreseen
}

fn import_one(
    world: &mut World,
    mac: u8,
    host: u8,
    ago: u32,
    left: u32,
) -> (Adoption, Option<Move>) {
    import(world, &[old(world, mac, host, ago, left)])[0]
}

#[test]
fn a_silent_client_keeps_its_address_until_its_lease_ends() {
    let mut world = World::founded();
    assert_eq!(
        import_one(&mut world, 1, 105, 10, 500),
        (Adoption::New, None)
    );
    assert_eq!(world.offer(&client(1)), Some((ip(105), Grant::Binding)));
    world.pass(500);
    world.apply(Command::Expire);
    assert_eq!(world.bind(&client(2), ip(105)), taken(ip(105)));
    world.pass(MARGIN);
    world.apply(Command::Expire);
    world.bind(&client(2), ip(105)).unwrap();
}

#[test]
fn the_later_word_of_the_old_server_counts_in_any_order() {
    let mut world = World::founded();
    import_one(&mut world, 1, 105, 100, 900);
    let revision = world.state.lease(ip(105)).unwrap().revision;
    assert_eq!(import_one(&mut world, 1, 105, 100, 900).0, Adoption::Known);
    assert_eq!(world.state.lease(ip(105)).unwrap().revision, revision);
    assert_eq!(import_one(&mut world, 2, 105, 10, 500).0, Adoption::Changed);
    assert_eq!(import_one(&mut world, 1, 105, 100, 900).0, Adoption::Known);
    assert_eq!(world.bind(&client(1), ip(105)), taken(ip(105)));
    world.bind(&client(2), ip(105)).unwrap();
}

#[test]
fn an_import_takes_no_address_from_a_client_that_has_asked_for_it() {
    let mut world = World::founded();
    import_one(&mut world, 1, 105, 100, 90_000);
    assert_eq!(
        world.state.confirmable(&client(1), ip(105), world.now),
        None
    );
    assert_eq!(
        world.bind(&client(1), ip(105)).unwrap().rule,
        LeaseRule::Previous
    );
    assert!(
        world
            .state
            .confirmable(&client(1), ip(105), world.now)
            .is_some()
    );
    assert_eq!(
        import_one(&mut world, 2, 105, 0, 500),
        (Adoption::Taken, None)
    );
    assert_eq!(world.lease(ip(105)).mac, Some(mac_of(1)));
}

#[test]
fn a_lease_that_the_old_server_has_renewed_is_held_until_its_later_end() {
    let mut world = World::founded();
    world.bind(&client(1), ip(105)).unwrap();
    assert_eq!(
        import_one(&mut world, 1, 105, 100, 90_000).0,
        Adoption::Known
    );
    assert_eq!(
        import_one(&mut world, 1, 105, 0, 90_000).0,
        Adoption::Extended
    );
    world.pass(89_000);
    world.apply(Command::Expire);
    assert_eq!(world.bind(&client(2), ip(105)), taken(ip(105)));
    world.bind(&client(1), ip(105)).unwrap();
}

#[test]
fn a_client_with_several_leases_gets_the_latest_and_the_others_are_held() {
    let mut world = World::founded();
    let leases = [old(&world, 1, 106, 10, 500), old(&world, 1, 105, 20, 900)];
    for adoption in [Adoption::New, Adoption::Known] {
        assert_eq!(
            import(&mut world, &leases),
            [(adoption, None), (adoption, Some(Move::LaterLease))]
        );
    }
    assert_eq!(world.offer(&client(1)), Some((ip(106), Grant::Binding)));
    import_one(&mut world, 1, 107, 5, 100);
    assert_eq!(world.offer(&client(1)), Some((ip(107), Grant::Binding)));
    world.reclaim();
    for host in [105, 106] {
        assert_eq!(world.bind(&client(2), ip(host)), taken(ip(host)));
    }
    world
        .apply(Command::EndLease { address: ip(105) })
        .result
        .unwrap();
    world.reclaim();
    world.bind(&client(2), ip(105)).unwrap();
}

#[test]
fn an_import_says_who_will_not_keep_an_address_also_in_a_subnet_that_is_off() {
    let mut world = World::founded();
    let mut subnet = world.state.subnet("lab").unwrap().clone();
    (subnet.mode, subnet.routers) = (SubnetMode::Off, vec![ip(109)]);
    world.put(Object::Subnet(Box::new(subnet))).result.unwrap();
    world.reserve(ip(50), 2).result.unwrap();
    world.reserve(ip(51), 3).result.unwrap();
    world.reserve(ip(104), 9).result.unwrap();
    for (mac, host, moves) in [
        (1, 100, None),
        (2, 50, None),
        (3, 101, Some(Move::Reserved)),
        (4, 104, Some(Move::ReservedForAnother)),
        (5, 60, Some(Move::NoPool)),
        (6, 109, Some(Move::SiteAddress)),
    ] {
        assert_eq!(
            import_one(&mut world, mac, host, 0, 500),
            (Adoption::New, moves),
            "{mac}"
        );
    }
    let lease = old(&world, 7, 102, 0, 500);
    let left_out = [
        old(&world, 7, 102, 100, 0),
        OldLease {
            address: [192, 0, 2, 1].into(),
            ..lease.clone()
        },
        OldLease {
            mac: None,
            client_id: Some(Octets::default()),
            ..lease
        },
    ];
    let adoptions = [Adoption::Ended, Adoption::NoSubnet, Adoption::NoClient];
    assert_eq!(
        import(&mut world, &left_out),
        adoptions.map(|it| (it, None))
    );
    assert_eq!(world.state.leases_after(None).count(), 6);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, rng_seed: RngSeed::Fixed(37), ..ProptestConfig::default() })]

    /// Each step is a request or an import of some client for some address, after some time.
    #[test]
    fn imports_and_requests_in_any_order_break_no_promise(
        steps in proptest::collection::vec((any::<bool>(), 0u8..4, 100u8..104, 0u32..3000, 1u32..9000), 1..60),
    ) {
        let mut world = World::founded();
        // To whom this cluster has promised each address, and until when.
        let mut promises = BTreeMap::new();
        for (is_import, mac, host, secs, left) in steps {
            world.pass((secs / 4).into());
            world.apply(Command::Expire);
            let asking: DhcpClient = client(mac);
            if is_import {
                let lease = [old(&world, mac, host, secs, left)];
                let (first, _) = import(&mut world, &lease)[0];
                let (again, _) = import(&mut world, &lease)[0];
                prop_assert_eq!(again, if first == Adoption::Taken { first } else { Adoption::Known });
            } else if let Some((lease, _)) = world.state.confirmable(&asking, ip(host), world.now) {
                promises.insert(host, (mac, lease.expires_at));
            } else if let Ok(lease) = world.bind(&asking, ip(host)) {
                promises.insert(host, (mac, lease.expires_at));
            }
            for (host, (mac, _)) in promises.iter().filter(|(_, (_, until))| *until > world.now) {
                let lease = world.lease(ip(*host));
                prop_assert!(lease.mac == Some(mac_of(*mac)) && !lease.free, "{lease:?}");
            }
            let leases = world.state.leases_after(None).map(|it| &it.object);
            let own = leases.filter(|it| it.state == LeaseState::Bound && it.mac == asking.mac);
            prop_assert!(own.count() <= 1);
        }
    }
}

#[test]
fn a_client_that_was_back_at_the_old_server_brings_its_new_name() {
    for (ago, is_renamed) in [(100, false), (10, true)] {
        let mut world = World::founded();
        world.bind(&client(1), ip(105)).unwrap();
        world.pass(50);
        let renamed = OldLease {
            hostname: Some("renamed".to_owned()),
            ..old(&world, 1, 105, ago, 500)
        };
        import(&mut world, std::slice::from_ref(&renamed));
        let name = world.lease(ip(105)).hostname.as_deref();
        assert_eq!(name == Some("renamed"), is_renamed, "{ago}");
        assert_eq!(import(&mut world, &[renamed])[0].0, Adoption::Known);
    }
}
