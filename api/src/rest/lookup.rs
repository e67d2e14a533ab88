//! Finds what a request names. A machine is found by its name, its UUID, a MAC, or the address that it has. A name takes
//! precedence, even if it looks like something else. What the user may not read is not found, and not suggested.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use muster_site::query::Item;
use muster_site::{view, visible};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{
    ClientKey, Lease, LeaseState, Mac, Machine, Object, ObjectKind, StoredRecord,
};
use muster_types::nearest::{advice, nearest, one_slip_from};
use muster_types::resource::Resource;
use muster_types::{Code, Problem};

use crate::App;

/// How many objects are searched for a similar name. The search blocks all writes. So if there are more, only
/// names with a single slip are looked up.
const COMPARED_MAX: usize = 1000;

/// An object by its key, unless it is hidden.
pub fn stored<'a>(
    permissions: &Permissions,
    state: &'a State,
    kind: ObjectKind,
    key: &str,
) -> Option<&'a Arc<StoredRecord<Object>>> {
    state
        .object(kind, key)
        .filter(|record| permissions.sees(&AccessTarget::object(state, &record.object)))
}

/// As [`stored`]. Finds a machine also by UUID, MAC or address.
pub fn find<'a>(
    permissions: &Permissions,
    state: &'a State,
    kind: ObjectKind,
    key: &str,
) -> Option<&'a Arc<StoredRecord<Object>>> {
    match kind {
        ObjectKind::Machine => record(permissions, state, key),
        _ => stored(permissions, state, kind, key),
    }
}

/// As [`find`], but a missing object is a problem.
pub fn there<'a>(
    permissions: &Permissions,
    state: &'a State,
    kind: ObjectKind,
    key: &str,
) -> Result<&'a Arc<StoredRecord<Object>>, Problem> {
    find(permissions, state, kind, key).ok_or_else(|| not_found(permissions, state, kind, key))
}

/// The name of a machine that is given by UUID, MAC or address. Other keys stay as they are.
pub fn name(permissions: &Permissions, app: &App, kind: ObjectKind, key: &str) -> String {
    if kind != ObjectKind::Machine {
        return key.to_owned();
    }
    let found = |state: &_| record(permissions, state, key).map(|record| record.object.key());
    app.cluster.read(found).unwrap_or_else(|| key.to_owned())
}

/// The record of a machine.
pub fn record<'a>(
    permissions: &Permissions,
    state: &'a State,
    key: &str,
) -> Option<&'a Arc<StoredRecord<Object>>> {
    // To find a machine by a field is to read that field.
    let by = |field, record: &StoredRecord<Object>| {
        visible::field(
            permissions,
            &AccessTarget::object(state, &record.object),
            field,
        )
    };
    let named = state.machine_record(key).filter(|it| {
        by("macs", it) || by("name", it) && (it.object.key() == key || key.parse::<Mac>().is_err())
    });
    named.or_else(|| {
        let address = key.parse().ok()?;
        let holder = match address {
            IpAddr::V4(address) => holder(state, address),
            IpAddr::V6(address) => state.machine_at6(address),
        };
        let holder = holder.or_else(|| state.machine_with_static(address, state.time()))?;
        state
            .object(ObjectKind::Machine, &holder.name)
            .filter(|it| by("address", it))
    })
}

/// The problem that there is no such object, with a similar one if there is any.
pub fn not_found(permissions: &Permissions, state: &State, kind: ObjectKind, key: &str) -> Problem {
    let problem = Problem::not_found(kind.singular(), key);
    let known = state.objects_after(kind, None).take(COMPARED_MAX + 1);
    let known: Vec<&Object> = known.map(|record| &record.object).collect();
    let sees = |object: &Object| permissions.sees(&AccessTarget::object(state, object));
    let advice = match (kind, key.parse::<IpAddr>(), key.parse::<Mac>()) {
        (ObjectKind::Machine, Ok(IpAddr::V6(_)), _) => {
            Some("DHCPv6 gives this address to no machine".to_owned())
        }
        (ObjectKind::Machine, Ok(IpAddr::V4(_)), _) => {
            Some("no machine has this address, and it is not reserved for one".to_owned())
        }
        (ObjectKind::Machine, _, Ok(_)) => Some("no machine has this MAC".to_owned()),
        _ if known.len() > COMPARED_MAX => {
            let mut slips = one_slip_from(key);
            slips
                .find(|it| {
                    state
                        .object(kind, it)
                        .is_some_and(|record| sees(&record.object))
                })
                .map(|near| format!("did you mean `{near}`?"))
        }
        _ => {
            let keys = known.into_iter().filter(|it| sees(it)).map(Object::key);
            nearest(key, keys).map(|near| format!("did you mean `{near}`?"))
        }
    };
    match advice {
        None => problem,
        Some(advice) => Problem {
            detail: format!("{}; {advice}", problem.detail),
            ..problem
        },
    }
}

/// An object, a lease or a node.
pub fn item(permissions: &Permissions, app: &App, resource: Resource, key: &str) -> Option<Item> {
    let cluster = &app.cluster;
    match resource {
        Resource::Objects(kind) => cluster.read(|state| {
            find(permissions, state, kind, key)
                .cloned()
                .map(Item::Object)
        }),
        Resource::Leases => cluster.read(|state| {
            let lease = Item::Lease(Arc::clone(state.lease(key.parse().ok()?)?));
            permissions.sees(&lease.target(state)).then_some(lease)
        }),
        Resource::Nodes if !visible::all(permissions, Scope::Cluster) => None,
        Resource::Nodes => {
            let id = cluster.find(key).ok()?;
            let node = view::nodes(cluster)
                .into_iter()
                .find(|(_, node)| node["id"] == id.0)?;
            Some(Item::Node(Arc::new(node)))
        }
    }
}

/// The problem that [`item`] finds nothing.
pub fn missing(permissions: &Permissions, app: &App, resource: Resource, key: &str) -> Problem {
    app.cluster.read(|state| match resource {
        Resource::Objects(kind) => not_found(permissions, state, kind, key),
        Resource::Leases => no_lease(permissions, state, key),
        Resource::Nodes if !visible::all(permissions, Scope::Cluster) => {
            Problem::not_found("node", key)
        }
        Resource::Nodes => {
            let advice = advice(key, &Vec::from_iter(state.members().map(|it| &it.name)));
            Problem::new(
                Code::NotFound,
                format!("node `{key}` does not exist; {advice}"),
            )
        }
    })
}

/// The problem that there is no such lease. For an IPv6 address it says whose that is.
pub fn no_lease(permissions: &Permissions, state: &State, key: &str) -> Problem {
    let Ok(address) = key.parse::<Ipv6Addr>() else {
        return Problem::not_found("lease", key);
    };
    let advice = match (
        machine(permissions, state, key),
        nic_at6(permissions, state, address),
    ) {
        (Ok(Machine { name, .. }), _) => {
            format!("{address} is that of machine `{name}`; see `muster machines timeline {name}`")
        }
        (Err(_), Some(mac)) => {
            format!("{address} is that of the NIC {mac}; see `muster boot explain {mac}`")
        }
        (Err(_), None) => format!(
            "{address} is not made from a MAC, or is in no served subnet; see `muster subnets6 list`"
        ),
    };
    let detail =
        format!("IPv6 addresses have no leases, because they follow from prefix and MAC. {advice}");
    Problem::new(Code::NotFound, detail)
}

/// The NIC to which DHCPv6 gives an address, unless the subnet is hidden.
fn nic_at6(permissions: &Permissions, state: &State, address: Ipv6Addr) -> Option<Mac> {
    let subnet = AccessTarget::named(ObjectKind::Subnet6, &state.subnet6_with(address)?.name);
    state.nic_at6(address).filter(|_| permissions.sees(&subnet))
}

/// A machine.
pub fn machine<'a>(
    permissions: &Permissions,
    state: &'a State,
    key: &str,
) -> Result<&'a Machine, Problem> {
    match record(permissions, state, key).map(|record| &record.object) {
        Some(Object::Machine(machine)) => Ok(machine),
        _ => Err(not_found(permissions, state, ObjectKind::Machine, key)),
    }
}

/// The NIC from which a machine boots. The machine need not be registered. This is the NIC that was
/// named, else the one that last got an address.
pub fn nic(permissions: &Permissions, state: &State, key: &str) -> Result<Mac, Problem> {
    let lease = key.parse().ok().and_then(|address| bound(state, address));
    let lease = lease.filter(|it| permissions.sees(&AccessTarget::lease(state, it)));
    let named = key.parse().ok().or_else(|| nic_of(lease?));
    let named = named.or_else(|| nic_at6(permissions, state, key.parse().ok()?));
    let machine = match machine(permissions, state, key) {
        Ok(machine) => machine,
        Err(unknown) => return named.ok_or(unknown),
    };
    permissions.require(Verb::Read, &AccessTarget::machine(machine).field("macs"))?;
    let own = |mac: &Mac| machine.macs.contains(mac);
    let last = || {
        let leases = state.leases_on_nics(machine);
        nic_of(leases.max_by_key(|lease| lease.bound_at)?)
    };
    let last6 = || Mac::in_address(*state.taken_addresses6(machine).first()?);
    let nic = named.filter(own).or_else(|| last().filter(own));
    nic.or_else(last6)
        .or_else(|| machine.macs.first().copied())
        .ok_or_else(|| Problem::new(Code::Conflict, format!("machine `{key}` has no MAC")))
}

/// The machine that has an address. If nobody has it, the machine that it is reserved for.
fn holder(state: &State, address: Ipv4Addr) -> Option<&Machine> {
    let by_uuid = |uuid: Option<_>| state.machine_with_uuid(uuid?);
    let by_mac = |mac: Option<_>| state.machine_with_mac(mac?);
    if let Some(machine) = by_mac(state.external_client(address)) {
        return Some(machine);
    }
    if let Some(lease) = bound(state, address) {
        return by_mac(nic_of(lease)).or_else(|| by_uuid(lease.machine));
    }
    let key = address.to_string();
    match &state.object(ObjectKind::Reservation, &key)?.object {
        Object::Reservation(kept) => by_uuid(kept.machine).or_else(|| by_mac(kept.mac)),
        _ => None,
    }
}

fn bound(state: &State, address: Ipv4Addr) -> Option<&Lease> {
    let lease = &state.lease(address)?.object;
    (lease.state == LeaseState::Bound).then_some(lease)
}

fn nic_of(lease: &Lease) -> Option<Mac> {
    match &lease.client {
        ClientKey::Mac(mac) => Some(*mac),
        _ => lease.mac,
    }
}
