//! Reads from the state: objects, members, leases, tokens and events.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::{Arc, LazyLock};

use uuid::Uuid;

use super::table::{ClusterIdentity, Gone, State};
use crate::event::StateChange;
use crate::{
    Artifact, BootReport, Bootenv, Identifier, JoinToken, Lease, Listed, Mac, Machine, Member,
    NameOrder, NodeId, Object, ObjectKind, Param, Profile, Revision, Settings, Sha256,
    StoredRecord, Subnet, Template, Timestamp, Token, User, parse_uuid,
};

impl State {
    /// The id and the authority of the cluster. None before the cluster is founded.
    pub fn cluster(&self) -> Option<&ClusterIdentity> {
        self.cluster.as_deref()
    }

    /// All members, by id.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.members.values().map(|record| &record.object)
    }

    /// The members that serve machines and store artifacts, by id: all but witnesses.
    pub fn servers(&self) -> impl Iterator<Item = &Member> {
        self.members().filter(|member| !member.witness)
    }

    /// All members with their revisions and times, by id.
    pub fn member_records(&self) -> impl Iterator<Item = &StoredRecord<Member>> {
        self.members.values().map(Arc::as_ref)
    }

    /// A member by id.
    pub fn member(&self, id: NodeId) -> Option<&Member> {
        self.members.get(&id).map(|record| &record.object)
    }

    /// A member by name.
    pub fn member_named(&self, name: &str) -> Option<&Member> {
        self.members().find(|member| member.name == name)
    }

    /// The member that uses an address as its server identifier (option 54), or used it until recently.
    pub fn identifier(&self, address: Ipv4Addr) -> Option<&Identifier> {
        self.identifiers.get(&address)
    }

    /// A join token by the hash of its secret. It may have expired.
    pub fn join_token(&self, hash: &Sha256) -> Option<&JoinToken> {
        self.join_tokens.get(hash)
    }

    /// A bearer token by its hash, if it is valid at `now`.
    pub fn token(&self, hash: &Sha256, now: Timestamp) -> Option<&Token> {
        self.tokens.get(hash).filter(|token| token.expires_at > now)
    }

    /// An object with its revision and times. To find a machine by UUID or MAC, use [`State::machine`].
    pub fn object(&self, kind: ObjectKind, key: &str) -> Option<&Arc<StoredRecord<Object>>> {
        self.objects.get(&kind)?.get(key)
    }

    /// The objects of a kind in the order of their keys, beginning after the key `after`.
    pub fn objects_after<'a>(
        &'a self,
        kind: ObjectKind,
        after: Option<&str>,
    ) -> impl Iterator<Item = &'a Arc<StoredRecord<Object>>> + use<'a> {
        use std::ops::Bound;
        let from = after.map_or(Bound::Unbounded, |key| Bound::Excluded(key.to_owned()));
        self.objects
            .get(&kind)
            .into_iter()
            .flat_map(move |table| table.range((from.clone(), Bound::Unbounded)))
            .map(|(_, record)| record)
    }

    /// As [`State::objects_after`], in the order of a list. The copy of a dry run cannot answer this.
    pub fn listed_after<'a>(
        &'a self,
        kind: ObjectKind,
        order: NameOrder,
        after: Option<&str>,
    ) -> Box<dyn Iterator<Item = &'a Arc<StoredRecord<Object>>> + 'a> {
        use std::ops::Bound;
        if order == NameOrder::Bytes {
            return Box::new(self.objects_after(kind, after));
        }
        let from = after.map_or(Bound::Unbounded, |key| Bound::Excluded(order.key(key)));
        let table = self.listed.get(&kind);
        let range = table.map(|table| table.range((from, Bound::Unbounded)));
        Box::new(range.into_iter().flatten().map(|(_, record)| record))
    }

    /// An object of this kind.
    pub fn get<K: Listed>(&self, key: &str) -> Option<&K> {
        K::of(&self.object(K::KIND, key)?.object)
    }

    /// All objects of this kind, in the order of their keys.
    pub fn all<K: Listed + 'static>(&self) -> impl Iterator<Item = &K> {
        let records = self
            .objects
            .get(&K::KIND)
            .into_iter()
            .flat_map(BTreeMap::values);
        records.filter_map(|record| K::of(&record.object))
    }

    /// All objects of this kind, in the order of a list.
    pub fn all_listed<K: Listed + 'static>(&self) -> impl Iterator<Item = &K> {
        let records = self.listed_after(K::KIND, self.name_order(), None);
        records.filter_map(|record| K::of(&record.object))
    }

    /// A user by name.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.get(name)
    }

    /// A bootenv by name.
    pub fn bootenv(&self, name: &str) -> Option<&Bootenv> {
        self.get(name)
    }

    /// A template by name.
    pub fn template(&self, name: &str) -> Option<&Template> {
        self.get(name)
    }

    /// An artifact by path.
    pub fn artifact(&self, path: &str) -> Option<&Artifact> {
        self.get(path)
    }

    /// A profile by name.
    pub fn profile(&self, name: &str) -> Option<&Profile> {
        self.get(name)
    }

    /// The declaration of a param.
    pub fn param(&self, name: &str) -> Option<&Param> {
        self.get(name)
    }

    /// A subnet by name.
    pub fn subnet(&self, name: &str) -> Option<&Subnet> {
        self.get(name)
    }

    /// The settings of the cluster, or the default settings if there are none.
    pub fn settings(&self) -> &Settings {
        static DEFAULT: LazyLock<Settings> = LazyLock::new(Settings::default);
        self.get(Settings::NAME).unwrap_or(&DEFAULT)
    }

    /// A machine by name, UUID or MAC, with its record.
    pub fn machine_record(&self, key: &str) -> Option<&Arc<StoredRecord<Object>>> {
        let machines = self.objects.get(&ObjectKind::Machine)?;
        if let Some(record) = machines.get(key) {
            return Some(record);
        }
        let name = match (parse_uuid(key), key.parse::<Mac>()) {
            (Some(uuid), _) => self.machines_by_uuid.get(&uuid),
            (_, Ok(mac)) => self.machines_by_mac.get(&mac),
            _ => None,
        }?;
        machines.get(name)
    }

    /// A machine by name, UUID or MAC.
    pub fn machine(&self, key: &str) -> Option<&Machine> {
        Machine::of(&self.machine_record(key)?.object)
    }

    /// The machine that owns a MAC.
    pub fn machine_with_mac(&self, mac: Mac) -> Option<&Machine> {
        let name = self.machines_by_mac.get(&mac)?;
        self.get(name)
    }

    /// The machine with a UUID.
    pub fn machine_with_uuid(&self, uuid: Uuid) -> Option<&Machine> {
        let name = self.machines_by_uuid.get(&uuid)?;
        self.get(name)
    }

    /// The last callback of a machine.
    pub fn report(&self, machine: Uuid) -> Option<&BootReport> {
        self.reports.get(&machine)
    }

    /// A lease by address, with its record.
    pub fn lease(&self, address: Ipv4Addr) -> Option<&Arc<StoredRecord<Lease>>> {
        self.leases.get(&address)
    }

    /// The leases in the order of their addresses, beginning after the address `after`.
    pub fn leases_after(
        &self,
        after: Option<Ipv4Addr>,
    ) -> impl Iterator<Item = &Arc<StoredRecord<Lease>>> {
        use std::ops::Bound;
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.leases
            .range((from, Bound::Unbounded))
            .map(|(_, record)| record)
    }

    /// The changes after a revision, oldest first.
    pub fn events_after(
        &self,
        after: Revision,
    ) -> Result<impl Iterator<Item = &Arc<StateChange>>, Gone> {
        if after < self.meta.forgotten {
            return Err(Gone(after));
        }
        let start = self
            .events
            .partition_point(|event| event.change.revision <= after);
        Ok(self.events.range(start..).map(|event| &event.change))
    }

    /// The revision after which all changes are still stored.
    pub fn history_start(&self) -> Revision {
        self.meta.forgotten
    }
}
