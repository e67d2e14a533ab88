//! Compares what a write does to disks with what its sender has accepted, and words the refusal.
//!
//! Every write comes through here, so no handler can forget it. The state decides, in `State::disk_plan`.

use std::collections::BTreeSet;

use muster_site::view;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{DiskConsent, Machine};
use muster_storage::state::{DiskLoss, DiskPlan, LossKind};
use muster_storage::{Rejection, State, listing};
use muster_types::query::Protection;
use muster_types::{Code, Problem};

use super::rejected::without_hidden;

/// How many losses a refusal describes.
const TOLD_MAX: usize = 20;

/// What the parameters of a request accept.
pub fn of_parameters(given: &Protection) -> DiskConsent {
    let items = |list: &Option<String>| {
        let items = list.iter().flat_map(|list| list.split(','));
        let items = items.map(str::trim).filter(|item| !item.is_empty());
        items.map(str::to_owned).collect()
    };
    DiskConsent {
        reinstall: given.reinstall,
        give_up: items(&given.give_up),
        reviewed: items(&given.reviewed),
    }
}

/// Refuses a plan that erases the data of another machine, unless the sender may install that one too. Otherwise anybody
/// could add a machine with the second NIC of another team's, and give up its disks.
pub fn check_other_machines(
    permissions: &Permissions,
    state: &State,
    plan: &DiskPlan,
) -> Result<(), Problem> {
    let is_forbidden = |loss: &DiskLoss| {
        loss.kind == LossKind::OtherMachine
            && state
                .get::<Machine>(&loss.machine)
                .is_some_and(|other| !permissions.may(Verb::Install, &AccessTarget::machine(other)))
    };
    let mut takings = plan.takings.iter();
    let Some(taking) = takings.find(|taking| taking.losses.iter().any(is_forbidden)) else {
        return Ok(());
    };
    let detail = format!(
        "machine `{}` has the same hardware as another machine, whose data this would erase; that needs the permission \
         `install` on the other one too, so ask an administrator",
        taking.machine
    );
    Err(Problem::new(Code::Forbidden, detail))
}

/// What the proposal of one write needs of a consent. A bulk request has a digest for each machine, and the log would
/// otherwise get all of them once for each machine.
pub fn for_plan(consent: &DiskConsent, plan: &DiskPlan) -> DiskConsent {
    let own = (consent.reviewed.len() > 1).then(|| plan.digest());
    let reviewed = match own.filter(|digest| consent.reviewed.contains(digest)) {
        Some(digest) => BTreeSet::from([digest]),
        // This node may be behind, so the cluster decides.
        None => consent.reviewed.clone(),
    };
    DiskConsent {
        reinstall: consent.reinstall,
        give_up: consent.give_up.clone(),
        reviewed,
    }
}

/// The answer to a request that has not agreed to this plan.
pub fn refusal(
    permissions: &Permissions,
    state: &State,
    plan: &DiskPlan,
    consent: &DiskConsent,
) -> Option<Problem> {
    let rejection = plan.check(consent).err()?;
    if rejection == Rejection::PlanChanged {
        return Some(rejection.into());
    }
    let (mut reasons, mut machines) = (BTreeSet::new(), BTreeSet::new());
    let (mut needs_reinstall, mut give_up, mut is_possible) = (false, BTreeSet::new(), true);
    for (taking, loss) in plan.refused(consent) {
        let lost = view::lost(state, taking, loss);
        reasons.insert(format!("machine `{}` would lose {lost}", taking.machine));
        machines.insert(taking.machine.as_str());
        needs_reinstall |= loss.is_data();
        give_up.extend(loss.needs_giving_up().then(|| loss.key()));
        is_possible &= loss.is_data() || loss.needs_giving_up();
    }
    let reasons = listing::shortened(Vec::from_iter(reasons), TOLD_MAX, " losses");
    let losses = without_hidden(permissions, state, &reasons.join("; "));
    let problem = match is_possible {
        true => Problem::new(Code::DataLoss, losses).advising(&advice(needs_reinstall, &give_up)),
        false => Problem::new(
            Code::DataLoss,
            format!("{losses}. Nothing overrides a lock"),
        ),
    };
    Some(problem.with("machines", Vec::from_iter(machines)))
}

fn advice(needs_reinstall: bool, give_up: &BTreeSet<&str>) -> String {
    let mut parameters = Vec::from_iter(needs_reinstall.then(|| "`reinstall=true`".to_owned()));
    match give_up.len() {
        0 => {}
        1..=TOLD_MAX => {
            let serials = Vec::from_iter(give_up.iter().copied());
            parameters.push(format!("`give_up={}`", serials.join(",")));
        }
        _ => parameters.push("`give_up=SERIAL,SERIAL,…`".to_owned()),
    }
    format!(". To erase that, add {}", parameters.join(" and "))
}
