//! Keeps each value of the param `network` parsed, and finds it by its static addresses.
//!
//! Only the marks of tenants are stored. All else is an index over the objects and the claims.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::access::{AccessTarget, Scope, Verb};
use crate::netplan::{self, DeclaredNetwork, InterfaceKind, NetworkOmission};
use crate::state::objects::params::GLOBAL;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Machine, MachineClaim, Object, ObjectKind};

const NETWORK: &str = "network";

/// What sets the param `network`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NetworkSource {
    /// A machine, by its UUID.
    Machine(Uuid),
    /// A profile, by its name.
    Profile(String),
    /// The declaration of the param.
    #[serde(skip)]
    Default,
    /// A claim, by its holder and its pool.
    #[serde(skip)]
    Claim(String, String),
}

impl NetworkSource {
    pub(super) fn of_claim(claim: &MachineClaim) -> Self {
        Self::Claim(claim.holder.clone(), claim.pool.clone())
    }

    pub(super) fn of_object(object: &Object) -> Option<Self> {
        match object {
            Object::Machine(machine) => Some(Self::Machine(machine.uuid)),
            Object::Profile(profile) => Some(Self::Profile(profile.name.clone())),
            _ => None,
        }
    }

    /// Its part of the key of a row.
    pub(in crate::state) fn encode(&self) -> String {
        match self {
            Self::Machine(uuid) => format!("machine\0{uuid}"),
            Self::Profile(name) => format!("profile\0{name}"),
            Self::Default => "default".to_owned(),
            Self::Claim(holder, pool) => format!("claim\0{holder}\0{pool}"),
        }
    }
}

#[derive(Clone, Debug)]
pub(in crate::state) struct NetworkIndex {
    /// The name of the param. None if the site means something else by it.
    param: Option<String>,
    declared: BTreeMap<NetworkSource, Arc<DeclaredNetwork>>,
    by_address: BTreeMap<IpAddr, BTreeSet<NetworkSource>>,
    /// How many of `declared` have a bond.
    with_bonds: usize,
    /// The machines of each profile.
    by_profile: BTreeMap<String, BTreeSet<Uuid>>,
    /// The stored rows: objects whose static addresses were set by a user who does not hand out the site's addresses.
    of_tenants: BTreeSet<NetworkSource>,
}

impl Default for NetworkIndex {
    fn default() -> Self {
        Self {
            // People set the param before they install the content pack that declares it.
            param: Some(NETWORK.to_owned()),
            declared: BTreeMap::new(),
            by_address: BTreeMap::new(),
            with_bonds: 0,
            by_profile: BTreeMap::new(),
            of_tenants: BTreeSet::new(),
        }
    }
}

impl NetworkIndex {
    pub(super) fn is_empty(&self) -> bool {
        self.declared.is_empty()
    }

    pub(super) fn has_bonds(&self) -> bool {
        self.with_bonds > 0
    }

    pub(super) fn get(&self, source: &NetworkSource) -> Option<(&NetworkSource, &DeclaredNetwork)> {
        let (source, network) = self.declared.get_key_value(source)?;
        Some((source, network))
    }

    /// The network in params that are not stored yet.
    pub(super) fn declared_in(&self, params: &BTreeMap<String, Value>) -> Option<DeclaredNetwork> {
        params.get(self.param.as_ref()?).map(DeclaredNetwork::of)
    }

    pub(super) fn sources_of(&self, address: IpAddr) -> impl Iterator<Item = &NetworkSource> {
        self.by_address.get(&address).into_iter().flatten()
    }

    /// Whether its addresses yield to those of everybody else.
    pub(super) fn is_of_tenant(&self, source: &NetworkSource) -> bool {
        matches!(source, NetworkSource::Claim(..)) || self.of_tenants.contains(source)
    }

    /// Whether an operator has given this address to a machine.
    pub(in crate::state) fn is_assigned(&self, address: IpAddr) -> bool {
        self.sources_of(address)
            .any(|source| !self.is_of_tenant(source))
    }

    pub(in crate::state) fn rows(&self) -> impl Iterator<Item = StateRow> {
        self.of_tenants.iter().cloned().map(StateRow::TenantNetwork)
    }

    fn addresses(&self, source: &NetworkSource) -> BTreeSet<IpAddr> {
        let network = self.declared.get(source).into_iter();
        network.flat_map(|network| network.addresses()).collect()
    }

    fn value_in<'a>(&self, object: &'a Object) -> Option<(NetworkSource, &'a Value)> {
        let name = self.param.as_deref()?;
        match object {
            Object::Param(param) if param.name == name => {
                Some((NetworkSource::Default, param.default.as_ref()?))
            }
            _ => NetworkSource::of_object(object).zip(object.params()?.plain.get(name)),
        }
    }

    fn remove(&mut self, source: &NetworkSource) {
        let Some(network) = self.declared.remove(source) else {
            return;
        };
        self.with_bonds -= usize::from(has_bond(&network));
        for address in network.addresses() {
            remove_from(&mut self.by_address, &address, source);
        }
    }

    fn insert(&mut self, source: &NetworkSource, network: DeclaredNetwork) {
        self.with_bonds += usize::from(has_bond(&network));
        for address in network.addresses() {
            let sources = self.by_address.entry(address).or_default();
            sources.insert(source.clone());
        }
        self.declared.insert(source.clone(), Arc::new(network));
    }

    fn index_profiles(&mut self, before: Option<&Object>, after: Option<&Object>) {
        if let Some(Object::Machine(machine)) = before {
            for profile in &machine.profiles {
                remove_from(&mut self.by_profile, profile, &machine.uuid);
            }
        }
        if let Some(Object::Machine(machine)) = after {
            for profile in &machine.profiles {
                let machines = self.by_profile.entry(profile.clone()).or_default();
                machines.insert(machine.uuid);
            }
        }
    }
}

fn has_bond(network: &DeclaredNetwork) -> bool {
    let mut interfaces = network.interfaces.values();
    interfaces.any(|interface| interface.kind == InterfaceKind::Bond)
}

fn remove_from<K: Ord, V: Ord>(index: &mut BTreeMap<K, BTreeSet<V>>, key: &K, value: &V) {
    if let Some(values) = index.get_mut(key) {
        values.remove(value);
        if values.is_empty() {
            index.remove(key);
        }
    }
}

impl State {
    /// Follows the change of an object that is already in its table.
    pub(in crate::state) fn index_networks(
        &mut self,
        before: Option<&Object>,
        after: Option<&Object>,
    ) {
        self.networks.index_profiles(before, after);
        let [old, new] = [before, after].map(|object| self.networks.value_in(object?));
        if old != new {
            if let Some((source, _)) = &old {
                self.set_network(source, None);
            }
            if let Some((source, value)) = &new {
                self.set_network(source, Some(value));
            }
        }
        let kind = before.or(after).map(Object::kind);
        if matches!(kind, Some(ObjectKind::Param | ObjectKind::Content)) {
            self.follow_network_param();
        }
    }

    /// Follows the change of a claim that is already in its table.
    pub(in crate::state) fn index_claim_network(&mut self, holder: &str, pool: &str) {
        let claim = self.claim(holder, pool).zip(self.networks.param.as_ref());
        let value = claim.and_then(|(claim, name)| claim.params.get(name).cloned());
        let source = NetworkSource::Claim(holder.to_owned(), pool.to_owned());
        self.set_network(&source, value.as_ref());
    }

    /// Writes the mark of a tenant into its table, or deletes it there. Returns the old row.
    pub(in crate::state) fn index_tenant_network(
        &mut self,
        source: &NetworkSource,
        row: Option<StateRow>,
    ) -> Option<StateRow> {
        let existed = match row {
            Some(_) => !self.networks.of_tenants.insert(source.clone()),
            None => self.networks.of_tenants.remove(source),
        };
        self.refresh_pools(self.networks.addresses(source));
        existed.then(|| StateRow::TenantNetwork(source.clone()))
    }

    fn set_network(&mut self, source: &NetworkSource, value: Option<&Value>) {
        let former = self.networks.addresses(source);
        self.networks.remove(source);
        if let Some(value) = value {
            self.networks.insert(source, DeclaredNetwork::of(value));
        }
        self.refresh_pools(&former ^ &self.networks.addresses(source));
    }

    fn refresh_pools(&mut self, changed: BTreeSet<IpAddr>) {
        for address in changed {
            if let IpAddr::V4(ipv4) = address {
                let is_assigned = self.networks.is_assigned(address);
                self.pools.set_static(ipv4, is_assigned, &self.leases);
            }
        }
    }

    /// Reads all values again if the param has got another name or meaning.
    fn follow_network_param(&mut self) {
        let name = self.install_param(NETWORK);
        let is_netplan = self.param(name).is_none_or(|param| {
            param.schema.as_ref().is_some_and(netplan::is_wanted_by)
                || self.content_with(ObjectKind::Param, name).is_some()
        });
        let param = is_netplan.then(|| name.to_owned());
        if param == self.networks.param {
            return;
        }
        self.networks.param = param;
        let former: Vec<_> = self.networks.declared.keys().cloned().collect();
        for source in former {
            self.set_network(&source, None);
        }
        let records: Vec<_> = [ObjectKind::Machine, ObjectKind::Profile, ObjectKind::Param]
            .into_iter()
            .flat_map(|kind| self.objects_after(kind, None).cloned())
            .collect();
        for record in records {
            if let Some((source, value)) = self.networks.value_in(&record.object) {
                self.set_network(&source, Some(value));
            }
        }
        let claims = self.claims();
        let claims: Vec<_> = claims
            .map(|claim| (claim.holder.clone(), claim.pool.clone()))
            .collect();
        for (holder, pool) in claims {
            self.index_claim_network(&holder, &pool);
        }
    }

    /// Notes who sets the static addresses of an object that is about to be written.
    pub(in crate::state) fn note_network_author(&mut self, context: Context<'_>, object: &Object) {
        let Some(source) = NetworkSource::of_object(object) else {
            return;
        };
        let known = self.object(object.kind(), &object.key());
        let value = self.networks.value_in(object);
        if value == known.and_then(|known| self.networks.value_in(&known.object)) {
            return;
        }
        let network = value.map(|(_, value)| DeclaredNetwork::of(value));
        let addresses: BTreeSet<_> = network
            .iter()
            .flat_map(DeclaredNetwork::addresses)
            .collect();
        if addresses != self.networks.addresses(&source) {
            let is_of_tenant = !addresses.is_empty()
                && (context.tenant_network || !self.hands_out_addresses(context));
            self.mark_network(source, is_of_tenant);
        }
    }

    /// Whether a tenant has set the static addresses of an object. `unmarked` has the marks that this proposal has removed,
    /// which still count for a deleted object.
    pub(in crate::state) fn has_tenant_network(
        &self,
        object: &Object,
        unmarked: &BTreeSet<NetworkSource>,
    ) -> bool {
        let is_deleted = || self.object(object.kind(), &object.key()).is_none();
        NetworkSource::of_object(object).is_some_and(|source| {
            self.networks.of_tenants.contains(&source) || unmarked.contains(&source) && is_deleted()
        })
    }

    /// What does not count of the param `network` that a stored machine or profile sets itself.
    pub fn network_omissions_in(&self, object: &Object) -> Vec<NetworkOmission> {
        // A new machine has got its UUID only in the state.
        let stored = self.object(object.kind(), &object.key());
        let value = stored.and_then(|stored| self.networks.value_in(&stored.object));
        let network = value.and_then(|(source, _)| self.networks.declared.get(&source));
        network.map_or_else(Vec::new, |network| match object {
            Object::Machine(machine) => network.omissions_on(machine),
            _ => network.omissions.clone(),
        })
    }

    /// Deletes the mark of an object that is deleted.
    pub(in crate::state) fn forget_network_author(&mut self, object: &Object) {
        if let Some(source) = NetworkSource::of_object(object) {
            self.mark_network(source, false);
        }
    }

    fn mark_network(&mut self, source: NetworkSource, is_of_tenant: bool) {
        if self.networks.of_tenants.contains(&source) != is_of_tenant {
            let row = is_of_tenant.then(|| StateRow::TenantNetwork(source.clone()));
            self.put(RowKey::TenantNetwork(source), row);
        }
    }

    /// A machine stores the outputs of a job, so there the job's user counts.
    fn hands_out_addresses(&self, context: Context<'_>) -> bool {
        let user = match context.actor.0.strip_prefix("machine:") {
            Some(uuid) => uuid.parse().ok().and_then(|machine| {
                let (job, _) = self.job(self.open_run(machine)?.job)?;
                Some(self.user_of_job(job))
            }),
            None => Some(context.actor),
        };
        user.is_some_and(|user| {
            self.permissions_of_actor(user).is_none_or(|permissions| {
                [Scope::MACHINES, ObjectKind::Reservation.into()]
                    .into_iter()
                    .any(|scope| permissions.may(Verb::Write, &AccessTarget::all(scope)))
            })
        })
    }

    /// The static IPv4 addresses that an object sets.
    pub(in crate::state) fn static_addresses_in(&self, object: &Object) -> Vec<Ipv4Addr> {
        let source = NetworkSource::of_object(object);
        let addresses = source
            .iter()
            .flat_map(|source| self.networks.addresses(source));
        addresses
            .filter_map(|address| match address {
                IpAddr::V4(address) => Some(address),
                IpAddr::V6(_) => None,
            })
            .collect()
    }

    /// The machines that have their param `network` from this source.
    pub(super) fn machines_of_network<'a>(
        &'a self,
        source: &'a NetworkSource,
    ) -> impl Iterator<Item = &'a Machine> {
        let by_uuid = |uuid: &Uuid| self.machine_with_uuid(*uuid);
        let candidates: Box<dyn Iterator<Item = &Machine>> = match source {
            NetworkSource::Machine(uuid) => Box::new(by_uuid(uuid).into_iter()),
            NetworkSource::Profile(name) if name != GLOBAL => {
                let machines = self.networks.by_profile.get(name).into_iter().flatten();
                Box::new(machines.filter_map(by_uuid))
            }
            NetworkSource::Profile(_) | NetworkSource::Default => Box::new(self.all::<Machine>()),
            NetworkSource::Claim(holder, _) => {
                let held = self.held_by(holder);
                Box::new(held.filter_map(move |pooled| by_uuid(&pooled.machine)))
            }
        };
        candidates.filter(move |machine| {
            self.network_of(machine)
                .is_some_and(|(own, _)| own == source)
        })
    }
}
