//! Decides from the looks at a BMC whether an update has ended, and whether its machine may be restarted (invariant 15).

use std::time::Duration;

use muster_model::PowerState;
use tokio::time::Instant;

use super::{BootProgress, BootStage, Component, ComponentKind, Patience, TaskState};

/// How often in a row the new version must be read. A BMC can show it just before it restarts.
const GOOD_LOOKS: u32 = 3;

const NOT_RESTARTED: &str = "; it may need a restart, but the BMC does not show that one is safe";

/// What follows from a look.
pub(super) enum UpdateVerdict {
    Updated(Component),
    Failed(String),
    Restart,
    /// The new version shows, but not for long enough.
    Confirming,
    /// With the reason, for people.
    Waiting(String),
}

/// Decides whether a restart is safe. In doubt it is not.
pub(super) struct RestartGuard {
    /// None while the machine is between on and off.
    state: Option<PowerState>,
    boot: BootProgress,
    unchanged_since: Instant,
    has_restarted: bool,
    /// Whether another node has followed the update before, and may have seen a restart.
    is_resumed: bool,
}

impl RestartGuard {
    pub fn new(boot: BootProgress, is_resumed: bool) -> Self {
        Self {
            state: None,
            boot,
            unchanged_since: Instant::now(),
            has_restarted: false,
            is_resumed,
        }
    }

    fn observe(&mut self, state: Option<PowerState>, boot: BootProgress) {
        let was_reset = self.boot.last_reset.is_some() && self.boot.last_reset != boot.last_reset;
        let has_left_os = self.boot.stage == BootStage::Booted && boot.stage == BootStage::Post;
        self.has_restarted |= was_reset || has_left_os || state != Some(PowerState::On);
        if state != self.state || boot != self.boot {
            self.unchanged_since = Instant::now();
        }
        (self.state, self.boot) = (state, boot);
    }

    fn allows(&self, task: &TaskState, quiet: Duration) -> bool {
        let is_safe = match (self.state, self.boot.stage) {
            (Some(PowerState::Off), _) => true,
            _ if self.has_restarted => false,
            (_, BootStage::Post) => false,
            (_, BootStage::Booted) => true,
            // A task that still waits for the restart does not write.
            (_, BootStage::Unknown) => {
                *task == TaskState::Staged || *task == TaskState::NeedsReset && !self.is_resumed
            }
        };
        is_safe && self.unchanged_since.elapsed() >= quiet
    }
}

/// What has been seen of an update.
pub(super) struct UpdateProgress<'a> {
    former: Option<&'a str>,
    wanted: &'a str,
    patience: Patience,
    guard: RestartGuard,
    /// Whether Muster has restarted the machine for this update.
    was_restarted: bool,
    has_completed: bool,
    good_looks: u32,
    began: Instant,
    /// When the task was last seen to run.
    ran_at: Instant,
    /// Since when every look has shown that it does not.
    idle_since: Instant,
    /// The time of the last look without the new version.
    other_seen_at: Instant,
}

impl<'a> UpdateProgress<'a> {
    pub fn new(
        (former, wanted): (Option<&'a str>, &'a str),
        patience: Patience,
        guard: RestartGuard,
        was_restarted: bool,
    ) -> Self {
        let now = Instant::now();
        Self {
            former,
            wanted,
            patience,
            guard,
            was_restarted,
            has_completed: false,
            good_looks: 0,
            began: now,
            ran_at: now,
            idle_since: now,
            other_seen_at: now,
        }
    }

    pub fn observe(&mut self, task: &TaskState, state: Option<PowerState>, boot: BootProgress) {
        self.guard.observe(state, boot);
        self.has_completed |= *task == TaskState::Completed;
        if *task == TaskState::Running {
            self.has_completed = false;
            (self.ran_at, self.idle_since) = (Instant::now(), Instant::now());
        }
    }

    /// The BMC could not be read, so it may be working.
    pub fn miss_look(&mut self) {
        self.good_looks = 0;
        (self.idle_since, self.other_seen_at) = (Instant::now(), Instant::now());
    }

    pub fn is_overdue(&self) -> bool {
        self.ran_at.elapsed() >= self.patience.without_task
            || self.began.elapsed() >= self.patience.most
    }

    pub fn judge(
        &mut self,
        task: &TaskState,
        component: Option<Component>,
        kind: Option<ComponentKind>,
    ) -> UpdateVerdict {
        let may_restart = !self.was_restarted && kind != Some(ComponentKind::Bmc);
        let has_restarted_itself =
            self.guard.has_restarted && self.guard.state == Some(PowerState::On);
        let awaits_restart = *task == TaskState::Staged
            || *task == TaskState::NeedsReset && may_restart && !has_restarted_itself;
        let version = match component {
            Some(new) if !awaits_restart && self.is_new(&new) => return self.confirm(new),
            other => other.as_ref().map(Component::version),
        };
        (self.good_looks, self.other_seen_at) = (0, Instant::now());
        let is_ready = match task {
            TaskState::Running => {
                return UpdateVerdict::Waiting("the BMC's task is still running".to_owned());
            }
            TaskState::NeedsOtherReset(uri) => {
                return UpdateVerdict::Waiting(format!(
                    "the BMC asks for the reset {uri}, which Muster does not send"
                ));
            }
            _ => awaits_restart || self.has_completed && version.is_some(),
        };
        let is_due = may_restart && is_ready && self.idle_since.elapsed() >= self.patience.quiet;
        if is_due && self.guard.allows(task, self.patience.quiet) {
            return UpdateVerdict::Restart;
        }
        let said = match (task, version) {
            _ if awaits_restart => "the BMC's task waits".to_owned(),
            (TaskState::Abandoned(why), _) => format!("the BMC has given up its task: {why}"),
            (_, Some(version)) => format!("the version is {version}, and not {}", self.wanted),
            (_, None) => format!("the version is unknown, and not {}", self.wanted),
        };
        UpdateVerdict::Waiting(said + if is_due { NOT_RESTARTED } else { "" })
    }

    /// Versions are hard to foretell, so any other one counts after the task has done its work. A text without a digit
    /// is a placeholder.
    fn is_new(&self, component: &Component) -> bool {
        let version = component.version();
        let has_changed = component.versions.len() == 1
            && version.contains(|character: char| matches!(character, '1'..='9'))
            && self.former.is_some_and(|former| former != version);
        let is_over =
            (self.has_completed || self.was_restarted) && self.guard.boot.stage != BootStage::Post;
        component.has_version(self.wanted) || has_changed && is_over
    }

    /// Without a completed task, only time tells that the BMC has stopped writing.
    fn confirm(&mut self, new: Component) -> UpdateVerdict {
        self.good_looks += 1;
        let is_quiet = self.has_completed || self.other_seen_at.elapsed() >= self.patience.quiet;
        match self.good_looks >= GOOD_LOOKS && is_quiet {
            true => UpdateVerdict::Updated(new),
            false => UpdateVerdict::Confirming,
        }
    }
}
