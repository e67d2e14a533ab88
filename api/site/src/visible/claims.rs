//! Who may read a claim: whoever may read the field `claim` of its machines.

use muster_input::secrets;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{HIDDEN, Machine, MachineClaim, Pooled};
use muster_storage::state::AddressSource;
use muster_types::claims::{Claim, ClaimedMachine, CreationPhase};
use muster_types::fields::{CLAIM, INSTALL, POWER};
use serde_json::{Map, Value};

use super::{field, machine};
use crate::view;

/// How many warnings about its addresses a claim shows. All of its machines may have the same one.
const WARNINGS_MAX: usize = 10;

/// Whether it may be read where a machine stands in its pool. Who has released it sees how that ends.
pub fn pooled(permissions: &Permissions, state: &State, pooled: &Pooled) -> bool {
    let is_own = pooled
        .user
        .as_ref()
        .is_some_and(|user| user.0 == permissions.user());
    is_own && !pooled.is_held() || field(permissions, &machine(state, pooled.machine), CLAIM)
}

/// A claim, with those of its `held` machines that may be read. None if there is none.
pub fn claim(
    permissions: &Permissions,
    state: &State,
    claim: &MachineClaim,
    held: &[&Pooled],
) -> Option<Claim> {
    let mut machines: Vec<(&Machine, &Pooled)> = held
        .iter()
        .filter(|it| pooled(permissions, state, it))
        .filter_map(|it| Some((state.machine_with_uuid(it.machine)?, *it)))
        .collect();
    machines.sort_by(|(left, _), (right, _)| state.name_order().compare(&left.name, &right.name));
    // All its machines have its params, so the permission on one of them is enough.
    let target = AccessTarget::machine(machines.first()?.0);
    let plain = claim
        .params
        .iter()
        .map(|(name, value)| (name.clone(), value.clone()));
    // A param may have become secure a moment ago.
    let secured = claim.params.keys().filter(|name| state.is_secure(name));
    let sealed = claim
        .sealed
        .keys()
        .chain(secured)
        .map(|name| (name.clone(), Value::from(HIDDEN)));
    let mut params: Map<String, Value> = plain.collect();
    params.extend(sealed);
    params.retain(|name, _| field(permissions, &target, &format!("params.{name}")));
    // Its user has given these values, and programs compare them with those that they would give.
    if claim.user.0 != permissions.user() && !permissions.may(Verb::Secrets, &target) {
        for (name, value) in &mut params {
            secrets::hide_inside(name, value);
        }
    }
    let keys = params
        .remove(MachineClaim::SSH_KEYS)
        .filter(|keys| *keys != HIDDEN);
    let has_user_data = params.remove(MachineClaim::USER_DATA).is_some();
    Some(Claim {
        holder: claim.holder.clone(),
        pool: claim.pool.clone(),
        user: claim.user.0.clone(),
        id: claim.id.0,
        creation: claim.creation.map(|_| match claim.is_unfinished {
            true => CreationPhase::Unfinished,
            false => CreationPhase::Finished,
        }),
        since: claim.since.into(),
        expires_at: claim.expiry.map(|expiry| expiry.at.into()),
        bootenv: claim.bootenv.clone(),
        ssh_keys: keys.map(texts).unwrap_or_default(),
        has_user_data,
        params: params.into(),
        machines: machines
            .iter()
            .map(|(machine, pooled)| claimed(permissions, state, machine, pooled))
            .collect(),
        warnings: address_warnings(
            permissions,
            state,
            &machines
                .iter()
                .map(|(machine, _)| *machine)
                .collect::<Vec<_>>(),
        ),
        plan: Vec::new(),
    })
}

/// The items of a list, or the lines of a text.
fn texts(value: Value) -> Vec<String> {
    match value {
        Value::String(text) => text.lines().map(str::to_owned).collect(),
        list => serde_json::from_value(list).unwrap_or_default(),
    }
}

fn claimed(
    permissions: &Permissions,
    state: &State,
    machine: &Machine,
    pooled: &Pooled,
) -> ClaimedMachine {
    let target = AccessTarget::machine(machine);
    let reads = |name: &str| field(permissions, &target, name);
    let mut shown = ClaimedMachine {
        name: machine.name.clone(),
        uuid: machine.uuid.to_string(),
        preparing: pooled.handover.map(|_| true),
        preparation_failure: Some(pooled.why.clone()).filter(|why| !why.is_empty()),
        ..ClaimedMachine::default()
    };
    if reads("address") {
        shown.addresses = addresses(state, machine);
        shown.address = shown.addresses.first().cloned();
        shown.addresses6 = view::addresses6(state, machine);
    }
    if reads("macs") {
        shown.macs = machine.macs.iter().map(ToString::to_string).collect();
    }
    shown.labels.clone_from(&machine.labels);
    shown
        .labels
        .retain(|name, _| reads(&format!("labels.{name}")));
    // Those of the claim workflow are not what the holder waits for.
    if pooled.handover.is_some() {
        return shown;
    }
    if reads(INSTALL) {
        let install = state
            .install(machine.uuid)
            .filter(|it| it.order >= pooled.revision);
        shown.install = install.map(|it| view::install(state, it));
        if state.is_diskless_by_claim(machine) {
            let boot = state
                .diskless_boot(machine.uuid)
                .filter(|boot| !boot.is_outdated);
            shown.install = None;
            shown.awaits_boot = boot.is_none().then_some(true);
            shown.boot_failure = boot.and_then(view::boot_failure);
        }
    }
    if reads(POWER) {
        let order = state
            .power(machine.uuid)
            .and_then(|it| view::power(state, it).order);
        shown.power = order.filter(|it| it.id >= pooled.revision.0);
    }
    shown
}

/// The primary IPv4 address of a machine, and then its other static and leased ones.
fn addresses(state: &State, machine: &Machine) -> Vec<String> {
    let all = state.machine_addresses(machine, state.time());
    let is_in_use = |source| matches!(source, AddressSource::Static | AddressSource::Lease);
    let shown = all
        .iter()
        .enumerate()
        .filter(|(rank, found)| *rank == 0 || is_in_use(found.source));
    let addresses = shown.filter_map(|(_, found)| found.ipv4());
    addresses.map(|address| address.to_string()).collect()
}

/// The conflicts of the static addresses that the machines of a claim have, and what its `network` has in vain.
fn address_warnings(
    permissions: &Permissions,
    state: &State,
    machines: &[&Machine],
) -> Vec<String> {
    let readable = machines
        .iter()
        .filter(|machine| field(permissions, &AccessTarget::machine(machine), "address"));
    let warnings = readable.flat_map(|machine| {
        let conflicts = state.address_conflicts_of(machine).into_iter();
        let of_claim = state.has_network_of_claim(machine);
        let omissions = of_claim.then(|| state.network_omissions(machine));
        let omissions = omissions.into_iter().flatten();
        conflicts
            .map(|conflict| super::address_conflict(permissions, &conflict))
            .chain(omissions.map(|omission| super::network_omission(&omission)))
            .map(|text| format!("machine `{}`: {text}", machine.name))
    });
    warnings.take(WARNINGS_MAX).collect()
}
