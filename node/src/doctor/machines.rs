//! The facts about BMCs, discovery and jobs.

use std::collections::BTreeMap;

use muster_render::agent;
use muster_site::view;
use muster_storage::model::{
    Arch, BmcCause, DiscoveryRule, HealthLevel, InstallPhase, JobPhase, Mac, Machine, NameOrder,
    ObjectKind, PoolPhase, Pooled, PowerPhase,
};
use muster_storage::state::{Budget, DISCOVERY, MachineStatus, PendingAction};
use muster_storage::{State, Timestamp};
use muster_types::lifecycle::StatusFlag;

/// Each release that would fail or is doubtful has to be planned, so no more than these are reported.
const FAILING_RELEASES_MAX: usize = 100;

/// Nothing but the next power action ends such a failure, so it is reported only for this time.
const POWER_FAILURE_SECS: u64 = 24 * 3600;

/// What the state says about BMCs, discovery and jobs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Machines {
    /// Whether the cluster is paused after a restore.
    pub is_paused: bool,
    /// For each kind of problem: the machines whose BMCs have it, and what the first one says.
    pub problems: BTreeMap<BmcCause, (Vec<String>, String)>,
    /// The machines whose serial consoles are needed and cannot be opened, each with the reason. The leader tells them.
    pub consoles: Vec<(String, String)>,
    /// The names of machines that have the same BMC.
    pub sharing: Vec<Vec<String>>,
    /// The machines whose firmware update was not seen to end.
    pub flashes_in_doubt: Vec<String>,
    /// The machines whose BMCs were sent a new password that has not been seen to work.
    pub passwords_in_doubt: Vec<String>,
    /// Whether Muster has the only copy of a BMC password.
    pub has_generated_passwords: bool,
    /// The names of machines with hardware faults, by how serious these are.
    pub faulty: BTreeMap<HealthLevel, Vec<String>>,
    /// Each model whose machines differ in a firmware, with the component and the number of versions.
    pub mixed_firmware: Vec<(String, String, usize)>,
    /// The subnets with discovery, if nothing is there to boot.
    pub without_medium: Vec<(ObjectKind, String)>,
    /// The machines of each architecture that has no agent, if another one has.
    pub without_agent: BTreeMap<Arch, Vec<String>>,
    /// Whether there are rules, and no subnet has discovery.
    pub has_idle_rules: bool,
    /// How many machines are on the list of discovered ones.
    pub discovered: usize,
    /// The unknown machines that wait in their boot loaders. The live nodes tell them.
    pub held_unknown: Vec<Mac>,
    /// The machines whose last install has failed, each with the reason.
    pub failed_installs: Vec<(String, String)>,
    /// The machines that have stopped in the middle of a network boot.
    pub stalled: Vec<String>,
    /// The claimed machines whose release would leave out a disk, each with the reason.
    pub failing_releases: Vec<(String, String)>,
    /// The machines whose pending install will be cancelled at their next boot, each with the reason.
    pub lapsed_installs: Vec<(String, String)>,
    /// The machines whose diskless OS could not start, each with the reason.
    pub failed_diskless_boots: Vec<(String, String)>,
    /// The machines whose last power action has failed within a day, each with the reason.
    pub failed_power_actions: Vec<(String, String)>,
    /// The jobs that are paused, each with the reason.
    pub paused_jobs: Vec<(u64, String)>,
    /// The budgets of memory of which less than a tenth is left.
    pub short_budgets: Vec<Budget>,
    /// The machines of pools whose release has failed, each with the reason.
    pub failed_releases: Vec<(String, String)>,
    /// The machines that are set aside after a failed install, each with its pool.
    pub set_aside: Vec<(String, String)>,
    /// The claims whose expiry was announced.
    pub expiring: Vec<ExpiringClaim>,
    /// What waits for a person since a restore.
    pub pending_after_restore: Vec<PendingAction>,
}

/// A claim whose expiry was announced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpiringClaim {
    /// Its holder.
    pub holder: String,
    /// Its pool.
    pub pool: String,
    /// When it expires.
    pub at: Timestamp,
    /// Why it could not expire now.
    pub obstacle: Option<String>,
}

/// The earliest first.
fn expiring(state: &State) -> Vec<ExpiringClaim> {
    let mut claims = Vec::from_iter(state.claims().filter_map(|claim| {
        let expiry = claim.expiry.filter(|expiry| expiry.is_warned)?;
        Some(ExpiringClaim {
            holder: claim.holder.clone(),
            pool: claim.pool.clone(),
            at: expiry.at,
            obstacle: state.expiry_obstacle(claim),
        })
    }));
    claims.sort_by_key(|claim| claim.at);
    claims
}

fn faulty(state: &State) -> BTreeMap<HealthLevel, Vec<String>> {
    let mut faulty = BTreeMap::<_, Vec<String>>::new();
    for health in state.health_in_service() {
        if let Some(level) = health.level().filter(|level| *level != HealthLevel::Ok)
            && let Some(machine) = state.machine_with_uuid(health.machine)
        {
            faulty.entry(level).or_default().push(machine.name.clone());
        }
    }
    faulty
}

fn mixed_firmware(state: &State) -> Vec<(String, String, usize)> {
    let all = state.firmware_counts().into_iter();
    all.filter(|((model, _), versions)| !model.is_empty() && versions.len() > 1)
        .map(|((model, component), versions)| {
            (model.to_owned(), component.to_owned(), versions.len())
        })
        .collect()
}

fn without_agent(state: &State) -> BTreeMap<Arch, Vec<String>> {
    let mut lacking = BTreeMap::<_, Vec<String>>::new();
    let (present, absent): (Vec<_>, Vec<_>) =
        (Arch::ALL.into_iter()).partition(|arch| agent::exists(state, *arch));
    if present.is_empty() {
        return lacking;
    }
    for machine in state.all_listed::<Machine>() {
        if let Some(arch) = state.arch_of(Some(machine))
            && absent.contains(&arch)
        {
            lacking.entry(arch).or_default().push(machine.name.clone());
        }
    }
    lacking
}

fn set_aside(state: &State) -> Vec<(String, String)> {
    let all = state.all_pooled().filter(|pooled| pooled.is_set_aside());
    let named = all.filter_map(|pooled| {
        let machine = state.machine_with_uuid(pooled.machine)?;
        Some((machine.name.clone(), pooled.pool.clone()))
    });
    named.collect()
}

fn failing_releases(state: &State) -> Vec<(String, String)> {
    let failure = |pooled: &Pooled| {
        let machine = state.machine_with_uuid(pooled.machine)?;
        let disks = state.unerased_by_release(state.get(&pooled.pool)?, machine)?;
        Some((machine.name.clone(), view::coming_release_failure(&disks)))
    };
    let held = state.all_pooled().filter(|pooled| pooled.is_held());
    held.filter_map(failure)
        .take(FAILING_RELEASES_MAX)
        .collect()
}

fn lapse_of_install(state: &State, machine: &Machine) -> Option<String> {
    let install = state
        .active_install(machine.uuid)
        .filter(|install| !install.started)?;
    Some(view::lapse(&state.lapse_of_install(install, state.time())?))
}

fn diskless_failure(state: &State, machine: &Machine) -> Option<String> {
    let why = view::boot_failure(state.diskless_boot(machine.uuid)?)?;
    state.is_diskless(state.bootenv_of(machine)).then_some(why)
}

/// Machines that a pool has set aside, or could not release, have findings of their own.
fn install_failure(state: &State, machine: &Machine) -> Option<String> {
    let install = state
        .install(machine.uuid)
        .filter(|install| install.phase == InstallPhase::Failed)?;
    let (ended, pooled) = (install.ended.as_ref()?, state.pooled(machine.uuid));
    let is_told_by_pool =
        pooled.is_some_and(|pooled| pooled.is_set_aside() || pooled.phase == PoolPhase::Failed);
    let why =
        view::reported_reason(state, machine.uuid, ended.at).unwrap_or_else(|| ended.why.clone());
    (state.machine_status(machine).0 == MachineStatus::Failed && !is_told_by_pool).then_some(why)
}

/// A BMC that cannot be used has a finding of its own.
fn failed_power_actions(state: &State) -> Vec<(String, String)> {
    let usable = state.powers().filter(|power| power.problem.is_none());
    let failures = usable.filter_map(|power| {
        let order = power
            .order
            .as_ref()
            .filter(|order| order.phase == PowerPhase::Failed)?;
        let ended = order
            .ended
            .as_ref()
            .filter(|ended| state.time().secs_since(ended.at) < POWER_FAILURE_SECS)?;
        let machine = state
            .machine_with_uuid(power.machine)
            .filter(|machine| state.maintenance(machine.uuid).is_none())?;
        Some((machine.name.clone(), ended.why.clone()))
    });
    let mut failures = Vec::from_iter(failures);
    failures.sort_by(|(one, _), (other, _)| NameOrder::Numbers.compare(one, other));
    failures
}

impl Machines {
    /// Adds what is wrong with one machine.
    pub fn add(&mut self, state: &State, machine: &Machine) {
        let named = |why| (machine.name.clone(), why);
        self.failed_installs
            .extend(install_failure(state, machine).map(named));
        self.lapsed_installs
            .extend(lapse_of_install(state, machine).map(named));
        self.failed_diskless_boots
            .extend(diskless_failure(state, machine).map(named));
        if view::status_flag(state, machine, |_| true, || true) == Some(StatusFlag::Late) {
            self.stalled.push(machine.name.clone());
        }
    }

    /// Reads those that [`Machines::add`] does not.
    pub fn of(state: &State) -> Self {
        let (mut facts, mut by_address) = (
            Self::default(),
            BTreeMap::<Option<String>, Vec<String>>::new(),
        );
        for power in state.powers() {
            let Some(Machine {
                name,
                bmc: Some(bmc),
                ..
            }) = state.machine_with_uuid(power.machine)
            else {
                continue;
            };
            by_address.entry(bmc.key()).or_default().push(name.clone());
            facts
                .flashes_in_doubt
                .extend(power.has_flash_in_doubt().then(|| name.clone()));
            let password = power.passwords_for(bmc).next();
            let is_in_doubt =
                password.is_some_and(|kept| kept.is_unconfirmed()) && !power.changes_password();
            facts
                .passwords_in_doubt
                .extend(is_in_doubt.then(|| name.clone()));
            facts.has_generated_passwords |= power.passwords_for(bmc).any(|kept| kept.is_generated);
            if let Some(problem) = &power.problem {
                let known = facts
                    .problems
                    .entry(problem.cause)
                    .or_insert_with(|| (Vec::new(), problem.detail.clone()));
                known.0.push(name.clone());
            }
        }
        let discovering: Vec<(ObjectKind, String)> = state
            .boot_subnets()
            .filter(|subnet| subnet.discovery)
            .map(|subnet| (subnet.kind, subnet.name.to_owned()))
            .collect();
        let has_rules = state.all::<DiscoveryRule>().next().is_some();
        Self {
            is_paused: state.is_paused(),
            sharing: by_address.into_values().filter(|it| it.len() > 1).collect(),
            has_idle_rules: has_rules && discovering.is_empty(),
            without_medium: if state
                .bootenv(DISCOVERY)
                .is_some_and(|it| state.lacking(it, None).is_empty())
            {
                Vec::new()
            } else {
                discovering
            },
            paused_jobs: state
                .all_jobs()
                .filter(|(_, it)| it.phase == JobPhase::Paused)
                .map(|(job, it)| (job.id, view::why_of_job(it)))
                .collect(),
            failing_releases: failing_releases(state),
            failed_power_actions: failed_power_actions(state),
            without_agent: without_agent(state),
            set_aside: set_aside(state),
            faulty: faulty(state),
            mixed_firmware: mixed_firmware(state),
            expiring: expiring(state),
            failed_releases: state
                .all_pooled()
                .filter(|it| {
                    it.phase == PoolPhase::Failed && !it.is_withdrawn && !state.is_restored(it)
                })
                .filter_map(|it| {
                    Some((
                        state.machine_with_uuid(it.machine)?.name.clone(),
                        view::release_failure(&it.why, it.unerased.as_deref()),
                    ))
                })
                .collect(),
            pending_after_restore: state.pending_after_restore(),
            discovered: state.all_discovered().len(),
            short_budgets: (Budget::ALL.into_iter())
                // The oldest events make room by themselves.
                .filter(|it| *it != Budget::Events && state.spent(*it) > it.size() / 10 * 9)
                .collect(),
            ..facts
        }
    }
}
