//! Fixed histories: a correct one, and for each rule some that break only that rule.

use std::collections::BTreeSet;

use muster_linear::{ClientAction, Condition, Told};

use super::*;

const SECOND: u64 = 1_000_000;
const ONE: &str = "02:00:00:00:00:01";
const TWO: &str = "02:00:00:00:00:02";
const NODE: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 11);
const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 8, 1);
const OTHER: Ipv4Addr = Ipv4Addr::new(10, 77, 8, 2);

fn exchange(mac: &str, at: u64, want: Intent, said: Response, address: Ipv4Addr) -> HistoryRecord {
    HistoryRecord::Exchange(Exchange {
        start: at * SECOND,
        requested: at * SECOND,
        end: at * SECOND + 1000,
        mac: mac.to_owned(),
        relayed: false,
        want,
        said,
        address: Some(address),
        seconds: (said == Response::Ack).then_some(40),
        from: Some(NODE),
    })
}

fn bind(mac: &str, at: u64, address: Ipv4Addr) -> HistoryRecord {
    exchange(mac, at, Intent::Bind, Response::Ack, address)
}

fn call(at: u64, action: ClientAction, told: Told, revision: u64) -> HistoryRecord {
    HistoryRecord::Call(ObjectCall {
        start: at * SECOND,
        end: at * SECOND + 1000,
        client: "api-0".to_owned(),
        node: "n1".to_owned(),
        key: "object-0-0".to_owned(),
        action,
        told,
        status: Some(200),
        revision: Some(revision),
    })
}

fn write(at: u64, value: u64, revision: u64) -> HistoryRecord {
    call(
        at,
        ClientAction::Write(Condition::Always, value),
        Told::Done,
        revision,
    )
}

fn read(at: u64, value: Option<u64>, revision: u64) -> HistoryRecord {
    call(at, ClientAction::Read(value), Told::Done, revision)
}

/// The first node is alone from the tenth second to the twentieth.
fn alone() -> HistoryRecord {
    fault(None)
}

fn fault(trouble: Option<&str>) -> HistoryRecord {
    HistoryRecord::Fault(InjectedFault {
        start: 9 * SECOND,
        struck: 10 * SECOND,
        healing: 20 * SECOND,
        end: 22 * SECOND,
        kind: "cut".to_owned(),
        what: "n1 cut off".to_owned(),
        alone: vec![NODE],
        alone_names: vec!["n1".to_owned()],
        majority_works: true,
        trouble: trouble.map(str::to_owned),
    })
}

/// A fault from the tenth second to the thirtieth.
fn long_fault(majority_works: bool) -> HistoryRecord {
    HistoryRecord::Fault(InjectedFault {
        start: 9 * SECOND,
        struck: 10 * SECOND,
        healing: 30 * SECOND,
        end: 32 * SECOND,
        kind: "pause".to_owned(),
        what: "SIGSTOP".to_owned(),
        alone: Vec::new(),
        alone_names: Vec::new(),
        majority_works,
        trouble: None,
    })
}

fn readiness(at: u64, ready_at_revision: Option<u64>) -> HistoryRecord {
    HistoryRecord::Readiness(Readiness {
        at: at * SECOND,
        node: "n1".to_owned(),
        ready_at_revision,
    })
}

fn boot(up: bool) -> HistoryRecord {
    HistoryRecord::Boot(Boot {
        start: SECOND,
        end: 30 * SECOND,
        mac: ONE.to_owned(),
        model: "UEFI PXE".to_owned(),
        up,
        fall_backs: 0,
        next_entries: 0,
        setbacks: Vec::new(),
    })
}

/// The rules that a history breaks, without a final state.
fn broken(records: Vec<HistoryRecord>) -> BTreeSet<ChaosRule> {
    let last = Last {
        at: 1000 * SECOND,
        ..Last::default()
    };
    rules(records, &last)
}

fn rules(records: Vec<HistoryRecord>, last: &Last) -> BTreeSet<ChaosRule> {
    let found = violations(&Parts::of(records), Some(last));
    assert!(found.iter().all(|one| !one.part.is_empty()), "{found:?}");
    found.into_iter().map(|one| one.rule).collect()
}

#[test]
fn what_may_be_is_accepted() {
    let unknown = call(
        11,
        ClientAction::Write(Condition::Always, 3),
        Told::Unknown,
        0,
    );
    let table = [
        vec![],
        vec![write(1, 1, 100), read(2, Some(1), 100), boot(true)],
        // One lease ends, or is released, before the other begins.
        vec![bind(ONE, 1, ADDRESS), bind(TWO, 42, ADDRESS)],
        vec![
            bind(ONE, 1, ADDRESS),
            exchange(ONE, 5, Intent::Release, Response::Nothing, ADDRESS),
            bind(TWO, 6, ADDRESS),
        ],
        vec![
            bind(ONE, 1, ADDRESS),
            exchange(ONE, 20, Intent::Renew, Response::Ack, ADDRESS),
            exchange(ONE, 25, Intent::Release, Response::Nothing, ADDRESS),
            bind(TWO, 26, ADDRESS),
        ],
        // The client has taken another address, and is refused its old one.
        vec![
            bind(ONE, 1, ADDRESS),
            bind(ONE, 5, OTHER),
            bind(TWO, 6, ADDRESS),
        ],
        vec![
            bind(ONE, 1, ADDRESS),
            exchange(ONE, 45, Intent::Reboot, Response::Nak, ADDRESS),
        ],
        // A node that missed the release confirms the lease, which is refused later.
        vec![
            bind(ONE, 1, ADDRESS),
            exchange(ONE, 5, Intent::Decline, Response::Nothing, ADDRESS),
            bind(ONE, 6, ADDRESS),
            exchange(ONE, 12, Intent::Rebind, Response::Nak, ADDRESS),
        ],
        // A node in a minority confirms leases, and acknowledges no write.
        vec![
            alone(),
            bind(ONE, 1, ADDRESS),
            exchange(ONE, 12, Intent::Rebind, Response::Ack, ADDRESS),
            write(1, 1, 100),
            unknown,
            read(21, Some(3), 101),
        ],
        // Writes pause for a while, or for as long as there is no majority.
        vec![long_fault(true), write(17, 1, 100), write(25, 2, 101)],
        vec![long_fault(false)],
        // A node goes on, or says that it does not.
        vec![readiness(1, Some(100)), readiness(20, Some(101))],
        vec![
            readiness(1, Some(100)),
            readiness(5, None),
            readiness(19, None),
            readiness(20, Some(100)),
        ],
        // The node was no longer alone, or not yet alone.
        vec![alone(), bind(ONE, 20, ADDRESS), bind(TWO, 9, OTHER)],
    ];
    for history in table {
        assert_eq!(broken(history.clone()), BTreeSet::new(), "{history:?}");
    }
}

#[test]
fn each_rule_is_broken_by_what_breaks_it() {
    let refused = exchange(ONE, 12, Intent::Rebind, Response::Nak, ADDRESS);
    let table = [
        // Two clients hold an address: by a plain bind, after releasing another address, and after a renewal.
        (
            ChaosRule::OneOwner,
            vec![bind(ONE, 1, ADDRESS), bind(TWO, 40, ADDRESS)],
        ),
        (
            ChaosRule::OneOwner,
            vec![
                bind(ONE, 1, ADDRESS),
                bind(TWO, 2, OTHER),
                exchange(TWO, 3, Intent::Release, Response::Nothing, OTHER),
                bind(TWO, 4, ADDRESS),
            ],
        ),
        (
            ChaosRule::OneOwner,
            vec![
                bind(ONE, 1, ADDRESS),
                exchange(ONE, 30, Intent::Renew, Response::Ack, ADDRESS),
                bind(TWO, 50, ADDRESS),
            ],
        ),
        // A client is refused its own address; a renewal gives it another address.
        (
            ChaosRule::LeaseKept,
            vec![bind(ONE, 1, ADDRESS), refused.clone()],
        ),
        (
            ChaosRule::LeaseKept,
            vec![
                bind(ONE, 1, ADDRESS),
                exchange(ONE, 5, Intent::Release, Response::Nothing, ADDRESS),
                bind(ONE, 90, ADDRESS),
                exchange(ONE, 92, Intent::Rebind, Response::Nak, ADDRESS),
            ],
        ),
        (
            ChaosRule::LeaseKept,
            vec![
                bind(ONE, 1, ADDRESS),
                exchange(ONE, 5, Intent::Renew, Response::Ack, OTHER),
            ],
        ),
        // A stale read; an acknowledged write that is gone; one that nobody made.
        (
            ChaosRule::Linearizable,
            vec![write(1, 1, 100), write(2, 2, 101), read(3, Some(1), 101)],
        ),
        (
            ChaosRule::Linearizable,
            vec![write(1, 1, 100), read(3, None, 101)],
        ),
        (ChaosRule::Linearizable, vec![read(3, Some(9), 101)]),
        // A read of a state that is older than one that was shown.
        (
            ChaosRule::Fresh,
            vec![write(1, 1, 100), read(2, Some(1), 99)],
        ),
        // A node that is alone gives a new lease, refuses one, or answers a write or a read.
        (ChaosRule::Minority, vec![alone(), bind(ONE, 12, ADDRESS)]),
        (
            ChaosRule::Minority,
            vec![
                alone(),
                exchange(ONE, 12, Intent::Reboot, Response::Nak, ADDRESS),
            ],
        ),
        (ChaosRule::Minority, vec![alone(), write(12, 1, 100)]),
        (ChaosRule::Minority, vec![alone(), read(12, None, 100)]),
        (ChaosRule::NobodyGivesUp, vec![boot(false)]),
        (
            ChaosRule::NobodyGivesUp,
            vec![exchange(ONE, 1, Intent::Bind, Response::Nothing, ADDRESS)],
        ),
        (
            ChaosRule::WritesResume,
            vec![long_fault(true), write(11, 1, 100), read(20, Some(1), 100)],
        ),
        (
            ChaosRule::ReadyMeansWorking,
            vec![readiness(1, Some(100)), readiness(10, Some(100))],
        ),
        (ChaosRule::Heals, vec![fault(Some("n1 ended"))]),
    ];
    for (rule, history) in table {
        assert_eq!(
            broken(history.clone()),
            BTreeSet::from([rule]),
            "{history:?}"
        );
    }
}

#[test]
fn a_lease_that_is_not_there_at_the_end_is_lost() {
    let history = || vec![bind(ONE, 1, ADDRESS), bind(TWO, 2, OTHER)];
    let owners = |one: &str, other: &str| Last {
        at: 20 * SECOND,
        bound: BTreeMap::from([(ADDRESS, one.to_owned()), (OTHER, other.to_owned())]),
    };
    assert_eq!(rules(history(), &owners(ONE, TWO)), BTreeSet::new());
    let lost = BTreeSet::from([ChaosRule::LeaseKept]);
    assert_eq!(rules(history(), &owners(TWO, TWO)), lost);
    assert_eq!(rules(history(), &owners(ONE, ONE)), lost);
    // A lease that has ended may be missing from the final state.
    let mut late = owners(TWO, ONE);
    late.at = 60 * SECOND;
    assert_eq!(rules(history(), &late), BTreeSet::new());
}

#[test]
fn a_power_order_is_done_once_or_not_claimed() {
    for (action, status, phase, done, holds) in [
        ("cycle", 201, Some("done"), "off on", true),
        ("cycle", 503, Some("failed"), "off", true),
        ("reset", 201, Some("unknown"), "reset", true),
        ("reset", 503, None, "", true),
        ("reset", 201, None, "", false),
        ("reset", 503, None, "reset", false),
        ("reset", 201, Some("done"), "", false),
        ("reset", 201, Some("unknown"), "reset reset", false),
        ("cycle", 201, Some("done"), "off on off", false),
    ] {
        let switch = HistoryRecord::Switch(Switch {
            start: SECOND,
            machine: "p0".to_owned(),
            action: action.to_owned(),
            status: Some(status),
            phase: phase.map(str::to_owned),
            done: done.split_whitespace().map(str::to_owned).collect(),
        });
        let expected = BTreeSet::from_iter((!holds).then_some(ChaosRule::SwitchedOnce));
        assert_eq!(broken(vec![switch]), expected, "{action} {phase:?} {done}");
    }
}

#[test]
fn the_writer_of_a_working_node_shows_that_writes_go_on() {
    let written = |second| HistoryRecord::Written {
        at: second * SECOND,
        node: "n2".to_owned(),
    };
    assert!(broken(vec![long_fault(true), written(20)]).is_empty());
    assert_eq!(
        broken(vec![long_fault(true), written(21)]),
        [ChaosRule::WritesResume].into()
    );
}
