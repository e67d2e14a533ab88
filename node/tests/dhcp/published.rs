//! The table of a zone's published records follows any history of changes, without reading the whole state again.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_node::dns_update::wanted::WantedRecords;
use muster_storage::command::{Bind, DhcpClient, MachineRename, PutMode, Refounding, Traits};
use muster_storage::journal::Origin;
use muster_storage::model::{Mac, ObjectKind, Octets, RecordValue, Zone};
use muster_storage::state::DnsKey;
use muster_storage::{Command, Revision};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::world::{NODE, World};

const ZONE: &str = "lab.example";

/// Few names, MACs and addresses, so that they collide.
const NAMES: [&str; 4] = ["ant", "bee", "c_t", "c-t"];

/// A world, and the table that follows it.
struct Follower {
    world: World,
    wanted: WantedRecords,
    read: Revision,
    /// What a server has that gets only the keys that are said to have changed.
    sent: BTreeMap<DnsKey, Vec<RecordValue>>,
}

impl Follower {
    fn new() -> Self {
        let world = World::of(&format!(
            "[{{kind: zone, name: {ZONE}, records: [{{name: '*', value: 192.0.2.1}}]}}]"
        ));
        let mut follower = Self {
            read: world.state.revision(),
            world,
            wanted: WantedRecords::default(),
            sent: BTreeMap::new(),
        };
        follower.wanted.sweep();
        follower.catch_up();
        follower
    }

    /// Returns how many steps it has taken.
    fn catch_up(&mut self) -> usize {
        let state = &self.world.state;
        let changes = state.events_after(self.read).unwrap();
        self.wanted.follow(changes.cloned().collect());
        self.read = state.revision();
        let zone = state.get::<Zone>(ZONE).unwrap();
        let step = || self.wanted.step(state, zone, self.world.now).then_some(());
        let steps = std::iter::from_fn(step).count();
        for key in self.wanted.take_changed() {
            let records = self.wanted.get(&key).map(|records| records.to_vec());
            self.sent.insert(key, records.unwrap_or_default());
        }
        steps
    }

    fn bind(&mut self, nic: u8, last: u8, name: Option<&str>) {
        let address = Ipv4Addr::new(10, 77, 0, last);
        let client = DhcpClient {
            mac: Some(mac(nic)),
            client_id: None,
            boots: false,
            link: vec![NODE],
            requested: Some(address),
            lease_secs: None,
            hostname: name.map(str::to_owned),
            relay: None,
            traits: Traits::default(),
        };
        let node = self.world.node;
        let bind = Bind {
            client,
            address,
            node,
            sent: None,
        };
        self.apply(Command::Bind(Box::new(bind)));
    }

    /// Many of the random commands are refused.
    fn apply(&mut self, command: Command) {
        let _ = self.world.apply(command);
    }

    fn put(&mut self, kind: ObjectKind, fields: serde_json::Value) {
        let (object, mode) = (kind.read(fields).unwrap(), PutMode::Apply);
        self.apply(Command::Put { object, mode });
    }

    fn change(&mut self, random: &mut StdRng) {
        let (nic, last) = (random.random_range(0..5), random.random_range(100..106));
        let name = NAMES[random.random_range(0..NAMES.len())];
        let address = format!("10.77.0.{last}");
        let machine = self
            .world
            .state
            .machine_record(&mac(nic).to_string())
            .cloned();
        self.world.pass(1);
        match random.random_range(0..12) {
            0..=4 => self.bind(nic, last, random.random_bool(0.8).then_some(name)),
            5 => {
                let known = self.world.state.machine(name).map(|machine| machine.uuid);
                let uuid = known.unwrap_or_else(|| uuid::Uuid::from_u128(random.random()));
                self.put(
                    ObjectKind::Machine,
                    serde_json::json!({"name": name, "uuid": uuid, "macs": [mac(nic)]}),
                );
            }
            6 => self.apply(Command::Delete {
                kind: ObjectKind::Machine,
                key: name.to_owned(),
            }),
            7 => {
                let name = random.random_bool(0.5).then_some(name);
                self.put(
                    ObjectKind::Reservation,
                    serde_json::json!({"address": address, "mac": mac(nic), "name": name}),
                );
            }
            8 | 9 => self.apply(Command::Delete {
                kind: ObjectKind::Reservation,
                key: address,
            }),
            10 => {
                let Some(record) = machine else { return };
                self.apply(Command::RenameMachine(Box::new(MachineRename {
                    machine: self.world.state.machine_with_mac(mac(nic)).unwrap().uuid,
                    read: record.revision,
                    name: name.to_owned(),
                    sealed: BTreeMap::new(),
                })));
            }
            _ => {
                self.world.pass(24 * 3600);
                self.apply(Command::Expire);
            }
        }
    }
}

fn mac(nic: u8) -> Mac {
    Mac([0x52, 0x54, 0, 0, 1, nic])
}

fn name_key(name: &str) -> DnsKey {
    DnsKey::Name(format!("{name}.{ZONE}").into())
}

#[test]
fn the_changed_keys_keep_a_server_equal_to_the_state() {
    let addresses = (100..106).map(|last| DnsKey::Address([10, 77, 0, last].into()));
    let keys: Vec<_> = NAMES.into_iter().map(name_key).chain(addresses).collect();
    let mut seen = 0;
    for seed in 0..100 {
        let (mut follower, mut random) = (Follower::new(), StdRng::seed_from_u64(seed));
        for round in 0..30 {
            for _ in 0..random.random_range(1..4) {
                follower.change(&mut random);
            }
            follower.catch_up();
            let World { state, now, .. } = &follower.world;
            for key in &keys {
                let expected = state.published_records(state.get(ZONE).unwrap(), key, *now);
                let sent = follower.sent.get(key).cloned().unwrap_or_default();
                assert_eq!(sent, expected, "seed {seed}, round {round}, {key:?}");
                seen += expected.len();
            }
        }
    }
    assert!(seen > 5_000, "the histories have only {seen} records");
}

#[test]
fn a_lease_costs_a_few_steps_however_many_there_are() {
    let mut follower = Follower::new();
    for last in 100..200 {
        follower.bind(last, last, Some(&format!("host{last}")));
        assert!(follower.catch_up() < 10);
    }
    let address = RecordValue::A(Ipv4Addr::new(10, 77, 0, 199));
    assert_eq!(follower.sent[&name_key("host199")], [address]);
    assert_eq!(follower.wanted.get(&name_key("*")), None);
}

#[test]
fn each_ipv6_address_of_a_machine_has_its_ptr_record_and_the_name_only_the_first() {
    let mut follower = Follower::new();
    follower.put(
        ObjectKind::Subnet6,
        serde_json::json!({"name": "six", "cidr": "2001:db8::/64"}),
    );
    let network = serde_json::json!({"ethernets": {"lan": {"addresses": ["2001:db8::1/64", "2001:db8::2/64"]}}});
    let uuid = uuid::Uuid::from_u128(1);
    follower.put(
        ObjectKind::Machine,
        serde_json::json!({"name": "db1", "uuid": uuid, "macs": [mac(1)], "params": {"network": network}}),
    );
    follower.catch_up();
    let addresses = ["2001:db8::1", "2001:db8::2"].map(|text| text.parse().unwrap());
    assert_eq!(
        follower.sent[&name_key("db1")],
        [RecordValue::Aaaa(addresses[0])]
    );
    for address in addresses {
        let to_name = RecordValue::Ptr(format!("db1.{ZONE}"));
        assert_eq!(follower.sent[&DnsKey::Address(address.into())], [to_name]);
    }
}

/// A restore with a schema before 9 has left the same rows as the migration of several nodes does.
#[test]
fn leases_are_unknown_for_one_lease_time_after_a_restore_that_stored_no_time() {
    let mut world = World::of(&format!("[{{kind: zone, name: {ZONE}}}]"));
    let unknown = |world: &World| {
        let zone = world.state.get::<Zone>(ZONE).unwrap();
        world.state.unknown_leases(zone, world.now)
    };
    assert!(unknown(&world).is_empty(), "a new cluster knows all");

    world.pass(86_400);
    let refounding = Refounding {
        cluster_id: uuid::Uuid::from_u128(2),
        ca_key_sealed: Octets::default(),
        next_ca_key_sealed: None,
        keyring: Vec::new(),
        member: world.state.members().next().unwrap().clone(),
    };
    let revision = Revision::new(Refounding::SKIPPED_ENTRIES + 10, 0);
    let state = &mut world.state;
    state
        .refound_migrated(revision, world.now, Origin::default(), refounding)
        .unwrap();
    assert_eq!(state.cluster().unwrap().restored_at, None);

    world.pass(3599);
    for (last, is_reserved, expected) in [(100, false, true), (21, true, true), (21, false, false)]
    {
        let address = Ipv4Addr::new(10, 77, 0, last);
        let found = unknown(&world).may_include(address, is_reserved);
        assert_eq!(found, expected, "{address}, reserved: {is_reserved}");
    }
    world.pass(1);
    assert!(unknown(&world).is_empty());
}
