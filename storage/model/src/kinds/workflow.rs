use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Kind, ObjectKind, Reference, Task};
use crate::command::Rejection;
use crate::records::{Job, PowerAction};
use crate::rules::{against_labels, check_name, check_timeout, invalid};
use crate::state::State;

/// Steps in order. Each machine does one step after the other, without waiting for other machines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Workflow {
    /// Unique name.
    #[schemars(extend("examples" = ["twice"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Says hello twice"]))]
    pub description: Option<String>,
    /// Its steps.
    #[schemars(extend("examples" = [[{"task": "hello"}, {"reboot": true}]]))]
    pub steps: Vec<WorkflowStep>,
}

/// One step. It has one of `task`, `workflow`, `install`, `boot`, `reboot`, `power` and `approve`. In place of a name,
/// `$NAME` takes the value of a param; an empty one leaves the step out.
///
/// With `on`, `one` or `at_once` it is a group: it begins when all machines have done the steps before it, and the
/// steps after it wait for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct WorkflowStep {
    /// Runs this task.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["hello"]))]
    pub task: Option<String>,
    /// Runs the steps of this workflow.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["twice"]))]
    pub workflow: Option<String>,
    /// Installs the machine with this bootenv.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["debian-12"]))]
    pub install: Option<String>,
    /// Boots the machine into this bootenv, and waits for the agent there. `local` is its disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["rescue"]))]
    pub boot: Option<String>,
    /// Reboots the machine, and waits until its agent is back.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub reboot: bool,
    /// Switches the machine by its controller.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["off"]))]
    pub power: Option<PowerAction>,
    /// Waits until a person says yes to this question.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Is the backup done?"]))]
    pub approve: Option<String>,
    /// Only machines with all of these labels do it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"role": "database"}]))]
    pub on: BTreeMap<String, String>,
    /// Only the first of these machines by name does it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub one: bool,
    /// How many machines do it at a time. Default: one if it destroys or reboots, else all.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [5]))]
    pub at_once: Option<u32>,
    /// For `install`, `boot` and `reboot`: after how many seconds the job is paused. Default: 4 hours, 30 and 30 minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [900]))]
    pub timeout_secs: Option<u32>,
}

impl WorkflowStep {
    /// Whether all machines wait before and after it.
    pub(crate) fn is_group(&self) -> bool {
        !self.on.is_empty() || self.one || self.at_once.is_some()
    }

    /// The names in it, each with its field and kind.
    fn names(&self) -> impl Iterator<Item = (&'static str, ObjectKind, &String)> {
        let all = [
            ("task", ObjectKind::Task, &self.task),
            ("workflow", ObjectKind::Workflow, &self.workflow),
            ("install", ObjectKind::Bootenv, &self.install),
            ("boot", ObjectKind::Bootenv, &self.boot),
        ];
        all.into_iter()
            .filter_map(|(field, kind, name)| Some((field, kind, name.as_ref()?)))
    }

    fn against(&self, at: &str) -> Vec<Rejection> {
        let built_in = [self.reboot, self.power.is_some(), self.approve.is_some()];
        let count = self.names().count() + built_in.into_iter().filter(|it| *it).count();
        let waits = self.reboot || self.install.is_some() || self.boot.is_some();
        let timeout = format!("{at}.timeout_secs");
        let found = [
            (count != 1).then(|| {
                invalid(at, "must have exactly one of task, workflow, install, boot, reboot, power and approve")
            }),
            (self.at_once == Some(0)).then(|| invalid(&format!("{at}.at_once"), "must be at least 1")),
            check_timeout(&timeout, self.timeout_secs).err(),
            (self.timeout_secs.is_some() && !waits)
                .then(|| invalid(&timeout, "is only for install, boot and reboot; a task has its own")),
        ];
        let names = self.names().map(|(field, _, name)| {
            check_name(
                &format!("{at}.{field}"),
                name.strip_prefix('$').unwrap_or(name),
            )
            .err()
        });
        let labels = against_labels(&self.on).into_iter();
        let labels = labels.map(|wrong| invalid(&format!("{at}.on"), &wrong.to_string()));
        found
            .into_iter()
            .chain(names)
            .flatten()
            .chain(labels)
            .collect()
    }
}

impl Kind for Workflow {
    const ONE: &'static str = "workflow";
    const MANY: &'static str = "workflows";
    const SUMMARY: &'static str = "steps in order, such as tasks, installs and reboots";
    const COLUMNS: &'static [&'static str] = &["name", "description", "available", "problems"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let names = self.steps.iter().flat_map(WorkflowStep::names);
        names
            .filter(|(.., name)| !name.starts_with('$'))
            .filter_map(|(_, kind, name)| match kind {
                ObjectKind::Bootenv => Reference::to_bootenv(name, true),
                kind => Some(Reference::needed(kind, name)),
            })
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let found = [
            check_name("name", &self.name).err(),
            state.get::<Task>(&self.name).map(|it| {
                Rejection::Conflict(format!(
                    "a task has the name `{}`; `muster run` could not tell them apart",
                    it.name
                ))
            }),
            self.steps
                .iter()
                .any(|it| it.workflow.as_ref() == Some(&self.name))
                .then(|| invalid("steps", "a workflow cannot run itself")),
            (!(1..=Job::STEPS_MAX).contains(&self.steps.len()))
                .then(|| invalid("steps", &format!("must have 1 to {} steps", Job::STEPS_MAX))),
        ];
        let steps = self.steps.iter().enumerate();
        let steps = steps.flat_map(|(at, step)| step.against(&format!("steps[{at}]")));
        found.into_iter().flatten().chain(steps).collect()
    }
}
