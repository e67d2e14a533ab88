//! Who may have an address that was given back, as a table.

use std::net::Ipv4Addr;

use muster_raft::Hold;
use muster_raft::test_support::internals::lease_promises_record::{Moment, PROMISED_MAX, Promises};
use muster_raft::test_support::internals::lease_promises_vouch::Vouch;
use muster_storage::command::{Bind, DhcpClient, PutMode};
use muster_storage::model::{Mac, Object};
use muster_storage::{
    Actor, Command, CommandEntry, NodeId, Proposal, RequestId, Revision, State, Timestamp,
};
use serde_json::json;
use uuid::Uuid;

const ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 10);
/// Promised seconds.
const LEASE: u32 = 3600;
/// The margin of leases, in milliseconds.
const MARGIN: u64 = 10_000;
/// By how much later than it was sent a release may be written.
const LATE: u64 = Command::RELEASE_MS + MARGIN;

/// A node's state and clocks, with a lease that is bound. Its boot clock begins with the lease.
struct PromisingNode {
    state: State,
    index: u64,
    time: Timestamp,
    boot: u64,
    promises: Promises,
}

impl PromisingNode {
    fn new(resumes: bool) -> Self {
        let mut node = Self {
            state: State::default(),
            index: 0,
            time: Timestamp(1_700_000_000_000),
            boot: 0,
            promises: Promises::new(resumes, 0),
        };
        let subnet = serde_json::from_value(json!({
            "name": "lab", "cidr": "192.0.2.0/24", "pools": ["192.0.2.10-192.0.2.29"],
            "lease_secs": LEASE, "match": "mac",
        }));
        node.apply(Command::Put {
            object: Object::Subnet(subnet.expect("a subnet")),
            mode: PutMode::Apply,
        });
        node.bind();
        node
    }

    fn apply(&mut self, command: Command) {
        self.index += 1;
        let entry = CommandEntry {
            at: self.time,
            proposals: vec![Proposal::new(
                RequestId(Uuid::from_u128(self.index.into())),
                Actor("test".into()),
                command,
            )],
        };
        let outcomes = self.state.apply(Revision::new(self.index, 0), &entry);
        assert!(outcomes.iter().all(|(outcome, _)| outcome.result.is_ok()));
    }

    fn client() -> DhcpClient {
        dhcp_client(7)
    }

    fn bind(&mut self) {
        self.apply(Command::Bind(Box::new(Bind {
            client: Self::client(),
            address: ADDRESS,
            node: NodeId(1),
            sent: None,
        })));
    }

    fn release(&mut self) {
        self.apply(Command::Release {
            client: Box::new(Self::client()),
            address: ADDRESS,
            sent: None,
        });
    }

    fn pass(&mut self, milliseconds: u64) {
        self.time = Timestamp(self.time.0 + milliseconds);
        self.boot += milliseconds;
    }

    fn confirm(&mut self) {
        let lease = &self.state.lease(ADDRESS).expect("a lease").object;
        self.promises.give(lease, LEASE, self.boot);
    }

    fn end(&self, when: u64) {
        let lease = &self.state.lease(ADDRESS).expect("a lease").object;
        self.promises.end(lease, when);
    }

    fn vouch(&self) -> Vouch {
        let now = Moment {
            time: self.time,
            boot: self.boot,
        };
        self.promises.vouch(&self.state, now)
    }

    /// Why this node keeps an address from others.
    fn hold(&self, address: Ipv4Addr) -> Option<Hold> {
        self.vouch()
            .hold(self.state.lease(address).expect("a lease"))
    }

    fn vouches(&self) -> bool {
        let vouch = self.vouch();
        let first = self.state.returned().next();
        first.is_none_or(|lease| vouch.hold(lease).is_none())
    }

    /// Another client gets an address and gives it back at once.
    fn pass_through(&mut self, host: u64, address: Ipv4Addr) {
        let client = dhcp_client(host);
        self.apply(Command::Bind(Box::new(Bind {
            client: client.clone(),
            address,
            node: NodeId(1),
            sent: None,
        })));
        self.apply(Command::Release {
            client: Box::new(client),
            address,
            sent: None,
        });
    }
}

const OTHER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 11);

#[test]
fn what_nobody_confirmed_is_vouched_for() {
    let mut node = PromisingNode::new(false);
    node.release();
    assert!(node.vouches());
}

#[test]
fn a_release_that_was_written_after_a_confirmation_waits_for_its_end() {
    let mut node = PromisingNode::new(false);
    node.confirm();
    node.pass(300);
    node.release();
    assert!(!node.vouches());
    node.pass(u64::from(LEASE) * 1000 - 300 + MARGIN - 1);
    assert!(!node.vouches());
    node.pass(1);
    assert!(node.vouches());
}

#[test]
fn one_that_was_written_long_after_is_the_clients_last_word() {
    let mut node = PromisingNode::new(false);
    node.confirm();
    node.pass(LATE + 1);
    node.release();
    assert!(node.vouches());
}

#[test]
fn a_correction_of_the_time_makes_no_release_older() {
    let mut node = PromisingNode::new(false);
    node.confirm();
    let to = node.time.plus_secs(600);
    node.apply(Command::CorrectTime { to });
    node.time = to;
    node.release();
    assert!(!node.vouches());
}

#[test]
fn a_client_that_tells_this_node_or_is_bound_anew_ends_the_promise() {
    let mut told = PromisingNode::new(false);
    told.pass(5);
    told.confirm();
    told.release();
    told.end(5);
    assert!(!told.vouches(), "it said so before it was confirmed");
    told.end(6);
    assert!(told.vouches());

    let mut bound = PromisingNode::new(false);
    bound.confirm();
    bound.release();
    assert!(!bound.vouches());
    bound.bind();
    assert!(bound.vouches());
}

#[test]
fn what_an_earlier_life_may_have_confirmed_is_not_vouched_for() {
    let mut node = PromisingNode::new(true);
    node.pass(LATE);
    node.release();
    assert!(!node.vouches());
    node.pass(LATE);
    assert!(!node.vouches());
    node.bind();
    assert!(node.vouches());
    node.release();
    assert!(node.vouches(), "it was given back in this life");
}

#[test]
fn a_shorter_promise_takes_nothing_back() {
    let mut node = PromisingNode::new(false);
    node.confirm();
    let lease = node.state.lease(ADDRESS).expect("a lease").object.clone();
    node.promises.give(&lease, 1, node.boot);
    node.release();
    node.pass(1000 + MARGIN);
    assert!(!node.vouches());
}

#[test]
fn what_is_of_no_consequence_is_forgotten() {
    let mut node = PromisingNode::new(false);
    let known = |node: &PromisingNode| node.promises.remembered().0;
    node.confirm();
    node.confirm();
    node.pass(LATE);
    assert!(node.vouches());
    assert_eq!(known(&node), 1, "what was given back may come yet");
    node.pass(1);
    node.bind();
    assert!(node.vouches());
    assert_eq!(known(&node), 0);

    // One that holds an address back is kept until it is over, and hides none behind it.
    node.confirm();
    node.release();
    node.pass(LATE + 1);
    node.apply(Command::Expire);
    assert!(!node.vouches());
    assert_eq!(known(&node), 1);
    node.pass(u64::from(LEASE) * 1000);
    assert!(node.vouches());
    assert_eq!(known(&node), 0);
    assert_eq!(node.promises.remembered(), (0, 0));
}

/// What one address waits for keeps no other, whichever was given back first.
#[test]
fn an_address_that_is_kept_keeps_no_other() {
    for resumes in [false, true] {
        let mut node = PromisingNode::new(resumes);
        node.confirm();
        node.release();
        node.pass(LATE + 1);
        node.pass_through(8, OTHER);
        assert_eq!(node.hold(ADDRESS), Some(Hold::Confirmed));
        assert_eq!(node.hold(OTHER), None);
        node.end(node.boot);
        let before = resumes.then_some(Hold::Started);
        assert_eq!(node.hold(ADDRESS), before, "of an earlier life");
    }
}

/// A node names a bounded number of addresses, and vouches for nothing that was given back after them.
#[test]
fn more_promises_than_can_be_named_end_what_is_vouched_for() {
    let mut node = PromisingNode::new(false);
    let subnet = serde_json::from_value(json!({
        "name": "lab", "cidr": "192.0.0.0/16", "pools": ["192.0.2.10-192.0.99.0"],
        "lease_secs": LEASE, "match": "mac",
    }));
    node.apply(Command::Put {
        object: Object::Subnet(subnet.expect("a subnet")),
        mode: PutMode::Apply,
    });
    let hosts = 0..PROMISED_MAX as u32 + 2;
    let address = |host: u32| Ipv4Addr::from(u32::from(OTHER) + host);
    for host in hosts.clone() {
        node.pass_through(100 + u64::from(host), address(host));
        let lease = &node.state.lease(address(host)).expect("a lease").object;
        node.promises.give(lease, LEASE, node.boot);
    }
    let vouch = node.vouch();
    assert_eq!(vouch.promised.len(), PROMISED_MAX);
    let last = node.state.lease(address(hosts.end - 1)).expect("a lease");
    assert_eq!(vouch.hold(last), Some(Hold::Unheard));
    let told = Vouch::of(&muster_raft::test_support::proto::Status {
        vouch: Some(vouch.message()),
        ..Default::default()
    });
    assert_eq!(told, vouch, "peers read what was told");
}

fn dhcp_client(host: u64) -> DhcpClient {
    let [.., a, b] = host.to_be_bytes();
    DhcpClient {
        mac: Some(Mac([0x52, 0x54, 0, 0, a, b])),
        client_id: None,
        boots: false,
        link: vec![Ipv4Addr::new(192, 0, 2, 1)],
        requested: None,
        lease_secs: None,
        hostname: None,
        relay: None,
        traits: Default::default(),
    }
}
