//! Who may have which address, and when another may: the rules of `State::offer` and of the lease
//! commands, as tables and as a property over random histories.

use std::net::Ipv4Addr;

use muster_model::command::DhcpClient;
use muster_model::state::{Claim, Grant};
use muster_model::{ClientKey, Lease, LeaseRule, LeaseState, Object, Octets, StoredRecord};
use muster_model::{Command, NodeId, State, Timestamp};

use crate::lease_world::*;

#[test]
fn a_bind_promises_less_than_it_commits() {
    let mut world = World::new(10);
    let lease = world.bind(&client(1), ip(100)).unwrap();
    assert_eq!(lease.promised_until, START.plus_secs(LEASE));
    assert_eq!(lease.expires_at, START.plus_secs(COMMITTED));
    assert_eq!(lease.held_until, lease.expires_at);
    let confirm = |world: &World| {
        let confirmed = world.state.confirmable(&client(1), ip(100), world.now);
        confirmed.map(|(_, secs)| secs)
    };
    assert_eq!(confirm(&world), Some(3600));
    world.pass(LEASE);
    assert_eq!(confirm(&world), Some(3600), "to the second");
    world.pass(1);
    assert_eq!(confirm(&world), None, "never past the committed end");
    assert_eq!(
        world.state.confirmable(&client(2), ip(100), world.now),
        None
    );
}

/// A lease says by which rule its holder got it, and an extension leaves that as it is.
#[test]
fn a_lease_names_its_rule() {
    let mut world = World::new(10);
    let subnet = serde_json::from_value(serde_json::json!({
        "name": "lab", "cidr": "10.77.0.0/24", "lease_secs": LEASE,
        "pools": ["10.77.0.100-10.77.0.109"],
        "classes": [{
            "name": "arm", "match": {"architectures": [11]}, "pools": ["10.77.0.200-10.77.0.209"],
        }],
    }))
    .unwrap();
    world.put(Object::Subnet(subnet)).result.unwrap();
    world.reserve(ip(50), 3).result.unwrap();
    let mut arm = client(2);
    arm.traits.architectures = vec![11];
    let in_class = LeaseRule::ClassPool("arm".into());
    let cases = [
        (client(1), ip(100), LeaseRule::Pool),
        (arm, ip(200), in_class),
        (client(3), ip(50), LeaseRule::Reservation),
    ];
    for (client, address, rule) in cases {
        assert_eq!(world.bind(&client, address).unwrap().rule, rule);
        assert_eq!(world.bind(&client, address).unwrap().rule, rule, "extended");
    }
    let one = client(1);
    world.release(&one, ip(100)).result.unwrap();
    assert_eq!(world.lease(ip(100)).rule, LeaseRule::Pool, "as it was");
    let again = world.bind(&one, ip(100)).unwrap();
    assert_eq!(again.rule, LeaseRule::Previous);
    world.reserve(ip(100), 1).result.unwrap();
    assert_eq!(
        world.bind(&one, ip(100)).unwrap().rule,
        LeaseRule::Reservation
    );
}

#[test]
fn what_may_not_be_bound() {
    let mut world = World::new(10);
    world.bind(&client(1), ip(100)).unwrap();
    world.reserve(ip(105), 9).result.unwrap();
    world.reserve(ip(50), 9).result.unwrap();
    let two = client(2);
    assert_eq!(world.bind(&two, ip(100)), taken(ip(100)));
    assert_eq!(world.bind(&two, ip(105)), foreign(ip(105)), "reserved");
    assert_eq!(
        world.bind(&two, ip(50)),
        foreign(ip(50)),
        "reserved, no pool"
    );
    assert_eq!(world.bind(&two, ip(120)), foreign(ip(120)), "no pool");
    let far = Ipv4Addr::new(192, 0, 2, 1);
    assert_eq!(world.bind(&two, far), foreign(far), "another network");
    let astray = DhcpClient {
        link: vec![far],
        ..client(2)
    };
    assert_eq!(world.bind(&astray, ip(101)), foreign(ip(101)), "no subnet");
    // One that has an address gets no second one beside it.
    assert_eq!(world.bind(&client(1), ip(101)), foreign(ip(101)));
}

#[test]
fn an_expired_address_waits_for_the_margin() {
    let mut world = World::new(1);
    world.bind(&client(1), ip(100)).unwrap();
    world.pass(COMMITTED + MARGIN - 1);
    assert!(!world.state.has_expired(world.now));
    world.apply(Command::Expire);
    assert_eq!(world.bind(&client(2), ip(100)), taken(ip(100)));
    assert_eq!(world.offer(&client(2)), None);
    assert_eq!(world.offer(&client(1)), Some((ip(100), Grant::Previous)));
    world.pass(1);
    assert!(world.state.has_expired(world.now));
    assert_eq!(
        world.bind(&client(2), ip(100)),
        taken(ip(100)),
        "only a command of the leader frees it"
    );
    world.apply(Command::Expire);
    assert_eq!(world.lease(ip(100)).state, LeaseState::Expired);
    assert_eq!(world.offer(&client(2)), Some((ip(100), Grant::Pool)));
    world.bind(&client(2), ip(100)).unwrap();
    assert_eq!(world.bind(&client(1), ip(100)), taken(ip(100)));
}

/// A start builds the indexes of leases in another way than writes do.
#[test]
fn a_loaded_state_finds_leases_as_the_running_one_does() {
    let mut world = World::new(5);
    let identified = DhcpClient {
        client_id: Some(Octets(b"system".to_vec())),
        ..client(4)
    };
    let clients = [client(1), client(2), client(3), identified];
    let mut keys = Vec::new();
    for (client, number) in clients.iter().zip(100..) {
        keys.push(world.bind(client, ip(number)).unwrap().client);
    }
    world.release(&client(1), ip(100)).result.unwrap();
    world.decline(&client(2), ip(101)).result.unwrap();
    let rows = world.state.rows().unwrap().into_iter().rev();
    let loaded = State::load(rows.map(|row| (row.key, row.value.unwrap()))).unwrap();

    for state in [&world.state, &loaded] {
        for (key, number) in keys.iter().zip(100..) {
            let addresses = state.leases_of(key).map(|record| record.object.address);
            assert_eq!(Vec::from_iter(addresses), [ip(number)]);
        }
        let returned = state.returned().map(|record| record.object.address);
        assert_eq!(Vec::from_iter(returned), [ip(100)]);
        assert!(!state.has_expired(START));
        assert!(state.has_expired(START.plus_secs(100 * COMMITTED)));
    }
    world.state = loaded;
    assert_eq!(world.bind(&client(5), ip(102)), taken(ip(102)));
    world.bind(&client(5), ip(104)).unwrap();
}

/// Bound leases are counted as they come and go, and again when rows are loaded.
#[test]
fn bound_leases_are_counted_by_subnet() {
    let count = |state: &State| state.bound_by_subnet().map(|(_, count)| count).sum::<u64>();
    let mut world = World::new(3);
    assert_eq!(world.state.bound_by_subnet().count(), 0);
    for number in 1..=3 {
        let address = ip(99 + number);
        world.bind(&client(number), address).unwrap();
        world.bind(&client(number), address).unwrap();
    }
    assert_eq!(world.state.bound_by_subnet().next(), Some(("lab", 3)));
    let rows = world.state.rows().unwrap();
    let rows = rows
        .into_iter()
        .filter_map(|row| Some((row.key, row.value?)));
    assert_eq!(count(&State::load(rows).unwrap()), 3);
    world.release(&client(1), ip(100)).result.unwrap();
    world.decline(&client(2), ip(101)).result.unwrap();
    assert_eq!(count(&world.state), 1);
    world.pass(COMMITTED + MARGIN);
    world.apply(Command::Expire);
    assert_eq!(world.state.bound_by_subnet().count(), 0);
}

#[test]
fn a_renewal_keeps_the_longest_end() {
    let mut world = World::new(1);
    world.bind(&client(1), ip(100)).unwrap();
    let short = DhcpClient {
        lease_secs: Some(60),
        ..client(1)
    };
    let lease = world.bind(&short, ip(100)).unwrap();
    assert_eq!(lease.expires_at, START.plus_secs(120));
    assert_eq!(lease.held_until, START.plus_secs(COMMITTED));
    world.pass(1000);
    world.apply(Command::Expire);
    assert_eq!(world.bind(&client(2), ip(100)), taken(ip(100)));
}

#[test]
fn a_released_address_is_held_until_all_members_know() {
    let mut world = World::new(1);
    let lease = world.bind(&client(1), ip(100)).unwrap();
    let strange = world.release(&client(2), ip(100));
    assert!(strange.result.is_err());
    let before = world.state.revision();
    world.release(&client(1), ip(100)).result.unwrap();
    assert_eq!(world.lease(ip(100)).held_until, lease.held_until);
    assert_eq!(world.state.reclaim_of(before, |_| true), None);
    world.apply(Command::Reclaim {
        applied_by_all: before,
        only: None,
    });
    assert_eq!(world.bind(&client(2), ip(100)), taken(ip(100)));
    let all = world.state.revision();
    assert_eq!(world.state.reclaim_of(all, |_| false), None);
    assert!(world.state.reclaim_of(all, |_| true).is_some());
    world.reclaim();
    assert_eq!(world.offer(&client(1)), Some((ip(100), Grant::Previous)));
    world.bind(&client(2), ip(100)).unwrap();
    // Without a reclaim its time must be over.
    let mut world = World::new(1);
    world.bind(&client(1), ip(100)).unwrap();
    world.release(&client(1), ip(100)).result.unwrap();
    world.pass(COMMITTED + MARGIN);
    world.apply(Command::Expire);
    world.bind(&client(2), ip(100)).unwrap();
}

#[test]
fn only_what_is_vouched_for_is_reclaimed() {
    let mut world = World::new(3);
    for number in 0..3 {
        world.bind(&client(number), ip(100 + number)).unwrap();
        world.release(&client(number), ip(100 + number));
    }
    let all = world.state.revision();
    let vouched = |lease: &StoredRecord<Lease>| lease.object.address != ip(101);
    let reclaim = world.state.reclaim_of(all, vouched).unwrap();
    world.apply(reclaim).result.unwrap();
    let now = [100, 101, 102].map(|last| world.lease(ip(last)).free);
    assert_eq!(now, [true, false, true]);
    assert_eq!(world.state.reclaim_of(all, vouched), None);
}

/// An address that was bound again since is not reclaimed by its name.
#[test]
fn what_was_given_back_since_is_not_reclaimed() {
    let mut world = World::new(1);
    let one = client(1);
    world.bind(&one, ip(100)).unwrap();
    world.release(&one, ip(100)).result.unwrap();
    let late = world.state.reclaim_of(world.state.revision(), |_| true);
    let late = late.unwrap();
    world.bind(&one, ip(100)).unwrap();
    world.apply(late.clone());
    assert_eq!(world.lease(ip(100)).state, LeaseState::Bound);
    world.release(&one, ip(100)).result.unwrap();
    world.apply(late);
    assert_eq!(world.bind(&client(2), ip(100)), taken(ip(100)));
}

#[test]
fn what_is_given_back_late_may_have_been_given_anew() {
    let mut world = World::new(1);
    let late = Command::RELEASE_MS;
    // When the lease was written last, when the client gave it back, and when that is written, in
    // milliseconds; and whether it is.
    let table = [
        (0, 0, 0, true),
        (0, 5, late + 5, true),
        (0, 5, late + 6, false),
        (6, 5, 7, false),
        (6, 6, 7, true),
    ];
    for (bound, sent, written, good) in table {
        let start = world.now;
        let at = |milliseconds: u64| Timestamp(start.0 + milliseconds);
        world.now = at(bound);
        world.bind(&client(1), ip(100)).unwrap();
        world.now = at(written);
        let outcome = world.apply(Command::Release {
            client: Box::new(client(1)),
            address: ip(100),
            sent: Some(at(sent)),
        });
        let state = world.lease(ip(100)).state;
        assert_eq!(outcome.result.is_ok(), good, "{bound} {sent} {written}");
        assert_eq!(state == LeaseState::Released, good);
    }
}

#[test]
fn a_declined_address_is_nobodys() {
    let mut world = World::new(1);
    world.bind(&client(1), ip(100)).unwrap();
    assert!(world.decline(&client(2), ip(100)).result.is_err());
    world.decline(&client(1), ip(100)).result.unwrap();
    assert_eq!(world.offer(&client(1)), None);
    assert_eq!(world.bind(&client(1), ip(100)), taken(ip(100)));
    world.reclaim();
    assert_eq!(world.bind(&client(2), ip(100)), taken(ip(100)));
    world.pass(COMMITTED + MARGIN);
    world.apply(Command::Expire);
    assert_eq!(world.offer(&client(2)), Some((ip(100), Grant::Pool)));
}

/// An address that answers a probe is nobody's for a while, whether nobody ever had it or the client
/// that it was offered to has given it back; what somebody has is left alone.
#[test]
fn an_address_in_use_is_quarantined() {
    let quarantine = |number, address| Command::Quarantine {
        client: Box::new(client(number)),
        address,
        node: NodeId(1),
    };
    for returned in [false, true] {
        let mut world = World::new(1);
        if returned {
            world.bind(&client(1), ip(100)).unwrap();
            world.release(&client(1), ip(100)).result.unwrap();
        }
        world.apply(quarantine(1, ip(100))).result.unwrap();
        assert_eq!(world.lease(ip(100)).state, LeaseState::Declined);
        for number in [1, 2] {
            assert_eq!(world.offer(&client(number)), None);
            assert_eq!(world.bind(&client(number), ip(100)), taken(ip(100)));
        }
        for number in [1, 2] {
            let again = world.apply(quarantine(number, ip(100))).result;
            assert!(again.is_err(), "no longer quarantine by asking again");
        }
        let decline_secs = u64::from(world.state.settings().decline_secs);
        let secs = match returned {
            true => COMMITTED.max(decline_secs),
            false => decline_secs,
        };
        world.pass(secs + MARGIN);
        world.apply(Command::Expire);
        assert_eq!(world.offer(&client(2)), Some((ip(100), Grant::Pool)));
    }
    let mut world = World::new(2);
    world.bind(&client(2), ip(100)).unwrap();
    for number in [1, 2] {
        assert!(world.apply(quarantine(number, ip(100))).result.is_err());
    }
    assert_eq!(world.lease(ip(100)).state, LeaseState::Bound);
    world.reserve(ip(101), 9).result.unwrap();
    for elsewhere in [ip(101), ip(50), Ipv4Addr::new(192, 0, 2, 1)] {
        assert!(world.apply(quarantine(1, elsewhere)).result.is_err());
        assert!(world.state.lease(elsewhere).is_none(), "{elsewhere}");
    }
}

#[test]
fn a_reservation_waits_for_the_address_to_be_free() {
    let mut world = World::new(2);
    world.bind(&client(1), ip(100)).unwrap();
    world.reserve(ip(100), 2).result.unwrap();
    assert_eq!(world.bind(&client(2), ip(100)), taken(ip(100)));
    assert_eq!(world.offer(&client(2)), Some((ip(101), Grant::Pool)));
    assert_eq!(
        world.bind(&client(1), ip(100)),
        foreign(ip(100)),
        "no renewal"
    );
    world.pass(COMMITTED + MARGIN);
    world.apply(Command::Expire);
    assert_eq!(world.offer(&client(2)), Some((ip(100), Grant::Reservation)));
    world.bind(&client(2), ip(100)).unwrap();
}

#[test]
fn a_client_that_moves_gives_its_old_address_back() {
    let mut world = World::new(2);
    world.bind(&client(1), ip(100)).unwrap();
    world.reserve(ip(50), 1).result.unwrap();
    world.bind(&client(1), ip(50)).unwrap();
    assert_eq!(world.lease(ip(100)).state, LeaseState::Released);
    assert_eq!(world.bind(&client(2), ip(100)), taken(ip(100)));
    world.reclaim();
    world.bind(&client(2), ip(100)).unwrap();
}

/// An installer with a client identifier takes over its machine's reservation from the ROM; the
/// address stays held for as long as either was promised it.
#[test]
fn a_machines_reservation_passes_between_its_identities() {
    let mut world = World::new(2);
    let installer = DhcpClient {
        client_id: Some(Octets(vec![1, 2, 3])),
        ..client(3)
    };
    let first = world.bind(&installer, ip(100)).unwrap();
    assert_eq!(first.client, ClientKey::Id(Octets(vec![1, 2, 3])));
    world.reserve(ip(100), 3).result.unwrap();
    let rom = DhcpClient {
        lease_secs: Some(60),
        ..client(3)
    };
    let second = world.bind(&rom, ip(100)).unwrap();
    assert_eq!(second.client, ClientKey::Mac(mac_of(3)));
    assert_eq!(second.expires_at, START.plus_secs(120));
    assert_eq!(second.held_until, first.held_until);
}

#[test]
fn all_nodes_offer_the_same_and_losers_part() {
    let world = World::new(100);
    let mut addresses: Vec<Ipv4Addr> = (0..50)
        .map(|number| world.offer(&client(number)).unwrap().0)
        .collect();
    assert_eq!(addresses[7], world.clone().offer(&client(7)).unwrap().0);
    addresses.sort_unstable();
    addresses.dedup();
    assert!(addresses.len() > 30, "spread: {}", addresses.len());
    let first = world.offer(&client(1)).unwrap().0;
    let taken = |it| {
        if it == first {
            Claim::Offered
        } else {
            Claim::None
        }
    };
    let second = world.state.offer(&client(1), &taken, world.now);
    assert_ne!(second.unwrap().address, first);
}

/// However few are left and wherever they are, an address that nobody claims is found; and when all
/// are claimed, the one with the weakest claim.
#[test]
fn the_last_address_that_nobody_claims_is_found() {
    let world = World::new(150);
    for number in 0..150 {
        let left = ip(100 + number);
        let claim = |it| {
            if it == left {
                Claim::None
            } else {
                Claim::Offered
            }
        };
        let found = world.state.offer(&client(1), &claim, world.now);
        assert_eq!(found.unwrap().address, left);
        let claim = |it| {
            if it == left {
                Claim::Peer
            } else {
                Claim::Offered
            }
        };
        let found = world.state.offer(&client(1), &claim, world.now);
        assert_eq!(found.unwrap().address, left);
    }
    let all = world
        .state
        .offer(&client(1), &|_| Claim::Offered, world.now);
    assert!(all.is_some(), "offers may lapse");
}

/// Two subnets on one link: what the client has or is owed on either comes first, then the pools in
/// order of the networks, whichever address of the interface comes first.
#[test]
fn subnets_share_a_link() {
    let mut world = World::new(1);
    let second = serde_json::from_value(serde_json::json!({
        "name": "annex", "cidr": "10.78.0.0/24", "lease_secs": LEASE,
        "pools": ["10.78.0.100-10.78.0.101"],
    }));
    world.put(Object::Subnet(second.unwrap())).result.unwrap();
    let annex = |last| Ipv4Addr::new(10, 78, 0, last);
    let on_both = |number| DhcpClient {
        link: vec![annex(1), ip(1)],
        ..client(number)
    };
    assert_eq!(world.offer(&on_both(1)), Some((ip(100), Grant::Pool)));
    let swapped = DhcpClient {
        link: vec![ip(1), annex(1)],
        ..on_both(1)
    };
    assert_eq!(world.offer(&swapped), Some((ip(100), Grant::Pool)));
    assert_eq!(
        world.bind(&on_both(1), ip(100)).unwrap().subnet.as_str(),
        "lab"
    );

    let (other, rule) = world.offer(&on_both(2)).unwrap();
    assert_eq!(rule, Grant::Pool);
    assert_eq!(
        world.bind(&on_both(2), other).unwrap().subnet.as_str(),
        "annex"
    );
    assert_eq!(world.offer(&on_both(2)), Some((other, Grant::Binding)));
    assert!(
        world
            .state
            .confirmable(&on_both(2), other, world.now)
            .is_some()
    );
    // One binding on the link, not one on each subnet.
    world.bind(&on_both(1), other).unwrap_err();
    let free = if other == annex(100) {
        annex(101)
    } else {
        annex(100)
    };
    world.bind(&on_both(1), free).unwrap_err();

    world.reserve(free, 2).result.unwrap();
    assert_eq!(world.offer(&on_both(2)), Some((free, Grant::Reservation)));
    assert_eq!(
        world.bind(&on_both(2), free).unwrap().subnet.as_str(),
        "annex"
    );
    assert_eq!(world.lease(other).state, LeaseState::Released);
}

#[test]
fn a_correction_of_the_time_cuts_no_promise_short() {
    let mut world = World::new(2);
    let bound = world.bind(&client(1), ip(100)).unwrap();
    world.decline(&client(1), ip(100));
    let declined = world.lease(ip(100)).held_until;
    let bound = world.bind(&client(2), ip(101)).unwrap_or(bound);
    world.correct_time(7200);
    let moved = world.lease(ip(101));
    assert_eq!(moved.expires_at, bound.expires_at.plus_secs(7200));
    assert_eq!(moved.promised_until, bound.promised_until.plus_secs(7200));
    assert_eq!(moved.bound_at, bound.bound_at);
    assert_eq!(world.lease(ip(100)).held_until, declined.plus_secs(7200));
    assert!(!world.state.has_expired(world.now));
    // To where it is already, or back: nothing happens.
    for secs in [0, 60] {
        let to = Timestamp(world.now.0 - secs * 1000);
        world.apply(Command::CorrectTime { to });
        assert_eq!(world.state.time(), world.now);
        assert_eq!(
            world.lease(ip(101)).expires_at,
            bound.expires_at.plus_secs(7200)
        );
    }
}
