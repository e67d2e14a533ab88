use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, ObjectKind, Reference, Workflow};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::expression::Selector;
use crate::rules::{check_name, invalid};
use crate::state::State;
use crate::{Actor, ClaimExpiry, Machine, MachineClaim};

/// Machines that people and programs can claim. `muster machines offer` puts them into it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MachinePool {
    /// Unique name.
    #[schemars(extend("examples" = ["ci"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Machines for test runs"]))]
    pub description: Option<String>,
    /// The workflow that runs on a machine that is released. The machine is free again when it has succeeded. Default:
    /// `release`, which erases the disks by `purge` and powers the machine off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["retire"]))]
    pub release_workflow: Option<String>,
    /// The params that claims may set, besides SSH keys and user data. Default: any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [["timezone", "packages"]]), transform = kept_by_put)]
    pub claim_params: Option<Vec<String>>,
    /// After how many seconds a new claim expires, which releases its machines. Holders can extend a claim up to this
    /// time from now, as often as they like. Default: a claim expires only if it asks to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [604_800]), transform = kept_by_put)]
    pub claim_ttl_secs: Option<u32>,
    /// A workflow that must succeed on a claimed machine before its holder gets it. It does not get the claim's params,
    /// but has `claim-pool`, `claim-user` and `claim-holder`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["set-vlan"]), transform = kept_by_put)]
    pub claim_workflow: Option<String>,
    /// Claims get only those offered machines whose labels fit this selector. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["status=active"]), transform = kept_by_put)]
    pub selector: Option<String>,
    /// Whether a release succeeds although it leaves out a disk, only clears it, or has no erase. The next holder
    /// then gets the data on it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub allow_unerased_disks: bool,
    /// The secure params and secret outputs of the site that its machines get, and so their holders. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["proxy-credentials"]]), transform = kept_by_put)]
    pub shared_secrets: Vec<String>,
}

impl MachinePool {
    /// The workflow of a pool that names none.
    pub const DEFAULT_WORKFLOW: &str = "release";

    /// In whose name the workflows of the pool with this name run.
    pub fn actor(name: &str) -> Actor {
        Actor(format!("pool:{name}"))
    }

    /// Whether a claim may set this param.
    pub fn allows_param(&self, name: &str) -> bool {
        let is_listed = |listed: &Vec<String>| listed.iter().any(|allowed| allowed == name);
        [MachineClaim::SSH_KEYS, MachineClaim::USER_DATA].contains(&name)
            || self.claim_params.as_ref().is_none_or(is_listed)
    }

    /// Whether its machines get the site's value of this secure param.
    pub fn shares(&self, name: &str) -> bool {
        self.shared_secrets.iter().any(|shared| shared == name)
    }

    /// Whether a machine fits the selector.
    pub fn selects(&self, machine: &Machine) -> bool {
        self.parsed_selector()
            .is_none_or(|parsed| parsed.is_ok_and(|selector| selector.fits(machine)))
    }

    fn parsed_selector(&self) -> Option<Result<Selector, String>> {
        Some(Selector::of_workflow(self.selector.as_ref()?))
    }

    /// The longest lifetime that a holder can ask for.
    pub fn ttl_secs(&self) -> Option<u64> {
        self.claim_ttl_secs.map(u64::from)
    }

    /// The name of the workflow for a release.
    pub fn workflow(&self) -> &str {
        let named = self.release_workflow.as_deref();
        named.unwrap_or(Self::DEFAULT_WORKFLOW)
    }
}

impl KindOfObject for MachinePool {
    const ONE: &'static str = "pool";
    const MANY: &'static str = "pools";
    const GROUP: HelpGroup = HelpGroup::Install;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Workflow];
    const SUMMARY: &'static str = "machines that people and programs can claim";
    const COLUMNS: &'static [&'static str] = &["name", "release_workflow", "available", "problems"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let named = self.release_workflow.iter().chain(&self.claim_workflow);
        named.map(|name| Reference::needed(ObjectKind::Workflow, name))
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        let mut reasons = Vec::from_iter(check_name("name", &self.name).err());
        let problem = self.ttl_secs().and_then(ClaimExpiry::ttl_problem);
        reasons.extend(problem.map(|problem| invalid("claim_ttl_secs", problem)));
        let problem = self.parsed_selector().and_then(Result::err);
        reasons.extend(problem.map(|problem| invalid("selector", &problem)));
        reasons
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let name = self.workflow();
        if self.release_workflow.is_none() && state.get::<Workflow>(name).is_none() {
            return vec![format!(
                "workflow `{name}` does not exist; run `muster content install pools`, or set `release_workflow`"
            )];
        }
        state.broken(self.references())
    }
}
