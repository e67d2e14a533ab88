//! Says what becomes of the secrets of a machine that leaves the files, and how it gets them back when it returns.

use std::collections::BTreeMap;

use muster_site::prepare::Warning;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Machine, ObjectKind};
use muster_storage::{State, Timestamp};
use muster_types::apply::AppliedObject;

const KIND: ObjectKind = ObjectKind::Machine;

/// A warning for each machine with secrets among the objects that are about to be deleted.
pub fn of_pruned(state: &State, now: Timestamp, deleted: &[(ObjectKind, String)]) -> Vec<Warning> {
    let end = state.end_of_grace(now);
    let warning = |name: &String| {
        let machine = state.get::<Machine>(name)?;
        let secrets = match (machine.has_real_bmc(), !machine.sealed.is_empty()) {
            (true, true) => "BMC password and secure params are",
            (true, false) => "BMC password is",
            (false, true) => "secure params are",
            (false, false) => return None,
        };
        let fate = if end <= now {
            "lost, because the setting `deleted_secrets_days` is 0".to_owned()
        } else {
            // Only the day, so that an apply says the same as its dry run.
            let day = end.date();
            format!("kept until {day}, for {}", undelete(name))
        };
        Some(Warning {
            kind: KIND,
            key: name.clone(),
            text: format!("this deletes it, and its {secrets} {fate}"),
        })
    };
    let machines = deleted.iter().filter(|(kind, _)| *kind == KIND);
    machines.filter_map(|(_, name)| warning(name)).collect()
}

/// A warning for each created machine that has a MAC of a deleted one with secrets. `state` has the writes of the apply.
pub fn of_created(
    permissions: &Permissions,
    state: &State,
    items: &[AppliedObject],
) -> Vec<Warning> {
    let created = items
        .iter()
        .filter(|item| item.created && item.kind == KIND.singular());
    let machines = created.filter_map(|item| state.get::<Machine>(&item.key));
    let by_mac = BTreeMap::from_iter(
        machines.flat_map(|machine| machine.macs.iter().map(|mac| (mac, &machine.name))),
    );
    if by_mac.is_empty() {
        return Vec::new();
    }
    let mut former_names = BTreeMap::new();
    for deleted in state.deleted_machines() {
        if let Some(name) = deleted.macs.iter().find_map(|mac| by_mac.get(mac))
            && deleted.secrets().next().is_some()
            && permissions.may_by_rule(Verb::Read, &AccessTarget::machine(&deleted.machine()))
        {
            former_names.insert(*name, &deleted.name);
        }
    }
    let warnings = former_names.into_iter().map(|(name, former)| Warning {
        kind: KIND,
        key: name.clone(),
        text: format!("it has a MAC of the deleted machine `{former}`, whose secrets are still kept; to get them back, run {}", undelete(name)),
    });
    warnings.collect()
}

fn undelete(name: &str) -> String {
    format!("`muster undelete machine {name} --with-secrets`")
}
