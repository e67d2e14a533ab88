//! Renders for a user instead of a machine. What the user may not read is taken out before the template runs, so no
//! filter, condition or error can tell anything about it.

use std::collections::BTreeMap;
use std::sync::Arc;

use muster_input::secrets::hide_inside;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{HIDDEN, INSTALL_DISK, Machine, ObjectKind, bios_passwords};
use muster_storage::state::{GLOBAL, Owner, ParamValue};
use serde_json::{Value, json};

use super::RenderJob;
use super::context::{MEDIUM, PARAMS, STORAGE_PLAN};

/// The params of a machine that may be read, both on the machine and on the object that sets them.
pub fn readable_params<'a>(
    permissions: &Permissions,
    state: &'a State,
    machine: &'a Machine,
) -> BTreeMap<&'a str, ParamValue<'a>> {
    only_readable(permissions, machine, state.params(Some(machine)))
}

/// Those of these params of a machine that may be read.
pub fn only_readable<'a>(
    permissions: &Permissions,
    machine: &Machine,
    mut params: BTreeMap<&'a str, ParamValue<'a>>,
) -> BTreeMap<&'a str, ParamValue<'a>> {
    let on_machine =
        |field: &str| permissions.may(Verb::Read, &AccessTarget::machine(machine).field(field));
    params.retain(|name, ParamValue { from, .. }| {
        let on_owner = |field: &str| {
            permissions.may(
                Verb::Read,
                &AccessTarget::named(from.kind, from.key).field(field),
            )
        };
        let field = format!("params.{}", bios_passwords::param_of(name));
        on_machine(&field)
            && match from.kind {
                // The params of a claim count as those of its machines.
                ObjectKind::Machine | ObjectKind::MachinePool => true,
                ObjectKind::Param => on_owner("default"),
                _ => on_owner(&field) && (from.key == GLOBAL || on_machine("profiles")),
            }
    });
    params
}

/// Whether all params may be read from which the storage plan of a machine follows.
pub fn reads_storage_plan(permissions: &Permissions, state: &State, machine: &Machine) -> bool {
    let sources: Vec<&str> = state.plan_params().collect();
    reads_params(permissions, state, machine, &sources)
}

/// Whether all of these params may be read that a machine has.
pub fn reads_params(
    permissions: &Permissions,
    state: &State,
    machine: &Machine,
    names: &[&str],
) -> bool {
    let mut params = state.params(Some(machine));
    params.retain(|name, _| names.contains(name));
    params.len() == only_readable(permissions, machine, params).len()
}

/// Whether a secret of a machine may be read. The permission on the machine is not enough: who may give it a profile would
/// get the secrets of that profile.
pub fn may_open(permissions: &Permissions, machine: &Machine, owner: Owner<'_>) -> bool {
    permissions.may(Verb::Secrets, &AccessTarget::machine(machine))
        && (matches!(owner.kind, ObjectKind::Machine | ObjectKind::MachinePool)
            || permissions.may(Verb::Secrets, &AccessTarget::named(owner.kind, owner.key)))
}

/// Whether the credentials in a plain param of a machine may be read. The user of a claim has given its params.
pub fn reads_credentials(
    permissions: &Permissions,
    state: &State,
    machine: &Machine,
    owner: Owner<'_>,
) -> bool {
    let is_tenant = || {
        let claim = state.claim_of(machine.uuid);
        claim.is_some_and(|claim| claim.user.0 == permissions.user())
    };
    may_open(permissions, machine, owner) || (owner.kind == ObjectKind::MachinePool && is_tenant())
}

impl RenderJob {
    /// Leaves out the templates, the params, the artifacts and the medium that may not be read.
    #[must_use]
    pub fn for_reader(
        mut self,
        permissions: &Permissions,
        state: &State,
        machine: &Machine,
    ) -> Self {
        if !permissions.may(Verb::Read, &AccessTarget::all(ObjectKind::Template)) {
            self.sources = self.sources.only(|it| {
                permissions.may(
                    Verb::Read,
                    &AccessTarget::object(state, it).field("contents"),
                )
            });
        }
        self.seen
            .artifacts
            .retain(|it| permissions.may(Verb::Read, &AccessTarget::object(state, it)));
        let readable = readable_params(permissions, state, machine);
        self.seen
            .secrets
            .retain(|it| readable.contains_key(it.name.as_str()));
        self.seen
            .withheld
            .retain(|name| readable.contains_key(name.as_str()));
        self.seen.check_only(|name| readable.contains_key(name));
        // An installer gets the serial of its disk also if no object sets the param.
        let is_derived =
            |name: &str| name == INSTALL_DISK && state.plain_param(Some(machine), name).is_none();
        if let Value::Object(variables) = Arc::make_mut(&mut self.seen.variables) {
            if let Some(Value::Object(params)) = variables.get_mut(PARAMS) {
                params.retain(|name, _| readable.contains_key(name.as_str()) || is_derived(name));
            }
            if !reads_storage_plan(permissions, state, machine) {
                variables.remove(STORAGE_PLAN);
            }
            let medium = variables.get(MEDIUM).and_then(|it| it["name"].as_str());
            if medium.is_some_and(|name| {
                !permissions.may(Verb::Read, &AccessTarget::named(ObjectKind::Medium, name))
            }) {
                variables.remove(MEDIUM);
            }
        }
        self
    }

    /// Puts placeholders where the secrets and credentials are, except for those of the owners for which `is_shown` holds.
    /// Returns the names of the secrets that are left.
    pub fn hide_secrets(
        &mut self,
        state: &State,
        machine: &Machine,
        is_shown: impl Fn(Owner<'_>) -> bool,
    ) -> Vec<String> {
        let params = state.params(Some(machine));
        let is_allowed = |name: &str| params.get(name).is_some_and(|it| is_shown(it.from));
        if let Some(Value::Object(plain)) = Arc::make_mut(&mut self.seen.variables).get_mut(PARAMS)
        {
            for (name, value) in plain.iter_mut().filter(|(name, _)| !is_allowed(name)) {
                if state.is_secret(name) {
                    *value = HIDDEN.into();
                } else {
                    hide_inside(name, value);
                }
            }
        }
        for secret in self.seen.secrets.extract_if(.., |it| !is_allowed(&it.name)) {
            let schema = state.param(&secret.name).and_then(|it| it.schema.as_ref());
            let schema = schema.filter(|_| secret.setting.is_none());
            if let Value::Object(params) = &mut Arc::make_mut(&mut self.seen.variables)[PARAMS] {
                secret.put(params, placeholder(schema.unwrap_or(&Value::Null)));
            }
        }
        self.seen.secrets.iter().map(|it| it.name.clone()).collect()
    }
}

/// A value that templates can use like the secret. Its form comes from the schema, because even the keys of a map and the
/// length of a list are secret.
fn placeholder(schema: &Value) -> Value {
    match (schema["properties"].as_object(), schema["type"].as_str()) {
        (Some(fields), _) => fields
            .iter()
            .map(|(name, it)| (name.clone(), placeholder(it)))
            .collect(),
        (None, Some("object")) => json!({HIDDEN: HIDDEN}),
        (None, Some("array")) => json!([placeholder(&schema["items"])]),
        (None, _) => HIDDEN.into(),
    }
}
