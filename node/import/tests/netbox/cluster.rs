//! The state of a cluster that follows NetBox.

use std::net::Ipv4Addr;

use muster_import::Imported;
use muster_model::command::{DhcpClient, PutMode};
use muster_model::state::Claim;
use muster_model::{
    Actor, Command, CommandEntry, Mac, Member, NodeId, Object, Proposal, Rejection, RequestId,
    Revision, SetName, Sha256, State, Timestamp, schema,
};
use serde_json::Value;

const NOW: Timestamp = Timestamp(1_800_000_000_000);

pub struct NetboxCluster {
    pub state: State,
    entries: u64,
}

impl NetboxCluster {
    /// Each node has an address and the MAC of its NIC.
    pub fn new(nodes: &[(Ipv4Addr, Mac)]) -> Self {
        let mut cluster = Self {
            state: State::default(),
            entries: 0,
        };
        let to = schema::CURRENT;
        cluster.propose(Command::RaiseSchema { to }).unwrap();
        for (number, (address, mac)) in (1..).zip(nodes) {
            let member = Box::new(Member {
                id: NodeId(0),
                name: format!("n{number}"),
                address: (*address).into(),
                peer_port: 8093,
                api_port: 8092,
                boot_port: 8091,
                version: String::new(),
                min_schema: schema::OLDEST,
                max_schema: schema::CURRENT,
                key_hash: Sha256([number; 32]),
                identifiers: vec![*address],
                macs: vec![*mac],
                addresses6: Vec::new(),
                witness: false,
                room: None,
            });
            let token = None;
            cluster
                .propose(Command::AddMember { member, token })
                .unwrap();
        }
        cluster
    }

    /// Proposes what `muster apply --set netbox --prune` does. Returns the number of changes.
    pub fn sync(&mut self, imported: &Imported) -> Result<usize, Rejection> {
        let set = SetName::new("netbox").unwrap();
        let mut commands = Vec::new();
        for applied in self.state.all_applied() {
            let (kind, key) = (applied.kind, applied.key.clone());
            let mut objects = imported.objects.iter();
            if !objects.any(|object| object.kind() == kind && object.key() == key) {
                let set = set.clone();
                commands.push(Command::Prune { kind, key, set });
            }
        }
        let mut objects = imported.objects.clone();
        objects.sort_by_key(|object| matches!(object, Object::Reservation(_)));
        for object in objects {
            let stored = self.state.object(object.kind(), &object.key());
            commands.push(Command::Apply {
                read: stored.map(|record| record.revision).unwrap_or_default(),
                object,
                digested_by: 1,
                fields: Default::default(),
                bootenv: None,
                file: None,
                set: set.clone(),
            });
        }
        self.propose(Command::Many(commands))
    }

    /// Writes an object by hand.
    pub fn put(&mut self, object: Value) {
        let object = serde_json::from_value(object).unwrap();
        let mode = PutMode::Create;
        self.propose(Command::Put { object, mode }).unwrap();
    }

    /// The address that a client is offered if it asks for `wanted` on the link of that address.
    pub fn offer(&self, mac: Mac, wanted: Ipv4Addr) -> Option<Ipv4Addr> {
        let client = DhcpClient {
            mac: Some(mac),
            client_id: None,
            boots: false,
            link: vec![wanted],
            requested: Some(wanted),
            lease_secs: None,
            hostname: None,
            relay: None,
            traits: Default::default(),
        };
        let offer = self.state.offer(&client, &|_| Claim::None, NOW);
        offer.map(|offer| offer.address)
    }

    fn propose(&mut self, command: Command) -> Result<usize, Rejection> {
        self.entries += 1;
        let entry = CommandEntry {
            at: NOW,
            proposals: vec![Proposal::new(
                RequestId(uuid::Uuid::nil()),
                Actor("sync".to_owned()),
                command,
            )],
        };
        let revision = Revision::new(self.entries, 0);
        let (outcome, changes) = self.state.apply(revision, &entry).remove(0);
        outcome.result.map(|_| changes.len())
    }
}
