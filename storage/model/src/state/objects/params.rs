//! Finds the value that a param has for a machine, and the object that it comes from.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde_json::Value;

use crate::access::{ADMIN, AccessTarget, Permissions, Verb};
use crate::command::Rejection;
use crate::state::table::State;
use crate::{
    Job, Machine, MachineClaim, MachinePool, Object, ObjectKind, Param, Params, Profile, Sealed,
    StoredRecord,
};

/// The name of the profile that applies to all machines.
pub const GLOBAL: &str = "global";

/// The object that sets the value of a param: a machine, a profile, or the declaration of the param.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner<'a> {
    /// Kind of the object.
    pub kind: ObjectKind,
    /// Its key.
    pub key: &'a str,
}

impl<'a> Owner<'a> {
    /// The claims of a holder. Pools have no params, so their kind stands for claims.
    pub fn of_claim(holder: &'a str) -> Self {
        Self {
            kind: ObjectKind::MachinePool,
            key: holder,
        }
    }

    /// Whether its values are for all machines: it is the profile `global`, or the declaration of a param.
    pub fn is_site_wide(&self) -> bool {
        self.kind == ObjectKind::Param || self.kind == ObjectKind::Profile && self.key == GLOBAL
    }

    /// The name of the place where this object has the value of a param. A secret is encrypted for this place, and
    /// cannot be decrypted at any other.
    pub fn place(&self, param: &str) -> String {
        match self.kind {
            // So the password of its BMC stays valid when it becomes a machine.
            ObjectKind::Expected => format!("{} {} param {param}", ObjectKind::Machine, self.key),
            _ => format!("{self} param {param}"),
        }
    }
}

impl fmt::Display for Owner<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            ObjectKind::MachinePool => write!(f, "claim {}", self.key),
            kind => write!(f, "{kind} {}", self.key),
        }
    }
}

/// The value of a param, as it is stored.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kept<'a> {
    /// A value that is not secret.
    Plain(&'a Value),
    /// A secret value: its JSON text, encrypted.
    Sealed(&'a Sealed),
}

impl<'a> Kept<'a> {
    /// The value, unless it is a secret.
    pub fn plain(self) -> Option<&'a Value> {
        match self {
            Self::Plain(value) => Some(value),
            Self::Sealed(_) => None,
        }
    }
}

/// The value that a param has for a machine.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ParamValue<'a> {
    /// The value.
    pub value: Kept<'a>,
    /// The object that sets it.
    pub from: Owner<'a>,
}

/// The plain and the secure params of a claim.
pub(in crate::state) fn values_of_claim(
    claim: &MachineClaim,
) -> impl Iterator<Item = (&str, ParamValue<'_>)> {
    values(Owner::of_claim(&claim.holder), &claim.params, &claim.sealed)
}

impl State {
    /// All params of a machine, or of an unknown one. The first of these that has a value decides: its claim, the
    /// machine, its profiles in order, the profile `global`, the default of the param.
    pub fn params<'a>(&'a self, machine: Option<&'a Machine>) -> BTreeMap<&'a str, ParamValue<'a>> {
        let mut params = resolve(machine, |name| self.profile(name), self.declared());
        params.extend(self.params_of_claim(machine));
        params
    }

    /// The params that a machine has from its claim.
    pub fn params_of_claim<'a>(
        &'a self,
        machine: Option<&Machine>,
    ) -> impl Iterator<Item = (&'a str, ParamValue<'a>)> + use<'a> {
        let claim = machine.and_then(|machine| self.claim_with_params(machine));
        claim.into_iter().flat_map(values_of_claim)
    }

    /// The claim whose params a machine has now. It has none while a `boot` step of another user's job has chosen its
    /// bootenv, or the holder's keys and hooks would get into the OS that runs the scripts of that job.
    pub(in crate::state) fn claim_with_params(&self, machine: &Machine) -> Option<&MachineClaim> {
        let claim = self.claim_of(machine.uuid)?;
        if self.pooled(machine.uuid)?.handover.is_some() {
            return None;
        }
        // The first job has chosen the bootenv. A second one is a command that inspects the machine.
        let job = self
            .open_runs_of(machine.uuid)
            .next()
            .and_then(|run| self.job(run.job));
        let is_booted_by_other = job.is_some_and(|(job, _)| !self.claim_steers(job, Some(machine)))
            && !self.is_own_os(self.bootenv_of(machine))
            && self.has_bootenv_by_job(machine);
        (!is_booted_by_other).then_some(claim)
    }

    /// The value of one param that is not secure, by the same rule.
    pub fn plain_param<'a>(
        &'a self,
        machine: Option<&'a Machine>,
        name: &str,
    ) -> Option<&'a Value> {
        let claim = machine.and_then(|machine| self.claim_with_params(machine));
        let claimed = claim.and_then(|claim| claim.params.get(name));
        claimed.or_else(|| self.plain_param_without_claim(machine, name))
    }

    /// Whether a job was ordered by the user who has claimed this machine.
    pub fn is_job_of_holder(&self, job: &Job, machine: Option<&Machine>) -> bool {
        let claim = machine.and_then(|machine| self.claim_of(machine.uuid));
        claim.is_some_and(|claim| claim.user == job.ordered_by)
    }

    /// A claim steers only the jobs of its own user, and those that were ordered before schema 7.
    pub fn claim_steers(&self, job: &Job, machine: Option<&Machine>) -> bool {
        job.schema.is_none() || self.is_job_of_holder(job, machine)
    }

    /// The params that the scripts, conditions and `needs` of a job see. A holder's job lacks the
    /// site-wide secrets that the holder may not read, and any other job lacks the params of the claim.
    pub fn params_in_job<'a>(
        &'a self,
        job: &Job,
        machine: Option<&'a Machine>,
    ) -> BTreeMap<&'a str, ParamValue<'a>> {
        if !self.claim_steers(job, machine) {
            return resolve(machine, |name| self.profile(name), self.declared());
        }
        let mut params = self.params(machine);
        let is_site_secret =
            |found: &ParamValue<'_>| found.from.is_site_wide() && found.value.plain().is_none();
        // The holder stays root on the machine, so the permissions of whoever resumes the job do not count.
        let holder = job.ordered_by.0.as_str();
        if job.schema.is_some() && holder != ADMIN && params.values().any(is_site_secret) {
            let permissions = Permissions::of_user(self, holder);
            let pooled = machine.and_then(|machine| self.pooled(machine.uuid));
            let pool = pooled.and_then(|pooled| self.get::<MachinePool>(&pooled.pool));
            params.retain(|name, found| {
                let owner = AccessTarget::named(found.from.kind, found.from.key);
                !is_site_secret(found)
                    || pool.is_some_and(|pool| pool.shares(name))
                    || permissions
                        .as_ref()
                        .is_some_and(|permissions| permissions.may(Verb::Secrets, &owner))
            });
        }
        params
    }

    /// As [`State::plain_param`], but without the params of a claim that may not steer this job.
    pub fn plain_param_in_job<'a>(
        &'a self,
        job: &Job,
        machine: Option<&'a Machine>,
        name: &str,
    ) -> Option<&'a Value> {
        if self.claim_steers(job, machine) {
            self.plain_param(machine, name)
        } else {
            self.plain_param_without_claim(machine, name)
        }
    }

    pub(in crate::state) fn plain_param_without_claim<'a>(
        &'a self,
        machine: Option<&'a Machine>,
        name: &str,
    ) -> Option<&'a Value> {
        let own = machine.and_then(|machine| machine.params.get(name));
        own.or_else(|| {
            self.profiles_of(machine)
                .find_map(|profile| profile.params.get(name))
        })
        .or_else(|| self.param(name)?.default.as_ref())
    }

    /// The declarations of all params.
    pub fn declared(&self) -> impl Iterator<Item = &Param> {
        self.all()
    }

    /// Whether a param is declared as secure. The state has no value of it in plain text.
    pub fn is_secure(&self, param: &str) -> bool {
        self.param(param).is_some_and(|param| param.secure)
    }

    /// Whether nodes encrypt the new values of a param, and hide all of them. User data needs no declaration for that,
    /// so older values of it can be in plain text.
    pub fn is_secret(&self, param: &str) -> bool {
        param == MachineClaim::USER_DATA || self.is_secure(param)
    }

    /// The machines and profiles that set this param.
    pub fn holders<'a>(
        &'a self,
        param: &'a str,
    ) -> impl Iterator<Item = &'a Arc<StoredRecord<Object>>> + use<'a> {
        let records = self.objects.values().flat_map(BTreeMap::values);
        records.filter(move |record| value_in(&record.object, param).is_some())
    }

    /// Refuses an object with a secret that is not encrypted. The API encrypts secrets before it proposes them, but the
    /// param may have become secure only after that.
    pub(in crate::state) fn check_sealed(&self, object: &Object) -> Result<(), Rejection> {
        if let Some(Params { plain, sealed }) = object.params() {
            return self.check_sealed_params(plain, sealed);
        }
        match object {
            Object::Param(param) if param.secure && !self.is_secure(&param.name) => {
                let plain = |record: &&Arc<StoredRecord<Object>>| {
                    matches!(value_in(&record.object, &param.name), Some(Kept::Plain(_)))
                };
                let holder = self.holders(&param.name).find(plain);
                let holder = holder.map(|it| format!("{} `{}`", it.object.kind(), it.object.key()));
                match holder {
                    Some(holder) => Err(Rejection::InUse {
                        kind: ObjectKind::Param.to_string(),
                        key: param.name.clone(),
                        by: format!("{holder}, whose value is not encrypted yet"),
                    }),
                    None if param.default.is_some() => Err(unsealed(&param.name)),
                    None => Ok(()),
                }
            }
            Object::Param(param) if param.secure && param.default.is_some() => {
                Err(unsealed(&param.name))
            }
            Object::Webhook(webhook) if !webhook.headers.is_empty() => Err(Rejection::Invalid {
                field: "headers".to_owned(),
                problem: "must be encrypted before they are stored".to_owned(),
            }),
            _ => Ok(()),
        }
    }

    /// As [`State::check_sealed`], for the params of an object or a claim.
    pub(in crate::state) fn check_sealed_params(
        &self,
        plain: &BTreeMap<String, Value>,
        sealed: &BTreeMap<String, Sealed>,
    ) -> Result<(), Rejection> {
        if let Some(name) = sealed.keys().find(|name| plain.contains_key(*name)) {
            return Err(Rejection::Invalid {
                field: format!("params.{name}"),
                problem: "has two values, a plain one and an encrypted one".to_owned(),
            });
        }
        match plain.keys().find(|name| self.is_secure(name)) {
            Some(name) => Err(unsealed(name)),
            None => Ok(()),
        }
    }
}

fn unsealed(name: &str) -> Rejection {
    Rejection::Invalid {
        field: format!("params.{name}"),
        problem: "this param has just become secure; send the request again".to_owned(),
    }
}

/// Like [`State::params`], but with the given profiles and declarations, which may not be stored yet.
pub fn resolve<'a>(
    machine: Option<&'a Machine>,
    profile: impl Fn(&str) -> Option<&'a Profile>,
    declared: impl Iterator<Item = &'a Param>,
) -> BTreeMap<&'a str, ParamValue<'a>> {
    let own = machine
        .into_iter()
        .flat_map(|machine| values(of_machine(machine), &machine.params, &machine.sealed));
    let named = machine.into_iter().flat_map(|machine| &machine.profiles);
    let profiles = named.map(String::as_str).chain([GLOBAL]);
    let shared = profiles
        .filter_map(profile)
        .flat_map(|profile| values(of_profile(profile), &profile.params, &profile.sealed));
    let all = own.chain(shared).chain(declared.filter_map(default_of));
    let mut params = BTreeMap::new();
    for (name, value) in all {
        params.entry(name).or_insert(value);
    }
    params
}

/// The value that this machine or profile sets for a param.
pub fn value_in<'a>(object: &'a Object, param: &str) -> Option<Kept<'a>> {
    let Params { plain, sealed } = object.params()?;
    let value = plain.get(param).map(Kept::Plain);
    value.or_else(|| sealed.get(param).map(Kept::Sealed))
}

fn of_machine(machine: &Machine) -> Owner<'_> {
    Owner {
        kind: ObjectKind::Machine,
        key: &machine.name,
    }
}

fn of_profile(profile: &Profile) -> Owner<'_> {
    Owner {
        kind: ObjectKind::Profile,
        key: &profile.name,
    }
}

fn values<'a>(
    from: Owner<'a>,
    params: &'a BTreeMap<String, Value>,
    sealed: &'a BTreeMap<String, Sealed>,
) -> impl Iterator<Item = (&'a str, ParamValue<'a>)> {
    let plain = params
        .iter()
        .map(|(name, value)| (name, Kept::Plain(value)));
    let sealed = sealed
        .iter()
        .map(|(name, value)| (name, Kept::Sealed(value)));
    plain
        .chain(sealed)
        .map(move |(name, value)| (name.as_str(), ParamValue { value, from }))
}

fn default_of(param: &Param) -> Option<(&str, ParamValue<'_>)> {
    let value = match (&param.default, &param.default_sealed) {
        (Some(value), _) => Kept::Plain(value),
        (None, Some(sealed)) => Kept::Sealed(sealed),
        (None, None) => return None,
    };
    let from = Owner {
        kind: ObjectKind::Param,
        key: &param.name,
    };
    Some((&param.name, ParamValue { value, from }))
}
