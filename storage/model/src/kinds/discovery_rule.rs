use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, ObjectKind, Reference};
use crate::command::Rejection;
use crate::records::DiscoveryReport;
use crate::rules::{against_labels, check_name, invalid};
use crate::state::State;

/// The most rules of a cluster. Each waiting machine is compared with them.
const RULES_MAX: usize = 1000;

/// What names and labels can take from a machine.
const PLACEHOLDERS: [&str; 5] = [
    "{serial}",
    "{mac}",
    "{switch}",
    "{port}",
    DiscoveryRule::NUMBER,
];

/// What becomes of a discovered machine. Of the rules that match, the first one by name counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiscoveryRule {
    /// Unique name. Rules are tried in the order of their names.
    #[schemars(extend("examples" = ["10-web"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The delivery of March"]))]
    pub description: Option<String>,
    /// Which machines it is for. All that is said here must hold. Default: all machines.
    #[serde(default, rename = "match")]
    #[schemars(extend("examples" = [{"vendor": "Dell*", "min_memory_gb": 256}]))]
    pub condition: HardwareMatch,
    /// The name of the machine. It can have `{serial}`, `{mac}`, `{switch}`, `{port}`, and `{n}` for the first free
    /// number. Default: its serial, or else `m-{mac}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["web-{serial}"]))]
    pub machine_name: Option<String>,
    /// The profiles of the machine. Whoever can boot on the subnet and matches the rule gets their secrets.
    #[serde(default)]
    #[schemars(extend("examples" = [["web"]]))]
    pub profiles: Vec<String>,
    /// The labels of the machine. Values can have the same placeholders as `machine_name`, except `{n}`.
    #[serde(default)]
    #[schemars(extend("examples" = [{"rack": "r1"}]))]
    pub labels: BTreeMap<String, String>,
    /// The bootenv that installs the machine. Without it, the machine is accepted and waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["debian"]))]
    pub bootenv: Option<String>,
    /// The workflow that runs on the machine, in place of `bootenv`. All that guards an install guards it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["commission"]))]
    pub workflow: Option<String>,
    /// The pool in which the machine is offered. All that guards an install guards this too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["ci"]))]
    pub pool: Option<String>,
    /// Whether it also installs machines that have data on their disks. It never installs one that this site has known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub overwrite: bool,
    /// The most machines that it installs in an hour. Further ones wait for a person. Default: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [40]))]
    pub installs_per_hour: Option<u32>,
}

/// Conditions on what a machine says of itself. In texts, letter case does not count, and `*` stands for any text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HardwareMatch {
    /// Its vendor.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Dell*"]))]
    pub vendor: Option<String>,
    /// Its model.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["*R750"]))]
    pub model: Option<String>,
    /// Its serial.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["7XK*"]))]
    pub serial: Option<String>,
    /// The name of its switch, by LLDP.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["tor-r12"]))]
    pub switch: Option<String>,
    /// The port of its switch, by LLDP.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Ethernet*"]))]
    pub port: Option<String>,
    /// It has at least this much memory, in GiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [256]))]
    pub min_memory_gb: Option<u32>,
    /// It has at most this much memory, in GiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [512]))]
    pub max_memory_gb: Option<u32>,
    /// Its largest disk has at least this size, in GB.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [900]))]
    pub min_disk_gb: Option<u32>,
    /// Its largest disk has at most this size, in GB.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [2000]))]
    pub max_disk_gb: Option<u32>,
}

impl HardwareMatch {
    /// Whether it holds, apart from switch and port.
    pub(crate) fn fits_hardware(&self, DiscoveryReport { hardware, .. }: &DiscoveryReport) -> bool {
        let disks = hardware.disks.iter().filter(|it| !it.removable);
        let largest = disks.map(|it| it.size_mb / 1000).max().unwrap_or(0);
        let within = |value: u64, least: Option<u32>, most: Option<u32>| {
            least.is_none_or(|it| value >= it.into()) && most.is_none_or(|it| value <= it.into())
        };
        fits(&self.vendor, &hardware.vendor)
            && fits(&self.model, &hardware.model)
            && fits(&self.serial, &hardware.serial)
            && within(hardware.memory_gb, self.min_memory_gb, self.max_memory_gb)
            && within(largest, self.min_disk_gb, self.max_disk_gb)
    }

    /// Whether one NIC has the switch and the port.
    pub(crate) fn fits_link(&self, DiscoveryReport { hardware, .. }: &DiscoveryReport) -> bool {
        let mut nics = hardware.nics.iter();
        self.switch.is_none() && self.port.is_none()
            || nics.any(|it| fits(&self.switch, &it.switch) && fits(&self.port, &it.port))
    }
}

/// Whether a text fits a pattern. One that the machine does not say fits none.
fn fits(pattern: &Option<String>, text: &str) -> bool {
    let Some(pattern) = pattern else { return true };
    let (pattern, text) = (
        pattern.trim().to_ascii_lowercase(),
        text.to_ascii_lowercase(),
    );
    let mut parts = pattern.split('*');
    let rest = text
        .strip_prefix(parts.next().unwrap_or_default())
        .filter(|_| !text.is_empty());
    let Some(last) = parts.next_back() else {
        return rest == Some("");
    };
    let rest = parts.fold(rest, |rest, part| Some(rest?.split_once(part)?.1));
    rest.is_some_and(|rest| rest.ends_with(last))
}

impl DiscoveryRule {
    /// Stands for the first number that gives a free name.
    pub(crate) const NUMBER: &str = "{n}";

    /// The most machines that it accepts in an hour.
    pub fn limit(&self) -> u32 {
        match self.may_erase() {
            true => self.installs_per_hour.unwrap_or(10),
            false => 1000,
        }
    }

    /// Whether its machines may lose their data without a further word from a person.
    pub(crate) fn may_erase(&self) -> bool {
        self.bootenv.is_some() || self.workflow.is_some() || self.pool.is_some()
    }

    /// Whether it needs to know the switch or the port.
    pub(crate) fn needs_link(&self) -> bool {
        let mut texts = self.machine_name.iter().chain(self.labels.values());
        self.condition.switch.is_some()
            || self.condition.port.is_some()
            || texts.any(|it| it.contains("{switch}") || it.contains("{port}"))
    }

    /// A text as a part of a host name.
    pub fn name_part(text: &str) -> String {
        let words = text
            .split(|c: char| !c.is_ascii_alphanumeric())
            .filter(|it| !it.is_empty());
        Vec::from_iter(words).join("-").to_ascii_lowercase()
    }

    /// A text with what a machine says in it. The error is a placeholder without a value.
    pub(crate) fn filled(text: &str, sighting: &DiscoveryReport) -> Result<String, &'static str> {
        let link = sighting.link().cloned().unwrap_or_default();
        let mac = hex::encode(sighting.mac.0);
        let values = [&sighting.hardware.serial, &mac, &link.switch, &link.port];
        let mut used = PLACEHOLDERS
            .into_iter()
            .zip(values)
            .filter(|(name, _)| text.contains(name));
        used.try_fold(
            text.to_owned(),
            |text, (name, value)| match Self::name_part(value) {
                value if value.is_empty() => Err(name),
                value => Ok(text.replace(name, &value)),
            },
        )
    }
}

impl KindOfObject for DiscoveryRule {
    const ONE: &'static str = "rule";
    const MANY: &'static str = "rules";
    const GROUP: HelpGroup = HelpGroup::AddMachines;
    const CAUSES: &'static [ObjectKind] = &[
        ObjectKind::Bootenv,
        ObjectKind::Template,
        ObjectKind::Artifact,
        ObjectKind::Medium,
        ObjectKind::Profile,
    ];
    const SUMMARY: &'static str = "what becomes of machines that are discovered";
    const COLUMNS: &'static [&'static str] = &[
        "name",
        "match",
        "machine_name",
        "bootenv",
        "available",
        "problems",
    ];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let bootenv = self
            .bootenv
            .iter()
            .filter_map(|it| Reference::to_bootenv(it, true));
        let workflow = self
            .workflow
            .iter()
            .map(|it| Reference::needed(ObjectKind::Workflow, it));
        let pool = self.pool.iter();
        let pool = pool.map(|it| Reference::needed(ObjectKind::MachinePool, it));
        bootenv.chain(workflow).chain(pool).chain(
            self.profiles
                .iter()
                .map(|it| Reference::needed(ObjectKind::Profile, it)),
        )
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let without = |text: &str, known: &[&str]| {
            known
                .iter()
                .fold(text.to_owned(), |text, it| text.replace(it, "x"))
        };
        let unknown = |field: &str, text: &str, known: &[&str]| {
            let problem = format!(
                "`{text}` has an unknown placeholder; there are {}",
                known.join(", ")
            );
            without(text, known)
                .contains(['{', '}'])
                .then(|| invalid(field, &problem))
        };
        let name = self.machine_name.as_ref().and_then(|it| {
            unknown("machine_name", it, &PLACEHOLDERS)
                .or_else(|| check_name("machine_name", &without(it, &PLACEHOLDERS)).err())
        });
        let [of_labels @ .., _] = PLACEHOLDERS;
        let labels = self
            .labels
            .iter()
            .map(|(name, it)| unknown(&format!("labels.{name}"), it, &of_labels));
        let others = state
            .all::<Self>()
            .filter(|it| it.name != self.name)
            .count();
        let is_empty = |least: Option<u32>, most: Option<u32>| most.is_some() && least > most;
        let found = [
            check_name("name", &self.name).err(),
            name,
            (self.bootenv.is_some() && self.workflow.is_some()).then(|| {
                invalid(
                    "workflow",
                    "cannot stand beside `bootenv`; make the install a step of the workflow",
                )
            }),
            is_empty(self.condition.min_memory_gb, self.condition.max_memory_gb)
                .then(|| invalid("match.max_memory_gb", "is less than `min_memory_gb`")),
            is_empty(self.condition.min_disk_gb, self.condition.max_disk_gb)
                .then(|| invalid("match.max_disk_gb", "is less than `min_disk_gb`")),
            (self.installs_per_hour == Some(0))
                .then(|| invalid("installs_per_hour", "must be at least 1")),
            (others >= RULES_MAX).then(|| {
                Rejection::Conflict(format!("a cluster can have at most {RULES_MAX} rules"))
            }),
        ];
        found
            .into_iter()
            .chain(labels)
            .flatten()
            .chain(against_labels(&self.labels))
            .collect()
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let installs = |name: &&String| {
            state
                .bootenv(name)
                .map_or(!crate::Bootenv::is_built_in(name), |it| it.installs)
        };
        let idle = self.bootenv.iter().filter(|it| !installs(it));
        let idle = idle.map(|it| {
            format!(
                "bootenv `{it}` does not install machines; leave `bootenv` out, or name another"
            )
        });
        state
            .broken(self.references())
            .into_iter()
            .chain(idle)
            .collect()
    }
}
