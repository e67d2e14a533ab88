//! The flag beside the status of a machine. It is decided here, so that the console and the command line agree.

use muster_storage::State;
use muster_storage::access::JOBS;
use muster_storage::model::{Bootenv, Install, Machine, RunPhase, Settings, TimelineStep};
use muster_storage::state::MachineStatus;
use muster_types::fields::{INSTALL, TIMELINE};
use muster_types::lifecycle::StatusFlag;

/// The fields from which flags follow.
pub const FLAG_SOURCES: [&str; 5] = [JOBS, INSTALL, TIMELINE, "bootenv", "available"];

/// The statuses that say more than that a machine is in a job.
const UNDER_WAY: [MachineStatus; 5] = [
    MachineStatus::Pending,
    MachineStatus::Installing,
    MachineStatus::Preparing,
    MachineStatus::Releasing,
    MachineStatus::Erasing,
];

/// The most urgent flag that follows from those [`FLAG_SOURCES`] that a user may read.
pub fn status_flag(
    state: &State,
    machine: &Machine,
    may_read: impl Fn(&str) -> bool,
    is_available: impl Fn() -> bool,
) -> Option<StatusFlag> {
    let (status, _) = state.machine_status(machine);
    if matches!(status, MachineStatus::Maintenance | MachineStatus::Retired) {
        return None;
    }
    let has_failed = status == MachineStatus::Failed;
    let job = of_job(state, machine).filter(|_| may_read(JOBS));
    let boot = of_boot(state, machine).filter(|_| may_read(TIMELINE));
    let install = state.install(machine.uuid).filter(|_| may_read(INSTALL));
    let is_on_hold = state.bootenv_of(machine) == Settings::hold() && may_read("bootenv");
    match job {
        Some(StatusFlag::Stuck) => job.filter(|_| !has_failed),
        _ if install.is_some_and(Install::is_suspended) => Some(StatusFlag::Suspended),
        _ if boot == Some(StatusFlag::Late) => boot,
        None if has_failed => None,
        Some(StatusFlag::Asking) => job,
        _ if is_on_hold || boot == Some(StatusFlag::Waiting) => Some(StatusFlag::Waiting),
        _ if UNDER_WAY.contains(&status) => None,
        Some(_) => job,
        None => (may_read("available") && !is_available()).then_some(StatusFlag::Broken),
    }
}

fn of_job(state: &State, machine: &Machine) -> Option<StatusFlag> {
    match state.open_run(machine.uuid)?.phase {
        RunPhase::Failed | RunPhase::Interrupted => Some(StatusFlag::Stuck),
        RunPhase::Asking => Some(StatusFlag::Asking),
        RunPhase::Ready | RunPhase::Running | RunPhase::Waiting => Some(StatusFlag::Working),
        RunPhase::Paused | RunPhase::Queued | RunPhase::Later => Some(StatusFlag::Queued),
        RunPhase::Done | RunPhase::Dropped | RunPhase::Cancelled => None,
    }
}

/// What the last step of an unfinished network boot says. Steps from before an install request belong to another boot.
fn of_boot(state: &State, machine: &Machine) -> Option<StatusFlag> {
    let timeline = state.timeline(machine.uuid)?;
    let install = state.active_install(machine.uuid);
    let should_netboot = install.is_some() || !Bootenv::is_built_in(state.bootenv_of(machine));
    if !should_netboot || timeline.under_way.is_none() {
        return None;
    }
    let since = install
        .map(|install| install.ordered_at)
        .unwrap_or_default();
    let last = timeline
        .facts
        .iter()
        .filter(|fact| fact.until.unwrap_or(fact.at) >= since)
        // A running OS takes addresses too.
        .filter(|fact| {
            !matches!(
                fact.step,
                TimelineStep::ExternallyBound { .. }
                    | TimelineStep::OsBound6 { .. }
                    | TimelineStep::Used6 { .. }
            )
        })
        .max_by_key(|fact| fact.at)?;
    match &last.step {
        TimelineStep::Stalled => Some(StatusFlag::Late),
        TimelineStep::Script { boots, why, .. }
            if *boots == Settings::hold() || !why.is_empty() =>
        {
            Some(StatusFlag::Waiting)
        }
        _ => None,
    }
}
