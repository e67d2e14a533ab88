//! Explains why a client has its address, or has none.

use std::net::IpAddr;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use muster_site::node::About;
use muster_site::{dhcp_notes, view, visible};
use muster_storage::StateChange;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::{DhcpClient, Traits};
use muster_storage::event::Subject;
use muster_storage::model::{
    ClientKey, Lease, Mac, Object, ObjectKind, StoredRecord, Subnet, SubnetMode,
};
use muster_types::leases::{LeaseChange, LeaseStory};
use muster_types::values::OpenFields;
use muster_types::{Code, Problem};
use serde_json::Value;

use crate::access::Access;
use crate::rest::lookup;
use crate::rest::request::extract::KeyInPath;
use crate::{App, SharedApp};

/// How many changes are shown, starting with the latest.
const HISTORY_MAX: usize = 100;

/// How many leases are searched at a time, while the state is locked.
const LOOK_MAX: usize = 8192;

/// How many leases of one client are shown, and how many subnets are tried for it.
const CLIENTS_MAX: usize = 32;

pub(super) async fn get(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<LeaseStory>, Problem> {
    let permissions = &access.permissions;
    let about = match (key.parse::<IpAddr>(), key.parse::<Mac>()) {
        (Ok(IpAddr::V4(address)), _) => About::Address(address),
        (Ok(IpAddr::V6(_)), _) => {
            return Err(app
                .cluster
                .read(|state| lookup::no_lease(permissions, state, &key)));
        }
        (_, Ok(mac)) => About::Mac(mac),
        _ => {
            let nic = app
                .cluster
                .read(|state| lookup::nic(permissions, state, &key));
            About::Mac(nic.map_err(|problem| {
                if problem.code == Code::Forbidden {
                    return problem;
                }

                let detail = format!(
                    "`{key}` is neither an IPv4 address nor a MAC, and {}",
                    problem.detail
                );
                Problem::new(Code::Malformed, detail)
            })?)
        }
    };
    let mut leases = match about {
        About::Address(address) => app
            .cluster
            .read(|state| state.lease(address).cloned())
            .into_iter()
            .collect(),
        About::Mac(mac) => leases_of(&app, mac),
    };
    let (mut answer, clients) = app.cluster.read(|state| {
        leases.retain(|it| visible::leases_of(permissions, state, it.object.mac));
        (
            story(permissions, state, about, &leases),
            clients(permissions, state, about, &leases),
        )
    });
    answer.dhcp = app.node.explain(about, clients).await;
    let mac = |refusal: &OpenFields| refusal["mac"].as_str()?.parse().ok();
    let refusals = &mut answer.dhcp.refusals;
    app.cluster
        .read(|state| refusals.retain(|it| visible::leases_of(permissions, state, mac(it))));
    for refusal in refusals {
        hide_subnets(permissions, refusal);
    }
    let heard = std::mem::take(&mut answer.dhcp.notes);
    answer.dhcp.notes = app.cluster.read(|state| {
        let reserved = leases
            .iter()
            .filter_map(|record| dhcp_notes::reserved_address(state, &record.object));
        let asked = match about {
            About::Address(address) => vec![address],
            About::Mac(mac) => match state.machine_with_mac(mac) {
                Some(machine) => state.kept_for(machine).collect(),
                None => Vec::from_iter(state.reserved_for_mac(mac)),
            },
        };
        dhcp_notes::shown(permissions, state, heard, asked.into_iter().chain(reserved))
    });
    Ok(Json(answer))
}

/// Takes the subnets that may not be seen out of a refusal.
fn hide_subnets(permissions: &Permissions, OpenFields(refusal): &mut OpenFields) {
    let sees = |name: &str| permissions.sees(&AccessTarget::named(ObjectKind::Subnet, name));
    if let Some(Value::Array(subnets)) = refusal.get_mut("subnets") {
        subnets.retain(|name| name.as_str().is_some_and(sees));
    }
}

/// All leases of a MAC, current and past, including those that are known by a client id. The state is unlocked
/// in between, because there may be a million leases.
fn leases_of(app: &App, mac: Mac) -> Vec<Arc<StoredRecord<Lease>>> {
    let mut found = Vec::new();
    let mut after = None;
    loop {
        let (seen, last) = app.cluster.read(|state| {
            let page = state.leases_after(after).take(LOOK_MAX);
            page.fold((0, after), |(seen, _), record| {
                if is_of(&record.object, mac) && found.len() < CLIENTS_MAX {
                    found.push(Arc::clone(record));
                }
                (seen + 1, Some(record.object.address))
            })
        });
        if seen < LOOK_MAX {
            return found;
        }
        after = last;
    }
}

fn static_of(
    permissions: &Permissions,
    state: &muster_storage::State,
    about: About,
) -> Option<String> {
    let About::Address(address) = about else {
        return None;
    };
    let machine = state.machines_assigned(address.into()).next()?;
    visible::field(permissions, &AccessTarget::machine(machine), "address")
        .then(|| machine.name.clone())
}

fn external_address(
    permissions: &Permissions,
    state: &muster_storage::State,
    about: About,
) -> Option<String> {
    let mac = match about {
        About::Mac(mac) => mac,
        About::Address(address) => state.external_client(address)?,
    };
    let lease = state
        .external_leases(state.machine_with_mac(mac)?)
        .find(|lease| lease.mac == mac)?;
    visible::leases_of(permissions, state, Some(mac)).then(|| lease.address.to_string())
}

fn is_of(lease: &Lease, mac: Mac) -> bool {
    lease.mac == Some(mac) || lease.client == ClientKey::Mac(mac)
}

/// What the state knows: leases, reservations, and the changes that are still kept.
fn story(
    permissions: &Permissions,
    state: &muster_storage::State,
    about: About,
    leases: &[Arc<StoredRecord<Lease>>],
) -> LeaseStory {
    let concerns = |lease: &Lease| match about {
        About::Address(address) => lease.address == address,
        About::Mac(mac) => is_of(lease, mac),
    };
    let kept = || {
        state
            .events_after(state.history_start())
            .into_iter()
            .flatten()
    };
    let mut history: Vec<_> = kept()
        .filter_map(|change| match &change.subject {
            Subject::Lease(lease) if concerns(lease) => step(permissions, state, change, lease),
            _ => None,
        })
        .collect();
    history.drain(..history.len().saturating_sub(HISTORY_MAX));
    let reserved = state
        .objects_after(ObjectKind::Reservation, None)
        .filter(|record| match (&record.object, about) {
            (Object::Reservation(it), About::Address(address)) => it.address == address,
            (Object::Reservation(it), About::Mac(mac)) => {
                let machine = state
                    .machine_with_mac(mac)
                    .filter(|it| visible::field(permissions, &AccessTarget::machine(it), "macs"))
                    .map(|it| it.uuid);
                it.mac == Some(mac) || (machine.is_some() && it.machine == machine)
            }
            _ => false,
        })
        .map(|record| &record.object)
        // That it is listed here says whose it is.
        .filter(|it| permissions.may(Verb::Read, &AccessTarget::object(state, it)))
        .filter_map(|it| {
            visible::object(
                permissions,
                state,
                it,
                view::public_fields(state, it).into(),
            )
        });
    LeaseStory {
        external_address: external_address(permissions, state, about),
        static_of: static_of(permissions, state, about),
        leases: leases
            .iter()
            .filter_map(|it| visible::lease(permissions, state, it))
            .collect(),
        reservations: reserved.map(OpenFields).collect(),
        dhcp6: match about {
            About::Mac(mac) if visible::leases_of(permissions, state, Some(mac)) => {
                view::dhcp6_answers(permissions, state, mac)
            }
            About::Mac(_) | About::Address(_) => Vec::new(),
        },
        history,
        history_since: kept().next().map(|oldest| oldest.at.into()),
        ..LeaseStory::default()
    }
}

/// A change of a lease: its fields at that time, and what happened.
fn step(
    permissions: &Permissions,
    state: &muster_storage::State,
    change: &StateChange,
    lease: &Lease,
) -> Option<LeaseChange> {
    let record = view::as_changed(lease, change.revision, change.at);
    Some(LeaseChange {
        binding: visible::lease(permissions, state, &record)?.binding,
        what: change.action.of_lease(lease).to_owned(),
        at: change.at.into(),
        actor: change.actor.0.clone(),
        revision: change.revision.0,
    })
}

/// The clients in question, as their leases describe them. Without leases, an unknown client on each subnet.
fn clients(
    permissions: &Permissions,
    state: &muster_storage::State,
    about: About,
    leases: &[Arc<StoredRecord<Lease>>],
) -> Vec<DhcpClient> {
    let known = leases.iter().filter_map(|record| {
        let lease = &record.object;
        let subnet = state.subnet(&lease.subnet)?;
        Some(dhcp_notes::client_of(subnet, lease))
    });
    let mut clients: Vec<DhcpClient> = known.collect();
    clients.dedup();
    if let (About::Mac(mac), true) = (about, clients.is_empty())
        && visible::leases_of(permissions, state, Some(mac))
    {
        let subnets = state
            .all::<Subnet>()
            .filter(|it| permissions.sees(&AccessTarget::named(ObjectKind::Subnet, &it.name)));
        let served = subnets.filter(|subnet| subnet.mode != SubnetMode::Off);
        clients.extend(served.take(CLIENTS_MAX).map(|subnet| DhcpClient {
            mac: Some(mac),
            client_id: None,
            boots: false,
            link: vec![subnet.cidr.network()],
            requested: None,
            lease_secs: None,
            hostname: None,
            relay: None,
            traits: Traits::default(),
        }));
    }
    clients
}
