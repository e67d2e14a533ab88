//! Whether the install or the release of a machine has ended. Any state but the goal and a failure means «not yet».

use muster_types::claims::{ClaimedMachine, PoolState, PooledMachine};
use muster_types::machines::Phase;
use muster_types::power::PowerProgress as Power;

/// How far something has come.
#[derive(Debug, PartialEq, Eq)]
pub enum InstanceProgress {
    Done,
    /// With what to say if the wait ends now.
    Pending(String),
    Failed(String),
}

/// Whether a claimed machine is ready: installed, or switched on if it gets no OS.
pub fn of_claim(machine: &ClaimedMachine) -> InstanceProgress {
    let name = &machine.name;
    if let Some(why) = &machine.preparation_failure {
        return InstanceProgress::Failed(format!("machine `{name}` cannot be handed over: {why}"));
    }
    if machine.preparing == Some(true) {
        return InstanceProgress::Pending(format!(
            "the claim workflow of its pool still runs on `{name}`"
        ));
    }
    let look = format!("see `muster machines timeline {name}`");
    if let Some(why) = &machine.boot_failure {
        return InstanceProgress::Failed(format!(
            "machine `{name}` has not come up: {why}; {look}"
        ));
    }
    if let Some(install) = &machine.install {
        let (phase, why) = (&install.phase, install.why.as_deref().unwrap_or_default());
        match phase {
            // A failure would taint the resource, and the next apply would erase a machine that may be fine.
            Phase::Installed | Phase::Unconfirmed => return InstanceProgress::Done,
            Phase::Failed | Phase::Cancelled => {
                return InstanceProgress::Failed(format!(
                    "the install of `{name}` has ended as {phase}: {why}; {look}"
                ));
            }
            Phase::Armed | Phase::Open | Phase::Other(_) => {}
        }
    }
    let has_booted = machine.install.as_ref().is_some_and(|it| it.attempt > 0);
    let power = machine.power.as_ref();
    if let Some(order) = power.filter(|it| it.phase == Power::Failed && !has_booted) {
        let why = order.why.as_deref().unwrap_or_default();
        return InstanceProgress::Failed(format!("machine `{name}` cannot be powered on: {why}"));
    }
    let is_switching = power.is_some_and(|it| matches!(it.phase, Power::Waiting | Power::Running));
    match (machine.install.is_some(), is_switching) {
        (true, _) => {
            InstanceProgress::Pending(format!("machine `{name}` is not installed yet; {look}"))
        }
        (false, _) if machine.awaits_boot.is_some() => {
            InstanceProgress::Pending(format!("machine `{name}` is not up yet; {look}"))
        }
        (false, true) => InstanceProgress::Pending(format!("machine `{name}` is not on yet")),
        (false, false) => InstanceProgress::Done,
    }
}

/// Whether the release of a machine has ended. A machine that is free is no longer listed for its holder.
pub fn of_release(listed: Option<&PooledMachine>) -> InstanceProgress {
    let Some(pooled) = listed else {
        return InstanceProgress::Done;
    };
    let name = &pooled.machine;
    match &pooled.phase {
        PoolState::Free | PoolState::Held | PoolState::Withdrawn => InstanceProgress::Done,
        PoolState::Failed => InstanceProgress::Failed(format!(
            "the release of `{name}` has failed: {}; fix that, and run `muster machines release {name}`. If the machine \
             may have another use by now, ask an operator instead",
            pooled.why.as_deref().unwrap_or_default()
        )),
        PoolState::Releasing | PoolState::Other(_) => InstanceProgress::Pending(format!(
            "machine `{name}` is not free yet; its release goes on"
        )),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn word(progress: &InstanceProgress) -> &'static str {
        match progress {
            InstanceProgress::Done => "done",
            InstanceProgress::Pending(_) => "pending",
            InstanceProgress::Failed(_) => "failed",
        }
    }

    #[test]
    fn only_the_goal_and_a_failure_end_the_wait_for_a_machine() {
        for (install, attempt, power, expected) in [
            (None, 0, "done", "done"),
            (None, 0, "running", "pending"),
            (Some("armed"), 0, "unknown", "pending"),
            (Some("armed"), 0, "failed", "failed"),
            (Some("open"), 1, "failed", "pending"),
            (Some("of-a-newer-node"), 1, "done", "pending"),
            (Some("cancelled"), 1, "done", "failed"),
            (Some("unconfirmed"), 1, "done", "done"),
            (Some("installed"), 1, "failed", "done"),
        ] {
            let install = install.map(|phase| json!({"phase": phase, "attempt": attempt}));
            let shown = json!({"install": install, "power": {"phase": power}});
            let machine: ClaimedMachine = serde_json::from_value(shown.clone()).unwrap();
            assert_eq!(word(&of_claim(&machine)), expected, "{shown}");
        }
    }

    #[test]
    fn a_machine_is_not_ready_before_the_claim_workflow_has_succeeded() {
        for (failure, expected) in [(None, "pending"), (Some("job 7 has failed"), "failed")] {
            let shown = json!({"preparing": true, "preparation_failure": failure});
            let machine: ClaimedMachine = serde_json::from_value(shown).unwrap();
            assert_eq!(word(&of_claim(&machine)), expected);
        }
    }

    #[test]
    fn a_diskless_machine_is_ready_when_its_os_has_reported() {
        for (shown, expected) in [
            (
                json!({"awaits_boot": true, "power": {"phase": "done"}}),
                "pending",
            ),
            (json!({"boot_failure": "too little memory"}), "failed"),
        ] {
            let machine: ClaimedMachine = serde_json::from_value(shown).unwrap();
            assert_eq!(word(&of_claim(&machine)), expected);
        }
    }

    #[test]
    fn a_release_ends_when_the_machine_is_free_or_cannot_be_erased() {
        assert_eq!(of_release(None), InstanceProgress::Done);
        for (phase, expected) in [
            ("releasing", "pending"),
            ("release_failed", "failed"),
            ("withdrawn", "done"),
        ] {
            let pooled: PooledMachine = serde_json::from_value(json!({"phase": phase})).unwrap();
            assert_eq!(word(&of_release(Some(&pooled))), expected, "{phase}");
        }
    }
}
