mod forms;

pub use forms::{AtOnce, DelegateTo, On};

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{HelpGroup, KindOfObject, ObjectKind, Reference, Task};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::expression::{Selector, When, check_placeholders};
use crate::records::{FirmwareUpdate, Job, PowerAction};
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
    /// Steps that come after `steps`, also after a failure or a cancel.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"task": "hello"}]]))]
    pub always: Vec<WorkflowStep>,
    /// A job of this workflow restarts machines through their BMCs, as with `--power`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub through_bmc: bool,
    /// A job of this workflow goes on without the machines that fail, however many they are.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub independent: bool,
}

/// One step. It has one of `task`, `workflow`, `install`, `boot`, `reboot`, `power`, `bios`, `firmware`, `bmc_password`, `raid`
/// and `approve`. In place of a name, `$NAME` takes the value of a param; an empty one leaves the step out.
///
/// With `on`, `one` or `at_once` it is a group: it begins when all machines have done the steps before it, and the
/// steps after it wait for it. Inside a step with `at_once` there are no further groups.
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
    /// Powers the machine on or off through its BMC.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["off"]))]
    pub power: Option<PowerAction>,
    /// Gives the machine the BIOS settings of its param `bios-settings`, and restarts it if they differ.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub bios: bool,
    /// Updates firmware through the machine's BMC, and restarts the machine if the update needs it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub firmware: Option<FirmwareUpdate>,
    /// Gives the machine's BMC a password that Muster generates, unless it has one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub bmc_password: bool,
    /// Creates the volumes of the machine's param `raid-volumes`. It deletes none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub raid: bool,
    /// Waits until a person says yes to this question.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Is the backup done?"]))]
    pub approve: Option<String>,
    /// Only these machines do it: those with all labels of a map, or those of a selector such as `role!=db,rack=$rack`.
    #[serde(skip_serializing_if = "On::is_empty")]
    #[schemars(extend("examples" = [{"role": "database"}]))]
    pub on: On,
    /// Only one of these machines does it: the first by name whose agent answers.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub one: bool,
    /// How many machines do it at a time: a number, `all` or `$PARAM`. Default: one if it destroys or reboots, else all.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [5]))]
    pub at_once: Option<AtOnce>,
    /// For `install`, `boot` and `reboot`: after how many seconds the job is paused. Default: 4 hours, 30 and 30 minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [900]))]
    pub timeout_secs: Option<u32>,
    /// A machine does it only if this condition on its params and outputs holds.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["outputs.changed == 'yes'"]))]
    pub when: Option<String>,
    /// Params for this step and the steps in it. They come before all others.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"timezone": "UTC"}]))]
    pub params: BTreeMap<String, Value>,
    /// Its tasks run on another machine, for this one: on that with this name, or on one that this selector chooses.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["role=monitor"]))]
    pub delegate_to: Option<DelegateTo>,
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
            .chain(
                self.firmware
                    .iter()
                    .map(|update| ("firmware.artifact", ObjectKind::Artifact, &update.artifact)),
            )
    }

    fn against(&self, at: &str) -> Vec<Rejection> {
        let built_in = [
            self.bmc_password,
            self.raid,
            self.reboot,
            self.bios,
            self.power.is_some(),
            self.approve.is_some(),
        ];
        let count = self.names().count() + built_in.into_iter().filter(|it| *it).count();
        let waits = self.reboot || self.install.is_some() || self.boot.is_some();
        let timeout = format!("{at}.timeout_secs");
        let found = [
            (count != 1).then(|| {
                invalid(at, "must have exactly one of task, workflow, install, boot, reboot, power, bios, firmware, bmc_password, raid and approve")
            }),
            self.check_at_once().err().map(|why| invalid(&format!("{at}.at_once"), &why)),
            self.power.is_some_and(|action| !action.is_plain()).then(|| {
                invalid(&format!("{at}.power"), "must be on, off, shutdown, cycle, reset or netboot")
            }),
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
        let texts = self.against_texts().into_iter();
        let texts = texts.map(|(field, why)| invalid(&format!("{at}.{field}"), &why));
        found
            .into_iter()
            .chain(names)
            .flatten()
            .chain(texts)
            .collect()
    }

    fn check_at_once(&self) -> Result<(), String> {
        match &self.at_once {
            Some(AtOnce::Number(0)) => Err("must be at least 1".to_owned()),
            Some(AtOnce::Word(word)) if word != AtOnce::ALL && !word.starts_with('$') => {
                Err("must be a number, `all` or `$PARAM`".to_owned())
            }
            _ => Ok(()),
        }
    }

    /// What is wrong with its selectors and conditions, each with its field.
    fn against_texts(&self) -> Vec<(&'static str, String)> {
        let mut found = Vec::new();
        match &self.on {
            On::Labels(labels) => {
                let wrong = against_labels(labels).into_iter();
                found.extend(wrong.map(|it| ("on", it.to_string())));
            }
            On::Selector(text) => found.extend(against_selector(text).map(|why| ("on", why))),
        }
        found.extend(against_condition(self.when.as_deref()).map(|why| ("when", why)));
        let Some(delegation) = self.delegate_to.as_ref().map(DelegateTo::delegation) else {
            return found;
        };
        let wrong = [
            against_selector(&delegation.on),
            against_condition(delegation.when.as_deref()),
            (self.task.is_none() && self.workflow.is_none())
                .then(|| "is only for tasks, and for workflows of tasks".to_owned()),
        ];
        found.extend(wrong.into_iter().flatten().map(|why| ("delegate_to", why)));
        found
    }
}

/// What is wrong with a selector that may have placeholders.
pub(super) fn against_selector(text: &str) -> Option<String> {
    let filled = check_placeholders(text);
    filled
        .and_then(|filled| Selector::of_workflow(&filled))
        .err()
}

fn against_condition(text: Option<&str>) -> Option<String> {
    When::parse(text?).err()
}

impl Workflow {
    /// Its steps, and then those of `always`.
    pub fn all_steps(&self) -> impl Iterator<Item = &WorkflowStep> {
        self.steps.iter().chain(&self.always)
    }
}

impl KindOfObject for Workflow {
    const ONE: &'static str = "workflow";
    const MANY: &'static str = "workflows";
    const GROUP: HelpGroup = HelpGroup::Jobs;
    const SUMMARY: &'static str = "steps in order, such as tasks, installs and reboots";
    const COLUMNS: &'static [&'static str] = &["name", "description", "available", "problems"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let names = self.all_steps().flat_map(WorkflowStep::names);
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
            self.all_steps()
                .any(|it| it.workflow.as_ref() == Some(&self.name))
                .then(|| invalid("steps", "a workflow cannot run itself")),
            (!(1..=Job::STEPS_MAX).contains(&self.steps.len()))
                .then(|| invalid("steps", &format!("must have 1 to {} steps", Job::STEPS_MAX))),
            (self.always.len() > Job::STEPS_MAX).then(|| {
                invalid(
                    "always",
                    &format!("can have at most {} steps", Job::STEPS_MAX),
                )
            }),
        ];
        let mut found = Vec::from_iter(found.into_iter().flatten());
        for (field, steps) in [("steps", &self.steps), ("always", &self.always)] {
            for (number, step) in steps.iter().enumerate() {
                let at = format!("{field}[{number}]");
                found.extend(step.against(&at));
                let secure = step.params.keys().filter(|it| state.is_secure(it));
                found.extend(secure.map(|name| {
                    let why = "is secure, and a workflow is not; set it on a profile, or give it with the order";
                    invalid(&format!("{at}.params.{name}"), why)
                }));
            }
        }
        found
    }
}
