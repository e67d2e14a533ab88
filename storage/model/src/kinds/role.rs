use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject};
use crate::access::{ADMIN, AccessRule, Verb};
use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::State;

/// The most rules of a role, and the most roles of a user or a token. Each decision goes through them.
const COUNT_MAX: usize = 256;

const JOB_OPERATOR: &str = "operator:jobs";

/// What its users may do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Role {
    /// Unique name, in lower case. `viewer`, `operator`, `operator:jobs`, `admin` and `monitoring` are built in.
    #[schemars(extend("examples" = ["rack-1"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Changes the machines of rack 1"]))]
    pub description: Option<String>,
    /// What it allows. Whatever no rule allows is refused.
    #[serde(default)]
    #[schemars(extend("examples" = [[{"verbs": ["write"], "kinds": ["machines"], "selector": {"rack": "r1"}}]]))]
    pub rules: Vec<AccessRule>,
}

impl Role {
    /// The roles that every cluster has. They are stored, so they change only with a new schema.
    pub fn built_in() -> [Self; 4] {
        use Verb::{Admin, Delete, Install, Read, Render, Use, Write};
        let role = |name: &str, description: &str, rules: &[AccessRule]| Self {
            name: name.to_owned(),
            description: Some(description.to_owned()),
            rules: rules.to_vec(),
        };
        let booted = "content params profiles templates artifacts media bootenvs";
        let view = AccessRule::new(
            &[Read],
            &format!("settings {booted} machines subnets reservations leases cluster metrics"),
        );
        let operate = [
            view.clone(),
            AccessRule::new(&[Use], booted),
            AccessRule::new(&[Write, Delete, Install, Render], "machines"),
            AccessRule::new(&[Write, Delete], "reservations leases"),
        ];
        [
            role(ADMIN, "Does everything", &[AccessRule::new(&[Admin], "*")]),
            role(
                "monitoring",
                "Reads metrics",
                &[AccessRule::new(&[Read], "metrics")],
            ),
            role("operator", "Installs and changes machines", &operate),
            role(
                "viewer",
                "Reads the site, but no users, secrets or audit record",
                &[view],
            ),
        ]
    }

    /// A further built-in role. No role that people wrote can have its name.
    pub fn job_operator() -> Self {
        let [_, _, mut role, _] = Self::built_in();
        role.rules
            .push(AccessRule::new(&[Verb::Use], "tasks workflows"));
        role.rules
            .push(AccessRule::new(&[Verb::Power, Verb::Run], "machines"));
        let description =
            "As `operator`; also switches machines, and runs tasks that others have written";
        Self {
            name: JOB_OPERATOR.to_owned(),
            description: Some(description.to_owned()),
            ..role
        }
    }

    /// Whether every cluster has a role with this name. Nobody can change it.
    pub fn is_built_in(name: &str) -> bool {
        matches!(
            name,
            ADMIN | "monitoring" | "operator" | "viewer" | JOB_OPERATOR
        )
    }

    /// The reasons not to give these roles. They must exist, or whoever creates them later would decide what they mean.
    pub(crate) fn against_names(state: &State, field: &str, names: &[String]) -> Vec<Rejection> {
        if names.len() > COUNT_MAX {
            return vec![invalid(
                field,
                &format!("can have at most {COUNT_MAX} roles"),
            )];
        }
        let unknown = names
            .iter()
            .filter(|name| !Self::is_built_in(name) && state.get::<Self>(name).is_none());
        unknown
            .map(|name| {
                invalid(
                    field,
                    &format!("role `{name}` does not exist; see `muster roles list`"),
                )
            })
            .collect()
    }
}

impl KindOfObject for Role {
    const ONE: &'static str = "role";
    const MANY: &'static str = "roles";
    const GROUP: HelpGroup = HelpGroup::Access;
    const SUMMARY: &'static str = "what users and tokens may do";
    const COLUMNS: &'static [&'static str] = &["name", "description", "updated_at"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        // So no name looks like that of another role.
        let is_word = |word: &str| {
            !word.is_empty() && word.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9'))
        };
        if self.name.len() > 63 || !self.name.split(['-', '_', '.']).all(is_word) {
            let problem = "must have 1 to 63 lower-case letters and digits, with single `-`, `_` or `.` between them";
            return vec![invalid("name", problem)];
        }
        if self.rules.len() > COUNT_MAX {
            return vec![invalid(
                "rules",
                &format!("a role can have at most {COUNT_MAX} rules"),
            )];
        }
        self.rules
            .iter()
            .enumerate()
            .flat_map(|(at, rule)| rule.against(&format!("rules[{at}]")))
            .collect()
    }
}
