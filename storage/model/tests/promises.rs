//! Random sequences of DHCP commands never break a promise to a client.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_model::command::DhcpClient;
use muster_model::state::Claim;
use muster_model::{ClientKey, LeaseState, ObjectKind, Octets};
use muster_model::{Command, Mac, State, Timestamp};
use proptest::prelude::*;

use crate::lease_world::*;

#[derive(Clone, Debug)]
enum LeaseStep {
    Dora(u8, Option<u8>),
    Bind(u8, Option<u8>, u8),
    Release(u8, Option<u8>, u8),
    Decline(u8, Option<u8>, u8),
    EndLease(u8),
    Expire,
    Reclaim,
    Pass(u16),
    CorrectTime(u16),
    Reserve(u8, u8),
    Unreserve(u8),
    Subnet(u8),
}

fn steps() -> impl Strategy<Value = Vec<LeaseStep>> {
    let who = || (0u8..5, proptest::option::weighted(0.2, 0u8..2));
    let address = || 98u8..106;
    let step = prop_oneof![
        6 => who().prop_map(|(mac, id)| LeaseStep::Dora(mac, id)),
        3 => (who(), address()).prop_map(|((mac, id), at)| LeaseStep::Bind(mac, id, at)),
        2 => (who(), address()).prop_map(|((mac, id), at)| LeaseStep::Release(mac, id, at)),
        1 => (who(), address()).prop_map(|((mac, id), at)| LeaseStep::Decline(mac, id, at)),
        1 => address().prop_map(LeaseStep::EndLease),
        3 => Just(LeaseStep::Expire),
        2 => Just(LeaseStep::Reclaim),
        // Around the ends of leases, their margins and quarantines.
        4 => prop_oneof![
            (0u16..5000).boxed(),
            proptest::sample::select(vec![1, 5, 110, 115, 120, 125, 7190, 7195, 7200, 7205]).boxed(),
        ]
        .prop_map(LeaseStep::Pass),
        1 => (0u16..20_000).prop_map(LeaseStep::CorrectTime),
        1 => (address(), 0u8..5).prop_map(|(at, mac)| LeaseStep::Reserve(at, mac)),
        1 => address().prop_map(LeaseStep::Unreserve),
        1 => (1u8..8).prop_map(LeaseStep::Subnet),
    ];
    proptest::collection::vec(step, 1..80)
}

/// What one client was last promised at an address.
struct Promise {
    client: ClientKey,
    mac: Option<Mac>,
    until: Timestamp,
    given_back: bool,
}

fn stranger(mac: u8, id: Option<u8>) -> DhcpClient {
    DhcpClient {
        client_id: id.map(|id| Octets(vec![mac, id])),
        boots: mac == 0,
        lease_secs: (mac == 1).then_some(60),
        ..client(mac)
    }
}

fn run(world: &mut World, step: &LeaseStep, promises: &mut BTreeMap<Ipv4Addr, Promise>) {
    let bound = match *step {
        LeaseStep::Dora(mac, id) => {
            let client = stranger(mac, id);
            let offer = world.offer(&client);
            offer.map(|(address, _)| {
                let bound = world.bind(&client, address);
                bound.expect("what is offered and not raced for is bound")
            })
        }
        LeaseStep::Bind(mac, id, at) => world.bind(&stranger(mac, id), ip(at)).ok(),
        LeaseStep::Release(mac, id, at) => {
            world.release(&stranger(mac, id), ip(at));
            None
        }
        LeaseStep::Decline(mac, id, at) => {
            world.decline(&stranger(mac, id), ip(at));
            None
        }
        LeaseStep::EndLease(at) => {
            world.apply(Command::EndLease { address: ip(at) });
            None
        }
        LeaseStep::Expire => {
            world.apply(Command::Expire);
            None
        }
        LeaseStep::Reclaim => {
            for (address, promise) in promises.iter_mut() {
                let state = world.state.lease(*address).map(|it| it.object.state);
                promise.given_back |= state == Some(LeaseState::Released);
            }
            world.reclaim();
            None
        }
        LeaseStep::Pass(secs) => {
            world.pass(secs.into());
            None
        }
        LeaseStep::CorrectTime(secs) => {
            world.correct_time(secs.into());
            for promise in promises.values_mut() {
                promise.until = promise.until.plus_secs(secs.into());
            }
            None
        }
        LeaseStep::Reserve(at, mac) => {
            world.reserve(ip(at), mac);
            None
        }
        LeaseStep::Unreserve(at) => {
            world.apply(Command::Delete {
                kind: ObjectKind::Reservation,
                key: ip(at).to_string(),
            });
            None
        }
        LeaseStep::Subnet(size) => {
            world.subnet(size);
            None
        }
    };
    let Some(lease) = bound else { return };
    let until = lease.expires_at;
    let mut longest = until;
    if let Some(before) = promises.get(&lease.address) {
        let same_client = before.client == lease.client || before.mac == lease.mac;
        let over = before.until.plus_secs(MARGIN) <= world.now;
        assert!(
            same_client || over || before.given_back,
            "{} given to {} while {} may still use it",
            lease.address,
            lease.client,
            before.client
        );
        if same_client && !before.given_back {
            longest = before.until.max(until);
        }
    }
    promises.insert(
        lease.address,
        Promise {
            client: lease.client,
            mac: lease.mac,
            until: longest,
            given_back: false,
        },
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]

    /// No address is given to a second client while the first may believe it has it; no client has
    /// two addresses; and the history alone makes the state.
    #[test]
    fn no_address_has_two_owners(steps in steps()) {
        let mut world = World::new(6);
        let mut promises = BTreeMap::new();
        for step in &steps {
            run(&mut world, step, &mut promises);
            let mut owners = BTreeMap::new();
            for record in world.state.leases_after(None) {
                let lease = &record.object;
                if lease.state == LeaseState::Bound && lease.expires_at > world.now {
                    let second = owners.insert(lease.client.clone(), lease.address);
                    prop_assert_eq!(second, None, "two addresses of {}", lease.client);
                }
            }
        }
        let mut replayed = State::default();
        for (revision, entry) in &world.entries {
            replayed.apply(*revision, entry);
        }
        prop_assert_eq!(replayed.digest(), world.state.digest());
        let rows = world.state.rows().unwrap();
        let loaded = State::load(rows.into_iter().map(|row| (row.key, row.value.unwrap()))).unwrap();
        prop_assert_eq!(loaded.digest(), world.state.digest());
        for mac in 0..5 {
            let client = stranger(mac, None);
            let offer = |state: &State| state.offer(&client, &|_| Claim::None, world.now);
            prop_assert_eq!(offer(&loaded), offer(&world.state));
            prop_assert_eq!(offer(&replayed), offer(&world.state));
        }
    }
}
