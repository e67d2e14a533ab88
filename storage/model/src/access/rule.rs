//! One rule of a role: what it allows, and when it is well formed. A word that Muster does not know is refused, so that
//! a typing error never allows more than was meant.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::target::{AccessTarget, Labels, Scope, TargetPart};
use crate::rules::{against_labels, invalid};
use crate::wildcard::matches;
use crate::{ObjectKind, PowerAction, Rejection};

/// What somebody does.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Verb {
    /// See it. Every other verb includes this one.
    Read,
    /// Name it in another object or in an install.
    Use,
    /// Create or change it. Includes `use`.
    Write,
    /// Delete it.
    Delete,
    /// Request or cancel its install. Includes `use`.
    Install,
    /// Render templates for it. Secrets in them need `secrets` too.
    Render,
    /// Read its secrets.
    Secrets,
    /// Everything, also requests to nodes, and the tokens of other users. It includes `power`, `run`, `console`, `firmware`, `raid`,
    /// `rotate_password` and `read_password` only on the kind `*`.
    Admin,
    /// Power it on and off, and set its BMC.
    Power,
    /// Run tasks on it, as root, and enroll its agent.
    Run,
    /// Claim machines from this pool, and see, install, power on and off, and release them. With `run` on the pool, also run
    /// tasks on them.
    Claim,
    /// Use its serial console. On a pool, together with `claim`: the consoles of the claimed machines.
    Console,
    /// Read and apply its BIOS settings, and update its firmware. This includes the restarts that these need.
    Firmware,
    /// Read and create its RAID volumes. This includes the restarts that these need. With `install`, also delete volumes.
    Raid,
    /// Give its BMC a new password.
    RotatePassword,
    /// Read the password of its BMC.
    ReadPassword,
}

impl Verb {
    /// Every verb.
    pub const ALL: [Self; 16] = [
        Self::Read,
        Self::Use,
        Self::Write,
        Self::Delete,
        Self::Install,
        Self::Render,
        Self::Secrets,
        Self::Admin,
        Self::Power,
        Self::Run,
        Self::Claim,
        Self::Console,
        Self::Firmware,
        Self::Raid,
        Self::RotatePassword,
        Self::ReadPassword,
    ];

    /// Its word in rules.
    pub fn word(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Use => "use",
            Self::Write => "write",
            Self::Delete => "delete",
            Self::Install => "install",
            Self::Render => "render",
            Self::Secrets => "secrets",
            Self::Admin => "admin",
            Self::Power => "power",
            Self::Run => "run",
            Self::Claim => "claim",
            Self::Console => "console",
            Self::Firmware => "firmware",
            Self::Raid => "raid",
            Self::RotatePassword => "rotate_password",
            Self::ReadPassword => "read_password",
        }
    }

    /// The verb that a power action needs.
    pub fn of_action(action: PowerAction) -> Self {
        match action {
            PowerAction::Bios | PowerAction::Firmware => Self::Firmware,
            PowerAction::Raid => Self::Raid,
            PowerAction::Password => Self::RotatePassword,
            _ => Self::Power,
        }
    }

    fn includes(self, other: Self) -> bool {
        self == other
            || matches!(
                (self, other),
                (Self::Admin, _) | (_, Self::Read) | (Self::Write | Self::Install, Self::Use)
            )
    }
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// Allows verbs on kinds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Rule")]
pub struct AccessRule {
    /// What is allowed.
    #[schemars(extend("examples" = [["read", "write"]]))]
    pub verbs: Vec<Verb>,
    /// Kinds of objects, or `leases`, `cluster`, `metrics`, `audit` and `backups`. `*` stands for all.
    #[schemars(extend("examples" = [["machines"]]))]
    pub kinds: Vec<String>,
    /// Only machines that have all of these labels with exactly these values, their leases, and the reservations that name them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [{"rack": "r1"}]))]
    pub selector: Option<Labels>,
    /// Only objects with one of these names. A `*` at the end stands for any text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [["web-*"]]))]
    pub names: Option<Vec<String>>,
    /// Only these fields, to read or to write. A `*` at the end stands for any text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [["labels.*", "params.motd"]]))]
    pub fields: Option<Vec<String>>,
    /// With `claim`: the most machines that a user may hold from each of these pools. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [10]))]
    pub limit: Option<u32>,
}

impl AccessRule {
    /// Allows these verbs on everything of these kinds, which are separated by spaces.
    pub(crate) fn new(verbs: &[Verb], kinds: &str) -> Self {
        Self {
            verbs: verbs.to_vec(),
            kinds: kinds.split(' ').map(str::to_owned).collect(),
            ..Self::default()
        }
    }

    pub(crate) fn allows(&self, verb: Verb, target: &AccessTarget<'_>) -> bool {
        self.grants(verb, target.scope)
            && (self.is_about(target.scope) || self.reads_as_subnet(verb, target.scope))
            && (target.key == TargetPart::Any || self.selects(target.labels))
            && admits(self.names.as_deref(), &target.key, matches)
            && admits(self.fields.as_deref(), &target.field, has_field)
    }

    /// Whoever may read subnets may read those of IPv6 too. The built-in roles name only `subnets`.
    fn reads_as_subnet(&self, verb: Verb, scope: Scope) -> bool {
        verb == Verb::Read
            && scope == ObjectKind::Subnet6.into()
            && self.is_about(ObjectKind::Subnet.into())
    }

    /// Rules that were written before there were power, tasks, pools, IPv6 subnets and drivers must not gain them,
    /// unless they allow everything.
    fn grants(&self, verb: Verb, scope: Scope) -> bool {
        let must_be_named = matches!(
            scope,
            Scope::Objects(
                ObjectKind::Task
                    | ObjectKind::Workflow
                    | ObjectKind::MachinePool
                    | ObjectKind::Subnet6
            )
        );
        let is_driver = scope == ObjectKind::PowerDriver.into();
        let is_named =
            |own: Verb| own == Verb::Admin || self.kinds.iter().any(|word| scope.is_called(word));
        let is_meant = |own: Verb| match verb {
            Verb::Power
            | Verb::Run
            | Verb::Console
            | Verb::Firmware
            | Verb::Raid
            | Verb::RotatePassword
            | Verb::ReadPassword => own == verb || self.kinds.iter().any(|it| it == "*"),
            Verb::Claim => scope == Scope::POOLS,
            Verb::Write | Verb::Delete if must_be_named => is_named(own),
            Verb::Use | Verb::Write | Verb::Delete if is_driver => is_named(own),
            _ => true,
        };
        self.verbs
            .iter()
            .any(|own| own.includes(verb) && is_meant(*own))
    }

    fn is_about(&self, scope: Scope) -> bool {
        self.kinds
            .iter()
            .any(|word| word == "*" || scope.is_called(word))
    }

    fn selects(&self, labels: Option<&Labels>) -> bool {
        let mut wanted = self.selector.iter().flatten();
        wanted.all(|(name, value)| labels.and_then(|labels| labels.get(name)) == Some(value))
    }

    /// Whether `may` holds for all that this rule allows. A pattern is asked for as if it were a name, which only a
    /// pattern matches that is at least as wide.
    pub(super) fn is_within(&self, may: impl Fn(Verb, &AccessTarget<'_>) -> bool) -> bool {
        let (keys, fields) = (parts(self.names.as_deref()), parts(self.fields.as_deref()));
        let labels = self.selector.as_ref();
        Scope::all()
            .filter(|scope| self.is_about(*scope))
            .all(|scope| {
                keys.iter().all(|key| {
                    fields.iter().all(|field| {
                        let target = AccessTarget {
                            scope,
                            key: key.clone(),
                            labels,
                            field: field.clone(),
                        };
                        let mut granted = Verb::ALL
                            .into_iter()
                            .filter(|verb| self.grants(*verb, scope));
                        granted.all(|verb| may(verb, &target))
                    })
                })
            })
    }

    /// The reasons not to write this rule. `at` is its place in the role.
    pub(crate) fn against(&self, at: &str) -> Vec<Rejection> {
        let mut found = Vec::new();
        let mut refuse =
            |field: &str, problem: &str| found.push(invalid(&format!("{at}.{field}"), problem));
        let lengths = [
            ("verbs", Some(self.verbs.len())),
            ("kinds", Some(self.kinds.len())),
            ("selector", self.selector.as_ref().map(Labels::len)),
            ("names", self.names.as_ref().map(Vec::len)),
            ("fields", self.fields.as_ref().map(Vec::len)),
        ];
        for (field, length) in lengths {
            if length.is_some_and(|length| !(1..=ITEMS_MAX).contains(&length)) {
                refuse(field, &format!("must have 1 to {ITEMS_MAX} items"));
            }
        }
        let is_known = |word: &str| word == "*" || Scope::named(word).is_some();
        for word in self.kinds.iter().filter(|word| !is_known(word)) {
            refuse(
                "kinds",
                &format!(
                    "`{word}` is not a kind; `muster explain roles.rules.kinds` says which exist"
                ),
            );
        }
        let lacking = |has: fn(Scope) -> bool| {
            Scope::all().find(|scope| self.is_about(*scope) && !has(*scope))
        };
        if let Some(selector) = &self.selector {
            if let Some(scope) = lacking(Scope::has_labels) {
                refuse(
                    "selector",
                    &format!(
                        "`{scope}` has no labels; give it a rule of its own, without a selector"
                    ),
                );
            }
            for wrong in against_labels(selector) {
                refuse("selector", &wrong.to_string());
            }
        }
        for (field, patterns) in [("names", &self.names), ("fields", &self.fields)] {
            let Some(patterns) = patterns else { continue };
            if let Some(scope) = lacking(|scope| matches!(scope, Scope::Objects(_))) {
                refuse(
                    field,
                    &format!("`{scope}` cannot be narrowed by {field}; give it a rule of its own"),
                );
            }
            for pattern in patterns.iter().filter(|it| !is_pattern(it)) {
                refuse(
                    field,
                    &format!("`{pattern}` is not valid; write one name, with `*` only at its end"),
                );
            }
        }
        let claims = self.verbs.contains(&Verb::Claim);
        if claims && !self.is_about(Scope::POOLS) {
            refuse("kinds", "`claim` is about pools; write `kinds: [pools]`");
        }
        if self.limit.is_some() && !claims {
            refuse("limit", "is only for a rule with the verb `claim`");
        }
        if self.limit.is_some() && self.verbs.contains(&Verb::Admin) {
            refuse("limit", "cannot stand beside `admin`, which has no limits");
        }
        let whole = self
            .verbs
            .iter()
            .find(|verb| !matches!(verb, Verb::Read | Verb::Write));
        if let Some(verb) = whole.filter(|_| self.fields.is_some()) {
            refuse(
                "fields",
                &format!(
                    "`{verb}` is about whole objects; give it a rule of its own, without fields"
                ),
            );
        }
        found
    }
}

/// The most items in one list of a rule. Each decision goes through them.
const ITEMS_MAX: usize = 256;

fn is_pattern(text: &str) -> bool {
    !text.is_empty()
        && !text
            .strip_suffix('*')
            .unwrap_or(text)
            .contains(['*', ',', ' '])
}

fn parts(patterns: Option<&[String]>) -> Vec<TargetPart<'_>> {
    patterns.map_or(vec![TargetPart::All], |all| {
        all.iter().map(|it| TargetPart::One(it.into())).collect()
    })
}

fn admits(
    patterns: Option<&[String]>,
    part: &TargetPart<'_>,
    fits: fn(&str, &str) -> bool,
) -> bool {
    patterns.is_none_or(|patterns| {
        patterns.iter().any(|pattern| match part {
            TargetPart::All => pattern == "*",
            TargetPart::Any => true,
            TargetPart::One(name) => fits(pattern, name),
        })
    })
}

/// `labels` and `labels.*` mean the same. `labels.a` does not include `labels.a.b`, which is another label.
fn has_field(pattern: &str, field: &str) -> bool {
    let top = field.split_once('.').map_or(field, |(top, _)| top);
    matches(pattern, field) || pattern.strip_suffix(".*").unwrap_or(pattern) == top
}
