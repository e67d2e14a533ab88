use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::workflow::against_selector;
use super::{HelpGroup, KindOfObject};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::expression::check_placeholders;
use crate::records::Output;
use crate::rules::{check_name, check_timeout, invalid};
use crate::state::State;

/// The most groups of a task. Each is a search of all machines for each script.
const GROUPS_MAX: usize = 16;

/// A script that the agent runs on a machine, as root.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Task {
    /// Unique name.
    #[schemars(extend("examples" = ["hello"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Says the name of the machine"]))]
    pub description: Option<String>,
    /// The script, with placeholders as in a template. Without `#!` in its first line, `/bin/sh` runs it.
    #[schemars(extend("examples" = ["#!/bin/sh\necho {{ machine.name | shell }}\n"]))]
    pub script: String,
    /// The params that must have a value for each machine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["timezone"]]))]
    pub needs: Vec<String>,
    /// After how many seconds the script is stopped, and has failed. Default: an hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [600]))]
    pub timeout_secs: Option<u32>,
    /// Whether it destroys data. It then runs on one machine at a time, and the command line asks first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub destroys: bool,
    /// Whether it erases all disks in `job.disks`. Muster then counts them as erased when it succeeds. It needs `destroys`.
    /// Without a value, a task that destroys in memory needs the same consent, but leaves the records as they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [false]), transform = kept_by_put)]
    pub erases_disks: Option<bool>,
    /// Whether it may ask for a reboot. It then runs on one machine at a time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub reboots: bool,
    /// Whether it runs again by itself after it was interrupted. If not, a person decides.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub repeatable: bool,
    /// Whether it must never be stopped, as a firmware update must not. A time-out then only pauses the job.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub unstoppable: bool,
    /// Where it must run. Default: wherever the agent is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["memory"]))]
    pub runs_in: Option<Environment>,
    /// Outputs that become params of the machine, or of `profile`. `bmc` becomes the BMC of the machine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["raid-layout"]]))]
    pub keeps: Vec<String>,
    /// As `keeps`, but a param that is set there already stays as it is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["first-installed"]]))]
    pub keeps_once: Vec<String>,
    /// The profile in which it keeps outputs, and whose params it sees. No machine needs to have this profile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["rack-{{ machine.labels.rack }}"]))]
    pub profile: Option<String>,
    /// Whether a job with this task locks `profile` until the job ends. Other jobs that would lock it are refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub locks_profile: bool,
    /// Selectors of other machines. The script sees those of each as `groups.NAME`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"databases": "role=database"}]))]
    pub groups: BTreeMap<String, String>,
}

/// Where an agent runs.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum Environment {
    /// In the OS on the disk of the machine.
    #[default]
    #[serde(rename = "system")]
    Os,
    /// In an OS that leaves the disks alone, such as `rescue`.
    Memory,
}

impl Task {
    /// The output that becomes the BMC of the machine.
    pub const BMC: &str = "bmc";

    /// For how long it may run, in seconds.
    pub fn timeout(&self) -> u32 {
        self.timeout_secs.unwrap_or(3600)
    }

    /// Whether it needs a grant for the disks of its run.
    pub(crate) fn may_erase_disks(&self) -> bool {
        self.erases_disks
            .unwrap_or(self.destroys && self.runs_in == Some(Environment::Memory))
    }

    /// Whether schema 9 takes it to work on the disks of its run. Only its script tells that of a task without `erases_disks`.
    pub(crate) fn needs_disks(&self) -> bool {
        self.destroys && (self.erases_disks == Some(true) || self.script.contains("job.disks"))
    }

    /// Gives `erases_disks` its default. Outside a release, a task in the installed OS cannot erase that.
    pub(crate) fn settle_erases_disks(&mut self, is_in_release: bool) {
        if self.erases_disks.is_none()
            && self.needs_disks()
            && (is_in_release || self.runs_in == Some(Environment::Memory))
        {
            self.erases_disks = Some(true);
        }
    }

    /// The outputs that it keeps, for good or once.
    pub fn kept(&self) -> impl Iterator<Item = &String> {
        self.keeps.iter().chain(&self.keeps_once)
    }

    /// What is wrong with the fields that name other objects.
    fn against_others(&self) -> Vec<Rejection> {
        let profile = self.profile.as_deref().and_then(|text| {
            let filled = check_placeholders(text).map_err(|why| invalid("profile", &why));
            filled.and_then(|name| check_name("profile", &name)).err()
        });
        let too_many = (self.groups.len() > GROUPS_MAX).then(|| {
            invalid(
                "groups",
                &format!("can have at most {GROUPS_MAX} selectors"),
            )
        });
        let groups = self.groups.iter().filter_map(|(name, selector)| {
            Some(invalid(
                &format!("groups.{name}"),
                &against_selector(selector)?,
            ))
        });
        let once = self.keeps_once.iter().filter_map(|name| {
            let why = match name.as_str() {
                Self::BMC => "`bmc` can only be in `keeps`".to_owned(),
                _ if self.keeps.contains(name) => format!("`{name}` is in `keeps` too"),
                _ if Output::is_name(name) => return None,
                _ => is_no_output(name),
            };
            Some(invalid("keeps_once", &why))
        });
        let single = profile.into_iter().chain(too_many);
        single.chain(groups).chain(once).collect()
    }
}

fn is_no_output(name: &str) -> String {
    format!("`{name}` is no name of an output; {}", Output::NAMES)
}

impl KindOfObject for Task {
    const ONE: &'static str = "task";
    const MANY: &'static str = "tasks";
    const GROUP: HelpGroup = HelpGroup::Jobs;
    const SUMMARY: &'static str = "scripts that run on machines";
    const COLUMNS: &'static [&'static str] = &["name", "description", "destroys", "updated_at"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let found = [
            check_name("name", &self.name).err(),
            state.get::<super::Workflow>(&self.name).map(|it| {
                Rejection::Conflict(format!(
                    "a workflow has the name `{}`; `muster run` could not tell them apart",
                    it.name
                ))
            }),
            self.script
                .trim()
                .is_empty()
                .then(|| invalid("script", "must not be empty")),
            check_timeout("timeout_secs", self.timeout_secs).err(),
            (self.erases_disks == Some(true) && !self.destroys)
                .then(|| invalid("erases_disks", "needs `destroys: true`")),
            (self.locks_profile && self.profile.is_none())
                .then(|| invalid("locks_profile", "needs `profile`")),
        ];
        let keeps = self.keeps.iter().filter(|it| !Output::is_name(it));
        let keeps = keeps.map(|it| invalid("keeps", &is_no_output(it)));
        let found = found.into_iter().flatten().chain(keeps);
        found.chain(self.against_others()).collect()
    }
}
