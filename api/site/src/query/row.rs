//! Reads the fields of an item. Most are in its record, and can be read after the state is unlocked. The others,
//! such as its install, are taken from the state first, and only if a query asks for them.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use muster_input::secrets;
use muster_raft::{Cluster, Placement};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{
    HIDDEN, Lease, Machine, MachineClaim, Object, ObjectKind, StoredRecord,
};
use muster_types::fields::{self, lookup, splits};
use muster_types::liveness::AGENT;
use muster_types::resource::Resource;
use muster_types::values::to_json;
use serde_json::{Map, Value};

use super::condition::Condition;
use super::field::Field;
use crate::liveness::AgentLiveness;
use crate::view::{self, Checks};
use crate::visible;

/// One entry of a list.
#[derive(Clone, Debug)]
pub enum Item {
    /// An object.
    Object(Arc<StoredRecord<Object>>),
    /// A lease.
    Lease(Arc<StoredRecord<Lease>>),
    /// A node, by its name and as the API shows it.
    Node(Arc<(String, Value)>),
}

impl Item {
    /// What permissions are asked about.
    pub fn target<'a>(&'a self, state: &'a State) -> AccessTarget<'a> {
        match self {
            Self::Object(record) => AccessTarget::object(state, &record.object),
            Self::Lease(record) => AccessTarget::lease(state, &record.object),
            Self::Node(_) => AccessTarget::all(Scope::Cluster),
        }
    }

    /// Its key.
    pub fn key(&self) -> String {
        match self {
            Self::Object(record) => record.object.key(),
            Self::Lease(record) => record.object.address.to_string(),
            Self::Node(node) => node.0.clone(),
        }
    }
}

impl Field {
    /// Whether its value depends on more than the record of the item.
    pub fn needs_state(&self, resource: Resource) -> bool {
        matches!(
            (resource, self.split().0),
            (
                Resource::Objects(_),
                "available"
                    | "problems"
                    | fields::OWNED_BY
                    | "holders"
                    | "missing"
                    | "total_bytes"
                    | "uploaded_at"
                    | "robot"
                    | "valid_for"
                    | "valid_until"
                    | "machine"
            ) | (
                Resource::MACHINES,
                "install"
                    | "locked"
                    | fields::CLAIM
                    | "address"
                    | fields::ADDRESSES6
                    | fields::NAMES
                    | "phase"
                    | "last_seen"
                    | fields::POWER
                    | fields::HEALTH
                    | fields::FIRMWARE
                    | fields::HARDWARE
                    | fields::IN_USE
                    | fields::BOOTENV_BY_JOB
                    | fields::CONFIGURED_BOOTENV
                    | fields::STATUS
                    | fields::STATUS_REASON
                    | fields::STATUS_FLAG
                    | fields::DISK
                    | fields::DISKS
                    | fields::DISKLESS
                    | fields::HOST_KEYS
                    | fields::MAINTENANCE
                    | fields::RETIRED
                    | AGENT
            ) | (Resource::Leases, "machine" | "node")
                | (
                    Resource::Objects(ObjectKind::User),
                    "roles" | "effective_roles" | "roles_from"
                )
        )
    }

    /// Whether a search takes it from the state. A machine gets a new revision and an event whenever it boots another
    /// bootenv, so that field serves conditions and watches as if it were in the record.
    fn is_joined(&self, resource: Resource) -> bool {
        self.needs_state(resource) || resource == Resource::MACHINES && self.path == "bootenv"
    }
}

/// An item, with those of its fields that were taken from the state.
pub(super) struct ItemRow {
    pub item: Item,
    joined: Map<String, Value>,
    /// Whether only `joined` is read, because the record may have hidden fields.
    is_partial: bool,
    /// Whether its credentials are hidden. Otherwise a pattern could find them out, one character at a time.
    hides_credentials: bool,
}

/// Reads items of one resource, as far as a user may read them.
pub struct ItemReader {
    permissions: Permissions,
    /// Whether all items and all their fields may be read.
    reads_all: bool,
    checks: Checks,
    placement: Placement,
    /// The fields to take from the state.
    joined: BTreeSet<String>,
    /// What the nodes have heard of agents, once they were asked.
    hearing: Option<AgentLiveness>,
}

impl ItemReader {
    /// A reader for these fields.
    pub fn new<'a>(
        permissions: &Permissions,
        cluster: &Cluster,
        resource: Resource,
        fields: impl IntoIterator<Item = &'a Field>,
    ) -> Self {
        let joined = fields.into_iter().filter(|it| it.is_joined(resource));
        let kind = match resource {
            Resource::Objects(kind) => kind,
            // Like users, they have nothing to check.
            Resource::Leases | Resource::Nodes => ObjectKind::User,
        };
        Self {
            permissions: permissions.clone(),
            reads_all: visible::all(permissions, resource.scope())
                && visible::reads_url(permissions, &AccessTarget::all(resource.scope())),
            checks: Checks::of(cluster, kind),
            placement: view::placement(cluster, kind),
            joined: joined.map(|it| it.split().0.to_owned()).collect(),
            hearing: None,
        }
    }

    /// Asks the nodes about the agent of one item, or about all, if a field needs that. It asks only once.
    pub async fn hear_agents(&mut self, cluster: &Cluster, only: Option<&Item>) {
        if self.hearing.is_some() || !self.joined.contains(AGENT) {
            return;
        }
        let machine = match only {
            Some(Item::Object(record)) => match &record.object {
                Object::Machine(machine) => Some(machine.uuid),
                _ => None,
            },
            _ => None,
        };
        self.hearing = Some(AgentLiveness::gather(cluster, machine).await);
    }

    pub(super) fn needs_state(&self) -> bool {
        !self.joined.is_empty() || !self.reads_all
    }

    /// The whole item, as the API shows it. Null if it is hidden.
    pub fn show(&self, state: &State, item: &Item) -> Value {
        let shown = match item {
            Item::Object(record) => {
                let shown = view::object(state, &self.checks, record);
                let shown = view::placed(state, shown, &record.object, &self.placement);
                visible::object(&self.permissions, state, &record.object, shown)
            }
            Item::Lease(record) => {
                visible::lease(&self.permissions, state, record).map(|it| to_json(&it))
            }
            Item::Node(node) => self.reads_all.then(|| node.1.clone()),
        };
        shown.unwrap_or_default()
    }

    /// As [`ItemReader::show`], as JSON text. A lease takes a shorter way.
    pub fn text(&self, state: &State, item: &Item) -> String {
        let text = match item {
            Item::Lease(record) => {
                serde_json::to_string(&visible::lease(&self.permissions, state, record))
            }
            _ => serde_json::to_string(&self.show(state, item)),
        };
        text.unwrap_or_else(|_| "null".to_owned())
    }

    /// Only some fields of an item, each under its whole name. Hidden ones are null.
    pub fn pick<'a>(
        &self,
        state: &State,
        item: &Item,
        fields: impl IntoIterator<Item = &'a Field>,
    ) -> Value {
        let row = self.row(state, item.clone());
        let value_of = row.values();
        let picked = fields.into_iter();
        picked
            .map(|field| (field.path.clone(), value_of(field)))
            .collect()
    }

    /// Whether an item meets a condition. It does not if the item or a field of the condition is hidden.
    pub fn matches(&self, cluster: &Cluster, item: &Item, condition: &Condition) -> bool {
        let row = cluster.read(|state| self.comparable(state, item.clone(), &condition.fields()));
        row.is_some_and(|row| condition.holds(&row.values()))
    }

    /// The row to compare these fields of an item. None if the item or one of the fields is hidden.
    pub(super) fn comparable(
        &self,
        state: &State,
        item: Item,
        fields: &[&Field],
    ) -> Option<ItemRow> {
        let is_readable = self.reads_all || {
            let target = item.target(state);
            self.permissions.sees(&target)
                && fields
                    .iter()
                    .all(|it| it.is_readable(&self.permissions, &target))
        };
        is_readable.then(|| match fields {
            [] => ItemRow {
                item,
                joined: Map::new(),
                is_partial: true,
                hides_credentials: true,
            },
            _ => self.row(state, item),
        })
    }

    fn row(&self, state: &State, item: Item) -> ItemRow {
        let is_partial = !self.reads_all && {
            let target = item.target(state);
            !self.permissions.may(Verb::Read, &target)
                || !visible::reads_url(&self.permissions, &target)
        };
        let hides_credentials = matches!(item, Item::Object(_))
            && !self.permissions.may(Verb::Secrets, &item.target(state));
        let whole = OnceCell::new();
        let whole = || whole.get_or_init(|| self.show(state, &item));
        let shown = is_partial.then(whole).and_then(Value::as_object);
        let mut joined = shown.cloned().unwrap_or_default();
        let available = OnceCell::new();
        for name in &self.joined {
            let quick = match &item {
                _ if is_partial
                    && !visible::field(&self.permissions, &item.target(state), name) =>
                {
                    continue;
                }
                Item::Object(record) => self.of_object(state, &record.object, name, &available),
                Item::Lease(record) if visible::all(&self.permissions, Scope::MACHINES) => {
                    view::lease_owner(state, &record.object, name)
                }
                Item::Lease(_) | Item::Node(_) => None,
            };
            let quick = quick.map(|value| readable(hides_credentials, name, value));
            joined.insert(name.clone(), quick.unwrap_or_else(|| lookup(whole(), name)));
        }
        ItemRow {
            item,
            joined,
            is_partial,
            hides_credentials,
        }
    }

    /// `available` keeps the result of the costly checks, which two fields need.
    fn of_object(
        &self,
        state: &State,
        object: &Object,
        name: &str,
        available: &OnceCell<bool>,
    ) -> Option<Value> {
        let is_available =
            || *available.get_or_init(|| view::problems(state, &self.checks, object).is_empty());
        match (object, name) {
            (Object::Certificate(_), _) => None,
            (_, "available") => Some(is_available().into()),
            (Object::Machine(machine), fields::STATUS_FLAG) => {
                let may_read = |source: &str| {
                    self.reads_all
                        || visible::field(
                            &self.permissions,
                            &AccessTarget::machine(machine),
                            source,
                        )
                };
                let flag = view::status_flag(state, machine, may_read, is_available);
                Some(to_json(&flag))
            }
            // Who searches for a role wants everybody who has it.
            (Object::User(user), "roles" | "effective_roles") => view::of_user(state, user)
                .effective_roles
                .map(Value::from)
                .or_else(|| user.roles.clone().map(Value::from)),
            (Object::Machine(machine), AGENT) => {
                let agent = self.hearing.as_ref().map(|it| it.agent(state, machine));
                Some(to_json(&agent.filter(|it| it.state.is_some())))
            }
            (Object::Machine(machine), fields::NAMES) => {
                Some(visible::machine_names(&self.permissions, state, machine).into())
            }
            (Object::Machine(machine), _) => of_machine(state, machine, name),
            _ => None,
        }
    }
}

fn of_machine(state: &State, machine: &Machine, name: &str) -> Option<Value> {
    let uuid = machine.uuid;
    let leases = || {
        state
            .leases_on_nics(machine)
            .filter_map(|it| state.lease(it.address))
    };
    let value = match name {
        "install" => state
            .install(uuid)
            .map(|it| to_json(&view::install(state, it))),
        fields::POWER => state
            .power(uuid)
            .filter(|_| machine.bmc.is_some())
            .map(|it| to_json(&view::power(state, it))),
        fields::HEALTH | fields::FIRMWARE if !machine.has_real_bmc() => None,
        fields::HEALTH => Some(to_json(&view::health(state, &state.hardware_health(uuid)))),
        fields::FIRMWARE => Some(to_json(&view::firmware(
            state,
            &state.hardware_health(uuid),
        ))),
        fields::HARDWARE => state
            .inventory(uuid)
            .map(|it| to_json(&view::inventory(it))),
        "locked" => state.lock(uuid).map(|it| to_json(&view::lock(state, it))),
        fields::CLAIM => state
            .pooled(uuid)
            .map(|it| to_json(&view::pooled(state, it))),
        fields::IN_USE => Some(
            state
                .uses_of(machine)
                .iter()
                .map(ToString::to_string)
                .collect(),
        ),
        "bootenv" => Some(state.bootenv_of(machine).into()),
        fields::BOOTENV_BY_JOB => Some(state.has_bootenv_by_job(machine).into()),
        fields::CONFIGURED_BOOTENV => Some(state.configured_bootenv(machine).into()),
        "phase" => state
            .install(uuid)
            .and_then(|install| match install.is_suspended() {
                true => Some("suspended".into()),
                false => serde_json::to_value(install.phase).ok(),
            }),
        "address" => state
            .address_of_machine(machine, state.time())
            .map(|it| it.to_string().into()),
        fields::ADDRESSES6 => Some(view::addresses6(state, machine).into()),
        "last_seen" => {
            let facts = state.timeline(uuid).into_iter().flat_map(|it| &it.facts);
            let seen = facts
                .filter(|it| it.node.is_some())
                .map(|it| it.until.unwrap_or(it.at));
            seen.chain(leases().map(|it| it.updated_at))
                .max()
                .map(view::time)
        }
        _ => return view::lifecycle_field(state, machine, name),
    };
    Some(value.unwrap_or_default())
}

impl ItemRow {
    /// Gives the value of each field. The whole record is turned into JSON only if that is needed, and only once.
    pub fn values(&self) -> impl Fn(&Field) -> Value {
        let (whole, without_params) = (OnceCell::new(), OnceCell::new());
        move |field| {
            let (top, rest) = field.split();
            if let Some(joined) = self.joined.get(top) {
                return lookup(joined, rest);
            }
            if self.is_partial {
                return Value::Null;
            }
            let in_whole = |make: &dyn Fn() -> Value| lookup(whole.get_or_init(make), &field.path);
            match &self.item {
                Item::Object(record) => common(record, top, rest, self.hides_credentials)
                    .unwrap_or_else(|| {
                        if top == "params" {
                            return in_whole(&|| self.stored_object(record));
                        }
                        let small = || StoredRecord {
                            object: record.object.without_machine_params(),
                            ..**record
                        };
                        lookup(
                            without_params.get_or_init(|| self.stored_object(&small())),
                            &field.path,
                        )
                    }),
                Item::Lease(record) => of_lease(&record.object, &field.path)
                    .unwrap_or_else(|| in_whole(&|| to_json(&view::stored_lease(record)))),
                Item::Node(node) => lookup(&node.1, &field.path),
            }
        }
    }

    fn stored_object(&self, record: &StoredRecord<Object>) -> Value {
        let mut shown = view::stored_object(record);
        if self.hides_credentials {
            visible::hide_credentials(&record.object, &mut shown);
        }
        shown
    }
}

/// The value of the field, label or param with this name, as its reader sees it.
fn readable(hides_credentials: bool, name: &str, mut value: Value) -> Value {
    if hides_credentials {
        secrets::hide_inside(name, &mut value);
    }
    value
}

/// The fields of a lease that most searches use, straight from the record.
fn of_lease(lease: &Lease, path: &str) -> Option<Value> {
    match path {
        "address" => Some(lease.address.to_string().into()),
        "subnet" => Some(lease.subnet.as_str().into()),
        "state" => Some(lease.state.to_string().into()),
        "mac" => Some(lease.mac.map(|it| it.to_string()).into()),
        "hostname" => Some(lease.hostname.as_deref().into()),
        _ => None,
    }
}

/// The fields that most searches use, straight from the record.
fn common(
    record: &StoredRecord<Object>,
    top: &str,
    rest: &str,
    hides_credentials: bool,
) -> Option<Value> {
    match (&record.object, top, rest) {
        (object, _, "") if top == object.kind().key_field() => Some(object.key().into()),
        (_, "revision", "") => Some(record.revision.0.into()),
        (_, "created_at", "") => Some(view::time(record.created_at)),
        (_, "updated_at", "") => Some(view::time(record.updated_at)),
        // Only for the machine of an event, which has the bootenv that it booted then.
        (Object::Machine(machine), "bootenv", "") => Some(machine.bootenv.clone().into()),
        (Object::Machine(machine), "uuid", "") => Some(machine.uuid.to_string().into()),
        (Object::Machine(machine), "macs", "") => {
            Some(machine.macs.iter().map(ToString::to_string).collect())
        }
        (Object::Machine(machine), "labels", "")
            if !hides_credentials && !machine.labels.is_empty() =>
        {
            Some(to_json(&machine.labels))
        }
        (_, _, "") => None,
        (Object::Machine(machine), "labels", name) => {
            let value = machine.labels.get(name).cloned().into();
            Some(readable(hides_credentials, name, value))
        }
        (object, "params", path) => {
            let params = object.params()?;
            let found = splits(path).find_map(|(name, rest)| {
                if params.sealed.contains_key(name) {
                    return Some(lookup(&HIDDEN.into(), rest));
                }
                let value = params.plain.get(name)?;
                Some(match name {
                    MachineClaim::USER_DATA => lookup(&HIDDEN.into(), rest),
                    _ => lookup(&readable(hides_credentials, name, value.clone()), rest),
                })
            });
            Some(found.unwrap_or_default())
        }
        _ => None,
    }
}
