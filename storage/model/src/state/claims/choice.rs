//! Decides which machines a claim gets, or why it gets none. This happens when the claim is applied, so claims that
//! arrive at once never want the same machine.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use uuid::Uuid;

use crate::command::{ClaimOrder, Rejection};
use crate::rules::{check_name, invalid, not_found};
use crate::state::PAUSED;
use crate::state::table::State;
use crate::{
    Actor, ClaimCreation, HealthLevel, Machine, MachineClaim, MachinePool, ObjectKind, PoolPhase,
    Pooled, Sealed, Timestamp,
};

impl State {
    /// The machines that a claim of this user would get now, beside those that it has.
    pub fn choose(&self, order: &ClaimOrder, by: &Actor) -> Result<Vec<Uuid>, Rejection> {
        self.check_claim_order(order)?;
        self.check_same_claim(order, by)?;
        if self.claim(&order.holder, &order.pool).is_none() {
            self.ttl_of_order(order)?;
        }
        let held = self.machines_of_claim(&order.holder, &order.pool);
        let Some(missing) = (order.count as usize).checked_sub(held.len()) else {
            return Err(Rejection::Conflict(format!(
                "`{}` holds {} machines of pool `{}`; to have fewer, run `muster machines release MACHINE`",
                order.holder,
                held.len(),
                order.pool
            )));
        };
        if missing == 0 {
            return Ok(Vec::new());
        }
        if self.is_paused() {
            return Err(Rejection::Conflict(PAUSED.to_owned()));
        }
        self.check_claim_params(order)?;
        self.check_claim_limit(order, by, missing)?;
        let (mut sound, mut doubtful): (Vec<&Machine>, Vec<&Machine>) = self
            .fitting_machines(order, missing)?
            .into_iter()
            .partition(|machine| self.doubts_about(machine) == (false, None));
        doubtful.sort_by_key(|machine| self.doubts_about(machine));
        if let Some(label) = &order.spread {
            sound = spread(label, &held, sound);
        }
        // These come last instead of never, or failing installs and wrong sensors could drain a pool.
        self.first_preparable(order, by, [sound, doubtful].concat(), missing)
    }

    /// Whether the health of a machine is critical, and since when it is set aside.
    fn doubts_about(&self, machine: &Machine) -> (bool, Option<Timestamp>) {
        let is_critical = self.health_level(machine.uuid) == Some(HealthLevel::Critical);
        let set_aside = self
            .pooled(machine.uuid)
            .filter(|pooled| pooled.is_set_aside());
        (is_critical, set_aside.map(|pooled| pooled.since))
    }

    /// Why no claim can get a machine now, in words that follow a number of machines. None if it is free.
    pub fn why_not_free(&self, pooled: &Pooled) -> Option<&'static str> {
        let machine = pooled.machine;
        Some(match pooled.phase {
            _ if pooled.is_withdrawn => "withdrawn",
            PoolPhase::Held => "held",
            PoolPhase::Releasing => "being released",
            PoolPhase::Failed => "with a release that has failed",
            PoolPhase::Free if self.lock(machine).is_some() => "locked",
            PoolPhase::Free if self.open_run(machine).is_some() => "in a job",
            PoolPhase::Free if self.active_install(machine).is_some() => "being installed",
            PoolPhase::Free if self.has_purpose(machine) => "in use for another purpose",
            PoolPhase::Free if self.is_being_serviced(machine) => {
                "getting firmware or BIOS settings"
            }
            PoolPhase::Free => return self.why_unwanted(pooled),
        })
    }

    /// Why an operator or the site's inventory keeps a free machine from claims.
    pub fn why_unwanted(&self, pooled: &Pooled) -> Option<&'static str> {
        let machine = self.machine_with_uuid(pooled.machine)?;
        if self.retirement(machine.uuid).is_some() {
            return Some("retired");
        }
        if self.maintenance(machine.uuid).is_some() {
            return Some("in maintenance");
        }
        if self.is_pruned(machine) {
            return Some("removed from the site files");
        }
        let pool = self.get::<MachinePool>(&pooled.pool)?;
        (!pool.selects(machine)).then_some("outside the pool's selector")
    }

    pub(super) fn has_purpose(&self, machine: Uuid) -> bool {
        let machine = self.machine_with_uuid(machine);
        machine.is_some_and(|machine| self.purposes_of(machine).next().is_some())
    }

    /// The machines of a claim, in the order of their names.
    pub fn machines_of_claim(&self, holder: &str, pool: &str) -> Vec<&Machine> {
        let held = self.held_by(holder).filter(|it| it.pool == pool);
        let mut machines = Vec::from_iter(held.filter_map(|it| self.machine_with_uuid(it.machine)));
        machines.sort_by(|one, other| self.name_order().compare(&one.name, &other.name));
        machines
    }

    fn check_claim_order(&self, order: &ClaimOrder) -> Result<(), Rejection> {
        self.named_pool(&order.pool)?;
        check_name("holder", &order.holder)?;
        if !(1..=MachineClaim::COUNT_MAX).contains(&order.count) {
            let problem = format!("must be 1 to {}", MachineClaim::COUNT_MAX);
            return Err(invalid("count", &problem));
        }
        if let Some(name) = &order.bootenv
            && self.bootenv(name).is_none()
        {
            return Err(not_found(ObjectKind::Bootenv, name));
        }
        self.check_inputs(&order.params, &order.sealed)
    }

    pub(super) fn check_inputs(
        &self,
        plain: &BTreeMap<String, Value>,
        sealed: &BTreeMap<String, Sealed>,
    ) -> Result<(), Rejection> {
        for name in plain.keys().chain(sealed.keys()) {
            check_name("params", name)?;
        }
        self.check_sealed_params(plain, sealed)
    }

    /// A holder is one user's, and no order changes its claim. So a claim that comes again installs nothing again.
    fn check_same_claim(&self, order: &ClaimOrder, by: &Actor) -> Result<(), Rejection> {
        let holder = &order.holder;
        if self.held_by(holder).any(|it| it.user.as_ref() != Some(by)) {
            return Err(Rejection::Conflict(format!(
                "holder `{holder}` is another user's; choose another name"
            )));
        }
        let Some(claim) = self.claim(holder, &order.pool) else {
            return Ok(());
        };
        self.held_by(holder)
            .try_for_each(|pooled| self.check_confirmed(pooled))?;
        if let Some(creation) = order.creation {
            return check_same_creation(claim, creation);
        }
        let brings_nothing =
            order.bootenv.is_none() && order.params.is_empty() && order.sealed.is_empty();
        let brings_the_same = order.bootenv == claim.bootenv && Self::has_same_params(order, claim);
        if brings_nothing || brings_the_same {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "`{holder}` has claimed with another OS or other params; choose another holder, or run \
             `muster machines release --holder {holder}` first, or `muster machines rebuild` to keep the machines"
        )))
    }

    /// A param can become secure during a claim, or stop being so. Secrets are compared by name only.
    fn has_same_params(order: &ClaimOrder, claim: &MachineClaim) -> bool {
        let asked = BTreeSet::from_iter(order.params.keys().chain(order.sealed.keys()));
        let stored = BTreeSet::from_iter(claim.params.keys().chain(claim.sealed.keys()));
        let mut plain = order.params.iter();
        asked == stored
            && plain.all(|(name, value)| claim.params.get(name).is_none_or(|known| known == value))
    }

    /// A claim from before the pool's list keeps its machines, but its params must fit for it to get more.
    fn check_claim_params(&self, order: &ClaimOrder) -> Result<(), Rejection> {
        let (plain, sealed) = match self.claim(&order.holder, &order.pool) {
            Some(claim) => (&claim.params, &claim.sealed),
            None => (&order.params, &order.sealed),
        };
        self.check_allowed_params(&order.pool, plain, sealed)
    }

    pub(super) fn check_allowed_params(
        &self,
        pool: &str,
        plain: &BTreeMap<String, Value>,
        sealed: &BTreeMap<String, Sealed>,
    ) -> Result<(), Rejection> {
        let pool = self.named_pool(pool)?;
        let names = plain.keys().chain(sealed.keys()).map(String::as_str);
        let refused = Vec::from_iter(names.filter(|name| !pool.allows_param(name)));
        if refused.is_empty() {
            return Ok(());
        }
        let problem = format!(
            "pool `{}` does not let claims set `{}`; claim without that, or ask an operator to extend the pool's `claim_params`",
            pool.name,
            refused.join("`, `")
        );
        Err(invalid("params", &problem))
    }

    /// The roles of the user are asked again, because they may have changed since a node checked them.
    fn check_claim_limit(
        &self,
        order: &ClaimOrder,
        by: &Actor,
        missing: usize,
    ) -> Result<(), Rejection> {
        let of_user = self
            .permissions_of_actor(by)
            .and_then(|it| it.claim_limit(&order.pool));
        let Some(limit) = order.limit.into_iter().chain(of_user).min() else {
            return Ok(());
        };
        let held = self.held_by_user(&by.0).filter(|it| it.pool == order.pool);
        let held = held.count();
        if held + missing <= limit as usize {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "user `{}` may hold at most {limit} machines of pool `{}`, holds {held}, and asks for {missing} more; \
             release some, or ask an administrator for a higher `limit`",
            by.0, order.pool
        )))
    }

    /// The machines that the claim can get, in the order of their names. It is an error if there are too few.
    fn fitting_machines(
        &self,
        order: &ClaimOrder,
        missing: usize,
    ) -> Result<Vec<&Machine>, Rejection> {
        let among: Option<BTreeSet<Uuid>> = order
            .among
            .as_ref()
            .map(|all| all.iter().copied().collect());
        let mut fitting = Vec::new();
        let mut unfit = BTreeMap::<&str, usize>::new();
        for pooled in self.pooled_in(&order.pool) {
            let Some(machine) = self.machine_with_uuid(pooled.machine) else {
                continue;
            };
            let misfit = self.misfit(order, among.as_ref(), machine);
            match misfit.or_else(|| self.why_not_free(pooled)) {
                Some(why) => *unfit.entry(why).or_default() += 1,
                None => fitting.push(machine),
            }
        }
        if fitting.len() < missing {
            return Err(too_few(&order.pool, missing, fitting.len(), &unfit));
        }
        fitting.sort_by(|one, other| self.name_order().compare(&one.name, &other.name));
        Ok(fitting)
    }

    /// Why this claim could not get a machine even if that were free.
    fn misfit(
        &self,
        order: &ClaimOrder,
        among: Option<&BTreeSet<Uuid>>,
        machine: &Machine,
    ) -> Option<&'static str> {
        let lacks = |label: &String| !machine.labels.contains_key(label);
        if among.is_some_and(|all| !all.contains(&machine.uuid)) {
            Some("not meeting the conditions")
        } else if order.spread.as_ref().is_some_and(lacks) {
            Some("without the label to spread over")
        } else if order.power && self.foreign_bmc(machine).is_some() {
            Some("with the BMC of another machine")
        } else {
            None
        }
    }
}

/// A creation may repeat itself, or take over an unfinished one with the same inputs. Any other claim is somebody's.
fn check_same_creation(claim: &MachineClaim, new: ClaimCreation) -> Result<(), Rejection> {
    let continues =
        |known: ClaimCreation| known == new || claim.is_unfinished && known.inputs == new.inputs;
    match claim.creation.is_some_and(continues) {
        true => Ok(()),
        false => Err(Rejection::Exists {
            kind: "claim".to_owned(),
            key: claim.holder.clone(),
        }),
    }
}

/// Sorts machines so that each value of a label gets its next one only when all others have as many.
fn spread<'a>(label: &str, held: &[&'a Machine], fitting: Vec<&'a Machine>) -> Vec<&'a Machine> {
    let mut counts = BTreeMap::<Option<&'a String>, usize>::new();
    for &machine in held {
        *counts.entry(machine.labels.get(label)).or_default() += 1;
    }
    let mut ranked = Vec::new();
    for machine in fitting {
        let count = counts.entry(machine.labels.get(label)).or_default();
        *count += 1;
        ranked.push((*count, machine));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, machine)| machine).collect()
}

fn too_few(pool: &str, missing: usize, fitting: usize, unfit: &BTreeMap<&str, usize>) -> Rejection {
    let offer = format!("offer machines with `muster machines offer MACHINE --pool {pool}`");
    if fitting == 0 && unfit.is_empty() {
        return Rejection::NoMachines(format!("pool `{pool}` has no machines; {offer}"));
    }
    let mut counts = vec![format!("{fitting} free and fitting")];
    counts.extend(unfit.iter().map(|(why, count)| format!("{count} {why}")));
    Rejection::NoMachines(format!(
        "pool `{pool}` has too few machines: {missing} needed, {}; try again later, ask for less, or {offer}",
        counts.join(", ")
    ))
}
