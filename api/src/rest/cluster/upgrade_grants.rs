//! Names the pools and the pending installs that behave differently once installs and erases have grants.

use std::collections::{BTreeMap, BTreeSet};

use muster_site::{view, visible};
use muster_storage::access::{Permissions, Scope};
use muster_storage::command::JobOrder;
use muster_storage::model::{DiscoveryRule, Feature, GrantLapse, Machine, MachinePool};
use muster_storage::{Actor, State, Timestamp, listing};

/// How many machines of each pool are looked at. Writes wait meanwhile.
const CHECKED_MAX: usize = 1000;

/// How many machines a warning names.
const NAMED_MAX: usize = 10;

pub fn warnings(permissions: &Permissions, state: &State, now: Timestamp) -> Vec<String> {
    if state.supports(Feature::DiskGrants) || !visible::all(permissions, Scope::MACHINES) {
        return Vec::new();
    }
    let of_pools = state.all::<MachinePool>().flat_map(|pool| {
        let pooled = state.pooled_in(&pool.name).take(CHECKED_MAX);
        let machines = Vec::from_iter(pooled.filter_map(|it| state.machine_with_uuid(it.machine)));
        [
            failing_release(state, pool, &machines),
            withheld_secrets(state, pool, &machines),
            unerased_machines(state, pool),
        ]
    });
    of_pools
        .flatten()
        .chain(refused_workflows(state, now))
        .chain(lapsing_installs(state, now))
        .collect()
}

/// Those that pools and rules run, without a person who would see the refusal at once.
fn refused_workflows(state: &State, now: Timestamp) -> Vec<String> {
    let mut names = BTreeSet::new();
    for pool in state.all::<MachinePool>() {
        names.insert(pool.workflow());
        names.extend(pool.claim_workflow.as_deref());
    }
    let rules = state.all::<DiscoveryRule>();
    names.extend(rules.filter_map(|rule| rule.workflow.as_deref()));
    let warning = |name: &str| {
        let order = JobOrder {
            name: name.to_owned(),
            ..JobOrder::default()
        };
        let plan = state.plan(&order, &Actor(String::new()), now);
        let why = state.why_output_is_unknown(&plan.job)?;
        Some(format!(
            "a finalized cluster will not run workflow `{name}` for its pools and rules, because {why}"
        ))
    };
    names.into_iter().filter_map(warning).collect()
}

fn failing_release(state: &State, pool: &MachinePool, machines: &[&Machine]) -> Option<String> {
    let why = view::missing_erase(state, pool).or_else(|| {
        let mut machines = machines.iter();
        let disks = machines.find_map(|machine| state.unerased_by_release(pool, machine))?;
        Some(view::coming_release_failure(&disks))
    })?;
    Some(format!(
        "pool `{}` will refuse claims and releases in a finalized cluster, because {why}",
        pool.name
    ))
}

fn withheld_secrets(state: &State, pool: &MachinePool, machines: &[&Machine]) -> Option<String> {
    let withheld = machines
        .iter()
        .flat_map(|machine| state.withheld_secrets(machine.uuid, &state.params(Some(machine))));
    let names = Vec::from_iter(BTreeSet::from_iter(withheld));
    (!names.is_empty()).then(|| {
        format!(
            "the machines of pool `{}` no longer get the site's secrets `{}`; after `muster cluster finalize`, list those that \
             holders may read in the pool's `shared_secrets`",
            pool.name,
            names.join("`, `")
        )
    })
}

fn unerased_machines(state: &State, pool: &MachinePool) -> Option<String> {
    let pooled = state.pooled_in(&pool.name);
    let used = pooled.filter(|pooled| state.is_free_with_site_os(pooled));
    let names = used.filter_map(|pooled| Some(&state.machine_with_uuid(pooled.machine)?.name));
    let names = Vec::from_iter(names);
    (!names.is_empty()).then(|| {
        format!(
            "pool `{}` has free machines with an OS of the site: {}; a finalized cluster gives them to no claim until \
             `muster machines release NAME` has erased them",
            pool.name,
            listing::some_of(&names, NAMED_MAX)
        )
    })
}

fn lapsing_installs(state: &State, now: Timestamp) -> Vec<String> {
    let mut by_cause = BTreeMap::<String, Vec<&str>>::new();
    for machine in state.all::<Machine>() {
        let install = state.active_install(machine.uuid).cloned();
        let granted = install.map(|install| state.install_with_grant(install));
        let lapse = match state.has_unknown_install_disks(machine) {
            true => Some(GrantLapse::UnknownDisks),
            false => granted.and_then(|install| state.lapse_of_install(&install, now)),
        };
        if let Some(lapse) = lapse {
            let machines = by_cause.entry(view::lapse(&lapse)).or_default();
            machines.push(&machine.name);
        }
    }
    let warning = |(cause, machines): (String, Vec<&str>)| {
        format!(
            "a finalized cluster will cancel the pending install of {}: {cause}",
            listing::some_of(&machines, NAMED_MAX)
        )
    };
    by_cause.into_iter().map(warning).collect()
}
